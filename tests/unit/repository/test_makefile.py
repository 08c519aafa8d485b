"""The commands that make runs, in a checkout whose cloudlet and tools only record them."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]
COPIED = (
    "Makefile",
    "tests/rules.mk",
    "tests/parts.py",
    "cloudlet/__init__.py",
    "cloudlet/simulator/__init__.py",
    "cloudlet/simulator/lab_name.py",
)
# Starts a fake Python: the adapter and the check of the version run in the real one.
REAL = f'#!/bin/sh\ncase "$1 $2" in -c*|*.make|*.parts) exec "{sys.executable}" -S "$@" ;; esac\n'
CLI = """\
import os, sys
def main():
    print(*sys.argv[1:], file=open("asked", "a"))
    print(os.environ.get(os.environ.get("SHOW", ""), ""))
    return int(os.environ["STATUS"]) if sys.argv[1] == os.environ["FAILS"] else 0
"""


class Checkout:
    """`fails`: the command that ends with that status."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.fails: tuple[str, int] = ("", 0)
        (folder / "cloudlet/toolchain").mkdir(parents=True)
        (folder / "cloudlet/simulator").mkdir()
        (folder / "tests").mkdir()
        (folder / "tools").mkdir()
        shutil.copytree(ROOT / "cloudlet/make", folder / "cloudlet/make")
        for file in COPIED:
            shutil.copy(ROOT / file, folder / file)
        (folder / "cloudlet/cli.py").write_text(CLI)
        (folder / "cloudlet/toolchain" / "bootstrap.sh").write_text("echo ready >>asked\n")
        python = folder / ".venv" / "bin" / "python"
        python.parent.mkdir(parents=True)
        python.write_text(f'{REAL}echo "$*" >>asked\n')
        python.chmod(0o755)

    def make(self, *goals: str) -> subprocess.CompletedProcess[str]:
        command, status = self.fails
        kept = {name: os.environ[name] for name in ("PATH",)}
        return subprocess.run(
            ["make", *goals],
            cwd=self.folder,
            env={**kept, "FAILS": command, "STATUS": str(status)},
            capture_output=True,
            text=True,
            check=False,
        )

    @property
    def asked(self) -> list[str]:
        """What was run, in its order."""
        file = self.folder / "asked"
        return file.read_text().splitlines() if file.exists() else []


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    return Checkout(tmp_path)


def test_refresh_up_is_one_command(checkout: Checkout) -> None:
    assert checkout.make("refresh", "up", "VERBOSE=1").returncode == 0
    assert checkout.asked == ["ready", "up --verbose --refresh"]


@pytest.mark.parametrize(
    ("goals", "asked"),
    [
        ("refresh ps up", ["refresh --before-up", "ps", "up"]),
        ("up refresh", ["up", "refresh --before-up"]),
        ("refresh upgrade", ["refresh", "upgrade"]),
    ],
)
def test_a_refresh_in_another_place_runs_by_itself(checkout: Checkout, goals, asked) -> None:
    assert checkout.make(*goals.split()).returncode == 0
    assert checkout.asked == ["ready", *asked]


def test_a_refresh_that_failed_ends_make(checkout: Checkout) -> None:
    checkout.fails = ("refresh", 130)
    assert checkout.make("refresh", "ps", "up").returncode != 0
    assert checkout.asked[1:] == ["refresh --before-up"]


@pytest.mark.parametrize("goal", ["down", "clean"])
def test_where_no_lab_was_made_nothing_is_installed_to_take_it_away(
    checkout: Checkout, goal: str
) -> None:
    assert checkout.make(goal).returncode == 0
    assert checkout.asked == []


@pytest.mark.parametrize("goal", ["down", "clean"])
def test_simulated_phones_are_removed_without_installing_pulumi(checkout, goal) -> None:
    (checkout.folder / ".cloudlet/labs/dev").mkdir(parents=True)
    assert checkout.make(goal).returncode == 0
    assert [line.split()[0] for line in checkout.asked] == [goal]


