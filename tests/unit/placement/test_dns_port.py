"""A service on port 53 leaves that port of loopback to the phones."""

from dataclasses import replace

import pulumi
import pytest

from components.services.specs.fingerprints import spec_digest
from tests.unit.names.test_lab_names import preview, read  # noqa: F401  (a fixture)


@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_swarm_leaves_port_53_to_the_phones(tmp_path, routing):
    lab = read(tmp_path, "ports: ['53:53/udp', '53:53', '67:67/udp']", routing=routing, names={})
    service = lab.stacks["wiki"].services["web"]
    assert sorted(each.published for each in service.ports) == [67, 20053, 20053]
    assert {each.dns_port for each in lab.phones.values()} == {20053}
    assert lab.applications["wiki"]["ports"] == ["10.0.0.1:53"]
    released = replace(service, ports=service.written_ports, as_written={})
    assert spec_digest(service, []) == spec_digest(released, [])


def test_the_spare_port_is_free_in_a_lab_without_a_name_server(tmp_path):
    lab = read(tmp_path, "ports: ['20053:80']", names={})
    assert {each.dns_port for each in lab.phones.values()} == {0}
    with pytest.raises(pulumi.RunError, match="to port 20053; publish a different port"):
        read(tmp_path, "ports: ['20053:80', '53:53/udp']", names={})


@pytest.mark.parametrize(
    ("static", "warns"),
    [
        ({}, True),
        ({"static": {"gateway": "10.0.0.254", "dns": ["10.0.0.1"]}}, True),
        ({"static": {"gateway": "10.0.0.254", "dns": ["10.0.0.1", "10.0.0.254"]}}, False),
    ],
)
def test_the_plan_warns_if_the_phones_may_need_their_own_service(tmp_path, static, warns):
    wifi = {"wifi": {"ssid": "attic", **static}, "wifiPassword": "a-password"}
    lab = read(tmp_path, "ports: ['53:53/udp']", names={}, **wifi)
    assert any("wifi.static.dns" in line for line in lab.warnings) == warns
