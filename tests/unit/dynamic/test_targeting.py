"""The calls that Pulumi makes for `--replace` and `--target`, in their order."""

from types import SimpleNamespace

import pytest
from pulumi.dynamic import CreateResult
from pulumi.output import UNKNOWN

from components import pulumi_compat
from components.base.errors import CloudletError
from components.dynamic import Provider, lab_lock, targeting
from components.dynamic.revisions import Revision, Stamp
from components.members.known_managers import KnownManagersProvider
from components.members.swarm_end import SwarmEndProvider
from components.names.acme import AcmeProvider
from components.phones.graphical_interface import GraphicalInterfaceProvider
from components.remote.ssh import PhoneError

URN = "urn:pulumi:prod::cloudlet::type::thing"
OLD, NEW = {"size": 1}, {"size": 2}


@pytest.fixture(autouse=True)
def in_pulumi(monkeypatch):
    monkeypatch.setattr(pulumi_compat, "current_call", lambda: (None, SimpleNamespace(urn=URN)))
    monkeypatch.setattr(targeting, "state_of", lambda _: [])


@pytest.fixture
def provider():
    class Thing(Provider):
        replaces = ("size",)
        deleted = ()

        def create(self, props):
            return CreateResult("kept", props)

        def delete(self, _id, _props):
            self.deleted += (_id,)

    return Thing()


def test_only_an_object_that_the_successor_does_not_use_is_deleted(provider):
    provider.create(provider.check({}, OLD).inputs)
    provider.delete("kept", OLD)
    provider.delete("older", OLD)
    assert provider.deleted == ("older",)


@pytest.mark.parametrize(("news", "deleted"), [(OLD, ()), (NEW, ("kept",))])
def test_a_later_run_deletes_the_object_only_to_replace_it(provider, news, deleted):
    provider.diff("kept", OLD, provider.check(OLD, news).inputs)
    provider.delete("kept", OLD)
    assert provider.deleted == deleted


def test_a_destroy_with_an_outdated_state_deletes_nothing(provider, monkeypatch):
    inputs = {"phones": {}, "keepers": [], "revision": Revision(lineage="mine").to_inputs()}
    roll_call = {"type": "pulumi-python:dynamic/cloudlet:RollCall", "inputs": inputs}
    answers = iter([[Stamp(time=1, id="b", lineage="hers", who="anna")]])
    monkeypatch.setattr(targeting, "state_of", lambda _: [roll_call])
    monkeypatch.setattr(lab_lock, "acquire", lambda *_: next(answers))
    for name in ("registry", "copies"):
        with pytest.raises(PhoneError, match="anna changed this lab"):
            provider.delete(name, OLD)
    assert provider.deleted == ()


def test_a_removed_resource_is_deleted_after_a_refresh(provider):
    provider.diff("kept", OLD, OLD)
    provider.delete("kept", OLD)
    assert provider.deleted == ("kept",)


@pytest.mark.parametrize("installer", [AcmeProvider, GraphicalInterfaceProvider])
def test_a_replaced_installer_does_not_uninstall(installer, monkeypatch):
    calls, props = [], {"phone": {"name": "phone-1"}}
    monkeypatch.setattr(installer, "call", lambda _self, action, *_: calls.append(action))
    monkeypatch.setattr("components.phones.installed.uninstall", lambda *_: calls.append("remove"))
    installer().delete(installer().create(props).id, props)
    assert calls == ["serve"]


def test_the_swarm_can_be_created_but_not_replaced(monkeypatch):
    saved = []
    monkeypatch.setattr(targeting, "state_of", lambda _: saved)
    SwarmEndProvider().check({}, {})
    saved.append({"urn": URN})
    SwarmEndProvider().check(OLD, {})
    with pytest.raises(CloudletError, match=r"thing cannot be replaced.*refresh up STACK=prod"):
        SwarmEndProvider().check({}, {})


def test_a_targeted_destroy_may_remove_the_swarm_but_not_one_phone():
    assert not KnownManagersProvider().diff("", {}, {"hosts": UNKNOWN}).replaces
    assert not SwarmEndProvider().diff("", {}, {"swarm_id": UNKNOWN}).replaces
    with pytest.raises(PhoneError, match="take it out of cloudlet:phones"):
        SwarmEndProvider().diff("", {}, {"phones": UNKNOWN})
