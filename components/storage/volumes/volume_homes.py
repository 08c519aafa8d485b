"""The Pulumi resource that assigns each volume to a phone, before nodes or services change."""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult
lazy from pydantic import SecretStr

from components.dynamic import Provider, echo_once
from components.dynamic.props import UNSETTLED
from components.placement.groups import VolumeGroup
from components.project import run_options
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id
from components.state import retired
from components.storage.backups import backup_lineage, lending, recovery
from components.storage.failover import standby, stores
from components.storage.failover.program.lineage import NO_GENERATION, Generation, begun_at

from . import choosing, inventory, offline_locations, on_phones
from .choosing import Choice
from .decision import DataState, VolumeVerdict
from .scan_model import MOVING, VolumeScan

# The output with the stacks whose failover is being disabled. Until that has finished, the phones
# may still change the primary phone, so the next `up` scans again.
UNPROTECTING = "unprotecting"


class _Inputs(TypedDict):
    phones: list[inventory.PhoneProps]
    groups: list[dict[str, Any]]  # the fields of :class:`VolumeGroup`
    copies: bool
    away: bool
    passwords: NotRequired[list[str]]


class _Outputs(inventory.StoredProps, total=False):
    moving: list[str]
    unprotecting: list[str]
    unsettled: bool


class VolumesProvider(Provider):
    """Assigns volumes to phones. Also accepts outputs of the former resource ``LostVolumes``."""

    updates = ("phones", "groups", MOVING, UNPROTECTING, UNSETTLED)
    irreplaceable = "records which phone has the newest data of each volume"

    def reasons(self, olds: _Outputs, news: _Inputs) -> Iterable[str]:
        for volume in olds.get(MOVING) or ():
            yield f"{volume}: a move, restore or cp did not end; services start on complete data"
        for stack in olds.get(UNPROTECTING, ()):
            yield f"{stack}: its failover was switched off, so the state records its last primary"
        if run_options.current().command == "up":
            return
        for message in dict.fromkeys(olds.get("doubts", {}).values()):
            yield f"warning: {message}"
        nodes = {phone["name"]: inventory.node_of(phone) for phone in news["phones"]}
        renamed = inventory.renamed_phones(olds.get("phones", ()), news["phones"])
        homes = inventory.stored_homes(olds, renamed).homes
        # A single phone's backups on its own disk are lost with it.
        has_backups = news["copies"] and (len(olds.get("phones", ())) != 1 or news["away"])
        # Pulumi's state does not show whether a stack with failover has moved to another phone.
        for group in (
            VolumeGroup(**fields) for fields in news["groups"] if "failover" not in fields
        ):
            for phone in sorted({one for name in group.volumes for one in homes.get(name, ())}):
                if line := choosing.drain_warning(group, phone, nodes):
                    yield line
                if line := choosing.separation_problem(group, phone, nodes):
                    yield f"warning: {line}"
                if phone not in nodes and has_backups:
                    yield f"If {phone} does not answer, `{hint('up')}` restores the newest backups"

    def create(self, props: _Inputs) -> CreateResult:
        scan, hosts = inventory.scan_lab(props["phones"], {})
        scan = replace(scan, silent=[*scan.silent, *_removed_members(scan, hosts)])
        return CreateResult("volumes", _assign_homes(props, {}, scan, hosts))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        scan, hosts = inventory.scan_lab(_news["phones"], _olds)
        if _olds.get("doubts"):
            # These phones made the first `up` stop for a decision.
            scan = replace(scan, silent=[*scan.silent, *_removed_members(scan, hosts)])
        return UpdateResult(_assign_homes(_news, _olds, scan, hosts))

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        """Reports drift if a volume is missing, or a stale btrfs image of a stack has returned."""
        if not props.get("homes"):
            return ReadResult(id_, dict(props))
        scan, _ = inventory.scan_lab(props.get("phones", []), props)
        is_settled = all(
            _is_settled(VolumeGroup(**group), scan) for group in props.get("groups", ())
        )
        return ReadResult(id_, dict(props) if is_settled else {**props, UNSETTLED: True})


