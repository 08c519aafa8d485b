"""The login in front of a name, and the protection that files expect from their old proxy."""

import base64
import json
import re

import bcrypt
import pulumi
import pytest

from cloudlet.operations.lifecycle.summary import summary
from cloudlet.program import public_before
from components.names import certificates, proxy
from components.phones.login import ssh_login
from components.project import run_options
from components.services.specs.fingerprints import spec_digest
from tests.unit.names.test_lab_names import NOW, preview, read  # noqa: F401  (a fixture)
from tests.unit.names.test_public import PUBLIC, public_caddyfile, published

LOGIN = {"service": "wiki_web:80", "login": True}
PASSWORD = {"namePasswords": {"wiki": "correct horse"}}
ROUTER = "traefik.http.routers.n"
MIDDLEWARE = "traefik.http.middlewares"
GATE = {f"{ROUTER}.middlewares": "gate", f"{MIDDLEWARE}.gate.basicauth.users": "ada:hidden"}


def labels(written):
    return f"labels: {json.dumps(written)}"


def refusals(*arguments, **settings):
    with pytest.raises(pulumi.RunError) as raised:
        read(*arguments, **settings)
    return [line for line in str(raised.value).splitlines() if "that protection" in line]


def hashes(caddyfile):
    return re.findall(r"admin (\S{60})\n", caddyfile)


def test_both_proxies_get_only_a_hash_that_is_the_same_on_every_computer(tmp_path):
    lab = published(tmp_path, "", wiki=PUBLIC | LOGIN, **PASSWORD)
    (private,), (public,) = hashes(lab.names.site.caddyfile), hashes(public_caddyfile(lab))
    assert private == public == "$2b$10$cHY1tVLUFW2bAempN0WFGOo5vS7zXiuvZVFnehmgkh7oC3MxE6udq"
    assert bcrypt.checkpw(b"correct horse", private.encode())
    assert "horse" not in repr([lab.names, lab.warnings, public_caddyfile(lab)])
    assert "everybody with its password reaches wiki_web:80" in lab.names.notes[0]


def test_the_end_of_up_says_how_to_log_in(tmp_path):
    output = read(tmp_path, names={"wiki": LOGIN}, **PASSWORD).names.output
    assert summary({"names": output}, "dev")[-1].split(maxsplit=1) == [
        "https://wiki-our-school.local",
        "user admin; `make secret GET=namePasswords.wiki` prints the password",
    ]


def test_a_login_and_a_new_password_restart_no_service(tmp_path):
    web = 'ports: ["80:80"]'
    with_login = read(tmp_path, web, names={"wiki": LOGIN}, **PASSWORD)
    assert with_login.stacks == read(tmp_path, web).stacks


def test_the_dev_labs_address_below_localhost_has_the_login_too(tmp_path):
    dev = {
        "entryAddress": "127.0.0.1",
        "phones": {"a": {"address": "10.213.1.11", "role": "manager"}},
    }
    lab = read(tmp_path, names={"wiki": LOGIN}, **dev, **PASSWORD)
    text, _, probe = lab.names.site.caddyfile.partition("# Probe: ")
    assert len(hashes(text)) == text.count("reverse_proxy wiki_web") == 2
    assert probe.count("reverse_proxy wiki_web") == probe.count('respond ""') == 1


def test_cloudlets_preview_says_that_up_creates_a_missing_password(tmp_path, monkeypatch):
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"previews_command": True}))
    lab = published(tmp_path, wiki=PUBLIC | LOGIN)
    assert any("creates the password of wiki" in note for note in lab.names.notes)
    assert lab.names.warnings == []


@pytest.mark.parametrize("is_preview", [True, False])
def test_plain_pulumi_locks_a_hostname_without_a_password(tmp_path, monkeypatch, is_preview):
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
    monkeypatch.setattr(ssh_login, "check", lambda *_: None)
    authority = certificates.new_authority("school", "a.org", NOW)
    lab = published(tmp_path, wiki=PUBLIC | LOGIN, authority=authority)
    assert lab.names.ungenerated == []
    assert "the login of names.wiki admits nobody; `make up` creates" in lab.names.warnings[0]
    (locked,) = {*hashes(public_caddyfile(lab)), *hashes(lab.names.site.caddyfile)}
    assert not bcrypt.checkpw(b"", locked.encode())


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"namePasswords": {"wiki": "ü" * 37}}, "namePasswords.wiki: is longer than 72 bytes"),
        ({"namePasswords": {"wiki": "two\nlines"}}, "namePasswords.wiki: has a line end"),
        ({"names": {"wiki": LOGIN | {"password": "two"}}}, "write login: true"),
        ({"names": {"wiki": LOGIN | {"login": "ada:two"}}}, "names.wiki.login: "),
    ],
)
def test_a_mistake_in_a_login_names_its_key(tmp_path, changes, words):
    with pytest.raises(pulumi.RunError, match=words):
        read(tmp_path, **{"names": {"wiki": LOGIN}} | changes)


