"""The earlier passwords of scheduled backups, and the repositories that have one. Does no I/O."""

import base64
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypedDict

from components.project.hints import hint
from components.project.program_terms import lab_source

# The reason that the phones' scripts give if no password opens a repository.
WRONG_PASSWORD = "the password is wrong"
_NO_SUCH_VOLUME = "this lab has no such volume"


class Leftover(TypedDict):
    """A repository that lacks the present password. An empty ``volume`` means the whole place."""

    place: str
    volume: str
    reason: str


@dataclass(frozen=True, kw_only=True)
class Known:
    """The passwords that a phone has, and the names of the repositories that it has used."""

    passwords: Sequence[str]
    names: Sequence[str]


@dataclass(frozen=True, kw_only=True)
class Renewal:
    """What remains after a change of one place's password. The ``foreign`` repositories may be
    another lab's, so trying again would not help: no known password opens them, or the lab has no
    volume of their name."""

    left: Sequence[Leftover]
    foreign: Sequence[Leftover] = ()

    @property
    def unopened(self) -> list[Leftover]:
        """The foreign repositories that no known password opens."""
        return [one for one in self.foreign if one["reason"] != _NO_SUCH_VOLUME]


def of(props: Mapping[str, Any]) -> list[str]:
    """Returns all passwords in a resource's properties, as a phone's shell would read them."""
    passwords: list[str] = [*props.get("previous_passwords", ()), props.get("password", "")]
    return [password.rstrip("\n") for password in passwords if password.rstrip("\n")]


def earlier(present: str, passwords: Iterable[str]) -> list[str]:
    """Returns each of the ``passwords`` once, without the ``present`` one."""
    return [password for password in dict.fromkeys(passwords) if password != present.rstrip("\n")]


def encode(passwords: Iterable[str]) -> str:
    """Returns the passwords as the phones' scripts take them."""
    return "\n".join(base64.b64encode(password.encode()).decode() for password in passwords)


def parse_known(text: str) -> Known:
    """Parses the output of ``copy_passwords.sh known``."""
    lines = [line.partition(" ") for line in text.splitlines()]
    return Known(
        passwords=[
            base64.b64decode(value).decode(errors="replace").rstrip("\n")
            for kind, _, value in lines
            if kind == "password"
        ],
        names=[value for kind, _, value in lines if kind == "volume"],
    )


def parse_renewal(place: str, text: str) -> Renewal:
    """Parses the output of ``copy_passwords.sh renew``."""
    leftovers: dict[str, list[Leftover]] = {"left": [], "foreign": []}
    for line in text.splitlines():
        kind, name, *reason = line.split()
        if kind == "other":
            kind, reason = "foreign", [_NO_SUCH_VOLUME]
        volume = "" if name == "-" else name
        leftovers[kind].append(Leftover(place=place, volume=volume, reason=" ".join(reason)))
    return Renewal(left=leftovers["left"], foreign=leftovers["foreign"])


def failed_renewal(place: str, reason: str) -> Renewal:
    """Returns the result for a place that no phone could try."""
    return Renewal(left=[Leftover(place=place, volume="", reason=reason)])


def left_text(leftover: Leftover) -> str:
    """Says which backups lack the new password, and what to do."""
    of_volume = leftover["volume"] and f" of {leftover['volume']}"
    step = "Remove the cause"
    if "refuses the SSH key" in leftover["reason"]:
        step = f"Give it the keys that `{hint('backup', keys=True)}` prints"
    return (
        f"the backups{of_volume} on {leftover['place']} may still have an earlier backupPassword "
        f"({leftover['reason']}). They can still be restored. {step}, and run `{hint('up')}`"
    )


def foreign_text(leftover: Leftover) -> str:
    """Says which backups may be another lab's, and what to do."""
    if leftover["reason"] == _NO_SUCH_VOLUME:
        return (
            f"the backups of {leftover['volume']} on {leftover['place']} keep their password, "
            f"because {_NO_SUCH_VOLUME}, so they may be another lab's. If they are this lab's, "
            "and an earlier backupPassword must not open them, delete their folder there"
        )
    return (
        f"no known password opens the backups of {leftover['volume']} on {leftover['place']}. If "
        f"they are this lab's, {step_to_add()}"
    )


def step_to_add() -> str:
    """Returns the advice for backups that have a password which cloudlet does not know."""
    return (
        f"enter their backupPassword with `{hint('secret', set='previousSecrets.backupPassword')}`"
        f", and run `{hint('up')}`; an older version of {lab_source()} may have it"
    )
