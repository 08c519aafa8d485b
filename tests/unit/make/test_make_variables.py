"""make refuses a variable that is close to one of the target's own, and accepts unrelated ones."""

import os
import re
import sys

import pytest

from cloudlet.make.__main__ import main
from cloudlet.make.checks import check, warnings
from cloudlet.make.targets import TARGETS, MakeCall, UsageError, command
from tests.support.command_reference import ROOT

# From the help, so that a new target needs no edit here.
REMOVING = re.findall(
    r"^([a-z-]+):.*## .*\b(?:remove|delete|restore)\b",
    (ROOT / "Makefile").read_text(),
    re.MULTILINE,
)
PASSED = "and only puts it into the environment"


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


def near_misses(name):
    """Yields the name in both cases and numbers, as it is and with each slip of one letter."""
    for word in (name, f"{name}S"):
        for at in range(len(word)):
            start, letter, rest = word[:at], word[at], word[at + 1 :]
            swapped = start + rest[:1] + letter + rest[1:]
            for slip in (word, swapped, start + rest, f"{start}Q{rest}", start + letter * 2 + rest):
                yield from (slip, slip.lower(), slip.title(), f"{slip}_NAME")


@pytest.mark.parametrize("target", REMOVING)
def test_a_target_that_removes_refuses_every_near_miss_of_a_variable_that_would_narrow_it(target):
    own = {variable.name for variable in TARGETS[target]}
    typos = {typo for name in ("APP", "PHONE", "SERVICE", "VOLUME") for typo in near_misses(name)}
    complete = " ".join(f"{name}=1" for name in own)
    assert not refusal(f"{target} {complete}")
    assert [typo for typo in typos - own if not refusal(f"{target} {complete} {typo}=a")] == []


@pytest.mark.parametrize("target", REMOVING)
@pytest.mark.parametrize(
    ("names", "advice"),
    [
        ("LAB NAME lab Name LABS LAB_NAME", "STACK=school"),
        ("DRY_RUN DRYRUN dry-run DryRun DRY dry DRY_RNU IS_DRY_RUN", "or anything like it"),
    ],
)
def test_a_target_that_removes_refuses_a_guess_for_the_lab_or_a_dry_run(target, names, advice):
    complete = " ".join(f"{variable.name}=1" for variable in TARGETS[target])
    for name in names.split():
        line = f"{target} {complete} {name}=school"
        assert advice in refusal(line)
        assert not refusal(f"{line} STACK=school", level="2")


def test_the_help_shows_which_targets_remove():
    assert {"down", "clean", "remove", "delete-volume", "restore"} <= {*REMOVING}


def test_a_target_that_removes_leaves_another_goals_variable_to_that_goal():
    assert not refusal("backup down VOLUMES=a")
    assert not refusal("down new-lab NAME=a PHONES=3")


@pytest.mark.parametrize("target", TARGETS)
def test_a_users_makefile_may_loop_over_the_plural_of_a_variable(target):
    for name in ("STACK", *(variable.name for variable in TARGETS[target])):
        assert "has no" not in refusal(f"{target} {name}S=1,2 {name}=1", level="2")


@pytest.mark.parametrize("level", ["1", "2"], ids=["typed", "in a user's Makefile"])
@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("delete-volume VOLUME=v PHOEN=p", "PHONE=p"),
        ("delete-volume VOLUME=v PHONE_NAME=p", "PHONE=p"),
        ("down stack=school", "STACK=school"),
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
    assert not refusal("new-lab adopt NAME=a STACK=a PHONES=3 PHONE=phone-1")
    assert not refusal("forward SERVICE=db PORT=1 PART=manual", level="2")


@pytest.mark.parametrize("line", ["up STACK=dev STACK_NAME=dev", "stop APP=wiki app=wiki"])
def test_a_users_makefile_may_have_a_similar_variable_whose_value_it_passes_on(line):
    assert not refusal(line, level="2")


@pytest.mark.parametrize(
    "line", ["preview BASH=a", "logs MAIL=a", "add API=a APT=a", "secret GET=a WGET=a NET=a"]
)
def test_a_common_variable_is_no_typo(line):
    assert not refusal(line)


