"""The end of `up` finds its phones in Pulumi's state."""

import pytest

from cloudlet.operations import labs
from cloudlet.operations.lifecycle import checked_lab
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.operations.recorded import RecordedState
from components.remote.ssh import Host
from tests.support.operations_samples import lab

DYNAMIC = "pulumi-python:dynamic/cloudlet:"
SWARM = {"type": f"{DYNAMIC}SwarmInit"}
LOGIN = {"host": "127.0.0.1", "port": 2201, "user": "ada", "host_key": "ssh-ed25519 AAAA"}


def member(name, role, **changes):
    phone = {"name": name, "key_file": "keys/lab", **LOGIN, **changes}
    return {"type": f"{DYNAMIC}Membership", "inputs": {"phone": phone, "role": role}}


@pytest.fixture
def read(tmp_path, monkeypatch):
    configured = lab(tmp_path, {"phone-1": "manager"})
    monkeypatch.setattr(labs, "open_without_secrets", lambda *_: configured)
    return lambda *resources: checked_lab.read(configured.stack, RecordedState(resources=resources))


def test_each_member_is_checked_with_its_recorded_host_key(read):
    replaced = member("old", "manager") | {"delete": True}
    found = read(SWARM, member("attic", "worker"), member("hall", "manager"), replaced)
    assert [*found.hosts] == ["attic", "hall"]
    assert found.managers == [Host(name="hall", key_file=str(ROOT / "keys/lab"), **LOGIN)]


@pytest.mark.parametrize(
    "resource",
    [
        member("attic", "worker", host={"ciphertext": "v1:abc"}),
        SWARM,
        {"type": "cloudlet:index:Stack", "outputs": {"source": {"files": ["own.yml"]}}},
    ],
    ids=["secret address", "second swarm", "stack in code"],
)
def test_the_configuration_is_read_where_the_state_is_not_enough(read, resource):
    assert [*read(SWARM, member("hall", "manager"), resource).hosts] == ["phone-1"]
