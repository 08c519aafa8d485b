"""Each rule of the lease protocol, at the second at which it begins to hold. A tick is 10 s."""

import pytest

from components.storage.failover.program.protocol import Action, Role, StateMachine
from components.storage.failover.program.record import Record
from components.storage.failover.program.state import (
    ACTIVE,
    DRAINED,
    NEVER,
    HardState,
    Observation,
    SoftState,
    StackSettings,
    Timers,
    View,
)

record = Record.parse
# When the program starts, in seconds since the boot.
T = 1000
PAIR, ALONE, SWITCHED_OFF = "5 a b -", "5 a - b", "5 a _off -"
DOWN, PAUSED = "down/active", "ready/pause"
SERVING = Observation(has_live=True, has_snapshot=False, is_open=True, containers=["db"])
CLOSED = SERVING._replace(is_open=False, containers=[])
SNAPSHOT = CLOSED._replace(has_live=False, has_snapshot=True)
COPYING = [Action.REPLICATE, Action.SEED_STANDBY]


def phone(name, roles=PAIR, *, armed=-1, resigned=-1, fitting="abcd", **soft):
    settings = StackSettings(
        phone=name,
        stack="s",
        volumes=["s_data"],
        fitting=[*fitting],
        managers=[*"abc"],
        megabytes=8,
        timers=Timers(10),
    )
    return StateMachine(settings, HardState(record(roles), resigned, armed), SoftState(**soft), T)


def view(machine, *times, agreed=None, **states):
    """A manager answers at these times. It does not list a phone whose state is None."""
    nodes = {name: it for name, it in (dict.fromkeys("abcd", ACTIVE) | states).items() if it}
    for now in times:
        machine.on_view(View(record(agreed) if agreed else machine.record, nodes), now)
    return machine


def learn(machine, roles, now=T):
    machine.on_saved(machine.learn(record(roles)), now)
    return machine


def leased(machine, now=T):
    machine.on_lease(machine.record, now)
    return machine


def proposed(machine, now, *, has_snapshot=True):
    proposal = machine.proposal(now, has_snapshot=has_snapshot)
    return proposal and proposal.text


# The record.


def test_the_record_gives_each_phone_its_role():
    assert [phone(name).role for name in "abc"] == [Role.HOME, Role.STANDBY, Role.NONE]
    assert learn(phone("a"), "6 b a -").role is Role.STANDBY


def test_only_a_higher_epoch_replaces_the_record():
    machine = phone("b", armed=5)
    assert machine.learn(record("4 c - -")) == machine.learn(record("5 c - -")) == machine.hard
    assert machine.learn(record("6 c - -")) == HardState(record("6 c - -"), armed=5)


def test_a_new_standby_leaves_the_home_its_lease_and_the_users_choice():
    home = learn(leased(phone("a", wanted="c", synced={"c": T})), "6 a c -", T + 5)
    assert home.soft == SoftState(lease_start=T, learned=T + 5, wanted="c", synced={"c": T})
    assert (home.spoke, home.seeded) == (T + 5, "")


def test_a_new_home_has_no_lease_from_an_earlier_term():
    home = learn(phone("b", lease_start=T, wanted="b", synced={"a": T}), "6 b a -", T + 5)
    assert home.soft == SoftState(learned=T + 5)
    assert not home.may_serve(T + 5)


def test_a_phone_forgets_that_it_was_chosen_when_the_home_shows_that_it_lives():
    assert learn(phone("b", wanted="b"), "6 a - b").soft.wanted == ""
    standby = phone("b", wanted="b")
    standby.on_lease_request(record(PAIR), "a", T)
    assert standby.soft.wanted == ""


def test_only_a_takeover_is_reported_as_one():
    assert learn(phone("b"), "6 b - a", T + 5).soft.took_over == T + 5
    assert learn(phone("c"), "6 b - a").soft.took_over == NEVER
    assert learn(phone("b", "0"), "6 b - -").soft.took_over == NEVER


# The lease.


def test_the_home_serves_for_80_s_from_its_last_request():
    home = phone("a")
    assert not home.may_serve(T)
    assert not home.may_open(T)
    leased(leased(home, T + 10), T + 5)
    assert home.may_serve(T + 89)
    assert home.may_open(T + 89)
    assert not home.may_serve(T + 90)
    assert home.spoke == T + 10


