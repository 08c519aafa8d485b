"""Measures each operation on data, in turns with the least that would move the same files.

That baseline is `tar` over `ssh`, or `cp -a` where the files stay on their phone. It encrypts no
file, checks and syncs nothing, and pauses no service. Processor time and memory omit the phones.
"""

import shlex
import shutil
import tempfile
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from pathlib import Path
from statistics import median

from bench.cluster import Cluster
from bench.data_files import Sample
from bench.data_lab import (
    FILES,
    HOME,
    OTHER,
    STACK,
    VOLUME,
    Database,
    DataLab,
    Timed,
    cloudlet,
    shell,
)
from bench.measure import Measured
from bench.network import Speeds

# The baselines write here, on the disk of the volumes.
_SCRATCH = "/var/lib/docker/bench"
_PACK = f"tar -C {FILES} -cf - ."
_UNPACK = f"mkdir {_SCRATCH}; tar -C {_SCRATCH} -xf -"
_EMPTY = f"find {FILES} -mindepth 1 -delete"
_TIDY = f"rm -rf {_SCRATCH}; docker volume ls -q -f name=.moved- | xargs -r docker volume rm"
_COPIES = "/var/lib/cloudlet/copies"
_HEAD = (
    "cloudlet (baseline)",
    "time",
    "of twice the baseline plus 3 s",
    "pause",
    "further disk",
    "processor time",
    "peak memory",
)


@dataclass(frozen=True, kw_only=True)
class Row:
    """One run of an operation, and of its baseline."""

    operation: str
    sample: Sample
    ours: Timed
    baseline: Measured


# Each measurement's name, with cloudlet's result and the baseline's.
type _Rows = Iterator[tuple[str, Timed, Timed]]


class _Operations:
    """Each operation begins and ends with the files of ``source`` in the volume on HOME."""

    def __init__(self, lab: DataLab, source: Path) -> None:
        self._lab, self._source = lab, source
        self._out = source.with_name("out")
        self._file = shlex.quote(str(self._out / "files.tar"))

    def fill(self) -> None:
        self._lab.run(self._upload(f"{_EMPTY}; tar -C {FILES} -xf -"))

    def tidy(self) -> None:
        """Deletes what an operation and its baseline have left."""
        shutil.rmtree(self._out, ignore_errors=True)
        self._out.mkdir()
        for phone in (HOME, OTHER)[: self._lab.phones]:
            self._lab.on(phone, _TIDY)

    def cp_in(self) -> _Rows:
        lab = self._lab
        lab.on(HOME, _EMPTY)
        ours = lab.timed(cloudlet("cp", self._source, f"{VOLUME}:/"))
        yield "cp-in", ours, lab.timed(self._upload(_UNPACK))

    def cp_out(self) -> _Rows:
        lab = self._lab
        ours = lab.timed(cloudlet("cp", f"{VOLUME}:/", self._out / "cloudlet"))
        unpack = shlex.join(["tar", "-C", str(self._out), "-xf", "-"])
        yield "cp-out", ours, lab.timed(shell(f"{lab.ssh(HOME, _PACK)} | {unpack}"))

    def backup(self) -> _Rows:
        """A backup file, and its restore."""
        lab = self._lab
        ours = lab.timed(cloudlet("backup", "--file", self._out / "backup"))
        yield "backup", ours, lab.timed(shell(f"{lab.ssh(HOME, _PACK)} >{self._file}"))
        ours = lab.timed(cloudlet("restore", self._out / "backup", "--volumes", VOLUME))
        yield "restore", ours, lab.timed(shell(f"{lab.ssh(HOME, _UNPACK)} <{self._file}"))

    def move(self) -> _Rows:
        ours = self._lab.timed(cloudlet("move", VOLUME, OTHER))
        self.tidy()
        self._lab.run(cloudlet("move", VOLUME, HOME))
        self.tidy()
        yield "move", ours, self._to_other_phone()

    def update(self) -> _Rows:
        """An `up` with a new image has a pre-update backup, and watches for 15 s. The second one
        builds on the backup of the first."""
        lab, baseline = self._lab, self._on_same_phone()
        self.tidy()
        for name in ("first update", "further update"):
            lab.publish_version()
            yield name, lab.timed(cloudlet("up")), baseline
        yield "rollback", lab.timed(cloudlet("update", STACK, "--undo")), baseline

    def scheduled(self) -> _Rows:
        """The first scheduled backup that has the files, the next one, and a restore of that."""
        lab, baseline = self._lab, self._to_other_phone()
        self.tidy()
        lab.backup = {"every": "24h"}
        lab.configure()
        lab.run(cloudlet("up"))
        # The phone's own loop would make the backup at a time of its choice.
        lab.on(HOME, "rc-service cloudlet-copies stop")
        lab.on(OTHER, "rm -rf /var/lib/cloudlet-copies/volumes/*")
        for name in ("first scheduled", "further scheduled"):
            yield name, lab.timed(shell(lab.ssh(HOME, f"sh {_COPIES}/copies.sh now"))), baseline
            lab.on(HOME, f"grep -x failed= {_COPIES}/status/{VOLUME}")
        yield "scheduled restore", lab.timed(cloudlet("restore", "--volumes", VOLUME)), baseline
        lab.backup = False
        lab.configure()
        lab.run(cloudlet("up"))
        lab.on(OTHER, "rm -rf /var/lib/cloudlet-copies")

    def mirror(self) -> _Rows:
        """The `up` that deploys a second stack, which mounts the files' folder."""
        lab = self._lab
        lab.configure(mirror=self._source)
        ours = lab.timed(cloudlet("up"))
        lab.configure()
        lab.run(cloudlet("up"))
        lab.run(cloudlet("delete-volume", f"site_dir-{self._source.name}"))
        yield "mirror", ours, lab.timed(self._upload(_UNPACK))

    def _upload(self, script: str) -> list[str]:
        pack = shlex.join(["tar", "-C", str(self._source), "-cf", "-", "."])
        return shell(f"{pack} | {self._lab.ssh(HOME, script)}")

    def _to_other_phone(self) -> Timed:
        lab = self._lab
        return lab.timed(shell(f"{lab.ssh(HOME, _PACK)} | {lab.ssh(OTHER, _UNPACK)}"))

    def _on_same_phone(self) -> Timed:
        return self._lab.timed(shell(self._lab.ssh(HOME, f"cp -a {FILES} {_SCRATCH}")))


