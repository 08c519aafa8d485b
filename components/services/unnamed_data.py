"""Describes the files that a task has in anonymous volumes. Does no I/O."""

from dataclasses import dataclass

from components.compose.report import one_line
from components.compose.storage import leaves_volume
from components.project.hints import hint
from components.remote.swarm_objects import ServiceSpec


@dataclass(frozen=True, kw_only=True)
class UnnamedData:
    """An anonymous ``volume`` with files. ``image`` is the id of its container's image."""

    service: str
    image: str
    volume: str
    path: str


def parse(text: str) -> list[UnnamedData]:
    """Reads the lines about anonymous volumes that ``tasks.sh`` prints."""
    rows = (line.split(" ", 4) for line in text.split("\n") if line.startswith("unnamed "))
    return [UnnamedData(service=row[1], image=row[2], volume=row[3], path=row[4]) for row in rows]


def advice(data: UnnamedData) -> str:
    """Returns a line about the danger to the data, and its remedy."""
    return one_line(
        f"{data.service} has data in {data.path}, which each restart deletes, because no named "
        f"volume is mounted there. Add `- {data.path}` to the service's volumes; `{hint('up')}` "
        "then moves the data into one. If the data may be lost, mount a tmpfs there"
    )


def can_be_kept(spec: ServiceSpec) -> bool:
    """Returns whether named volumes could keep such files, and no label declines that."""
    mode = spec.get("Mode", {})
    has_tasks = "Global" in mode or bool(mode.get("Replicated", {}).get("Replicas"))
    return has_tasks and not leaves_volume(spec.get("Labels") or {})
