"""The rollouts of a stack's new images, each in its own thread, succeed or fail together."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from threading import Barrier, Event
from types import SimpleNamespace

import pytest

from components.remote.ssh import PhoneError
from components.run import shared
from components.storage.updates import trial
from components.storage.updates.plan import TrialPlan
from components.storage.updates.steps import UpdateError

# Only a failing test waits this long.
PATIENCE = 10


class Run:
    """``done`` has the steps of all installations and rollouts. The step ``failing`` raises."""

    def __init__(self, pool):
        self.pool, self.done, self.said, self.failing = pool, [], [], ""

    def installation(self, plan, **_):
        def step(name):
            def do():
                self.done.append(f"{name} {plan.stack}")
                if name == self.failing:
                    raise UpdateError(f"{name} has failed")
                return "the old version runs"

            return do

        steps = {name: step(name) for name in ("pull", "begin", "finish", "roll_back")}
        return SimpleNamespace(plan=plan, site=SimpleNamespace(echo=self.said.append), **steps)

    def roll_out(self, service, work=lambda _: None, awaited=("x_db", "x_web"), **more):
        """Returns the error; empty after a success."""
        usual = {"volumes": ["data"], "program": os.getpid(), "needs": {}, "began": 1}
        empty = dict.fromkeys(("planned", "declared", "changing", "servers"), ())
        plan = TrialPlan(stack=service[0], awaited=awaited, **usual | empty | more)
        try:
            with trial.taking_part(service, "swarm", {"plan": plan.dump()}, lambda: None) as joined:
                work(joined)
                self.done.append(service)
        except PhoneError as error:
            return str(error)
        return ""

    def start(self, *arguments, **more):
        return self.pool.submit(self.roll_out, *arguments, **more)


@pytest.fixture
def run(monkeypatch):
    with ThreadPoolExecutor() as pool:
        made = Run(pool)
        monkeypatch.setattr(trial, "Installation", made.installation)
        yield made


def crash(_):
    raise PhoneError("it crashes")


def test_parallel_rollouts_get_one_backup_before_them_and_one_watch_after_them(run):
    both = Barrier(2, timeout=PATIENCE)
    rollouts = [run.start(name, lambda _: both.wait()) for name in ("x_db", "x_web")]
    assert [it.result(PATIENCE) for it in rollouts] == ["", ""]
    pull, begin, *services, finish = run.done
    assert (pull, begin, finish) == ("pull x", "begin x", "finish x")
    assert sorted(services) == ["x_db", "x_web"]


def test_a_later_rollout_neither_repeats_the_backup_nor_joins_an_ended_trial(run):
    seen = []
    assert [run.roll_out(name, seen.append) for name in ("x_db", "x_web", "x_other")] == [""] * 3
    assert run.done == ["pull x", "begin x", "x_db", "x_web", "finish x", "x_other"]
    assert [it is None for it in seen] == [False, False, True]


def test_the_data_goes_back_once_and_only_after_every_rollout_has_stopped(run):
    both = Barrier(2, timeout=PATIENCE)

    def fail(_):
        both.wait()
        crash(_)

    def wait_for_tasks(joined):
        both.wait()
        with suppress(PhoneError):
            for _ in range(PATIENCE * 100):
                joined.check()
                Event().wait(0.01)
        run.done.append("has stopped")
        joined.check()

    rollouts = run.start("x_db", fail), run.start("x_web", wait_for_tasks)
    errors = [it.result(PATIENCE) for it in rollouts]
    assert errors == ["it crashes\nthe old version runs", "the update of x has failed"]
    assert run.done == ["pull x", "begin x", "has stopped", "roll_back x"]


def test_no_rollout_starts_the_new_version_after_the_rollback(run):
    run.roll_out("x_db", crash)
    assert run.roll_out("x_web") == "the update of x has failed"
    assert run.done == ["pull x", "begin x", "roll_back x"]


@pytest.mark.parametrize(
    "steps", [["pull x"], ["pull x", "begin x"], ["pull x", "begin x", "x_db", "finish x"]]
)
def test_a_failed_pull_backup_or_watch_ends_with_the_old_version(run, steps):
    run.failing = steps[-1].split()[0]
    error = run.roll_out("x_db", awaited=["x_db"])
    assert error == f"{run.failing} has failed\nthe old version runs"
    assert run.done == [*steps, "roll_back x"]


def test_an_unexpected_error_is_rolled_back_too(run):
    with pytest.raises(ZeroDivisionError):
        run.roll_out("x_db", lambda _: 1 / 0)
    assert (run.done[-1], run.said) == ("roll_back x", ["the old version runs"])


def test_the_stack_is_not_left_stopped_when_the_program_has_ended(run):
    with subprocess.Popen([sys.executable, "-Sc", ""]) as program:
        program.wait()
    assert "this run lacks x_web" in run.roll_out("x_db", program=program.pid)
    assert run.done[-1] == "roll_back x"


def test_a_failure_elsewhere_rolls_back_a_trial_that_lacks_a_rollout(run, monkeypatch):
    monkeypatch.setattr(trial, "_IDLE_SECONDS", 0)
    run.roll_out("x_db")
    run.pool.submit(shared(trial._Trials).await_all).result(PATIENCE)
    assert (run.done[-1], "this run lacks x_web" in run.said[0]) == ("roll_back x", True)


@pytest.mark.parametrize(("volume", "waits"), [("data", True), ("other", False)])
def test_two_stacks_take_turns_only_if_they_share_a_volume(run, volume, waits):
    run.roll_out("x_db")
    second = run.start("y_web", awaited=["y_web"], volumes=[volume])
    with suppress(TimeoutError):
        second.result(0.3 if waits else PATIENCE)
    assert (run.roll_out("x_web"), second.result(PATIENCE)) == ("", "")
    assert (run.done.index("finish x") < run.done.index("begin y")) is waits


def plain_rollout(run, work=lambda: None):
    with trial.taking_part("y_web", "swarm", {}, lambda: None, ["data"]):
        work()
        run.done.append("y_web")


def test_a_rollout_without_a_trial_waits_for_the_trial_on_its_volume(run):
    assert run.roll_out("x_db") == ""
    other = run.pool.submit(plain_rollout, run)
    assert not wait([other], timeout=0.1).done
    assert run.roll_out("x_web") == ""
    other.result(PATIENCE)
    assert run.done[-2:] == ["finish x", "y_web"]


def test_a_trial_stops_nothing_during_another_rollout_on_its_volume(run):
    updates = []

    def begin_update():
        updates.append(run.start("x_db", awaited=["x_db"]))
        assert not wait(updates, timeout=0.1).done

    plain_rollout(run, begin_update)
    assert updates[0].result(PATIENCE) == ""
    assert run.done.index("y_web") < run.done.index("begin x")