@pytest.mark.parametrize(
    ("goal", "value"), [("up", "1"), ("preview", "1"), ("refresh", "1"), ("ps", "")]
)
def test_a_target_checks_pulumi_itself_where_bootstrap_does_not(checkout, goal, value) -> None:
    assert checkout.make("-s", goal, "SHOW=CLOUDLET_INSTALL").stdout == f"{value}\n"


def test_clean_leaves_all_where_cloudlet_refuses(checkout: Checkout) -> None:
    state = checkout.folder / ".cloudlet" / "state"
    state.mkdir(parents=True)
    checkout.fails = ("clean", 1)
    assert checkout.make("clean").returncode != 0
    assert state.exists()
    checkout.fails = ("", 0)
    assert checkout.make("clean").returncode == 0
    assert not state.exists()


def test_clean_keeps_the_generated_pins_where_no_lab_was_created(checkout: Checkout) -> None:
    generated, kept = checkout.folder / ".cloudlet", [".gitignore", "pins/phone-1-0a"]
    for name in (*kept, "logs/a run.log"):
        (generated / name).parent.mkdir(parents=True, exist_ok=True)
        (generated / name).touch()
    assert checkout.make("clean").returncode == 0
    assert {*generated.rglob("*")} == {generated / name for name in (*kept, "pins")}


def test_a_command_for_a_phone_reaches_it_as_it_was_typed(checkout: Checkout) -> None:
    assert checkout.make("shell", "PHONE=phone-2", "CMD=echo 'a  b' $HOME").returncode == 0
    assert checkout.asked[1] == "shell phone-2 -- sh -c echo 'a  b' $HOME"


@pytest.mark.parametrize(
    ("typed", "asked"),
    [
        ("secret GET=TOKEN", "secret get TOKEN"),
        ("secret SET=TOKEN", "secret set TOKEN"),
        ("secret", "ready"),
        ("secret GET=A SET=B", "ready"),
        ("status CHECK=1", "status --check"),
        ("ps", "ps"),
        ("cp FROM=-a TO=music:/ YES=1", "cp --yes -- -a music:/"),
        ("logs SERVICE=web TAIL=5 NO_FOLLOW=1", "logs web --tail 5 --no-follow"),
        ("exec SERVICE=web CMD=id", "exec web -- sh -c id"),
        ("run SERVICE=db READ_ONLY=1 CMD=id", "run db --read-only --entrypoint= -- sh -c id"),
        ("forward SERVICE=db PORT=1:2", "forward db 1:2"),
    ],
)
def test_a_daily_target_only_forwards(checkout: Checkout, typed: str, asked: str) -> None:
    checkout.make(*typed.split())
    assert checkout.asked[-1] == asked


@pytest.mark.parametrize(
    ("typed", "asked"),
    [
        ("ps", "ps --stack school"),
        ("ps STACK=dev", "ps --stack dev"),
        ("down", "down --stack school"),
        ("down LAB=dev", ""),
        ("clean", "clean"),
        ("use", "use"),
        ("use NAME=home", "use home"),
        ("use STACK=home", "use home"),
        ("use home", "ready"),
        ("passphrase FORGET=1", "passphrase --stack school --forget"),
        ("passphrase forget", "ready"),
    ],
)
def test_make_follows_the_selection(checkout: Checkout, typed: str, asked: str) -> None:
    (checkout.folder / ".cloudlet/state").mkdir(parents=True)
    (checkout.folder / ".cloudlet/selected-lab").write_text("school\n")
    (checkout.folder / "Pulumi.dev.yaml").touch()
    checkout.make(*typed.split())
    assert ["", *checkout.asked][-1] == asked


@pytest.mark.parametrize("typed", ["APP=rss", "word=rss"])
def test_a_search_does_not_ignore_a_wrong_variable(checkout: Checkout, typed: str) -> None:
    assert "write WORD=rss" in checkout.make("search", typed).stderr
    assert checkout.asked == ["ready"]


