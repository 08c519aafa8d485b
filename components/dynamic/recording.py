"""Records each run in the lab's record of deployments, from the calls that its providers get.

Pulumi tells nobody how a run has ended, or whether it had a ``--target``. So the entry is first
stored as unfinished. It becomes `deployed` only if the program has noted the engine's success, and
the engine has checked each of the program's resources: it checks none that it leaves out.
The exception is an `up APP` that leaves out no edit (``Limit.is_whole``).
"""

from collections.abc import Callable, Collection, Generator, Iterable, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from threading import Lock
from typing import Any, cast

from components.history import notes, origin, store
from components.history.notes import NoteKind
from components.history.record import Deployment, History, Result, ServiceChange, Source
from components.project import run_log, stack_settings
from components.project.folder import lab_folder
from components.project.ownership import lab_name
from components.pulumi_compat import engine_address
from components.remote.parallel import in_background
from components.remote.ssh import Host
from components.run import shared

from . import lab_lock, run_end

_CHANGES = ("create", "update", "delete")
_MAX_SUBJECT_LENGTH = 100
_Notes = Mapping[NoteKind, Sequence[Any]]


@dataclass(frozen=True, kw_only=True)
class ServiceImage:
    """What the record may say of the service that a resource deploys. ``image`` has no secret."""

    application: str
    name: str
    image: str


class _Recording:
    def __init__(self) -> None:
        self.mutex, self.writing = Lock(), Lock()
        # The phones that store the record, and those that may have it from earlier runs.
        self.hosts: dict[str, Host] = {}
        self.former: Sequence[Host] = ()
        self.keepers: Collection[str] | None = None
        self.entry: Deployment | None = None
        self.known: History | None = None
        self.checked: set[str] = set()
        self.expected: dict[str, set[str]] = {}
        self.removed: set[str] = set()
        self.settled: set[str] = set()
        self.changes: dict[str, ServiceChange] = {}
        self.has_changed = self.has_ended = False
        # The applications with a failed step; an empty name for any other step.
        self.failed: set[str] = set()


def begin(keepers: Collection[str], hosts: Sequence[Host], former: Sequence[Host] = ()) -> None:
    """Records that a run has locked the lab. ``hosts`` are those of the ``keepers`` that accept the
    key already. ``former`` have kept the record until now."""
    run = shared(_Recording)
    with run.mutex:
        run.keepers, run.former = keepers, former
        run.hosts |= {host.name: host for host in hosts}
    if engine_address():
        in_background(_store_beginning)


def expect(application: str, services: Iterable[str]) -> None:
    """Declares all services that an application has in this run's files."""
    run = shared(_Recording)
    with run.mutex:
        run.expected[application] = {*services}


def remove(application: str) -> None:
    """Declares that this run has removed a whole application."""
    run = shared(_Recording)
    with run.mutex:
        run.removed.add(application)


@contextmanager
def step(
    urn: str, method: str, provider: Any, arguments: Sequence[Any]
) -> Generator[Callable[[Any], Any]]:
    """Surrounds a call of a provider. The call's result must pass through the yielded function."""
    run = shared(_Recording)
    sides = [cast("dict[str, Any]", side) for side in arguments if isinstance(side, dict)]
    service: ServiceImage | None = provider.service_in(sides[-1]) if urn else None

    def passed(result: Any) -> Any:
        is_same = method == "diff" and not result.changes
        # A refresh calls `diff`, too.
        if service and urn in run.checked and (is_same or method in ("create", "update")):
            run.settled.add(service.name)
        return result

    if engine_address() and urn and method in ("check", *_CHANGES):
        run_end.register(_store_end)
        with run.mutex:
            _learn_hosts(run, sides[-1].get("managers"))
            if method == "check":
                run.checked.add(urn)
            elif service:
                _add_change(run, method, service, provider.service_in(sides[0]))
        if method in _CHANGES and provider.changes_lab:
            run.has_changed = True
            _store_beginning()
    try:
        yield passed
    except Exception:
        if method in ("check", *_CHANGES):
            run.failed.add(service.application if service else "")
        raise


def _learn_hosts(run: _Recording, managers: object) -> None:
    """Adds the managers that have only now got the key, or all of them if there is no roll call."""
    for manager in cast("list[Any]", managers) if isinstance(managers, list) else ():
        match manager:
            case {"name": str(name), "host_key": str()} if name not in run.hosts:
                has_room = run.keepers is None and len(run.hosts) < lab_lock.MAX_LOCK_HOSTS
                if has_room or name in (run.keepers or ()):
                    run.hosts[name] = Host.from_inputs(manager)
            case _:
                pass


