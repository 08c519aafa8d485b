"""Lists, for `up`'s summary, the plugins and images that cloudlet replaced with its own."""

from collections.abc import Iterable
from textwrap import wrap

from cloudlet.simulator import registry
from cloudlet.simulator.images.catalogue import IMAGES, GoImage
from cloudlet.toolchain import ensure
from cloudlet.toolchain.layout import Layout
from components.project import offline
from components.project.hints import hint
from components.project.selection import is_simulated

_WIDTH = 80
_SHOP = {image.reference for image in IMAGES if isinstance(image, GoImage) and image.only_on}


def summary(layout: Layout, stack: str) -> list[str]:
    """Lists the Pulumi plugins and images that did not download, so cloudlet uses its own."""
    images = registry.stand_ins() if is_simulated(stack) else set[str]()
    up = f"`{hint('up', stack=stack)}`"
    up += f" without {offline.VARIABLE}" if offline.is_on() else ""
    lines: list[str] = []
    if plugins := ensure.stand_ins(layout):
        lines += _listed("Plugins that could not be downloaded", plugins)
        lines += [
            f"    To retry: `rm -f {layout.no_internet.relative_to(layout.root)}`, then {up}."
        ]
    if failed := sorted(images - _SHOP):
        names = (each.removeprefix("docker.io/").removeprefix("library/") for each in failed)
        lines += _listed("Images that could not be pulled", names)
        lines += [f"    .cloudlet/logs/{stack}.simulator.log has the reasons."]
        lines += [f"    To retry: `{hint('down')}`, which deletes this lab's data, then {up}."]
    if images & _SHOP:
        lines += ["  go-coffee is cloudlet's own version: the original images need 32-bit ARM."]
    return ["", "Stand-ins", *lines] if lines else []


def _listed(title: str, names: Iterable[str]) -> list[str]:
    text = f"  {title}: {', '.join(names)}"
    return wrap(text, _WIDTH, subsequent_indent="    ", break_on_hyphens=False)
