import re
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import click

from cloudlet import lifecycle, project
from cloudlet.cli import app_argument, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import dial_file
from components.project.folder import PROJECT_FILE, lab_folder
from components.project.hints import hint, option_hint
from components.project.own_program import forget_form, is_own_program
from components.project.selection import DEFAULT_STACK


@dataclass(frozen=True, kw_only=True)
class _Request:
    """The command's arguments."""

    file: str
    volumes: str
    phone: str
    at: str
    show: bool
    images: bool
    yes: bool
    stack: str


def _give_argument(context: click.Context, option: click.Parameter, words: tuple[str, ...]) -> None:
    name = option.opts[0].lstrip("-")
    if not words:
        return
    if name == "file" and (len(words) > 1 or not all(words)):
        raise click.UsageError("FILE is empty, or given twice; name one file, or leave it out")
    value = "".join(words) if name == "file" else words
    context.default_map = {**(context.default_map or {}), name: value}


# An option in the place of an argument. With those, make passes its variables by name.
_by_name = partial(
    click.option, multiple=True, is_eager=True, expose_value=False, callback=_give_argument
)


@command(Section.DATA)
@click.argument("file", default="", type=click.Path(readable=False))
@app_argument.argument
@_by_name(
    "--file", "named_file", type=click.Path(readable=False), help="FILE, even with a stack's name."
)
@_by_name("--app", "named_app", help="APP, even if a file has that name.")
@options.volumes
@options.phone_option("Use this phone's copy.")
@click.option("--at", default="", help="Use the last backup up to 2026-12-01T08:00, or 12h ago.")
@click.option("--list", "show", is_flag=True, help="Only print the scheduled backups.")
@click.option("--images", is_flag=True, help="Also restore the image versions recorded in FILE.")
@click.option("--keep", is_flag=True, help="Keep the volumes' data, although a backup is newer.")
@options.yes
@options.stack
def run(  # noqa: PLR0913  one for each option
    *,
    file: str,
    app: tuple[str, ...],
    volumes: str,
    phone: str,
    at: str,
    show: bool,
    images: bool,
    keep: bool,
    yes: bool,
    stack: str,
) -> None:
    """Restore a backup file, or scheduled backups of volumes.

    APP restores only that stack's volumes: from FILE, or else from their scheduled backups.

    Without FILE, --volumes names the stacks or volumes to restore from their scheduled backups, or
    replaced data that cloudlet kept, such as notes_data.moved-20261201-080000. The current data is
    kept in the same way. A name such as notes_dir-data.files-20261201-080000 restores the files
    that `up` replaced in a folder's volume.
    """
    options.refuse_empty("at", "volumes", "phone")
    if app or volumes:
        options.refuse_empty("file")
    named = click.get_current_context().default_map or {}
    if named.get("file", file) != file or named.get("app", app) != app:
        raise OperationError("write FILE and APP once, either as arguments or as options")
    if not (volumes or named) and _names_stack(file):
        file, app = "", (file, *app)
    volumes = app_argument.volumes(app, volumes)
    request = _Request(
        file=file,
        volumes=volumes,
        phone=phone,
        at=at,
        show=show,
        images=images,
        yes=yes,
        stack=stack,
    )
    if keep:
        _keep_present_data(request)
    elif _names_set_aside_copy(file) and not Path(file).exists():
        raise OperationError(
            f"{file} is a set-aside copy, not the file of a backup; write "
            f"`{hint('restore', volumes=file)}`"
        )
    elif _names_set_aside_copy(volumes):
        _from_set_aside_copy(request)
    elif file:
        _refuse_options_of_scheduled_backups(request)
        _from_file(Path(file), stack, volumes, images=images, yes=yes)
    else:
        _from_scheduled_backups(request)


def _names_stack(word: str) -> bool:
    """Returns whether the first argument is APP."""
    return not Path(word).is_file() and re.fullmatch(r"[\w-]+", word) is not None


