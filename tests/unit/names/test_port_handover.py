"""The proxy that an older release has stopped for a service on port 80."""

from contextlib import nullcontext
from copy import deepcopy

import pytest

from components.services import holds
from components.state import retired
from tests.support.fake_manager import Manager

PORTS = [
    {"Protocol": "tcp", "TargetPort": it, "PublishedPort": it, "PublishMode": "host"}
    for it in (80, 443)
]
SPEC = {
    "Name": "cloudlet-names_proxy",
    "Labels": {},
    "Mode": {"Global": {}},
    "TaskTemplate": {"Placement": {"Constraints": ["node.role == manager"]}},
    "EndpointSpec": {"Mode": "vip", "Ports": PORTS},
}
PROVIDER = retired.PortHandoverProvider()


@pytest.fixture
def manager(monkeypatch):
    made = Manager(nodes=[], tasks=[])
    monkeypatch.setattr(retired, "manager_of", lambda _: nullcontext(made))
    return made


def test_the_proxy_gets_its_ports_back_if_the_hostnames_return(manager):
    spec = deepcopy(SPEC)
    holds.begin(spec, holds.Hold.PORTS)
    del spec["EndpointSpec"]["Ports"]
    manager.answers["/services/cloudlet-names_proxy"] = {"Version": {"Index": 1}, "Spec": spec}
    PROVIDER.delete("cloudlet-names_proxy", {"proxy_id": "one"})
    assert spec == SPEC


def test_a_proxy_that_is_gone_is_no_failure(manager):
    PROVIDER.delete("cloudlet-names_proxy", {"proxy_id": "one"})
    assert manager.sent == []
