"""Each guard of the decision, with a scan on either side of it. test_decision.py has the advice."""

from dataclasses import replace

from components.storage.failover.program.record import Record
from components.storage.volumes.decision import (
    CLOCK_SKEW,
    DataState,
    VolumeVerdict,
    decide,
    successor,
)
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

AT_A, PAIR = ("a", 1), "2 a b -"
REPLICAS = replace(GROUP, has_replicas=True)
UNREADABLE = {VOLUME: "the server does not answer"}


def backup(phone, **facts):
    return Copy(volume=VOLUME, phone=phone, kind=Kind.BACKUP, **facts)


def unmarked(phone, **facts):
    """A volume without a generation."""
    return plain(phone, generation=0, **facts)


def judged(*copies, group=GROUP, in_doubt=False, seen=None, unmounted="", **facts):
    found = scan(*copies, **facts)
    stored = replace(found.stored, in_doubt=[VOLUME] if in_doubt else [], seen=seen or {})
    broken = {phone: Inventory(unmounted={"s": "/s.btrfs"}) for phone in unmounted}
    found = replace(found, stored=stored, inventories=found.inventories | broken)
    verdict = decide(VOLUME, found, group)
    assert (verdict.volume, {*verdict.copies}) == (VOLUME, {*copies})
    return verdict


def told(*copies, **facts):
    """The whole verdict, such as ``LOST best=b lost=a``."""
    verdict = judged(*copies, **facts)
    phones = {
        "on": "".join(verdict.homes),
        "best": verdict.best and verdict.best.phone,
        "lost": "".join(verdict.lost_on),
        "silent": "".join(verdict.silent),
    }
    return " ".join([verdict.outcome.name, *(f"{key}={it}" for key, it in phones.items() if it)])


A_SERVES, B_SERVES = "SERVES on=a best=a", "SERVES on=b best=b"


def test_copies_are_listed_with_the_newest_first():
    copies = [plain("c", written=9), set_aside("a"), plain("a"), plain("b")]
    assert judged(*reversed(copies)).copies == copies


# The claim.


def test_the_record_is_that_of_the_store_or_else_of_the_given_stack():
    other = replace(GROUP, stack="renamed")
    assert judged(live("a"), agreed=PAIR, group=other).record == Record.parse(PAIR)
    found = scan(agreed="3 b - a", silent="b", state=AT_A)
    assert decide(VOLUME, found, stack="s").homes == decide(VOLUME, found, GROUP).homes == ["b"]
    assert decide(VOLUME, found).lost_on == decide(VOLUME, found, other).lost_on == ["a"]


def test_the_record_beats_the_state_within_a_generation():
    assert told(live("a"), live("b"), agreed="3 b - a", state=AT_A) == B_SERVES
    assert told(live("a"), agreed="4 b _off -", silent="b") == "WAITS on=b silent=b"


def test_a_store_without_any_record_serves():
    assert told(live("a")) == told(live("a"), state=AT_A) == A_SERVES


def test_a_generation_that_began_after_the_store_beats_its_record():
    assert told(live("a"), plain("b", generation=2), agreed="9 a - -") == B_SERVES
    assert told(live("a"), agreed="9 a - -", state=("b", 2)) == "LOST best=a lost=b"


def test_without_a_store_the_later_of_record_and_generation_counts():
    assert told(plain("b", generation=9), agreed="9 a - -") == "LOST best=b lost=a"
    assert told(plain("b", generation=10), agreed="9 a - -") == B_SERVES


def test_a_record_claims_nothing_after_its_stores_were_emptied():
    assert told(plain("b"), agreed="9 a _off -") == B_SERVES


def test_a_record_does_not_claim_a_volume_that_is_new_or_deleted():
    assert told(agreed=PAIR) == told(agreed=PAIR, state=("", 1)) == "NEW"


def test_a_later_backup_of_a_different_home_beats_the_record():
    old, facts = live("a", written=100), {"agreed": PAIR, "state": ("b", 1)}
    others = set_aside("a", written=150), snapshot("c", written=150)
    assert told(old, backup("b", written=101), **facts) == "RESTORE best=b lost=b"
    assert told(old, backup("b", written=101), *others, **facts) == "LOST best=c lost=b"
    assert told(old, backup("b", written=100), *others, **facts) == A_SERVES
    assert told(old, backup("a", written=900), **facts) == A_SERVES