def _keep_present_data(request: _Request) -> None:
    from cloudlet.operations.backup import scheduled_restore

    volumes, phone = request.volumes, request.phone
    if not volumes or any((request.file, request.at, request.show, request.images)):
        raise OperationError(
            f"{option_hint('keep')} needs volumes, and at most a phone; write "
            f"`{hint('restore', volumes=volumes or '…', phone=phone, keep=True)}`"
        )
    lab = prepare.lab(request.stack, phone=phone)
    scheduled_restore.keep(lab, volumes, phone, echo, yes=request.yes)


def _names_set_aside_copy(text: str) -> bool:
    from cloudlet.operations.volumes import set_aside_files
    from components.storage.volumes.scan_model import MOVED

    return MOVED in text or set_aside_files.is_name(text)


def _from_set_aside_copy(request: _Request) -> None:
    from cloudlet.operations.backup import put_back
    from cloudlet.operations.files import unpacking
    from components.storage.volumes.scan_model import MOVED

    if any((request.file, request.at, request.show, request.images)):
        raise OperationError(
            "a set-aside copy needs no file and no other option; write "
            f"`{hint('restore', volumes=request.volumes)}`"
        )
    lab = prepare.lab(request.stack, phone=request.phone)
    is_whole_volume = MOVED in request.volumes
    if is_whole_volume:
        put_back.put_back(lab, request.volumes, request.phone, echo, yes=request.yes)
    else:
        unpacking.put_back(lab, request.volumes, request.phone, echo, yes=request.yes)


def _from_scheduled_backups(request: _Request) -> None:
    from cloudlet.operations.backup import scheduled_restore

    volumes, phone = request.volumes, request.phone
    if request.images:
        raise OperationError(
            f"{option_hint('images')} needs a backup file, because a scheduled backup does "
            "not know its images"
        )
    if request.at:
        # Validates --at first, so that an unreachable lab does not hide the mistake.
        scheduled_restore.parse_at(request.at, datetime.now(UTC))
    if not volumes and not request.show:
        raise OperationError(
            f"name the file of a backup, as in `{hint('restore', file='backups/<file>')}`; or name "
            f"volumes with scheduled backups, as in `{hint('restore', volumes='go_coffee')}`"
        )
    lab = prepare.lab(request.stack, phone=phone)
    if request.show:
        scheduled_restore.show(lab, volumes, phone, echo)
    else:
        scheduled_restore.restore(lab, volumes, phone, echo, yes=request.yes, at=request.at)


def _refuse_options_of_scheduled_backups(request: _Request) -> None:
    if request.at:
        option = option_hint("at", request.at)
    elif request.phone:
        option = option_hint("phone", request.phone)
    elif request.show:
        option = option_hint("list")
    else:
        return
    raise OperationError(
        f"{option} is for scheduled backups, but a file has only one backup; leave out one of "
        "the two"
    )


def _from_file(file: Path, stack: str, volumes: str, *, images: bool, yes: bool) -> None:
    from cloudlet.operations.backup import restore
    from cloudlet.operations.configuration import use

    root = lab_folder()
    is_blank = not (root / PROJECT_FILE).exists() and project.is_empty(root, but=file)
    if not is_blank:
        prepare.folder()
    opened = restore.open_backup(file)
    # On a new computer, no lab is selected yet.
    is_default = stack == DEFAULT_STACK and not options.names_lab()
    selects = is_default and not PulumiStack.named(opened.backup.stack).file.exists()
    if selects:
        stack = options.enter_lab(opened.backup.stack)
    restore.restore_folder(PulumiStack.named(stack), opened, echo, yes=yes, wanted=volumes)
    if is_blank:
        # This file marks the restored project as cloudlet's, and a backup may lack it.
        dial_file.update(root)
    forget_form()
    if images and is_own_program():
        raise OperationError(
            f"{option_hint('images')} needs a lock file, which only deploy() reads; leave it out, "
            "and write the backup's images into the Stack's files"
        )
    if is_blank and not is_own_program():
        project.write_missing(root)
    if selects and stack in use.labs():
        echo(use.select(stack))
    chosen = prepare.stack(stack, check=False)
    deploy = partial(lifecycle.deploy, stack) if images else None
    restore.restore(chosen, opened, echo, yes=yes, wanted=volumes, with_images=deploy)
