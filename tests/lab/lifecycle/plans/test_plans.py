"""The real Pulumi previews a recorded lab. These tests need no phone and no Docker."""

import copy
import json
import re

import pytest

from cloudlet.operations.plan import comparison
from tests.support.lab import school_edits
from tests.support.lab.school import RELEASED, SECRETS, UPGRADED, School
from tests.support.lab.school_edits import EDITS, creation, live, plan_of, recorded, state_of

EXAMPLE = "older_database_and_more_memory"


@pytest.fixture(scope="module")
def schools(tmp_path_factory):
    return {it: School(tmp_path_factory.mktemp("school"), it) for it in (RELEASED, UPGRADED)}


@pytest.fixture(scope="module")
def unedited(schools):
    """What today's code changes in each state by itself, as with newer scripts."""
    return {state: facts(live(school, "nothing")) for state, school in schools.items()}


@pytest.fixture
def released(schools):
    schools[RELEASED].undo_edits()
    return schools[RELEASED]


def facts(run):
    """The plan without its words, which other tests check."""
    plan = plan_of(*run)
    return {
        *(
            (it.kind, it.stack, it.name, fact)
            for it in plan.items
            for fact in (*it.changes, *it.effects, *({it.action} - {"change"}))
        ),
        *(["fails"] if plan.errors else []),
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", EDITS)
def test_pulumi_still_gives_the_plan_of_the_golden_file(schools, unedited, name):
    state = state_of(name)
    anyway = unedited[state]
    assert facts(live(schools[state], name)) - anyway == facts(recorded()[name]) - anyway


@pytest.fixture(scope="module")
def base_commit(schools):
    return creation(schools[UPGRADED], "nothing")


def with_expiry_applied(events, status):
    """A commit counts as deployed by today's code. The recorded state lacks that code's output."""
    events = copy.deepcopy(events)
    for event in events:
        for phase in ("resourcePreEvent", "resOutputsEvent"):
            step = event.get(phase, {}).get("metadata", {})
            if step.get("type", "").endswith(":SwarmInit"):
                step["old"]["outputs"]["is_expiry_applied"] = True
    return events, status


def outcome(plan):
    """Everything but the notes, most of which say what `up` does on its way."""
    about_data = [it for it in plan.notes if "pauses the stack and backs up" in it]
    # Only a state says which phone has a volume.
    items = [re.sub(r"stays on phone-\d", "stays on its phone", str(it)) for it in plan.items]
    return items, plan.errors, plan.warnings, about_data


@pytest.mark.slow
@pytest.mark.parametrize("name", [it for it in EDITS if state_of(it) == UPGRADED])
def test_a_base_commit_gives_the_plan_of_the_state(schools, base_commit, name):
    plan = comparison.plan("school", base_commit, creation(schools[UPGRADED], name))
    assert outcome(plan) == outcome(plan_of(*with_expiry_applied(*recorded()[name])))


@pytest.mark.promise("preview", "old-states")
def test_the_first_plan_after_an_upgrade_has_both_values_and_its_warning_once(released):
    EDITS[EXAMPLE](released)
    done = released.preview("--json")
    assert done.returncode == 0, done.stdout + done.stderr
    plan = json.loads(done.stdout)
    services = [it for it in plan["items"] if it["stack"] == "go_coffee"]
    small = ("barista", "counter", "kitchen", "product", "proxy", "web")
    assert {it["name"]: [[*one.values()] for one in it["changes"]] for it in services} == {
        "postgres": [["image", "postgres:14-alpine", "postgres:13-alpine"]],
        **{name: [["memory", "128M", "160M"]] for name in small},
        "rabbitmq": [],
    }
    # An accepted downgrade begins with a backup, for which the whole stack stops.
    assert [it["effects"] for it in services] == [["pause"]] * len(services)
    assert done.stdout.count("goes back to an older version") == 1


@pytest.mark.slow
def test_pulumis_own_display_has_both_values_and_no_secret(released):
    for name in (EXAMPLE, "command_with_secret", "new_secret"):
        EDITS[name](released)
    shown = released.pulumi("preview").ok().output
    assert "go_coffee_postgres: image postgres:14-alpine → postgres:13-alpine" in shown
    assert "go_coffee_web: memory 128M → 160M" in shown
    assert "→ sh -c 'exec sleep 3600' [secret]" in shown
    assert not [it for it in (*SECRETS.values(), school_edits.NEW_TOKEN) if it in shown]


@pytest.mark.slow
@pytest.mark.parametrize("form", [[], ["--json"], ["--markdown"]])
def test_a_mistake_appears_once_with_the_exit_code_of_pulumi(released, form):
    EDITS["mistakes"](released)
    done = released.preview(*form)
    assert (done.stdout + done.stderr).count("services.page.imagee") == 1
    assert done.returncode == released.preview("--verbose").returncode != 0
