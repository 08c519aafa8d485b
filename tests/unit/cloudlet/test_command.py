"""The command cloudlet, as a person types it who installed it with pip."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from argparse import Namespace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from cloudlet import command_line, completion, lifecycle, project
from cloudlet.operations import command_line as operations
from components.project import folder
from components.project.hints import hint

ROOT = Path(__file__).parents[3]
# What make does for whoever works on cloudlet itself.
OURS = {"help", "lint", "bench", "test", "test-unit", "test-lab", "test-long"}


@pytest.fixture
def installed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """An empty folder, for a cloudlet that runs from no checkout and has all that it needs."""
    monkeypatch.setattr(folder, "SOURCE", tmp_path / "site-packages")
    monkeypatch.setattr(command_line, "SOURCE", tmp_path / "site-packages")
    monkeypatch.setattr(command_line, "_make_ready", lambda: None)
    here = tmp_path / "labs"
    here.mkdir()
    monkeypatch.chdir(here)
    return here


def test_there_is_a_word_for_each_thing_that_make_does() -> None:
    targets = re.findall(
        r"^([a-z][a-z-]*):.*(?:##|#@)", (ROOT / "Makefile").read_text(), re.MULTILINE
    )
    assert set(command_line.parser().texts) >= set(targets) - OURS


def test_help_has_every_command_on_one_screen(capsys: pytest.CaptureFixture[str]) -> None:
    made = command_line.parser()
    assert command_line.main([]) == 0
    lines = capsys.readouterr().out.splitlines()
    for word in made.texts:
        assert any(re.search(rf"(^  |: .*\b){word}\b", line) for line in lines), word
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 82


def test_a_checkout_tells_where_it_is_instead_of_a_version(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with pytest.raises(SystemExit) as caught:
        command_line.main(["--version"])
    assert caught.value.code == 0
    assert capsys.readouterr().out.split() == [
        "cloudlet",
        "from",
        "the",
        "checkout",
        "in",
        str(ROOT),
    ]


def test_init_writes_a_project_and_leaves_what_is_there(
    installed: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (installed / ".gitignore").write_text("mine\n")
    assert command_line.main(["init"]) == 0
    told = capsys.readouterr().out
    assert "`cloudlet up`" in told
    assert (installed / ".gitignore").read_text() == "mine\n"
    assert yaml.safe_load((installed / "Pulumi.yaml").read_text())["name"] == "cloudlet"
    stacks = yaml.safe_load((installed / "Pulumi.dev.yaml").read_text())["config"][
        "cloudlet:stacks"
    ]
    assert all((installed / stack["file"]).is_file() for stack in stacks.values())
    assert not (installed / "stacks" / "go_coffee.yml").is_symlink()
    assert command_line.main(["init"]) == 1
    assert "has a Pulumi.yaml already" in capsys.readouterr().err


def test_init_writes_the_whole_source_of_the_shop(installed: Path) -> None:
    def files(root: Path) -> dict[Path, bytes]:
        paths = (root / "stacks" / "shop").rglob("*")
        return {path.relative_to(root): path.read_bytes() for path in paths if path.is_file()}

    assert command_line.main(["init"]) == 0
    assert files(installed) == files(Path(__file__).parents[3]) != {}
    assert (installed / "stacks" / "database" / "fetch.sh").stat().st_mode & 0o100


def test_up_in_an_empty_folder_begins_with_a_project(
    installed: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (installed / "venv").mkdir()
    (installed / "venv" / "pyvenv.cfg").touch()
    monkeypatch.setattr(lifecycle, "up", lambda stack: 0 if stack == "dev" else 1)
    assert command_line.main(["up"]) == 0
    assert (installed / "Pulumi.yaml").is_file()


@pytest.mark.parametrize(
    ("word", "file"),
    [("up", "letter.txt"), ("status", ".hidden"), ("pulumi", ".hidden"), ("lab", ".hidden")],
)
def test_elsewhere_it_asks_for_the_folder_of_a_lab_and_writes_nothing(
    installed: Path, word: str, file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    (installed / file).touch()
    assert command_line.main([word]) == 1
    assert "make one with `cloudlet init`" in capsys.readouterr().err
    assert [path.name for path in installed.iterdir()] == [file]


@pytest.mark.parametrize(
    ("file", "words", "told"),
    [
        ("", ["up", "--stack", "school"], "there is no Pulumi.school.yaml: write one with"),
        ("config:\n\tcloudlet:phones: {}\n", ["up"], "Pulumi.dev.yaml: line 2: a tab"),
        ("config:\n  aws:region: eu-north-1\n", ["down"], "is not a lab's file"),
    ],
    ids=["no such lab", "a tab", "another project"],
)
def test_a_mistake_in_a_labs_files_is_told_before_anything_is_installed(
    installed: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    file: str,
    words: list[str],
    told: str,
) -> None:
    monkeypatch.setattr(command_line, "_make_ready", lambda: pytest.fail("it installs Pulumi"))
    (installed / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    (installed / "Pulumi.dev.yaml").write_text(file)
    assert command_line.main(words) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert told in line


def test_a_lab_can_be_restored_where_its_file_is_lost(
    installed: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(command_line, "_make_ready", lambda: None)
    (installed / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    assert command_line.main(["restore", "lost.age", "--stack", "school"]) == 1
    assert "lost.age" in capsys.readouterr().err


def test_an_unknown_command_is_told_with_the_one_that_was_meant(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with pytest.raises(SystemExit) as caught:
        command_line.main(["upp"])
    assert caught.value.code == 2
    assert capsys.readouterr().err == (
        "there is no command upp; did you mean `cloudlet up`? `cloudlet --help` lists them\n"
    )


def test_another_project_gets_no_files_of_cloudlet(installed: Path) -> None:
    (installed / "Pulumi.dev.yaml").write_text("config:\n  aws:region: eu-north-1\n")
    project.update_own_files(installed)
    assert [path.name for path in installed.iterdir()] == ["Pulumi.dev.yaml"]


def test_cloudlets_own_files_in_a_project_follow_the_release(installed: Path) -> None:
    """Pulumi's docker provider starts components/dial.py there: every state names that path."""
    project.write_project(installed)
    dial = installed / project.DIAL
    dial.write_text("old\n")
    (installed / project.SCHEMA).unlink()
    project.update_own_files(installed)
    assert dial.read_bytes() == (ROOT / "components" / "dial.py").read_bytes()
    assert (installed / project.SCHEMA).is_file()


