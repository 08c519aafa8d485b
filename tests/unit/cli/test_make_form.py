"""With `cloudlet` in place of `make`, a command of the manual does the same."""

import os
import re
import shlex
import subprocess
import sys
from unittest.mock import patch

import click
import pytest

from cloudlet import cli
from cloudlet.make.targets import TARGETS, UsageError
from components.project import run_log
from tests.support.command_reference import ROOT, WORDS
from tests.unit.cli.test_spellings import advised_by, forwarded
from tests.unit.make.test_make_variables import REMOVING

PAGES = [
    *(ROOT / "README.md", ROOT / "docs/README.md"),
    *(page for top in ("start", "guides") for page in ROOT.glob(f"docs/{top}/**/*.md")),
]
RULES = (ROOT / "Makefile").read_text() + (ROOT / "tests/rules.mk").read_text()
# The targets that `make help` lists, but that run no command of cloudlet.
CLONE_TARGETS = sorted({*re.findall(r"^([a-z-]+):.*#@ ", RULES, re.MULTILINE)} - {*WORDS})
REFUSED = "refused"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    for name in ("Pulumi.yaml", "Pulumi.dev.yaml", "Pulumi.school.yaml"):
        (tmp_path / name).write_text("name: cloudlet\n" if name == "Pulumi.yaml" else "")
    monkeypatch.chdir(tmp_path)
    with patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True):
        yield tmp_path


def result(*words, shown=()):
    """The command that would run, with its values and the ``shown`` part of its environment."""
    seen = {}
    invoke = click.Command.invoke

    def record(command, context):
        if isinstance(command, click.Group):
            return invoke(command, context)
        # make passes "" for an argument that the user has left out.
        values = {name: value for name, value in context.params.items() if value not in ("", ("",))}
        seen.update({name: value for name, value in values.items() if value not in (None, ())})
        seen.update({name: os.environ.get(name) for name in shown}, command=context.command_path)
        return 0

    with patch.object(click.Command, "invoke", record), patch.dict(os.environ):
        return seen if cli.main(words) == 0 else REFUSED


def result_of_make(*words):
    try:
        # This clone's user may have selected a lab.
        (command,) = forwarded(*words, f"CLOUDLET_SELECTION_FILE={os.devnull}")
    except UsageError:
        return REFUSED
    return result(*command)


def manual_commands():
    for page in PAGES:
        yield from (line for line in advised_by(page) if line.startswith("make "))
        yield from re.findall(r"`(make [a-z -]+)`", page.read_text())


@pytest.mark.integration
def test_each_make_command_of_the_manual_does_the_same_with_cloudlet():
    without_redirection = (re.sub(r" [<>] ?[\w.]+$", "", line) for line in manual_commands())
    lines = {tuple(shlex.split(line, comments=True)[1:]) for line in without_redirection}
    # make does the work of `clean` and `ready` itself. The clone's targets have their own test.
    own_recipes = {words for words in lines if words[0] in ("clean", "ready")}
    assert REFUSED not in [result(*words) for words in own_recipes]
    lines = {words for words in lines - own_recipes if words[0] not in CLONE_TARGETS}
    assert len(lines) > 150
    for words in sorted(lines):
        expected, actual = result_of_make(*words), result(*words)
        if words == ("refresh", "up"):
            # `refresh` itself passes this line on to `up`.
            assert actual["then"] == "up"
        elif any("=" in word for word in words):
            assert actual == expected != REFUSED, words
        elif actual == REFUSED:
            # A sentence names the command, without the argument that it needs.
            assert expected == REFUSED or words[0] in ("cp", "new-lab"), words
        else:
            assert actual == expected, words


@pytest.mark.parametrize("target", CLONE_TARGETS)
def test_a_target_that_only_a_clone_has_says_so(target, capsys):
    assert cli.main([target, "PART=unit"]) == 2
    assert f"run `make {target}` in a clone" in capsys.readouterr().err