# The current copy.


def test_the_highest_generation_serves():
    assert told(plain("a"), plain("b", generation=2), state=AT_A) == B_SERVES
    assert told(plain("a"), plain("b"), state=AT_A) == A_SERVES
    assert told(plain("a"), state=("a", 2)) == "LOST best=a lost=a"


def test_a_silent_home_is_awaited_until_the_user_gives_it_up():
    assert told(silent="a", state=AT_A) == "WAITS on=a silent=a"
    assert told(silent="a", removed="a", state=AT_A) == "LOST lost=a silent=a"


def test_a_snapshot_serves_only_on_the_home_of_a_record_that_is_on():
    assert told(snapshot("a"), agreed=PAIR) == A_SERVES
    assert told(snapshot("a"), agreed="2 a _off -") == "LOST best=a lost=a"
    assert told(snapshot("a"), snapshot("b", generation=2), agreed=PAIR) == "LOST best=b lost=a"


def test_a_home_prefers_its_live_store_and_then_its_plain_volume():
    copies = snapshot("a", written=3), plain("a", written=2), live("a", written=1)
    assert judged(*copies, agreed=PAIR).best.kind is Kind.LIVE
    assert judged(*copies[:2], agreed=PAIR).best.kind is Kind.PLAIN


def test_a_set_aside_copy_never_serves_by_itself():
    assert told(set_aside("a"), state=AT_A) == "LOST best=a lost=a"
    assert told(set_aside("a")) == "LOST best=a"


def test_a_volume_that_was_made_anew_serves_if_it_is_filled_or_in_use_on_the_same_phone():
    assert told(unmarked("a"), state=AT_A) == A_SERVES
    assert told(unmarked("a", is_empty=True, users=IN_USE), state=AT_A) == A_SERVES
    assert told(unmarked("a", is_empty=True), state=AT_A) == "LOST lost=a"
    assert told(unmarked("a"), state=AT_A, replaced="a") == "LOST best=a lost=a"


def test_without_generations_the_copy_that_the_services_use_serves():
    assert told(unmarked("a")) == A_SERVES
    assert told(unmarked("a"), unmarked("b", users=IN_USE), silent="c") == B_SERVES
    copies = unmarked("a"), unmarked("b", users=frozenset({"a_shell"}))
    assert told(*copies) == "DIVERGED best=a"
    assert told(*copies, group=None) == B_SERVES


def test_without_generations_a_silent_phone_may_have_the_data():
    assert told(silent="c") == told(silent="c", seen={"c": [VOLUME]}) == "UNSURE silent=c"
    assert told(scheduled("a"), silent="c") == "UNSURE silent=c"
    assert told(silent="c", seen={"c": ["other"]}) == "NEW"
    assert told(unmarked("a"), silent="c", removed="c") == "UNSURE silent=c"
    assert told(silent="c", removed="c") == "LOST silent=c"


# Newer writes elsewhere.


def test_only_replicas_that_are_known_to_be_spread_have_several_homes():
    both, used = "SERVES on=ab best=a", [unmarked(it, users=IN_USE) for it in "ab"]
    assert told(plain("a"), plain("b"), scheduled("c", written=9)) == "DIVERGED best=a"
    assert told(plain("a"), plain("b"), group=REPLICAS) == told(*used, group=REPLICAS) == both
    assert told(unmarked("a"), unmarked("b"), group=REPLICAS) == "DIVERGED best=a"
    assert told(plain("a"), state=("ab", 1), silent="b", group=REPLICAS) == both
    assert told(state=("ab", 1), silent="ab") == "DIVERGED silent=ab"


def test_two_homes_of_one_epoch_have_diverged():
    copies = live("a", users=IN_USE), live("b", written=9)
    assert told(*copies, records={"a": "3 a - b", "b": "3 b - a"}) == "DIVERGED best=b"
    assert told(*copies, records={"a": "3 a - b", "b": "3 a - b"}) == A_SERVES


