"""Messages wrap between words on a terminal, and stay whole in a pipe."""

import os
import termios
from contextlib import redirect_stdout

import click
from hypothesis import given, settings
from hypothesis import strategies as st

from cloudlet.cli import root
from cloudlet.terminal.printing import say, wrapped
from components.base.errors import CloudletError

MESSAGE = "- phone-4 does not answer; run `make on PHONE=phone-4`, then look again"
AT_40 = ["- phone-4 does not answer; run", "  `make on PHONE=phone-4`, then look", "  again"]


def test_an_error_wraps_at_the_terminals_width_and_keeps_its_command_whole(monkeypatch):
    @click.command()
    def fail():
        raise CloudletError(MESSAGE)

    screen, device = os.openpty()
    termios.tcsetwinsize(device, (24, 40))
    with os.fdopen(device, "w") as stream, os.fdopen(screen) as shown:
        monkeypatch.setattr("sys.stderr", stream)
        root.run(fail, [])
        print("end", file=stream, flush=True)
        assert [line.rstrip() for line in iter(shown.readline, "end\n")] == AT_40


def test_a_quoted_log_keeps_its_lines():
    log = "its log:\n  return one + two\n         ~~~~^~~~~"
    assert wrapped(f"{log}\nFix the cause", 10) == f"{log}\nFix the\ncause"


def test_a_pipe_gets_one_line(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "40")
    say(MESSAGE)
    assert capsys.readouterr().out == f"{MESSAGE}\n"


def test_a_message_is_dropped_where_print_would_drop_it(capsys):
    with redirect_stdout(None):
        say(MESSAGE)
    assert capsys.readouterr() == ("", "")


@settings(derandomize=True, max_examples=60)
@given(st.text("ab-/` \n", max_size=80), st.integers(5, 40))
def test_no_word_is_broken_or_lost(text, width):
    result = wrapped(text, width)
    assert result.split() == text.split()
    for line in result.splitlines():
        assert len(line) <= width or "`" in line or " " not in line.strip(" -")
