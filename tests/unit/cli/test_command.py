"""The command cloudlet, as a person types it who installed it with pip."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from cloudlet import cli, first_up, lifecycle, project, version
from cloudlet.cli import prepare
from cloudlet.make.targets import TARGETS
from components.project import folder
from tests.support import command_reference
from tests.support.command_reference import WORDS

ROOT = Path(__file__).parents[3]


@pytest.fixture
def installed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """An empty folder, for a cloudlet that runs from no checkout and has all that it needs."""
    monkeypatch.setattr(folder, "SOURCE", tmp_path / "site-packages")
    monkeypatch.setattr(prepare, "SOURCE", tmp_path / "site-packages")
    monkeypatch.setattr(prepare, "pulumi", lambda: None)
    here = tmp_path / "labs"
    here.mkdir()
    monkeypatch.chdir(here)
    return here


def test_there_is_a_word_for_each_thing_that_make_does() -> None:
    targets = re.findall(r"^([a-z][a-z-]*):.* #", (ROOT / "Makefile").read_text(), re.MULTILINE)
    assert set(WORDS) - {"init", "completion", "pulumi"} == set(targets) == {*TARGETS, "ready"}


def test_help_has_one_line_for_each_command(capsys, monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert cli.main([]) == 0
    lines = capsys.readouterr().out.partition("Daily use:")[2].splitlines()
    assert sorted(line.split()[0] for line in lines if line.startswith(" ")) == sorted(WORDS)


def test_help_begins_with_the_commands_of_daily_use(capsys, monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert cli.main([]) == 0
    part = capsys.readouterr().out.partition("Daily use:\n")[2].partition("\n\n")[0]
    first = [line.split()[0] for line in part.splitlines()]
    assert first[:3] == ["up", "preview", "status"]
    assert {"add", "logs", "backup"} < set(first)
    assert "campaign" not in first


@pytest.mark.integration
def test_help_loads_no_slow_library() -> None:
    code = "import sys, cloudlet.cli; cloudlet.cli.main([]); print(*sys.modules)"
    printed = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True)
    assert not {"paramiko", "pulumi", "pydantic"} & set(printed.splitlines()[-1].split())


def test_a_checkout_installs_pulumi_only_if_make_asks(monkeypatch) -> None:
    layouts = []
    monkeypatch.setattr("cloudlet.toolchain.ensure.ensure", layouts.append)
    monkeypatch.chdir(ROOT)
    prepare.pulumi()
    monkeypatch.setenv("CLOUDLET_INSTALL", "1")
    prepare.pulumi()
    assert [layout.root for layout in layouts] == [ROOT]


def test_the_reference_is_up_to_date() -> None:
    assert command_reference.PAGE.read_text() == command_reference.text(), (
        "run .venv/bin/python -m tests.support.command_reference"
    )


def test_a_checkout_names_its_version_and_where_it_is(capsys) -> None:
    assert cli.main(["--version"]) == 0
    assert (
        capsys.readouterr().out
        == f"cloudlet {version.of_checkout(ROOT)} from the checkout in {ROOT}\n"
    )


@pytest.mark.parametrize("words", ["env", "pulumi version", "preview", "ready", "down"])
def test_a_command_renews_the_launchers_of_an_older_release(installed, monkeypatch, words) -> None:
    project.write_project(installed)
    launcher = installed / ".cloudlet/bin/pulumi-language-python"
    launcher.parent.mkdir(parents=True)
    launcher.write_text("# made by `python -m toolchain ensure`\nexec python cloudlet/parts\n")
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    cli.main(words.split())
    assert "cloudlet/parts" not in launcher.read_text()
    assert "cloudlet.toolchain.stand_ins" in launcher.read_text()


def test_init_writes_a_project_and_leaves_what_is_there(
    installed: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (installed / ".gitignore").write_text("mine\n")
    assert cli.main(["init"]) == 0
    told = capsys.readouterr().out
    assert "`cloudlet up`" in told
    assert (installed / ".gitignore").read_text() == "mine\n"
    assert yaml.safe_load((installed / "Pulumi.yaml").read_text())["name"] == "cloudlet"
    stacks = yaml.safe_load((installed / "Pulumi.dev.yaml").read_text())["config"][
        "cloudlet:stacks"
    ]
    assert all((installed / stack["file"]).is_file() for stack in stacks.values())
    assert not (installed / "stacks" / "go_coffee.yml").is_symlink()
    assert cli.main(["init"]) == 1
    assert "has a Pulumi.yaml already" in capsys.readouterr().err


@pytest.mark.parametrize("is_own", [True, False])
def test_init_says_what_an_existing_program_needs(installed, capsys, is_own):
    if is_own:
        (installed / "__main__.py").write_text("print(1)\n")
    assert cli.main(["init"]) == 0
    assert ("must call deploy()" in capsys.readouterr().out) is is_own


def test_init_writes_the_whole_source_of_the_shop(installed: Path) -> None:
    def files(root: Path) -> dict[Path, bytes]:
        paths = (root / "stacks" / "shop").rglob("*")
        return {path.relative_to(root): path.read_bytes() for path in paths if path.is_file()}

    assert cli.main(["init"]) == 0
    assert files(installed) == files(Path(__file__).parents[3]) != {}
    assert (installed / "stacks" / "database" / "fetch.sh").stat().st_mode & 0o100


def test_up_in_an_empty_folder_begins_with_a_project(
    installed: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (installed / "venv").mkdir()
    (installed / "venv" / "pyvenv.cfg").touch()
    monkeypatch.setattr(first_up, "install", lambda *_: True)
    monkeypatch.setattr(lifecycle, "up", lambda stack, **_: 0 if stack == "dev" else 1)
    assert cli.main(["up"]) == 0
    assert (installed / "Pulumi.yaml").is_file()


@pytest.mark.parametrize(
    ("word", "file"),
    [("up", "letter.txt"), ("status", ".hidden"), ("pulumi", ".hidden"), ("lab status", ".hidden")],
)
def test_elsewhere_it_asks_for_the_folder_of_a_lab_and_writes_nothing(
    installed: Path, word: str, file: str, capsys: pytest.CaptureFixture[str]
) -> None:
    (installed / file).touch()
    assert cli.main(word.split()) == 1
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
def test_a_mistake_in_a_labs_files_is_reported_before_anything_is_installed(
    installed: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    file: str,
    words: list[str],
    told: str,
) -> None:
    monkeypatch.setattr(prepare, "pulumi", lambda: pytest.fail("it installs Pulumi"))
    monkeypatch.setattr(first_up, "install", lambda *_: pytest.fail("it starts phones"))
    (installed / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    (installed / "Pulumi.dev.yaml").write_text(file)
    assert cli.main(words) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert told in line


def test_a_lab_can_be_restored_where_its_file_is_lost(
    installed: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(prepare, "pulumi", lambda: None)
    (installed / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    assert cli.main(["restore", "lost.age", "--stack", "school"]) == 1
    assert "lost.age" in capsys.readouterr().err


def test_an_unknown_command_is_reported_with_the_one_that_was_meant(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert cli.main(["upp"]) == 2
    assert "Did you mean 'up'?" in capsys.readouterr().err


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
    ("line", "names"),
    [
        ("dr", ["drill", "drill-reboot"]),
        ("up --st", ["--stack"]),
        ("up --stack s", ["school"]),
        ("shell p", ["phone-1", "phone-2", "phone-3", "phone-4"]),
        ("shell --stack school p", ["pixel"]),
        ("logs go_coffee_w", ["go_coffee_web"]),
    ],
)
def test_a_shell_completes_commands_and_names(installed, monkeypatch, capsys, line, names) -> None:
    project.write_project(installed)
    (installed / "Pulumi.school.yaml").write_text("config: {'cloudlet:phones': {pixel: {}}}")
    monkeypatch.setenv("_CLOUDLET_COMPLETE", "bash_complete")
    monkeypatch.setenv("COMP_WORDS", f"cloudlet {line}")
    monkeypatch.setenv("COMP_CWORD", str(len(line.split())))
    assert cli.main([]) == 0
    assert capsys.readouterr().out.split() == [f"plain,{name}" for name in names]


@pytest.mark.integration
def test_a_clone_whose_links_are_text_files_writes_no_project(installed, monkeypatch, capsys):
    """Git for Windows makes such a clone."""
    clone = installed.with_name("clone")
    git = ["git", "-c", "core.symlinks=false", "checkout-index", "--all", f"--prefix={clone}/"]
    subprocess.run(git, cwd=ROOT, check=True)
    monkeypatch.setattr(project, "TEMPLATE", clone / "lab_template")
    assert cli.main(["init"]) == 1
    assert "clone cloudlet again" in capsys.readouterr().err
    assert list(installed.iterdir()) == []


@pytest.mark.integration
def test_a_command_whose_reader_has_gone_ends_without_a_python_error():
    """As in `cloudlet up | head`. Python writes a short output only at its exit."""
    code = (
        "import click; from cloudlet.cli.root import run; group = click.Group('cloudlet'); "
        "group.command('up')(lambda: print('Phones')); run(group, ['up'])"
    )
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as closed:
        done = subprocess.run(
            [sys.executable, "-Ec", code], stdout=closed, stderr=subprocess.PIPE, check=False
        )
    assert done.stderr == b""


def test_a_backup_file_is_not_restored_on_all_phones_if_one_was_named(capsys):
    assert cli.main(["restore", "backup.age", "--phone", "phone-1"]) == 1
    assert "phone-1 is for scheduled backups" in capsys.readouterr().err
