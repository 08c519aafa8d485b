"""The text, JSON and Markdown of a plan, for any text of a user."""

import json
import re

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st
from markdown_it import MarkdownIt
from rich.cells import cell_len

from cloudlet.cli import prepare
from cloudlet.cli.commands import preview as command
from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan import markdown, preview, text
from cloudlet.operations.plan.model import Effect, Item, ItemKind, Plan, PlanAction, ValueChange
from cloudlet.pulumi_run.events import parse
from components.compose.report import one_line

quick = settings(max_examples=60, derandomize=True, database=None)
PIECES = ["`", "```", "\n", "\n\n# ", " ", "<img src=x>", "[a](b)", "@ada", "*", "\\", "|", "漢"]
TEXT = st.lists(st.sampled_from([*PIECES, "\x1b[2J", "x" * 50, "→"]), min_size=1).map("".join)


def plan_with(user):
    service = Item(
        kind=ItemKind.SERVICE,
        name=f"n{user}",
        stack=f"s{user}",
        action=PlanAction.CHANGE,
        changes=(ValueChange(f"k{user}", user, f"{user}2"), ValueChange("user", None, user)),
        remarks=(f"r{user}",),
        effects=(Effect.PAUSE,),
    )
    stack = Item(kind=ItemKind.STACK, name=f"s{user}", action=PlanAction.CHANGE)
    phone = Item(kind=ItemKind.PHONE, name="phone-1", action=PlanAction.ADD, summary=f"l{user}")
    return Plan(lab="school", items=(phone, stack, service), steps=2, warnings=(f"w{user}",))


def said(severity, *messages):
    return [{"diagnosticEvent": {"severity": severity, "message": f"{it}\n"}} for it in messages]


def all_forms(plan):
    return [text.as_text(plan), text.as_json(plan), markdown.as_markdown(plan)]


@quick
@given(TEXT)
def test_the_text_fits_80_columns_and_gives_the_terminal_no_commands(user):
    for line in text.as_text(plan_with(user)).split("\n"):
        assert line.isprintable()
        assert cell_len(line) <= 80


@quick
@given(TEXT)
def test_in_markdown_a_users_text_is_only_inside_code(user):
    def outside_of_code(source):
        tokens = MarkdownIt("commonmark").enable("table").parse(source)
        flat = [inner for it in tokens for inner in it.children or [it]]
        return [(it.type, "" if it.type in ("code_inline", "fence") else it.content) for it in flat]

    written = markdown.as_markdown(plan_with(user))
    assert outside_of_code(written) == outside_of_code(markdown.as_markdown(plan_with("x")))
    spans = [it for token in MarkdownIt().parse(written) for it in token.children or ()]
    assert one_line(user) in [it.content for it in spans if it.type == "code_inline"]


@quick
@given(TEXT)
def test_json_has_each_value_as_it_is(user):
    change = json.loads(text.as_json(plan_with(user)))["items"][2]["changes"][0]
    assert change == {"key": f"k{user}", "old": user, "new": f"{user}2"}


def test_of_a_long_script_the_text_shows_the_part_that_differs():
    old, new = text.values(
        ValueChange("command", *(f"{'a' * 500} {it} {'z' * 500}" for it in "12"))
    )
    assert (old, new) == tuple(f"…{'a' * 29} {it} {'z' * 29}…" for it in "12")


def test_thirty_new_phones_take_a_row_for_each_role():
    def phone(number):
        address, role = f"10.0.0.{number}", "manager" if number <= 3 else "worker"
        return Item(
            kind=ItemKind.PHONE,
            name=f"phone-{number}",
            action=PlanAction.ADD,
            summary=f"{role}, {address}",
            changes=(ValueChange("address", None, address),),
        )

    plan = Plan(lab="school", items=tuple(map(phone, range(1, 31))), steps=300)
    assert text.as_text(plan).splitlines()[2:5] == [
        "Phones",
        "  + phone-1 and 2 more   manager",
        "  + phone-4 and 26 more  worker",
    ]


