"""Labels the node that has the data of a service's bind mounts, so that the service stays there."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from components.base.redaction import SECRET
from components.compose.identifiers import FOLDERS_LABEL
from components.dynamic import Provider, echo_once
from components.dynamic.props import DRIFT, SwarmProps
from components.placement.groups import VolumeGroup
from components.project import run_options
from components.project.program_terms import lab_source
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of

from . import folder_choice, in_swarm, inventory
from .scan_model import HomeError, VolumeScan


class _Props(SwarmProps):
    phones: list[inventory.PhoneProps]
    groups: list[dict[str, Any]]  # the fields of :class:`VolumeGroup`, each with one service
    nodes: list[str]
    secrets: list[str]  # those in the groups' paths
    homes: NotRequired[dict[str, str]]  # only as an output: each service's phone
    drift: NotRequired[str]  # likewise


@dataclass(frozen=True, kw_only=True)
class _Home:
    """The phone on which a service has had the folders of ``group``."""

    phone: str
    group: VolumeGroup

    def may_have_files(self, scan: VolumeScan) -> bool:
        if self.phone not in scan.folders:
            return self.phone in scan.nodes
        return any(map(scan.folders[self.phone].get, folder_choice.written_folders(self.group)))


class FolderLabelsProvider(Provider):
    """Chooses each service's phone once, and keeps its node label there."""

    updates = ("phones", "groups", "nodes", "managers", DRIFT)

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        if DRIFT in olds:
            yield olds[DRIFT]
        if run_options.current().command != "up":
            for line in _separations(news, _kept_homes(olds, news)):
                yield f"warning: {_masked(line, news)}"

    def create(self, props: _Props) -> CreateResult:
        return CreateResult("folder-labels", _apply(props, {}, {}))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        kept = _kept_homes(_olds, _news)
        return UpdateResult(_apply(_news, kept, _former_homes(_olds, _news)))

    def read(self, id_: str, props: _Props) -> ReadResult:
        try:
            with manager_of(props) as manager:
                labelled = in_swarm.homes(manager, FOLDERS_LABEL)
        except PhoneError as error:
            echo_once(str(error))
            return ReadResult(id_, dict(props))
        known = {key: value for key, value in props.items() if key != DRIFT}
        homes = props.get("homes", {})
        if wrong := sorted(name for name in homes if labelled.get(name) != [homes[name]]):
            known[DRIFT] = f"{', '.join(wrong)}: the node label returns to the folders' phone"
        return ReadResult(id_, known)


class FolderLabels(Resource, module="cloudlet", name="FolderLabels"):
    """The node labels that pin services to the phones with their bind mounts' data. Each of
    ``phones`` is a ``PhoneProps``. A change of ``nodes`` (Swarm's node ids) reapplies the labels.
    The groups' paths may contain ``secrets``."""

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[Mapping[str, pulumi.Input[Any]]],
        groups: Sequence[VolumeGroup],
        nodes: Sequence[pulumi.Input[str]],
        secrets: Collection[str],
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs: dict[str, Any] = {
            "phones": [*phones],
            "groups": [*map(asdict, groups)],
            "nodes": [*nodes],
            "secrets": sorted(secrets),
        }
        hidden = ["groups", "secrets"] if secrets else []
        inputs |= {key: pulumi.Output.secret(inputs[key]) for key in hidden}
        opts = pulumi.ResourceOptions.merge(
            opts, pulumi.ResourceOptions(additional_secret_outputs=hidden)
        )
        super().__init__(FolderLabelsProvider(), name, inputs | access.to_inputs(), opts)


def _groups(props: _Props) -> dict[str, VolumeGroup]:
    groups = (VolumeGroup(**fields) for fields in props["groups"])
    return {group.users: group for group in groups}


def _former_homes(olds: _Props, news: _Props) -> dict[str, _Home]:
    """Returns the last phone and folders of each service that still needs a phone."""
    before, after = _groups(olds), _groups(news)
    renamed = inventory.renamed_phones(olds["phones"], news["phones"])
    return {
        service: _Home(phone=renamed.get(phone, phone), group=before[service])
        for service, phone in olds.get("homes", {}).items()
        if service in after
    }


def _kept_homes(olds: _Props, news: _Props) -> dict[str, str]:
    """Returns the phone of each service that still writes to one of its former folders."""
    after = _groups(news)
    return {
        service: home.phone
        for service, home in _former_homes(olds, news).items()
        if {*folder_choice.written_folders(home.group)} & after[service].folders.keys()
    }


def _apply(props: _Props, kept: Mapping[str, str], former: Mapping[str, _Home]) -> dict[str, Any]:
    """Sets the labels, and returns the resource's outputs."""
    groups, homes = _groups(props), dict(kept)
    problems = [*_separations(props, kept)]
    if new := [group for service, group in groups.items() if service not in kept]:
        left = {service: home for service, home in former.items() if service not in kept}
        scan, hosts = inventory.scan_lab(props["phones"], {})
        scan = inventory.with_folders(scan, hosts, [*new, *(home.group for home in left.values())])
        # The stack's check of its data comes later, and a new label would already move the service.
        staying = {name: home.phone for name, home in left.items() if home.may_have_files(scan)}
        kept = {**kept, **staying}
        homes |= kept
        for group in (group for group in new if group.users not in kept):
            try:
                if phone := _choose(group, scan):
                    homes[group.users] = phone
            except HomeError as error:
                problems.append(str(error))
    if problems:
        raise HomeError(_masked("\n".join(problems), props))
    with manager_of(props) as manager:
        in_swarm.label(manager, {service: [homes[service]] for service in homes}, FOLDERS_LABEL)
    for service in sorted(homes.keys() - kept.keys()):
        folders = ", ".join(folder_choice.written_folders(groups[service]))
        line = f"{service} stays on {homes[service]}, because it writes to {folders} there"
        echo_once(_masked(line, props))
    return {**props, "homes": homes}


def _masked(text: str, props: _Props) -> str:
    for secret in sorted(props["secrets"], key=len, reverse=True):
        text = text.replace(secret, SECRET)
    return text


def _separations(props: _Props, homes: Mapping[str, str]) -> Iterator[str]:
    """Yields an error for each service that may no longer run on the phone with its data."""
    nodes, groups = (
        {phone["name"]: inventory.node_of(phone) for phone in props["phones"]},
        _groups(props),
    )
    for service, phone in sorted(homes.items()):
        reason = f"{lab_source()} has no {phone}"
        if phone not in nodes or (reason := groups[service].unmet_constraint(nodes[phone])):
            folders = ", ".join(folder_choice.written_folders(groups[service]))
            yield (
                f"{phone} has the data of {service} in {folders}, but {reason}. Undo this change; "
                "or copy the data to a different phone, and "
                f"{folder_choice.constraint_advice('<that phone>')}"
            )


def _choose(group: VolumeGroup, scan: VolumeScan) -> str:
    """Returns the service's phone; empty if no phone meets its constraints."""
    allowed = [name for name, node in scan.nodes.items() if not group.unmet_constraint(node)]
    if len(allowed) <= 1:
        return next(iter(allowed), "")
    if not (phones := folder_choice.phones_for(group, scan)):
        raise HomeError(
            f"{group.users} mounts {', '.join(sorted(group.folders))}, but no phone that may run "
            "it has that. Create it on one phone, or mount a named volume instead"
        )
    # Always the same phone, so that new services that share a folder run together.
    return min(phones, key=lambda phone: (scan.nodes[phone].availability != "active", phone))
