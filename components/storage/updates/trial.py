"""Makes the rollouts of a stack's new images succeed or fail together, in the providers' process.

Pulumi starts no operation after a failure, but lets the running ones end. So the first rollout
makes the backup, the last one ends the update, and one that fails rolls it back before it returns.
"""

import os
import time
from collections.abc import Callable, Collection, Generator, Mapping
from contextlib import contextmanager
from threading import Event, Lock
from typing import Any, TypedDict

from components import dynamic
from components.base.errors import CloudletError
from components.base.polling import Deadline
from components.remote.ssh import PhoneError
from components.run import shared
from components.services.activity import Work, idle_seconds

from .installation import Installation
from .plan import TrialPlan
from .swarm_lab import Site

# Between two rollouts of a trial, Pulumi needs less than this, unless it waits for something else.
_IDLE_SECONDS = 20.0
_POLL_SECONDS = 0.2


class TrialProps(TypedDict, total=False):
    """A rollout's part in the updates of this `up`."""

    is_forced: bool  # whether the service must be rolled out, even if it is unchanged
    plan: str  # the stack's TrialPlan, if it has one
    logins: dict[str, str]
    hosts: list[dict[str, Any]]  # with `--target`, Pulumi skips the resources that know them


class _GivenUpError(PhoneError):
    """A different rollout of the trial has failed, and reports that."""


class Trial:
    """The rollouts that take part in an ``installation``."""

    def __init__(self, installation: Installation, trials: _Trials) -> None:
        self.installation, self._trials = installation, trials
        self.is_open = False
        """Whether the stack may be stopped."""
        self._beginning, self._has_begun = Lock(), False
        self._mutex = Lock()
        self._active: set[str] = set()
        self._passed: set[str] = set()
        self._has_failed = self._is_ending = False
        self._ended, self._outcome = Event(), ""

    def check(self) -> None:
        """Raises PhoneError if the trial has failed, so that a rollout stops waiting."""
        if self._has_failed:
            raise _GivenUpError(f"the update of {self.installation.plan.stack} has failed")

    def join(self, service: str) -> bool:
        """Returns false if the trial has already succeeded. Otherwise, call :meth:`rollout`."""
        with self._mutex:
            if not self._is_ending:
                self._active.add(service)
                return True
        self._ended.wait()
        self.check()
        return False

    @contextmanager
    def rollout(self, service: str) -> Generator[None]:
        """Surrounds a service's rollout. After a failure, it adds to the error what runs now."""
        try:
            self._begin()
            yield
            self._pass(service)
        except _GivenUpError:
            self._fail(service)
            raise
        except CloudletError as error:
            raise PhoneError(f"{error}\n{self._fail(service)}") from None
        except Exception:
            self.installation.site.echo(self._fail(service))
            raise

    def await_end(self) -> None:
        """Waits for the trial. Gives it up if it needs a rollout that does not come, which may
        itself wait for the caller."""
        idle = Deadline(_IDLE_SECONDS)
        while not self._ended.wait(_POLL_SECONDS):
            with self._mutex:
                if self._active or self._is_ending or idle_seconds(Work()) < 1:
                    idle.restart()
                gives_up = idle.expired
                self._is_ending |= gives_up
            if gives_up:
                self.installation.site.echo(f"{self._interrupted()}\n{self._fail('')}")

    def _begin(self) -> None:
        with self._beginning:
            self.check()
            if self._has_begun:
                return
            self._has_begun = True
            try:
                self.installation.pull()
                self._trials.open(self)
                self.installation.begin()
            except Exception:
                self._has_failed = True
                raise

    def _pass(self, service: str) -> None:
        with self._mutex:
            self.check()
            self._passed.add(service)
            is_alone = self._active == {service}
            is_last = is_alone and self._passed.issuperset(self.installation.plan.awaited)
            is_left = is_alone and not is_last and not _is_running(self.installation.plan.program)
            if not (is_last or is_left):
                self._active.remove(service)
                return
            self._is_ending = True
        if is_left:
            raise _GivenUpError(f"{self._interrupted()}\n{self._fail(service)}")
        self.installation.finish()
        self._end()

    def _fail(self, service: str) -> str:
        """Waits until no rollout is active, and rolls the stack back. Returns the outcome."""
        with self._mutex:
            if self._ended.is_set():
                return self._outcome
            self._has_failed = self._is_ending = True
            self._active.discard(service)
            is_last = not self._active
        if is_last:
            try:
                self._outcome = self.installation.roll_back()
            finally:
                self._end()
        self._ended.wait()
        return self._outcome

    def _end(self) -> None:
        self.is_open = False
        self._ended.set()

    def _interrupted(self) -> str:
        waiting = ", ".join(sorted({*self.installation.plan.awaited} - self._passed))
        return (
            f"the update of {self.installation.plan.stack} cannot end, as this run lacks {waiting}"
        )


class _Trials:
    """The trials of this run, by swarm and stack."""

    def __init__(self) -> None:
        self._mutex = Lock()
        self._trials: dict[tuple[str, str], Trial] = {}
        # The volumes of each rollout that is under way outside of a trial.
        self._used: list[Collection[str]] = []

    def of(self, swarm_id: str, installation: Installation) -> Trial:
        with self._mutex:
            return self._trials.setdefault(
                (swarm_id, installation.plan.stack), Trial(installation, self)
            )

    def open(self, trial: Trial) -> None:
        """Lets a trial stop its stack, once no other trial or rollout uses its volumes."""
        dynamic.before_failure(self.await_all)
        volumes = {*trial.installation.plan.volumes}
        while True:
            with self._mutex:
                rivals = self._open_on(volumes)
                if not rivals and not any(map(volumes.intersection, self._used)):
                    trial.is_open = True
                    return
            if rivals:
                rivals[0].await_end()
            else:
                time.sleep(_POLL_SECONDS)

    @contextmanager
    def between_trials(self, volumes: Collection[str]) -> Generator[None]:
        """Surrounds a rollout that has no trial. It would start its service on the ``volumes``
        while the trial of a different stack copies or restores them."""
        while True:
            with self._mutex:
                if not (rivals := self._open_on(volumes)):
                    self._used.append(volumes)
                    break
            rivals[0].await_end()
        try:
            yield
        finally:
            with self._mutex:
                self._used.remove(volumes)

    def await_all(self) -> None:
        while waiting := self._open():
            waiting[0].await_end()

    def _open(self) -> list[Trial]:
        return [trial for trial in list(self._trials.values()) if trial.is_open]

    def _open_on(self, volumes: Collection[str]) -> list[Trial]:
        return [trial for trial in self._open() if {*trial.installation.plan.volumes} & {*volumes}]


@contextmanager
def taking_part(
    service: str,
    swarm_id: str,
    props: TrialProps,
    site: Callable[[], Site],
    volumes: Collection[str] = (),
) -> Generator[Trial | None]:
    """Surrounds a service's rollout, and yields the trial that it belongs to, if any. The service
    mounts ``volumes``."""
    trials = shared(_Trials)
    if "plan" in props:
        logins: Mapping[str, str] = props.get("logins", {})
        installation = Installation(plan=TrialPlan.parse(props["plan"]), site=site(), logins=logins)
        trial = trials.of(swarm_id, installation)
        if trial.join(service):
            with trial.rollout(service):
                if not installation.plan.is_rolling:
                    yield trial
                    return
    with trials.between_trials(volumes):
        yield None


def _is_running(process: int) -> bool:
    try:
        os.kill(process, 0)
    except ProcessLookupError:
        return False
    return True
