"""The rows of real runs of the dev lab. The recordings keep one phone, and only the fields that
the display reads; ``at`` is each event's second."""

import gzip
import io
import json
from pathlib import Path

import pytest
from rich.cells import cell_len
from rich.console import Console

from cloudlet.display import steps
from cloudlet.display.board import Board
from cloudlet.display.folding import fit
from cloudlet.display.lines import DisplayLine, Ending, RowKind, RowState
from cloudlet.display.running import closing_messages
from cloudlet.display.screen import Screen
from cloudlet.pulumi_run.events import parse
from cloudlet.simulator.step_rows import StepRows
from cloudlet.terminal import printing
from components.compose.identifiers import OWNER_STOPPED_LABEL

ROOT = Path(__file__).parents[3]


def recorded(name, phones=1):
    """Each further phone is a little slower than the one before it."""
    text = gzip.decompress((Path(__file__).parent / f"{name}.jsonl.gz").read_bytes()).decode()
    events = []
    for line in text.splitlines():
        for number in range(phones if "phone-1" in line else 1):
            event = json.loads(line.replace("phone-1", f"phone-{number + 1}"))
            events.append(event | {"at": event["at"] * (1 + number / 100)})
    return sorted(events, key=lambda event: event["at"])


def replay(name, command="up", ending=Ending.SUCCEEDED):
    """The board at its end, all texts that each row has had, and the messages."""
    board, texts, messages = Board(command), {}, []
    for event in recorded(name):
        if message := board.take(parse(event), event["at"]):
            messages.append(message.text)
        for line in board.lines(event["at"]):
            texts.setdefault(line.name, {})[line.text] = None
    board.ending = ending
    return board, {name: [*own] for name, own in texts.items()}, messages


def results(board):
    return {line.name: line.text for line in board.lines(0)}


def test_a_first_up_names_each_step_and_is_done_only_after_the_last():
    board, texts, _ = replay("up")
    assert {"logging in", "joining the wifi", "installing Docker"} <= {*texts["phone-1"]}
    assert texts["phone-1"][-2:] == ["joining the swarm", "ready"]
    assert texts["go_coffee"][0] == "waiting"
    assert "starting web: not healthy yet (7 of 8 done)" in texts["go_coffee"]
    assert results(board) == {
        "phone-1": "ready",
        "swarm": "ready",
        "go_coffee": "8 services deployed",
        "portainer": "2 services deployed",
    }
    assert [it for it in texts["go_coffee"] if "deployed" in it] == ["8 services deployed"]


def test_a_stopped_stack_is_not_called_deployed():
    board = Board("up")
    for event in map(parse, recorded("up")):
        if getattr(event, "kind", "") == "Rollout" and "portainer" in event.urn:
            event.new["inputs"] = {"spec": {"Labels": {OWNER_STOPPED_LABEL: "true"}}}
        board.take(event, 0)
    assert results(board)["portainer"] == "stopped"
    assert results(board)["go_coffee"] == "8 services deployed"


def test_refresh_up_says_what_it_has_found_and_repaired():
    board, texts, messages = replay("refresh_up")
    assert "reading" in texts["phone-1"]
    assert sorted(messages) == [
        "The service go_coffee_web is missing in the swarm",
        "go_coffee_product: 0 → 1 replicas",
    ]
    assert results(board)["go_coffee"] == "2 of 8 services deployed"
    assert results(board)["portainer"] == results(board)["phone-1"] == "unchanged"


def test_a_stack_that_differs_gets_no_tick_after_a_refresh():
    board = Board("refresh")
    for event in recorded("refresh_up"):
        step = event.get("resourcePreEvent", {}).get("metadata", {})
        if step.get("op", "refresh") != "refresh":
            break
        # Only a refresh without `up` reports what it has found.
        result = event.get("resOutputsEvent", {}).get("metadata", {})
        if result.get("urn", "").endswith("::go_coffee-web"):
            result["op"] = "delete"
        board.take(parse(event), event["at"])
    board.ending = Ending.SUCCEEDED
    rows = {line.name: (line.state, line.text) for line in board.lines(0)}
    assert rows["go_coffee"] == (RowState.NOTICE, "differs")
    assert rows["portainer"] == (RowState.DONE, "unchanged")


def test_down_removes_each_row():
    board, texts, _ = replay("down", "destroy")
    assert "stopping all services" in texts["swarm"]
    assert {*results(board).values()} == {"removed"}


def test_a_held_stack_waits_for_the_answer():
    board, _, _ = replay("question", ending=Ending.QUESTION)
    assert results(board)["go_coffee"] == "waits for your answer"
    assert results(board)["portainer"] == "unchanged"
    assert [it.text for it in closing_messages(board, Ending.QUESTION, "dev")] == [
        "`up` has not deployed go_coffee, because you must decide about data:"
    ]


