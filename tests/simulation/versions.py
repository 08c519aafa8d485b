"""The versions in the owner's files, the real version check of `up`, and the rules for both.

A version is a number, and each of its writes is a migration that no earlier version can read.
"""

from collections import defaultdict
from dataclasses import dataclass, replace
from functools import partial

from cloudlet.operations.errors import OperationError
from components.images.update_record import Update
from components.services.holds import Hold
from components.volumes import image_records
from components.volumes.downgrade_check import DowngradeCheck, Policy
from components.volumes.image_history import ImageOrigin
from components.volumes.scan_model import HomeError
from components.volumes.version_model import Downgrade, PlannedService

from .disk import SERVICE, STACK, VOLUME
from .rules import NEVER_EMPTY, RuleError
from .service import TARGET, image_of, service_spec, version_of

OLD_ON_MIGRATED = "no image starts unasked on data that a later one wrote"


@dataclass(frozen=True)
class Checkout:
    """The compose file names the ``service``, and has the version ``written``. The lock file has
    the one that an update has ``locked``, an update that is ``pending``, and the ``last`` one."""

    service: str = SERVICE
    written: int = 1
    locked: int = 0
    pending: Update | None = None
    last: Update | None = None

    @property
    def version(self):
        return self.locked or self.written


class Versions:
    """``writes`` has the true writes of each version."""

    def __init__(self, owner):
        self._owner, self._lab, self._computer = owner, owner.lab, owner.computer
        self.files = Checkout()
        self.writes = defaultdict(int)
        self._commits = [self.files]
        self._newest = 1
        # By version, the later writes on which the owner has agreed to start it.
        self._accepted = defaultdict(int)
        # The version for which that also covers the last writes of the tasks that it replaces.
        self._accepting = 0
        self._lab.rules.versions = self

    # The owner's files.

    def release(self):
        self._newest += 1
        return self._newest

    def edit(self, **changes):
        self.files = replace(self.files, **changes)

    def commit(self):
        self._commits.append(self.files)

    def revert(self):
        """To any commit, as also on a second computer that has not pulled."""
        self.files = self._lab.chance.choice(self._commits)

    def keep(self):
        """The effect of `update KEEP=1`."""
        with self._manager() as manager:
            records = image_records.LabRecords(self._owner.hosts, image_records.view_of(manager))
        for finding in records.check([self._planned()], ()).findings:
            if isinstance(finding, Downgrade):
                self.edit(locked=version_of(finding.later[-1].image), pending=None)

    # `up`.

    def _manager(self):
        return self._computer.any_manager(self._owner.hosts.values(), self._lab.swarm.id)

    def _planned(self, volume=VOLUME):
        files = self.files
        origin = ImageOrigin.UPDATE if files.locked > files.written else ImageOrigin.FILES
        image = image_of(files.version)
        return PlannedService(
            service=files.service, image=image, mounts={volume: TARGET}, origin=origin
        )

    def _admit(self, policy, volume=VOLUME):
        homes = (self._owner.state.outputs("Volumes") or {}).get("homes", {})
        admission = DowngradeCheck(self._owner.hosts, self._manager, [self.files.service], homes)
        return admission.admit(STACK, [self._planned(volume)], policy, self.files.pending)

    def admit_unless_refused(self):
        if refusal := self._admit(Policy.WARN).refusal:
            raise HomeError(refusal)

    def deploy(self):
        """The gate of components/storage/gates.py, and the rollout."""
        files, swarm, counts = self.files, self._lab.swarm, self._owner.successes
        ruling = self._admit(Policy.ASK)
        if ruling.refusal:
            counts["refused_versions"] += 1
            raise HomeError(ruling.refusal)
        if ruling.question:
            counts["accepted_downgrades"] += 1
            self._computer.echo(ruling.question)
            self.accept(files.version)
            self.admit_unless_refused()
        is_held = bool(files.pending and files.pending.holds_services)
        is_current = swarm.version == files.version and swarm.service["Name"] == files.service
        if not is_current or files.pending or Hold.UPDATE in swarm.service["Labels"]:
            self._manager()
            self.start(files.version, is_held=is_held)
            if not is_held:
                self._computer.wait_restarted()

    def start(self, version, *, is_held=False):
        if version != self._accepting:
            self._accepting = 0
        spec = partial(service_spec, self.files.service, version)
        self._lab.swarm.service = spec(0, {Hold.UPDATE: "1"}) if is_held else spec()
        self._lab.swarm.stir()

    def try_renamed_volume(self):
        """The owner renames the volume, and takes that back when `up` asks."""
        if not (self._owner.is_settled and self._lab.rules.served):
            raise OperationError("the owner waits with that")
        self._manager()
        ruling = self._admit(Policy.ASK, f"{VOLUME}_renamed")
        self._computer.echo(ruling.question or ruling.refusal)
        if not (ruling.question or ruling.refusal):
            raise RuleError(NEVER_EMPTY, "the service would leave its data without a question")

    # The rule.

    def accept(self, version):
        """The owner has answered a question that lets this version start on today's data."""
        self._accepting = version
        self._accepted[version] |= sum(self.writes.values())

    def on_write(self, container, write):
        self.writes[container.version] |= write
        if self._accepting:
            self._accepted[self._accepting] |= write

    def on_start(self, phone):
        version = phone.container.version
        later = sum(writes for writer, writes in self.writes.items() if writer > version)
        for accepted, writes in self._accepted.items():
            later &= ~writes if accepted <= version else later
        if later & phone.container.files.writes:
            raise RuleError(OLD_ON_MIGRATED, f"version {version} starts on {phone.name}")