def test_version_as_a_command_names_the_option(capsys):
    assert cli.main(["version"]) == 2
    assert "write `cloudlet --version`" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "same"),
    [
        ("secret GET=NAME STACK=school", "secret get NAME --stack school"),
        ("STACK=school status JSON=1", "status --json --stack school"),
        ("refresh up FORCE=wiki", "up --refresh --force wiki"),
        ("-s env", "env"),
        ("secret GET=NAME STACK=school", "secret get --stack school NAME"),
        ("down YES=0", "down"),
        ("search WORD=a=b", "search a=b"),
        ("cp FROM=-a=b TO=v:/", "cp -- -a=b v:/"),
        ("exec SERVICE=web 'CMD=A=1 echo $$ $(id)'", "exec web -- sh -c 'A=1 echo $$ $(id)'"),
    ],
)
def test_both_forms_reach_the_same_command(line, same):
    assert result(*shlex.split(line)) == result(*shlex.split(same)) != REFUSED


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("exec web -- env STACK=school", "cmd", ("env", "STACK=school")),
        ("exec web -- PHONE=p -s", "cmd", ("PHONE=p", "-s")),
        ("exec up CMD=id", "cmd", ("CMD=id",)),
        ("shell shell CMD=1 env", "cmd", ("CMD=1", "env")),
        ("shell phone-1 -- STACK=school env", "cmd", ("STACK=school", "env")),
        ("pulumi config set A=b", "arguments", ("config", "set", "A=b")),
        ("new-lab --ssid NAME=x school", "ssid", "NAME=x"),
        ("add --name APP=x notes", "name", "APP=x"),
        ("status --stack=school", "stack", "school"),
        ("secret get GET=x", "name", "GET=x"),
        ("search a=b", "word", ("a=b",)),
        ("search app=b", "word", ("app=b",)),
        ("cp v:/a=b TO=here", "target", "TO=here"),
        ("cp -- FROM=missing v:/", "source", "FROM=missing"),
        ("cp FILE=there v:/", "source", "FILE=there"),
        ("add FILE=there", "app", ("FILE=there",)),
        ("restore FILE=there", "file", "FILE=there"),
    ],
)
def test_an_argument_with_an_equals_sign_stays_an_argument(project, line, name, value):
    (project / "FILE=there").touch()
    assert result(*line.split())[name] == value


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("down APP=notes", "`cloudlet down` removes the whole lab"),
        ("down NAME=school", "`cloudlet down STACK=school`"),
        ("down YES=1 school", "`cloudlet down STACK=school`"),
        ("down STACK=", "STACK is empty"),
        ("clean STACK=school", "`cloudlet down STACK=school`"),
        ("down YES=maybe", "neither yes nor no"),
        ("delete-volume VOLUME=v PHOEN=p", "write PHONE=p"),
        ("restore VOLUME=v", "write VOLUMES=v"),
        ("secret SET=NAME value", "shell's history"),
        ("secret GET=NAME --stack school", "in one form"),
        ("up YES=1 status", "one command at a time"),
        ("shell phone-1 STACK=school -- sudo reboot", "in one form"),
        ("shell --debug phone-1 STACK=school", "in one form"),
        ("--debug shell phone-1 STACK=school -- reboot", "in one form"),
        ("shell phone-1 DEBUG=1 STACK=school -- reboot", "in one form"),
        ("shell phone-1 STACK=schol -- reboot", "in one form"),
        ("shell phone-1 stack=school -- reboot", "in one form"),
        ("shell phone-1 reboot STACK=school", "write it after --"),
        ("secret set STACK=school", "in one form"),
        ("add miniflux NAME=rss", "in one form"),
        ("add --yes APP=miniflux", "in one form"),
        ("secret get password STACK=school", "`cloudlet secret` takes either"),
        ("secret get password DEBUG=1", "`cloudlet secret` takes either"),
        ("remove APP=notes APP=wiki", "APP is given twice"),
        ("remove NAME=notes", "choose with APP"),
        ("remove APP=notes NAME=school", "`cloudlet remove STACK=school`"),
        ("delete-volume NAME=notes_data", "choose with VOLUME"),
        ("search APP=wiki", "write WORD=wiki"),
        ("search WORD=rss reader", "such as reader. A value with spaces needs quotes"),
        ("new-lab NAME=x SSID=My Wifi", "such as Wifi. A value with spaces needs quotes"),
        ("init UPGRADE=1", "takes no variables; `cloudlet init --help`"),
        ("preview school", "to choose the lab, write --stack school"),
        ("backup school", "to choose the lab, write --stack school"),
        ("up ,", "APP is empty"),
        ("--stack school preview", "write --stack right after the command's name"),
        ("secret --stack school get password", "write --stack after get or set"),
        ("help", "write `cloudlet --help`"),
    ],
)
@pytest.mark.parametrize("level", ["", "2"], ids=["typed", "in a user's Makefile"])
def test_a_mistake_runs_nothing_in_any_folder_of_the_project(project, capsys, line, advice, level):
    (project / "apps").mkdir()
    os.chdir(project / "apps")
    os.environ["MAKELEVEL"] = level
    assert result(*line.split()) == REFUSED
    assert advice in capsys.readouterr().err


