"""From `cloudlet:names` to the stacks and the proxy's files, and the mistakes on the way."""

from __future__ import annotations

import json
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pulumi
import pytest

from cloudlet.lab_file import lab_files
from cloudlet.operations.monitoring import https_status
from cloudlet.program import checks, inputs
from components import config
from components.config.keys import SECRET_KEYS
from components.names import certificates, proxy
from components.project import run_options
from components.services import stack_order
from components.services.specs.fingerprints import spec_digest

PHONES = {
    "phone-1": {"address": "10.0.0.1", "role": "manager"},
    "phone-2": {"address": "10.0.0.2"},
}
SSH = {"user": "cloudlet", "privateKeyFile": "no/key"}
WEB = 'ports: ["80:80", "443:443", "2222:22"]'
NOW = datetime.now(UTC)


@pytest.fixture(autouse=True)
def preview(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    monkeypatch.setattr(pulumi, "get_stack", lambda: "Our_School")


def read(root: Path, web: str = WEB, more: str = "", **changes: Any) -> inputs.LabArgs:
    (root / "wiki.yml").write_text(f"services:\n  web: {{image: web, {web}}}\n{more}")
    (root / "notes.yml").write_text('services:\n  web: {image: web, ports: ["8080:80"]}\n')
    values = {
        "phones": PHONES,
        "ssh": SSH,
        "stacks": {"wiki": {"file": "wiki.yml"}, "notes": {"file": "notes.yml"}},
        "names": {"wiki": "wiki_web:80"},
    } | changes
    texts = {
        f"cloudlet:{key}": value if isinstance(value, str) else json.dumps(value)
        for key, value in values.items()
    }
    encrypted = {f"cloudlet:{key}" for key in SECRET_KEYS}
    return inputs.read(texts, encrypted=encrypted, project="cloudlet", root=root)


def configured(root: Path) -> config.LabConfig:
    values = {"phones": PHONES, "ssh": SSH, "names": {"wiki": "wiki_web"}}
    return config.load({key: json.dumps(value) for key, value in values.items()}, root=root)


@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_a_named_port_is_closed_and_all_else_stays(tmp_path: Path, routing: str) -> None:
    plain, named = read(tmp_path, routing=routing, names={}), read(tmp_path, routing=routing)
    assert (plain.names, set(plain.stacks)) == (None, {"wiki", "notes"})
    assert named.stacks["notes"] == plain.stacks["notes"]
    assert [port.published for port in named.stacks["wiki"].services["web"].ports] == [2222]
    assert {port.mode for port in named.stacks[proxy.STACK].services["proxy"].ports} == {"host"}
    assert named.warnings == ()


@pytest.mark.parametrize("form", ["file", "compose"])
def test_a_service_without_a_network_gets_no_hostname(tmp_path: Path, form: str) -> None:
    with pytest.raises(pulumi.RunError, match="wiki_web has network_mode: none"):
        read(tmp_path, "network_mode: none", stacks={"wiki": {form: "wiki.yml"}})


@pytest.mark.parametrize(("address", "networks"), [("127.0.0.1:", "default"), ("", "back")])
def test_a_hostname_takes_over_a_closed_port_like_an_open_one(
    tmp_path: Path, address: str, networks: str
) -> None:
    def lab(address: str, target: object = "wiki_web") -> inputs.LabArgs:
        page = "deploy: {labels: {cloudlet.page.81: Wiki}}"
        web = f"ports: ['{address}81:80'], networks: [{networks}], {page}"
        return read(tmp_path, web, "networks: {back: {internal: true}}", names={"wiki": target})

    closed = lab(address)
    web = closed.stacks["wiki"].services["web"]
    assert (web.ports, web.proxied_ports) == ((), (80,))
    assert "Wiki" in closed.names.pages
    assert spec_digest(web, []) == spec_digest(lab("").stacks["wiki"].services["web"], [])
    with pytest.raises(pulumi.RunError, match=r"keepPort cannot open.*CLOUDLET_HTTP_BIND"):
        lab(address, {"service": "wiki_web", "keepPort": True})


@pytest.mark.parametrize("form", ["file", "compose"])
@pytest.mark.parametrize("closed", ["127.0.0.1:70:70", "127.0.0.1:70:80"])
@pytest.mark.parametrize("keeps", [False, True])
def test_a_closed_port_does_not_disturb_the_hostname_of_the_open_one(
    tmp_path: Path, form: str, closed: str, keeps: bool
) -> None:
    lab = read(
        tmp_path,
        f"ports: ['{closed}', '81:80']",
        stacks={"wiki": {form: "wiki.yml"}},
        names={"wiki": {"service": "wiki_web", "keepPort": keeps}},
    )
    web = lab.stacks["wiki"].services["web"]
    assert web.proxied_ports == (80,)
    assert [port.published for port in web.ports] == [81] * keeps


def test_with_a_shared_network_the_proxys_service_is_the_same_for_all_names(tmp_path: Path) -> None:
    more = read(
        tmp_path, names={"wiki": "wiki_web:80", "notes": "notes_web"}, proxyNetwork="shared"
    )
    assert more.stacks[proxy.STACK] == read(tmp_path, proxyNetwork="shared").stacks[proxy.STACK]
    assert more.names.site.routes == {
        "notes-our-school.local": "notes_web:80",
        "wiki-our-school.local": "wiki_web:80",
    }


def test_the_proxy_asks_for_port_80_only_after_the_services_have_changed(tmp_path: Path) -> None:
    plan = stack_order.arrange(read(tmp_path).stacks)
    assert set(plan.awaited[proxy.STACK, "proxy"]) == {"wiki_web", "notes_web"}
    assert plan.warnings == ()


def test_a_name_does_not_let_a_service_leave_its_folder_on_the_entry_phone(tmp_path: Path) -> None:
    web = 'ports: ["80:80"], volumes: ["/srv/wiki:/data"]'
    service = read(tmp_path, web, routing="host").stacks["wiki"].services["web"]
    assert service.placement.constraints == ("node.labels.cloudlet.phone == phone-1",)


@pytest.mark.parametrize(
    ("changes", "address"),
    [
        ({"entryAddress": "127.0.0.1"}, "10.0.0.1"),
        ({"entryAddress": "10.0.0.2"}, "10.0.0.1"),
        ({"floatingAddress": "10.0.0.200"}, "10.0.0.200"),
    ],
)
def test_names_lead_to_an_address_that_has_a_proxy(
    tmp_path: Path, changes: dict[str, str], address: str
) -> None:
    assert read(tmp_path, **changes).names.site.address == address


def test_a_title_stays_text_and_a_secret_stays_off_the_page(tmp_path: Path) -> None:
    web = WEB + ', deploy: {labels: {cloudlet.page.80: "<script>{env.HOME}${MORE:-}"}}'
    site = read(tmp_path, web).names.site
    assert ">&lt;script&gt;{env.HOME}</a>" in site.page
    assert "HOME" not in site.caddyfile
    assert "hidden" not in repr(read(tmp_path, web, secrets={"MORE": "hidden"}).names)


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"names": {"Wiki": "wiki_web:80"}}, "names.Wiki: cannot be an application's name"),
        ({"names": {"a {\n}": "wiki_web:80"}}, "cannot be an application's name"),
        ({"names": {"lab": "wiki_web:80"}}, "names.lab: is the name of the lab's front page"),
        ({"names": '{"a": "wiki_web:80", "a": "notes_web"}'}, "names: 'a' is given twice"),
        ({"names": {"a": "wiki_web:80\n}"}}, "is not a service with a port"),
        ({"names": {"a": 8080}}, "names.a: 8080 is only a port; write its service, too, as in"),
        ({"names": {"a": "8080"}}, "names.a: 8080 is only a port"),
        ({"names": {"a": "wiki_web:0"}}, "names.a: 0 is not a port"),
        ({"names": {"a": "wiki_wep:80"}}, "no service wiki_wep; did you mean wiki_web?"),
        ({"names": {"a": "wiki_web"}}, "names.a: wiki_web publishes several ports"),
        ({"names": {"a": "notes_web:8080"}}, "write the container's port, as in notes_web:80"),
        ({"names": {"a": "notes_web"}}, "uses port 80; write wiki_web:80 under cloudlet:names"),
        ({"names": {"a": {"public": True}}}, "names.a.service: is missing: the service and its"),
        ({"names": {"a": {"service": "notes_web", "pubic": True}}}, "did you mean public?"),
        ({"names": {"a": ["notes_web"]}}, "names.a: must be a map, not a list; write {service"),
        ({"names": {"a": "http://notes_web"}}, "is not a service with a port"),
        *(
            (
                {"names": {"a": {"service": "wiki_web:80", "paths": {path: "notes_web"}}}},
                "not a path",
            )
            for path in ("api", "/", "/api/", "/api*", "/..", "/a {", "/a\n", "/{env.HOME}")
        ),
        (
            {"names": {"a": {"service": "wiki_web:80", "paths": {"/api": "notes_wep"}}}},
            "names.a.paths./api: the lab has no service notes_wep; did you mean notes_web?",
        ),
        (
            {"stacks": {"w" * 49: {"file": "notes.yml"}}, "names": {"a": "w" * 49 + "_web"}},
            "for a network; shorten the stack's name, or write cloudlet:proxyNetwork: shared",
        ),
        ({"domain": "school.local"}, "domain: clients ask no name server"),
        ({"domain": "a.org {"}, "domain: 'a.org {' is not a domain"),
        ({"domain": "schüle.de"}, "write the Punycode, probably xn--schle-mva.de"),
        ({"certificate": "text"}, "certificate: needs a domain"),
        ({"certificate": "text", "domain": "a.org"}, "certificate: has no certificate in PEM"),
        ({"authority": "text"}, "authority: has no certificate in PEM format, or is"),
        (
            {"web": "networks: [host]", "more": "networks: {host: {external: true}}"},
            "names.wiki: wiki_web uses its phone's own network",
        ),
    ],
)
def test_a_mistake_fails_in_the_preview(tmp_path: Path, changes: dict[str, Any], line: str) -> None:
    with pytest.raises(pulumi.RunError) as caught:
        read(tmp_path, **changes)
    assert line in str(caught.value)


