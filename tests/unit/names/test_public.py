"""Public names, the networks of named stacks, and the shipped tunnels, as the plan has them."""

from pathlib import Path

import pulumi
import pytest

from components.names import proxy
from components.services import stack_order
from components.services.specs.fingerprints import network_suffix, spec_digest
from tests.unit.names.test_lab_names import WEB, preview, read  # noqa: F401  (a fixture)

STACKS = Path(__file__).parents[3] / "stacks"
TWO = {"wiki": "wiki_web:80", "notes": "notes_web"}
PUBLIC = {"service": "wiki_web:80", "public": True}
TUNNELS = {
    "ssh": ("TUNNEL_KEY", {"TUNNEL_SERVER": "example.org", "TUNNEL_HOST_KEY": "ssh-ed25519 AAAA"}),
    "cloudflare": ("TUNNEL_TOKEN", {}),
}
SECRETS = {"ssh": "-----BEGIN OPENSSH PRIVATE KEY-----\nhidden", "cloudflare": "eyJhidden"}


def published(root, web=WEB, more="", *, wiki=PUBLIC, **changes):
    return read(root, web, more, **{"names": TWO | {"wiki": wiki}, "domain": "a.org"} | changes)


def with_tunnel(root, kind, value=None, written=(), **changes):
    secret, variables = TUNNELS[kind]
    variables = variables | dict(written)
    stacks = {name: {"file": f"{name}.yml"} for name in TWO}
    stacks["tunnel"] = {"file": str(STACKS / f"tunnel_{kind}.yml"), "variables": variables}
    own = {} if secret in variables else {"tunnel": {secret: value or SECRETS[kind]}}
    return published(root, stacks=stacks, stackSecrets=own, **changes)


def neighbours(lab, service):
    """The services that share a network with this one."""
    networks = {
        f"{spec.name}_{key}": {spec.networks[each.network].name for each in it.attachments}
        for spec in lab.stacks.values()
        for key, it in spec.services.items()
    }
    return {other for other in networks if networks[other] & networks[service]} - {service}


def public_caddyfile(lab):
    return lab.stacks[proxy.PUBLIC_STACK].configs["caddyfile"].data.decode()


def test_an_older_lab_that_keeps_its_shared_network_restarts_no_application(tmp_path):
    lab = read(tmp_path, names=TWO, proxyNetwork="shared")
    digests = {
        spec.name: spec_digest(service, [])
        for spec in lab.stacks.values()
        for service in spec.services.values()
    }
    # As the release be03b2a computes them, but the proxy has a newer image.
    assert digests == {
        "notes": "d6ee1385cc48dd00",
        "wiki": "85506a0200ed7896",
        "cloudlet-names": "3a3ff95f63100c79",
    }
    networks = lab.stacks["cloudlet-network"].networks
    assert [key + network_suffix(each) for key, each in networks.items()] == ["names-032221db"]
    assert not lab.warnings


def test_without_the_shared_network_a_named_service_meets_only_the_proxy(tmp_path):
    lab = read(tmp_path, names=TWO)
    assert neighbours(lab, "wiki_web") == neighbours(lab, "notes_web") == {"cloudlet-names_proxy"}
    assert lab.warnings == stack_order.arrange(lab.stacks).warnings == ()
    assert proxy.PUBLIC_STACK not in lab.stacks


def test_a_second_name_of_a_stack_restarts_no_proxy(tmp_path):
    one, two = (
        read(tmp_path, names=TWO | more).stacks[proxy.STACK]
        for more in ({}, {"diary": "notes_web"})
    )
    assert one == two


@pytest.mark.parametrize("routing", ["mesh", "host"])
@pytest.mark.parametrize("kind", TUNNELS)
def test_a_tunnel_meets_only_a_proxy_that_knows_no_private_name(tmp_path, kind, routing):
    lab = with_tunnel(tmp_path, kind, routing=routing)
    (key,) = lab.stacks["tunnel"].services
    assert neighbours(lab, f"tunnel_{key}") == {"cloudlet-public_proxy"}
    assert neighbours(lab, "notes_web") == {"cloudlet-names_proxy"}
    assert not lab.stacks[proxy.PUBLIC_STACK].services["proxy"].ports
    assert "http://wiki.a.org {" in public_caddyfile(lab)
    assert "notes" not in public_caddyfile(lab)
    assert "lab.a.org" not in public_caddyfile(lab)
    assert "hidden" not in repr(lab.stacks["tunnel"].services)
    assert [each.data.decode() for each in lab.stacks["tunnel"].secrets.values()] == [SECRETS[kind]]
    assert lab.warnings == stack_order.arrange(lab.stacks).warnings == ()


