"""Decides whether a rollout may start a service's new task before its old one stops. No I/O."""

from components.compose import Service, storage
from components.storage.downgrades import data_paths
lazy from components.placement.pipeline import is_single_task


def may_start_first(service: Service) -> bool:
    """Returns whether a placed service has a hostname and no data, leaves the order open, and can
    have two tasks on one phone."""
    if not service.proxied_ports or service.has_written_order or is_single_task(service):
        return False
    if service.schedule or service.mode.endswith("-job"):
        # Runs must not overlap, and Swarm refuses an update policy for its own jobs.
        return False
    needs_own_phone = (
        service.host_ports is not None
        or storage.has_host_port(service)
        or service.placement.max_replicas_per_node
        or service.resources.reserve_generic
    )
    has_data = any(path.is_data for path in data_paths.of_mounts(service.mounts))
    return not (needs_own_phone or has_data or _uses_phones_files(service))


def _uses_phones_files(service: Service) -> bool:
    """Swarm prefers a phone without the old task, which may lack even a read-only folder. Two tasks
    would also both act on a socket, such as Docker's."""
    binds = (mount for mount in service.mounts if mount.type == "bind")
    return any(not mount.read_only or storage.is_local_data(mount) for mount in binds)
