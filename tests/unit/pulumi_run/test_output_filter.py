"""What is kept of a run that nobody watches: nothing stands in it twice, or in vain."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from cloudlet.display.board import Board
from cloudlet.pulumi_run.events import Diagnostic
from cloudlet.pulumi_run.output_filter import OutputFilter
from tests.support import scripted_pulumi

pytestmark = pytest.mark.integration


# As Pulumi prints where there is no terminal, spaces at a row's end included.
SAME = """\
 ~  pulumi:pulumi:Stack cloudlet-dev refreshing (0s) |
    pulumi:pulumi:Stack cloudlet-dev running |
 ~  pulumi-python:dynamic/cloudlet:Contact phone-1-contact refreshing (0s) |
    pulumi-python:dynamic/cloudlet:Contact phone-1-contact  |
 ~  pulumi-python:dynamic/cloudlet:Contact phone-1-contact refresh (0.06s) |
    pulumi:providers:docker entry  |
    command:remote:Command phone-1-wifi  |
""".replace("|", "")
ALREADY_REPORTED = """\
Refreshing (dev):

 ~  pulumi-python:dynamic/cloudlet:Condition phone-2-condition updated (0.35s) |
 -  docker:index:Network page-default deleted (0s) |
    pulumi:pulumi:Stack cloudlet-dev  3 messages
Diagnostics:
  pulumi:pulumi:Stack (cloudlet-dev):
    phone-2: Docker is stopped
Resources:
    ~ 1 updated
    55 unchanged

Duration: 2s
""".replace("|", "")


@pytest.fixture(autouse=True)
def pulumi(tmp_path, monkeypatch):
    scripted_pulumi.install(tmp_path, monkeypatch, '#!/bin/sh\necho Begun; eval "$PROGRAM"')


def run(program: str, *, at_once: bool = False) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "cloudlet", "pulumi", "up" if at_once else "preview"],
        capture_output=True,
        text=True,
        check=False,
        timeout=20,
        env=os.environ | {"PROGRAM": program, "SAME": SAME, "ALREADY_REPORTED": ALREADY_REPORTED},
    )


def test_only_what_differs_is_printed_and_all_else_that_pulumi_says() -> None:
    done = run('printf \'%s%s%s\' "$SAME" "$ALREADY_REPORTED" "$SAME"; echo apart >&2')
    assert done.stdout == "Begun\n" + ALREADY_REPORTED
    assert done.stderr == "apart\n"
    assert done.returncode == 0


# Rows with a message, of which one comes a second time, and what follows at the end.
TALK = """\
    pulumi:pulumi:Stack cloudlet-dev running phone-2: 1 task left
    pulumi:pulumi:Stack cloudlet-dev running phone-3: 2 tasks left
 ~  pulumi-python:dynamic/cloudlet:Membership phone-2 updated (3s) phone-2: 1 task left
"""
SUMMARY = """\
Diagnostics:
  pulumi:pulumi:Stack (cloudlet-dev):
    phone-2: 1 task left
    phone-3: 2 tasks left

"""
LAST = """\
  docker:index:Service (shop-web):
    error: shop_web: 0 of 1 tasks run

Resources:
    1 unchanged
"""


def test_the_messages_of_a_preview_are_printed_once_at_its_end() -> None:
    done = run(f"cat <<'END'\n{TALK}{SUMMARY}{LAST}END")
    updated = " ~  pulumi-python:dynamic/cloudlet:Membership phone-2 updated (3s)\n"
    assert done.stdout == f"Begun\n{updated}{SUMMARY}{LAST}"


def test_the_messages_of_a_run_that_changes_phones_are_printed_once_as_they_come() -> None:
    done = run(f"cat <<'END'\n{TALK}{SUMMARY}{LAST}END", at_once=True)
    rows = TALK.splitlines()
    assert done.stdout.splitlines() == [
        "Begun",
        *rows[:2],
        rows[2].removesuffix(" phone-2: 1 task left"),
        "Diagnostics:",
        *LAST.splitlines(),
    ]


def test_diagnostics_without_anything_new_are_left_out() -> None:
    done = run(f"cat <<'END'\n{TALK}{SUMMARY}Resources:\nEND", at_once=True)
    assert "Diagnostics" not in done.stdout
    assert done.stdout.endswith("updated (3s)\nResources:\n")


# Rows that Pulumi prints while it runs, and what follows at the end.
ROWS = """\
 +  pulumi:pulumi:Stack cloudlet-dev create
    pulumi:pulumi:Stack cloudlet-dev running warning: shop.yml: variable A has no value
 +  pulumi:pulumi:Stack cloudlet-dev create warning: shop.yml: variable A has no value
 +  docker:index:Service shop-web **creating failed** error: shop_web: 0 of 1 tasks run
 ~  docker:index:Service shop-db updating (2s) [diff: ~spec]; error: shop_web: 0 of 1 tasks run
"""
END = """\
Diagnostics:
  pulumi:pulumi:Stack (cloudlet-dev):
    warning: shop.yml: variable A has no value

  docker:index:Service (shop-web):
    error: shop_web: 0 of 1 tasks run
    the last lines of the log:
