"""Aliases that come from the state, for resources that cannot inherit a component's aliases."""

from collections.abc import Awaitable, Callable
from typing import cast

import pulumi

from components.base.hook_threads import in_thread
from components.state.records import Record, Records, Saved

from . import program_state

Find = Callable[[Saved], Awaitable[Records]]


def from_state(
    kind: type[Record], name: str, parent: pulumi.Resource | None, find: Find
) -> pulumi.ResourceOptions:
    """Returns options for the resource ``name``, whose record is a ``kind``. If the state lacks
    its URN, it takes the place of the one resource that ``find`` returns."""
    read = program_state.reader()
    own_urn = pulumi.create_urn(name, kind.TYPES[0], parent)

    async def alias() -> pulumi.Input[str]:
        saved = await in_thread(read)
        urns = [record.urn for record in kind.all(saved)]
        matches = await find(saved) if urns and await own_urn.future() not in urns else ()
        return matches[0].urn if len(matches) == 1 else own_urn

    # Pulumi unwraps the inner Output, which its types do not say.
    urn = cast("pulumi.Output[str]", pulumi.Output.from_input(alias()))
    return pulumi.ResourceOptions(aliases=[urn])