def test_a_search_for_a_bare_word_names_the_variable(checkout: Checkout) -> None:
    assert "write WORD=rss" in checkout.make("search", "rss").stderr
    assert checkout.asked == ["ready"]


@pytest.mark.parametrize("typed", ["PHONES=phone-3", "phone=phone-3", "phone-3"])
def test_a_misspelt_phone_does_not_upgrade_all_phones(checkout: Checkout, typed: str) -> None:
    assert "write PHONE=phone-3" in checkout.make("upgrade", typed).stderr
    assert checkout.asked == ["ready"]


@pytest.mark.parametrize("value", ["never", "nein", "yes no", "00"])
def test_a_flag_that_is_neither_yes_nor_no_runs_nothing(checkout: Checkout, value: str) -> None:
    done = checkout.make("delete-volume", "VOLUME=v", f"YES={value}")
    assert f"YES={value} is neither yes nor no; write YES=1 or YES=0" in done.stderr
    assert (done.returncode, checkout.asked) == (2, ["ready"])


@pytest.mark.parametrize(
    ("value", "is_yes"),
    [
        *((value, True) for value in ("1", "y", "yes", "True", "ON")),
        *((value, False) for value in ("", "0", "No", "false", "off")),
    ],
)
def test_no_does_not_switch_a_flag_on(tmp_path: Path, value: str, is_yes: bool) -> None:
    Checkout(tmp_path).make("move", "VOLUME=v", "PHONE=p", f"NO_COPY={value}", f"YES={value}")
    asked = (tmp_path / "asked").read_text()
    assert asked.endswith("v p --no-copy --yes\n" if is_yes else "v p\n")


def test_a_restore_of_one_volume_never_becomes_that_of_the_whole_lab(tmp_path: Path) -> None:
    assert "write VOLUMES=v" in Checkout(tmp_path).make("restore", "FILE=f", "VOLUME=v").stderr
    assert "restore" not in (tmp_path / "asked").read_text()


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ("delete-volume VOLUME=v phone=p YES=1", "write PHONE=p"),
        ("delete-volume VOLUME=v p YES=1", "takes no bare word"),
        ("restore VOLUMES=v at=3d YES=1", "write AT=3d"),
        ("restore FILE=f APPS=notes", "write APP=notes"),
        ("up APPS=notes", "write APP=notes"),
        ("backup VOLUMES=shop notes", 'write notes after FILE= or inside VOLUMES="..."'),
        ("update APP=notes UNOD=1", "has no UNOD; it has APP UNDO KEEP_DATA SERVICE KEEP"),
        ("update APP=notes undo", "write UNDO=1"),
        ("ps web", "write SERVICE=web"),
        ("backup-test lab.age", "tests the scheduled backups of all volumes"),
        ("backup-test FILE=lab.age", "tests the scheduled backups, and no FILE"),
        ("cp FROM=a b TO=music:/", "write one file or folder after FROM="),
        ("secret SET=TOKEN hunter2", "stays in your shell's history"),
        ("failover APP=notes PHONE=p", "write `make move VOLUME=... PHONE=p`"),
        ("add APP=miniflux name=rss", "write NAME=rss"),
        ("up stack=school", "write STACK=school"),
        ("up STAK=school", "write STACK=school"),
        ("up force=wiki", "write FORCE=wiki"),
        ("preview json=1", "write JSON=1"),
        ("preview markdown=1", "write MARKDOWN=1"),
        ("add miniflux", "write APP=miniflux"),
        ("add APP=miniflux gitea", "no bare word, such as gitea"),
        ("remove APP=notes wiki", "no bare word, such as wiki"),
        ("new-lab school", "write NAME=school"),
    ],
)
def test_a_typo_does_not_widen_a_command(checkout: Checkout, words: str, advice: str) -> None:
    assert advice in checkout.make(*words.split()).stderr
    assert checkout.asked == ["ready"]


