"""Implements the steps of an update with the real phones, the lock file and `up`."""

import time
from collections.abc import Callable, Collection, Generator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.configuration.stopped import set_stopped
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.prompts import confirm
from cloudlet.operations.recorded import not_up
from cloudlet.operations.volumes import downtime, homes
from cloudlet.operations.volumes.mounted import MountedVolume
from cloudlet.pulumi_run import exports
from cloudlet.pulumi_run.process import SIGNALLED
from cloudlet.toolchain.file_lock import exclusive
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.progress import ProgressCounter, bar
from components.compose import StackSpec
from components.compose.identifiers import NAMESPACE_LABEL
from components.images.image_facts import Registries
from components.images.lock_file import StackLock
from components.images.update_record import Stage, Update
from components.project.errors import CloudletError
from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.swarm_api import any_manager
from components.services.verdict import CONVERGE_TIMEOUT_SECONDS, JOB_TIMEOUT_SECONDS
from components.volumes import downgrade_inputs, in_swarm
from components.volumes.downgrade_check import DowngradeCheck, Policy
from components.volumes.image_history import is_same_image
from components.volumes.version_messages import contrast

from . import data, renames, services, steps, watching
from .trial import Rules

# The new version must stay healthy for this long.
WATCH_SECONDS = 60.0


