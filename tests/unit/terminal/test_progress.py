"""Long work has a bar on a terminal, and a rare line elsewhere."""

import io
import queue
from contextlib import contextmanager

import pytest

from cloudlet.terminal import printing, progress
from cloudlet.terminal.progress import ByteCounter, ProgressCounter


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def at_terminal(monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.setenv("TERM", "xterm")


def test_a_log_gets_the_amount_and_the_time(monkeypatch):
    monkeypatch.setattr(progress, "_EVERY_SECONDS", 0.01)
    lines = queue.Queue()
    counter = ByteCounter(what="music", total=4000)
    assert [*counter.counted([bytes(1000)])] == [bytes(1000)]
    with progress.reporting(counter, lines.put):
        assert lines.get(timeout=60).startswith("music: 1.0 kB of 4.0 kB, 0:")


def test_a_terminal_gets_a_bar_with_messages_above_it(monkeypatch, at_terminal):
    monkeypatch.setattr("sys.stderr", screen := Terminal())
    with progress.reporting(ProgressCounter(what="[b]Go", unit="MB", done=5, total=10)):
        progress.print_stderr("[red]a message")
    shown = printing.plain(screen.getvalue())
    assert "[red]a message\n" in shown
    assert "[b]Go ━━━━━━━━━━" in " ".join(shown.split())
    assert "5 of 10 MB" in shown


def test_no_bar_covers_the_question_of_sudo(monkeypatch, at_terminal):
    monkeypatch.setattr("sys.stderr", screen := Terminal())
    with progress.reporting(ProgressCounter(what="Go")), progress.paused():
        progress.print_stderr("Password:")
        assert screen.getvalue().endswith("\x1b[2KPassword:\n")


def test_a_parent_draws_the_bars_of_its_child(monkeypatch, capsys):
    monkeypatch.setenv(progress.RELAYED, "1")
    with progress.reporting(ProgressCounter(what="Pulumi", unit="MB", total=90)) as counter:
        counter.done = 90
    progress.print_stderr("Built it.")
    drawn = []

    @contextmanager
    def bar(counter):
        yield
        drawn.append(f"{counter.what}: {counter.amount()}")

    monkeypatch.setattr(progress, "bar", bar)
    progress.relay(io.StringIO(capsys.readouterr().err))
    assert (drawn, capsys.readouterr().err) == (["Pulumi: 90 of 90 MB"], "Built it.\n")


@pytest.mark.parametrize(("name", "value"), [("TERM", "dumb"), ("CI", "true")])
def test_a_terminal_that_is_a_log_gets_no_bars(monkeypatch, at_terminal, name, value):
    assert printing.is_live(Terminal())
    monkeypatch.setenv(name, value)
    assert not printing.is_live(Terminal())
