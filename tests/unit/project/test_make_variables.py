"""make refuses a variable that is close to one of the target's own, and accepts unrelated ones."""

import os
import sys

import pytest

from cloudlet.make.__main__ import main
from cloudlet.make.checks import check
from cloudlet.make.targets import TARGETS, MakeCall, UsageError


def environment_of(line, level):
    goals = [word for word in line.split() if "=" not in word]
    variables = dict(word.split("=") for word in line.split() if "=" in word)
    about = {"STACK": "dev", "GOALS": " ".join(goals), "VARIABLES": " ".join(variables)}
    environment = {f"FROM_MAKE_{name}": value for name, value in about.items()}
    return environment | variables | {"MAKELEVEL": level}


def make(line, level="1"):
    call = MakeCall(environment_of(line, level))
    for goal in call.goals:
        check(goal, call)


def refusal(line, level="1"):
    try:
        make(line, level)
    except UsageError as error:
        return str(error)
    return ""


@pytest.mark.parametrize("target", TARGETS)
def test_every_target_refuses_typos_of_each_of_its_variables(target):
    own = ["STACK", "DEBUG", *(variable.name for variable in TARGETS[target])]
    for name in own:
        swapped = name[1] + name[0] + name[2:]
        for typo in (name.lower(), swapped, name[1:], f"{name}S", f"Q{name[1:]}"):
            if typo not in own:
                assert f"has no {typo};" in refusal(f"{target} {typo}=1")


@pytest.mark.parametrize("level", ["1", "2"], ids=["typed", "in a user's Makefile"])
@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("delete-volume VOLUME=v PHOEN=p", "PHONE=p"),
        ("delete-volume VOLUME=v PHONE_NAME=p", "PHONE=p"),
        ("down STACK=dev stack=school", "STACK=school"),
        ("upgrade phoens=p", "PHONE=p"),
        ("upgrade PHONES=p", "PHONE=p"),
        ("move no-copy=1", "NO_COPY=1"),
        ("restore VOLUEM=v", "VOLUMES=v"),
        ("move restore VOLUME=v", "VOLUMES=v"),
        ("campaign rounds=3", "ROUNDS=3"),
        ("campaign round=3", "ROUND=3"),
        ("exec CDM=id", "CMD=id"),
        ("bench RNUS=1", "RUNS=1"),
        ("test-lab MARK=ci", "MARKS=ci"),
    ],
)
def test_the_refusal_names_the_variable_that_was_meant(line, advice, level):
    assert refusal(line, level).endswith(f"write {advice}")


@pytest.mark.parametrize("target", ["up", "down", "delete-volume", "upgrade", "restore", "exec"])
def test_unrelated_variables_keep_working(target):
    assert not refusal(f"{target} CI=1 V=1 AR=a CWD=a HOME=a ZONE=a STAGE=a SOURCE=a TZ=a YES=1")


def test_a_variable_of_another_target_in_the_same_run_is_no_typo():
    assert not refusal("new-lab adopt NAME=a PHONES=3 PHONE=phone-1")
    assert not refusal("forward SERVICE=db PORT=1 PART=manual", level="2")


@pytest.mark.parametrize("line", ["up STACK=dev STACK_NAME=dev", "stop APP=wiki app=wiki"])
def test_a_users_makefile_may_have_a_similar_variable_whose_value_it_passes_on(line):
    assert not refusal(line, level="2")


@pytest.mark.parametrize(
    "line", ["preview BASH=a", "logs MAIL=a", "add API=a APT=a", "secret GET=a WGET=a NET=a"]
)
def test_a_common_variable_is_no_typo(line):
    assert not refusal(line)


@pytest.mark.parametrize(
    ("line", "level", "warning"),
    [
        ("ps APP=x", "1", "`make ps` ignores APP; it has SERVICE JSON WIDE"),
        ("backup-test VOLUME=x", "1", "`make backup-test` ignores VOLUME; leave it out"),
        ("ps APP=x", "2", ""),
        ("add up APP=x", "1", ""),
        ("ps SERVICE=x STACK=dev CI=1 YES=1", "1", ""),
    ],
)
def test_a_variable_of_another_target_gets_one_warning_and_the_command_runs(
    line, level, warning, monkeypatch, capsys
):
    monkeypatch.setattr("cloudlet.cli.main", lambda: 0)
    monkeypatch.setattr(os, "environ", os.environ | environment_of(line, level))
    monkeypatch.setattr(sys, "argv", ["cloudlet"])
    assert main("--check") == 0
    for goal in MakeCall(os.environ).goals:
        assert main(goal) == 0
        assert sys.argv[1] == goal
    assert capsys.readouterr().err == (warning and f"warning: {warning}\n")
