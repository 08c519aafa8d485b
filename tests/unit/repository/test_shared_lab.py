"""The real fixtures of tests/lab, with a lab that only records its commands."""

import pytest
import yaml

from tests.lab import conftest
from tests.support.lab import harness, shared_lab

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.integration

SHARED = """
from tests.support.lab.shared_lab import shared
lab = shared(lambda lab: lab.note("deploy"), phones=1)
"""
SCENARIOS = """
import os, pytest
@pytest.mark.parametrize("name", {names})
def test_it(lab, own_stack, name):
    assert lab.value("stacks") == {{}}
    own_stack.write("services: {{}}")
    assert list(lab.value("stacks")) == [own_stack.name]
    lab.note(name)
    if name == os.environ.get("INTERRUPTS"):
        raise KeyboardInterrupt
    type(lab).is_healthy = name != os.environ.get("BREAKS")
    assert name != os.environ.get("FAILS")
"""
STEPS = """
import os, pytest
class TestSteps:
    def test_p(self, lab, own_stack):
        own_stack.write("services: {}")
        lab.note("p")
        assert os.environ.get("FAILS") != "p"
    def test_q(self, lab, own_stack):
        assert list(lab.value("stacks")) == [own_stack.name]
        lab.note("q")
        if os.environ.get("INTERRUPTS") == "q":
            raise KeyboardInterrupt
def test_r(lab):
    assert lab.value("stacks") == {}
    lab.note("r")
    type(lab).is_healthy = os.environ.get("BREAKS") != "r"
"""


@pytest.fixture
def fake(tmp_path, monkeypatch):
    class FakeLab(harness.Lab):
        is_healthy = False

        def note(self, event):
            self.events.append(event)

        def lab(self, command, *_options):
            self.note({"up": "blank"}.get(command, command))
            FakeLab.is_healthy = command == "up"
            return harness.Run(status=0, output="", seconds=0)

        def configure(self):
            config = {"cloudlet:phones": {"phone-1": {}}, "cloudlet:stacks": {}}
            self.config.write_text(yaml.safe_dump({"config": config}))

        def on(self, phone, command):
            return ""

        def up(self):
            assert self.value("stacks") == {}
            self.note("up")
            return harness.Run(status=0, output="", seconds=0)

        def operations(self, *arguments):
            assert arguments == ("status", "--check")
            return harness.Run(status=int(not self.is_healthy), output="", seconds=0)

    for module in (conftest, shared_lab):
        monkeypatch.setattr(module, "Lab", FakeLab)
    monkeypatch.setattr(shared_lab, "HOME", tmp_path / "home")
    return FakeLab


@pytest.fixture
def run(pytester, fake, monkeypatch):
    """Returns what happened to the lab, and the counts of pytest's outcomes."""
    monkeypatch.delenv("CLOUDLET_RUNNER_REMOVES_LAB", raising=False)
    pytester.makeconftest("from tests.lab.conftest import *")
    pytester.makepyfile(
        **{
            "one/conftest": SHARED,
            "one/test_first": SCENARIOS.format(names=["a", "b"]),
            "one/test_second": SCENARIOS.format(names=["c"]),
            "two/conftest": SHARED,
            "two/test_other": SCENARIOS.format(names=["x"]),
            "steps/conftest": SHARED,
            "steps/test_steps": STEPS,
            "usual/test_usual": "def test_1(lab): lab.note('1')\ndef test_2(lab): lab.note('2')",
        }
    )

    def once(*words, keep="", seed="", **variables):
        fake.events = []
        with monkeypatch.context() as patch:
            for name, value in {
                shared_lab.KEEP: keep,
                shared_lab.SHUFFLE: seed,
                **variables,
            }.items():
                patch.setenv(name, value)
            patch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
            options = ("--import-mode=importlib", "--assert=plain", "--tb=line")
            result = pytester.runpytest_inprocess(*options, *words, no_reraise_ctrlc=True)
        return " ".join(fake.events), result.parseoutcomes()

    return once


def test_the_files_of_a_folder_share_one_lab_and_no_scenario_sees_another_stack(run):
    assert run("one") == ("blank deploy a up b up c up down", {"passed": 3})


def test_each_folder_gets_its_own_lab_and_a_usual_file_gets_blank_phones(run):
    events, _ = run("one/test_second.py", "two", "usual")
    assert events == "blank deploy c up blank deploy x up blank 1 2 down"


def test_a_failed_scenario_gives_the_next_one_a_new_lab(run):
    events = "blank deploy a blank deploy b up c up down"
    assert run("one", FAILS="a") == (events, {"failed": 1, "passed": 2})


def test_a_scenario_that_leaves_the_lab_unhealthy_is_an_error_and_harms_no_other(run):
    events = "blank deploy a up blank deploy b up c up down"
    assert run("one", BREAKS="a") == (events, {"errors": 1, "passed": 3})


def test_a_class_is_one_scenario_and_an_unchanged_healthy_lab_needs_no_up(run):
    assert run("steps") == ("blank deploy p q up r down", {"passed": 3})


def test_an_unhealthy_lab_is_an_error_although_its_file_is_unchanged(run):
    assert run("steps", BREAKS="r") == ("blank deploy p q up r up down", {"errors": 1, "passed": 3})


def test_a_failure_early_in_a_class_gives_the_next_scenario_a_new_lab(run):
    assert run("steps", FAILS="p")[0] == "blank deploy p q blank deploy r down"


def test_a_shuffle_keeps_the_order_inside_a_class(run):
    orders = {run("steps", seed=seed)[0] for seed in "1245"}
    assert orders == {"blank deploy p q up r down", "blank deploy r p q up down"}


def test_ctrl_c_removes_the_lab_without_a_cleanup(run):
    assert run("steps", INTERRUPTS="q")[0] == "blank deploy p q down"
    assert run("one", INTERRUPTS="a")[0] == "blank deploy a down"


def test_in_the_release_suite_the_runner_removes_the_lab(run):
    assert run("two", CLOUDLET_RUNNER_REMOVES_LAB="1")[0] == "blank deploy x up"


def test_a_lab_that_cannot_be_deployed_is_tried_once(run, pytester):
    pytester.makepyfile(**{"one/conftest": SHARED.replace('lab.note("deploy")', "1 / 0")})
    assert run("one", keep="1") == ("blank down", {"errors": 3})


def test_a_kept_lab_serves_later_runs_also_after_a_failure(run):
    assert run("two", keep="1", FAILS="x") == ("blank deploy x up", {"failed": 1})
    assert run("two", keep="1") == ("x up", {"passed": 1})
    assert run("two")[0] == "blank deploy x up down"


@pytest.mark.parametrize("change", ["phones", "conftest", "one", "usual"])
def test_a_kept_lab_is_not_used_after_it_has_changed(run, fake, pytester, change):
    run("two", keep="1")
    if change == "phones":
        fake.is_healthy = False
    elif change == "conftest":
        pytester.makepyfile(**{"two/conftest": SHARED.replace("phones=1", "phones=2")})
    else:
        run(change, keep="1")
        fake.is_healthy = True
    assert run("two", keep="1")[0] == "blank deploy x up"


def test_a_seed_gives_one_order_and_shuffles_only_inside_a_shared_lab(run):
    first, again, other = (run("one", "usual", seed=seed)[0] for seed in "114")
    assert first == again != other
    for events in (first, other):
        words = events.split()
        assert sorted(words[2:8:2]) == ["a", "b", "c"]
        assert words[8:] == ["blank", "1", "2", "down"]
