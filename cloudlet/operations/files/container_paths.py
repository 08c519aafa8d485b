"""Explains an argument of `cp` that has a container's path, as for ``docker cp``."""

from collections.abc import Generator, Iterable
from contextlib import contextmanager
from pathlib import PurePosixPath

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.services import running
from components.compose.folders.data_folders import is_release
from components.remote.swarm_objects import MountSpec, ServiceSpec
from components.services.specs.disk_marks import mounts_of
from components.storage.files.entries import Tree, shown

from .arguments import CopyRequest


class NoSuchPathError(OperationError):
    """The volume lacks the file or folder to download."""


@contextmanager
def explained(
    lab: DeployedLab, request: CopyRequest, kind: type[OperationError]
) -> Generator[None]:
    """Adds the right argument to an error of this ``kind``, if the request names a service, or a
    missing path below the volume's mount point."""
    try:
        yield
    except kind as error:
        try:
            _, swarm = running.ask_manager(lab.managers)
        except OperationError:
            raise error from None
        specs = (service["Spec"] for service in swarm.service_objects)
        if meant := _in_volume(request, specs, is_missing=isinstance(error, NoSuchPathError)):
            raise OperationError(
                f"{error}\n`cp` takes a volume and a path from its top; write {meant}"
            ) from None
        raise


def check_upload(request: CopyRequest, specs: Iterable[ServiceSpec], present: Tree) -> str:
    """Raises OperationError if the target begins with the volume's mount point, and so would make a
    folder such as /data/data. If the volume has that folder, returns a note instead."""
    path = PurePosixPath("/", request.path)
    for spec in specs if request.is_absolute else ():
        own = (mount for mount in mounts_of(spec) if mount.get("Source") == request.volume)
        for mount in (mount for mount in own if path.is_relative_to(mount["Target"])):
            point = PurePosixPath(mount["Target"])
            if _path_in(mount, path) == path:
                continue
            said = (
                f"{spec['Name']} has {request.volume} at {point}, and `cp` takes a path from the "
                "volume's top"
            )
            if str(point.relative_to("/")) in present:
                return f"note: {said}, so the files go into the volume's own folder {point}"
            literal = f"{request.volume}:.{path}{'/' * request.into_folder}"
            raise OperationError(
                f"{said}; write {shown(_argument(request, _volume_at(spec, path) or mount))}\n"
                f"To make a folder {point} inside the volume, write {shown(literal)}"
            )
    return ""


def _in_volume(request: CopyRequest, specs: Iterable[ServiceSpec], *, is_missing: bool) -> str:
    path = PurePosixPath("/", request.path)
    for spec in specs:
        mount = _volume_at(spec, path)
        if mount and request.volume == (mount.get("Source") if is_missing else spec["Name"]):
            return _argument(request, mount)
    return ""


def _argument(request: CopyRequest, mount: MountSpec) -> str:
    """Returns the argument for the request's path, taken as a container's path in this mount."""
    inner = _path_in(mount, PurePosixPath("/", request.path))
    # Without its slash, a missing folder would become the name of the uploaded file.
    slash = "/" if request.is_upload and request.into_folder and inner.name else ""
    return f"{mount.get('Source')}:{inner}{slash}"


def _path_in(mount: MountSpec, path: PurePosixPath) -> PurePosixPath:
    top = mount.get("VolumeOptions", {}).get("Subpath", "")
    return PurePosixPath("/", top, path.relative_to(mount["Target"]))


def _volume_at(spec: ServiceSpec, path: PurePosixPath) -> MountSpec | None:
    """Returns the mount that the service sees at ``path``, if `cp` can write to it."""
    above = [mount for mount in mounts_of(spec) if path.is_relative_to(mount["Target"])]
    if not above:
        return None
    mount = max(above, key=lambda mount: len(mount["Target"]))
    source = mount.get("Source", "")
    return mount if mount["Type"] == "volume" and source and not is_release(source) else None