class Volumes(Resource, module="cloudlet", name="Volumes"):
    """Assigns each volume to a phone. Fails if a change would separate a service from its data.

    Each of ``phones`` is a ``PhoneProps``. ``copies`` is true if the lab has scheduled backups, and
    ``away`` if they are stored outside the lab. The ``passwords`` open them.

    The outputs are keyed by volume: ``homes`` has the phones that store it, ``generations`` the
    version number of its data, and ``doubts`` a message if its services must not start until the
    user has chosen which copy has the current data.
    """

    homes: pulumi.Output[dict[str, list[str]]]
    generations: pulumi.Output[dict[str, float]]
    doubts: pulumi.Output[dict[str, str] | None]

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[Mapping[str, pulumi.Input[Any]]],
        groups: Sequence[VolumeGroup],
        copies: bool,
        away: pulumi.Input[bool],
        passwords: Sequence[pulumi.Input[str]] = (),
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "phones": [dict(phone) for phone in phones],
            # Omits these keys while they are unused, so that the plan stays empty.
            "groups": [
                {
                    key: setting
                    for key, setting in asdict(group).items()
                    if setting or key not in ("failover", "folders")
                }
                for group in groups
            ],
            "copies": copies,
            "away": away,
            **({"passwords": pulumi.Output.secret([*passwords])} if passwords else {}),
            "homes": None,
            "generations": None,
            "doubts": None,
        }
        older = pulumi.ResourceOptions(aliases=[retired.volumes_alias()])
        opts = pulumi.ResourceOptions.merge(opts, older)
        super().__init__(VolumesProvider(), name, inputs, opts)

    @property
    def settled_homes(self) -> pulumi.Output[dict[str, list[str]]]:
        """The phones that store each volume. Omits a volume if its newest data may be elsewhere."""
        # In a preview, an output that the state lacks is unknown, and would show as a change.
        if pulumi.runtime.is_dry_run():
            return self.homes

        def without(known: list[Any]) -> dict[str, list[str]]:
            homes, doubts = known
            return {
                volume: phones for volume, phones in homes.items() if volume not in (doubts or ())
            }

        return pulumi.Output.all(self.homes, self.doubts).apply(without)


@dataclass(frozen=True, kw_only=True)
class _Assignment:
    """The outputs of :class:`Volumes` with the same names."""

    homes: dict[str, Sequence[str]]
    generations: dict[str, Generation]
    doubts: dict[str, str]


def _assign_homes(
    props: _Inputs, stored: _Outputs, scan: VolumeScan, hosts: Mapping[str, Host]
) -> dict[str, Any]:
    """Chooses the phones of each volume, prepares them, and returns the resource's outputs."""
    groups = [VolumeGroup(**fields) for fields in props["groups"]]
    standby.check_kernels(groups, scan, hosts)
    offline_locations.renew(scan, hosts)

    volumes = inventory.volumes_of(groups)
    has_backups = props["copies"]
    # The phones keep their backup repositories until the end of the `up` that disables backups.
    away = props["away"] if has_backups else stored.get("away", False)
    scan = replace(scan, passwords=[*map(SecretStr, props.get("passwords", ()))])
    scan = inventory.complete(scan, hosts, volumes, copies=has_backups, away=away)
    scan = inventory.with_folders(scan, hosts, groups)

    choices = choosing.choose(groups, scan)
    scan = _retire_outdated_stores(groups, choices, scan, hosts)
    assignment = _apply_choices(choices, scan, hosts, has_copies=has_backups)
    if has_backups:
        lending.hand_out_keys({phone: hosts[phone] for phone in scan.inventories}, scan.passwords)
        _warn_of_restored_data(assignment, scan, hosts)

    outputs: dict[str, Any] = {
        **{key: value for key, value in props.items() if key != "passwords"},
        "homes": assignment.homes,
        "generations": assignment.generations,
        "seen": _volumes_seen(scan),
    }
    if stacks := _unprotecting(stored, choices, scan):
        outputs[UNPROTECTING] = stacks
    # UNSETTLED makes the next `up` scan again, even if no input has changed.
    if assignment.doubts:
        # A removed phone may have the newest data, so it stays on record until the user decides.
        outputs["phones"] = _with_former_phones(props, stored, scan, hosts)
        outputs["doubts"] = assignment.doubts
        outputs[UNSETTLED] = True
    # A volume without a phone may be waiting for one that does not answer.
    if scan.silent and any(not assignment.homes.get(volume) for volume in volumes):
        outputs[UNSETTLED] = True
    return outputs


