"""Each command acts on the lab that the user has named, in whichever way, or on none."""

import os
import shlex
import shutil
import subprocess
from pathlib import Path
from unittest.mock import Mock, patch

import click
import pytest

from cloudlet import cli
from cloudlet.cli import make_form, prepare
from cloudlet.lab_file.lab_location import parse_invocation
from cloudlet.make.targets import TARGETS, UsageError
from cloudlet.operations import passphrase, pulumi_cli
from cloudlet.operations.backup import restore
from cloudlet.pulumi_run.launch import Launch
from cloudlet.pulumi_run.short_commands import PulumiCli
from components.project import dial_file
from components.project.hints import LAB
from components.project.own_program import forget_form
from components.project.selection import selection_file
from tests.support.advised import arguments
from tests.support.command_reference import ROOT, TOP, WORDS
from tests.unit.cli.test_make_form import REFUSED, result
from tests.unit.cli.test_spellings import forwarded

LAB_FILE = "config:\n  cloudlet:ssh: {}\n  cloudlet:phones: {phone-1: {address: 127.0.0.1}}\n"
# These act on the folder, on the simulator, or on the lab that their argument names.
WITHOUT_LAB = {"clean", "completion", "init", "lab", "new-lab", "ready", "use"}
VARIABLES = ("STACK", "PULUMI_OPTION_STACK", "PULUMI_STACK")


def complete_lines(name):
    """The shortest lines that a command, or each of its subcommands, accepts."""
    command = TOP.command.get_command(TOP, name)
    for words, one in (
        [([name, sub], one) for sub, one in command.commands.items()]
        if isinstance(command, click.Group)
        else [([name], command)]
    ):
        needed = [it for it in one.params if isinstance(it, click.Argument) and it.required]
        yield " ".join([*words, *["1"] * len(needed)])


LINES = [
    line for name in WORDS if name not in {*WITHOUT_LAB, "pulumi"} for line in complete_lines(name)
]
TARGETS_WITH_LAB = [target for target in TARGETS if target not in WITHOUT_LAB]
PULUMI_LINES = [
    *("up", "update", "preview", "pre", "refresh", "destroy", "down", "dn", "watch", "import"),
    *("config", "config set a b", "state delete a", "logs", "cancel", "about"),
    *("stack", "stack output", "stack export", "stack import", "stack rm", "stack remove"),
]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    for name in ("dev", "school", "home"):
        (tmp_path / f"Pulumi.{name}.yaml").write_text(LAB_FILE)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(pulumi_cli, "ROOT", tmp_path)
    monkeypatch.setattr(prepare, "pulumi", lambda: None)
    with patch.dict(os.environ):
        yield tmp_path


@pytest.fixture
def own_program(project):
    for file in project.glob("Pulumi.*.yaml"):
        file.write_text("config:\n  cloudlet:devices: {}\n")
    dial_file.update(project)
    forget_form()


def run(line):
    os.environ.pop(LAB, None)
    return cli.main(shlex.split(line))


def name_school(way):
    """Names the lab school, and the lab home in each weaker way. Returns words for the command."""
    ways = ["use", *reversed(VARIABLES), "--stack"]
    for one in ways[: ways.index(way) + 1]:
        lab = "school" if one == way else "home"
        if one == "use":
            assert run(f"use {lab}") == 0
        elif one in VARIABLES:
            os.environ[one] = lab
    return ["--stack", "school"] * (way == "--stack")


def with_values(target):
    needed = [it.name for it in TARGETS[target] if it.kind == "argument"]
    return [target, *(f"{name}=1" for name in needed), *["GET=A"] * (target == "secret")]


@pytest.mark.parametrize("way", ["--stack", *VARIABLES, "use"])
def test_each_command_takes_the_lab_that_is_named_in_the_strongest_way(way):
    option = name_school(way)
    assert len(LINES) > 40
    assert {line for line in LINES if result(*line.split(), *option)["stack"] != "school"} == set()


@pytest.mark.parametrize("way", [*VARIABLES, "use"])
def test_each_command_in_makes_form_takes_the_named_lab(way):
    name_school(way)
    for target in TARGETS_WITH_LAB:
        assert result(*with_values(target), "DEBUG=0")["stack"] == "school", target
        assert result(*with_values(target), "STACK=dev")["stack"] == "dev", target


@pytest.mark.integration
@pytest.mark.parametrize("way", [*VARIABLES, "use"])
def test_each_target_of_make_takes_the_named_lab(way):
    selection_file().write_text("school" if way == "use" else "home")
    given = [f"CLOUDLET_SELECTION_FILE={selection_file()}", *[f"{way}=school"] * (way != "use")]
    for target in TARGETS_WITH_LAB:
        (command,) = forwarded.__wrapped__(*with_values(target), *given)
        assert command[command.index("--stack") + 1] == "school", target


@pytest.mark.parametrize(
    "line",
    [
        *("use up NAME=school", "new-lab up NAME=new", "clean STACK=school"),
        *(f"{target} NAME=school" for target in TARGETS_WITH_LAB if target != "add"),
    ],
)
def test_make_refuses_a_lab_that_its_target_would_ignore(line):
    with pytest.raises(UsageError, match=r"STACK=(school|new)`"):
        arguments(f"make {line}", "dev")


