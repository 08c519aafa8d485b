"""Each command that was released, or that a message or a page advises, does what it says."""

import ast
import os
import re
import shlex
import subprocess
from functools import cache
from pathlib import Path
from unittest.mock import patch

import click
import pytest

from cloudlet import cli
from cloudlet.make import checks, targets
from components.project import hints
from tests.support.command_reference import PAGE, ROOT, WORDS

ENTRIES = {
    "cloudlet": "root:cloudlet",
    "lab": "commands.lab:run",
    "cloudlet.toolchain": "entries:toolchain",
}
SOURCES = [
    file for top in ("cloudlet", "components", "load_test") for file in (ROOT / top).rglob("*.py")
]
# Variables of make whose parameter has a different name.
PARAMETERS = {"usb": "cable", "list": "show", "phone_user": "user", "time": "seconds"}
PARAMETERS |= {"all": "every", "json": "as_json", "get": "name", "set": "name", "task_user": "user"}
PARAMETERS |= {"round": "only", "from": "source", "from_": "source", "to": "target"}
PARAMETERS |= {"app": "service"}
NUMBERS = {"port": "8080", "seed": "3", "round": "7"}


def parse(program, *words):
    """The values that the command's handler gets; none for --help."""
    seen = {}
    invoke = click.Command.invoke

    def record(command, context):
        if isinstance(command, click.Group):
            return invoke(command, context)
        seen.update(
            context.params, command=command.name, simulated=getattr(context.obj, "name", "")
        )
        return 0

    with patch.object(click.Command, "invoke", record), patch.dict(os.environ):
        assert cli.main(words, ENTRIES[program]) == 0, words
    return seen


@cache
def forwarded(*words):
    """The commands that make runs. Each target prints its environment, for the adapter here."""
    assert "clean" not in words, "its recipe would delete this checkout's .venv"
    skipped = ["-o", "ready", "-o", "ready-load", "-o", "check-arguments", "MADE=1"]
    skipped += ["CLOUDLET=sh -c 'exec env -0 TARGET=$$0'"]
    printed = subprocess.check_output(
        ["make", *skipped, *words], cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True
    )
    pairs = [line.partition("=")[::2] for line in printed.split("\0")]
    invocation = targets.MakeCall(dict(pairs))
    goals = [value for name, value in pairs if name == "TARGET"]
    for goal in goals:
        checks.check(goal, invocation)
    return [command for goal in goals if (command := targets.command(goal, invocation))]


def read(line):
    """As `parse`. For make, it also checks that each variable reaches its parameter."""
    program, *words = shlex.split(re.sub(r"^\S*python3? -m ", "", line), comments=True)
    if program != "make":
        return parse(program, *words)
    goals = [word for word in words if "=" not in word and word != "-s"]
    if "clean" in goals or not all({goal, goal.split("-")[0]} & set(WORDS) for goal in goals):
        # These would do their work here. test_docs.py checks that the targets exist.
        return {}
    if goals[0].startswith("ready"):
        return {}
    values = [parse("cloudlet", *command) for command in forwarded(*words)][-1]
    for name, _, value in (word.partition("=") for word in words if "=" in word):
        # DEBUG travels in the environment; test_makefile.py checks that.
        if name != "DEBUG":
            check(values, name.lower(), value, line)
    return values


def check(values, variable, wanted, line):
    got = values[variable if variable in values else PARAMETERS[variable]]
    if variable == "cmd":
        assert got in (("sh", "-c", wanted), tuple(shlex.split(wanted))), line
    elif variable == "app" and isinstance(got, tuple):
        assert got == (wanted,), line
    elif isinstance(got, tuple):
        assert got == tuple(wanted.replace(",", " ").split()), line
    elif isinstance(got, bool):
        assert got is (wanted in (True, "1")), line
    else:
        assert got == type(got)(wanted), line