def test_a_password_without_a_login_gets_a_warning(tmp_path):
    (line,) = read(tmp_path, **PASSWORD).warnings
    assert line.startswith("namePasswords.wiki: has no effect alone; write login: true")


PROTECTED = [
    labels(GATE),
    f"deploy: {{{labels(GATE)}}}",
    labels({f"{ROUTER}.middlewares": "authelia@docker"}),
    labels({f"{ROUTER}.middlewares": "redirect-to-https@file, secured@file"}),
    labels({f"{ROUTER}.Middlewares": "A", f"{MIDDLEWARE}.A.ipAllowList.sourceRange": "10.0.0.0/8"}),
    labels({f"{ROUTER}.middlewares": "gzip", f"{MIDDLEWARE}.gzip.forwardauth.address": "hidden"}),
    labels({f"{ROUTER}.middlewares": "a", f"{MIDDLEWARE}.a.plugin.geoblock.enabled": "true"}),
    labels({f"{ROUTER}.middlewares": "a", f"{MIDDLEWARE}.a.chain.middlewares": "a,b@file"}),
    labels({f"{ROUTER}.middlewares": "a@file", f"{MIDDLEWARE}.a.compress": "true"}),
    labels({f"{MIDDLEWARE}.gate.basicauth.users": "ada:hidden"}),
    labels({f"{ROUTER}.rule": "Host(`a.org`) && ClientIP(`192.168.0.0/16`)"}),
    labels({f"{ROUTER}.rule": "Host(`a.org`) && !PathPrefix(`/admin`)"}),
    labels({f"{ROUTER}.tls.options": "mtls@file"}),
    labels({f"{ROUTER}.entrypoints": "websecure-internal"}),
    labels({"traefik.tcp.routers.n.middlewares": "lan@file"}),
    labels({"traefik.frontend.auth.basic.users": "ada:hidden"}),
    labels({"traefik.web.frontend.whiteList.sourceRange": "10.0.0.0/8"}),
    labels({"caddy": "a.org", "caddy.basicauth.ada": "hidden"}),
    labels({"caddy_0": "a.org", "caddy_0.1_forward_auth": "authelia:9091"}),
    labels({"caddy": "a.org", "caddy.import": "secure *"}),
    labels({"caddy": "a.org", "caddy.@outside.not": "remote_ip private_ranges"}),
    labels({"swag": "enable", "swag_auth": "authelia"}),
    labels({"com.github.nginx-proxy.nginx-proxy.ssl_verify_client": "optional"}),
    "environment: {VIRTUAL_HOST: a.org, NETWORK_ACCESS: internal}",
]


@pytest.mark.parametrize("web", PROTECTED)
def test_a_name_that_would_lose_its_files_protection_is_refused_until_login_is_written(
    tmp_path, web
):
    (line,) = refusals(tmp_path, web)
    assert line.startswith("stacks.wiki: services.web: cloudlet's proxy does not use the ")
    assert "write login: true under names.wiki" in line
    assert "hidden" not in line
    for decided in (True, False):
        assert read(tmp_path, web, names={"wiki": LOGIN | {"login": decided}}).warnings == ()


@pytest.mark.parametrize(
    ("web", "more"),
    [
        (
            "environment: {VIRTUAL_HOST: a.org}",
            "  proxy: {image: nginx, volumes: ['/srv/passwords:/etc/nginx/htpasswd:ro']}",
        ),
        (
            labels({"traefik.enable": "true"}),
            "  proxy: {image: traefik, command: [--entryPoints.web.http.middlewares=sso@file]}",
        ),
        ("", "  sso: {image: quay.io/oauth2-proxy/oauth2-proxy, command: [--upstream=http://web]}"),
        ("", "  front: {image: nginx, configs: [c]}\nconfigs: {c: {file: nginx.conf}}"),
    ],
)
def test_protection_may_be_in_the_old_proxys_own_service(tmp_path, web, more):
    (tmp_path / "nginx.conf").write_text("auth_basic_user_file /p;\nproxy_pass http://web:80;")
    lines = refusals(tmp_path, web, more)
    assert [line.partition(": cloudlet")[0] for line in lines] == ["stacks.wiki: services.web"]


@pytest.mark.parametrize(
    "written",
    [
        {f"{ROUTER}.rule": "Host(`auth.org`)", f"{ROUTER}.entrypoints": "websecure"},
        {"traefik.http.routers.basicauth.tls.certresolver": "le"},
        {f"{ROUTER}.middlewares": "redirect-to-https@file,gzip@file"},
        {f"{ROUTER}.middlewares": "auth@docker", f"{MIDDLEWARE}.auth.stripprefix.prefixes": "/a"},
        {f"{ROUTER}.middlewares": "a", f"{MIDDLEWARE}.a.chain.middlewares": "a,compress"},
        GATE | {"traefik.enable": "false"},
        {"caddy": "auth.org", "caddy.reverse_proxy": "{{upstreams 80}}"},
        {"org.opencontainers.image.authors": "ada", "homepage.href": "https://auth.org"},
    ],
)
def test_labels_that_only_route_get_no_warning(tmp_path, written):
    assert read(tmp_path, labels(written)).warnings == ()


