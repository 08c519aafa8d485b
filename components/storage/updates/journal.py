"""The journal of a stack's unfinished update, in a Swarm config, so that any computer can end it.

The config's data has the services as they were before the update. Swarm cannot change data, so the
update's progress is in a label. The journal exists only from the backup to the update's end.
"""

import base64
import hashlib
import json
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from http import HTTPStatus
from typing import Any

from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update
from components.remote.engine_api import Engine, suppress_status
from components.remote.swarm_api import update_spec
from components.remote.swarm_objects import ServiceSpec

from .steps import UpdateError

_STACK_LABEL = "cloudlet.update"
_PROGRESS_LABEL = "cloudlet.update.progress"
_OWNER_LABEL = "cloudlet.update.owner"


class SupersededError(UpdateError):
    """A later run has taken the update over. Pulumi's plugins outlive a killed engine."""


@dataclass(frozen=True, kw_only=True)
class OldService:
    """A service before the update. It ``is_serving`` if all its tasks ran, and ``has_ended`` if
    they had completed. Its task ``listened`` on these ports, which are texts such as ``53/udp``."""

    id: str
    spec: ServiceSpec
    is_serving: bool = False
    has_ended: bool = False
    listened: Sequence[str] | None = None


@dataclass(frozen=True, kw_only=True)
class Journal:
    """``needs`` has, by service, those that must run before it starts. ``internal`` is from
    ``plan.internal_of``. Only the run that is the ``owner`` may act on the update.
    """

    stack: str
    update: Update
    services: Mapping[str, OldService]
    needs: Mapping[str, Sequence[str]] = frozendict()
    internal: Sequence[str] = ()
    owner: str = ""


def read_all(manager: Engine) -> dict[str, Journal]:
    """Returns the journal of each stack that has an unfinished update."""
    configs = manager.get("/configs", filters={"label": [_STACK_LABEL]})
    journals = (_parse(config["Spec"]) for config in configs)
    return {journal.stack: journal for journal in journals}


def create(manager: Engine, journal: Journal) -> Journal:
    """Stores a new journal, and returns it with its owner. Fails if the stack has one."""
    journal = replace(journal, owner=secrets.token_hex(8))
    services = {name: asdict(service) for name, service in journal.services.items()}
    facts = {"services": services, "needs": journal.needs, "internal": journal.internal}
    data = json.dumps(facts).encode()
    spec = {
        "Name": _name(journal.stack),
        "Labels": _labels(journal),
        "Data": base64.b64encode(data).decode(),
    }
    # The conflict may be with this very request, whose first reply was lost.
    with suppress_status(HTTPStatus.CONFLICT):
        manager.post("/configs/create", spec)
    check_owner(manager, journal)
    return journal


def take_over(manager: Engine, stack: str) -> Journal | None:
    """Makes this run the owner of a stack's journal, and returns that; ``None`` if it has none."""
    label = {_OWNER_LABEL: secrets.token_hex(8)}
    with suppress_status(HTTPStatus.NOT_FOUND):
        update_spec(manager, _path(stack), lambda spec: spec["Labels"].update(label))
    return read_all(manager).get(stack)


def write(manager: Engine, journal: Journal) -> None:
    """Stores the update's progress. Raises SupersededError."""

    def change(spec: dict[str, Any]) -> None:
        if spec["Labels"][_OWNER_LABEL] != journal.owner:
            raise _superseded(journal)
        spec["Labels"] = _labels(journal)

    check_owner(manager, journal)
    update_spec(manager, _path(journal.stack), change)


def delete(manager: Engine, journal: Journal) -> None:
    """Deletes the journal. Raises SupersededError."""
    check_owner(manager, journal)
    with suppress_status(HTTPStatus.NOT_FOUND):
        manager.delete(_path(journal.stack))


def check_owner(manager: Engine, journal: Journal) -> None:
    """Raises SupersededError unless the stored journal has the owner of this one."""
    stored = read_all(manager).get(journal.stack)
    if stored is None or stored.owner != journal.owner:
        raise _superseded(journal)


def _superseded(journal: Journal) -> SupersededError:
    return SupersededError(f"a different run has taken over the update of {journal.stack}")


def _name(stack: str) -> str:
    # A name may have 64 characters, and a stack's own may have nearly as many.
    return f"cloudlet-update-{hashlib.sha256(stack.encode()).hexdigest()[:16]}"


def _path(stack: str) -> str:
    return f"/configs/{_name(stack)}"


def _labels(journal: Journal) -> dict[str, str]:
    return {
        _STACK_LABEL: journal.stack,
        _PROGRESS_LABEL: json.dumps(asdict(journal.update)),
        _OWNER_LABEL: journal.owner,
    }


def _parse(spec: Mapping[str, Any]) -> Journal:
    labels, data = spec["Labels"], json.loads(base64.b64decode(spec["Data"]))
    progress = json.loads(labels[_PROGRESS_LABEL])
    progress["stage"] = Stage(progress["stage"])
    for side in ("old", "new"):
        progress[side] = {name: _version(**version) for name, version in progress[side].items()}
    return Journal(
        stack=labels[_STACK_LABEL],
        update=Update(**progress),
        services={name: OldService(**service) for name, service in data["services"].items()},
        needs=data["needs"],
        internal=data.get("internal", ()),
        owner=labels[_OWNER_LABEL],
    )


def _version(image: str, digest: str, platforms: Sequence[str]) -> Locked:
    return Locked(image=image, digest=digest, platforms=tuple(platforms))