def test_the_plan_names_all_that_becomes_public(tmp_path):
    wiki = PUBLIC | {"paths": {"/api": "https://notes_web"}}
    site = with_tunnel(tmp_path, "ssh", wiki=wiki).names
    assert [line for line in site.notes if "PUBLIC" in line] == [
        "names: https://wiki.a.org is PUBLIC: the whole internet reaches https://notes_web:80 and "
        "wiki_web:80 through the stack tunnel"
    ]
    assert site.site.routes == {
        "notes.a.org": "notes_web:80",
        "wiki.a.org": "wiki_web:80 (public)",
        "wiki.a.org/api": "https://notes_web:80 (public)",
    }
    assert published(tmp_path).names.notes[0].endswith("as soon as the lab has a tunnel")


def test_the_last_name_can_become_private_while_the_tunnel_stays(tmp_path):
    assert "wiki" not in public_caddyfile(with_tunnel(tmp_path, "ssh", wiki="wiki_web:80"))


def test_the_public_proxy_trusts_the_subnet_of_the_tunnels_only(tmp_path):
    lab = published(tmp_path, swarm={"addressPool": "10.64.0.0/12", "addressPoolMask": 25})
    assert lab.stacks[proxy.PUBLIC_STACK].networks["tunnels"].subnets == ("10.79.255.128/25",)
    assert "not remote_ip 10.79.255.128/25\n" in public_caddyfile(lab)


def test_the_longest_path_gets_the_request(tmp_path):
    paths = {"/a": "notes_web", "/a/b": "notes_web:81"}
    text = published(tmp_path, wiki=PUBLIC | {"paths": paths}).names.site.caddyfile
    assert text.index("path /a/b /a/b/*") < text.index("path /a /a/*") < text.index("wiki_web")


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ("  ui: {image: portainer/portainer-ce}", "wiki controls Docker"),
        ("  ui: {image: a, volumes: ['/run/docker.sock:/s']}", "wiki controls Docker"),
        ("  db: {image: a, environment: {DB_PASSWORD: example}}", "has DB_PASSWORD as plain text"),
        ("  db: {image: a, environment: {PASS: '${UNSET:-admin}'}}", "has PASS as plain text"),
        ("  db: {image: a, environment: {URL: 'pg://a:b@db'}}", "has URL as plain text"),
        ("  db: {image: a, command: [--admin-password=admin]}", "has admin-password as plain"),
        ("  db: {image: a, configs: [c]}\nconfigs: {c: {file: a.json}}", "has password as plain"),
    ],
)
def test_a_dangerous_stack_becomes_public_only_if_the_user_insists(tmp_path, more, words):
    (tmp_path / "a.json").write_text('{\n  "password": "admin",\n  "a": 1\n}')
    with pytest.raises(pulumi.RunError, match=f"names.wiki.public: .*{words}.* write force: true"):
        published(tmp_path, more=more)
    by_path = {"service": "notes_web", "public": True, "paths": {"/a": "wiki_web:80"}}
    with pytest.raises(pulumi.RunError, match=words):
        published(tmp_path, more=more, wiki=by_path)
    assert "wiki_web" in public_caddyfile(
        published(tmp_path, more=more, wiki=PUBLIC | {"force": True})
    )


def test_a_password_from_a_secret_is_no_reason_to_refuse(tmp_path):
    more = "  db: {image: a, environment: {PASSWORD: $P}, command: [--password=$P, --pass=/run/p]}"
    assert "wiki_web" in public_caddyfile(published(tmp_path, more=more, secrets={"P": "hidden"}))


def test_a_public_name_needs_a_domain_and_no_shared_network(tmp_path):
    with pytest.raises(pulumi.RunError) as caught:
        read(tmp_path, names={"wiki": PUBLIC}, proxyNetwork="shared")
    assert str(caught.value).splitlines() == [
        "names.wiki.public: a name with .local cannot be public; write cloudlet:domain",
        "names.wiki.public: would open all named services; remove cloudlet:proxyNetwork: shared",
    ]