"""


def test_a_warning_and_an_error_are_printed_once() -> None:
    done = run(f"cat <<'END'\n{ROWS}{END}END")
    assert done.stdout == (
        "Begun\n +  pulumi:pulumi:Stack cloudlet-dev create\n"
        " +  docker:index:Service shop-web **creating failed**\n"
        " ~  docker:index:Service shop-db updating (2s) [diff: ~spec]\n" + END
    )


def test_what_a_run_that_was_cut_off_had_to_say_is_printed_all_the_same() -> None:
    done = run(f"cat <<'END'\n{ROWS}END\nkill -9 $$")
    assert done.stdout.endswith(
        "\nwarning: shop.yml: variable A has no value\nerror: shop_web: 0 of 1 tasks run\n"
    )


@pytest.mark.parametrize(("program", "status"), [("exit 3", 3), ("kill -9 $$", 128 + 9)])
def test_the_status_is_the_programs_own(program: str, status: int) -> None:
    assert run(program).returncode == status


def test_a_line_without_an_end_is_printed_too() -> None:
    assert run("printf 'what is left'").stdout == "Begun\nwhat is left"


def test_ctrl_c_is_the_programs_alone_and_its_last_words_are_printed() -> None:
    """A terminal sends it to both."""
    done = run("trap 'echo Ends in order; exit 7' INT; kill -INT $PPID; kill -INT $$; sleep 5")
    assert done.stdout == "Begun\nEnds in order\n"
    assert done.returncode == 7


def test_ending_the_filter_ends_the_program() -> None:
    done = run(
        "trap 'echo Ends in order; exit 8' TERM; kill -TERM $PPID; "
        "sleep 5 >/dev/null 2>&1 & wait $!"
    )
    assert done.stdout == "Begun\nEnds in order\n"
    assert done.returncode == 8


def test_down_does_not_advise_a_command_that_deletes_the_labs_file(capsys):
    for line in (
        b"Duration: 2s\n",
        b"The resources in the stack have been deleted, but the history and configuration "
        b"associated with the stack are still maintained. \n",
        b"If you want to remove the stack completely, run `pulumi stack rm dev`.\n",
    ):
        OutputFilter("destroy").stdout(line)
    assert capsys.readouterr().out == "Duration: 2s\n"


def test_a_swarm_without_a_manager_is_reported_once_and_without_sshs_options(capfd):
    def failure(name, reason, more=""):
        first, second = no_manager_errors(name, reason)
        lines = f"error: {first}\nerror: {second}{more}".splitlines()
        return f"  docker:index:Service ({name}):\n" + "".join(f"    {it}\n" for it in lines) + "\n"

    printed = "Diagnostics:\n" + failure("a", "refused") + failure("b", "reset")
    printed += failure("c", "reset", "\nerror: a hook has failed") + "Resources:\n"
    watcher = OutputFilter("refresh")
    for line in printed.encode().splitlines(keepends=True):
        watcher.stdout(line)
    watcher.close()
    assert capfd.readouterr().out == (
        "Diagnostics:\n  docker:index:Service (a):\n"
        "    error: no manager of the swarm answers: 127.0.0.1:22: refused\n\n"
        "  docker:index:Service (c):\n    error: a hook has failed\n\nResources:\n"
    )


def test_the_live_display_reports_it_once_too():
    board = Board("refresh")
    for error in (*no_manager_errors("a", "refused"), *no_manager_errors("b", "reset")):
        board.take(Diagnostic(text=error, severity="error"), 0.0)
    assert board.errors == ["no manager of the swarm answers: 127.0.0.1:22: refused"]


def no_manager_errors(name, reason):
    """As pulumi-docker 5.1.0 words them, with fewer options."""
    text = (
        "failed to create Docker client: Error pinging Docker server, please make sure that "
        "ssh://u@127.0.0.1:22 is reachable and has a  '_ping' endpoint. Error: error during "
        'connect: Head "http://docker.example.com/_ping": command [ssh -o BatchMode=yes -T -- '
        "127.0.0.1 docker system dial-stdio] has exited with exit status 255, make sure the URL is "
        "valid, and Docker 18.09 or later is installed on the remote host: stderr=no manager of "
        f"the swarm answers: 127.0.0.1:22: {reason}\n"
        "kex_exchange_identification: Connection closed by remote host\r\n"
        "Connection closed by UNKNOWN port 65535"
    )
    return (
        f"  sdk-v2/provider2.go:572: sdk.helper_schema: {text}\n: provider=docker@5.1.0",
        f"refreshing urn:pulumi:dev::cloudlet::x::{name}: 1 error occurred:\n\t* {text}",
    )


def test_the_followers_log_has_messages_and_failures_but_no_other_step(monkeypatch):
    monkeypatch.setenv("CLOUDLET_FOLLOWING", "1")
    failed = " ~  pulumi-python:dynamic/cloudlet:Rollout a-rollout **updating failed** \n"
    steps = (
        " +  docker:index:Network a-default creating (0s) \n"
        " ~  pulumi-python:dynamic/cloudlet:Rollout a-rollout updated (3s) [diff: ~spec]\n"
    )
    done = run(f"cat <<'END'\n{steps}{failed}{TALK}END", at_once=True)
    assert done.stdout.splitlines() == ["Begun", failed[:-1], *TALK.splitlines()[:2]]


def test_a_failed_run_does_not_add_that_its_program_has_lost_the_engine(capfd):
    errors = ["shop_web crashes", "Resource monitor has terminated, shutting down"]
    lines = [
        *(f"    pulumi:pulumi:Stack cloudlet-dev running error: {it}" for it in errors),
        *("Diagnostics:", "  pulumi:pulumi:Stack (cloudlet-dev):"),
        *(f"    error: {it}" for it in errors),
    ]
    printer, board = OutputFilter("up"), Board("up")
    for line in lines:
        printer.stdout(f"{line}\n".encode())
    printer.close()
    for text in errors:
        board.take(Diagnostic(severity="error", text=text), 0)
    printed = capfd.readouterr().out
    assert ([printed.count(it) for it in errors], board.errors) == ([1, 0], errors[:1])