def test_a_lease_under_an_earlier_record_does_not_count():
    home = phone("a")
    home.on_lease(record("4 a c -"), T)
    assert not home.may_serve(T)


def test_only_a_home_that_has_not_resigned_in_this_epoch_serves():
    assert not leased(phone("b")).may_serve(T)
    assert not leased(phone("a", resigned=5)).may_serve(T)
    assert leased(phone("a", resigned=4)).may_serve(T)


def test_volumes_stay_closed_during_a_hand_over_and_a_switch_off():
    home = leased(phone("a"))
    home.is_handing_over = True
    assert not home.may_open(T)
    assert home.actions(CLOSED, T) == []
    assert not leased(phone("a", SWITCHED_OFF)).may_open(T)


def test_a_home_renews_its_own_lease_only_without_a_standby_and_after_a_manager_answered():
    assert view(phone("a", ALONE), T).may_renew_alone()
    assert not phone("a", ALONE).may_renew_alone()
    assert not view(phone("a"), T).may_renew_alone()


def test_the_standby_grants_a_lease_only_to_the_home_of_its_record():
    standby = phone("b")
    assert not standby.on_lease_request(record("4 a b -"), "a", T + 1)
    assert not standby.on_lease_request(record(PAIR), "c", T + 1)
    assert (standby.spoke, standby.soft.heard_home) == (T, False)
    assert standby.on_lease_request(record(PAIR), "a", T + 2)
    assert (standby.spoke, standby.soft.heard_home) == (T + 2, True)
    assert standby.arm() == HardState(record(PAIR), armed=5)
    assert not phone("c").on_lease_request(record(PAIR), "a", T)


def test_a_standby_that_has_resigned_grants_no_lease():
    standby = phone("b", armed=5)
    standby.on_saved(standby.resign(), T)
    assert standby.hard == HardState(record(PAIR), resigned=5, armed=5)
    assert not standby.on_lease_request(record(PAIR), "a", T)


# A takeover.


def ready(name="b", **facts):
    return phone(name, **{"armed": 5, "heard_home": True, **facts})


@pytest.mark.parametrize(("heard_home", "seconds"), [(True, 110), (False, 330)])
def test_the_standby_takes_over_after_a_silence_that_outlasts_the_lease(heard_home, seconds):
    standby = view(ready(heard_home=heard_home), T, T + 40)
    assert proposed(standby, T + seconds - 1) is None
    assert proposed(standby, T + seconds) == "6 b - a"


def test_no_phone_takes_over_unless_it_is_the_armed_standby_with_a_snapshot():
    assert proposed(view(ready(armed=4), T, T + 40), T + 400) is None
    assert proposed(view(ready("c"), T, T + 40), T + 400) is None
    assert proposed(view(ready(), T, T + 40), T + 400, has_snapshot=False) is None


def test_no_phone_takes_over_on_which_swarm_would_start_nothing():
    assert proposed(view(ready(), T, T + 40, b=PAUSED), T + 400) is None
    assert proposed(view(ready(fitting="ac", wanted="b"), T, T + 40), T + 400) is None


def test_the_standby_must_have_reached_the_managers_for_40_s_without_a_break():
    standby = view(ready(), T, T + 100)
    standby.on_no_view()
    assert not standby.may_take_over(T + 200, has_snapshot=True)
    assert proposed(view(standby, T + 200, T + 239), T + 239) is None
    assert proposed(view(standby, T + 240), T + 240) == "6 b - a"


def test_a_chosen_phone_waits_only_for_the_end_of_the_lease():
    chosen = view(phone("c"), T)
    chosen.on_wanted("c")
    assert proposed(chosen, T + 109) is None
    assert proposed(chosen, T + 110, has_snapshot=False) == "6 c - a"
    chosen.on_no_view()
    assert proposed(chosen, T + 110) is None


def test_neither_home_nor_standby_proposes_to_a_swarm_without_a_record():
    for name in "ab":
        assert proposed(view(ready(name), T, T + 40, agreed="0"), T + 400) is None