OPERATIONS: dict[str, Callable[[_Operations], _Rows]] = {
    "cp-in": _Operations.cp_in,
    "cp-out": _Operations.cp_out,
    "backup": _Operations.backup,
    "move": _Operations.move,
    "update": _Operations.update,
    "scheduled": _Operations.scheduled,
    "mirror": _Operations.mirror,
}


def phones_for(operations: Collection[str]) -> int:
    """Returns how many phones the operations need."""
    return 2 if {"move", "scheduled"} & {*operations} else 1


def loop(
    cluster: Cluster,
    speeds: Speeds,
    operations: Sequence[str],
    samples: Sequence[Sample],
    runs: int,
    database: Database,
) -> Iterator[Row]:
    """Starts a lab, and yields each run of each operation on each sample."""
    with tempfile.TemporaryDirectory(dir=cluster.folder) as folder:
        lab = DataLab(cluster, phones_for(operations), Path(folder), database)
        source = Path(folder, "public")
        lab.limit(speeds)
        on_files = _Operations(lab, source)
        for sample in samples:
            sample.write(source)
            on_files.fill()
            for operation in [*operations] * runs:
                on_files.tidy()
                for name, ours, baseline in OPERATIONS[operation](on_files):
                    yield Row(operation=name, sample=sample, ours=ours, baseline=baseline.measured)
            shutil.rmtree(source)


def line(runs: Sequence[Row]) -> str:
    """Returns the table's line with the medians of these runs of one operation on one sample."""
    ours, theirs = [run.ours.measured for run in runs], [run.baseline for run in runs]

    def both(figure: str) -> list[float]:
        return [median(map(attrgetter(figure), side)) for side in (ours, theirs)]

    seconds, baseline = both("seconds")
    return _line(
        f"{runs[0].operation}, {runs[0].sample}",
        f"{seconds:.1f} s ({baseline:.1f})",
        f"{seconds / (2 * baseline + 3):.2f}",
        f"{median(run.ours.pause for run in runs):.1f} s",
        f"{median(run.ours.disk_mb for run in runs):.0f} MB",
        "{:.1f} s ({:.1f})".format(*both("cpu_seconds")),
        "{:.0f} MB ({:.0f})".format(*both("peak_mb")),
    )


def table(rows: Sequence[Row]) -> str:
    """Formats the medians. The sizes of one operation and kind follow each other."""
    groups: dict[tuple[str, str, int], list[Row]] = {}
    for row in rows:
        groups.setdefault((row.operation, row.sample.kind, row.sample.size), []).append(row)
    lines = [line(groups[key]) for key in sorted(groups)]
    return "\n".join([_line(*_HEAD), _line(*["---"] * len(_HEAD)), *lines])


def _line(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"
