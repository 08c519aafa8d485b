"""Lists, for `up`'s summary, the plugins and images that cloudlet replaced with its own."""

from collections.abc import Iterable
from textwrap import wrap

from cloudlet.toolchain import ensure
from components.project import offline
from components.project.hints import hint
from components.project.layout import Layout
from components.project.selection import is_simulated
lazy from cloudlet.simulator import registry
lazy from cloudlet.simulator.images.catalogue import IMAGES, GoImage

_WIDTH = 80


def summary(layout: Layout, stack: str) -> list[str]:
    """Lists the Pulumi plugins and images that did not download, so cloudlet uses its own."""
    up = f"`{hint('up', stack=stack)}`"
    up += f" without {offline.VARIABLE}" if offline.is_on() else ""
    lines: list[str] = []
    if plugins := ensure.stand_ins(layout):
        lines += _listed("Plugins that could not be downloaded", plugins)
        lines += [
            f"    To retry: `rm -f {layout.no_internet.relative_to(layout.root)}`, then {up}."
        ]
    if is_simulated(stack):
        lines += _replaced_images(stack, up)
    return ["", "Stand-ins", *lines] if lines else []


def _replaced_images(stack: str, up: str) -> list[str]:
    images = registry.stand_ins()
    shop = {image.reference for image in IMAGES if isinstance(image, GoImage) and image.only_on}
    lines: list[str] = []
    if failed := sorted(images - shop):
        names = (image.removeprefix("docker.io/").removeprefix("library/") for image in failed)
        lines += _listed("Images that could not be pulled", names)
        lines += ["    Their stand-ins may be other versions than the tags say, or mocks."]
        lines += [f"    .cloudlet/logs/{stack}.simulator.log has the reasons."]
        lines += [f"    To retry: `{hint('down')}`, which deletes this lab's data, then {up}."]
    if images & shop:
        lines += ["  go-coffee is cloudlet's own version: the original images need 32-bit ARM."]
    return lines


def _listed(title: str, names: Iterable[str]) -> list[str]:
    text = f"  {title}: {', '.join(names)}"
    return wrap(text, _WIDTH, subsequent_indent="    ", break_on_hyphens=False)