def arguments(line, level="1", **environment):
    make(line, level)
    call = MakeCall(environment | environment_of(line, level))
    return command(call.goals[-1], call)[3:]


@pytest.mark.parametrize("target", ["up", "preview", "ps", "logs", "restart", "backup", "restore"])
def test_app_names_one_application_but_only_on_the_command_line(target):
    assert {*arguments(f"{target} APP=wiki")} - {"", "--app"} == {"wiki"}
    assert "wiki" not in arguments(target, APP="wiki")


@pytest.mark.parametrize(
    ("line", "level", "expected"),
    [
        ("add up APP=./wiki", "1", []),
        ("remove preview APP=wiki", "1", []),
        ("start ps APP=wiki", "1", []),
        ("start logs APP=wiki SERVICE=wiki_web", "1", ["wiki_web"]),
        ("backup APP=wiki VOLUMES=shop", "2", ["--volumes", "shop"]),
        ("stop restore APP=wiki FILE=f.age", "1", ["--file", "f.age", "--app", "wiki"]),
    ],
)
def test_a_line_that_had_a_meaning_without_app_keeps_it(line, level, expected):
    assert arguments(line, level) == expected


def test_update_does_not_advise_a_services_name_for_app():
    assert "APP=larder_app" not in refusal("update SERVICE=larder_app")
    assert "write APP=" in refusal("update SERVICE=larder_app")


@pytest.mark.parametrize(
    ("line", "level", "warning"),
    [
        ("ps PHONE=x", "1", "`make ps` ignores PHONE; it has SERVICE APP JSON WIDE"),
        ("backup-test VOLUME=x", "1", "`make backup-test` ignores VOLUME; leave it out"),
        ("add APP=x SANDBOX=1", "1", f"`make add` has no SANDBOX, {PASSED}; it has APP NAME YES"),
        ("volumes SIZE=1", "1", f"`make volumes` has no SIZE, {PASSED}; it has WIDE"),
        ("add APP=x SANDBOX=1", "2", ""),
        ("up CLOUDLET_OFFLINE=1 https_proxy=x NO_COLOR=1 TZ=UTC PYTHON=python3", "1", ""),
        ("ps PHONE=x", "2", ""),
        ("add up APP=x", "1", ""),
        ("ps SERVICE=x STACK=dev CI=1 YES=1", "1", ""),
    ],
)
def test_a_variable_that_the_target_lacks_gets_one_warning_and_the_command_runs(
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


@pytest.mark.parametrize("level", ["1", "2"])
@pytest.mark.parametrize("target", ["up", "preview", "backup", "restore"])
def test_an_empty_app_does_not_mean_the_whole_lab(target, level):
    assert "APP is empty" in refusal(f"{target} APP=", level)


@pytest.mark.parametrize("level", ["1", "2"])
@pytest.mark.parametrize("name", ["FILE", "VOLUMES", "AT", "PHONE"])
def test_an_empty_variable_does_not_make_restore_take_other_data(name, level):
    assert f"{name} is empty" in refusal(f"restore {name}= YES=1", level)


@pytest.mark.parametrize("target", ["remove", "stop", "start", "logs", "restart"])
def test_an_application_after_stack_is_answered_with_app(target):
    call = MakeCall(environment_of(f"{target} STACK=notes", "1") | {"FROM_MAKE_STACK": "notes"})
    with pytest.raises(UsageError, match=f"write `make {target} APP=notes`"):
        check(target, call)


@pytest.mark.parametrize("level", ["1", "2"])
def test_exported_volumes_do_not_take_the_place_of_a_typed_app(level):
    call = MakeCall(environment_of("restore APP=notes", level) | {"VOLUMES": "wiki"})
    assert "notes" in command("restore", call)


@pytest.mark.parametrize(
    ("target", "name"),
    [("restore", "FILE"), ("restore", "AT"), ("backup", "VOLUMES"), ("update", "UNDO")],
)
def test_the_environment_chooses_no_data_without_a_word(target, name):
    exported = MakeCall(environment_of(f"{target} APP=notes", "1") | {name: "1"})
    typed = MakeCall(environment_of(f"{target} APP=notes {name}=1", "1"))
    (warning,) = warnings(target, exported)
    assert f"{name}=1 from the environment" in warning
    assert warnings(target, typed) == []
