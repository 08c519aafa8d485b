"""A key that protects is obeyed, or the stack is refused, under `file:` as under `compose:`."""

import pytest

from components.compose import ComposeError, ComposeFile, Port, load_files
from components.services.specs.fingerprints import spec_digest
from tests.support.compose_comparison import ours


def document(web, top=""):
    return f"services:\n  web: {{image: web, {web}}}\n{top}"


def as_files(*texts, builds=True):
    files = [ComposeFile(source=f"{index}.yml", text=text) for index, text in enumerate(texts)]
    return load_files(files, stack="app", variables={}, read=str.encode, builds=builds)


@pytest.fixture(params=["file", "compose"])
def load(request, tmp_path):
    def loaded(web, top=""):
        if request.param == "file":
            return as_files(document(web, top))
        (tmp_path / "compose.yaml").write_text(document(web, top))
        return ours(tmp_path)

    return loaded


@pytest.mark.parametrize(
    "port",
    [
        "'127.0.0.1:5432:5432'",
        "'127.8.0.1:5432-5433:5432-5433/udp'",
        "'127.0.0.1::5432'",
        "'[::1]:5432:5432'",
        "'::1:5432:5432'",
        "'172.17.0.1:5432:5432'",
        "{target: 5432, published: 5432, host_ip: 172.18.0.1}",
        "{target: 5432, published: 5432, host_ip: 127.0.0.1, mode: host}",
    ],
)
@pytest.mark.parametrize("mode", ["bridge", "host"])
def test_a_port_for_a_loopback_address_or_dockers_bridge_stays_closed(load, port, mode):
    spec = load(f"network_mode: {mode}, ports: [{port}, '0.0.0.0:80:80']")
    web = spec.services["web"]
    assert (*web.ports, *(web.host_ports or ())) == (Port(target=80, published=80),)
    assert ("stay closed" in "".join(spec.notes)) == (mode != "host")


def test_a_later_file_closes_a_port_or_opens_it():
    opened, closed = document("ports: ['80:80']"), document("ports: ['127.0.0.1:80:80']")
    assert as_files(opened, closed).services["web"].ports == ()
    assert as_files(closed, opened).services["web"].ports == (Port(target=80, published=80),)


def test_a_call_to_a_closed_port_from_the_phones_network_is_refused(load):
    other = "  db: {image: db, ports: ['127.0.0.1:81:80']}"
    with pytest.raises(ComposeError, match="remove network_mode from web"):
        load("network_mode: host, command: call localhost:81", other)


@pytest.mark.parametrize("host", ["172.17.0.1", "host.docker.internal"])
def test_a_call_to_a_closed_port_of_dockers_bridge_is_refused(load, host):
    other = "  db: {image: db, ports: ['172.17.0.1:81:80']}"
    with pytest.raises(ComposeError, match="let web call this service by name, at port 80"):
        load(f"environment: {{DB: '{host}:81'}}", other)
    assert load(f"environment: {{DB: '{host}:810'}}", other).warnings == ()


def test_a_service_in_the_phones_network_may_call_its_own_loopback_port(load):
    spec = load("network_mode: host, ports: ['127.0.0.1:81:81'], command: call localhost:81")
    assert spec.warnings == ()


@pytest.mark.parametrize(("joined", "published"), [("back", []), ("back, default", [8080])])
def test_a_service_with_only_internal_networks_publishes_nothing(load, joined, published):
    spec = load(f"networks: [{joined}], ports: ['8080:80']", "networks: {back: {internal: true}}")
    assert [port.published for port in spec.services["web"].ports] == published
    assert ("only internal networks" in "".join(spec.notes)) == (not published)


def test_a_service_without_a_network_is_alone_and_publishes_nothing(load):
    spec = load("network_mode: none, ports: ['80:80']", "  db: {image: db}")
    (attachment,) = spec.services["web"].attachments
    assert spec.networks[attachment.network].internal
    assert attachment.network not in [it.network for it in spec.services["db"].attachments]
    assert spec.services["web"].ports == ()


def test_services_in_the_phones_network_publish_nothing_through_swarm(load):
    spec = load("network_mode: host, ports: [8123]", "  db: {image: db, network_mode: host}")
    assert [network.name for network in spec.networks.values()] == ["host"]
    assert (spec.services["web"].ports, spec.services["web"].host_ports) == (
        (),
        (Port(target=8123),),
    )


