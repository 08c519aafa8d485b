"""Which copy of a volume serves after a fault, and what the user hears if none can."""

import time
from dataclasses import replace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover import switchover
from cloudlet.operations.volumes import delete, homes, listing, move
from components.storage.failover import stores
from components.storage.volumes import choosing, inventory
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.scan_model import Copy, Inventory, Kind
from tests.support.volume_scans import (
    GROUP,
    IN_USE,
    VOLUME,
    live,
    plain,
    scan,
    scheduled,
    set_aside,
    snapshot,
)

SERVING = {"is_open": True, "users": IN_USE}
AT_A = ("a", 1)

# By what has happened: the scan, the outcome, and the phone of the copy that serves or comes next.
CASES = {
    "the phones have failed over, and the old home is off": (
        scan(live("b", **SERVING), agreed="3 b - a", silent="a", state=AT_A),
        (DataState.SERVES, "b"),
    ),
    "the old home has left the file": (
        scan(live("b", **SERVING), agreed="3 b - a", silent="a", removed="a", state=AT_A),
        (DataState.SERVES, "b"),
    ),
    "the new home has just booted": (
        scan(live("b"), records={"b": "3 b - a"}, state=AT_A),
        (DataState.SERVES, "b"),
    ),
    "the new home has not yet opened its snapshot": (
        scan(snapshot("b"), agreed="3 b - a", silent="a", state=AT_A),
        (DataState.SERVES, "b"),
    ),
    "the new home is off": (
        scan(agreed="3 b - a", silent="b", state=AT_A),
        (DataState.WAITS, None),
    ),
    "the old home has not heard of the failover": (
        scan(
            live("a", written=900),
            live("b", written=100),
            records={"a": "2 a b -", "b": "3 b - a"},
            state=AT_A,
        ),
        (DataState.SERVES, "b"),
    ),
    "after down, the old home returns with the only record": (
        scan(
            live("a", written=100), plain("b", generation=2, written=900), records={"a": "2 a b -"}
        ),
        (DataState.SERVES, "b"),
    ),
    "after down, an old standby returns with a record of a home that is off": (
        scan(plain("a", generation=2), snapshot("c"), records={"c": "2 b c -"}, silent="b"),
        (DataState.SERVES, "a"),
    ),
    "a backup has brought back the swarm's record, and a plain volume": (
        scan(plain("a", generation=500), agreed="200 a b -", state=AT_A, replaced="abc"),
        (DataState.SERVES, "a"),
    ),
    "the home has a new name": (
        scan(live("d", **SERVING), phones="bcd", agreed="2 a b -", known_as={"d": "a"}),
        (DataState.SERVES, "d"),
    ),
    "the home was replaced, and its standby has a snapshot": (
        scan(snapshot("b"), scheduled("a", written=9), agreed="2 a b -", replaced="a", state=AT_A),
        (DataState.LOST, "b"),
    ),
    "the home was replaced, and only a former standby has a snapshot": (
        scan(snapshot("b"), agreed="3 a - b", replaced="a", state=AT_A),
        (DataState.LOST, "b"),
    ),
    "that snapshot is newer than the scheduled copy": (
        scan(
            snapshot("b", written=900),
            scheduled("a", written=100),
            agreed="3 a - b",
            replaced="a",
            state=AT_A,
        ),
        (DataState.LOST, "b"),
    ),
    "that snapshot is older than the scheduled copy": (
        scan(
            snapshot("b", written=100),
            scheduled("a", written=900),
            agreed="3 a - b",
            replaced="a",
            state=AT_A,
        ),
        (DataState.RESTORE, "a"),
    ),
    "the home was replaced, and the former standby is off": (
        scan(scheduled("a"), agreed="3 a - b", replaced="a", silent="b", state=AT_A),
        (DataState.UNSURE, "a"),
    ),
    "without a swarm, nobody knows whether the standby has taken over": (
        scan(live("a"), records={"a": "2 a b -"}, silent="b"),
        (DataState.UNSURE, "a"),
    ),
    "the swarm knows that the standby has not taken over": (
        scan(live("a"), agreed="2 a b -", silent="b"),
        (DataState.SERVES, "a"),
    ),
    "two swarms have each chosen a home": (
        scan(live("a", written=5), live("b"), records={"a": "3 a - b", "b": "3 b - a"}),
        (DataState.DIVERGED, "a"),
    ),
    "the higher generation has the older writes": (
        scan(plain("a", written=9000), plain("b", generation=2, written=100)),
        (DataState.DIVERGED, "a"),
    ),
    "the user has chosen the older writes": (
        scan(plain("a", written=9000), plain("b", generation=9500, written=100)),
        (DataState.SERVES, "b"),
    ),
    "down has set the newest snapshot aside, and an older home returns": (
        scan(live("a", written=100), set_aside("c", written=9000), records={"a": "2 a - -"}),
        (DataState.DIVERGED, "c"),
    ),
    "after a switch-off, an old home returns while the new one is off": (
        scan(live("a"), records={"a": "2 a b -"}, agreed="4 b _off -", silent="b"),
        (DataState.WAITS, None),
    ),
    "the state is newer than the record, whose standby is off": (
        scan(scheduled("a"), agreed="3 a b -", replaced="a", silent="b", state=("a", 500)),
        (DataState.UNSURE, "a"),
    ),
    "a backup shows that the only store is that of an old home": (
        scan(
            live("a", written=100),
            Copy(volume=VOLUME, phone="b", kind=Kind.BACKUP, written=9000),
            records={"a": "2 a b -"},
            state=("b", 1),
        ),
        (DataState.RESTORE, "b"),
    ),
    "only a set-aside copy is left": (scan(set_aside("c")), (DataState.LOST, "c")),
    "the user has deleted the volume": (
        scan(set_aside("c"), plain("b"), state=("", 7)),
        (DataState.NEW, None),
    ),
    "a protected stack gets a further volume": (scan(agreed="2 a b -"), (DataState.NEW, None)),
}