@dataclass(frozen=True, kw_only=True)
class RunningLab:
    """Performs the steps of an update (:class:`steps.Lab`) on the stack ``spec``. The function
    ``deploy`` runs `up`, and returns its exit code. ``specs`` are all stacks of the lab.
    If ``is_unattended``, nobody can answer a question."""

    lab: DeployedLab
    spec: StackSpec
    specs: Mapping[str, StackSpec]
    deploy: Callable[[str], int]
    echo: Callable[[str], None]
    seconds: float = WATCH_SECONDS
    is_unattended: bool = False

    @property
    def stack(self) -> str:
        return self.spec.name

    @property
    def registries(self) -> Registries:
        configured = self.lab.configured
        return Registries(mirror=configured.engine.registry_mirror, logins=configured.logins)

    def manager(self) -> AbstractContextManager[Engine]:
        # Only a task's own phone has the results of its health check.
        host_cache.remember_all(self.lab.hosts)
        return any_manager(self.lab.managers, self.lab.swarm_id)

    def own_lock(self) -> StackLock:
        return lock.load(self.lab.stack, self.lab.configured).own(self.stack)

    def confirm(self, question: str, *, yes: bool) -> None:
        """Raises OperationError unless the user agrees."""
        if self.is_unattended:
            command = hint("update", app=self.stack)
            raise OperationError(f"{question}\nTo decide that, run `{command}` at a terminal")
        confirm(question, yes=yes)

    def run(
        self, update: Update, confirm_rollback: Callable[[Update], None] = lambda _: None
    ) -> steps.UpdateResult:
        """Runs the update to its end. Adds advice on how to resume it to any error message."""
        again = (
            f"The update of {self.stack} has not ended; `{hint('update', app=self.stack)}` ends it"
        )
        previous = self.own_lock().last_update
        try:
            result = steps.run(update, self, confirm_rollback)
        except CloudletError as error:
            pending = self.own_lock().update
            if pending and pending.holds_services:
                keep = hint("update", app=self.stack, keep=True)
                again += f". `{keep}` cancels it if no data has changed yet"
            raise OperationError(f"{error}\nNo data is lost. {again}") from None
        except KeyboardInterrupt:
            self.echo(f"{again}, and `{hint('update', app=self.stack, undo=True)}` rolls it back")
            raise
        if result.outcome is steps.UpdateOutcome.UPDATED and previous:
            steps.drop_superseded(previous, result.update, self)
        if result.outcome is steps.UpdateOutcome.UPDATED and update.health_checked:
            self.echo("giving the health checks their own start period again")
            if not self.up():
                self.echo(f"warning: that has failed; `{hint('up')}` tries it again")
        return result

    def now(self) -> int:
        return int(time.time())

    def record(self, update: Update) -> None:
        stack_lock = self.own_lock().at_stage(self.spec, update)
        last = stack_lock.last_update
        # An update that is being undone cannot be undone a second time.
        last = None if last and last.began == update.began else last
        self.save(replace(stack_lock, update=update, last_update=last))
        # Only now, so that no `up` can start a stopped stack's new version before its backup.
        configured = self.lab.configured.stacks.get(self.stack)
        if configured and configured.stopped and update.stage in (Stage.TRYING, Stage.RESTARTING):
            set_stopped(self.lab.stack, self.stack, current_layout().root, self.echo, stopped=False)

    def close(self, update: Update) -> None:
        stack_lock = self.own_lock().at_stage(self.spec, update).with_result(update)
        last = update if update.stage is Stage.DONE else stack_lock.last_update
        undone = update.began if update.is_undo and update.undone else stack_lock.undone
        self.save(replace(stack_lock, update=None, last_update=last, undone=undone))

    def locate(self, volumes: Collection[str]) -> steps.DataLocations:
        places = data.locate(self.lab, volumes)
        if empty := sorted({*volumes} - places.homes.keys()):
            raise OperationError(f"no phone has {', '.join(empty)}; `{hint('up')}` creates it")
        return places

    def stop(self, update: Update) -> None:
        self.lab.stack.refuse_running()
        self.echo(f"stopping {self.stack}")
        with self._step("stopping"):
            with self.manager() as manager:
                services.stop(manager, self.stack, update.changed)
            if self.other_users(update.volumes):
                lab_homes = homes.find_deployed_homes(self.lab)
                holders = {volume: lab_homes.scan.holders(volume) for volume in update.volumes}
                downtime.stop(lab_homes, holders, self.echo)

    def release(self, update: Update) -> None:
        if update.volumes:
            with self.manager() as manager:
                for name in in_swarm.resume(manager, update.volumes):
                    self.echo(f"restarting {name}")

    def other_users(self, volumes: Collection[str]) -> list[str]:
        """Returns the services outside the stack that mount one of the volumes."""
        with self.manager() as manager:
            specs = in_swarm.services_of(manager, volumes).items()
        return sorted(
            name for name, spec in specs if spec["Labels"].get(NAMESPACE_LABEL) != self.stack
        )

    def keep(self, volume: str, name: str, phone: str, *, is_replaced: bool) -> None:
        with self._step(f"copying {volume} on {phone}"):
            data.keep(self.lab.host(phone), volume, name, self.stack, link=is_replaced)

    def put_back(self, name: str, source: str, volume: str, home: str, mark: str) -> bool:
        used = MountedVolume(name=volume, stack=self.stack, services=(self.stack,))
        with self._step(f"restoring {volume}"):
            return data.put_back(name, self.lab.host(source), used, self.lab.host(home), mark)

    def await_standby(self, volumes: Collection[str], home: str, mark: str) -> None:
        marks = dict.fromkeys(volumes, mark)
        with self._step("waiting for the standby"):
            data.await_standby(self.lab.hosts, self.stack, home, marks, self.echo)

    def drop(self, name: str, phone: str) -> None:
        data.drop(self.lab.host(phone), name)

    def up(self) -> bool:
        self.lab.stack.refuse_running()
        status = self.deploy(self.stack)
        if status >= SIGNALLED:
            raise KeyboardInterrupt
        # `up` has taken over the lab's lock and released it, so acquire it again.
        take_over.refuse_old(self.lab.stack.read_state())
        if status and self._is_deployed():
            self.echo(
                f"warning: `up` has failed, but {self.stack} is deployed. Remove the cause above, "
                f"and run `{hint('up')}`"
            )
            return True
        return not status

    def _is_deployed(self) -> bool:
        """Returns whether the Swarm stack being updated runs the images in the lock file. Also
        checks Pulumi's state, which records an image version only after a successful rollout."""
        stack_lock, state = self.own_lock(), recorded.read(self.lab.stack)
        with self.manager() as manager:
            running = services.read(manager)
        return services.are_deployed(self.spec, stack_lock.images, state.versions, running)

    def stopped(self) -> list[str]:
        with self.manager() as manager:
            running = services.read(manager).items()
        return [
            name for name, service in running if service.stack == self.stack and service.is_stopped
        ]

    def resume(self, update: Update) -> None:
        # `up` may have failed because the data is not that of the old version.
        images = {name: version.reference() for name, version in update.old.items()}
        planned = downgrade_inputs.planned(self.spec, images, self.own_lock())
        declared = downgrade_inputs.declared(self.specs.values())
        admission = DowngradeCheck(self.lab.hosts, self.manager, declared, {}, self.registries)
        if refusal := admission.admit(self.stack, planned, Policy.WARN, update).refusal:
            raise OperationError(refusal)
        # Without `up`, a service may still have a name that the compose file no longer has.
        old = renames.followed(update, self._deployed_images()).old
        with self.manager() as manager:
            services.resume(manager, self.stack, old)

    def mismatch(self, update: Update) -> str:
        with self.manager() as manager:
            running = services.read(manager)
        declared = downgrade_inputs.declared([self.spec])
        # After a rename without the state, the former service stays. It matters if it may write.
        images = {
            name: service.image
            for name, service in running.items()
            if service.stack == self.stack
            if name in declared or (update.volumes and not service.is_stopped)
        }
        update = renames.followed(update, images)
        wanted = {name: update.versions[name].reference() for name in update.changed}
        return "\n".join(
            f"{name} runs {' instead of '.join(contrast(images[name], image))}"
            for name, image in wanted.items()
            if not is_same_image(images[name], image)
        )

    def _deployed_images(self) -> dict[str, str]:
        with self.manager() as manager:
            running = services.read(manager).items()
        return {name: service.image for name, service in running if service.stack == self.stack}

    def watch(self, update: Update) -> str:
        named = {f"{self.stack}_{key}": service for key, service in self.spec.services.items()}
        with self.manager() as manager:
            names = sorted(named.keys() & services.read(manager).keys())
        serving = [name for name in update.serving if name in named and named[name].replicas]
        rules = Rules(healthy_seconds=0, timeout_seconds=CONVERGE_TIMEOUT_SECONDS, serving=serving)
        undo = ""
        if update.stage is Stage.TRYING:
            rules = replace(
                rules, healthy_seconds=self.seconds, timeout_seconds=JOB_TIMEOUT_SECONDS
            )
            undo = f"; Ctrl-C and `{hint('update', app=self.stack, undo=True)}` roll it back"
            watched = " and ".join(["its tasks", *update.pages])
            self.echo(f"watching {self.stack} for {self.seconds:.0f} s: {watched}")
        with self._step("watching its tasks"):
            return watching.watch(
                self.lab,
                names,
                update.pages,
                rules,
                lambda awaited: self.echo(f"waiting: {awaited}{undo}"),
            )

    def _step(self, words: str) -> AbstractContextManager[object]:
        return bar(ProgressCounter(what=f"{self.stack}: {words}"))

    def save(self, stack_lock: StackLock) -> None:
        stack, configured = self.lab.stack, self.lab.configured
        lock.save(stack, configured, lock.load(stack, configured).with_own(self.stack, stack_lock))


