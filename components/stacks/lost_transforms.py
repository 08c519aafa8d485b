"""Reports a Pulumi transform that changes a ``docker.Service`` of a stack.

That resource only creates an idle service, and the rollout then replaces its whole spec. Pulumi
ignores changes of its inputs, so only a later transform can see what the user's have done.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, cast

import pulumi
from pulumi.output import Unknown
from pulumi.runtime.rpc import is_rpc_secret

from components.pulumi_compat import add_last_transform, has_user_transforms
from components.run import shared

_TYPE = "docker:index/service:Service"


class _Watched:
    def __init__(self) -> None:
        self.inputs: dict[str, Mapping[str, Any]] = {}
        self.transformed: set[pulumi.Resource] = set()

    async def compare(self, args: pulumi.ResourceTransformArgs) -> None:
        if args.type_ != _TYPE or args.name not in self.inputs:
            return
        given, transformed = await _known(self.inputs[args.name]), await _known(args.props)
        if changed := [*_differences(given, transformed)]:
            pulumi.warn(
                f"{given['name']}: a transform changes {', '.join(changed)} of the docker.Service "
                f"{args.name}, but the running service gets its spec from the compose files alone. "
                "Make that change in a second compose file, or in Stack's transform_service"
            )


def record_transforms(stack: pulumi.Resource, opts: pulumi.ResourceOptions | None) -> None:
    """Records whether a stack has transforms. Pulumi registers them only after ``depends_on``."""
    if opts and opts.transforms:
        shared(_Watched).transformed.add(stack)


def is_transformed(stack: pulumi.Resource | None) -> bool:
    """Returns whether a user's transform may read or change the stack's resources."""
    return stack is not None and (
        stack in shared(_Watched).transformed or has_user_transforms(stack)
    )


def watched(
    name: str, make: Callable[[], dict[str, Any]], parent: pulumi.Resource
) -> dict[str, Any]:
    """Makes the inputs for the ``docker.Service`` ``name``, and warns if they get changed."""
    services = shared(_Watched)
    # Twice, because a transformation may change its inputs in place.
    services.inputs[name], inputs = make(), make()

    async def when_watched() -> str:
        # By then, the transforms of all parents are registered.
        await parent.urn.future()
        # Otherwise each resource of each program would cost one more call.
        if is_transformed(parent):
            add_last_transform(services.compare)
        return inputs["name"]

    return {**inputs, "name": pulumi.Output.from_input(when_watched())}


async def _known(value: Any) -> Any:
    """Returns inputs as plain data without unknown values. Keys get the engine's spelling."""
    if isinstance(value, pulumi.Output):
        return await _known(await cast("pulumi.Output[Any]", value).future())
    if is_rpc_secret(value):
        return await _known(value["value"])
    if isinstance(value, list):
        return [await _known(child) for child in cast("list[Any]", value)]
    if isinstance(value, Unknown):
        return None
    if not isinstance(value, str | int | float | None):
        entries = cast("Mapping[str, Any]", value if isinstance(value, Mapping) else vars(value))
        return {_camel_case(key): await _known(child) for key, child in entries.items()}
    return value


def _camel_case(key: str) -> str:
    first, *others = key.split("_")
    return first + "".join(map(str.title, others))


def _differences(given: Any, transformed: Any, path: str = "") -> Iterator[str]:
    if isinstance(given, dict) and isinstance(transformed, dict):
        one, other = cast("dict[str, Any]", given), cast("dict[str, Any]", transformed)
        for key in sorted({*one, *other}):
            yield from _differences(one.get(key), other.get(key), f"{path}.{key}")
    elif given != transformed:
        yield path.removeprefix(".")
