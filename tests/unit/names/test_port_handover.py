"""A service gets port 80 in the same `up` that removes the proxy."""

from contextlib import nullcontext
from copy import deepcopy

import pytest
from fake_manager import ACCESS, Manager

from components.names import port_handover
from components.services.sending import wants_tasks
from tests.unit.names.test_lab_names import preview, read  # noqa: F401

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
PROXY = {"type": "docker:index/service:Service", "urn": "urn::cloudlet-names-proxy", "id": "one"}
HANDOVER = {"type": "pulumi-python:dynamic/cloudlet:PortHandover", "urn": "urn::proxy-ports"}
PROVIDER = port_handover.PortHandoverProvider()


@pytest.fixture
def manager(monkeypatch):
    made = Manager(nodes=[], tasks=[])
    monkeypatch.setattr(port_handover, "manager_of", lambda _: nullcontext(made))
    return made


def test_the_proxy_gives_up_its_ports_and_gets_them_back_after_a_revert(manager):
    spec = deepcopy(SPEC)
    manager.answers["/services/cloudlet-names_proxy"] = {"Version": {"Index": 1}, "Spec": spec}
    for _interrupted in range(2):
        made = PROVIDER.create({"proxy_id": "one", **ACCESS})
    assert (wants_tasks(spec), spec["EndpointSpec"]) == (False, {"Mode": "vip"})
    PROVIDER.delete(made.id, made.outs)
    assert spec == SPEC


def test_a_proxy_that_is_gone_is_no_failure(manager):
    made = PROVIDER.create({"proxy_id": "one", **ACCESS})
    PROVIDER.delete(made.id, made.outs)
    assert manager.sent == []


@pytest.mark.parametrize(("now", "changes"), [("", False), ("one", False), ("two", True)])
def test_only_a_new_proxy_is_stopped_again(now, changes):
    assert PROVIDER.diff("", {"proxy_id": "one"}, {"proxy_id": now}).changes is changes


@pytest.mark.parametrize(
    ("saved", "waiting"), [([], {}), ([PROXY], {"wiki": ["one"]}), ([HANDOVER], {"wiki": [""]})]
)
def test_only_a_stack_that_follows_the_proxy_on_its_port_waits(
    tmp_path, monkeypatch, saved, waiting
):
    stacks = read(tmp_path, names={}).stacks.values()
    monkeypatch.setattr(port_handover.program_state, "reader", lambda: lambda: saved)
    monkeypatch.setattr(port_handover, "PortHandover", lambda proxy_id, *_: proxy_id)
    assert port_handover.before(stacks, None, None) == waiting
