"""Describes what `up --renew` empties in whole stacks, for its confirmation prompt. Does no I/O."""

from collections.abc import Iterable, Sequence
from typing import Any, cast

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import option_hint
from components.state.saved_state import SavedResource, of_type, plain
from components.volumes.renewal import anonymous_volumes


def describe(stacks: Sequence[str], decrypted: Iterable[SavedResource]) -> str:
    """Returns the question, with each anonymous volume of the stacks' deployed services."""
    inputs = (rollout["inputs"] for rollout in of_type(decrypted, "Rollout"))
    specs = (_unwrapped(given["spec"]) for given in inputs if "spec" in given)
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


def _unwrapped(value: Any) -> Any:
    """Removes Pulumi's wrappers of secrets, which any part of a spec may have."""
    value = plain(value)
    if isinstance(value, dict):
        return {key: _unwrapped(item) for key, item in cast("dict[str, Any]", value).items()}
    if isinstance(value, list):
        return [_unwrapped(item) for item in cast("list[Any]", value)]
    return value
