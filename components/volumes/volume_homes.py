"""Finds or chooses the phone of each volume, before any member or service of the swarm changes."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.dynamic import COMMAND, Provider, echo_once
from components.placement.groups import VolumeGroup
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id

from . import choosing, on_phones, standby
from .locating import MOVING, UNSETTLED, VolumeScan
from .recovery import Recovery


class _Inputs(TypedDict):
    phones: list[on_phones.PhoneProps]
    groups: list[dict[str, Any]]  # the fields of :class:`VolumeGroup`
    copies: bool
    away: bool


class _Outputs(on_phones.RecordProps, total=False):
    moving: list[str]
    unsettled: bool


class VolumesProvider(Provider):
    """A state of an older release may have the outputs of ``LostVolumes`` instead."""

    updates = ("phones", "groups", MOVING, UNSETTLED)

    def reasons(self, olds: _Outputs, news: _Inputs) -> Iterable[str]:
        for volume in olds.get(MOVING) or ():
            yield f"the move of {volume} did not end; its services start where the data is complete"
        if os.environ.get(COMMAND) == "up":
            return
        nodes = {phone["name"]: on_phones.node_of(phone) for phone in news["phones"]}
        homes: Mapping[str, Sequence[str]] = olds.get("homes", {})
        # The state does not know whether the phones have changed the home of a protected stack.
        for group in (VolumeGroup(**each) for each in news["groups"] if "failover" not in each):
            for phone in sorted({one for name in group.volumes for one in homes.get(name, ())}):
                if line := choosing.drain_warning(group, phone, nodes):
                    yield line
                if line := choosing.separation_problem(group, phone, nodes):
                    yield f"warning: {line}"
                if phone not in nodes and news["copies"]:
                    yield f"If {phone} does not answer, `{hint('up')}` restores the newest copies"

    def create(self, props: _Inputs) -> CreateResult:
        scan, hosts = on_phones.scan_volumes(props["phones"], {})
        scan = replace(scan, silent=[*scan.silent, *_removed_members(scan, hosts)])
        return CreateResult("volumes", _assign_homes(props, {}, scan, hosts))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        scan, hosts = on_phones.scan_volumes(_news["phones"], _olds)
        return UpdateResult(_assign_homes(_news, _olds, scan, hosts))


class Volumes(Resource, module="cloudlet", name="Volumes"):
    """Fails if a change would separate a service from its data.

    Each of ``phones`` has ``name``, ``host``, ``address``, ``role``, ``labels`` and
    ``availability``. ``copies``: the lab makes copies; ``away``: outside of the lab. The output
    ``homes`` has the phones of each volume.
    """

    homes: pulumi.Output[dict[str, list[str]]]

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[Mapping[str, pulumi.Input[Any]]],
        groups: Sequence[VolumeGroup],
        copies: bool,
        away: bool,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        # That resource knows the phones of the last `up`, and so which ones were replaced.
        older = pulumi.Alias(
            name="lost-volumes", type_="pulumi-python:dynamic/cloudlet:LostVolumes"
        )
        super().__init__(
            VolumesProvider(),
            name,
            {
                "phones": [dict(phone) for phone in phones],
                # Without a new key for a stack that has no failover, so that its plan stays empty.
                "groups": [
                    {key: it for key, it in asdict(group).items() if it or key != "failover"}
                    for group in groups
                ],
                "copies": copies,
                "away": away,
                "homes": None,
            },
            pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(aliases=[older])),
        )


def _assign_homes(
    props: _Inputs, stored: _Outputs, scan: VolumeScan, hosts: Mapping[str, Host]
) -> dict[str, Any]:
    """Gives each volume its home, and returns the outputs."""
    groups = [VolumeGroup(**each) for each in props["groups"]]
    protected = standby.ask_about(groups, stored, {name: hosts[name] for name in scan.inventories})
    standby.check(protected, groups, scan)
    scan = standby.with_recorded_homes(scan, protected)
    choices = choosing.choose(groups, scan)
    recovery = Recovery(scan=scan, hosts=hosts, has_copies=props["copies"], away=props["away"])
    homes, generations = dict(scan.record.homes), dict(scan.record.generations)
    for choice in choices:
        for volume, found in choice.found.items():
            for line in (recovery.stale_data_warnings if found else recovery.fill)(volume, choice):
                echo_once(line)
            if not choice.home:
                continue
            generation = scan.generation(volume)
            if not generation or found != choice.home:
                generation = on_phones.next_generation(generation)
                for phone in choice.home:
                    on_phones.claim(hosts[phone], volume, generation, choice.group.volumes[volume])
            homes[volume], generations[volume] = list(choice.home), generation
        for line in choosing.notes(choice, scan):
            echo_once(line)
    seen = {
        **scan.record.seen,
        **{phone: sorted(each.volumes) for phone, each in scan.inventories.items()},
    }
    waits_for_a_phone = scan.silent and not all(choice.home for choice in choices)
    return {
        **props,
        "homes": homes,
        "generations": generations,
        "seen": {phone: seen[phone] for phone in scan.nodes if phone in seen},
        **({UNSETTLED: True} if waits_for_a_phone else {}),
    }


def _removed_members(scan: VolumeScan, hosts: Mapping[str, Host]) -> list[str]:
    """Members that the lab's file does not have. In an older lab, only the swarm knows them."""
    members = {each.facts.get("node.id"): phone for phone, each in scan.inventories.items()}
    for phone in (phone for node_id, phone in members.items() if node_id):
        with suppress(PhoneError), engine(hosts[phone]) as manager:
            return [
                name_of(node)
                for node_id, node in nodes_by_id(manager).items()
                if node_id not in members and name_of(node) not in (node_id, *hosts)
            ]
    return []