def test_a_broken_compose_file_does_not_make_its_names_wrong(tmp_path: Path) -> None:
    with pytest.raises(pulumi.RunError) as caught:
        read(tmp_path, "prots: []")
    assert "names." not in str(caught.value)


def test_an_owners_certificate_needs_no_authority_and_warns_before_its_end(tmp_path: Path) -> None:
    then = NOW - timedelta(days=720)
    own = certificates.issue(certificates.new_authority("any", "org", then), ["*.a.org"], then)
    names = read(tmp_path, domain="a.org", certificate=own.chain + own.key).names
    assert (names.site.chain, names.site.announced) == (own.chain, [])
    assert "root.crt" not in names.site.page
    assert names.notes == ["names: your name server needs this entry: *.a.org. A 10.0.0.1"]
    assert names.warnings[0].startswith(f"certificate: expires on {own.expires:%Y-%m-%d}")


@pytest.mark.parametrize(("days", "word"), [(31, None), (29, "expires"), (-1, "expired")])
def test_status_warns_a_month_before_the_end(tmp_path: Path, days: int, word: str | None) -> None:
    end = NOW + timedelta(days=days)
    outputs = {"names": read(tmp_path).names.output | {"certificateExpires": end.isoformat()}}
    line = f"the certificate for HTTPS {word} on {end:%Y-%m-%d}; `make up` renews it"
    assert https_status.expiring(configured(tmp_path), outputs) == ([line] if word else [])


