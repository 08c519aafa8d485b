"""The base class of providers that install packages and a system service on one phone."""

from collections.abc import Callable, Iterable
from typing import Any, ClassVar, NotRequired, TypedDict

from pulumi.dynamic import CreateResult, ReadResult, UpdateResult

from components.dynamic import Provider, echo, echo_once, repair_hint
from components.dynamic.props import DRIFT, UNSETTLED, HostProps
from components.project.hints import hint
from components.remote.scripts import run_script
from components.remote.ssh import (
    COMMAND_TIMEOUT_SECONDS,
    Host,
    PhoneError,
    UnreachableError,
    connect,
)

# All phones download their packages at the same time, over one wifi.
INSTALL_TIMEOUT_SECONDS = 3600.0
# These outputs mark an incomplete installation, so each provider must list them in `updates`.
INCOMPLETE = (DRIFT, UNSETTLED)
_SHOWN_FAULTS = 3


class InstalledProps(TypedDict):
    """The properties that all installer resources have."""

    phone: HostProps
    drift: NotRequired[str]


class Installer(Provider):
    """A provider that installs software on a phone by running ``script`` with the argument
    ``serve`` (install), ``state`` (check) or ``remove``. If the phone is unreachable, it prints a
    message instead of failing, and the next preview shows the change again."""

    script: ClassVar[str]
    installs: ClassVar[str]
    removes_with_arguments: ClassVar[bool] = False
    """Whether ``remove`` needs the arguments that :meth:`call` gives the script."""
    remains: ClassVar[str] = ""
    """The words after a phone's name that say what it keeps if ``remove`` fails."""
    digest_input: ClassVar[str] = "script"
    identified_by = "phone"

    def call(self, action: str, props: Any, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        return run(props, self.script, action, seconds=seconds)

    def digest(self) -> str | None:
        """Returns this release's ``digest_input``, if ``state`` can check no other release."""
        return None

    def reasons(self, olds: Any, news: Any) -> Iterable[str]:
        yield from super().reasons(olds, news)
        if DRIFT in olds:
            yield f"{olds[DRIFT]}; {repair_hint()}"
        elif UNSETTLED in olds:
            yield f"{olds['phone']['name']}: gets {self.installs} again"

    def read(self, id_: str, props: Any) -> ReadResult:
        # The next `up` replaces what a different release has installed.
        is_checked = self.digest() in (None, props.get(self.digest_input))
        return read(id_, props, lambda: self.call("state", props) if is_checked else "")

    def create(self, props: Any) -> CreateResult:
        outs = dict(props) if self._serve(props) else {**props, "script": ""}
        return CreateResult(props["phone"]["name"], outs)

    def update(self, _id: str, _olds: Any, _news: Any) -> UpdateResult:
        return UpdateResult(dict(_news if self._serve(_news) else _olds))

    def _serve(self, props: Any) -> bool:
        try:
            self.call("serve", props, INSTALL_TIMEOUT_SECONDS)
        except UnreachableError as error:
            echo_once(f"{error} It gets {self.installs} at the next `{hint('up')}`.")
            return False
        return True

    def delete(self, _id: str, _props: Any) -> None:
        try:
            if self.removes_with_arguments:
                self.call("remove", _props)
            else:
                uninstall(_props, self.script)
        except PhoneError as error:
            # A phone that is off must not block its removal.
            echo_once(str(error))
            if self.remains:
                echo(f"{_props['phone']['name']} {self.remains}")


def read(id_: str, props: Any, faults: Callable[[], str]) -> ReadResult:
    """Refreshes a resource that installs software on a phone: records as drift the problems that
    the function ``faults`` returns. If the phone is unreachable, ``props`` is returned as it is."""
    try:
        wrong = faults().strip().splitlines()
    except PhoneError as error:
        echo_once(str(error))
        return ReadResult(id_, dict(props))
    known = {key: value for key, value in props.items() if key != DRIFT}
    if len(wrong) > _SHOWN_FAULTS + 1:
        wrong[_SHOWN_FAULTS:] = [f"and {len(wrong) - _SHOWN_FAULTS} more faults"]
    drift = {DRIFT: f"{props['phone']['name']}: {', '.join(wrong)}"} if wrong else {}
    return ReadResult(id_, known | drift)


def run(props: InstalledProps, script: str, *arguments: str, **options: Any) -> str:
    """Runs a script on the phone that ``props`` names, and returns its stdout."""
    with connect(Host.from_inputs(props["phone"])) as session:
        return run_script(session, script, *arguments, **options)


def uninstall(props: InstalledProps, script: str) -> None:
    """Runs ``script`` on the phone with the argument ``remove``, and prints its output."""
    for line in run(props, script, "remove").splitlines():
        echo(f"{props['phone']['name']}: {line}")
