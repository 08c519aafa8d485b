"""Decides which services get a named volume for their image's ``VOLUME`` paths, and when.

A new or edited service gets one, because it starts anyway; an unchanged `up` queries only a
registry that has not answered yet. A running service under ``file:`` whose image was never read
gets one at once, and restarts for it. So does one that could get none before.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from components.compose import ComposeError, Service, StackSpec, image_volumes
from components.compose.folders.filler import mark_of
from components.compose.model import UNKNOWN_DEFINITION, ImageVolumes
from components.compose.report import one_line
from components.images.builds import build_context
from components.images.builds.dockerfile_syntax import VariableTooLongError
from components.images.versions import image_lock
from components.remote.parallel import REGISTRY_LIMIT, map_all
from components.services.specs.fingerprints import content_name, spec_digest
from components.state.volumes import DockerfileReader, Reading, choose_reading

from .last_deployment import NOTHING, LastDeployment

# For a service that gets no such volumes. It counts as unread as soon as it may get them.
_NONE = ImageVolumes(definition="none")
Lookup = Callable[[str], list[str] | None]


@dataclass(frozen=True, kw_only=True)
class ImageMounts:
    """``query`` and ``cached`` return an image's paths, or ``None`` if they are unknown. Only
    ``query`` may ask a registry, and does so with ``asks_registries``. A preview has
    ``query_unread``, which asks for running services whose images were never read, so that the plan
    names their restarts."""

    last: LastDeployment = NOTHING
    query: Lookup = lambda _: None
    cached: Lookup = lambda _: None
    asks_registries: bool = False
    query_unread: Lookup | None = None

    def add(self, spec: StackSpec, lock: image_lock.Lock, folder: Path) -> StackSpec:
        """Returns the stack with the volumes. ``folder`` has its first compose file."""
        helpers = {data_folder.plain_volume for data_folder in spec.data_folders}
        services = {
            key: image_volumes.without_anonymous(spec.name, service)
            for key, service in spec.services.items()
            if image_volumes.keeps_image_volumes(service) and f"{spec.name}_{key}" not in helpers
        }
        warnings: list[str] = []
        choose = partial(self._choose, spec, lock, folder, warnings.append)
        volumes_by_service = dict(
            zip(services, map_all(choose, services.values(), REGISTRY_LIMIT), strict=True)
        )
        named = ", ".join(
            f"{path} of {key} is {image_volumes.volume_for(spec.name, services[key], path)}"
            for key, volumes in volumes_by_service.items()
            for path in volumes.paths
        )
        note = one_line(f"stacks.{spec.name}: folders that an image declares as VOLUME: {named}")
        for key, volumes in volumes_by_service.items():
            mounted = image_volumes.with_volumes(spec.name, services[key], volumes.paths)
            services[key] = image_volumes.with_slots(spec.name, mounted)
        return replace(
            spec,
            services={**spec.services, **services},
            image_volumes={
                key: _NONE for key, service in spec.services.items() if service.as_compose
            }
            | volumes_by_service,
            notes=(*spec.notes, note) if named else spec.notes,
            warnings=(*spec.warnings, *sorted(warnings)),
        )

    def _is_unread(self, name: str, service: Service) -> bool:
        """Returns whether a running service gets its volumes without an edit. Host routing may have
        made a single replica global: a volume would change its mode, which deletes the tasks with
        their data."""
        last = self.last.services.get(name)
        is_single = service.mode != "global" and service.replicas <= 1
        if last is None or (name in self.last.global_services and is_single):
            return False
        return last.definition == (_NONE.definition if service.as_compose else "")

    def _choose(
        self,
        spec: StackSpec,
        lock: image_lock.Lock,
        folder: Path,
        warn: Callable[[str], None],
        service: Service,
    ) -> ImageVolumes:
        last = self.last.services.get(f"{spec.name}_{service.name}")
        read_with = partial(_read, spec, service, lock, folder)
        (image, added_paths, now), is_same_image = choose_reading(service, last, read_with)
        is_unread = self._is_unread(f"{spec.name}_{service.name}", service)
        if last and last.definition in ("", _NONE.definition, now.definition) and not is_unread:
            # A failed `up` may have moved the data, without recording the service's new mount.
            name = partial(image_volumes.volume_for, spec.name, service)
            known = image_volumes.uncovered(service, [*added_paths, *(self.cached(image) or ())])
            paths = [*last.paths, *(path for path in known if name(path) in self.last.volumes)]
        else:
            query = self.query_unread if is_unread and self.query_unread else self.query
            # The service keeps its digest, so an edit that leaves the image needs no request.
            declared = self.cached(image) if image and is_same_image and not is_unread else None
            if declared is None:
                declared = query(image) if image else []
            paths = [*added_paths, *(declared or ())]
            if declared is None:
                now = replace(now, definition=UNKNOWN_DEFINITION)
            else:
                now = replace(now, declared=tuple(paths))
            if declared is None and is_unread and self.query_unread:
                warn(
                    f"stacks.{spec.name}: services.{service.name}: its registry does not answer; "
                    "if `up` finds a VOLUME without a mount in its image, the service restarts once"
                )
            # The tag may have moved, while the service keeps its digest.
            if last and (declared is None or is_same_image):
                paths += last.paths
            elif declared is None and self.asks_registries:
                # After `down`, or with a lost state, a phone may have data for these paths.
                warn(
                    f"stacks.{spec.name}: services.{service.name}: this computer cannot read the "
                    "image from its registry, so its VOLUME paths get no named volume, and `up` "
                    "fails if the phone finds one without a mount. To keep their data, or get it "
                    "back, list each path under volumes"
                )
        return replace(now, paths=tuple(image_volumes.uncovered(service, paths)))


def _read(
    spec: StackSpec, service: Service, lock: image_lock.Lock, folder: Path, reader: DockerfileReader
) -> Reading:
    image, added_paths = _origin(service, lock, folder, reader)
    return Reading(image, added_paths, _hashes(spec, service, image, added_paths))


def _hashes(spec: StackSpec, service: Service, image: str, added_paths: list[str]) -> ImageVolumes:
    """Returns the service's record without paths. ``image`` and ``added_paths`` are its
    :func:`_origin`."""
    contents = [spec.configs[config.source] for config in service.configs]
    contents += [spec.secrets[secret.source] for secret in service.secrets]
    return ImageVolumes(
        image=mark_of(service.name, " ".join([image, *added_paths]).encode()),
        definition=spec_digest(
            replace(service, image=image), [*map(content_name, contents), *added_paths]
        ),
    )


def _origin(
    service: Service, lock: image_lock.Lock, folder: Path, read: DockerfileReader
) -> tuple[str, list[str]]:
    """Returns the image to look up, if any, and the paths that the service's Dockerfile adds."""
    if (build := service.build) is None:
        return image_lock.reference(lock, service.image), []
    # The check of the build context reports this error.
    with suppress(OSError, RuntimeError, ValueError):
        file = folder / Path(build.context).expanduser() / build.dockerfile
        if file.is_file():
            try:
                return read(build_context.read_text(file, "replace"), build.target, build.args)
            except VariableTooLongError as error:
                raise ComposeError((f"{file}: {error}",)) from None
    return "", []
