"""A resource that runs a setup script on a phone, and reruns it when the script changes.

Unlike a ``remote.Command`` (:mod:`.commands`), it records on the managers that the lab has changed,
which other admins' runs check. The Pulumi state has only the script's digest.
"""

import hashlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from components.dynamic import Provider, changed_keys, echo_once, repair_hint
from components.dynamic.props import DRIFT
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import checked
from components.remote.ssh import Host, UnreachableError

from . import installed, postponed
from .survey import cached_survey

# A phone may have to download Docker over a slow wifi.
STEP_TIMEOUT_SECONDS = 3600.0
# No service depends on these programs.
_MAY_COME_LATER = ("limit_charging", "check_packages")


@dataclass(frozen=True, kw_only=True)
class Script:
    """The script ``scripts/<name>`` with its inputs. ``variables`` are unencrypted in Pulumi's
    state, so they must not be secret. ``programs`` names background scripts to install; the text of
    each is passed in a shell variable, such as WATCHDOG."""

    name: str
    arguments: Sequence[str] = ()
    variables: Mapping[str, str] = frozendict()
    programs: Sequence[str] = ()

    def text(self) -> str:
        texts = {name.upper(): shell.program(f"{name}.sh") for name in self.programs}
        # Pulumi does not keep the order of a map.
        return shell.script(self.name, texts | dict(sorted(self.variables.items())))

    def digest(self) -> str:
        return shell.digest(self.text())


class _Inputs(installed.InstalledProps):
    script: dict[str, Any]  # the fields of Script
    digest: str


class StepProvider(Provider):
    """Runs a setup script on a phone. A refresh checks that the daemons it installed still run."""

    updates = ("phone", "script", "digest", DRIFT)

    def reasons(self, olds: Any, news: Any) -> Iterable[str]:
        yield from super().reasons(olds, news)
        if DRIFT in olds:
            yield f"{olds[DRIFT]}; {repair_hint()}"

    def read(self, id_: str, props: _Inputs) -> ReadResult:
        # No message here, because the survey has already printed that the phone is off.
        seen = cached_survey(Host.from_inputs(props["phone"]))
        if seen is None:
            return ReadResult(id_, dict(props))
        # Without root this step would fail, and the Condition that restores root depends on it.
        return installed.read(id_, props, lambda: _faults(props) if seen.root else "")

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult(props["phone"]["name"], _run(props))

    def update(self, _id: str, _olds: _Inputs, _news: _Inputs) -> UpdateResult:
        try:
            return UpdateResult(_run(_news))
        except UnreachableError as error:
            if not _may_wait(_olds, _news, changed_keys(_olds, _news, self.updates)):
                raise
            echo_once(postponed.message(error))
            return UpdateResult(dict(_olds))


class Step(Resource, module="cloudlet", name="Step"):
    """A setup step: runs ``script`` on a phone as root. Deleting it changes nothing there."""

    stdout: pulumi.Output[str]

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        script: Script,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {"phone": phone, "script": asdict(script), "digest": script.digest()}
        super().__init__(StepProvider(), name, {**inputs, "stdout": None}, opts)


def _may_wait(olds: _Inputs, news: _Inputs, changed: Collection[str]) -> bool:
    """Returns whether a phone that is off can get the change later: newer scripts, and the programs
    whose default comes with the release."""
    return {*changed} <= {"digest", "script"} and (
        _without_new_defaults(olds["script"]) == _without_new_defaults(news["script"])
    )


def _without_new_defaults(script: Mapping[str, Any]) -> object:
    return (
        script.get("arguments", [])[1:],
        [name for name in script.get("programs", ()) if name not in _MAY_COME_LATER],
        {name: value for name, value in script.get("variables", {}).items() if value},
    )


def _run(props: _Inputs) -> dict[str, Any]:
    script = Script(**props["script"])
    with connect(Host.from_inputs(props["phone"])) as session:
        line = shell.command(*script.arguments, root=True)
        return {
            **props,
            "stdout": checked(session, session.run(line, script.text(), STEP_TIMEOUT_SECONDS)),
        }


def _faults(props: _Inputs) -> str:
    """Returns a line for each problem with the background programs that a setup script installed.
    Returns nothing if another cloudlet release ran the script, because `up` reruns it anyway."""
    script = Script(**props["script"])
    try:
        if not script.programs or script.digest() != props["digest"]:
            return ""
    except FileNotFoundError:
        return ""
    return installed.run(props, "programs_state.sh", *map(_with_checksum, script.programs))


def _with_checksum(program: str) -> str:
    text = shell.program(f"{program}.sh") + "\n"
    return f"{program.replace('_', '-')}={hashlib.sha256(text.encode()).hexdigest()}"
