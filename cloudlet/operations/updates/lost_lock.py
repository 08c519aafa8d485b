"""Stops `up` if a lost lock file would bring an old version back onto newer data."""

from collections.abc import Mapping

from cloudlet.operations import labs, recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose import StackSpec
from components.images import tag_versions
from components.images.image_lock import Locked
from components.project.hints import hint


def check(stack: PulumiStack, file: str) -> None:
    """``file`` is the lock file that the lab's file names, and that is missing.

    Raises:
        OperationError: a service runs a newer version than its compose file names.
    """
    running = recorded.read(stack).versions
    if running and (lines := downgrades(lock.stacks_of(labs.configured(stack)), running)):
        raise OperationError(
            f"lock: {file} is missing, so an older version would start on the data of a newer one:"
            f"{''.join(lines)}\nBring the file back, or write the versions that run into the "
            f"compose files. If you want the older versions, run `{hint('lock')}` first"
        )


def downgrades(specs: Mapping[str, StackSpec], running: Mapping[str, Locked]) -> list[str]:
    """A line for each service that would get an older version. Pure."""
    return [
        f"\n- {name} runs {running[name].image}, but its compose file names {service.image}"
        for spec in specs.values()
        for key, service in spec.services.items()
        if (name := f"{spec.name}_{key}") in running
        if tag_versions.is_newer(running[name].image, service.image)
    ]
