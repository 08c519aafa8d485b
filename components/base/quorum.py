"""Computes the Raft quorum of a swarm's managers, and explains it in messages. Does no I/O."""

from collections.abc import Set as AbstractSet
from dataclasses import dataclass

# A majority of the managers must store each change, so Docker advises no more than these.
_MAX_ADVISED_MANAGERS = 7


def majority(managers: int) -> int:
    """Returns the quorum: how many of ``managers`` must be reachable for any change."""
    return managers // 2 + 1


def tolerance(managers: int) -> int:
    """Returns how many of ``managers`` may fail at the same time."""
    return max(managers - majority(managers), 0)


def count_warning(managers: int, *, phones: int) -> str | None:
    """Returns a warning if a lab of ``phones`` has too many ``managers``, or an even number."""
    if managers > _MAX_ADVISED_MANAGERS:
        return (
            f"{managers} managers slow down every change, and Docker advises at most "
            f"{_MAX_ADVISED_MANAGERS}; choose 3 or 5, and write role: worker for the others"
        )
    if managers < 2 or managers % 2:
        return None
    fewer, more = managers - 1, managers + 1
    verb = "does" if fewer == 1 else "do"
    or_more = f", or {more} to survive the loss of {tolerance(more)}" if more <= phones else ""
    return (
        f"{managers} managers survive the loss of {tolerance(managers)}, and {fewer} {verb} the "
        f"same; choose {fewer}{or_more}"
    )


def is_permanently_lost(
    *, managers: AbstractSet[str], asked: AbstractSet[str], still_in: AbstractSet[str]
) -> bool:
    """Returns whether a swarm without a leader can never elect one again.

    ``managers`` are the Raft members, ``asked`` the queried phones, and ``still_in`` those that
    still manage this swarm. A manager that was not queried could still complete the quorum.
    """
    return managers <= asked and len(managers & still_in) < majority(len(managers))


@dataclass(frozen=True, kw_only=True)
class QuorumCheck:
    """Whether the managers keep their quorum, with an explanation for the user."""

    keeps_majority: bool
    reason: str


def check_current(*, managers: AbstractSet[str], reachable: AbstractSet[str]) -> QuorumCheck:
    """Checks whether the managers have a quorum now."""
    available = len(managers & reachable)
    return QuorumCheck(
        keeps_majority=available >= majority(len(managers)),
        reason=_explain(len(managers), available),
    )


def check_removal(
    *, managers: AbstractSet[str], reachable: AbstractSet[str], leaving: AbstractSet[str]
) -> QuorumCheck:
    """Checks whether the managers keep a quorum when ``leaving`` are demoted or removed.

    Names of workers are ignored. The result also holds for every intermediate step, if unreachable
    managers leave first.
    """
    now = check_current(managers=managers, reachable=reachable)
    removed = managers & leaving
    staying = managers - leaving
    left = staying & reachable
    if not removed:
        return QuorumCheck(keeps_majority=True, reason="no manager leaves")
    if not now.keeps_majority:
        return QuorumCheck(
            keeps_majority=False, reason=f"the majority is already lost: {now.reason}"
        )
    names = ", ".join(sorted(removed))
    if not staying:
        return QuorumCheck(keeps_majority=False, reason=f"without {names} no manager is left")
    return QuorumCheck(
        keeps_majority=len(left) >= majority(len(staying)),
        reason=f"without {names}: {_explain(len(staying), len(left))}",
    )


def check_change(
    *, managers: AbstractSet[str], reachable: AbstractSet[str], wanted: AbstractSet[str]
) -> QuorumCheck:
    """Checks the quorum for a change to the ``wanted`` managers, in which new ones join first."""
    leaving = managers - wanted
    if not leaving or len(managers & reachable) < majority(len(managers)):
        return check_removal(managers=managers, reachable=reachable, leaving=leaving)
    joining = wanted - managers
    return check_removal(
        managers=managers | joining, reachable=reachable | joining, leaving=leaving
    )


def _explain(managers: int, available: int) -> str:
    verb = "does" if available == 1 else "do"
    return f"{majority(managers)} of {managers} managers must answer, and {available} {verb}"