@pytest.mark.parametrize(("found", "expected"), CASES.values(), ids=CASES)
def test_the_newest_copy_serves_or_the_user_decides(found, expected):
    verdict = decide(VOLUME, found, GROUP)
    assert (verdict.outcome, verdict.best and verdict.best.phone) == expected


def in_doubt(found, **stored):
    """After an `up` that has stopped for the volume, in a state that never gave it a home."""
    return replace(found, stored=replace(found.stored, in_doubt=[VOLUME], **stored))


def test_a_doubt_stays_while_the_phone_with_the_other_copy_is_off():
    found = in_doubt(scan(plain("b", generation=2), silent="a"), seen={"a": [VOLUME]})
    verdict = decide(VOLUME, found, GROUP)
    assert (verdict.outcome, verdict.silent) == (DataState.UNSURE, ["a"])


def test_a_volume_does_not_start_empty_because_the_awaited_phone_was_replaced():
    reason, *ways = choosing.explain(GROUP, in_doubt(scan(replaced="a")))
    assert reason == f"{VOLUME} may have been on a, and there is no copy."
    assert "starts with an empty volume" in ways[-1]


def case(beginning):
    (found,) = [found for name, (found, _) in CASES.items() if name.startswith(beginning)]
    return found


@pytest.mark.parametrize(
    ("beginning", "way"),
    [
        ("the home was replaced, and only", "`make failover APP=s` lets b take over"),
        ("the home was replaced, and the former", "b does not answer; switch it on"),
        ("the higher generation", f"`make move VOLUME={VOLUME} PHONE=a NO_COPY=1`"),
        ("only a set-aside", f"`make move VOLUME={VOLUME}.moved-1 PHONE=c NO_COPY=1`"),
    ],
)
def test_the_first_way_on_keeps_the_newest_data(beginning, way):
    lines = choosing.explain(GROUP, case(beginning))
    assert way in lines[lines.index("Next steps:") + 1]


@pytest.mark.parametrize(
    ("beginning", "phones"),
    [
        ("after down, the old home", ["a"]),
        ("after down, an old standby", ["c"]),
        ("that snapshot is older", ["b"]),
        ("the old home has not heard", []),
        ("the home was replaced, and only", []),
        ("two swarms", []),
    ],
)
def test_up_dissolves_a_store_only_if_a_newer_copy_serves_outside_of_it(beginning, phones):
    found = case(beginning)
    assert stores.outdated(found, "s", [decide(VOLUME, found, GROUP)]) == phones


def test_a_snapshot_that_is_about_to_serve_does_not_descend_from_itself():
    verdict = decide(VOLUME, case("the new home has not yet opened"), GROUP)
    assert not verdict.contains(verdict.best)


def test_a_store_that_cannot_be_mounted_keeps_only_its_own_stack_from_starting_empty():
    found = scan()
    found = replace(found, inventories={**found.inventories, "a": Inventory(unmounted={"s": "/f"})})
    assert "a cannot mount /f" in "".join(choosing.explain(GROUP, found))
    assert choosing.explain(replace(GROUP, stack="other"), found) == []