def test_a_former_home_is_no_rival_while_it_will_step_down():
    newer = {"written": 900, "users": IN_USE}
    assert told(live("a"), live("b", **newer), records={"a": "3 a - b", "b": "2 b a -"}) == A_SERVES
    assert told(live("a"), live("b", **newer), agreed="3 a _off -") == "DIVERGED best=b"
    assert told(live("a"), plain("b", **newer), agreed="3 a - b") == "DIVERGED best=b"


def test_services_on_a_different_copy_are_a_conflict_unless_the_home_serves_too():
    stray = unmarked("b", users=IN_USE)
    assert told(plain("a"), stray, state=AT_A) == "DIVERGED best=a"
    assert told(stray, state=AT_A, silent="a") == "DIVERGED best=b silent=a"
    assert told(plain("a", users=IN_USE), stray, state=AT_A) == A_SERVES


def test_writes_after_the_homes_last_one_and_after_its_choice_are_a_conflict():
    limit = 500 + CLOCK_SKEW
    for home in (plain("a", written=500), plain("a", generation=500)):
        assert told(home, unmarked("b", written=limit)) == A_SERVES
        assert told(home, unmarked("b", written=limit + 1)) == "DIVERGED best=b"
        assert told(home, unmarked("b", written=limit + 1, is_empty=True)) == A_SERVES
    assert told(live("a"), plain("a", written=900), agreed=PAIR) == A_SERVES


def test_a_newer_set_aside_copy_is_a_conflict_only_without_a_state():
    copies = plain("a"), set_aside("b", written=900)
    assert (told(*copies), told(*copies, state=AT_A)) == ("DIVERGED best=b", A_SERVES)


def test_silence_does_not_end_a_doubt():
    assert told(state=AT_A, silent="a", in_doubt=True) == "UNSURE silent=a"
    facts = {"silent": "bc", "seen": {"b": [VOLUME]}}
    assert told(plain("a"), in_doubt=True, **facts) == "UNSURE best=a silent=b"
    assert told(plain("a"), **facts) == A_SERVES
    assert told(plain("a"), in_doubt=True, removed="b", **facts) == A_SERVES
    assert told(plain("a"), in_doubt=True, state=AT_A, **facts) == A_SERVES
    assert told(plain("a", users=IN_USE), in_doubt=True, **facts) == A_SERVES


def test_a_silent_standby_may_have_taken_over_unless_a_lease_or_the_swarm_rules_it_out():
    own = {"records": {"a": PAIR}}
    assert told(live("a"), silent="b", **own) == "UNSURE best=a silent=b"
    assert told(live("a"), **own) == A_SERVES
    assert told(live("a", is_open=True), silent="b", **own) == A_SERVES
    assert told(live("a"), silent="b", agreed=PAIR, **own) == A_SERVES
    assert told(live("a"), silent="b", records={"a": "2 a - b"}) == A_SERVES


# No current copy.


def test_the_successor_is_the_standbys_snapshot_or_else_the_newest_copy_with_data():
    old, new = snapshot("b", written=1, is_empty=True), scheduled("b", written=9)
    other = snapshot("c", written=9)
    assert successor([new, other, old], "b") == old
    assert successor([old, new]) == new
    assert successor([new, other]) == other
    assert successor([plain("a", is_empty=True)]) is None


def test_only_the_swarm_knows_who_the_standby_is():
    copies, facts = (snapshot("b"), scheduled("a", written=9)), {"replaced": "a"}
    assert told(*copies, agreed=PAIR, **facts) == "LOST best=b lost=a"
    assert told(*copies, records={"b": PAIR}, **facts) == "RESTORE best=a lost=a"


def test_nothing_but_the_home_can_be_newer_than_the_standbys_snapshot():
    facts = {"agreed": "2 a b c", "silent": "ac", "removed": "a", "unreadable": UNREADABLE}
    assert told(snapshot("b"), **facts) == "LOST best=b lost=a silent=a"
    assert told(set_aside("b"), **facts) == "UNSURE best=b lost=a silent=ac"
    assert told(snapshot("c"), agreed=PAIR, silent="b") == "UNSURE best=c lost=a silent=b"


