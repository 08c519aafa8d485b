"""Ports and hostnames of services in their phone's own network."""

import pulumi
import pytest

from components.placement import pipeline
from components.services.specs.fingerprints import spec_digest
from tests.support.home_lab import on_phones, read, spec_of, warned, web_of

HOST = "network_mode: host"
ON_WORKER = "deploy: {placement: {constraints: [node.role == worker]}}"
NAME = {"service": "app_web:8123"}


def opened(lab):
    return [
        (tuple(it.get("ports", ())), tuple(map(int, it.get("proxied", ()))))
        for it in on_phones(lab, "OpenPorts")
    ]


def test_declared_ports_open_where_the_service_may_run(tmp_path):
    ports = "ports: ['8123:8123', 5000-5002/udp, '127.0.0.1:9000:9000']"
    lab = read(tmp_path, f"{HOST}, {ports}, {ON_WORKER}")
    assert opened(lab) == [((), ()), (("8123/tcp", "5000-5002/udp"), ())]
    assert lab.stacks["app"].notes[-1].endswith("lab's network: 8123/tcp, 5000-5002/udp")
    assert lab.applications["app"]["ports"] == ["http://10.0.0.2:8123"]


@pytest.mark.parametrize("key", ["file", "compose"])
def test_a_port_for_the_loopback_address_stays_shut_in_the_firewall(tmp_path, key):
    ports = "ports: ['127.0.0.1:8123:8123'"
    lab = read(tmp_path, f"{HOST}, {ports}]", key=key)
    assert opened(lab) == [((), ())] * 2
    (note,) = (it for it in lab.stacks["app"].notes if "8123" in it)
    assert "firewall does not open" in note
    assert "bind address" in note
    also_open = read(tmp_path, f"{HOST}, {ports}, 8123]", key=key)
    assert opened(also_open) == [(("8123/tcp",), ())] * 2
    assert "does not open" not in str(also_open.stacks["app"].notes)


@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_opening_a_port_restarts_nothing(tmp_path, routing):
    old, new = (read(tmp_path, HOST + it, routing=routing) for it in ("", ", ports: [8123]"))
    assert spec_of(old) == spec_of(new)
    assert spec_digest(web_of(old), []) == spec_digest(web_of(new), [])


def test_a_stack_file_opens_its_ports_too(tmp_path):
    web = "networks: [host], ports: [{target: 81, published: 81, mode: host}]"
    lab = read(tmp_path, web, "networks: {host: {external: true}}", key="file")
    assert opened(lab) == [(("81/tcp",), ())] * 2


def test_nothing_opens_for_a_published_port_or_a_stopped_stack(tmp_path):
    stopped = read(tmp_path, f"{HOST}, ports: [81]", stack={"stopped": True}, names={"a": NAME})
    assert opened(stopped) == opened(read(tmp_path, "ports: ['81:81']")) == [((), ())] * 2


def test_the_plan_warns_of_missing_and_mapped_ports(tmp_path):
    assert "declares no port" in warned(read(tmp_path, HOST))
    assert "declares no port" not in warned(read(tmp_path, f"{HOST}, ports: []"))
    assert "cannot map 8080 to 81" in warned(read(tmp_path, f"{HOST}, ports: ['8080:81']"))


def test_a_hostname_opens_its_port_only_to_the_proxies(tmp_path):
    lab = read(tmp_path, f"{HOST}, ports: [8123]", names={"app": "app_web"})
    assert opened(lab) == [((), (8123,))] * 2
    assert lab.phones["phone-2"].open_ports.proxies == ("10.0.0.1",)
    assert "reverse_proxy 10.0.0.1:8123 10.0.0.2:8123 {" in lab.names.site.caddyfile
    assert spec_of(lab)["TaskTemplate"]["Networks"] == [{"Target": "host"}]
    assert "declares no port" not in warned(lab)


@pytest.mark.parametrize(("kept", "ports"), [(False, ()), ([1400], ("1400/tcp",))])
def test_a_login_closes_the_firewall_for_the_whole_stack(tmp_path, kept, ports):
    more = f"  other: {{image: a, {HOST}, ports: [1400]}}"
    names = {"app": NAME | {"login": True, "keepPort": kept}}
    lab = read(tmp_path, f"{HOST}, ports: [8123, 5000/udp]", more, names=names)
    assert opened(lab) == [(ports, (8123,))] * 2


