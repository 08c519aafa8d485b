"""Ends the handovers that a run leaves unfinished, whatever the reason is.

After the run's last step, each service that is still stopped for a handover starts again, unless a
successor has taken its place. The run names each one. The services' labels are the only record, so
this also covers what the program's process or a killed `up` has stopped.
"""

from collections.abc import Collection, Generator, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import compress
from threading import Thread
from typing import Any, Final, TypedDict

from components.base.polling import Deadline, clock
from components.dynamic import echo, run_end
from components.project.hints import hint
from components.remote.parallel import map_all
from components.remote.ssh import PhoneError
from components.remote.swarm_api import manager_of
from components.remote.swarm_objects import ServiceSpec
from components.run import shared
from components.services import jobs, stopping
from components.services.readiness.waiting import progress_of
from components.services.specs.disk_marks import mounts_of
from components.state.records import Saved
from components.storage.unfinished.decision import Resume, StayHandedOver, decide, why_idle
from components.storage.unfinished.snapshot import Snapshot

from . import network_plan, predecessors

# The input of a ``Compatibility`` with a :class:`Watch`. Pulumi's state does not get it.
WATCH: Final = "watched_handovers"
# Swarm's scheduler needs a moment to find that no phone can take a task.
_SCHEDULING_SECONDS = 0.5
_POLL_SECONDS = 0.25
# An SSH server allows ten channels in one connection.
_AT_ONCE = 6


class Watch(TypedDict):
    """A swarm's ``access``, and the ``services`` that this run or an earlier one may stop."""

    access: Mapping[str, Any]
    services: list[str]


@dataclass(kw_only=True)
class _Swarm:
    """``lines`` has what to say of each service, at any moment, because the time may run out."""

    access: Mapping[str, Any]
    suspects: set[str] = field(default_factory=set[str])
    lines: dict[str, str] | None = None
    error: str = "no manager has answered in time"


class _Run:
    def __init__(self) -> None:
        self.swarms: dict[str, _Swarm] = {}
        self.rolling_out: set[str] = set()
        # The services whose rollouts have failed, and their predecessors.
        self.failed: set[str] = set()


def watch(access: Mapping[str, Any], services: Collection[str]) -> None:
    """Makes the end of this run look at the swarm. It names ``services`` if no manager answers."""
    swarm = shared(_Run).swarms.setdefault(access["swarm_id"], _Swarm(access=access))
    swarm.suspects.update(services)
    run_end.register(end)


@contextmanager
def rolling_out(service: str, giving: Collection[str] = ()) -> Generator[None]:
    """Surrounds a rollout, for which the services ``giving`` may stop. A second Ctrl-C ends the run
    while that may still start its service."""
    shared(_Run).rolling_out.add(service)
    try:
        yield
    except Exception:
        shared(_Run).failed.update([service, *giving])
        raise
    finally:
        shared(_Run).rolling_out.discard(service)


def left_stopped(saved: Saved, stopped: Collection[str]) -> list[str]:
    """Returns a line for a run that ends before it watches anything, if a killed run may have
    ``stopped`` these predecessors, or the services of a network."""
    ids = network_plan.endangered(saved)
    networks = [old for old in network_plan.saved_networks(saved) if old.docker_id in ids]
    names = ", ".join(sorted({*stopped, *network_plan.users(saved, networks)}))
    line = (
        f"An unfinished `up` may have left {names} stopped; `{hint('status')}` shows that, and "
        f"`{hint('up')}` starts them when you have corrected the edit"
    )
    return [line] if names else []


def in_rollout() -> set[str]:
    """Returns the services whose rollouts are running now."""
    return shared(_Run).rolling_out.copy()


def end() -> None:
    """Starts the stopped services of all watched swarms, and prints what has become of them."""
    swarms, deadline = [*shared(_Run).swarms.values()], Deadline(run_end.SECONDS)
    threads = [Thread(target=_settle, args=(swarm, deadline), daemon=True) for swarm in swarms]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(deadline.remaining)
    for swarm in swarms:
        for line in _report(swarm):
            echo(f"warning: {line}")


def _report(swarm: _Swarm) -> Iterator[str]:
    if swarm.lines is not None:
        yield from filter(None, [*swarm.lines.values()])
    elif swarm.suspects:
        yield (
            f"a handover may have left {', '.join(sorted(swarm.suspects))} stopped: {swarm.error}; "
            f"`{hint('status')}` shows that, and `{hint('up')}` starts them"
        )


def _settle(swarm: _Swarm, deadline: Deadline) -> None:
    try:
        with manager_of(swarm.access) as manager:
            specs = predecessors.all_specs(manager)
    except PhoneError as error:
        swarm.error = str(error)
        return
    lines: dict[str, str] = {}
    free: list[Resume] = []
    for action in decide(Snapshot(specs=specs)):
        if not isinstance(action, Resume | StayHandedOver):
            continue
        name, record = action.service, action.record
        obstacle = "" if isinstance(action, Resume) else action.reason
        # As after `--target`, no edit needs a correction if the successor has simply come.
        has_failed = not shared(_Run).failed.isdisjoint([name, *record["successors"]])
        may_be_wrong = has_failed or record["is_final"] or not obstacle
        if in_rollout():
            obstacle = "the run was ended during a rollout"
        if record["was_running"] or why_idle(specs[name], record):
            reason = obstacle or "Pulumi has ended the run first"
            lines[name] = _stays_stopped(name, reason, may_be_wrong=may_be_wrong)
        if isinstance(action, Resume) and not obstacle:
            free.append(action)
    swarm.lines = lines
    has_started = map_all(partial(_start, swarm.access, lines, deadline, specs), free, _AT_ONCE)
    if started := [action.service for action in compress(free, has_started)]:
        _add_waiting(swarm.access, lines, started)


def _start(
    access: Mapping[str, Any],
    lines: dict[str, str],
    deadline: Deadline,
    specs: Mapping[str, ServiceSpec],
    action: Resume,
) -> bool:
    """Returns whether the service gets a task now."""
    name, spec = action.service, specs[action.service]

    def say(line: str) -> None:
        if name in lines:
            lines[name] = line

    try:
        with manager_of(access) as manager:
            # Swarm would start the new task beside one that is still stopping, on the same data.
            while mounts_of(spec) and stopping.has_tasks(manager, name):
                say(_stays_stopped(name, "its old task has not ended yet"))
                if deadline.expired:
                    return False
                clock.sleep(_POLL_SECONDS)
            action.run(manager)
    except PhoneError as error:
        say(_stays_stopped(name, str(error)))
        return False
    if reason := why_idle(spec, action.record):
        say(_stays_stopped(name, reason, may_be_wrong=False))
        return False
    if jobs.schedule_of(spec):
        say("")
        return False
    say(f"{action.words}; `{hint('status')}` shows whether it runs")
    return action.record["was_running"]


def _add_waiting(access: Mapping[str, Any], lines: dict[str, str], started: list[str]) -> None:
    """Corrects the lines of the started services for which Swarm finds no phone."""
    clock.sleep(_SCHEDULING_SECONDS)
    with suppress(PhoneError), manager_of(access) as manager:
        for name in started:
            if reason := progress_of(manager, name).waiting:
                lines[name] = (
                    f"the old {name} cannot start again yet: {reason}; `{hint('status')}` says "
                    "what it needs"
                )


def _stays_stopped(service: str, reason: str, *, may_be_wrong: bool = True) -> str:
    first = "correct the edit or take it back, and " if may_be_wrong else ""
    return f"the old {service} stays stopped: {reason}; {first}run `{hint('up')}`"
