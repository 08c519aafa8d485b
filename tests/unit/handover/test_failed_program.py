"""After an error in the program, a stack that it has not declared is no removed one."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pulumi
import pytest

from components.compose import load
from components.compose.identifiers import NAMESPACE_LABEL
from components.handover import networks
from components.stacks import succession
from components.unrecorded.verdict import Verdict
from tests.support.fake_registry import HOST
from tests.support.recorder import run

BLOG = """
services: {web: {image: web}}
networks: {default: {name: shared}}
"""
PARENT = "a::cloudlet:index:Stack::wiki"
# The stack wiki, which the program no longer declares, has a different network of that name.
SAVED = [
    {
        "type": "pulumi-python:dynamic/cloudlet:Compatibility",
        "parent": PARENT,
        "inputs": {"stack": "wiki"},
    },
    {
        "type": "docker:index/network:Network",
        "urn": "a::wiki-default-0123abcd",
        "id": "old-id",
        "parent": PARENT,
        "inputs": {"name": "shared", "labels": [{"label": NAMESPACE_LABEL, "value": "wiki"}]},
        "outputs": {},
    },
]


@pytest.mark.parametrize(("has_failed", "deleted"), [(False, [{"old-id"}]), (True, [])])
def test_its_network_is_not_deleted_for_a_successor(monkeypatch, has_failed, deleted):
    spec = load(BLOG, source="blog.yml", stack="blog", variables={}, read=lambda _: b"")
    cleared = []
    monkeypatch.setattr(networks, "clear_for", lambda _, lab: cleared.append(lab.removed))
    monkeypatch.setattr(succession.identities, "of_stacks", lambda *_: SAVED)
    monkeypatch.setattr(succession.program_state, "reader", lambda: tuple)

    async def hand_over():
        swarm = Mock(hosts={"phone-1": HOST.to_inputs()})
        swarm.stacks = SimpleNamespace(
            specs={"blog": spec},
            may_lack_stacks=has_failed,
            complete=asyncio.ensure_future(asyncio.sleep(0)),
        )
        swarm.storage.gates = SimpleNamespace(handed_over={}, givers={})
        swarm.init.id.future = AsyncMock(return_value="swarm")
        swarm.inventory.verdict = AsyncMock(return_value=Verdict())
        swarm.access.to_inputs.return_value = {}
        made = succession.Succession(swarm, spec)
        await made.before(pulumi.Output.from_input(1)).future()
        await made.clear_for(spec.networks["default"])

    _, task = run(lambda: asyncio.ensure_future(hand_over()))
    task.get_loop().run_until_complete(task)
    assert cleared == deleted
