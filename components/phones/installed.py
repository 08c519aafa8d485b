"""What the resources share whose script installs packages and a service on one phone."""

from collections.abc import Callable
from typing import Any, NotRequired, TypedDict

from pulumi.dynamic import ReadResult

from components.dynamic import echo, echo_once
from components.dynamic.props import HostProps
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, connect

# All phones download their packages at the same time, over one wifi.
INSTALL_SECONDS = 3600.0
# The output with a sentence about a problem that a refresh found.
DRIFT = "amiss"


class InstalledProps(TypedDict):
    """The properties that all these resources have."""

    phone: HostProps
    amiss: NotRequired[str]


def run(props: InstalledProps, script: str, *arguments: str, **options: Any) -> str:
    """As :func:`run_script`, on the resource's phone."""
    with connect(Host.from_inputs(props["phone"])) as session:
        return run_script(session, script, *arguments, **options)


def read(id_: str, props: InstalledProps, problem: Callable[[], str]) -> ReadResult:
    """Records what ``problem`` returns. For a phone that is off, the state stays as it is."""
    try:
        wrong = problem().strip()
    except PhoneError as error:
        echo_once(str(error))
        return ReadResult(id_, dict(props))
    known = {key: value for key, value in props.items() if key != DRIFT}
    return ReadResult(id_, {**known, **({DRIFT: f"{id_}: {wrong}"} if wrong else {})})


def uninstall(props: InstalledProps, script: str) -> None:
    """Prints a failure and goes on, because a phone that is off must not block its removal."""
    try:
        for line in run(props, script, "remove").splitlines():
            echo(f"{props['phone']['name']}: {line}")
    except PhoneError as error:
        echo_once(str(error))