def _add_change(run: _Recording, method: str, new: ServiceImage, old: ServiceImage) -> None:
    # A replacement deletes and creates, in either order.
    change = run.changes.get(new.name, ServiceChange(application=new.application, service=new.name))
    run.changes[new.name] = replace(
        change,
        old=change.old if method == "create" else old.image,
        new=change.new if method == "delete" else new.image,
    )


def _store_beginning() -> None:
    run = shared(_Recording)
    with run.writing:
        if run.entry is None:
            in_background(_store_success)
        if run.known is None and (entry := _prepare(run)):
            store.write([*run.hosts.values()], entry, run.known or History())


def _prepare(run: _Recording) -> Deployment | None:
    """Returns the run's entry; None if no phone can store it yet. The commit is read at the first
    call, because the user may commit while the run goes on."""
    if run.entry is None:
        run.entry = Deployment(
            id=store.new_id(),
            admin=origin.admin(),
            # `destroy` reads no files.
            source=current_source(lab_name()) if run.checked else Source(),
            result=Result.UNFINISHED,
            changed=True,
        )
    if run.known is None and (hosts := [*run.hosts.values()] or run.former):
        former = in_background(lambda: store.read_majority(run.former))
        run.known = History.merged([store.read_majority(hosts), former()])
        run.entry = store.as_newest(run.entry, run.known)
    return None if run.known is None else run.entry


def current_source(lab: str) -> Source:
    """Returns the commit of the lab's folder, with a subject that is short and has no secret."""
    if not (source := origin.commit_of(lab_folder())).commit:
        return source
    subject = "".join(filter(str.isprintable, run_log.redacted(source.subject)))
    return replace(
        source,
        subject=subject[:_MAX_SUBJECT_LENGTH],
        uncommitted=origin.has_edits(stack_settings.file_of(lab_folder(), lab)),
    )


def _store_success() -> None:
    notes.await_success(engine_address())
    _store_end(store.WRITE_TIMEOUT_SECONDS)


def _store_end(seconds: float = run_end.SECONDS) -> None:
    run, noted = shared(_Recording), notes.read(engine_address())
    with run.writing, ExitStack() as ending:
        ending.callback(notes.discard, engine_address())
        # A preview has neither an entry nor notes.
        if run.has_ended or not (run.entry or noted) or not (entry := _prepare(run)):
            return
        with run.mutex:
            entry, run.has_ended = _concluded(entry, run, noted), True
        is_stored = store.write([*run.hosts.values()], entry, run.known or History(), seconds)
        if not is_stored and entry.result is not Result.REMOVED:
            print("warning: no manager has recorded the end of this run", flush=True)


def _concluded(entry: Deployment, run: _Recording, noted: _Notes) -> Deployment:
    files = [ServiceChange(application=name) for name in noted.get(NoteKind.FILES_CHANGED, ())]
    changes = [*(run.changes[name] for name in sorted(run.changes)), *dict.fromkeys(files)]

    def result_of(name: str) -> Result:
        if name in run.failed:
            return Result.FAILED
        if name in noted.get(NoteKind.REFUSED, ()):
            return Result.REFUSED
        if name not in run.expected:
            return Result.REMOVED if name in run.removed else Result.PARTIAL
        if not run.expected[name] <= run.settled:
            return Result.PARTIAL
        is_old = name in noted.get(NoteKind.ROLLED_BACK, ())
        return Result.ROLLED_BACK if is_old else Result.DEPLOYED

    names = {*run.expected, *run.removed, *(change.application for change in changes)}
    return replace(
        entry,
        version=1,
        result=_result(run, noted),
        changed=run.has_changed or bool(files) or NoteKind.PHONE_CHANGED in noted,
        applications={name: result_of(name) for name in sorted(names)},
        changes=tuple(changes),
        held_back=next(iter(noted.get(NoteKind.HELD_BACK, ())), None),
    )


def _result(run: _Recording, noted: _Notes) -> Result:
    if run.failed:
        return Result.FAILED
    if not run.checked:
        return Result.REMOVED
    if NoteKind.SUCCEEDED not in noted:
        return Result.REFUSED if NoteKind.REFUSED in noted else Result.FAILED
    if noted.get(NoteKind.UNDELETED) or not run.checked.issuperset(noted[NoteKind.SUCCEEDED]):
        return Result.PARTIAL
    return Result.ROLLED_BACK if noted.get(NoteKind.ROLLED_BACK) else Result.DEPLOYED