def test_a_service_without_a_name_is_told_how_to_get_a_login(tmp_path):
    web = labels(GATE | {"traefik.http.services.n.loadbalancer.server.port": "3000"})
    (line,) = read(tmp_path, f'{web}, ports: ["2222:22"]', names={}).warnings
    assert 'give it the name {service: "wiki_web:3000", login: true}' in line
    assert read(tmp_path, web, "  proxy: {image: 'traefik:v3'}", names={}).warnings == ()


def test_a_protected_page_is_not_published_while_no_proxy_protects_it(tmp_path):
    web = f'{labels(GATE)}, ports: ["8081:3000"]'
    (line,) = refusals(tmp_path, web, names={})
    assert 'give it the name {service: "wiki_web:3000", login: true}' in line
    assert read(tmp_path, web, "  proxy: {image: 'traefik:v3'}", names={}).warnings == ()


@pytest.mark.parametrize(
    "names",
    [
        {"wiki": LOGIN, "old": "wiki_web:80"},
        {"old": {"service": "notes_web", "paths": {"/wiki": "wiki_web:80"}}},
    ],
)
def test_each_name_and_path_of_a_protected_service_needs_its_own_decision(tmp_path, names):
    (line,) = refusals(tmp_path, labels(GATE), names=names)
    assert "under names.old" in line


def test_only_login_lets_a_name_be_public_without_its_protection(tmp_path):
    for undecided in ({}, {"force": True}):
        with pytest.raises(pulumi.RunError, match=r"write login: true under names.wiki"):
            published(tmp_path, labels(GATE), wiki=PUBLIC | undecided)
    for consent in ({"login": True}, {"login": False}):
        assert proxy.PUBLIC_STACK in published(tmp_path, labels(GATE), wiki=PUBLIC | consent).stacks


def test_without_pulumi_no_route_counts_as_deployed():
    assert public_before.routes() == set()


@pytest.mark.parametrize("kept", [True, [8081]])
def test_the_plan_warns_of_a_kept_port_that_bypasses_the_login(tmp_path, kept):
    names = {"wiki": LOGIN | {"keepPort": kept}}
    (line,) = read(tmp_path, 'ports: ["8081:80"]', names=names).warnings
    assert line.startswith("stacks.wiki: services.web.ports: 8081 bypasses the login of names.wiki")


def test_the_plan_warns_of_a_second_name_without_the_login(tmp_path):
    (line,) = read(tmp_path, "", names={"wiki": LOGIN, "old": "wiki_web:80"}).warnings
    assert line.startswith("names.old: leads to wiki_web:80 without the login of names.wiki")


@pytest.mark.parametrize(
    ("web", "finds"),
    [
        ("environment: {ISSUER: 'https://Login-our-school.local/realms'}", True),
        ("command: ['--to=https%3A%2F%2Flogin-our-school.local%2F']", True),
        ("secrets: [s]", True),
        ("environment: {A: old-login-our-school.local, B: login-our-school.local.org}", False),
        ("environment: {A: 'https://wiki-our-school.local'}", False),
    ],
)
def test_only_a_service_that_mentions_a_different_stacks_name_gets_it(tmp_path, web, finds):
    def services(**names):
        more = "  db: {image: db}\nsecrets: {s: {file: s.yml}}"
        lab = read(tmp_path, web, more, names={"wiki": "wiki_web:80", **names})
        return lab.stacks["wiki"].services

    (tmp_path / "s.yml").write_text("issuer: https://login-our-school.local\n")
    before, after = services(), services(login="notes_web")
    assert after["web"].extra_hosts == (("login-our-school.local", "10.0.0.1"),) * finds
    restarted = [
        key for key in after if spec_digest(after[key], []) != spec_digest(before[key], [])
    ]
    assert restarted == ["web"] * finds


@pytest.mark.parametrize("user", ["admin", "Admin", "admin2", "root", ""])
def test_only_the_known_user_costs_the_phone_a_password_check(tmp_path, user):
    text = public_caddyfile(published(tmp_path, wiki=PUBLIC | LOGIN, **PASSWORD))
    name, pattern = re.search(r'(@\w+) not header_regexp Authorization "(.+)"', text).groups()
    assert text.index(f"request_header {name} -Authorization") < text.index("basicauth {")
    for scheme in ("Basic", "basic"):
        header = f"{scheme} {base64.b64encode(f'{user}:guess'.encode()).decode()}"
        assert bool(re.search(pattern, header)) is (user == "admin")