@pytest.mark.parametrize("words", ["down APP=notes", "down notes", "down PHONE=p", "clean APP=a"])
def test_down_does_not_remove_the_whole_lab_for_one_name(checkout: Checkout, words: str) -> None:
    (checkout.folder / ".cloudlet/state").mkdir(parents=True)
    assert "removes the whole lab" in checkout.make(*words.split(), "YES=1").stderr
    assert checkout.asked == []


@pytest.mark.parametrize(
    "words", ["down STAK=school", "down school", "up school", "up STACK=Pulumi.school.yaml"]
)
def test_a_lab_that_is_named_wrongly_does_not_mean_dev(checkout: Checkout, words: str) -> None:
    (checkout.folder / ".cloudlet/state").mkdir(parents=True)
    (checkout.folder / "Pulumi.school.yaml").touch()
    assert "STACK=school" in checkout.make(*words.split()).stderr
    assert checkout.make("down", "STACK=school", "OWN=school").returncode == 0
    assert [it for it in checkout.asked if it != "ready"] == ["down --stack school"]


@pytest.mark.parametrize(
    "words", ["preview school", "add APP=a school", "remove APP=a school", "lock school"]
)
def test_a_bare_lab_does_not_read_or_edit_a_different_one(checkout: Checkout, words: str) -> None:
    (checkout.folder / "Pulumi.school.yaml").touch()
    assert "STACK=school" in checkout.make(*words.split()).stderr
    assert checkout.asked == ["ready"]


def test_a_misspelt_bare_lab_runs_nothing_but_a_users_target_may_follow(checkout: Checkout) -> None:
    assert "STACK=scool" in checkout.make("up", "scool").stderr
    assert checkout.asked == ["ready"]
    (checkout.folder / "GNUmakefile").write_text("include Makefile\nafter_up: ; @true\n")
    assert checkout.make("up", "after_up").returncode == 0


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("logs notes_web", "write SERVICE=notes_web, or"),
        ("shell phone-1", "write PHONE=phone-1, or"),
        ("exec SERVICE=notes_web ls", "write CMD=ls, or"),
    ],
)
def test_a_bare_word_in_place_of_an_argument_gets_that_advice(
    checkout: Checkout, line: str, advice: str
) -> None:
    assert advice in checkout.make(*line.split()).stderr


@pytest.mark.parametrize("word", ["PHONE=4", "4"])
def test_a_typo_does_not_start_the_whole_bench(checkout: Checkout, word: str) -> None:
    assert "write PHONES=4" in checkout.make("bench", word).stderr
    assert checkout.asked == []


def test_update_takes_the_variables_of_a_users_own_makefile(checkout: Checkout) -> None:
    (checkout.folder / "own.mk").write_text("all:\n\t$(MAKE) update APP=notes\n")
    assert checkout.make("-f", "own.mk", "OWN=1").returncode == 0
    assert checkout.asked[-1] == "update notes"


def test_a_typo_does_not_turn_the_owners_campaign_on_your_own_lab(checkout: Checkout) -> None:
    assert "write OWNER=1" in checkout.make("-o", "ready-load", "campaign", "owner=1").stderr
    assert checkout.asked == []


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ("up stack=school", "write STACK=school"),
        ("up STACK=", "STACK is empty"),
        ("refresh up YES=never", "is neither yes nor no"),
        ("clean APP=notes", "removes the whole lab"),
    ],
)
def test_a_typo_on_a_fresh_clone_fails_before_the_installation(checkout, words, advice) -> None:
    shutil.rmtree(checkout.folder / ".venv")
    done = checkout.make(*words.split())
    assert advice in done.stderr
    assert (done.returncode, checkout.asked) == (2, [])


@pytest.mark.parametrize("value", ["Ca$h", "end$", "$1 and $$2 #3", "$RECYCLE.BIN/${x}"])
def test_a_value_with_a_single_dollar_arrives_as_it_was_typed(checkout: Checkout, value) -> None:
    checkout.make("new-lab", "NAME=home", f"SSID={value}")
    assert checkout.asked[-1] == f"new-lab home --ssid {value}"
    name = "CLOUDLET_WIFI_PASSWORD"
    assert checkout.make("new-lab", f"{name}={value}", f"SHOW={name}").stdout == f"{value}\n"


