"""Lists the swarm's objects, and removes the strays among them."""

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager

from components.remote.engine_api import Engine
from components.remote.parallel import map_all
from components.run import shared
from components.services import leftovers
from components.storage.unfinished.decision import StopEarlyStart

from .objects import KINDS, Found
from .verdict import Verdict

Echo = Callable[[str], None]
Connect = Callable[[], AbstractContextManager[Engine]]


class _Postponed:
    """In the providers' process, the ``strays`` that services still used when the run began, and
    the services of the files."""

    def __init__(self) -> None:
        self.strays: set[str] = set()
        self.services: set[str] = set()


def list_objects(manager: Engine) -> list[Found]:
    """Returns all services, networks, secrets and configs of the swarm."""
    return [
        Found.parse(kind, item)
        for kind in KINDS
        for item in manager.get(f"/{kind}")
        # The others are the phone's own networks.
        if item.get("Scope", "swarm") == "swarm"
    ]


def begin(connect: Connect, verdict: Verdict, echo: Echo) -> Verdict:
    """Stops the unfinished services, and removes the strays that no service uses. Returns what is
    left. Raises PhoneError."""

    def end_service(service: Found) -> None:
        with connect() as manager:
            if service in verdict.unfinished:
                action = StopEarlyStart(service.name)
                echo(action.words)
                action.run(manager)
            else:
                _remove(manager, entry(service), echo)

    services = [stray for stray in verdict.strays if stray.kind == "services"]
    map_all(end_service, [*services, *verdict.unfinished])
    verdict = verdict.without([service.id for service in services])
    with connect() as manager:
        return verdict.without(remove_unused(manager, map(entry, verdict.strays), echo))


def entry(stray: Found) -> str:
    """Returns a stray as KIND/ID/NAME, which a resource's input can have."""
    return f"{stray.kind}/{stray.id}/{stray.name}"


def remove_unused(manager: Engine, entries: Iterable[str], echo: Echo) -> list[str]:
    """Removes each of these strays that no service uses. Returns their ids."""
    return [one.split("/")[1] for one in entries if _remove(manager, one, echo)]


def postpone(entries: Iterable[str], services: Iterable[str]) -> None:
    """Hands strays to :func:`remove_postponed`, because Pulumi deletes a removed service after the
    program's end. ``services`` are those that stay."""
    shared(_Postponed).strays.update(entries)
    shared(_Postponed).services.update(services)


def keep(docker_id: str) -> None:
    """Takes back a postponed stray: it is gone, or a stack that is declared late has adopted it."""
    strays = shared(_Postponed).strays
    strays.difference_update([one for one in sorted(strays) if one.split("/")[1] == docker_id])


def remove_postponed(manager: Engine, deleted: str, echo: Echo) -> None:
    """Removes the postponed strays whose last user was the ``deleted`` service."""
    postponed = shared(_Postponed)
    # A service that stays is replaced in the middle of a run, while others may still roll back.
    if deleted not in postponed.services:
        remove_unused(manager, sorted(postponed.strays), echo)


def _remove(manager: Engine, stray: str, echo: Echo) -> bool:
    kind, docker_id, name = stray.split("/", 2)
    listed = (Found.parse(kind, item) for item in manager.get(f"/{kind}"))
    if all(found.id != docker_id for found in listed):
        return True
    if is_removed := leftovers.delete_if_unused(manager, kind, docker_id):
        noun = kind.removesuffix("s")
        echo(f"removed the {noun} {name}: an earlier run has left it, and no file has it")
    return is_removed
