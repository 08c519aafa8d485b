"""Finds the services and tasks that the user means by a name. Does no I/O."""

from collections.abc import Mapping

from cloudlet.operations.errors import OperationError
from cloudlet.operations.recorded import RecordedState
from components.compose.spelling import nearest
from components.project.hints import hint

from .running import SwarmService, SwarmSnapshot, Task


def services(name: str, running: SwarmSnapshot, recorded: RecordedState) -> list[SwarmService]:
    """Returns the service with this name, or all services of the stack with this name.

    The name in the compose file is enough, such as ``web``, if only one stack has it.

    Raises:
        OperationError: there is no such service, or the name fits several.
    """
    exact = [service for service in running.services if service.name == name]
    if matches := exact or [service for service in running.services if service.stack == name]:
        return matches
    # A missing service counts, or `restart web` would restart the web of a different stack.
    stacks = {**recorded.stacks, **{service.name: service.stack for service in running.services}}
    meant = sorted(full for full, stack in stacks.items() if full == f"{stack}_{name}")
    if len(meant) > 1:
        raise OperationError(f"several stacks have a service {name}; write {' or '.join(meant)}")
    if matches := [service for service in running.services if service.name in meant]:
        return matches
    if meant or name in stacks or name in stacks.values():
        raise OperationError(f"{name} is missing in the swarm; `{hint('refresh up')}` recreates it")
    raise OperationError(f"the swarm has no service {name!r}; {_advice(name, stacks)}")


def service(name: str, running: SwarmSnapshot, recorded: RecordedState) -> SwarmService:
    """Returns one service, like :func:`services`, but refuses a stack with several services."""
    matches = services(name, running, recorded)
    if len(matches) > 1:
        # In many compose files, the main service has the name of its application.
        namesakes = [match for match in matches if match.name == f"{name}_{name}"]
        if not namesakes:
            names = ", ".join(match.name for match in matches)
            raise OperationError(f"{name} is a stack; write one of its services: {names}")
        return namesakes[0]
    return matches[0]


def task(
    chosen: SwarmService,
    running: SwarmSnapshot,
    hosts: Mapping[str, object],
    phone: str = "",
    index: int = 0,
) -> Task:
    """Returns a task of the service with a container on one of ``hosts``; on ``phone``, and the
    replica with the number ``index``, if given.

    If no such task is healthy yet, it returns one that is starting, so that users can debug it.

    Raises:
        OperationError: there is no such task.
    """
    alive = [
        task
        for state in ("running", "starting")
        for task in running.of(chosen.name)
        if task.state == state and task.container and running.phone_of(task) in hosts
    ]
    if not alive:
        refuse_stopped(chosen)
        refuse_completed(chosen)
        if chosen.is_done:
            raise OperationError(f"{chosen.name} has completed, so it has no running task")
        raise OperationError(f"{chosen.name} has no running task; `{hint('status')}` says why")
    there = [task for task in alive if phone in ("", running.phone_of(task))]
    if not there:
        phones = ", ".join(dict.fromkeys(map(running.phone_of, alive)))
        raise OperationError(f"{chosen.name} has no task on {phone!r}; it runs on {phones}")
    if not index:
        return there[0]
    # The tasks of a global service have no number.
    numbered = {task.slot or place: task for place, task in reversed([*enumerate(there, 1)])}
    if index not in numbered:
        known = ", ".join(map(str, sorted(numbered)))
        raise OperationError(f"{chosen.name} has no running replica {index}; write one of {known}")
    return numbered[index]


def refuse_stopped(chosen: SwarmService) -> None:
    """Raises OperationError if the owner has stopped the service's stack."""
    if chosen.is_stopped:
        start = hint("start", app=chosen.stack)
        raise OperationError(f"{chosen.stack} is stopped; `{start}` starts it")


def refuse_completed(chosen: SwarmService) -> None:
    """Raises OperationError if `up` has scaled the service to 0 because it has completed."""
    if chosen.is_kept_ended:
        raise OperationError(
            f"{chosen.name} has completed, and does not run again until you change it"
        )


def _advice(name: str, stacks: Mapping[str, str]) -> str:
    new = f"A new service needs `{hint('up')}` first"
    # With the stack's name in both, any two of its services would seem alike.
    owners = (stack for stack in stacks.values() if stack and name.startswith(f"{stack}_"))
    if stack := max(owners, key=len, default=""):
        keys = sorted(full.removeprefix(f"{stack}_") for full in stacks if stacks[full] == stack)
        if near := nearest(name.removeprefix(f"{stack}_"), keys):
            return f"did you mean {stack}_{near}?"
        return f"{stack} has {', '.join(f'{stack}_{key}' for key in keys)}. {new}"
    spellings = {full.removeprefix(f"{stack}_"): full for full, stack in stacks.items()}
    spellings |= {known: known for known in (*stacks, *stacks.values()) if known}
    if near := nearest(name, spellings):
        return f"did you mean {spellings[near]}?"
    known = ", ".join(sorted(stacks)) or "none"
    return f"it has {known}. {new}"
