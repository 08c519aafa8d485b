"""Keeps the volumes' phones and the running digests when a swarm or a Pulumi state is replaced."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.updates import versions
from cloudlet.operations.volumes import homes
from components.compose.identifiers import VOLUME_LABEL
from components.images.versions.lock_file import LockFile
from components.images.versions.tag_versions import is_lower
from components.remote.engine_api import engine
from components.remote.parallel import query_reachable
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services.jobs import schedule_of
from components.storage.downgrades import downgrade_holds, image_records
from components.storage.downgrades.image_history import is_same_image
from components.storage.volumes import choosing, in_swarm, inventory, offline_locations, on_phones
from components.storage.volumes.scan_model import Awaited

from .moved import QUERY_TIMEOUT_SECONDS, MovedSwarm


@dataclass(frozen=True, kw_only=True)
class CarryOver:
    """What `take-over` would forget. ``locks`` is the new lock file, if it must pin more images."""

    lab: DeployedLab
    lab_homes: homes.Homes
    notes: Mapping[str, Awaited]
    locks: LockFile | None

    def describe(self) -> list[str]:
        lines = [
            f"{group.stack} waits for its data: {volume} was last on "
            f"{' and '.join(self.notes[volume].phones) or 'none of these phones'}."
            for group in self.lab_homes.groups
            for volume in sorted(group.volumes.keys() & self.notes.keys())
        ]
        if self.locks:
            file = lock.name_of(self.lab.stack, self.lab.configured)
            lines.append(f"The services keep their versions, which go into {file}; commit it.")
        return lines

    def save(self, echo: Callable[[str], None]) -> None:
        offline_locations.store(self.notes, self.lab_homes.scan, self.lab_homes.hosts)
        if self.locks:
            lock.save(self.lab.stack, self.lab.configured, self.locks)
            lock.name_in_lab(self.lab.stack, self.lab.configured, echo)


def collect(lab: DeployedLab, ending: MovedSwarm | None) -> CarryOver:
    """Reads what must outlast the state and the swarm ``ending``, and changes nothing. Raises
    CloudletError if the lab's files are invalid, so that `up` could not deploy them."""
    lab_homes, locks = homes.find_homes(lab), lock.load(lab.stack, lab.configured)
    managers = [*filter(None, [ending.leader])] if ending else lab.managers
    asked = {host.name: host for host in managers if host.name in lab_homes.answering}
    answers = query_reachable(partial(_labels, lab_homes), asked).values()
    labels = next(iter(answers), None if ending else dict[str, list[str]]())
    notes = offline_locations.missing(
        lab_homes.scan, labels, inventory.volumes_of(lab_homes.groups)
    )
    # In a swarm that stays, `up` reads the digests from its services.
    pinned = _with_running(lab, locks, ending) if ending else locks
    return CarryOver(
        lab=lab, lab_homes=lab_homes, notes=notes, locks=pinned if pinned != locks else None
    )


def running_images(hosts: Mapping[str, Host]) -> dict[str, str]:
    """Returns the image of each service's newest container. This needs no manager."""
    tasks = (
        task
        for phone_tasks in query_reachable(on_phones.tasks, hosts).values()
        for task in phone_tasks
    )
    return {service: image for _, service, image in sorted(tasks)}


def after_recovery(
    lab: DeployedLab,
    host: Host,
    lab_homes: homes.Homes,
    ran: Mapping[str, str],
    echo: Callable[[str], None],
) -> None:
    """Repeats the updates and moves that the manager ``host`` missed while it was off. The caller
    has read the volumes and the images that ``ran`` before that manager took the lead."""
    deployed = {
        name: version.reference() for name, version in recorded.read(lab.stack).versions.items()
    }
    wanted = {
        volume: verdict.homes
        for group in lab_homes.groups
        if not group.failover
        for volume, verdict in choosing.verdicts_of(group, lab_homes.scan).items()
        if verdict.homes
    }
    with engine(host) as manager:
        for live in image_records.view_of(manager).deployed:
            image = deployed.get(live.service, "")
            # The state may be outdated, too, so a container or the tag must confirm it.
            has_run = live.service in ran and is_same_image(ran[live.service], image)
            is_missed = has_run or (live.service not in ran and is_lower(live.image, image))
            if is_missed and live.image and not is_same_image(live.image, image):
                update_spec(manager, f"/services/{live.service}", partial(_set_image, image))
                echo(
                    f"{live.service} keeps {image.partition('@')[0]}, which {host.name} had missed"
                )
        downgrade_holds.hold_older(manager, lab_homes.answering, wanted, echo)
        in_swarm.label(manager, wanted)


def _set_image(image: str, spec: ServiceSpec) -> None:
    spec["TaskTemplate"]["ContainerSpec"]["Image"] = image
    if schedule_of(spec):
        # Otherwise the new image would start a run.
        spec["Mode"] = {"Replicated": {"Replicas": 0}}


def _labels(lab_homes: homes.Homes, host: Host) -> dict[str, list[str]]:
    """Returns each volume's phones in the swarm, by the names that they now have in the file."""
    names = {
        report.facts.get("node.id"): phone for phone, report in lab_homes.scan.inventories.items()
    }
    labels: dict[str, list[str]] = {}
    with engine(host, QUERY_TIMEOUT_SECONDS) as manager:
        for key, node in nodes_by_id(manager).items():
            for label in in_swarm.volume_labels(node["Spec"]):
                phone = names.get(key) or name_of(node)
                labels.setdefault(label.removeprefix(VOLUME_LABEL), []).append(phone)
    return labels


def _with_running(lab: DeployedLab, locks: LockFile, swarm: MovedSwarm) -> LockFile:
    state, specs = recorded.read(lab.stack).versions, lock.stacks_of(lab.configured)
    images = running_images({host.name: host for host in swarm.members})
    if swarm.leader:
        with suppress(PhoneError), engine(swarm.leader) as manager:
            images |= {live.service: live.image for live in image_records.view_of(manager).deployed}
    # The lock file is committed.
    hidden = [secret for secret in lab.configured.secret_values if secret]
    running = {
        name: versions.locked(image, [*state.values()])
        for name, image in images.items()
        if "@" in image and not any(secret in image.partition("@")[0] for secret in hidden)
    }
    return lock.keep_running(locks, specs, {**state, **running})