@contextmanager
def locked(
    lab: DeployedLab,
    stack: str,
    deploy: Callable[[str], int],
    echo: Callable[[str], None],
    seconds: float | None = None,
) -> Generator[RunningLab]:
    """Yields the stack to update, while holding the locks against concurrent changes.

    Raises:
        OperationError, PhoneError: there is no such stack, or somebody else changes the lab.
    """
    if stack in lab.configured.program_stacks:
        raise OperationError(
            f"{stack} is a Stack of your program, without a lock file; run `{hint('backup')}`, "
            f"write the tags into its files, and run `{hint('up')}`"
        )
    specs = lock.stacks_of(lab.configured)
    if stack not in specs:
        known = ", ".join(lab.configured.stacks) or "none"
        raise OperationError(f"{lab.stack.file.name} has no stack {stack!r}; it has {known}")
    if not lab.swarm_id:
        raise OperationError(not_up(lab.stack.name))
    mutex = current_layout().generated / f"update-{lab.swarm_id}.lock"
    with exclusive(mutex, lambda: echo("waiting until a different update has ended")):
        # The command that had the lock may have changed the state.
        exports.forget()
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
        yield RunningLab(
            lab=lab,
            spec=specs[stack],
            specs=specs,
            deploy=deploy,
            echo=echo,
            seconds=seconds or WATCH_SECONDS,
        )
