"""Tells a command which members and volumes a program declares now.

`up` refuses to remove or drain the phone of a volume, and advises `move` or `restore`. These must
know of the refused edit, which is not in Pulumi's state. So they run a preview that writes it down.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from components.placement.constraints import Node
from components.placement.groups import VolumeGroup

# The environment variable with the file that the program writes.
DECLARATION = "CLOUDLET_DECLARATION"


@dataclass(frozen=True, kw_only=True)
class Declaration:
    """A swarm's members, and the groups of its stacks' volumes."""

    nodes: Sequence[Node]
    groups: Sequence[VolumeGroup]

    def write(self, file: str) -> None:
        Path(file).write_text(json.dumps(self, default=_as_dict), "utf-8")

    @classmethod
    def parse(cls, text: str) -> Self:
        document = json.loads(text)
        nodes = [Node(**node) for node in document["nodes"]]
        return cls(nodes=nodes, groups=[VolumeGroup(**group) for group in document["groups"]])


def _as_dict(value: Any) -> dict[str, Any]:
    return vars(value) if isinstance(value, Declaration | Node | VolumeGroup) else dict(value)
