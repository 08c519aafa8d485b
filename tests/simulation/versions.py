"""The versions in the owner's files, the real data check of `up`, and the rules for both.

A version is a number, and each of its writes is a migration that no earlier version can read.
"""

import json
import os
from collections import defaultdict
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import cache, partial
from unittest.mock import patch

from cloudlet.operations.errors import OperationError
from components import compose
from components.images.versions.update_record import Update
from components.placement.pipeline import Ingress, place
from components.project import run_options
from components.storage.downgrades import image_records
from components.storage.downgrades.downgrade_check import DowngradeCheck
from components.storage.downgrades.image_history import ImageOrigin
from components.storage.downgrades.version_model import Downgrade, PlannedService
from components.storage.updates.data_check import DataCheck
from components.storage.volumes.scan_model import HomeError

from .disk import SERVICE, STACK, VOLUME
from .rules import NEVER_EMPTY, RuleError
from .service import TARGET, image_of, service_spec, version_of

OLD_ON_MIGRATED = "no image starts unasked on data that a later one wrote"


@dataclass(frozen=True)
class Checkout:
    """The compose file names the ``service``, and has the version ``written``. The lock file has
    the one that an update has ``locked``. ``last`` is the last update."""

    service: str = SERVICE
    written: int = 1
    locked: int = 0
    last: Update | None = None

    @property
    def version(self):
        return self.locked or self.written


@cache
def _stack(service, volume):
    key, name = (it.removeprefix(f"{STACK}_") for it in (service, volume))
    services = {key: {"image": "app", "volumes": [f"{name}:{TARGET}"]}}
    text = json.dumps({"services": services, "volumes": {name: {}}})
    spec = compose.load(text, source="app.yml", stack=STACK, variables={}, read=str)
    return place({STACK: spec}, Ingress(routing="mesh", entry_phone="a"))[STACK]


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
        with self.manager() as manager:
            records = image_records.LabRecords(self._owner.hosts, image_records.view_of(manager))
        for finding in records.check([self._planned()], ()).findings:
            if isinstance(finding, Downgrade):
                self.edit(locked=version_of(finding.later[-1].image))

    # `up`.

    def manager(self):
        return self._computer.any_manager(self._owner.hosts.values(), self._lab.swarm.id)

    def _planned(self, volume=VOLUME):
        files = self.files
        origin = ImageOrigin.UPDATE if files.locked > files.written else ImageOrigin.FILES
        image = image_of(files.version)
        return PlannedService(
            service=files.service, image=image, mounts={volume: TARGET}, origin=origin
        )

    def _check(self):
        homes = (self._owner.state.outputs("Volumes") or {}).get("homes", {})
        return DowngradeCheck(self._owner.hosts, self.manager, [self.files.service], homes)

    def _admit(self, volume=VOLUME, forced=""):
        data_check = DataCheck(self._owner.updates.site, self._check(), run_options.RunOptions())
        with patch.dict(os.environ, {run_options.FORCE: forced}) if forced else nullcontext():
            return data_check.check(_stack(self.files.service, volume), [self._planned(volume)])

    def _is_intended_downgrade(self):
        """Whether the files only go back from versions that the owner has written into them."""
        findings = self._check().verdict([self._planned()]).findings
        return findings and all(
            isinstance(it, Downgrade) and not it.is_unexpected for it in findings
        )

    def deploy(self):
        """The gate of components/storage/gates.py, and the rollout."""
        files, swarm, counts = self.files, self._lab.swarm, self._owner.successes
        decision = self._admit()
        if decision.ruling.refusal and self._is_intended_downgrade():
            counts["accepted_downgrades"] += 1
            self._computer.echo(decision.ruling.refusal)
            self.accept(files.version)
            decision = self._admit(forced=STACK)
        if decision.ruling.refusal:
            counts["refused_versions"] += 1
            raise HomeError(decision.ruling.refusal)
        is_current = swarm.version == files.version and swarm.service["Name"] == files.service
        if decision.trial:
            self._owner.updates.try_out(decision.trial, partial(self._roll_out, files.version))
        elif decision.forced or not is_current:
            self._roll_out(files.version)

    def _roll_out(self, version):
        self.manager()
        if version != self._accepting:
            self._accepting = 0
        self._lab.swarm.service = service_spec(self.files.service, version)
        self._lab.swarm.stir()
        self._computer.wait_restarted()

    def try_renamed_volume(self):
        """The owner renames the volume, and takes that back when `up` refuses it."""
        if not (self._owner.is_settled and self._lab.rules.served):
            raise OperationError("the owner waits with that")
        self.manager()
        refusal = self._admit(f"{VOLUME}_renamed").ruling.refusal
        self._computer.echo(refusal)
        if not refusal:
            raise RuleError(NEVER_EMPTY, "the service would leave its data without consent")

    # The rule.

    def accept(self, version):
        """The owner has let this version start on today's data."""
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
