"""Runs a script that prepares a phone, and runs it again when the script or its values change.

Unlike a command (:mod:`.commands`), a step records its change for the lab's other admins. The state
has only the script's digest.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.dynamic import Provider
from components.dynamic.props import HostProps
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import checked
from components.remote.ssh import Host

# A phone may have to download Docker over a slow wifi.
STEP_SECONDS = 3600.0


@dataclass(frozen=True, kw_only=True)
class Script:
    """The file ``name`` of ``scripts/``. Its ``variables`` are plain in the state, so they must
    have no secret. It gets the text of each of ``programs`` in a variable, such as WATCHDOG."""

    name: str
    arguments: Sequence[str] = ()
    variables: Mapping[str, str] = field(default_factory=dict[str, str])
    programs: Sequence[str] = ()

    def text(self) -> str:
        texts = {name.upper(): shell.program(f"{name}.sh") for name in self.programs}
        # Pulumi does not keep the order of a map.
        return shell.script(self.name, texts | dict(sorted(self.variables.items())))

    def digest(self) -> str:
        return shell.digest(self.text())


class _Inputs(TypedDict):
    phone: HostProps
    script: dict[str, Any]  # the fields of Script
    digest: str


class StepProvider(Provider):
    """Adds the output ``stdout``."""

    updates = ("phone", "script", "digest")

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult(props["phone"]["name"], _run(props))

    def update(self, _id: str, _olds: _Inputs, _news: _Inputs) -> UpdateResult:
        return UpdateResult(_run(_news))


class Step(Resource, module="cloudlet", name="Step"):
    """Runs ``script`` as root. Deleting a step changes nothing on the phone."""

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


def _run(props: _Inputs) -> dict[str, Any]:
    script = Script(**props["script"])
    with connect(Host.from_inputs(props["phone"])) as session:
        line = shell.command(*script.arguments, root=True)
        return {**props, "stdout": checked(session, session.run(line, script.text(), STEP_SECONDS))}
