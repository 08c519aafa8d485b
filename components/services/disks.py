"""Asks the phones which of a service's bind mounts are on removable disks."""

from collections.abc import Collection, Iterator, Mapping, Sequence

from components.dynamic import echo_once
from components.remote.engine_api import Engine
from components.remote.host_cache import host_of
from components.remote.parallel import query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host, connect
from components.remote.swarm_api import name_of, nodes_by_id
from components.remote.swarm_objects import ServiceSpec

from .specs import disk_marks
from .specs.drift import changed_keys, touches

SCRIPT = "disks.sh"


def guarded(manager: Engine, spec: ServiceSpec, running: ServiceSpec | None = None) -> ServiceSpec:
    """Returns a service's ``spec`` with bind mounts that fail while a removable disk is missing. If
    the deployed spec ``running`` is given, new mounts are added only if tasks restart anyway."""
    paths = [*disk_marks.phone_paths(spec)]
    if not paths:
        return spec
    before = disk_marks.mount_points(running) if running else set[str]()
    if running and not touches(changed_keys(spec, running), "TaskTemplate"):
        return disk_marks.with_marks(spec, before)
    answers = _query_phones(manager, paths)
    points: set[str] = set()
    for index, path in enumerate(paths):
        lines_by_phone = {phone: lines[index] for phone, lines in answers.items()}
        path_points = disks_of(path, lines_by_phone, before)
        points |= path_points
        if not path_points:
            for line in _warnings(path, lines_by_phone):
                echo_once(f"warning: {spec['Name']}: {line}")
    return disk_marks.with_marks(spec, points)


def disks_of(path: str, lines_by_phone: Mapping[str, str], before: Collection[str]) -> set[str]:
    """Returns the mount point of the disk that holds ``path``, as a set of at most one.

    ``lines_by_phone`` has the output of ``disks.sh``. ``before`` has the mount points that the
    deployed service requires; they count even if not found, as a disk or its phone may be offline.
    """
    lines = [line.partition(" ") for line in lines_by_phone.values()]
    points = {point for word, _, point in lines if word in ("disk", "missing")}
    kept = {point for point in before if f"{path}/".startswith(f"{point}/")}
    if points <= kept:
        return kept
    # All phones share one spec, so a marker must not exclude a phone that has the data.
    if len(points) > 1 or any(word in ("files", "unmarked") for word, _, _ in lines):
        return set()
    return points


def _warnings(path: str, lines_by_phone: Mapping[str, str]) -> Iterator[str]:
    words = {line.partition(" ")[0]: phone for phone, line in lines_by_phone.items()}
    if phone := words.get("unmarked"):
        yield (
            f"{path} on {phone} is read-only, so cloudlet cannot mark that disk, and the service "
            "would also start without it; mount a folder of the disk instead"
        )
    elif phone := words.get("disk") or words.get("missing"):
        yield (
            f"{path} is a disk on {phone}, but not the same on all phones, so the service would "
            "also start without that disk; mount the disk at a path that no other phone uses"
        )
    elif "empty" in words and "files" not in words and disk_marks.is_usual_for_disks(path):
        yield (
            f"{path} is an empty folder on the internal storage of {words['empty']}; if a disk "
            "belongs there, write it into that phone's /etc/fstab"
        )


def _query_phones(manager: Engine, paths: Sequence[str]) -> dict[str, list[str]]:
    def query(host: Host) -> list[str]:
        with connect(host) as session:
            return run_script(session, SCRIPT, settings={"PATHS": "\n".join(paths)}).splitlines()

    nodes = (node for node in nodes_by_id(manager).values() if node["Status"]["State"] != "down")
    hosts = {host.name: host for node in nodes if (host := host_of(name_of(node)))}
    answers = query_reachable(query, hosts)
    return {phone: lines for phone, lines in answers.items() if len(lines) == len(paths)}