def test_a_value_may_name_a_variable_of_make(checkout: Checkout) -> None:
    checkout.make("backup", "FILE=$(STACK)-${STACK}")
    assert checkout.asked[-1] == "backup --file dev-dev"


def test_a_passphrase_with_a_dollar_still_opens_what_it_encrypted(checkout: Checkout) -> None:
    name = "CLOUDLET_BACKUP_PASSPHRASE"
    done = checkout.make("restore", f"{name}=one$-two", f"SHOW={name}")
    assert done.stdout == "onetwo\n"
    assert f"warning: {name}" in done.stderr
    assert "two" not in done.stderr


def test_a_secret_does_not_go_into_dev_when_lab_names_another_lab(checkout: Checkout) -> None:
    (checkout.folder / "Pulumi.school.yaml").touch()
    assert "STACK=school" in checkout.make("secret", "SET=TOKEN", "LAB=school").stderr
    assert checkout.asked == ["ready"]


def test_a_dollar_in_a_labs_name_selects_no_other_lab(checkout: Checkout) -> None:
    checkout.make("up", "STACK=dev$x")
    assert "up" not in checkout.asked


def test_a_value_keeps_its_spaces_quotes_and_dollars(checkout: Checkout) -> None:
    checkout.make("backup", "FILE=a  'b\" $$c `d`")
    assert checkout.asked[-1] == "backup --file a  'b\" $c `d`"


@pytest.mark.parametrize(
    ("goals", "error"),
    [
        (["test-release", "PART=unit", "MARKS=ci"], "write `make test-lab MARKS=ci`"),
        (["test-long", "PART=unit pwoer"], "there is no part or subject pwoer; write one of"),
        (["test-release", "PART=pwoer"], "there is no part or subject pwoer; write one of"),
        (["test-soak", "owner"], "takes no bare word; write PART=owner"),
        (["test-long", "part=unit"], "has no variable `part`; write PART"),
        (["test-long", "PARTS=unit"], "has no variable `PARTS`; write PART"),
        (["test-long", "PATR=unit"], "has no variable `PATR`; write PART"),
        (["test-long", "PRAT=pwoer"], "has no variable `PRAT`; write PART"),
        (["test-long", "unit"], "takes no bare word; write PART=unit"),
        (["test-lab", "PART=unit"], "write `make test-long PART=unit`"),
        (["test-long", "MINUTES=1h"], "MINUTES=1h is no time budget"),
        (["test-long", "60"], "takes no bare word; write MINUTES=60"),
        (["test-long", "MINUTE=5"], "write MINUTES=5"),
        (["test-release", "MINUTES=5"], "write `make test-long MINUTES=5`"),
        (["test", "MARKS=ci"], "write `make test-lab MARKS=ci`"),
        (["test-release", "CLOUDLET_TEST_LAB=My_Lab"], "CLOUDLET_TEST_LAB=My_Lab is no name of a"),
    ],
)
def test_a_mistake_with_a_part_fails_before_anything_is_installed(
    checkout: Checkout, goals: list[str], error: str
) -> None:
    done = checkout.make(*goals)
    assert (done.returncode, checkout.asked) == (2, [])
    assert error in done.stderr


@pytest.mark.parametrize(("typed", "value"), [("DEBUG=1", "1"), ("DEBUG=0", "")])
def test_debug_reaches_every_command(checkout: Checkout, typed: str, value: str) -> None:
    assert checkout.make("-s", "up", typed, "SHOW=CLOUDLET_DEBUG").stdout == f"{value}\n"


def test_python_on_the_command_line_only_creates_the_environment(checkout: Checkout) -> None:
    (checkout.folder / "cloudlet/toolchain/bootstrap.sh").write_text('echo "$PYTHON" >>asked\n')
    assert checkout.make("lock", "PYTHON=/opt/python3.13").returncode == 0
    assert checkout.asked == ["/opt/python3.13", "lock"]


