"""Copies a file or folder into or out of a volume, skipping files that are unchanged."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import in_place, open_updates
from cloudlet.operations.volumes.delete import NoSuchVolumeError
from components.base.relative_paths import parents
from components.compose.folders.data_folders import is_release
from components.project.folder import lab_folder
from components.project.hints import hint
from components.remote.ssh import connect
from components.storage.folders import kept_files
from components.storage.folders.receipts import Receipts
from components.storage.volumes import on_phones
from components.storage.volumes.replacing import VolumeReplacement

from . import on_computer, place
from .arguments import CopyRequest
from .container_paths import NoSuchPathError, explained
from .downloading import Download
from .uploading import Upload


def copy_files(
    lab: DeployedLab, request: CopyRequest, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Runs `cp`. Raises OperationError or PhoneError; no file is left half written."""
    if request.is_upload:
        # An error about a phone or a volume would hide a mistyped source.
        with on_computer.reporting_errors(request.local):
            on_computer.resolved(request.local).stat()
    elif request.volume.endswith(kept_files.SUFFIX):
        request, phone = only_kept(Receipts(lab_folder(), lab.stack.name), request, phone)
    with explained(lab, request, NoSuchVolumeError):
        location = place.find(lab, request, phone)
    if request.is_upload:
        _upload(lab, request, location, echo, yes=yes)
        return
    with explained(lab, request, NoSuchPathError), connect(location.host) as session:
        download = Download(session=session, request=request, echo=echo, yes=yes)
        if location.copy.users and not is_release(request.volume):
            download.run_in_use()
        else:
            download.run(request.volume)


def _upload(
    lab: DeployedLab,
    request: CopyRequest,
    location: place.CopyTarget,
    echo: Callable[[str], None],
    *,
    yes: bool,
) -> None:
    # Without a manager, `cp` works all the same.
    if location.user is not None:
        open_updates.end(lab, [request.volume], echo, insists=False)

    def replace_volume(size: int, stage: Callable[[], None]) -> None:
        stack = on_phones.stack_of(location.host, request.volume)
        target = VolumeReplacement(
            volume=request.volume, stack=stack, host=location.host, size=size
        )
        in_place.replace_contents(lab, [target], stage, echo, stops_first=True, yes=yes)

    with connect(location.host) as session:
        Upload(
            session=session,
            request=request,
            target=location,
            while_stopped=partial(in_place.change_files, lab, request.volume, location.host, echo),
            replace_volume=replace_volume,
            echo=echo,
            yes=yes,
        ).run()
    receipts, source = Receipts(lab_folder(), lab.stack.name), on_computer.resolved(request.local)
    # The copy has succeeded. At worst, `up` repeats its warning.
    with suppress(OSError):
        receipts.note_upload(request.volume, location.copy.phone, source, request.path)


def only_kept(receipts: Receipts, request: CopyRequest, phone: str) -> tuple[CopyRequest, str]:
    """Turns a download of ``VOLUME.kept`` into one of the files that the last `up` has named, and
    returns it with their phone. A volume that really has such a name stays as it is."""
    volume = request.volume.removesuffix(kept_files.SUFFIX)
    if not (phones := receipts.phones(volume)):
        return request, phone
    for holder in (holder for holder in phones if not phone or holder in ("", phone)):
        if kept := receipts.of_volume(volume, holder).kept:
            paths = frozenset(step for path in kept for step in ("", path, *parents(path)))
            return replace(request, volume=volume, only=paths), phone or holder
    raise OperationError(f"the last `{hint('up')}` on this computer kept no file in {volume}")