def test_the_advice_restores_all_lost_volumes_of_a_service_together():
    found = scan(scheduled("a"), replace(scheduled("a"), volume="s_two"))
    lines = choosing.explain(replace(GROUP, volumes={VOLUME: {}, "s_two": {}}), found)
    assert f"make restore VOLUMES='{VOLUME} s_two'" in lines[lines.index("Next steps:") + 1]


def test_the_ages_of_a_backup_are_asked_of_no_phone():
    backup = Copy(volume=VOLUME, phone="a", kind=Kind.BACKUP)
    assert inventory.with_ages(scan(backup), {}, [VOLUME]).archived == [backup]


def asked(found):
    verdicts = [decide(VOLUME, found)]
    return switchover.question("s", switchover.best_snapshot("s", verdicts, found), verdicts, found)


def test_failover_takes_the_newest_snapshot_and_prints_its_true_age():
    now = int(time.time())
    old, new = snapshot("b", written=now - 20 * 86400), snapshot("c", written=now - 7300)
    question = asked(scan(old, new, agreed="3 a - b", silent="a"))
    assert "c takes over with its snapshot, whose last write was 2 h ago" in question


@pytest.mark.parametrize(("record", "must_switch_off"), [("3 a - b", True), ("2 a b -", False)])
def test_a_home_that_needs_no_lease_must_be_switched_off_first(record, must_switch_off):
    question = asked(scan(snapshot("b"), agreed=record, silent="a"))
    assert ("First switch a off" in question) == must_switch_off


def test_the_question_of_a_move_without_a_copy_names_the_newer_writes():
    found = case("the higher generation")
    for phone, expected in {"b": "the data of b", "c": "starts EMPTY"}.items():
        question = move.question(GROUP, move.choice_of(GROUP, VOLUME, phone, found), phone, found)
        assert f"- {VOLUME}: {expected}" in question
        assert "not have the newer writes of the volume on a" in question
        assert ("restart its clients afterwards" in question) is (phone == "c")


@pytest.mark.parametrize("columns", ["40", "60", "100"])
def test_volumes_splits_no_name_in_a_narrow_terminal(monkeypatch, columns):
    copies = (live("a", **SERVING), set_aside("c"))
    found = homes.Homes(groups=[GROUP], scan=scan(*copies, agreed="2 a b -"), hosts={}, swarm_id="")
    piped = listing.report(found, [])
    monkeypatch.setenv("COLUMNS", columns)
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    assert sorted(listing.report(found, []).split()) == sorted(piped.split())
    assert listing.report(found, [], wide=True) == piped


def test_volumes_lists_each_copy():
    copies = (live("a", **SERVING), snapshot("b"), plain("c", generation=0), set_aside("c"))
    found = homes.Homes(groups=[GROUP], scan=scan(*copies, agreed="2 a b -"), hosts={}, swarm_id="")
    text = listing.report(found, [])
    rows = [line for line in text.splitlines() if line.startswith(VOLUME)]
    assert len(rows) == len(copies)
    for copy in copies:
        (row,) = [it for it in rows if it.split()[:2] == [copy.name or VOLUME, copy.phone]]
        assert copy.kind in row
    assert f"`make delete-volume VOLUME={VOLUME}.moved-1 PHONE=c` deletes it" in text


@pytest.mark.parametrize(
    ("phone", "is_mounted", "reason"),
    [
        ("", True, "a stack of the lab uses"),
        ("a", True, "a stack of the lab uses"),
        ("b", True, "a stack of the lab uses"),
        ("b", False, "follows its primary"),
        ("c", True, ""),
        ("", False, ""),
    ],
)
def test_delete_volume_refuses_what_services_need(phone, is_mounted, reason):
    found = scan(live("a", is_open=True), snapshot("b"), snapshot("c"), agreed="2 a b c")
    doomed, verdict = delete.named_copies(VOLUME, phone, found), decide(VOLUME, found)
    try:
        delete.refuse_needed(doomed, verdict, found, is_mounted=is_mounted, is_whole=not phone)
        refusal = ""
    except OperationError as error:
        refusal = str(error)
    assert reason in refusal
    assert bool(refusal) == bool(reason)


def test_delete_volume_suggests_the_name_that_was_meant():
    with pytest.raises(OperationError, match=f"did you mean {VOLUME}"):
        delete.named_copies("s_onw", "", scan(plain("a")))


def test_delete_volume_names_the_silent_phones_together_and_keeps_other_reasons():
    found = replace(scan(), inventories={}, silent=["a", "b", "c"], faults={"b": "b has no Docker"})
    with pytest.raises(OperationError) as caught:
        delete.named_copies(VOLUME, "", found)
    assert str(caught.value).endswith(". a, c do not answer; switch them on. b has no Docker")
