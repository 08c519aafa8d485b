"""A replaced phone is forgotten whole, and nothing that stays depends on what went."""

from __future__ import annotations

import json
from typing import Any

import pytest

from components.state.state_edits import (
    as_workers,
    host_keys,
    remove_phone,
    renew_key,
    replace_phone,
)
from tests.support.operations_samples import host_key, state_of

STATE = {"version": 3, "deployment": {"resources": state_of("phone-1", "phone-2", "phone-10")}}


def names(state: dict[str, Any]) -> set[str]:
    return {each["urn"].rsplit("::", 1)[-1] for each in state["deployment"]["resources"]}


def test_the_phone_its_steps_and_its_membership_go_and_nothing_else() -> None:
    assert names(STATE) - names(remove_phone(STATE, "phone-1")) == {
        "phone-1",
        "phone-1-contact",
        "phone-1-condition",
        "swarm-phone-1",
    }


@pytest.mark.parametrize("phone", ["phone-1", "phone-2", "phone-10"])
def test_what_stays_depends_on_nothing_that_went(phone: str) -> None:
    after = remove_phone(STATE, phone)["deployment"]["resources"]
    there = {each["urn"] for each in after}
    for each in after:
        named = [*each.get("dependencies", []), each.get("parent"), each.get("deletedWith")]
        named += [urn for urns in each.get("propertyDependencies", {}).values() for urn in urns]
        assert {urn for urn in named if urn} <= there


def test_the_export_that_was_given_stays_as_it_was() -> None:
    before = json.dumps(STATE)
    replace_phone(STATE, "phone-1", "ssh-ed25519 AAAA-new")
    assert json.dumps(STATE) == before


def test_what_reaches_the_phone_expects_the_new_machines_key() -> None:
    after = replace_phone(STATE, "phone-1", "ssh-ed25519 AAAA-new")
    text = json.dumps(after)
    assert 'AAAA-key-of-phone-1"' not in text
    assert host_keys(after)["phone-1"] == "ssh-ed25519 AAAA-new"
    provider = after["deployment"]["resources"][-1]
    assert provider["inputs"]["sshOpts"][0] == "AAAA-new"


def test_other_phones_keep_their_keys() -> None:
    after = renew_key(STATE, host_key("phone-1") + "x", "ssh-ed25519 AAAA-new")
    assert after == STATE
    assert host_keys(after)["phone-2"] == host_key("phone-2")


def test_an_empty_state_has_no_host_keys() -> None:
    assert host_keys({"deployment": {}}) == {}
    assert remove_phone({"deployment": {}}, "phone-1") == {"deployment": {"resources": []}}


def test_managers_that_the_swarm_made_workers_are_known_as_such_and_nothing_else_changes() -> None:
    after = as_workers(STATE, ["phone-1", "phone-9"])
    changed = [
        (before["urn"].rsplit("::", 1)[-1], now["inputs"]["role"], now["outputs"]["role"])
        for before, now in zip(
            STATE["deployment"]["resources"], after["deployment"]["resources"], strict=True
        )
        if before != now
    ]
    assert changed == [("swarm-phone-1", "worker", "worker")]


def test_a_registry_that_was_on_the_phone_is_made_anew_and_one_on_another_is_not() -> None:
    kind = "pulumi-python:dynamic/cloudlet:Registry"
    registry = {"urn": f"urn:pulumi:dev::cloudlet::{kind}::registry", "type": kind}
    registry |= {"inputs": {"name": "phone-1"}}
    built = {"urn": "urn:built", "type": "x", "inputs": {}, "deletedWith": registry["urn"]}
    state = {"deployment": {"resources": [registry, built]}}
    (left,) = remove_phone(state, "phone-1")["deployment"]["resources"]
    assert (left["urn"], "deletedWith" in left) == ("urn:built", False)
    assert remove_phone(state, "phone-2") == state


def test_the_next_up_looks_for_volumes_of_the_old_phone_and_gives_the_others_its_new_key() -> None:
    kind = "pulumi-python:dynamic/cloudlet"

    def resource(name: str, word: str, **inputs: Any) -> dict[str, Any]:
        urn = f"urn:pulumi:dev::cloudlet::{kind}:{word}::{name}"
        return {"urn": urn, "type": f"{kind}:{word}", "inputs": inputs, "outputs": inputs}

    hosts = {each: {"name": each, "host_key": host_key(each)} for each in ("phone-1", "phone-2")}
    copies = [
        resource(f"{name}-copies", "Copies", phone=host, phones=[*hosts])
        for name, host in hosts.items()
    ]
    phones = [{"name": name, "host": host} for name, host in hosts.items()]
    lost = resource("lost-volumes", "LostVolumes", phones=phones)
    before = state_of("phone-1", "phone-2")
    state = {"deployment": {"resources": [*before, *copies, lost]}}
    after = replace_phone(state, "phone-1", "ssh-ed25519 AAAA-new")["deployment"]["resources"]
    *_, other, lost = after
    assert other["inputs"]["phone"]["name"] == "phone-2"
    assert other["outputs"]["unsettled"]
    assert [each["host"]["host_key"] for each in lost["outputs"]["phones"]] == [
        "",
        host_key("phone-2"),
    ]
