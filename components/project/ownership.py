"""Decides whether a phone belongs to the lab for which this process works.

Each phone stores its :class:`Owner`, and ``ssh.connect`` asks :func:`other_owner` at the login. So
one check covers all resources and all commands.
"""

import os
import re
import shlex
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Self

from components.run import shared

from .hints import hint, name_lab
from .program_terms import setting_name

FILE = "/var/lib/cloudlet/owner"
# With the value 1, this environment variable lets a run use the phones of a different lab.
TAKE_OVER = "CLOUDLET_TAKE_OVER"
_LINE = re.compile(r"([\w.-]+)/([\w.-]+) (\w+)")


@dataclass(frozen=True, kw_only=True)
class Owner:
    """A lab: its Pulumi project and stack, and the random id of its Pulumi state (``lineage``).

    The names outlive a lost state, and the lineage outlives `pulumi stack rename`.
    """

    project: str
    lab: str
    lineage: str

    def line(self) -> str:
        return f"{self.project}/{self.lab} {self.lineage}"

    @classmethod
    def parse(cls, line: str) -> Self | None:
        """Parses the output of :meth:`line`; ``None`` if empty or damaged, as by a power cut."""
        match = _LINE.fullmatch(line.strip())
        return cls(project=match[1], lab=match[2], lineage=match[3]) if match else None


class _OwnLab:
    def __init__(self) -> None:
        self.project = self.lab = ""
        self.read_lineages: Callable[[], Iterable[str]] = tuple
        self.lineages: set[str] = set()


def work_for(project: str, lab: str, read_lineages: Callable[[], Iterable[str]]) -> None:
    """Makes this process refuse the phones of other labs. It calls ``read_lineages``, which reads
    the state, only for a phone whose owner has a different name."""
    this_lab = shared(_OwnLab)
    this_lab.project, this_lab.lab, this_lab.read_lineages = project, lab, read_lineages
    name_lab(lab)


def lab_name() -> str:
    """Returns the name of the lab for which this process works."""
    return shared(_OwnLab).lab


def own_lab(lineage: str) -> Owner:
    """Returns this process's lab, and from now on accepts all phones that have its ``lineage``."""
    this_lab = shared(_OwnLab)
    this_lab.lineages.add(lineage)
    return Owner(project=this_lab.project, lab=this_lab.lab, lineage=lineage)


def is_taking_over() -> bool:
    """Returns whether the user has allowed this run to use the phones of a different lab."""
    return os.environ.get(TAKE_OVER) == "1"


def is_checked() -> bool:
    """Returns whether this process refuses the phones of other labs."""
    return bool(shared(_OwnLab).lab) and not is_taking_over()


def read_command() -> str:
    """Returns a command line that prints :data:`FILE`, or nothing if that file is missing. It fails
    if the file cannot be read, or if a closed folder hides whether it exists."""
    script = 'if [ -e "${1%/*}" ]; then cd "${1%/*}"; fi; if [ -e "$1" ]; then cat "$1"; fi'
    return shlex.join(["sh", "-ec", script, "owner", FILE])


def other_owner(line: str) -> str:
    """Returns the name of the lab in ``line``, the content of a phone's :data:`FILE`. The result is
    empty if that is this process's lab, or if the phone has no owner."""
    owner, this_lab = Owner.parse(line), shared(_OwnLab)
    if owner is None or (owner.project, owner.lab) == (this_lab.project, this_lab.lab):
        return ""
    if owner.lineage not in this_lab.lineages:
        this_lab.lineages.update(this_lab.read_lineages())
    if owner.lineage in this_lab.lineages:
        return ""
    return owner.lab if owner.project == this_lab.project else f"{owner.project}/{owner.lab}"


def refusal(phone: str, address: str, owner: str) -> str:
    """Returns the error message for a phone of the lab ``owner``."""
    lab = shared(_OwnLab).lab
    return (
        f"{phone} ({address}) belongs to the lab {owner}, so the lab {lab} leaves it alone.\n"
        f"Give {lab} its own phones in {setting_name('cloudlet:phones')}. To take the phones away "
        f"from {owner}, run `{hint('take-over', stack=lab)}`, or repeat this command with "
        f"{TAKE_OVER}=1"
    )
