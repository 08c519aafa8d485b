"""Labels the node that stores each volume, so that Swarm starts its services only there."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NotRequired

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from components.dynamic import Provider, echo_once
from components.dynamic.props import SwarmProps
from components.remote import host_cache
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.services.readiness.settling import await_tasks
from components.storage.downgrades import downgrade_holds

from . import in_swarm
from .scan_model import MOVING

# The output with the volumes whose node label a refresh found missing or on a wrong phone.
MISLABELLED = "mislabelled"


class _Props(SwarmProps):
    homes: dict[str, list[str]]
    nodes: list[str]
    users: list[str]
    protected: NotRequired[list[str]]
    mislabelled: NotRequired[list[str]]  # only as an output


class VolumeLabelsProvider(Provider):
    """Sets the volumes' node labels, and restarts the services that were stopped for a move."""

    updates = ("homes", "nodes", "users", "managers", "protected", MOVING, MISLABELLED)

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:  # noqa: ARG002
        for volume in olds.get(MISLABELLED, ()):
            yield f"{volume}: its node label returns to {', '.join(olds['homes'][volume])}"

    def create(self, props: _Props) -> CreateResult:
        _apply(props)
        return CreateResult("volume-labels", dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        _apply(_news)
        return UpdateResult(dict(_news))

    def read(self, id_: str, props: _Props) -> ReadResult:
        try:
            with manager_of(props) as manager:
                homes = in_swarm.homes(manager)
        except PhoneError as error:
            echo_once(str(error))
            return ReadResult(id_, dict(props))
        known = {key: value for key, value in props.items() if key != MISLABELLED}
        wrong = sorted(name for name, home in _labelled(props).items() if homes.get(name) != home)
        return ReadResult(id_, {**known, MISLABELLED: wrong} if wrong else known)


class VolumeLabels(Resource, module="cloudlet", name="VolumeLabels"):
    """The node labels that pin volumes to phones. A change of ``nodes`` (Swarm's node ids) or
    ``users`` (the volumes' services) reapplies them. ``protected`` lists the volumes with failover,
    whose labels are set by the failover daemon on the phones instead."""

    def __init__(
        self,
        name: str,
        *,
        homes: pulumi.Input[Mapping[str, Sequence[str]]],
        nodes: Sequence[pulumi.Input[str]],
        users: Sequence[str],
        access: Access,
        protected: Sequence[str] = (),
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {"homes": homes, "nodes": [*nodes], "users": [*users]}
        if protected:
            inputs["protected"] = [*protected]
        super().__init__(VolumeLabelsProvider(), name, inputs | access.to_inputs(), opts)


def _labelled(props: _Props) -> dict[str, list[str]]:
    return {
        key: phones
        for key, phones in props["homes"].items()
        if key not in props.get("protected", ())
    }


def _apply(props: _Props) -> None:
    with manager_of(props) as manager:
        downgrade_holds.before_labels(
            manager, host_cache.all_hosts(manager), _labelled(props), echo_once
        )
        before = in_swarm.homes(manager)
        in_swarm.label(manager, _labelled(props))
        moved = [name for name, home in _labelled(props).items() if before.get(name) != home]
        resumed = in_swarm.resume(manager, props["homes"], pins=True)
        started = {*resumed, *in_swarm.services_of(manager, moved)}
        # Other services may be broken, and about to be removed.
        if awaited := started.intersection(props["users"]):
            await_tasks(manager, awaited)