def _retire_outdated_stores(
    groups: Sequence[VolumeGroup],
    choices: Sequence[Choice],
    scan: VolumeScan,
    hosts: Mapping[str, Host],
) -> VolumeScan:
    """Keeps each stack's stale btrfs disk images from serving. Returns the scan with the higher
    version numbers that the current data has got for this purpose."""
    raised: dict[str, Generation] = {}
    for stack in sorted({group.stack for group in groups}):
        stack_choices = [choice for choice in choices if choice.group.stack == stack]
        verdicts = [verdict for choice in stack_choices for verdict in choice.verdicts.values()]
        raised.update(stores.outrank_outdated(scan, hosts, stack, verdicts))
        _clear_stores(stack, stack_choices, scan, hosts)
    return scan.with_generations(raised)


def _apply_choices(
    choices: Sequence[Choice], scan: VolumeScan, hosts: Mapping[str, Host], *, has_copies: bool
) -> _Assignment:
    """Puts each volume on its chosen phones. A volume keeps its stored record if the user must
    choose its data, if it cannot be assigned now, or if no service uses it any more."""
    assignment = _Assignment(
        homes=dict(scan.stored.homes), generations=dict(scan.stored.generations), doubts={}
    )
    for choice in choices:
        if choice.needs_user:
            message = "\n".join(choosing.explain(choice.group, scan))
            for volume in choice.group.volumes:
                assignment.doubts[volume] = message
            continue
        for volume in choice.verdicts:
            if generation := _settle(volume, choice, scan, hosts, has_copies=has_copies):
                assignment.homes[volume] = list(choice.home)
                assignment.generations[volume] = generation
        for line in choosing.notes(choice, scan):
            echo_once(line)
    return assignment


def _warn_of_restored_data(
    assignment: _Assignment, scan: VolumeScan, hosts: Mapping[str, Host]
) -> None:
    """Prints what the phones find when they compare restored volumes with their backups."""
    answering_hosts = {phone: hosts[phone] for phone in scan.inventories}
    for copy in backup_lineage.compare_restored(answering_hosts):
        homes = assignment.homes.get(copy.volume)
        # No service reads a copy that was left on a different phone.
        if homes is None or copy.phone in homes:
            echo_once(f"warning: {copy.message()}")


def _volumes_seen(scan: VolumeScan) -> dict[str, Sequence[str]]:
    """Returns the volumes on each of the lab's phones, as of the last scan that it answered."""
    seen: dict[str, Sequence[str]] = {}
    for phone in scan.nodes:
        if phone in scan.inventories:
            seen[phone] = _names_on(phone, scan)
        elif phone in scan.stored.seen:
            seen[phone] = scan.stored.seen[phone]
    return seen


def _unprotecting(stored: _Outputs, choices: Sequence[Choice], scan: VolumeScan) -> list[str]:
    """Returns the stacks that no longer use failover, but may still have its btrfs disk image."""
    before = {group["stack"] for group in stored.get("groups", ()) if group.get("failover")}
    before.update(stored.get(UNPROTECTING, ()))
    return sorted(
        {
            choice.group.stack
            for choice in choices
            if choice.group.stack in before and not choice.group.failover
            for verdict in choice.verdicts.values()
            if verdict.silent or scan.in_stores(choice.group.stack)
        }
    )


def _settle(
    volume: str, choice: Choice, scan: VolumeScan, hosts: Mapping[str, Host], *, has_copies: bool
) -> Generation:
    """Assigns the volume to the chosen phones. Returns its data's version number, or 0 if none."""
    verdict = choice.verdicts[volume]
    lines: Iterable[str] = ()
    if verdict.outcome is DataState.RESTORE and verdict.best:
        lines = recovery.restore(verdict.best, choice, hosts, scan.passwords)
    elif verdict.homes and has_copies:
        lines = recovery.stale_data_warnings(volume, choice, scan, hosts)
    for line in lines:
        echo_once(line)
    generation = scan.generation(volume)
    if verdict.homes == choice.home and (generation or verdict.outcome is DataState.WAITS):
        return generation
    if not choice.home or any(phone in scan.silent for phone in choice.home):
        return NO_GENERATION
    last = max(begun_at(generation), begun_at(scan.record(choice.group.stack).epoch))
    generation = on_phones.next_generation(last)
    for phone in choice.home:
        # The phone was off when the user deleted the volume.
        is_deleted = verdict.outcome is DataState.NEW and phone in scan.holders(volume)
        if is_deleted and (old := on_phones.retire(hosts[phone], volume, choice.group.stack)):
            echo_once(stores.kept_as(old, phone))
        on_phones.claim(hosts[phone], volume, generation, choice.group.volumes[volume])
        # A destination that is off, or not yet in the lab's file, may have backups of this volume.
        if verdict.outcome is DataState.NEW and volume not in scan.stored.homes:
            backup_lineage.begin(hosts[phone], volume, 0, generation)
    return generation


