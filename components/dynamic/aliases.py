"""Aliases that come from the state, for resources that cannot inherit a component's aliases."""

from collections.abc import Awaitable, Callable
from typing import cast

import pulumi

from components.project.hook_threads import in_thread
from components.state.records import Saved
from components.state.saved_state import of_type

from . import program_state


def from_state(
    noun: str, name: str, parent: pulumi.Resource | None, find: Callable[[Saved], Awaitable[Saved]]
) -> pulumi.ResourceOptions:
    """Returns options for the dynamic resource ``name`` of the type ``noun``. If the state lacks
    its URN, it takes the place of the one resource that ``find`` returns."""
    read = program_state.reader()
    own_urn = pulumi.create_urn(name, f"pulumi-python:dynamic/cloudlet:{noun}", parent)

    async def alias() -> pulumi.Input[str]:
        saved = await in_thread(read)
        urns = [resource["urn"] for resource in of_type(saved, noun)]
        matches = await find(saved) if urns and await own_urn.future() not in urns else ()
        return matches[0]["urn"] if len(matches) == 1 else own_urn

    # Pulumi unwraps the inner Output, which its types do not say.
    urn = cast("pulumi.Output[str]", pulumi.Output.from_input(alias()))
    return pulumi.ResourceOptions(aliases=[urn])
