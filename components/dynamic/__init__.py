"""The base class of cloudlet's dynamic providers, which run in Pulumi's provider process.

Every lab's Pulumi state names subclasses and their modules. Never rename the class; if the module
moves, correct its row in :mod:`components.state.names`.
"""

import functools
import sys
from collections.abc import Callable, Collection, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager, suppress
from threading import Lock
from typing import TYPE_CHECKING, Any, ClassVar, Literal

import pulumi
from pulumi.dynamic import CheckResult, ConfigureRequest, DiffResult, ResourceProvider
from pulumi.output import UNKNOWN

from components import pulumi_compat
from components.base.errors import CloudletError
from components.project import ownership, run_log, run_options
from components.project.hints import hint
from components.remote import pace
from components.remote.ssh import PhoneError
from components.run import shared
from components.state import migration, saved_state
from components.state.records import Records, Saved
from components.state.swarms import lineages

from . import lab_lock, outdated_state, plan_words, recording, targeting
from .props import PREVIEW

# A cache lifetime that is longer than any run.
RUN_SECONDS = 24 * 3600.0

pulumi_compat.serve_more_calls_at_once()


class _State(dict[str, Any]):
    """Unpickles as a plain dict. The SDK's ``serialize_provider`` wraps the pickling of dicts once
    more at each call, which would exceed the recursion limit after about 950 resources."""

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (sorted(self.items()),)


class Provider(ResourceProvider):
    """A dynamic provider whose diff compares named inputs, and never the pickled provider code.

    The attributes ``updates`` and ``replaces`` name the inputs whose change updates or replaces the
    resource. A change of another input, such as an SSH port, is applied with the next update.
    """

    # A pickled provider has only the names of its class and organization. For each step with a new
    # secret, Pulumi encrypts the state's other secrets again, and keeps all results in memory:
    # https://github.com/pulumi/pulumi/blob/v3.259.0/sdk/go/common/resource/config/crypt.go#L372
    serialize_as_secret_always = False

    updates: ClassVar[Sequence[str]] = ()
    replaces: ClassVar[Sequence[str]] = ()
    # False for a resource that only checks.
    changes_lab: ClassVar[bool] = True
    # Whether a replacement deletes the old resource before it creates the new one.
    deletes_first: ClassVar[bool] = True
    # If so, a replaced resource is not deleted while its successor has the same id.
    delete_undoes_create: ClassVar[bool] = True
    # Why `--replace` is refused: the words after "because it".
    irreplaceable: ClassVar[str] = ""
    # A resource is not deleted while the program has another one with the same phone, or id.
    identified_by: ClassVar[Literal["phone", "id", ""]] = ""

    def __init_subclass__(cls) -> None:
        for name in ("check", "diff", "create", "read", "update", "delete"):
            method = getattr(cls, name)
            if name in vars(cls) or method is vars(Provider).get(name):
                setattr(cls, name, _wrap_method(targeting.guarded(method)))

    if TYPE_CHECKING:
        # Any, so that a subclass may take its own TypedDicts (:mod:`.props`).
        def create(self, props: Any) -> Any: ...
        def read(self, id_: str, props: Any) -> Any: ...
        def update(self, _id: str, _olds: Any, _news: Any) -> Any: ...
        def delete(self, _id: str, _props: Any) -> None: ...

    def __getstate__(self) -> dict[str, Any] | None:
        # Pulumi tells only the program the organization, so it travels in the pickled provider.
        name = pulumi.get_organization()
        is_named = name and name != saved_state.NO_ORGANIZATION
        return _State(vars(self) | ({"organization": name} if is_named else {})) or None

    def configure(self, req: ConfigureRequest) -> None:
        if organization := vars(self).get("organization"):
            shared(targeting.Organization).name = organization
        if urn := getattr(pulumi_compat.current_call()[1], "urn", ""):
            project, lab = targeting.lab_of(urn)
            ownership.work_for(project, lab, lambda: lineages(targeting.state_of(urn)))
            run_log.start_in_pulumi(lab, pulumi_compat.whole_configuration(req))

    def check(self, _olds: Any, news: Any) -> CheckResult:
        return CheckResult(news, [])

    def diff(self, _id: str, _olds: Any, _news: Any) -> DiffResult:
        changed = changed_keys(_olds, _news, [*self.updates, *self.replaces])
        replaces = [key for key in changed if key in self.replaces]
        if changed:
            for line in self.reasons(_olds, _news):
                echo_once(line)
        return DiffResult(bool(changed), replaces, delete_before_replace=self.deletes_first)

    def predecessors(self, _olds: Any, _news: Any, _state: Callable[[], Saved], /) -> Records:
        """Returns the state's resources for the object that this one is about to take. If there is
        one, ``check`` asks for an alias. A component's first children implement this."""
        return ()

    def service_in(self, _props: Any, /) -> recording.ServiceImage | None:
        """Returns the service that a resource with these properties deploys, if it deploys one."""
        return None

    def hand_over(self, _successor: Any, /) -> None:
        """Takes the place of ``delete`` if a resource with these outputs keeps the object."""

    def diff_without(self, inputs: Collection[str]) -> DiffResult:
        """Takes the place of ``diff`` if ``--target`` deletes the source of these ``inputs``."""
        return DiffResult(True, [key for key in self.replaces if key in inputs])

    def reasons(self, olds: Any, news: Any) -> Iterable[str]:
        """Yields preview lines with the inputs' old and new values; Pulumi shows only names."""
        if words := ", ".join(plan_words.connection_changes(olds.get("phone"), news.get("phone"))):
            yield f"{olds['phone']['name']}: {words}"