def test_the_home_republishes_to_an_older_swarm_and_to_a_new_one_only_with_a_lease():
    assert phone("a").should_republish(record("4 a - -"), T)
    assert not phone("a").should_republish(record(PAIR), T)
    assert not phone("b").should_republish(record("4 a - -"), T)
    assert not phone("a").should_republish(Record(), T)
    assert leased(phone("a")).should_republish(Record(), T)


def test_other_phones_ask_the_managers_only_if_they_may_become_the_home():
    assert not phone("b").wants_takeover(T + 19)
    assert phone("b").wants_takeover(T + 20)
    assert not phone("c").wants_takeover(T + 400)
    assert phone("c", resigned=5).wants_takeover(T)
    assert phone("c", wanted="c").wants_takeover(T)


# The home's proposals.


def test_the_home_gives_up_a_standby_that_is_silent_for_30_s():
    home = view(phone("a"), T, T + 9)
    assert proposed(home, T + 30) is None
    assert proposed(view(home, T + 10), T + 29) is None
    assert proposed(home, T + 30) == "6 a - b"


def test_the_home_gives_up_a_standby_whose_snapshot_is_300_s_old():
    home = leased(view(phone("a"), T, T + 10), T + 340)
    home.on_synced("b", T + 50)
    assert proposed(home, T + 349) is None
    assert proposed(home, T + 350) == "6 a - b"


def test_a_restart_of_the_program_does_not_hide_the_lag():
    assert phone("a", learned=T - 70).lag(T) == 70
    assert phone("a").lag(T + 5) == 5


@pytest.mark.parametrize("roles", [ALONE, SWITCHED_OFF])
def test_a_home_without_a_standby_has_none_to_give_up(roles):
    assert proposed(view(phone("a", roles), T, T + 10), T + 400) is None


@pytest.mark.parametrize(("seeded", "expected"), [("b", "6 a b -"), ("c", "6 a c b")])
def test_a_phone_becomes_the_standby_only_with_a_fresh_snapshot(seeded, expected):
    home = view(phone("a", ALONE), T)
    home.seeded = seeded
    assert proposed(home, T) is None
    home.on_synced(seeded, T)
    assert proposed(home, T + 59) == expected
    assert proposed(home, T + 60) is None


def test_a_home_that_resigns_swaps_the_roles_and_is_armed():
    home = phone("a", "5 a b c")
    home.on_saved(home.resign(), T)
    assert home.hard == HardState(record("5 a b c"), resigned=5, armed=6)
    assert proposed(home, T) is None
    assert proposed(view(home, T), T) == "6 b a -"


def asks_in_each_tick(home, seen=SERVING, now=T):
    return home.needs_view(seen, now) and home.needs_view(seen, now)


def test_a_home_that_is_well_asks_the_managers_once_a_minute():
    home = view(phone("a"), T)
    assert [now for now in range(120) if home.needs_view(SERVING, T + now)] == [0, 55, 110]
    assert not asks_in_each_tick(phone("a"), now=T + 299)
    assert not asks_in_each_tick(view(phone("a", ALONE), T))


def test_a_home_asks_in_each_tick_while_something_is_wrong_or_changes():
    assert asks_in_each_tick(phone("a"), CLOSED)
    assert asks_in_each_tick(phone("a"), now=T + 300)
    assert asks_in_each_tick(phone("a", wanted="b"))
    assert asks_in_each_tick(phone("a", resigned=5))
    assert asks_in_each_tick(view(phone("a"), T, a=DOWN))
    assert asks_in_each_tick(view(phone("a"), T, b=DOWN))
    home = phone("a")
    assert home.seeded == ""
    home.seeded = "c"
    assert asks_in_each_tick(home)
    assert not asks_in_each_tick(learn(view(home, T, a=DOWN, b=DOWN), "6 a c b"))


# The choice of a standby.


def test_a_home_without_a_standby_gives_its_last_one_a_minute_to_return():
    home = leased(view(phone("a", "5 a - c"), T, d=PAUSED), T + 50)
    assert home.candidates(T + 59) == ["c"]
    assert home.candidates(T + 60) == ["c", "b"]
    assert view(phone("a", "5 a - -"), T).candidates(T) == ["b", "c", "d"]