@pytest.mark.parametrize("variable", ["NAME", "LAB", "name", "LAB_NAME"])
def test_make_refuses_a_misspelt_lab_in_a_variable_that_its_target_would_ignore(variable):
    for target in {*TARGETS_WITH_LAB} - {"add"}:
        with pytest.raises(UsageError, match=f"STACK=typo`|has no {variable};"):
            arguments(f"make {' '.join(with_values(target))} {variable}=typo", "dev")


def test_a_name_in_place_of_a_targets_argument_gets_that_advice():
    with pytest.raises(UsageError, match="write SERVICE=web"):
        arguments("make logs NAME=web", "dev")


@pytest.mark.integration
@pytest.mark.parametrize("naming", ["--stack typo", "STACK=typo"])
def test_env_fails_for_an_unknown_lab_and_leaves_the_shell_on_no_other(monkeypatch, capsys, naming):
    monkeypatch.setattr(shutil, "which", lambda *_, **__: None)
    assert run(f"env {naming}") == 1
    printed = capsys.readouterr()
    assert "there is no Pulumi.typo.yaml" in printed.err
    script = ["sh", "-c", 'eval "$0"; echo $? $STACK', printed.out]
    assert subprocess.check_output(script, text=True) == "1 typo\n"
    assert run("env --stack school") == 0


@pytest.mark.parametrize(
    "words", ["STACK=school", "STACK=typo", "stack=typo", "STACK=", "-s school", "--stack=school"]
)
def test_no_command_passes_a_lab_on_as_an_argument(words):
    for line in [*LINES, "shell phone-1 reboot", "exec web ls", "exec web ls -l"]:
        if (line, words) in [("exec web ls", "-s school"), ("exec web ls -l", "-s school")]:
            # An option of `ls`, and none of `exec`.
            continue
        values = result(*line.split(), *words.split())
        assert values == REFUSED or values["stack"] == words.partition("=")[2], line


@pytest.mark.parametrize(
    "line",
    [
        "shell phone-1 STACK=typo reboot",
        "shell phone-1 --stack dev STACK=school reboot",
        "exec web ls --stack school",
        "pulumi config set key STACK=school",
        "lab stop STACK=school",
        "new-lab new --stack school",
        "-s lab down",
    ],
)
def test_a_lab_in_the_wrong_place_runs_nothing(project, line):
    (project / "Pulumi.lab.yaml").write_text(LAB_FILE)
    assert result(*line.split()) == REFUSED


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("uup STACK=school", "Did you mean"),
        ("test STACK=school", "run `make test` in a clone"),
        ("pulumi up STACK=school", "write --stack school"),
        ("pulumi up --config stack=a", "begin with `cloudlet pulumi --`"),
    ],
)
def test_a_refused_line_with_a_lab_gets_the_advice_that_mends_it(capsys, line, advice):
    assert result(*line.split()) == REFUSED
    assert advice in capsys.readouterr().err


def test_after_two_dashes_pulumi_gets_a_word_that_looks_like_a_lab():
    assert result("pulumi", "--", "up", "-c", "stack=a")["arguments"] == ("up", "-c", "stack=a")


@pytest.mark.parametrize("command", ["shell", "exec"])
def test_after_two_dashes_a_lab_is_for_the_remote_command(command):
    values = result(command, "a", "--", "env", "STACK=school", "--stack", "home")
    assert (values["stack"], values["cmd"]) == ("dev", ("env", "STACK=school", "--stack", "home"))


@pytest.mark.usefixtures("own_program")
def test_no_command_guesses_among_the_stacks_of_an_own_program(capsys):
    lines = [line for line in LINES if line != "env"]
    for words in [*map(str.split, lines), ["down", "YES=1"]]:
        assert result(*words) == REFUSED, words
        assert "several Pulumi stacks: dev, home, school" in capsys.readouterr().err
    run("use dev")
    assert {result(*line.split())["stack"] for line in lines} == {"dev"}


@pytest.mark.parametrize(
    ("naming", "restored"), [("", "lost"), ("--stack dev", "dev"), ("STACK=dev", "dev")]
)
def test_a_backup_chooses_the_lab_only_if_the_user_has_named_none(monkeypatch, naming, restored):
    def stop(stack, *_arguments, **_options):
        labs.append(stack.name)
        click.get_current_context().exit()

    labs = []
    monkeypatch.setattr(restore, "open_backup", lambda _: Mock(backup=Mock(stack="lost")))
    monkeypatch.setattr(restore, "restore_folder", stop)
    run(f"restore {'FILE=' * ('=' in naming)}backup.age {naming}")
    assert labs == [restored]