@pytest.mark.parametrize("target", TARGETS)
def test_each_command_refuses_a_misspelled_lab(target, capsys):
    assert result(target, "stack=school") == REFUSED
    assert "STACK=school" in capsys.readouterr().err


@pytest.mark.parametrize("target", TARGETS)
def test_no_command_takes_the_lab_for_an_argument(target, capsys):
    assert result(target, "word", "STACK=school") == REFUSED
    assert "in one form" in capsys.readouterr().err


def complete_line(target):
    return [target, *(f"{variable.name}=1" for variable in TARGETS[target])]


@pytest.mark.parametrize("target", REMOVING)
@pytest.mark.parametrize("name", ["FOO", "DRY_RUN", "JSON", "CLOUDLET_STACK", "PULUMI_BACKEND_ULR"])
def test_a_command_that_removes_refuses_a_variable_that_it_does_not_know(target, name, capsys):
    os.environ["YES"] = "1"
    assert result(*complete_line(target), f"{name}=1") == REFUSED
    assert f"has no {name}" in capsys.readouterr().err


@pytest.mark.parametrize("target", REMOVING)
def test_a_command_that_removes_takes_the_manuals_environment_variables(target):
    page = (ROOT / "docs/reference/settings.md").read_text()
    table = page.partition("\n## Environment variables\n")[2].partition("\n## ")[0]
    names = re.findall(r"`((?:CLOUDLET|PULUMI)_\w+)`", table)
    assert "PULUMI_BACKEND_URL" in names
    variables = [f"{name}=" for name in names]
    assert result(*complete_line(target), "YES=1", "DEBUG=0", *variables) != REFUSED


def test_the_selected_lab_is_the_default(project):
    (project / ".cloudlet").mkdir()
    (project / ".cloudlet/selected-lab").write_text("school\n")
    assert result("status", "JSON=1")["stack"] == "school"


def test_variables_reach_the_environment():
    values = result("up", "TAG=2", "DEBUG=yes", shown=("TAG", run_log.DEBUG))
    assert (values["TAG"], values[run_log.DEBUG]) == ("2", "1")


def test_only_makes_form_takes_variables_from_the_environment():
    os.environ["PHONE"] = "phone-2"
    assert result("upgrade", "YES=1")["phone"] == "phone-2"
    assert "phone" not in result("upgrade", "--yes")


def test_a_variable_of_another_command_gets_a_warning(capsys):
    assert result("status", "TAIL=1") == result("status")
    assert "`cloudlet status` ignores TAIL" in capsys.readouterr().err


@pytest.mark.integration
def test_a_line_without_variables_does_not_load_the_translation():
    code = "import sys, cloudlet.cli; cloudlet.cli.main(['use', '-h']); print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True).split()
    assert "cloudlet.cli.commands.use" in loaded
    assert "cloudlet.make" not in loaded


def test_a_variable_after_an_option_gets_the_same_explanation_as_before_it(capsys):
    assert result("preview", "BASE=HEAD", "--stack", "school") == REFUSED
    explanation = capsys.readouterr().err
    assert result("preview", "--stack", "school", "BASE=HEAD") == REFUSED
    assert capsys.readouterr().err == explanation


def test_unattended_is_not_taken_for_a_typo_of_update(capsys):
    assert result("follow", "--unattended") == REFUSED
    assert "--update" not in capsys.readouterr().err
    assert result("follow", "--updat") == REFUSED
    assert "--update" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("down wiki", "run `cloudlet remove wiki` and `cloudlet up`; to stop it"),
        ("down wiki shop --stack school", "`cloudlet remove wiki --stack school`"),
        ("down school", "to choose the lab, write `cloudlet down --stack school`"),
    ],
)
def test_down_with_a_name_removes_nothing_and_says_what_to_write(line, advice, capsys):
    assert result(*line.split()) == REFUSED
    assert advice in capsys.readouterr().err