def test_a_checkouts_files_are_its_own(installed: Path) -> None:
    (installed / "components").mkdir()
    (installed / "components" / "__init__.py").touch()
    (installed / project.DIAL).write_text("old\n")
    project.update_own_files(installed)
    assert (installed / project.DIAL).read_text() == "old\n"


@pytest.mark.parametrize(
    ("dest", "names"),
    [
        ("stack", {"dev"}),
        ("phone", {"phone-1", "phone-2", "phone-3", "phone-4"}),
        ("service", {"go_coffee_web", "portainer_agent"}),
    ],
)
def test_a_shell_completes_the_names_in_a_labs_files(
    installed: Path, dest: str, names: set[str]
) -> None:
    project.write_project(installed)
    action: Any = SimpleNamespace(dest=dest)
    found = completion.names(prefix="", action=action, parsed_args=Namespace(stack="dev"))
    assert set(found) >= names


def test_a_command_for_a_phone_may_follow_options(
    installed: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As :func:`components.project.hints.typed` writes it into messages."""
    project.write_project(installed)
    (installed / "Pulumi.dev.yaml").rename(installed / "Pulumi.school.yaml")
    seen: list[Any] = []
    monkeypatch.setattr(operations, "perform", lambda stack, given: seen.append((stack, given)))
    words = hint("shell", phone="phone-1", stack="school", cmd="docker network ls -q").split()
    assert words[0] == "cloudlet"
    command_line.main(words[1:])
    ((stack, given),) = seen
    assert (stack.name, given.phone) == ("school", "phone-1")
    assert given.command == ["docker", "network", "ls", "-q"]


def test_a_shell_completes_commands(tmp_path: Path) -> None:
    answer = tmp_path / "answer"
    asked = {"_ARGCOMPLETE": "1", "COMP_LINE": "cloudlet dr", "COMP_POINT": "11"}
    subprocess.run(
        [sys.executable, "-m", "cloudlet"],
        cwd=ROOT,
        env=os.environ | asked | {"_ARGCOMPLETE_STDOUT_FILENAME": str(answer), "IFS": "\n"},
        check=True,
    )
    assert set(re.split(r"\s+", answer.read_text().strip())) == {"drill", "drill-reboot"}
