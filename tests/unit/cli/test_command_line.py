"""What a person sees who types a command: sentences, never a traceback."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations import prompts, pulumi_cli
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["drill-reboot", ""], "name a phone, as in `make drill-reboot PHONE=phone-2`"),
        (
            ["drill-reboot", "phone-2", "--seconds", "5m"],
            "'5m' is not a number of seconds from 1 to 3600; write one like 300",
        ),
        (["recover", ""], "name a phone, as in `make recover PHONE=phone-2`"),
        (["restore", ""], "name the file of a backup, as in `make restore FILE=backups/"),
        (["shell", ""], "name a phone, as in `make shell PHONE=phone-2`"),
        (["logs", ""], "name a service, as in `make logs SERVICE=go_coffee_web`"),
        (["exec", ""], "name a service, as in `make exec SERVICE=go_coffee_web`"),
        (["restart", ""], "name a service, as in `make restart SERVICE=go_coffee_web`"),
        (["forward", "", ""], "as in `make forward SERVICE=go_coffee_web PORT=8888`"),
        (["secret", "set", "TOKEN", "hush"], "stays in your shell's history"),
        (["secret", "get", "a b"], "a secret's name has letters, digits and _"),
        (["secret", "get", "phonePassword.phone-1"], "phonePasswords.PHONE"),
        (["new-lab", ""], "name the lab, as in `make new-lab NAME=school`"),
        (["new-lab", "My lab"], "with lower-case letters, digits and hyphens"),
        (["new-lab", "Class 7B"], "'Class 7B' cannot be a lab's name"),
        (["status", "--stack", ""], "--stack is empty"),
    ],
)
def test_what_make_was_not_given_is_asked_for(
    arguments: Sequence[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.main(arguments) == 1
    assert message in capsys.readouterr().err


def test_new_lab_refuses_a_name_that_its_hostnames_would_cut(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("cloudlet.cli.prepare.stack", lambda *_, **__: pytest.fail("accepted"))
    assert cli.main(["new-lab", "a" * 33]) == 1
    assert "at most 32 of them" in capsys.readouterr().err


class Pulumi:
    """Every call of pulumi ends like this."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.stdout, self.stderr, self.status = "{}", "", 0
        self.calls: list[list[str]] = []
        monkeypatch.setattr(pulumi_cli, "Launch", lambda words, _: [*words])
        monkeypatch.setattr(pulumi_cli.process, "capture", self.run)

    def run(self, command: list[str], **_options: Any) -> subprocess.CompletedProcess[str]:
        self.calls.append(command)
        return subprocess.CompletedProcess(command, self.status, self.stdout, self.stderr)


@pytest.fixture
def pulumi(monkeypatch: pytest.MonkeyPatch) -> Pulumi:
    return Pulumi(monkeypatch)


@pytest.mark.parametrize(
    ("said", "sentence"),
    [
        ("there is no stack lab\n", "there is no stack lab"),
        ("warning: x\nerror: no such stack\n\n", "no such stack"),
        (
            "error: incorrect passphrase\n",
            "incorrect passphrase for the lab lab; set the right one in "
            "PULUMI_CONFIG_PASSPHRASE, which wins over PULUMI_CONFIG_PASSPHRASE_FILE. "
            "If you use such a file, save it as UTF-8 without BOM",
        ),
        ("panic\n", "panic"),
        ("", "pulumi config failed"),
    ],
)
def test_what_pulumi_says_last_is_the_message(pulumi: Pulumi, said: str, sentence: str) -> None:
    pulumi.status, pulumi.stderr = 1, said
    with pytest.raises(OperationError) as caught:
        PulumiStack(name="lab").configuration()
    assert str(caught.value) == sentence