def test_status_asks_the_proxy_for_a_page_with_a_name(tmp_path: Path) -> None:
    ask = partial(https_status.address_of_page, configured(tmp_path))
    assert ask("https://wiki-school.local") == "10.0.0.1"
    assert ask("http://10.0.0.2:9000") == "10.0.0.2"


@pytest.mark.parametrize(
    ("keys", "lacks"),
    [
        ("  cloudlet:names: {}\n  # cloudlet:authority: x\n", True),
        ("  cloudlet:names: {}\n  cloudlet:authority:\n    secure: x\n", False),
        ("  # cloudlet:names: {}\n", False),
    ],
)
def test_up_looks_closer_only_at_a_file_with_names_and_no_authority(
    tmp_path: Path, keys: str, lacks: bool
) -> None:
    (tmp_path / "lab.yaml").write_text(f"config:\n{keys}")
    assert lab_files.lacks_authority(tmp_path / "lab.yaml") == lacks


def test_a_stacks_own_proxy_keeps_its_name_and_the_labs_proxy_does_not_restart(
    tmp_path: Path,
) -> None:
    usual, beside = (
        read(tmp_path, more=more, proxyNetwork="shared").stacks[proxy.STACK].services["proxy"]
        for more in ("", "  proxy: {image: mine}\n")
    )
    assert [it.aliases for it in beside.attachments if it.network == "applications"] == [()]
    assert spec_digest(beside, []) == spec_digest(usual, [])


def test_a_name_whose_service_has_no_replicas_is_no_page_to_visit(root: Path) -> None:
    running, idle = (read(root, f"{WEB}, deploy: {{replicas: {count}}}").names for count in (1, 0))
    assert running.pages.keys() - idle.pages.keys() == {"wiki"}
    assert (running.site.stopped, idle.site.stopped) == ([], ["wiki_web"])
    assert running.site.caddyfile == idle.site.caddyfile


def test_only_cloudlets_own_preview_passes_without_the_authority_that_up_generates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lab = read(tmp_path)
    monkeypatch.setattr(inputs, "read", lambda *_, **__: lab)
    monkeypatch.setattr(checks, "is_mocked", lambda: False)
    monkeypatch.setattr(checks.interruption, "report_run_error", nullcontext)
    with pytest.raises(pulumi.RunError, match="authority: is missing"):
        checks.read()
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"previews_command": True}))
    assert checks.read()[0] is lab
