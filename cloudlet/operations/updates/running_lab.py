"""One stack of a running lab, as the commands around `update` work with it."""

import time
from collections.abc import Callable, Collection, Generator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from functools import partial

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.configuration.stopped import set_stopped
from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.prompts import confirm
from cloudlet.operations.recorded import not_up
from cloudlet.pulumi_run import exports
from cloudlet.pulumi_run.process import SIGNALLED
from components.compose import StackSpec
from components.images import registry_login
from components.images.versions.image_facts import Registries
from components.images.versions.lock_file import StackLock
from components.images.versions.update_record import Versions
from components.project.file_lock import exclusive
from components.project.hints import hint
from components.project.layout import current_layout
from components.project.run_options import RunOptions
from components.remote.engine_api import Engine
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import stack_of
from components.storage.updates import pulling
from components.storage.updates.swarm_lab import Site

from . import services
from .services import RunningService

# Under `update`, the new version must stay healthy for this long.
WATCH_SECONDS = 60.0

Deploy = Callable[[RunOptions], int]


@dataclass(frozen=True, kw_only=True)
class RunningStack:
    """A deployed stack of the lab's file or of the user's program."""

    lab: DeployedLab
    stack: str
    echo: Callable[[str], None]

    @property
    def site(self) -> Site:
        return Site(hosts=self.lab.hosts, manager=self.manager, echo=self.echo, now=self.now)

    @property
    def registries(self) -> Registries:
        configured = self.lab.configured
        return Registries(mirror=configured.engine.registry_mirror, logins=configured.logins)

    def manager(self) -> AbstractContextManager[Engine]:
        return self.lab.manager()

    def now(self) -> int:
        return int(time.time())

    def services(self) -> dict[str, RunningService]:
        with self.manager() as manager:
            running = services.read(manager).items()
        return {name: service for name, service in running if service.stack == self.stack}

    def pull(self, wanted: Versions) -> set[str]:
        """Pulls the images on the services' phones. Returns the services with a health check."""
        running, checked = self.services(), set[str]()
        for name in wanted.keys() & running.keys():
            image, volumes = wanted[name].reference(), running[name].volumes
            try:
                if pulling.pull(self.site, self.stack, name, volumes, image, self._login(image)):
                    checked.add(name)
            except pulling.RegistryError as error:
                raise RegistryOutageError(str(error)) from None
        return checked

    def _login(self, image: str) -> str:
        login = registry_login.login_for(image, self.lab.configured.logins)
        return registry_login.header(registry_login.host_of(image), *login) if login else ""


@dataclass(frozen=True, kw_only=True)
class RunningLab(RunningStack):
    """The stack ``spec`` of the lab's file, among all its ``specs``. The function ``deploy`` runs
    `up`, and returns its exit code. If ``is_unattended``, nobody can answer a question."""

    spec: StackSpec
    specs: Mapping[str, StackSpec]
    deploy: Deploy
    seconds: float = WATCH_SECONDS
    is_unattended: bool = False

    def unread_mounts(self) -> set[str]:
        """Returns the volumes and host paths of the deployed stacks whose files are invalid."""
        if not (unread := {*self.lab.configured.stacks} - self.specs.keys()):
            return set()
        with self.manager() as manager:
            specs = [service["Spec"] for service in manager.get("/services")]
        others = (spec for spec in specs if stack_of(spec) in unread)
        return {mount.get("Source", "") for spec in others for mount in mounts_of(spec)}

    def own_lock(self) -> StackLock:
        return lock.load(self.lab.stack, self.lab.configured).own(self.stack)

    def save(self, stack_lock: StackLock) -> None:
        stack, configured = self.lab.stack, self.lab.configured
        lock.save(stack, configured, lock.load(stack, configured).with_own(self.stack, stack_lock))

    @property
    def lock_name(self) -> str:
        return lock.name_of(self.lab.stack, self.lab.configured)

    def confirm(self, question: str, *, yes: bool) -> None:
        """Raises OperationError unless the user agrees."""
        if self.is_unattended:
            command = hint("update", app=self.stack)
            raise OperationError(f"{question}\nTo decide that, run `{command}` at a terminal")
        confirm(question, yes=yes)

    def allow_start(self) -> None:
        """Takes the key ``stopped`` out of the lab's file, because only a start tries a version."""
        configured = self.lab.configured.stacks.get(self.stack)
        if configured and configured.stopped:
            set_stopped(self.lab.stack, self.stack, current_layout().root, self.echo, stopped=False)

    def up(
        self, *, began: int = 0, long_starts: Collection[str] = (), undoes: bool = False
    ) -> bool:
        """Deploys the files, and returns whether that succeeded for this stack. ``RunOptions``
        describes the arguments."""
        self.lab.stack.refuse_running()
        options = RunOptions(updating=self.stack, update_began=began, is_undoing=undoes)
        status = self.deploy(replace(options, long_starts=" ".join(long_starts)))
        if status >= SIGNALLED:
            raise KeyboardInterrupt
        # `up` has taken over the lab's lock and released it, so acquire it again.
        take_over.refuse_old(self.lab.stack.read_state())
        if status and self._is_deployed() and (not undoes or self._runs_pinned_builds()):
            self.echo(
                f"warning: `up` has failed, but {self.stack} is deployed. Remove the cause above, "
                f"and run `{hint('up')}`"
            )
            return True
        return not status

    def _is_deployed(self) -> bool:
        """Returns whether the stack runs the images in the lock file. Also checks Pulumi's state,
        which records an image version only after a successful rollout."""
        locked, state = self.own_lock().images, recorded.read(self.lab.stack)
        return services.are_deployed(self.spec, locked, state.versions, self.services())

    def _runs_pinned_builds(self) -> bool:
        running = {service.image for service in self.services().values()}
        return all(build.image in running for build in self.own_lock().builds.values())


@contextmanager
def exclusively(lab: DeployedLab, echo: Callable[[str], None]) -> Generator[None]:
    """Holds the locks against concurrent changes.

    Raises:
        OperationError, PhoneError: the lab is not up, or somebody else changes it.
    """
    if not lab.swarm_id:
        raise OperationError(not_up(lab.stack.name))
    mutex = current_layout().generated / f"update-{lab.swarm_id}.lock"
    with exclusive(mutex, partial(echo, "waiting until a different update has ended")):
        # The command that had the lock may have changed the state.
        exports.forget()
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
        yield


@contextmanager
def locked(
    lab: DeployedLab,
    stack: str,
    deploy: Deploy,
    echo: Callable[[str], None],
    seconds: float | None = None,
) -> Generator[RunningLab]:
    """Yields a stack of the lab's file, while holding the locks against concurrent changes.

    Raises:
        OperationError, PhoneError: there is no such stack, or somebody else changes the lab.
    """
    if stack in lab.configured.program_stacks:
        raise OperationError(
            f"{stack} is a Stack of your program, without a lock file; write the tags into its "
            f"files, and run `{hint('up')}`"
        )
    specs = lock.stacks_around(lab.configured, stack)
    if stack not in specs:
        known = ", ".join(lab.configured.stacks) or "none"
        raise OperationError(f"{lab.stack.file.name} has no stack {stack!r}; it has {known}")
    with exclusively(lab, echo):
        yield RunningLab(
            lab=lab,
            stack=stack,
            spec=specs[stack],
            specs=specs,
            deploy=deploy,
            echo=echo,
            seconds=seconds or WATCH_SECONDS,
        )