def advised_by_messages():
    """Of each call of `hint`: its words, and its variables with examples for computed values."""
    for file in SOURCES:
        text = file.read_text()
        for call in ast.walk(ast.parse(text if re.search(r"hint\(|not_empty", text) else "")):
            name = ast.unparse(call.func).rpartition(".")[2] if isinstance(call, ast.Call) else ""
            if name == "not_empty" and file.parent.name == "commands":
                words = file.stem.replace("_", "-")
            elif name == "hint" and file.name != "options.py":
                words = ast.literal_eval(call.args[0])
            else:
                continue
            yield (
                words,
                {
                    key.arg: key.value.value
                    if isinstance(key.value, ast.Constant)
                    else NUMBERS.get(key.arg, f"a {key.arg}")
                    for key in call.keywords
                },
            )


@pytest.fixture(params=["make", "cloudlet"])
def program(request, monkeypatch):
    monkeypatch.setattr(hints, "is_checkout", lambda _: request.param == "make")
    return request.param


@pytest.mark.integration
def test_each_hint_gives_its_values_to_its_command(program):
    advised = list(advised_by_messages())
    assert len(advised) > 50
    for words, variables in advised:
        if "stack" in variables:
            variables["stack"] = "school"
        line = hints.hint(words, **variables)
        assert line.startswith(program) or words == "init"
        values = read(line)
        for name, value in variables.items():
            check(values, name, value, line)


def test_a_hint_for_the_simulator_names_its_lab(program):
    values = read(hints.simulator_hint("start phone-2", name="x"))
    assert (values["simulated"], values["command"], values["phone"]) == ("x", "start", "phone-2")


def test_a_flag_is_spelled_for_its_reader(program):
    assert hints.option_hint("yes") == {"make": "YES=1", "cloudlet": "--yes"}[program]


def test_no_message_spells_a_variable_of_make_by_itself():
    variables = {"DEBUG", *(it.name for target in targets.TARGETS.values() for it in target)}
    spelled = re.compile(rf"[ (`\"]({'|'.join(variables - {'NAME', 'KEY'})})=")
    # The simulator's Dockerfiles have a build argument with the name of one such variable.
    texts = {file: file.read_text().replace('[f"BASE={base}"', "") for file in SOURCES}
    found = {file.name for file, text in texts.items() if spelled.search(text)}
    # dial.py runs alone, and has both spellings. The last three report errors in make's form.
    assert found == {"hints.py", "dial.py", "checks.py", "targets.py", "make_form.py"}


def advised_by(page):
    """Lines of shell blocks, and commands in a sentence that have more than their name."""
    text = page.read_text()
    start = r"(?:make|cloudlet|\S*python3? -m (?:cloudlet|lab)) "
    blocks = "".join(re.findall(r"^```sh\n(.*?)^```", text, re.MULTILINE | re.DOTALL))
    # The shell replaces a loop's variable before make sees it.
    for variable in re.findall(r"^for (\w+) in ", blocks, re.MULTILINE):
        blocks = re.sub(rf"\${variable}\b", "1", blocks)
    word = r"""(?:'[^']*'|"[^"\n]*"|[^\n|;&<>)'"#])"""
    yield from re.findall(
        rf"(?:^ *|[|(&] ?)({start}{word}+)", blocks.replace("\\\n", ""), re.MULTILINE
    )
    for line in re.findall(rf"`({start}[^`]+)`", text):
        if re.search(r"=| --|\d|_", line) and "COMMAND" not in line:
            yield re.sub(r"<[\w -]+>|…|\.\.\.", "1", " ".join(line.split()))


@pytest.mark.integration
def test_each_command_in_the_manual_is_understood():
    pages = {*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("cloudlet/**/*.md")}
    pages |= {*ROOT.glob("load_test/*.md")}
    lines = {line for page in pages - {PAGE} for line in advised_by(page)}
    assert len(lines) > 50
    wrong = []
    for line in sorted(lines):
        try:
            read(line.replace("$STACK", "school"))
        except AssertionError, KeyError, targets.UsageError, subprocess.CalledProcessError:
            wrong.append(line)
    assert wrong == []