def test_each_message_appears_once_in_each_form_whoever_sent_it():
    events = [
        *said("warning", "<{%reset%}>of-program<{%reset%}>", "of-program"),
        *said("info", "warning: of-provider", "- its-advice", "a-note", "a-note"),
        *said("debug", "unseen"),
    ]
    plan = preview.from_events("school", [*map(parse, events)], "warning: of-pulumi\n")
    assert plan.warnings == ("of-program", "of-provider\n- its-advice", "of-pulumi")
    for form in all_forms(plan):
        found = re.findall(r"of-\w+|its-advice|a-note|unseen", form)
        assert sorted(found) == ["a-note", "its-advice", "of-program", "of-provider", "of-pulumi"]


@pytest.mark.parametrize(
    ("events", "printed"),
    [
        (said("error", "the-reason", "preview failed"), "error: the-reason\n"),
        (said("error", "the-reason", "Resource monitor has terminated, shutting down"), ""),
        ([], "error: the-reason\n"),
        ([], "the-reason\n"),
    ],
)
def test_a_preview_that_fails_has_its_reason_once_and_claims_nothing(events, printed):
    plan = preview.from_events("school", [*map(parse, events)], printed, status=255)
    assert plan.errors == ("the-reason",)
    for form in all_forms(plan):
        assert form.count("the-reason") == 1
        assert "No changes" not in form


@pytest.mark.parametrize(
    ("reason", "advice"),
    [
        ("incorrect passphrase", "incorrect passphrase for the lab school; set the right one"),
        ("passphrase must be set with PULUMI_CONFIG_PASSPHRASE", "cloudlet needs the passphrase"),
    ],
)
def test_a_preview_explains_a_wrong_or_missing_passphrase(reason, advice):
    printed = f"error: getting stack configuration: get stack secrets manager: {reason}\n"
    (error,) = preview.from_events("school", [], printed, status=255).errors
    assert error.startswith(advice)


def test_colour_changes_no_text():
    plan = plan_with("x")
    coloured = text.as_text(plan, colour=True)
    assert coloured != text.as_text(plan)
    assert re.sub(r"\x1b\[\d+m", "", coloured) == text.as_text(plan)


def test_json_has_an_error_from_before_pulumi_and_nothing_else_on_standard_output(monkeypatch):
    def refuse(*_, **__):
        print("installing")
        raise OperationError("no such lab")

    monkeypatch.setattr(prepare, "stack", refuse)
    done = CliRunner().invoke(command.run, ["--json", "--stack", "dev"], standalone_mode=False)
    assert (json.loads(done.stdout)["errors"], done.return_value) == (["no such lab"], 1)


def test_two_forms_at_once_are_refused():
    done = CliRunner().invoke(command.run, ["--json", "--markdown", "--stack", "dev"])
    assert "JSON=1 and MARKDOWN=1 are different forms" in str(done.exception)


def test_a_name_that_is_removed_and_added_has_both_rows():
    items = [Item(kind=ItemKind.NAME, name="wiki", action=it) for it in ("remove", "add")]
    assert "  - wiki\n  + wiki\n" in text.as_text(Plan(lab="school", items=items, steps=2))


@pytest.mark.parametrize(("dump", "status"), [("", 0), ("panic", 0), ("", 255)])
def test_a_plugin_that_pulumi_has_only_closed_late_is_not_reported_as_crashed(dump, status):
    message = (
        "Detected that pulumi-resource-docker exited prematurely. \n       To assist with "
        f"debugging we have dumped the STDOUT and STDERR streams of the plugin:{dump}\n"
    )
    event = parse({"diagnosticEvent": {"message": message, "severity": "error"}})
    plan = preview.from_events("school", [event], status=status)
    assert bool(plan.warnings or plan.errors) == bool(dump or status)