@pytest.mark.parametrize("key", ["SHA256:n4bQgYhM", "AAAAC3Nza", "203.0.113.7 ssh-ed25519 AAAA"])
def test_the_plan_refuses_what_is_no_host_key(tmp_path, key):
    with pytest.raises(pulumi.RunError, match=r"HOST_KEY.* must begin with .ssh-ed25519 AAAA"):
        with_tunnel(tmp_path, "ssh", written={"TUNNEL_HOST_KEY": key})


@pytest.mark.parametrize("kind", ["ssh-ed25519", "ssh-rsa", "ecdsa-sha2-nistp256"])
def test_a_host_key_may_have_its_comment(tmp_path, kind):
    lab = with_tunnel(tmp_path, "ssh", written={"TUNNEL_HOST_KEY": f"{kind} AAAA root@server"})
    assert lab.warnings == ()


@pytest.mark.parametrize(
    ("kind", "value"),
    [("ssh", "ssh-ed25519 AAAAhidden"), ("cloudflare", "cloudflared service install eyJhidden")],
)
def test_the_plan_refuses_a_public_key_or_a_command_as_the_secret(tmp_path, kind, value):
    with pytest.raises(pulumi.RunError, match=r"TUNNEL_\w+. must begin with") as caught:
        with_tunnel(tmp_path, kind, value)
    assert "hidden" not in str(caught.value)


@pytest.mark.parametrize("kind", TUNNELS)
def test_the_plan_warns_of_a_tunnels_secret_among_the_variables(tmp_path, kind):
    name = TUNNELS[kind][0]
    (line,) = with_tunnel(tmp_path, kind, written={name: SECRETS[kind]}).warnings
    assert line.startswith(f"stacks.tunnel.variables.{name}: is plain text")
    assert f"SET=tunnel.{name}" in line
    assert "hidden" not in line


@pytest.mark.parametrize(
    ("written", "protocol"), [({}, "http2"), ({"TUNNEL_PROTOCOL": "quic"}, "quic")]
)
def test_cloudflares_tunnel_needs_udp_only_on_request(tmp_path, written, protocol):
    lab = with_tunnel(tmp_path, "cloudflare", written=written)
    (service,) = lab.stacks["tunnel"].services.values()
    assert service.environment["TUNNEL_TRANSPORT_PROTOCOL"] == protocol
    assert lab.warnings == ()


def test_the_plan_warns_of_a_server_whose_name_leads_to_the_phones(tmp_path):
    (line,) = with_tunnel(tmp_path, "ssh", written={"TUNNEL_SERVER": "wiki.A.org"}).warnings
    assert line.startswith("stacks.tunnel.variables.TUNNEL_SERVER: ")
    assert with_tunnel(tmp_path, "ssh", written={"TUNNEL_SERVER": "data.org"}).warnings == ()


def test_the_plan_warns_of_a_public_name_in_a_private_domain(tmp_path):
    (line,) = published(tmp_path, domain="school.internal").warnings
    assert line.startswith("domain: the internet cannot look up school.internal")
    assert read(tmp_path, domain="school.internal").warnings == ()


@pytest.mark.parametrize("kind", TUNNELS)
def test_each_phone_closes_all_addresses_of_the_lab_to_a_tunnel(tmp_path, kind):
    lab = with_tunnel(tmp_path, kind)
    addresses = {*(it.address for it in lab.phones.values()), lab.floating_address} - {None}
    assert [set(it.closed_to_tunnels) for it in lab.phones.values()] == [addresses] * len(
        lab.phones
    )
    assert not any(it.closed_to_tunnels for it in published(tmp_path).phones.values())


def test_the_owner_chooses_the_image_of_both_proxies(tmp_path):
    stacks = published(tmp_path, proxyImage="caddy:2.12-alpine").stacks
    images = [stacks[it].services["proxy"].image for it in (proxy.STACK, proxy.PUBLIC_STACK)]
    assert images == ["caddy:2.12-alpine"] * 2


@pytest.mark.parametrize("image", ["2.12", "2.12-alpine", "", 'caddy:2"\n    user: root'])
def test_a_proxy_image_needs_a_name_and_a_tag(tmp_path, image):
    with pytest.raises(pulumi.RunError, match=r"proxyImage: .*write one like .*caddy:"):
        published(tmp_path, proxyImage=image)


@pytest.mark.parametrize(("image", "warns"), [("nginx:alpine", True), ("me/caddy-dns:2", False)])
def test_the_image_of_a_different_proxy_is_a_warning(tmp_path, image, warns):
    assert ("must be Caddy" in str(published(tmp_path, proxyImage=image).warnings)) is warns
