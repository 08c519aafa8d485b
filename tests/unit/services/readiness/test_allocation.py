"""If Swarm does not allocate a network or a task, `up` fails within a minute, and says why."""

from contextlib import nullcontext

import pytest

from components.remote.ssh import PhoneError
from tests.support.updated_service import MONITOR, Program, UpdatedService, spec

SUBNETS = {"shop_inner": ["10.77.1.0/24"]}


def network(name, subnet=None, **more):
    """Docker reports neither a driver nor a subnet for a network that is not allocated."""
    ipam = {"Config": [{"Subnet": subnet}] if subnet else None}
    driver = "overlay" if subnet else ""
    return {"Id": name, "Name": name, "Scope": "swarm", "Driver": driver, "IPAM": ipam, **more}


class Unallocated(UpdatedService):
    """The task of the new version stays in the state `new`. After a rollback, Swarm waits a minute
    for that task to stop, unless a further update replaces its successor."""

    is_forced = False

    def post(self, path, body=None, **query):
        self.is_forced = "ForceUpdate" in body["TaskTemplate"]
        self.enter("restored")

    @property
    def is_held(self):
        is_recent = self.clock.now - self.changed_at < 60
        return self.phase == "restored" and is_recent and not self.is_forced

    def update_state(self):
        if self.is_forced:
            return "updating" if self.clock.now - self.changed_at < MONITOR else "completed"
        if self.is_held:
            return "rollback_started"
        return "updating" if self.phase == "new" else super().update_state()

    def tasks(self):
        unallocated = self.task("unallocated", "new", "running") | {"NodeID": ""}
        if self.is_held:
            return [self.task(0, "ready", "ready"), unallocated | {"DesiredState": "shutdown"}]
        return [unallocated] if self.phase == "new" else super().tasks()


@pytest.fixture
def service(clock, monkeypatch):
    made = Unallocated(clock, monkeypatch)
    made.new_spec = spec("web:2", "shop_inner")
    made.answers["/swarm"] = {"DefaultAddrPool": ["10.20.0.0/23"], "SubnetSize": 24}
    return made


def error_of(service, networks, **inputs):
    service.answers["/networks"] = networks
    with pytest.raises(PhoneError) as raised:
        service.up(**inputs)
    assert service.seconds < 40
    return str(raised.value)


@pytest.mark.parametrize("held", ["10.77.1.0/24", "10.77.0.0/16", "10.77.1.128/25"])
def test_a_service_keeps_running_if_its_new_network_overlaps_another(service, held):
    networks = [network("v6", "fd00::/64"), network("shop_back", held), network("shop_inner")]
    error = error_of(service, networks, subnets=SUBNETS)
    assert f"shop_inner: its subnet 10.77.1.0/24 overlaps {held} of the network shop_back" in error
    assert service.phase == "before"


def test_a_service_that_has_such_a_network_already_gets_the_same_reason(service):
    service.old_spec = spec("web:1", "shop_inner")
    networks = [network("shop_back", "10.77.1.0/24"), network("shop_inner")]
    assert "of the network shop_back" in error_of(service, networks, subnets=SUBNETS)


def test_a_network_that_gets_its_subnet_late_is_awaited(clock, monkeypatch):
    service = UpdatedService(clock, monkeypatch)
    service.new_spec = spec("web:2", "shop_inner")
    service.answers["/networks"] = lambda _: [
        network("shop_inner", "10.77.1.0/24" if service.seconds > 10 else None)
    ]
    service.up()
    assert service.changed_at - service.began > 10


@pytest.mark.parametrize(
    ("second", "reason"),
    [
        ("10.20.1.0/25", "swarm.addressPool (10.20.0.0/23) are taken, by a, b; remove a network"),
        ("10.30.1.0/24", "a different network may have that subnet"),
    ],
)
def test_the_address_pool_is_blamed_only_if_it_is_full(service, second, reason):
    networks = [network("a", "10.20.0.0/24"), network("b", second), network("shop_inner")]
    assert reason in error_of(service, networks)


@pytest.mark.parametrize(
    ("subnet", "reason"),
    [
        ("10.77.1.0/29", "the network shop_inner has no free address in 10.77.1.0/29"),
        ("10.77.1.0/24", "finds no cause"),
    ],
)
def test_a_full_subnet_is_named_and_the_update_is_rolled_back(service, subnet, reason):
    addresses = [{"NetworkID": "shop_inner"}] * 5
    other = {"Spec": {"Name": "other"}, "Endpoint": {"VirtualIPs": addresses}}
    service.answers["/services"] = lambda _: [service.service(), other]
    error = error_of(service, [network("shop_inner", subnet)])
    assert reason in error
    assert "the old version runs again" in error


def test_a_phone_that_gets_no_address_ends_the_wait_at_its_first_task(clock, monkeypatch):
    service = UpdatedService(clock, monkeypatch)
    service.new_spec, service.new = spec("web:2", "shop_inner"), Program({}, lives=(30,) * 99)
    service.error = "node is missing network attachments, ip addresses may be exhausted"
    error = error_of(service, [network("shop_inner", "10.77.1.0/30")], takes_back=False)
    assert "the network shop_inner has no free address in 10.77.1.0/30" in error


@pytest.mark.parametrize(("failures", "fails"), [(1, False), (99, True)])
def test_a_phone_may_get_its_address_late_if_the_subnet_has_room(
    clock, monkeypatch, failures, fails
):
    service = UpdatedService(clock, monkeypatch)
    service.new_spec, service.new = spec("web:2", "shop_inner"), Program({80: 31}, (30,) * failures)
    service.error = "node is missing network attachments, ip addresses may be exhausted"
    service.answers["/networks"] = [network("shop_inner", "10.77.1.0/24")]
    with pytest.raises(PhoneError, match="may be exhausted") if fails else nullcontext():
        service.up(takes_back=False)
    assert service.phase == "new"
    assert len(service.tasks()) <= 3


def test_a_port_of_the_mesh_is_named_with_its_holder(service):
    endpoint = {"Ports": [{"PublishedPort": 8080, "TargetPort": 80, "Protocol": "tcp"}]}
    service.new_spec["EndpointSpec"] = endpoint
    other = {"Spec": {"Name": "wiki_web"}, "Endpoint": endpoint}
    service.answers["/services"] = lambda _: [service.service(), other]
    error = error_of(service, [network("shop_inner", "10.77.1.0/24")])
    assert "cannot publish port 8080/tcp, because wiki_web has it" in error