def test_temporary_files_stay_in_memory(load):
    spec = load("tmpfs: ['/run:size=1k,mode=700', '/keys:uid=0,mode=500'], shm_size: 2k")
    mounts = spec.services["web"].mounts
    assert {it.target: (it.type, it.tmpfs_size, it.tmpfs_mode) for it in mounts} == {
        "/run": ("tmpfs", 1024, 0o700),
        "/keys": ("tmpfs", None, 0o500),
        "/dev/shm": ("tmpfs", 2048, None),
    }


def test_the_protections_of_an_earlier_file_outlast_a_later_one():
    first = "network_mode: none, tmpfs: /a, security_opt: [no-new-privileges], restart: 'no'"
    second = "ports: ['80:80'], tmpfs: /b, security_opt: ['label:disable'], volumes: [/srv:/c]"
    web = as_files(document(first), document(second)).services["web"]
    assert {mount.target for mount in web.mounts} == {"/a", "/b", "/c"}
    assert (web.ports, web.no_new_privileges, web.restart.condition) == ((), True, "none")


@pytest.mark.parametrize(
    ("keys", "condition"),
    [
        ("restart: 'no'", "none"),
        ("restart: false", "none"),
        ("restart: 'no', deploy: {restart_policy: {delay: 1s}}", "none"),
        ("restart: 'no', deploy: {restart_policy: {condition: on-failure}}", "on-failure"),
    ],
)
def test_a_service_that_must_not_restart_runs_once(load, keys, condition):
    assert load(keys).services["web"].restart.condition == condition


@pytest.mark.parametrize(
    ("suffix", "is_on"), [("", True), (":true", True), ("=1", True), ("=false", False)]
)
def test_no_new_privileges_is_read_as_docker_reads_it(load, suffix, is_on):
    spec = load(f"security_opt: ['no-new-privileges{suffix}']")
    assert (spec.services["web"].no_new_privileges, spec.warnings) == (is_on, ())


def test_an_upgrade_restarts_only_the_service_that_gains_a_protection(load):
    plain, weaker, guarded = (
        spec_digest(load(f"security_opt: [{option}]").services["web"], [])
        for option in ("", "'seccomp:unconfined'", "no-new-privileges")
    )
    assert plain == weaker != guarded


def bridge(option, driver=""):
    return f"networks: {{default: {{{driver}driver_opts: {{com.docker.network.bridge.{option}}}}}}}"


BIND = "volumes: [{type: bind, source: /sys, target: /s, bind: {recursive: %s}}]"
REFUSED = [
    ("ports: ['192.168.8.11:80:80']", "", "ports[0]: Swarm cannot publish a port on one address"),
    ("ports: ['172.17.0.2:80:80']", "", "ports[0]: Swarm cannot publish a port on one address"),
    ("ports: ['172.16.0.1:80:80']", "", "ports[0]: Swarm cannot publish a port on one address"),
    ("ports: [{target: 80, host_ip: 'fd00::1'}]", "", "ports[0].host_ip: Swarm cannot publish"),
    ("ports: ['10.0.0.1:80:80'], network_mode: host", "", "ports[0]: Swarm cannot publish"),
    ("ports: ['localhost:80:80'], network_mode: host", "", "must start with an IP address"),
    ("network_mode: 'service:vpn'", "", "network_mode: Swarm cannot put"),
    ("network_mode: 'container:vpn'", "", "network_mode: Swarm cannot put"),
    ("network_mode: vpn", "", 'network_mode: "vpn" is unknown'),
    ("network_mode: none, networks: [default]", "", "network_mode: does not go together"),
    ("security_opt: ['seccomp=strict.json']", "", "security_opt[0]: cloudlet cannot apply"),
    ("security_opt: ['apparmor:strict']", "", "security_opt[0]: cloudlet cannot apply"),
    ("security_opt: ['label:typ:web_t']", "", "security_opt[0]: cloudlet cannot apply"),
    ("security_opt: [no-new-privilege]", "", "security_opt[0]: cloudlet cannot apply"),
    ("security_opt: ['no-new-privileges:yes']", "", "write no-new-privileges:true"),
    ("security_opt: [no-new-privileges: true]", "", "remove the space after its colon"),
    ("tmpfs: /d, volumes: ['data:/d/']", "volumes: {data: }", "keeps its files on the disk"),
    ("tmpfs: '/d:uid=1000,mode=700'", "", "cannot keep this mode"),
    ("volumes: ['/sys:/s:readonly']", "", "volumes[0]: Docker ignores an option"),
    ("volumes: ['/sys:/s:RO']", "", "volumes[0]: Docker ignores an option"),
    ("volumes: ['/sys:/s:ro,noexec']", "", "volumes[0]: Docker ignores an option"),
    (BIND % "disabled", "", "bind.recursive: cloudlet cannot restrict"),
    (BIND % "readonly", "", "bind.recursive: cloudlet cannot restrict"),
    ("userns_mode: auto", "", "userns_mode: Swarm cannot"),
    ("cgroup: none", "", "cgroup: Swarm cannot"),
    ("cgroupns_mode: none", "", "cgroupns_mode: Swarm cannot"),
    ("ipc: none", "", "ipc: Swarm gives"),
    ("pull_policy: never", "", "pull_policy: the phones would pull"),
    ("pull_policy: build", "", "pull_policy: the phones would pull"),
    ("build: {context: ., network: none}", "", "RUN --network=none"),
    ("", "networks: {default: {external: true, internal: true}}", "internal: has no effect"),
    ("", "networks: {default: {external: true, driver_opts: {encrypted: ''}}}", "has no effect"),
    ("", bridge("host_binding_ipv4: 127.0.0.1"), "host_binding_ipv4: Swarm's overlay"),
    ("", bridge("enable_icc: 'false'", "driver: bridge, "), "enable_icc: Swarm's overlay"),
    ("", bridge("enable_ip_masquerade: 'false'"), "enable_ip_masquerade: Swarm's overlay"),
    ("", bridge("gateway_mode_ipv4: isolated"), "gateway_mode_ipv4: Swarm's overlay"),
    ("", bridge("inhibit_ipv4: 'true'"), "inhibit_ipv4: Swarm's overlay"),
]