def test_nothing_is_restored_while_a_newer_copy_may_turn_up():
    def lost(**facts):
        return told(scheduled("a"), replaced="a", state=("a", 9), **facts)

    assert lost(silent="b") == lost(silent="b", agreed="2 b _off -") == "RESTORE best=a lost=a"
    assert lost(unreadable=UNREADABLE) == "UNSURE best=a lost=a"
    unsure = "UNSURE best=a lost=a silent=b"
    assert lost(unmounted="b") == lost(silent="b", agreed=PAIR) == unsure
    assert lost(silent="b", agreed="2 a - -", records={"c": "9 a - b"}) == unsure


def test_without_a_claim_each_silent_phone_may_beat_a_copy_on_a_phone():
    assert told(snapshot("a"), silent="b") == "UNSURE best=a silent=b"
    assert told(scheduled("b"), silent="b", removed="b") == "RESTORE best=b"


def test_the_scheduled_copy_of_a_vanished_phone_returns_without_a_state():
    assert told(scheduled("b", is_orphan=True)) == "RESTORE best=b"


def test_a_scheduled_copy_does_not_return_by_itself_while_newer_data_is_awaited():
    found = scan(scheduled("b"), state=AT_A, replaced="a")
    found = replace(found, stored=replace(found.stored, awaited=[VOLUME]))
    assert decide(VOLUME, found, GROUP).outcome is DataState.LOST


def test_a_scheduled_copy_returns_by_itself_only_if_the_home_is_gone():
    assert told(scheduled("b"), state=AT_A, replaced="a") == "RESTORE best=b lost=a"
    assert told(scheduled("b"), state=AT_A, replaced="b") == "LOST best=b lost=a"
    assert told(backup("b"), state=AT_A, agreed=PAIR) == "RESTORE best=b lost=a"


def test_a_volume_starts_empty_only_if_it_never_had_data_or_was_deleted():
    assert told() == told(replaced="a") == told(in_doubt=True) == "NEW"
    assert told(plain("b"), scheduled("a"), state=("", 7)) == "NEW"
    assert told(state=AT_A) == told(replaced="a", in_doubt=True) == "LOST lost=a"


# What a verdict says.


def test_the_user_decides_about_lost_uncertain_and_diverged_data():
    needing = {it for it in DataState if VolumeVerdict(volume=VOLUME, outcome=it).needs_user}
    assert needing == {DataState.LOST, DataState.UNSURE, DataState.DIVERGED}


def test_ages_are_measured_only_if_they_could_change_the_verdict():
    assert judged(plain("a"), unmarked("b")).needs_ages()
    assert judged(plain("a"), set_aside("b")).needs_ages()
    assert judged(snapshot("b"), state=AT_A).needs_ages()
    assert not judged(live("a"), snapshot("b"), agreed=PAIR).needs_ages()
    assert not judged(plain("a", users=IN_USE), unmarked("b")).needs_ages()
    assert not judged(snapshot("b"), state=AT_A, silent="a").needs_ages()
    assert not judged().needs_ages()


def test_only_a_snapshot_from_which_the_serving_copy_descends_may_be_deleted():
    serving = judged(live("a", written=100))
    assert serving.contains(snapshot("b", written=100 + CLOCK_SKEW))
    assert serving.contains(snapshot("b", seeded_by="a"))
    assert not serving.contains(snapshot("b", written=101 + CLOCK_SKEW))
    assert not serving.contains(snapshot("b", seeded_by="c"))
    assert not serving.contains(snapshot("b", generation=0))
    assert not serving.contains(live("b"))
    assert judged(plain("a", generation=2)).contains(snapshot("b"))
    assert not judged(plain("a", generation=3)).contains(snapshot("b"))


def test_no_snapshot_may_be_deleted_until_a_writable_copy_serves():
    assert not judged(snapshot("a"), agreed=PAIR).contains(snapshot("b"))
    assert not judged(live("a"), live("c")).contains(snapshot("b"))