@pytest.fixture
def pulumis_lab(project, monkeypatch):
    """Runs `cloudlet pulumi`, and returns the stack on which Pulumi would act."""
    started = []

    def start(launch, *_):
        started.append(launch)
        click.get_current_context().exit()

    def lab_of(line):
        if run(f"pulumi {line}"):
            return REFUSED
        words, variables = started[-1].arguments, started[-1].cli.environment
        if "--stack" in words:
            return words[words.index("--stack") + 1]
        return variables.get("PULUMI_OPTION_STACK") or variables.get("PULUMI_STACK", "selected")

    create = Launch.__init__
    monkeypatch.setattr(Launch, "__init__", lambda it, *given: create(it, *given) or start(it))
    monkeypatch.setattr(shutil, "which", lambda *_, **__: "pulumi")
    monkeypatch.setattr(passphrase, "provide", lambda *_, **__: None)
    monkeypatch.setattr(PulumiCli, "has_stack", lambda _: True)
    monkeypatch.setattr(Launch, "_recover", lambda *_: None)
    return lab_of


@pytest.mark.parametrize("backend", ["file://state", "mem://"])
@pytest.mark.parametrize("way", ["--stack", *VARIABLES, "use", "default"])
def test_no_command_of_pulumi_is_left_to_pulumis_selection(pulumis_lab, way, backend):
    os.environ["PULUMI_BACKEND_URL"] = backend
    option, lab = ([], "dev") if way == "default" else (name_school(way), "school")
    labs = {line: pulumis_lab(" ".join([line, *option])) for line in PULUMI_LINES}
    assert labs == dict.fromkeys(PULUMI_LINES, lab)


@pytest.mark.parametrize(
    "words",
    [
        *("-s school", "-sschool", "-s=school", "-ys school", "-yfsschool", "--stack=school"),
        *("-s home -s school", "-s school -m -shome", "-s school -mshome", "-s school -- -s home"),
    ],
)
def test_a_stack_is_read_as_pulumi_reads_it(project, words):
    assert parse_invocation(["destroy", *words.split()], project).stack == "school"


def test_pulumi_gets_no_lab_that_the_user_may_not_mean(pulumis_lab, project, capsys):
    assert pulumis_lab("stack select school") == REFUSED
    assert "`cloudlet use school`" in capsys.readouterr().err
    (project / "other").mkdir()
    (project / "other/Pulumi.yaml").write_text("name: other\n")
    assert pulumis_lab("-C other destroy") == REFUSED
    assert pulumis_lab("-C other stack rm") == ""
    assert pulumis_lab("-C other destroy --stack prod") == "prod"


@pytest.mark.usefixtures("own_program")
def test_pulumi_gets_no_guess_among_the_stacks_of_an_own_program(pulumis_lab):
    assert {pulumis_lab(line) for line in PULUMI_LINES} == {REFUSED, ""}
    assert pulumis_lab("version") == ""


@pytest.fixture
def selected(project, capsys):
    """With the real Pulumi: returns the stack of plain `pulumi`, after `eval` of earlier output.
    Its tests are marked `slow`, because only the long run installs Pulumi for unit tests."""
    os.environ["PATH"] += f"{os.pathsep}{ROOT / '.cloudlet/bin'}"
    os.environ["PULUMI_CONFIG_PASSPHRASE"] = "private"

    def ask():
        exports.append(capsys.readouterr().out)
        script = f"{''.join(exports)}pulumi stack --show-name --non-interactive"
        done = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False)
        return done.stdout.strip()

    exports = []
    return ask


@pytest.mark.integration
@pytest.mark.slow
def test_only_env_changes_the_stack_of_plain_pulumi(selected, project):
    run("env --stack school")
    assert selected() == "school"
    for line in ("stack output -s dev", "config -s home"):
        Launch(line.split()).cli.call(*line.split())
    assert selected() == "school"
    os.environ["PULUMI_STACK"] = "school"
    run("env --stack dev")
    assert selected() == "dev"
    # Its stack cannot be created, because its key is lost.
    Path("Pulumi.broken.yaml").write_text(f"{LAB_FILE}  cloudlet:password: {{secure: a}}\n")
    run("env --stack broken")
    assert selected() == ""


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.usefixtures("own_program")
def test_env_leaves_an_own_programs_selection_unless_a_lab_is_named(selected, capsys):
    os.environ["HOME"] = str(Path.cwd())
    run("env --stack school")
    assert selected() == "school"
    assert run("env") == 0
    assert "STACK" not in capsys.readouterr().out
    assert selected() == "school"


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.usefixtures("own_program")
def test_env_leaves_the_selection_of_an_own_program_without_stack_files(selected, project):
    os.environ["HOME"] = str(Path.cwd())
    run("env --stack school")
    assert selected() == "school"
    # As with Pulumi Cloud, or with stackConfigDir.
    for file in project.glob("Pulumi.*.yaml"):
        file.unlink()
    assert run("env") == 0
    assert selected() == "school"


@pytest.mark.integration
@pytest.mark.slow
def test_env_selects_an_existing_stack_without_its_passphrase(selected):
    run("env --stack school")
    run("env --stack home")
    del os.environ["PULUMI_CONFIG_PASSPHRASE"]
    run("env --stack school")
    assert selected() == "school"


def test_a_command_on_the_simulated_computer_may_name_its_lab():
    words = ["lab", "--name", "attic", "usb", "run", "make", "adopt", "ALL=1", "STACK=attic"]
    assert make_form.translate(words) == words