@pytest.fixture
def lab_file(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    file = tmp_path / "Pulumi.lab.yaml"
    monkeypatch.setenv("PULUMI_OPTION_CONFIG_FILE", str(file))
    return file


def test_a_mistake_in_the_file_is_reported_by_its_key(
    pulumi: Pulumi, capsys: pytest.CaptureFixture[str], lab_file: Path
) -> None:
    lab_file.write_text("config: {cloudlet:phonez: {}}")
    pulumi.stdout = '{"cloudlet:phonez": {"value": "{}", "secret": false}}'
    assert cli.main(["status", "--stack", "lab"]) == 1
    assert "phonez: unknown key; did you mean phones?" in capsys.readouterr().err


@pytest.fixture
def stopped_lab(pulumi: Pulumi, lab_file: Path) -> None:
    """A lab of simulated phones that do not exist now."""
    values = {
        "stacks": {"portainer": {"file": "stacks/portainer.yml"}},
        "phones": {"phone-1": {"address": "10.213.1.11", "role": "manager"}},
        "ssh": {"user": "cloudlet", "privateKeyFile": ".cloudlet/labs/none/id_ed25519"},
    }
    lab_file.write_text(json.dumps({"config": {f"cloudlet:{k}": it for k, it in values.items()}}))
    pulumi.stdout = json.dumps(
        {
            f"cloudlet:{key}": {"value": json.dumps(value), "secret": False}
            for key, value in values.items()
        }
    )


@pytest.mark.usefixtures("stopped_lab")
@pytest.mark.parametrize("command", [("status",), ("shell", "phone-1"), ("logs", "shop_web")])
def test_a_simulated_lab_that_does_not_run_is_reported_with_the_command_that_starts_it(
    capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    assert cli.main(command) == 1
    assert capsys.readouterr().err == "the simulated lab is not running; `make up` starts it\n"


@pytest.mark.usefixtures("stopped_lab")
@pytest.mark.parametrize(
    ("command", "mistake"),
    [
        ("shell phone-9", "has no phone 'phone-9'; it has phone-1"),
        ("upgrade phone-9", "has no phone 'phone-9'; it has phone-1"),
        ("move shop_data phone-9", "has no phone 'phone-9'; it has phone-1"),
        ("forward shop_web 80 --phone phone-9", "has no phone 'phone-9'; it has phone-1"),
        ("failover nots", "has no stack 'nots'; it has portainer"),
        ("restore --volumes shop --at soon", "'soon' is not a time"),
        ("backup --file /dev/null", "/dev/null exists already"),
    ],
)
def test_a_lab_that_does_not_run_hides_no_mistake_in_an_argument(
    capsys: pytest.CaptureFixture[str], command: str, mistake: str
) -> None:
    assert cli.main(command.split()) == 1
    assert mistake in capsys.readouterr().err.splitlines()[0]


@pytest.mark.parametrize("variable", ["ROUNDS", "ROUND", "SEED"])
def test_a_wrong_value_is_named_as_the_user_typed_it(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    option = f"--{variable.lower()}"
    monkeypatch.delenv(variable, raising=False)
    assert cli.main(["campaign", option, "many"]) == 2
    assert f"Invalid value for '{option}': 'many' is not" in capsys.readouterr().err
    monkeypatch.setenv(variable, "many")
    assert cli.main(["campaign", option, "many"]) == 2
    assert capsys.readouterr().err.startswith(f"Error: Invalid value for {variable}: 'many' is not")


def test_the_labs_file_is_named_where_it_is_not_the_usual_one(
    pulumi: Pulumi, tmp_path: Path
) -> None:
    PulumiStack(name="lab").get("key")
    PulumiStack(name="lab", config_file=tmp_path / "Pulumi.lab.yaml").get("key")
    common = ["--stack", "lab", "--non-interactive"]
    get = ["config", "get", "--path", "key"]
    named = ["--config-file", str(tmp_path / "Pulumi.lab.yaml")]
    assert pulumi.calls == [[*get, *common], [*get, *named, *common]]


def test_a_passphrase_comes_from_the_environment_or_a_terminal_only(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv(prompts.PASSPHRASE, "from outside")
    assert prompts.passphrase("of the backup") == "from outside"
    monkeypatch.delenv(prompts.PASSPHRASE)
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    typed = iter(["one", "one", "one", "two", "two", "two", ""])
    monkeypatch.setattr(prompts.getpass, "getpass", lambda _: next(typed))
    assert prompts.passphrase("for the backup", twice=True) == "one"
    assert prompts.passphrase("for the backup", twice=True) == "two", "asked again"
    with pytest.raises(OperationError, match="you typed nothing for the passphrase of the backup"):
        prompts.passphrase("of the backup")


def test_only_yes_is_yes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    answers = iter(["yes", "y"])
    monkeypatch.setattr("builtins.input", lambda _: next(answers))
    prompts.confirm("Go on?", yes=False)
    with pytest.raises(OperationError, match=r"nothing was done; .* the whole word yes"):
        prompts.confirm("Go on?", yes=False)


@pytest.mark.parametrize("key", [EOFError, KeyboardInterrupt])
@pytest.mark.parametrize(
    "ask",
    [
        lambda: prompts.confirm("Go on?", yes=False),
        lambda: prompts.ask("How many phones?", "4"),
        lambda: prompts.passphrase("of the backup"),
    ],
)
def test_ctrl_d_and_ctrl_c_at_a_question_stop_the_command_with_a_line_of_its_own(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    ask: Callable[[], object],
    key: type[BaseException],
) -> None:
    def pressed(_prompt: str) -> str:
        raise key

    monkeypatch.delenv(prompts.PASSPHRASE, raising=False)
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", pressed)
    monkeypatch.setattr(prompts.getpass, "getpass", pressed)

    monkeypatch.setattr(prepare, "stack", lambda _: ask())
    assert cli.main(["lock"]) == 130
    assert capsys.readouterr().err == "\nstopped; you can run the same command again\n"


def test_a_lab_without_its_file_is_reported(pulumi: Pulumi, tmp_path: Path) -> None:
    with pytest.raises(OperationError) as caught:
        PulumiStack(name="lab", config_file=tmp_path / "Pulumi.lab.yaml").configuration()
    assert str(caught.value).startswith("there is no Pulumi.lab.yaml: write one with")
    assert not pulumi.calls


def test_a_missing_stack_has_no_resource_count(pulumi: Pulumi) -> None:
    pulumi.stdout = '[{"name": "lab", "resourceCount": 70}, {"name": "new", "resourceCount": 0}]'
    sizes = [PulumiStack(name=name).size() for name in ("lab", "new", "other")]
    assert sizes == [70, 0, None]


@pytest.mark.parametrize("module", ["cloudlet", "cloudlet.toolchain"])
@pytest.mark.integration
def test_ctrl_c_while_a_command_is_loaded_is_no_traceback(module: str, tmp_path: Path) -> None:
    (tmp_path / "click.py").write_text("raise KeyboardInterrupt")
    done = subprocess.run(
        [sys.executable, "-m", module, "--help"],
        cwd=pulumi_cli.ROOT,
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 130
    assert done.stderr.startswith("stopped")
    assert done.stderr.count("\n") == 1


def test_the_environment_of_an_older_python_gets_the_next_step(monkeypatch, capsys) -> None:
    """A follower's timer starts the pulled code in the old `.venv`."""
    with monkeypatch.context() as old:
        old.setattr(sys, "version_info", (3, 14, 0))
        status = cli.main(["--help"])
    assert status == 1
    assert "run `make ready`" in capsys.readouterr().err


def test_a_search_in_a_misspelt_lab_reads_no_catalogue(monkeypatch, capsys):
    monkeypatch.setattr("cloudlet.operations.catalogue.search.search", lambda *_: ["found"])
    assert cli.main(["search", "rss", "--stack", "shcool"]) == 1
    assert "Pulumi.shcool.yaml" in capsys.readouterr().err
