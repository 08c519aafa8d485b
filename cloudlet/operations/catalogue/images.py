"""Checks that a template's images exist, fit the phones' CPUs and are current."""

import platform
import re
from collections.abc import Callable, Mapping
from pathlib import Path

from cloudlet.operations import prompts
from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError
from components import config
from components.compose import StackSpec
from components.compose.image_references import familiar, tag_of, untagged
from components.compose.report import one_line
from components.images import architecture, lab_images
from components.images.versions import released_together, tag_versions
from components.project.hints import DEFAULT_STACK, hint, option_hint
from components.project.layout import current_layout

_USUAL_PHONE = "aarch64"


class TemplateImages:
    """Checks one stack's images in their registries. ``processors`` has each phone's CPU
    architecture, which is known only after `up`."""

    def __init__(self, spec: StackSpec, lab: config.LabConfig, processors: Mapping[str, str]):
        self._stack, self._lab, self._processors = spec.name, lab, processors
        # Simulated phones log in with a generated key.
        self._is_simulated = (
            lab.name == DEFAULT_STACK
            and current_layout().generated in lab.ssh.private_key_file.parents
        )
        # The simulator's mirror may be stopped, and has only the tags of its stand-in images.
        self._mirror = None if self._is_simulated else lab.engine.registry_mirror
        # An image name that contains a secret must not be sent to a registry.
        wanted = sorted(
            {
                familiar(image)
                for image in lab_images.pulled_images({spec.name: spec})
                if "@" not in image and not any(secret in image for secret in lab.secret_values)
            }
        )
        self._written = {service.image for service in spec.services.values()}
        self._groups = [
            sorted({familiar(spec.services[key].image) for key in group})
            for group in released_together.groups(spec)
        ]
        self._builds = image_tags.query_all(image_tags.resolve, wanted, lab, self._mirror)

    def warnings(self) -> list[str]:
        """Returns warnings about the stack's images. Raises OperationError if an image does not
        exist, or supports the CPU architecture of none of the phones."""
        answers = self._builds.values()
        if missing := [
            answer for answer in answers if isinstance(answer, image_tags.MissingImageError)
        ]:
            remedy = f"{self._stack} cannot start without it; nothing was added"
            raise OperationError("\n".join([*(one_line(str(error)) for error in missing), remedy]))
        lines: list[str] = []
        for image, build in self._builds.items():
            if isinstance(build, OperationError):
                lines.append(f"cloudlet cannot check now whether the phones can run {build}")
            elif lacking := self._lacking(build.platforms):
                line = (
                    f"image {image} exists for {', '.join(build.platforms)} only, not for "
                    f"{', '.join(lacking)}"
                )
                if len(lacking) == len(self._processors) == len(self._lab.phones):
                    raise OperationError(f"{line}; choose a different application")
                lines.append(f"{line}; keep it off such phones with deploy.placement.constraints")
        return lines

    def offer_newer(self, file: Path | None, show: Callable[[str], None], *, yes: bool) -> None:
        """Prints newer versions of the stack's images, and writes those that the user accepts into
        the compose ``file``. ``file`` is None if the stack may have data already, because it then
        needs the backup and rollback of the command `update`."""
        versioned = [
            image
            for image, build in self._builds.items()
            if not isinstance(build, OperationError) and tag_versions.has_version(tag_of(image))
        ]
        choices = image_tags.query_all(image_tags.newer, versioned, self._lab, self._mirror)
        newest = {
            image: f"{untagged(image)}:{choice.tag}"
            for image, choice in choices.items()
            if not isinstance(choice, OperationError)
        }
        alone = ([image] for image in newest if not any(image in group for group in self._groups))
        for group in sorted([*alone, *self._groups]):
            if tags := self._agreed_tags(
                {image: newest.get(image, image) for image in group}, show
            ):
                self._offer(tags, file, show, yes=yes)
        for image, choice in choices.items():
            if isinstance(choice, OperationError):
                show(one_line(f"warning: cloudlet cannot look for a newer version of {choice}"))
            elif choice.next_series:
                show(
                    one_line(
                        f"{image} is followed by the series of {choice.next_series}, which may "
                        "need different settings"
                    )
                )

    def _agreed_tags(
        self, newest: Mapping[str, str], show: Callable[[str], None]
    ) -> dict[str, str]:
        """Returns the new tags of images that are released together."""
        source = image_tags.LabReleases(self._lab, self._mirror)
        agreed = released_together.agree({image: image for image in newest}, newest, source)
        for image in (image for image in newest if agreed[image] != newest[image]):
            show(one_line(released_together.why_waiting(newest[image], newest.keys() - {image})))
        return {
            image: tag_of(reference) for image, reference in agreed.items() if reference != image
        }

    def _offer(
        self, tags: Mapping[str, str], file: Path | None, show: Callable[[str], None], *, yes: bool
    ) -> None:
        """Writes all the ``tags`` into the compose file, or none."""
        later = f"after `{hint('up')}`, `{hint('update', app=self._stack)}` installs it"
        line = one_line("; ".join(f"{key} has a newer version, {tag}" for key, tag in tags.items()))
        changed = file.read_bytes().decode() if file else ""
        for image, tag in tags.items():
            changed = self._with_tag(changed, image, tag)
        if not file or not changed:
            show(f"{line}; {later}")
        elif not all(self._keeps_platforms(image, tag) for image, tag in tags.items()):
            show(f"{line}, but cloudlet finds no build of it for each phone")
        elif yes or prompts.agrees(f"{line}. Use it?"):
            file.write_text(changed, encoding="utf-8", newline="")
            show(f"{line}; {file.name} now has it")
        else:
            show(f"{line}; {later}. With {option_hint('yes')}, a new stack gets it now")

    def _with_tag(self, text: str, image: str, tag: str) -> str:
        """Returns the compose file's text with ``image`` retagged; empty if the file has no literal
        ``image:`` line for it, as when the image comes from a variable."""
        changed = text
        for written in self._written:
            if familiar(written) == image:
                pattern = rf"""(\bimage:\s+["']?){re.escape(written)}(?![\w.@-])"""
                new = f"{untagged(written)}:{tag}"
                changed = re.sub(pattern, lambda match, new=new: match[1] + new, changed)
        return "" if changed == text else changed

    def _keeps_platforms(self, image: str, tag: str) -> bool:
        """Checks that the new tag drops no architecture of the phones, such as 32-bit ARM."""
        old = self._builds[image]
        newer = f"{untagged(image)}:{tag}"
        new = image_tags.query_all(image_tags.resolve, [newer], self._lab, self._mirror)[newer]
        if isinstance(new, OperationError) or isinstance(old, OperationError):
            return False
        return {*self._lacking(new.platforms)} <= {*self._lacking(old.platforms)}

    def _lacking(self, platforms: tuple[str, ...]) -> list[str]:
        likely = {"most phones": _USUAL_PHONE}
        if self._is_simulated:
            likely = {"the simulated phones": platform.machine()}
        return [
            f"{phone} ({processor})"
            for phone, processor in (self._processors or likely).items()
            if platforms and not any(architecture.may_run(processor, build) for build in platforms)
        ]
