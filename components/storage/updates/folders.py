"""Lets an update treat a bind mount's folder like a volume.

The folder gets the name ``STACK_bind-HASH``, under which its phone keeps a link to it. Its copies
are ordinary ``NAME.moved-<time>`` volumes.
"""

import hashlib
import re
from collections.abc import Collection, Mapping
from itertools import product
from pathlib import PurePosixPath

from components.compose.identifiers import FOLDERS_LABEL
from components.compose.system_paths import may_have_data
from components.placement.constraints import named_phone, names_one_phone
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.logins import connect
from components.remote.parallel import query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host
from components.remote.swarm_api import name_of, nodes_by_id
from components.services.one_off import written_data
from components.services.specs.docker_spec import constraints_of, stack_of
from components.storage.volumes import in_swarm, on_phones

from .coverage import BoundFolder, Coverage
from .steps import UpdateError

SCRIPT = "volume_update.sh"
_NAME = re.compile(r".+_bind-[0-9a-f]{12}")


class NoBackupError(UpdateError):
    """A rollback of the bind mount ``name`` would replace more than its stack's files."""

    def __init__(self, name: str, reason: str) -> None:
        super().__init__(reason)
        self.name = name


def name_for(stack: str, phone: str, path: str) -> str:
    """Returns the name under which a phone's folder is one of an update's volumes."""
    digest = hashlib.sha256(f"{phone} {PurePosixPath(path)}".encode()).hexdigest()
    return f"{stack}_bind-{digest[:12]}"


def is_folder(name: str) -> bool:
    """Returns whether one of an update's volumes stands for a bind mount."""
    return _NAME.fullmatch(name) is not None


def register(manager: Engine, hosts: Mapping[str, Host], coverage: Coverage) -> list[str]:
    """Makes the stack's folders known to their phones, and returns their names. A path that is
    missing, or no file or folder, has no data. Raises UpdateError or PhoneError."""
    places = {
        (_phone(manager, coverage.stack, folder), PurePosixPath(folder.path)): folder
        for folder in coverage.folders
    }
    names: list[str] = []
    for (phone, path), folder in places.items():
        if any((phone, parent) in places for parent in path.parents):
            continue
        if phone not in hosts:
            raise UpdateError(f"no phone of the lab has the folder of {folder.name}")
        name = name_for(coverage.stack, phone, folder.path)
        with connect(hosts[phone]) as session:
            printed = run_script(session, SCRIPT, "link", name, settings={"FOLDER": str(path)})
        real, _, obstacle = printed.strip().partition("\n")
        if not real:
            continue
        if obstacle or not may_have_data(real):
            reason = obstacle or "leads to the phone's own files"
            raise NoBackupError(folder.name, f"{folder.name} {reason}")
        _refuse_shared(manager, coverage.stack, folder.name, phone, [path, PurePosixPath(real)])
        names.append(name)
    return names


def check_rollback(
    manager: Engine, hosts: Mapping[str, Host], stack: str, phones: Mapping[str, str]
) -> None:
    """Raises UpdateError or PhoneError unless the folders among these volumes are still those of
    the stack, and of no other. ``phones`` has the phone of each volume."""
    specs = [one["Spec"] for one in manager.get("/services") if stack_of(one["Spec"]) == stack]
    binds = [one for spec in specs for one in written_data(spec) if one["Type"] == "bind"]
    for name in filter(is_folder, phones):
        phone = phones[name]
        mounts = [one for one in binds if name_for(stack, phone, one.get("Source", "")) == name]
        if not mounts:
            raise UpdateError(
                f"{stack} has left a bind mount since its update, so the old version would not get "
                f"its old data. First write that mount into its file again, and run `{hint('up')}`"
            )
        path = PurePosixPath(mounts[0].get("Source", ""))
        _refuse_shared(manager, stack, mounts[0]["Target"], phone, [path])
        # This fails for what would also fail the rollback, after its services have stopped.
        on_phones.run(hosts[phone], SCRIPT, "needs", name)


def homes(hosts: Mapping[str, Host], names: Collection[str]) -> dict[str, str]:
    """Returns the phone of each of these folders. Raises UpdateError."""
    if not names:
        return {}
    listed = query_reachable(lambda host: on_phones.run(host, SCRIPT, "links"), hosts)
    found = {name: phone for phone, text in listed.items() for name in text.split()}
    if lost := sorted({*names} - found.keys()):
        raise UpdateError(f"no phone that answers has the bind mount {', '.join(lost)}")
    return {name: found[name] for name in names}


def _phone(manager: Engine, stack: str, folder: BoundFolder) -> str:
    """Returns the phone to which the folder's service is pinned; empty if there is none."""
    service = folder.service
    phones: list[str] = []
    if service.pinned_volumes:
        phones = in_swarm.homes(manager).get(service.pinned_volumes[0], [])
    elif service.pinned_folders:
        phones = in_swarm.homes(manager, FOLDERS_LABEL).get(f"{stack}_{service.name}", [])
    for constraint in filter(names_one_phone, service.placement.constraints):
        phones += _named_by(manager, constraint)
    return next(iter(phones), "")


def _named_by(manager: Engine, constraint: str) -> list[str]:
    wanted = named_phone([constraint])
    return [
        name_of(node)
        for key, node in nodes_by_id(manager).items()
        if wanted in (key, name_of(node), node.get("Description", {}).get("Hostname", "").lower())
    ]


def _refuse_shared(
    manager: Engine, stack: str, name: str, phone: str, paths: Collection[PurePosixPath]
) -> None:
    by_volume, by_folders = in_swarm.homes(manager), in_swarm.homes(manager, FOLDERS_LABEL)
    for spec in (service["Spec"] for service in manager.get("/services")):
        mounts = written_data(spec)
        others = [PurePosixPath(one.get("Source", "")) for one in mounts if one["Type"] == "bind"]
        pairs = product(paths, others)
        if stack_of(spec) == stack or not any(
            one.is_relative_to(other) or other.is_relative_to(one) for one, other in pairs
        ):
            continue
        phones = [*by_folders.get(spec["Name"], ())]
        for mount in mounts:
            phones += by_volume.get(mount.get("Source", ""), ())
        for constraint in filter(names_one_phone, constraints_of(spec)):
            phones += _named_by(manager, constraint)
        if not phones or phone in phones:
            reason = f"a rollback of {name} would take back what {spec['Name']} writes there"
            raise NoBackupError(name, reason)