def test_a_value_with_a_space_gets_the_advice_to_quote_it(checkout: Checkout) -> None:
    assert "needs quotes" in checkout.make("new-lab", "NAME=x", "SSID=My", "Wifi").stderr


def test_the_installation_gets_the_python_that_the_environment_names(checkout: Checkout) -> None:
    (checkout.folder / "cloudlet/toolchain/bootstrap.sh").write_text('echo "$PYTHON"\n')
    environment = {"PATH": os.environ["PATH"], "PYTHON": "/my pythons/python3.13"}
    printed = subprocess.check_output(["make", "-s", "ready"], cwd=checkout.folder, env=environment)
    assert printed == b"/my pythons/python3.13\n"


def with_test_tools(checkout, failing="nothing"):
    """Each tool notes its command line, and fails if that line has the word ``failing``."""
    for name in ("python", "ruff", "lint-imports", "pyright", "shellcheck"):
        tool = checkout.folder / ".venv/bin" / name
        tool.write_text(f'{REAL}! echo "{name} $*" | tee -a asked | grep -qw {failing}\n')
        tool.chmod(0o755)
    (checkout.folder / "tools/test-programs.sh").touch()
    for name in ("load_test", "tests", "docs/site"):
        (checkout.folder / name).mkdir(parents=True, exist_ok=True)
        (checkout.folder / name / "requirements.txt").touch()
    return checkout


def test_make_test_runs_each_fast_check_once_and_the_lab_last(checkout):
    assert with_test_tools(checkout).make("test").returncode == 0
    words = " ".join(checkout.asked).split()
    assert [words.count(check) for check in ("check", "tests/unit", "tests/simulation")] == [1] * 3
    assert words[-1] == "smoke-test"


@pytest.mark.parametrize("goal", ["test", "test-unit", "test-integration", "lint"])
def test_no_check_without_a_lab_waits_for_pulumi(checkout, goal):
    (checkout.folder / "cloudlet/toolchain/bootstrap.sh").write_text('echo "$1" >>installed\n')
    assert with_test_tools(checkout).make(goal).returncode == 0
    assert {*(checkout.folder / "installed").read_text().split()} == {"packages"}


@pytest.mark.parametrize(
    "check",
    [
        "nothing",
        "ruff",
        "pyright",
        "shellcheck",
        "tests/unit",
        "tests/simulation",
        "smoke-test",
        "sphinx",
        "tests.clone.examples",
        "tests.go_tests",
        "tests/lab",
    ],
)
def test_ci_fails_with_any_check(checkout, check):
    folder = with_test_tools(checkout, failing=check).folder
    shutil.copytree(ROOT / ".ci", folder / ".ci")
    done = subprocess.run([folder / ".ci/run"], env={"PATH": os.environ["PATH"]}, check=False)
    assert (done.returncode == 0) == (check == "nothing")


@pytest.mark.parametrize("shell", ["sh", "bash"])
def test_ci_passes_on_only_variables_for_paths_certificates_and_packages(tmp_path, shell):
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    (tmp_path / "Makefile").write_text("test:\n\t@env >seen; false\n")
    kept = {"PATH": os.environ["PATH"], "PIP_CERT": "/a b", "GOPROXY": "off"}
    others = {"PYTHONUNBUFFERED": "1", "STACK": "school", "TWO_LINES": "a\nPATH=b"}
    subprocess.run([shell, tmp_path / ".ci/run"], env=kept | others, check=False)
    seen = dict(line.split("=", 1) for line in (tmp_path / "seen").read_text().splitlines())
    assert {name: seen[name] for name in kept | others if name in seen} == kept


@pytest.mark.parametrize("target", ["remove", "stop", "start"])
def test_an_application_named_with_stack_gets_the_variable_app(
    checkout: Checkout, target: str
) -> None:
    done = checkout.make(target, "STACK=wiki")
    assert done.returncode == 2
    assert f"write `make {target} APP=wiki`" in done.stderr