class _BeforeFailure(set[Callable[[], None]]):
    """What must end before a provider reports an error."""


def before_failure(wait: Callable[[], None]) -> None:
    """Delays each provider's failure in this run until ``wait`` returns. After a failure, Pulumi
    starts no operation, not even the one that would restart a stopped service."""
    shared(_BeforeFailure).add(wait)


def _wrap_method(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps a provider method to log the call, convert older releases' properties, and report
    errors without a traceback. Before a create, update or delete, the wrapper records on the
    managers that this run changes the lab. From then on, the run waits for a phone that stalls.
    """

    @functools.wraps(method)
    def call(*arguments: Any, **named: Any) -> Any:
        served, request = pulumi_compat.current_call()
        urn = getattr(request, "urn", "")
        name = urn.rpartition("::")[2]
        try:
            with run_log.span(name, f"{type(arguments[0]).__name__}.{method.__name__}"):
                if method.__name__ == "delete" and urn:
                    outdated_state.before_delete(functools.partial(targeting.state_of, urn))
                if method.__name__ in ("create", "update", "delete"):
                    pace.allow_stalls()
                    if arguments[0].changes_lab:
                        lab_lock.stamp()
                provider, *values = map(migration.properties, arguments)
                with recording.step(urn, method.__name__, provider, values) as passed:
                    return passed(method(provider, *values, **named))
        except Exception as error:
            for wait in [*shared(_BeforeFailure)]:
                wait()
            details = str(error)
            if isinstance(error, CloudletError):
                run_log.failure_in_pulumi(name, error)
            else:
                details = f"{type(error).__name__}: {error}\n{run_log.crash(name, error)}"
            if served is not None:
                pulumi_compat.set_error_text(served, run_log.hide_encoded(details))
            raise

    return call


def changed_keys(
    olds: Mapping[str, Any], news: Mapping[str, Any], keys: Sequence[str]
) -> list[str]:
    """Returns those ``keys`` whose old and new values differ. Pulumi's 3.0 for 3 is no change."""
    return [key for key in keys if olds.get(key) != news.get(key)]


def for_saved_plan(inputs: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the result of a ``check``, in which the input ``PREVIEW`` is unknown instead of true.
    `pulumi up --plan` refuses each known input that differs from the preview's."""
    return {**inputs, PREVIEW: UNKNOWN} if inputs.get(PREVIEW) else dict(inputs)


def repair_hint() -> str:
    """Returns the end of a message about drift: "repairing it now", or the advice to run `up`."""
    return (
        "repairing it now"
        if run_options.current().command == "up"
        else f"`{hint('up')}` repairs it"
    )


def echo(message: str) -> None:
    """Prints a line for the user; Pulumi shows what a provider prints."""
    # A plugin outlives a killed engine, and must not fail a step for lack of a reader.
    with suppress(BrokenPipeError):
        # One write for text and line end, because other threads print, too.
        sys.stdout.write(f"{message}\n")
        sys.stdout.flush()


def show(message: str) -> None:
    """Prints a progress line. Pulumi does not repeat it under *Diagnostics*."""
    if not pulumi_compat.log_progress(message):
        echo(message)


class _PrintedLines:
    def __init__(self) -> None:
        self.lines: set[str] = set()
        self.mutex = Lock()


def echo_once(message: str) -> None:
    """Prints a line like :func:`echo`, unless this run has already printed the same line."""
    printed = shared(_PrintedLines)
    with printed.mutex:
        if message not in printed.lines:
            printed.lines.add(message)
            echo(message)


@contextmanager
def reporting_phone_errors() -> Generator[None]:
    """Suppresses a PhoneError, and prints it with :func:`echo_once`."""
    try:
        yield
    except PhoneError as error:
        echo_once(str(error))