def _clear_stores(
    stack: str, choices: Sequence[Choice], scan: VolumeScan, hosts: Mapping[str, Host]
) -> None:
    """Keeps a phone that was offline from serving old data: removes its stale btrfs disk image, or
    tells it the stack's current primary phone. This must run before the failover daemon is
    installed, or the phone would name the former primary in a new swarm."""
    verdicts = [verdict for choice in choices for verdict in choice.verdicts.values()]
    is_protected = any(choice.group.failover for choice in choices)
    cleared = stores.dissolve_outdated(scan, hosts, stack, verdicts, echo_once)
    stranded = [verdict for verdict in verdicts if not is_protected and _is_stranded(verdict, scan)]
    if stranded:
        cleared = stores.take_out(scan, hosts, stranded, echo_once)
    elif not cleared:
        _spread_record(stack, scan, hosts)
    if not is_protected:
        for phone in cleared:
            on_phones.run(hosts[phone], standby.SETUP, "forget", stack)


def _is_stranded(verdict: VolumeVerdict, scan: VolumeScan) -> bool:
    """Whether the volume's data is in a btrfs disk image that no failover daemon will mount. This
    happens, for example, if the phone with the image was off during `down`."""
    best = verdict.best
    if verdict.outcome is not DataState.SERVES or not best or not best.stack:
        return False
    has_peers = any(
        phone_inventory.known_as
        for phone, phone_inventory in scan.inventories.items()
        if phone != best.phone
    )
    # The managers of a running lab may only have lost their quorum.
    may_run = verdict.volume in scan.stored.homes and not _standby_has_left(
        verdict, best.stack, scan
    )
    is_running = scan.agreed_record(best.stack).epoch or may_run
    return not best.is_open and not (has_peers and is_running)


def _standby_has_left(verdict: VolumeVerdict, stack: str, scan: VolumeScan) -> bool:
    """Whether the standby phone has deleted its record of the stack's primary. If Swarm also lacks
    that record, the primary cannot mount its btrfs image, as it needs the standby's permission."""
    phone = verdict.record.standby
    return phone in scan.inventories and not scan.own_record(phone, stack).epoch


def _spread_record(stack: str, scan: VolumeScan, hosts: Mapping[str, Host]) -> None:
    record = scan.record(stack)
    for phone in stores.phones_with(scan, stack):
        own_record = scan.own_record(phone, stack)
        if own_record.home == phone and own_record.epoch < record.epoch and not scan.renamed:
            # A phone without the failover program serves no data, so the error is harmless.
            with suppress(PhoneError):
                standby.on(hosts[phone], stack, "learn", *record)


def _is_settled(group: VolumeGroup, scan: VolumeScan) -> bool:
    verdicts = choosing.verdicts_of(group, scan).values()
    for verdict in verdicts:
        is_protected = group.failover and verdict.record.is_on
        is_known = is_protected or verdict.homes == scan.stored.homes.get(verdict.volume)
        if not (verdict.homes and is_known) and not verdict.silent:
            return False
        if not group.failover and _is_stranded(verdict, scan):
            return False
    return not stores.outdated(scan, group.stack, verdicts)


def _names_on(phone: str, scan: VolumeScan) -> list[str]:
    return sorted({copy.name or copy.volume for copy in scan.inventories[phone].copies})


def _with_former_phones(
    props: _Inputs, stored: _Outputs, scan: VolumeScan, hosts: Mapping[str, Host]
) -> list[inventory.PhoneProps]:
    former = [phone for phone in stored.get("phones", ()) if phone["name"] in hosts]
    by_name = {phone["name"]: phone for phone in props["phones"]}
    return [
        *(
            by_name | {phone["name"]: phone for phone in former if scan.is_gone(phone["name"])}
        ).values()
    ]


def _removed_members(scan: VolumeScan, hosts: Mapping[str, Host]) -> list[str]:
    """Asks Swarm for nodes that are not in the lab config, as old Pulumi states don't list them."""
    members = {
        phone_inventory.facts.get("node.id"): phone
        for phone, phone_inventory in scan.inventories.items()
    }
    for phone in (phone for node_id, phone in members.items() if node_id):
        with suppress(PhoneError), engine(hosts[phone]) as manager:
            return [
                name_of(node)
                for node_id, node in nodes_by_id(manager).items()
                if node_id not in members and name_of(node) not in (node_id, *hosts, *scan.silent)
            ]
    return []
