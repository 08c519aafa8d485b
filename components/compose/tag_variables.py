"""Finds the variables in images' tags, with which a file says that images share a version."""

import re
from collections.abc import Mapping, Sequence

from .node import YamlNode
from .substitution import Text

# Neither a default, as in ${A:-${B}}, nor a registry's port.
_IN_TAG = re.compile(r":(?!-)([\w.-]{0,128})\$\{?(\w+)")
# After such text, as in 16.3-${OS}, a variable selects a variant and not the version.
_WHOLE_VERSION = re.compile(r"(v?[0-9]+(\.[0-9]+)*|latest|stable)([-_].*)?")


def tag_variables(entries: Mapping[str, Sequence[YamlNode]]) -> dict[str, str]:
    """Returns the variable of each service's version. ``entries`` has a service's definitions."""
    images = {
        name: node.entries()["image"].value
        for name, nodes in entries.items()
        for node in nodes
        if isinstance(node.value, dict) and "image" in node.value
    }
    return {
        name: match[2]
        for name, image in images.items()
        if isinstance(image, Text) and (match := _IN_TAG.search(image.template.rpartition("/")[2]))
        if not _WHOLE_VERSION.fullmatch(match[1])
    }