@pytest.mark.parametrize(
    ("error", "command"),
    [
        ("Error response from daemon: service sm1jpqpdqdtul6vtkmovhwc3v not found", "refresh up"),
        ("phone-1: Docker says: secret notes_key not found", "refresh up"),
        ("notes_web: sh: serve: not found", "up"),
    ],
)
def test_after_a_removal_by_hand_the_next_step_is_a_refresh(error, command):
    board = Board("up")
    board.take(parse({"diagnosticEvent": {"severity": "error", "message": error}}), 0)
    assert f"`make {command}`" in closing_messages(board, Ending.FAILED, "dev")[-1].text


def test_a_warning_appears_once_whoever_has_printed_it():
    board = Board("up")
    said = [("warning", "hot\n"), ("info", "warning: hot\n\n"), ("warning", "<{%fg 3%}>hot\n")]
    messages = [
        board.take(parse({"diagnosticEvent": {"severity": severity, "message": text}}), 0)
        for severity, text in said
    ]
    assert [(it.severity, it.text) for it in messages if it] == [("warning", "hot")]


def test_a_cause_that_stops_many_phones_appears_once():
    board = Board("up")
    for event in recorded("up", phones=5):
        board.take(parse(event), 0)
        urn = event.get("resourcePreEvent", {}).get("metadata", {}).get("urn", "")
        if urn.endswith("-engine"):
            said = {"severity": "error", "urn": urn, "message": "no internet"}
            board.take(parse({"diagnosticEvent": said}), 0)
    assert board.errors == ["phone-1, phone-2, phone-3 and 2 more: no internet"]


def test_a_phone_that_is_off_is_not_called_unchanged():
    board, _, _ = replay("refresh_up")
    board.take(
        parse({"diagnosticEvent": {"severity": "info", "message": "phone-1 does not answer"}}), 0
    )
    assert results(board)["phone-1"] == "does not answer"


@pytest.mark.parametrize(("columns", "rows"), [(80, 24), (40, 8)])
def test_thirty_phones_fit_the_window_at_each_moment(columns, rows):
    console = Console(file=io.StringIO(), width=columns, height=rows)
    screen = Screen(Board("up"), "up dev", console)
    for number, event in enumerate(recorded("up", phones=30)):
        screen.event(parse(event))
        if number % 20 == 0:
            frame = [line.plain for line in screen._frame()]
            assert len(frame) < rows
            assert max(map(cell_len, frame)) < columns


def test_a_slow_phone_and_a_failed_one_keep_their_own_line():
    def phone(number, state=RowState.DONE, text="ready"):
        return DisplayLine(part=RowKind.PHONE, name=f"phone-{number}", state=state, text=text)

    slow, failed = (
        phone(29, RowState.WORKING, "joining the wifi"),
        phone(30, RowState.FAILED, "failed"),
    )
    lines = [*map(phone, range(1, 29)), slow, failed]
    assert [it.name for it in fit(lines, 20)] == ["28 phones", "phone-29", "phone-30"]
    assert fit(lines, 30) == lines
    assert fit(lines, 1) == [failed]


@pytest.mark.parametrize(("no_color", "has_colours"), [("", True), ("1", False)])
def test_no_color_switches_the_colours_off(monkeypatch, no_color, has_colours):
    for name, value in {"NO_COLOR": no_color, "FORCE_COLOR": "1", "TERM": "xterm"}.items():
        monkeypatch.setenv(name, value)
    board, _, _ = replay("up")
    Screen(board, "up dev", printing.console(file := io.StringIO())).finish(Ending.SUCCEEDED, [])
    assert ("\x1b[32m" in file.getvalue()) == has_colours


def test_each_worded_resource_exists():
    """After a renaming, the row would show Pulumi's name for it."""
    source = "".join(file.read_text() for file in (ROOT / "components").rglob("*.py"))
    forms = ('name="{}"', "docker.{}", '_command("{}"', '"{}",\n')
    assert [it for it in steps._WORDS if not any(one.format(it) in source for one in forms)] == []


def test_a_stacks_row_shows_its_import_until_its_services_begin():
    board, events = Board("up"), recorded("up")
    first = next(n for n, it in enumerate(events) if "Service::go_coffee-" in json.dumps(it))
    for event in events[:first]:
        board.take(parse(event), event["at"])
    words = "copying ./data to phone-1: 5 MB of 1.0 GB"
    said = {"message": f"go_coffee: {words}", "severity": "info", "ephemeral": True}
    assert board.take(parse({"diagnosticEvent": said}), 0) is None
    assert results(board)["go_coffee"] == words
    for event in events[first:]:
        board.take(parse(event), event["at"])
    assert results(board)["go_coffee"] == "8 services deployed"


def test_the_simulators_row_lines_up_with_short_names(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("cloudlet.terminal.progress.has_bars", lambda: True)
    rows = StepRows(tmp_path / "log")
    with rows.step("simulator", "removing", "removed"):
        rows.log("phone-1")
    phone = DisplayLine(part=RowKind.PHONE, name="phone-1", state=RowState.DONE, text="removed")
    monkeypatch.setattr(Board, "lines", lambda *_: [phone])
    _, row = Screen(Board("destroy"), "down dev", Console(width=80))._frame()
    assert row.plain.index("removed") == capsys.readouterr().err.splitlines()[-1].index("removed")
