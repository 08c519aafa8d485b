"""Describes what `up --renew` empties in whole stacks, for its confirmation prompt. Does no I/O."""

from collections.abc import Sequence

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import option_hint
from components.state.records import Saved
from components.state.stacks import DeployedService
from components.storage.volumes.renewal import anonymous_volumes


def describe(stacks: Sequence[str], decrypted: Saved) -> str:
    """Returns the question, with each anonymous volume of the stacks' deployed services."""
    specs = (service.spec for service in DeployedService.all(decrypted) if service.spec)
    volumes = sorted(
        f"- {volume}, which is {path} of {spec['Name']}"
        for spec in specs
        if spec.get("Labels", {}).get(NAMESPACE_LABEL) in stacks
        for volume, path in anonymous_volumes(spec).items()
    )
    headline = (
        f"This empties every anonymous volume of {', '.join(stacks)}, even one with a database"
    )
    advice = (
        "The old files are set aside. To renew only one service, write "
        f"{option_hint('renew', f'{stacks[0]}_<service>')}."
    )
    return "\n".join([headline + (":" if volumes else "."), *volumes, advice])
