"""Draws when each resource of one `up` started and ended, from Pulumi's output."""

import io
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import matplotlib as mpl
from matplotlib.figure import Figure

from bench.measure import OutputLine

_ROW = re.compile(
    r"^\s*(?:[+~<>=-]+)\s+(?P<type>[\w-]+:[\w/-]*:?[\w/]+)\s+(?P<name>\S+)\s+"
    r"(?P<verb>creating|created|updating|updated|deleting|deleted)\b"
)
_BEGINS = ("creating", "updating", "deleting")
# Components exist from start to end, and do nothing themselves.
_COMPONENTS = ("pulumi:pulumi:Stack", "cloudlet:index:")


@dataclass(frozen=True, kw_only=True)
class ResourceSpan:
    """The start and end of one Pulumi resource operation, in seconds since Pulumi's start."""

    kind: str
    name: str
    begin: float
    end: float

    @property
    def seconds(self) -> float:
        return self.end - self.begin


def spans(lines: Iterable[OutputLine]) -> list[ResourceSpan]:
    """Parses Pulumi's output into its finished resource operations, sorted by their start."""
    begun: dict[tuple[str, str], float] = {}
    finished: list[ResourceSpan] = []
    for line in lines:
        row = _ROW.match(line.text)
        if row is None or row["type"].startswith(_COMPONENTS):
            continue
        key = row["type"], row["name"]
        if row["verb"] in _BEGINS:
            begun.setdefault(key, line.at)
        elif key in begun:
            finished.append(
                ResourceSpan(kind=key[0], name=key[1], begin=begun.pop(key), end=line.at)
            )
    return sorted(finished, key=lambda span: (span.begin, span.end))


def png(steps: Sequence[ResourceSpan], title: str) -> bytes:
    """Draws a bar for each Pulumi operation: black for cloudlet's dynamic resources, hatched for
    scripts over SSH, and grey for the Docker provider's resources."""
    with mpl.rc_context({"font.size": 7}):
        figure = Figure(figsize=(10, 0.14 * len(steps) + 1), layout="constrained")
        axis = figure.subplots()
        for row, step in enumerate(steps):
            ours = step.kind.startswith("pulumi-python:")
            script = step.kind.startswith("command:")
            axis.barh(
                row,
                max(step.seconds, 0.02),
                left=step.begin,
                color="black" if ours else "white" if script else "0.7",
                edgecolor="black",
                hatch="////" if script else None,
                linewidth=0.5,
            )
        axis.set_yticks(range(len(steps)), [step.name for step in steps])
        axis.invert_yaxis()
        axis.set_ylim(len(steps) - 0.4, -0.6)
        axis.grid(axis="x", color="0.85")
        axis.set_axisbelow(True)
        axis.set_xlabel("seconds since the start")
        axis.set_title(title)
        out = io.BytesIO()
        figure.savefig(out, format="png", dpi=110)
    return out.getvalue()