@pytest.mark.parametrize(
    ("target", "words"),
    [
        *((word, word) for word in ("up", "preview", "refresh", "down", "env", "lock")),
        *((word, word) for word in ("volumes", "backup-test", "load-ui")),
        ("status HTML=a.html", "status --html a.html"),
        ("logs SERVICE=a_b", "logs a_b"),
        ("shell PHONE=p CMD='id -u'", "shell p -- sh -c 'id -u'"),
        ("add APP=a NAME=n", "add a --name n"),
        ("adopt PHONE=p USB=u YES=1", "adopt p --cable u --yes"),
        ("identify PHONE=p", "identify p"),
        ("upgrade PHONE=p TIME=9 YES=1", "upgrade p --seconds 9 --yes"),
        ("drill-reboot PHONE=p TIME=9 YES=1", "drill-reboot p --seconds 9 --yes"),
        ("recover PHONE=p YES=1", "recover p --yes"),
        ("move VOLUME=v PHONE=p NO_COPY=1 YES=1", "move v p --no-copy --yes"),
        ("backup FILE='a \"b' VOLUMES=v YES=1", "backup --file 'a \"b' --volumes v --yes"),
        ("restore FILE=f VOLUMES=v YES=1", "restore f --volumes v --yes"),
        ("restore PHONE=p AT=3h LIST=1", "restore --phone p --at 3h --list"),
        ("load USERS=3 CLIMB=4 TIME=5 TAGS=menu", "load --users 3 --climb 4 --time 5s --tags menu"),
        ("drill USERS=3 TAGS=list PHONE=p", "drill --users 3 --tags list --phone p"),
        ("campaign SEED=4 ROUNDS=9 ROUND=2", "campaign --seed 4 --rounds 9 --round 2"),
        ("campaign OWNER=1 SEED=1,2 KEEP_GOING=1", "campaign --owner --seed 1,2 --keep-going"),
        ("new-lab NAME=n PHONES=2 ADDRESS=a SHOP=s", "new-lab n --phones 2 --address a --shop s"),
        ("new-lab NAME=n GATEWAY=g SSID=s FORGET=f", "new-lab n --gateway g --ssid s --forget f"),
        ("new-lab NAME=n PHONE_USER=u KEY_FILE=k", "new-lab n --user u --key-file k"),
    ],
)
@pytest.mark.integration
@pytest.mark.promise("released-names")
def test_released_variables_and_flags_mean_the_same(target, words):
    assert read(f"make {target}") == read(f"cloudlet {words}") != {}


@pytest.mark.parametrize(
    ("line", "values"),
    [
        ("cloudlet refresh up", {"then": "up", "stack": "exported"}),
        ("cloudlet shell p --stack s -- ls -h", {"stack": "s", "cmd": ("ls", "-h")}),
        ("cloudlet add a b", {"app": ("a", "b")}),
        ("cloudlet pulumi --help", {"arguments": ("--help",)}),
        ("cloudlet pulumi -C x config -- -v", {"arguments": ("-C", "x", "config", "--", "-v")}),
        ("cloudlet completion fish", {"shell": "fish"}),
        ("cloudlet load", {"users": 300, "climb": 60, "time": 180, "tags": ()}),
        ("cloudlet up -h", {}),
        ("cloudlet drill --lab x", {"lab": "x", "users": 50, "tags": ("menu", "orders")}),
        ("cloudlet.toolchain ensure", {"command": "ensure"}),
        ("lab --name x up 2 --kind a --kind b", {"simulated": "x", "count": 2, "kind": ("a", "b")}),
        ("lab up --blank --images-for=f", {"count": 4, "blank": True, "images_for": Path("f")}),
        ("lab down --keep-images --only-own", {"keep_images": True, "only_own": True}),
        *((f"lab {word} p", {"phone": "p"}) for word in ("stop", "kill", "start", "reboot")),
        ("lab status", {"simulated": "dev"}),
        ("lab config 8", {"count": 8}),
        ("lab replace p --kind doas", {"kind": "doas"}),
        ("lab clock p -7200", {"seconds": -7200}),
        ("lab wifi p off", {"state": "off"}),
        ("lab air p add s --password w --no-route --signal 9", {"password": "w", "signal": 9}),
        *((f"lab virtual {word}", {"command": word}) for word in ("up", "down", "config")),
        ("lab virtual air s on", {"ssid": "s", "state": "on"}),
    ],
)
@pytest.mark.promise("released-names")
def test_released_words_keep_their_meaning(monkeypatch, line, values):
    monkeypatch.setenv("STACK", "exported")
    assert values.items() <= read(line).items()