@pytest.mark.parametrize(("web", "top", "words"), REFUSED)
def test_a_protection_that_swarm_cannot_give_refuses_the_stack(load, web, top, words):
    with pytest.raises(ComposeError) as error:
        load(web, top)
    assert words in str(error.value)


@pytest.mark.parametrize(
    ("web", "top"),
    [
        ("security_opt: ['seccomp:unconfined', apparmor=unconfined, 'label:disable']", ""),
        ("privileged: true, pid: host, ipc: host, userns_mode: host, cgroup: host", ""),
        ("cgroup: private", ""),
        ("cgroupns_mode: private", ""),
        ("security_opt: ['label=type:web_t', 'label:level:s0:c1,c2', 'label:user:me']", ""),
        ("pull_policy: always", ""),
        ("", "networks: {other: {external: true, internal: false}}"),
    ],
)
def test_a_value_that_protects_nothing_changes_nothing(load, web, top):
    assert load(web, top).services == load("").services


def test_a_built_image_is_never_pulled_from_elsewhere(load):
    spec = load("pull_policy: never", "  builder: {image: web, build: ., pull_policy: build}")
    assert spec.services["web"].build


def test_compose_does_not_warn_of_a_pull_policy_that_its_build_obeys(tmp_path):
    (tmp_path / "compose.yaml").write_text(document("build: ., pull_policy: build"))
    assert ours(tmp_path).warnings == ()


def test_a_call_to_dockers_bridge_is_refused_with_host_and_port_in_two_variables(load):
    other = "  db: {image: db, ports: ['172.17.0.1:81:80']}"
    with pytest.raises(ComposeError, match="on Docker's bridge only"):
        load("environment: {HOST: host.docker.internal, PORT: '81'}", other)


def test_a_call_to_dockers_bridge_is_refused_with_its_port_in_a_variable_of_the_shell(load):
    other = "  db: {image: db, ports: ['172.17.0.1:81:80']}"
    with pytest.raises(ComposeError, match="on Docker's bridge only"):
        load("command: 'get host.docker.internal:$$PORT', environment: {PORT: '81'}", other)


@pytest.mark.parametrize("value", ["db:81", "10.0.81.2", "v1.81"])
def test_a_number_in_an_address_is_no_port_on_dockers_bridge(load, value):
    other = "  db: {image: db, ports: ['172.17.0.1:81:81']}"
    spec = load(f"environment: {{MAIL: host.docker.internal, A: '{value}'}}", other)
    assert not spec.services["db"].ports
