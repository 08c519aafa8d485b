"""Removes an application from a lab's config file."""

from collections.abc import Callable
from pathlib import Path

from cloudlet.operations import last_deployed
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program import stack_files
from components.base.errors import CloudletError
from components.compose.image_volumes import volume_for
from components.names.hostnames import owner
from components.project.hints import hint

from . import removed_stacks
from .lab_edit import LabEdit


def remove(stack: PulumiStack, name: str, root: Path, show: Callable[[str], None]) -> None:
    """Removes a stack from the lab config, even if its files are bad or gone. Contacts no phone.

    The stack's secrets and settings stay, because its databases may need them if it is added again.
    """
    edit = LabEdit(stack, root)
    stacks = edit.get("stacks")
    edit.require_stack(name)
    for other in sorted(stacks.keys() - {name}):
        if edit.get("stacks", other).get("buildsFrom") == name:
            raise OperationError(
                f"{other} runs the builds of {name}; first remove stacks.{other}.buildsFrom from "
                f"{stack.file.name}, so that {other} builds its images itself"
            )
    targets = {
        key: edit.get("names", key).get("service", to) for key, to in edit.get("names").items()
    }
    names = [key for key, to in targets.items() if owner(str(to).split("/")[-1], stacks) == name]
    volumes = _volumes(edit, name)
    removed_stacks.keep(edit, name, names)
    edit.remove("names", names)
    edit.remove("stacks", [name])
    edit.save()
    removed = " and ".join([f"the stack {name}", *(f"the name {key}" for key in names)])
    show(f"removed {removed} from {stack.file.name}; `{hint('up')}` stops its services")
    show(volumes)
    secrets = f" and cloudlet:stackSecrets.{name}" if edit.get("stackSecrets", name) else ""
    show(
        f"Its files{secrets} stay, and cloudlet:{removed_stacks.KEY}.{name} has its settings and "
        "names, so it finds its data if you add it again."
    )


def _volumes(edit: LabEdit, name: str) -> str:
    try:
        lab = edit.lab()
        last = last_deployed.of_stack(edit.stack, lab)
        spec = stack_files.load(lab, lab.stacks[name], edit.root, builds=True, last=last)
    except CloudletError:
        return (
            f"Its volumes stay on the phones; `{hint('volumes')}` lists them, and "
            f"`{hint('delete-volume', volume='<volume>')}` deletes one."
        )
    mounts = [mount for service in spec.services.values() for mount in service.mounts]
    sources = {mount.source for mount in mounts if mount.type == "volume" and mount.source}
    for key, service in spec.services.items():
        if deployed := last.services.get(f"{name}_{key}"):
            sources.update(volume_for(name, service, path) for path in deployed.paths)
    names = sorted(sources)
    if not names:
        return "It has no volumes."
    return (
        f"These volumes stay on the phones: {', '.join(names)}. After `{hint('up')}`, "
        f"`{hint('delete-volume', volume=names[0])}` deletes one."
    )
