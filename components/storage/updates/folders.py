"""Lets an update treat a bind mount's folder like a volume.

The folder gets the name ``STACK_bind-HASH``, under which its phone keeps a link to it. Its copies
are ordinary ``NAME.moved-<time>`` volumes.
"""

import hashlib
import re
from collections.abc import Collection, Mapping
from pathlib import PurePosixPath

from components.compose.identifiers import FOLDERS_LABEL
from components.placement.constraints import names_one_phone
from components.remote.engine_api import Engine
from components.remote.logins import connect
from components.remote.parallel import query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host
from components.remote.swarm_api import name_of, nodes_by_id
from components.services.one_off import written_data
from components.services.specs.docker_spec import stack_of
from components.storage.volumes import in_swarm, on_phones

from .coverage import BoundFolder, Coverage
from .steps import UpdateError

SCRIPT = "volume_update.sh"
_NAME = re.compile(r".+_bind-[0-9a-f]{12}")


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
        digest = hashlib.sha256(f"{phone} {path}".encode()).hexdigest()[:12]
        name = f"{coverage.stack}_bind-{digest}"
        with connect(hosts[phone]) as session:
            has_data = run_script(session, SCRIPT, "link", name, settings={"FOLDER": str(path)})
        if has_data.strip():
            _refuse_shared(manager, coverage.stack, folder, phone)
            names.append(name)
    return names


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
    wanted = constraint.partition("==")[2].strip().lower()
    return [
        name_of(node)
        for key, node in nodes_by_id(manager).items()
        if wanted in (key, name_of(node), node.get("Description", {}).get("Hostname", "").lower())
    ]


def _refuse_shared(manager: Engine, stack: str, folder: BoundFolder, phone: str) -> None:
    path, by_folders = PurePosixPath(folder.path), in_swarm.homes(manager, FOLDERS_LABEL)
    for spec in (service["Spec"] for service in manager.get("/services")):
        is_elsewhere = phone not in by_folders.get(spec["Name"], [phone])
        if stack_of(spec) == stack or is_elsewhere:
            continue
        for mount in (one for one in written_data(spec) if one["Type"] == "bind"):
            other = PurePosixPath(mount.get("Source", ""))
            if other.is_relative_to(path) or path.is_relative_to(other):
                raise UpdateError(
                    f"a rollback of {folder.name} would take back what {spec['Name']} writes there"
                )
