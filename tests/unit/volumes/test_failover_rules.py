"""The rules that the phones run, over seeded sequences of faults."""

import pytest
from failover_model import PHONES, Rules, World
from needed_programs import needed

from components.remote import shell

SEQUENCES = 1000
SELF_STOP = ' && [ "$lease_age" -lt "$LEASE" ]'
TEXT = shell.text("include/failover_rules.sh")


@pytest.fixture(scope="module")
def load():
    started = []

    def start(text):
        started.append(Rules([needed("busybox"), "sh"], text))
        return started[-1]

    yield start
    for each in started:
        each.process.communicate()


@pytest.fixture(scope="module")
def rules(load):
    return load(TEXT)


def protected(rules, seed):
    """A lab with an armed standby, at some moment of the period."""
    world = World(rules, seed, is_kind=True)
    world.run(world.chance.randrange(60, 120))
    assert world.record.standby in PHONES
    return world


def survive_faults(rules, seed):
    world = protected(rules, seed)
    world.is_kind = False
    for _ in range(8):
        world.strike()
        world.run(world.chance.choice([2, 10, 30, 70, 130, 200]))
    return world


def test_no_old_home_serves_after_a_new_one_and_the_lab_recovers(rules):
    moved = 0
    for seed in range(SEQUENCES):
        world = survive_faults(rules, seed)
        world.heal()
        world.is_kind = True
        world.run(340)
        assert world.home.acknowledges, (seed, world.records)
        assert world.record.standby in PHONES, (seed, world.records)
        moved += world.newest_term > 1
    assert moved > SEQUENCES / 4, "the faults must be hard enough to move the home"


@pytest.mark.parametrize(
    ("rule", "broken"),
    [
        (SELF_STOP, ""),
        ("TAKEOVER=$((11 * TICK))", "TAKEOVER=$((5 * TICK))"),
    ],
    ids=["the home's self-stop", "the standby's wait"],
)
def test_the_check_fails_without(load, rule, broken):
    assert TEXT.count(rule) == 1
    rules = load(TEXT.replace(rule, broken))
    with pytest.raises(AssertionError, match="two homes serve"):
        _ = [survive_faults(rules, seed) for seed in range(SEQUENCES)]


@pytest.mark.parametrize("with_leader", [False, True])
def test_the_standby_of_a_dead_home_serves_within_150_s(rules, with_leader):
    for seed in range(50):
        world = protected(rules, seed)
        standby, died = world.phones[world.record.standby], world.now
        world.home.is_on = False
        if with_leader:
            world.elect()
        world.run(150)
        assert standby.acknowledges, seed
        assert died - standby.snapshot < 90, seed


def test_a_dead_standby_stops_nothing_even_if_it_was_the_leader(rules):
    for seed in range(50):
        world = protected(rules, seed)
        home, dead = world.home, world.phones[world.record.standby]
        dead.is_on = False
        world.elect()
        for _ in range(100):
            world.run(2)
            assert home.acknowledges, seed
        assert world.record.standby not in ("-", dead.name), seed


def wifi_drop(world):
    world.cut = world.links(world.record.home)
    world.run(world.chance.randrange(20, 70))


def router_reboot(world):
    world.cut = {pair for name in PHONES for pair in world.links(name)}
    world.run(world.chance.randrange(30, 600))
    world.cut = world.links(world.record.home)
    world.elect()
    world.run(world.chance.randrange(40))


def power_cut(world):
    for phone in world.phones.values():
        phone.is_on = False
    world.run(world.chance.randrange(10, 600))
    for phone in world.phones.values():
        if phone is not world.home:
            phone.boot()
    world.run(world.chance.randrange(240))


@pytest.mark.parametrize("fault", [wifi_drop, router_reboot, power_cut])
def test_the_home_stays_although_it_returns_last(rules, fault):
    for seed in range(50):
        world = protected(rules, seed)
        home = world.home
        fault(world)
        world.heal()
        world.run(200)
        assert {record.home for record in world.records} == {home.name}, seed
        assert home.acknowledges, seed