def test_an_owner_can_keep_the_plain_port_beside_a_hostname(tmp_path):
    names = {"app": NAME | {"keepPort": True, "login": True}}
    assert opened(read(tmp_path, f"{HOST}, ports: [8123]", names=names))[0][0] == ("8123/tcp",)
    lab = read(tmp_path, "ports: ['8096:8123', '443:443']", names=names)
    assert lab.applications["app"]["ports"] == ["http://10.0.0.1:8096"]
    assert "8096 bypasses the login" in warned(lab)


@pytest.mark.parametrize(
    ("name", "more", "words"),
    [
        ({"keepPort": True}, "", "keepPort has no port"),
        ({"public": True}, "", "the public proxy cannot reach"),
        ({"service": "app_web:80"}, "", "the proxy has port 80"),
        ({}, "  other: {image: a, ports: ['8123:80']}", "app_other may also answer"),
        ({}, f"  other: {{image: a, {HOST}, ports: [8123]}}", "app_other may also answer"),
    ],
)
def test_a_hostname_that_would_miss_its_service_is_refused(tmp_path, name, more, words):
    with pytest.raises(pulumi.RunError, match=words):
        read(tmp_path, HOST, more, names={"app": NAME | name})


@pytest.mark.parametrize(
    ("keys", "more", "words"),
    [
        ("ports: [22]", "", "22/tcp may be taken by SSH"),
        ("ports: [7946/udp]", "", "7946/udp may be taken by Swarm"),
        ("ports: [443]", "", "443/tcp may be taken by cloudlet-names_proxy"),
        ("ports: [81]", "  other: {image: a, ports: ['81:80']}", "may be taken by app_other"),
        ("ports: [81], deploy: {replicas: 3}", "", "write replicas: 2"),
        ("ports: [22/udp], deploy: {replicas: 2}", "", ""),
    ],
)
def test_the_plan_warns_of_a_port_on_which_a_task_cannot_listen(tmp_path, keys, more, words):
    more = f"  page: {{image: a}}\n{more}"
    lab = read(tmp_path, f"{HOST}, {keys}", more, names={"page": "app_page:80"})
    assert [words in it for it in lab.warnings if "services.web" in it] == [True] * bool(words)


def test_an_undeclared_network_host_leads_to_the_network_mode(tmp_path):
    with pytest.raises(pulumi.RunError, match=f"write {HOST}"):
        read(tmp_path, "networks: [host]")


START_FIRST = "deploy: {update_config: {order: start-first}, rollback_config: {order: start-first}}"


def test_start_first_in_the_phones_own_network_is_a_warning(tmp_path):
    assert "write stop-first" in warned(read(tmp_path, f"{HOST}, ports: [8123], {START_FIRST}"))
    assert "stop-first" not in warned(read(tmp_path, f"{HOST}, ports: [], {START_FIRST}"))


@pytest.mark.parametrize("key", ["file", "compose"])
@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_the_old_task_frees_its_host_port_first_and_that_restarts_nothing(
    tmp_path, monkeypatch, routing, key
):
    web = f"ports: [{{published: 8000, target: 80, mode: host}}], {START_FIRST}"
    lab = read(tmp_path, web, routing=routing, key=key)
    spec = spec_of(lab)
    assert "start-first" not in str(spec)
    assert any("uses order: stop-first" in note for note in lab.stacks["app"].notes)
    monkeypatch.setattr(pipeline, "_stop_first", lambda service: service)
    as_written = spec_of(read(tmp_path, web, routing=routing, key=key))
    for part in ("TaskTemplate", "EndpointSpec"):
        assert spec[part] == as_written[part]


@pytest.mark.parametrize("port", ["'8000:80'", "{target: 80, mode: host}"])
def test_start_first_stays_where_two_tasks_can_publish_the_port(tmp_path, port):
    spec = spec_of(read(tmp_path, f"ports: [{port}], {START_FIRST}", routing="mesh", key="file"))
    assert spec["UpdateConfig"]["Order"] == "start-first"