def test_a_standby_that_cannot_run_the_services_is_replaced():
    assert view(phone("a"), T).candidates(T + 400) == []
    assert view(phone("a"), T, b=DRAINED).candidates(T) == ["c", "d"]
    assert view(phone("a", fitting="ac"), T).candidates(T) == ["c"]
    home = view(phone("a"), T, T + 30, b=PAUSED)
    assert home.candidates(T + 59) == []
    assert home.candidates(T + 60) == ["c", "d"]
    assert view(home, T + 60).candidates(T + 60) == []


def test_no_phone_is_a_candidate_before_a_manager_has_answered():
    assert phone("a", "5 a - -").candidates(T) == []


def test_the_time_before_a_managers_first_answer_is_no_contact():
    assert proposed(view(ready(), T + 200), T + 200) is None


def test_a_phone_that_has_refused_a_snapshot_rests_for_15_minutes():
    home = phone("a")
    home.on_refused("c", T)
    assert home.has_refused("c", T + 899)
    assert not home.has_refused("c", T + 900)
    assert not home.has_refused("d", T)


def test_the_phone_that_the_user_chooses_gets_a_snapshot_at_once():
    home = leased(view(phone("a", "5 a b c"), T))
    home.on_refused("d", T)
    assert home.actions(SERVING, T) == COPYING
    home.on_wanted("d")
    assert home.actions(SERVING, T) == [Action.SEED_STANDBY]
    assert (home.candidates(T), home.has_refused("d", T)) == (["d"], False)


# The actions.


def test_a_former_home_steps_down_and_the_standby_pulls_once_a_minute():
    assert phone("b").actions(CLOSED, T) == phone("c").actions(CLOSED, T) == [Action.STEP_DOWN]
    assert phone("c").actions(SNAPSHOT, T) == []
    standby = phone("b")
    assert [standby.actions(SNAPSHOT, now) for now in (T, T + 10)] == [[Action.PULL_IMAGES], []]


def test_a_switch_off_goes_on_until_the_store_is_empty():
    assert phone("a", SWITCHED_OFF).actions(CLOSED, T) == [Action.SWITCH_OFF]
    assert phone("a", SWITCHED_OFF).actions(SNAPSHOT, T) == []


def test_a_home_without_a_lease_closes_its_volumes_and_stops_its_containers():
    for seen in (SERVING._replace(containers=None), SERVING._replace(is_open=False)):
        assert leased(phone("a")).actions(seen, T + 80) == [Action.CLOSE_VOLUMES]
    assert phone("a").actions(CLOSED, T) == []


def test_a_home_opens_its_volumes_only_if_it_has_data():
    home = leased(phone("a"))
    assert home.actions(CLOSED, T) == home.actions(SNAPSHOT, T) == [Action.OPEN_VOLUMES]
    assert home.actions(CLOSED._replace(has_live=False), T) == []


def test_a_home_replicates_once_a_minute_if_it_has_a_standby():
    home = leased(view(phone("a"), T))
    assert [home.actions(SERVING, T + now) for now in (0, 54, 55)] == [COPYING, [], COPYING]
    assert leased(phone("a", ALONE)).actions(SERVING, T) == [Action.SEED_STANDBY]


def test_the_home_hands_over_only_to_an_active_standby_that_has_just_answered():
    home = leased(view(phone("a", wanted="b"), T))
    assert home.actions(SERVING, T + 9) == [Action.HAND_OVER]
    assert Action.HAND_OVER not in home.actions(SERVING, T + 10)
    assert Action.HAND_OVER not in view(home, T, b=PAUSED).actions(SERVING, T)


def test_a_drained_home_hands_over_while_the_managers_answer():
    home = leased(view(phone("a"), T, a=DRAINED))
    assert home.actions(SERVING, T) == [Action.HAND_OVER]
    home.on_no_view()
    assert home.actions(SERVING, T) == COPYING


@pytest.mark.parametrize("state", [DOWN, None])
def test_a_home_that_the_managers_miss_for_110_s_hands_over(state):
    home = leased(view(phone("a"), T, T + 100, a=state), T + 105)
    assert home.actions(SERVING, T + 109) == COPYING
    assert home.actions(SERVING, T + 110) == [Action.HAND_OVER]
    assert not view(home, T + 110, a=PAUSED).must_hand_over(T + 110)
