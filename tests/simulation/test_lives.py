"""Seeded lives of a lab keep the five rules, and the simulation notices when they do not."""

import pytest

from tests.simulation import life, mutants, search

FEW_LIVES, LIVES, MANY_LIVES = 60, 2000, 100_000


def assert_all_pass(seeds, capsys):
    result = search.search(seeds)
    if result.failures:
        pytest.fail(str(search.shorten(result.failures[0])), pytrace=False)
    with capsys.disabled():
        print(f"\n{result.rate}")
    return result.counts


def test_a_few_lives_keep_the_five_rules_and_serve_again(capsys):
    assert assert_all_pass(range(FEW_LIVES), capsys)["lives"] == FEW_LIVES


@pytest.mark.integration
def test_lives_keep_the_five_rules_and_serve_again(capsys):
    counts = assert_all_pass(range(LIVES), capsys)
    assert counts["lives"] == LIVES
    # Otherwise the faults would be too mild, or would let no command end.
    effects = ("takeovers", "hand_overs", "refused_versions", "accepted_downgrades")
    rare = {it: counts[it] for it in (*effects, *life.COMMANDS, *life.DATA_COMMANDS)}
    assert min(rare.values()) > LIVES / 100, rare


@pytest.mark.slow
def test_many_more_lives_do(capsys):
    assert assert_all_pass(range(LIVES, LIVES + MANY_LIVES), capsys)["lives"] == MANY_LIVES


@pytest.mark.integration
def test_a_seed_repeats_its_life():
    def story(seed):
        with search.wired() as wiring:
            one = life.Life(life.plan(seed), wiring)
            one.run()
        return one.told()

    first = [story(seed) for seed in range(10)]
    assert [story(seed) for seed in reversed(range(10))] == first[::-1]
    assert len({*first}) == len(first)


@pytest.mark.integration
def test_a_failure_is_shortened_to_the_events_that_cause_it(monkeypatch):
    (rule,) = mutants.the_home_does_not_stop_itself(monkeypatch.setattr)
    found = search.search(range(LIVES)).failures[0]
    short = search.shorten(found)
    assert short.kind == found.kind == rule
    assert len(short.plan.events) < life.EVENTS / 4
    assert f"--seed {found.plan.seed}" in str(short)


def test_each_known_bug_can_still_be_put_into_the_code(monkeypatch):
    assert all(mutant(monkeypatch.setattr) for mutant in mutants.ALL)


@pytest.mark.slow
@pytest.mark.parametrize("mutant", mutants.ALL, ids=lambda mutant: mutant.__name__)
def test_the_lives_notice_that(mutant, monkeypatch, capsys):
    rules = mutant(monkeypatch.setattr)
    result = search.search(range(LIVES))
    assert rules & {failure.kind for failure in result.failures}, result.failures[:1]
    with capsys.disabled():
        print(f" seed {result.failures[0].plan.seed}, after {result.seconds:.0f} s ", end="")
