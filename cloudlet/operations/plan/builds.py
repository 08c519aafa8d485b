"""Names the build that a service would get, and its changed files. Does no I/O."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cloudlet.pulumi_run.events import section
from components.compose import build_names
from components.compose.build_names import BuildName
from components.compose.image_references import tag_of
from components.images.builds import file_list
from components.project.plan_data import PLANNED_TAG
from components.services.specs.spec_changes import NOT_KNOWN_YET

from .events import PreviewStep, Props
from .model import ValueChange


def named(change: ValueChange, rollout: PreviewStep, builds: Sequence[PreviewStep]) -> ValueChange:
    """Puts the name of a coming build into the change of a service's image."""
    build = _build_of(rollout, builds)
    is_coming = (change.key, change.new) == ("image", NOT_KNOWN_YET)
    if not is_coming or build is None or PLANNED_TAG not in build.new:
        return change
    planned = build.new[PLANNED_TAG]
    source = section(build.new, "source").get("repository")
    holders = [other for other in builds if other.inputs["repository"] == source]
    # Files that were built before keep their name.
    tags = (tag for holder in (build, *holders) for tag in _tags(holder.outputs))
    known = build_names.tag_with(BuildName.of_tag(planned).hash, tags)
    if source and not known:
        return change
    name = BuildName.of_tag(known or planned)
    return replace(change, new=name.exact if str(name) == change.old else str(name))


def changed_files(rollout: PreviewStep, builds: Sequence[PreviewStep]) -> Iterator[str]:
    """Yields a remark on the files in which a service's new build differs from its present one.
    That one is not the last build if the service has rolled back."""
    old, new = _image(rollout.old), _image(rollout.new)
    if (build := _build_of(rollout, builds)) is None or "built" not in rollout.old:
        return
    after = _files(build, new) if "@sha256:" in new else build.new.get("files", "")
    if names := file_list.changes(_files(build, old), after):
        yield f"changed files: {names}"


def _build_of(rollout: PreviewStep, builds: Sequence[PreviewStep]) -> PreviewStep | None:
    service = rollout.new.get("service")
    return next((build for build in builds if service in build.new.get("users", ())), None)


def _tags(outputs: Props) -> list[str]:
    return [outputs["tag"], *outputs["earlier"]] if outputs.get("tag") else []


def _image(rollout: Props) -> str:
    return str(section(rollout, "spec", "TaskTemplate", "ContainerSpec").get("Image", ""))


def _files(build: PreviewStep, image: str) -> str:
    """Returns the file list of an image that the build's old state has."""
    tag = tag_of(image)
    # In a comparison with a commit, no build has a tag.
    if tag == (build.outputs.get("tag") or tag):
        return build.outputs.get("files") or build.old.get("files", "")
    return section(build.outputs, "earlier_files").get(tag, "")
