"""Warns where ``docker compose`` would treat a file differently than ``docker stack deploy``."""

from collections.abc import Iterator, Mapping, Sequence

from components.compose.model import StackSpec
from components.compose.report import Report, use_compose
from components.compose.system_paths import is_system
from components.compose.translation.disk import Disk
from components.compose.translation.dotenv import parse_env
from components.compose.usual_files import usual_files

from .unused import references


def unread_files(
    stack: str, texts: Mapping[str, str], variables: Mapping[str, str], disk: Disk
) -> Iterator[str]:
    """Warns of an override file or ``.env`` that only ``docker compose`` would read. ``texts`` has
    the stack's compose files by path."""
    try:
        usual = usual_files(lambda name: disk.look(name) is not None)
        if len(usual) > 1 and usual[0] in texts and usual[1] not in texts:
            yield (
                f"stacks.{stack}: cloudlet does not read {disk.shown(usual[1])}; add it to "
                f"files:, or {use_compose()}"
            )
        content = disk.read(".env").decode("utf-8-sig", "replace")
    except OSError:
        return
    report = Report(source=disk.shown(".env"))
    offered = parse_env(content, variables, report, {}).keys() - variables.keys()
    if missed := sorted(offered & references("\n".join(texts.values()))):
        yield (
            f"stacks.{stack}: cloudlet does not take {', '.join(missed)} from "
            f"{disk.shown('.env')}, so the compose file's defaults count; {use_compose()}"
        )


def unmade_folders(spec: StackSpec) -> Sequence[str]:
    """Warns of writable bind mounts whose folder may not exist on the phone that Swarm picks."""
    return [
        f"stacks.{spec.name}: services.{service.name}: Swarm does not make {mount.source} on a "
        f"phone, so the service starts only where it exists; make the folder, or {use_compose()} "
        "to get a new, empty volume"
        for service in spec.services.values()
        if service.mode == "replicated" and not service.placement.constraints
        for mount in service.mounts
        if mount.type == "bind" and not mount.read_only and not is_system(mount.source)
    ]
