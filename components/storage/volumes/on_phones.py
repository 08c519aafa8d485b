"""Sets a volume's version number on a phone, and moves, restores or checksums its files."""

import time
from collections.abc import Collection, Mapping

from components.compose.identifiers import NAMESPACE_LABEL, ONE_OFF_LABEL
from components.remote.engine_api import REQUEST_TIMEOUT_SECONDS, engine
from components.remote.logins import connect
from components.remote.parallel import map_all
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.storage.failover.program.lineage import Generation

HOME = "volume_home.sh"
FILES = "volume.sh"
QUERY_SECONDS = 60.0
# The timeout for reading or unpacking a large volume on a slow phone.
FILES_SECONDS = 3600.0
_SERVICE_LABEL = "com.docker.swarm.service.name"


def users(host: Host, seconds: float = REQUEST_TIMEOUT_SECONDS) -> dict[str, set[str]]:
    """Maps each of the phone's volumes to the running services and containers that mount it."""
    users_by_volume: dict[str, set[str]] = {}
    with engine(host, seconds) as client:
        for container in client.get("/containers/json"):
            name = container["Labels"].get(_SERVICE_LABEL) or container["Names"][0].lstrip("/")
            for mount in container["Mounts"]:
                users_by_volume.setdefault(mount.get("Name", ""), set()).add(name)
    return users_by_volume


def unmanaged_users(host: Host, volume: str) -> list[str]:
    """Returns the running containers that mount the volume, and belong to no service, or are
    those of `run`."""
    with engine(host) as client:
        return [
            container["Names"][0].lstrip("/")
            for container in client.get("/containers/json")
            if _SERVICE_LABEL not in container["Labels"] or ONE_OFF_LABEL in container["Labels"]
            if any(mount.get("Name") == volume for mount in container["Mounts"])
        ]


def tasks(host: Host) -> list[tuple[int, str, str]]:
    """Returns creation time, service and image of each task's container. A stopped one counts only
    if its service does not run on the phone, because it may be that of a failed update."""
    with engine(host) as client:
        listed = client.get("/containers/json", all=True)
    containers = [container for container in listed if _SERVICE_LABEL in container["Labels"]]
    running = {
        container["Labels"][_SERVICE_LABEL]
        for container in containers
        if container["State"] == "running"
    }
    task_images: list[tuple[int, str, str]] = []
    for container in containers:
        service = container["Labels"][_SERVICE_LABEL]
        if service in running and container["State"] != "running":
            continue
        # Docker shows only the id of an image that has lost its name.
        if not container["Image"].startswith("sha256:"):
            task_images.append((container["Created"], service, container["Image"]))
    return task_images


def stack_of(host: Host, volume: str) -> str:
    """Returns the stack named in the volume's namespace label; empty without that label."""
    with engine(host) as client:
        labels: dict[str, str] = client.get(f"/volumes/{volume}")["Labels"] or {}
    return labels.get(NAMESPACE_LABEL, "")


def next_generation(last: int = 0) -> Generation:
    """Returns a generation (version number) for a volume's data, to follow generation ``last``. It
    is the current time, so it also exceeds the generation on a phone that was long offline. It is
    at least ``last + 2``, as a volume gets ``last + 1`` when it leaves its btrfs disk image."""
    return Generation(max(int(time.time()), last + 2))


def claim(
    host: Host, volume: str, generation: int, labels: Mapping[str, str] | None = None
) -> None:
    """Sets the data's version number on the phone. Creates a missing volume with ``labels``."""
    with engine(host) as client:
        client.post("/volumes/create", {"Name": volume, "Labels": dict(labels or {})})
    run(host, HOME, "claim", volume, str(generation))


def retire(host: Host, volume: str, stack: str) -> str:
    """Moves the volume's files, if any, to ``NAME.moved-<time>``. Returns that name, or ""."""
    return run(host, HOME, "retire", volume, stack, seconds=FILES_SECONDS).strip()


def revive(host: Host, name: str, volume: str, stack: str) -> str:
    """Restores the kept data ``name`` (``NAME.moved-<time>``) as ``volume``. Returns the name under
    which the replaced files were kept, if there were any."""
    return run(host, HOME, "revive", name, volume, stack, seconds=FILES_SECONDS).strip()


def checksum(host: Host, volume: str) -> str:
    """Returns a checksum of the volume's contents, names, owners and modes."""
    words = run(host, HOME, "checksum", volume, seconds=FILES_SECONDS).split()
    if words[0] != "complete":
        raise PhoneError(f"{host.name} cannot read all files of {volume}; check the phone's disk")
    return words[1]


def list_all(
    hosts: Mapping[str, Host], script: str, task: str, seconds: float = QUERY_SECONDS
) -> list[list[str]]:
    """Runs a script on all reachable phones. Returns ``[phone, *words]`` for each output line."""

    def rows_of(host: Host) -> list[list[str]]:
        try:
            printed = run(host, script, task, seconds=seconds)
        except UnreachableError:
            return []
        return [[host.name, *line.split()] for line in printed.splitlines()]

    return [row for rows in map_all(rows_of, hosts.values()) for row in rows]


def run(
    host: Host,
    script: str,
    *arguments: str,
    seconds: float = QUERY_SECONDS,
    settings: Mapping[str, str] | None = None,
) -> str:
    """Runs a script on the phone, and returns its stdout. ``settings`` may be secret."""
    with connect(host) as session:
        return run_script(session, script, *arguments, settings=settings, seconds=seconds)


def refuse_unmanaged(hosts: Mapping[str, Host], holders: Mapping[str, Collection[str]]) -> None:
    """Raises PhoneError if a container that cloudlet cannot stop uses one of the volumes
    on one of its ``holders``."""
    for volume, phones in holders.items():
        for phone in phones:
            if names := unmanaged_users(hosts[phone], volume):
                raise PhoneError(
                    f"{volume} is still in use by {', '.join(names)} on {phone}; stop that first"
                )
