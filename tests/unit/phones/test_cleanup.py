"""A phone loses its volumes only if the last `up` and the user's present files both say so."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import outdated_cleanup, removals
from cloudlet.operations.plan import events, preview
from cloudlet.operations.plan.events import PreviewStep
from cloudlet.operations.plan.model import Effect, PlanAction
from components.phones import contact
from components.project import ownership
from components.remote.ssh import Host

HOST = Host(name="p1", host="h", port=22, user="cloudlet", key_file="k")
LAB = "config:\n  cloudlet:ssh: {privateKeyFile: k}\n  cloudlet:phones: {}\n"
BOTH = ["images", "volumes"]
# The lab's file now, and what remains of a recorded [images, volumes].
FILES = {
    "unchanged": (f"{LAB}  cloudlet:cleanup: [images, volumes]\n", BOTH),
    "as a text": (f'{LAB}  cloudlet:cleanup: \'["images", "volumes"]\'\n', BOTH),
    "older prefix": (LAB.replace("cloudlet:", "home:") + "  home:cleanup: [volumes]\n", BOTH[1:]),
    "only images": (f"{LAB}  cloudlet:cleanup: [images]\n", BOTH[:1]),
    "removed": (LAB, []),
    "a comment": (f"{LAB}  # cloudlet:cleanup: [images, volumes]\n", []),
    "empty": (f"{LAB}  cloudlet:cleanup:\n", []),
    "no list": (f"{LAB}  cloudlet:cleanup: no volumes\n", []),
    "other prefix": (f"{LAB}  other:cleanup: [volumes]\n", []),
    "invalid": (f"{LAB}  cloudlet:cleanup: [volumes\n", []),
    "missing": (None, []),
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    (tmp_path / "Pulumi.yaml").write_text("name: home\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CLOUDLET_CLEANUP", "")
    return tmp_path


@pytest.fixture(params=FILES)
def remaining(request, project):
    text, words = FILES[request.param]
    (project / ".cloudlet").mkdir()
    (project / ".cloudlet/form").write_text("lab-file\n")
    if text:
        (project / "Pulumi.school.yaml").write_text(text)
    return words


@pytest.fixture
def own_program(project):
    (project / ".cloudlet").mkdir()
    (project / ".cloudlet/form").write_text("own-program\n")


def removed_by_destroy(monkeypatch, recorded):
    ownership.work_for("home", "school", tuple)
    calls = []
    monkeypatch.setattr(contact, "connect", lambda _host: nullcontext())
    monkeypatch.setattr(contact, "apply_passwords", lambda *_, **__: None)
    monkeypatch.setattr(contact, "run_script", lambda *words: calls.append(words) or "")
    found = dict.fromkeys(contact.FOUND, "no")
    state = {"phone": HOST.to_inputs(), "host_key": "ssh-ed25519 AAAA", "found": found}
    contact.ContactProvider().delete("p1", {**state, "cleanup": recorded})
    (words,) = calls
    return [word for word in words if word in BOTH]


def resources(recorded):
    outputs = {"cleanup": recorded}
    return [
        {"type": "cloudlet:index:Phone", "urn": "urn::p1"},
        {
            "type": "pulumi-python:dynamic/cloudlet:Contact",
            "urn": "urn::p1-contact",
            "outputs": outputs,
        },
    ]


def step(kind, name, action, old, new):
    rest = {"is_custom": True, "outputs": {}, "changed_inputs": frozenset()}
    parent = ("Phone", "p1") if kind == "Contact" else ("", "")
    return PreviewStep(type=kind, name=name, parent=parent, action=action, old=old, new=new, **rest)


def test_a_destroy_removes_only_what_the_file_still_lists(remaining, monkeypatch, capsys):
    assert removed_by_destroy(monkeypatch, BOTH) == remaining
    assert ("The phones keep their" in capsys.readouterr().out) == (remaining != BOTH)


def test_a_setting_that_no_up_has_seen_removes_nothing(remaining, monkeypatch):
    assert removed_by_destroy(monkeypatch, []) == []


def test_the_prompt_says_what_happens_to_the_volumes(remaining):
    question = removals.removed_by_down("school", resources(BOTH))
    assert ("all volumes on p1" in question) == ("volumes" in remaining)
    assert ("Volumes stay" in question) == ("volumes" not in remaining)


def effects_of_removal(monkeypatch):
    steps = [
        step("Phone", "p1", PlanAction.REMOVE, {}, {}),
        step("Contact", "p1-contact", PlanAction.REMOVE, {"cleanup": BOTH}, {}),
    ]
    monkeypatch.setattr(events, "steps", lambda _: steps)
    (item,) = preview.from_events("school", []).items
    return item.effects


def test_the_plan_says_what_happens_to_the_volumes(remaining, monkeypatch):
    effect = Effect.DATA_DELETED if "volumes" in remaining else Effect.DATA_STAYS
    assert effect in effects_of_removal(monkeypatch)


@pytest.mark.parametrize(
    ("named", "removed"), [("", BOTH[:1]), ("p2 p10", BOTH[:1]), ("p2 p1", BOTH), ("p1,p2", BOTH)]
)
def test_plain_pulumi_deletes_an_own_programs_volumes_only_on_the_named_phones(
    own_program, monkeypatch, capsys, named, removed
):
    monkeypatch.setenv("CLOUDLET_CLEANUP", named)
    assert removed_by_destroy(monkeypatch, BOTH) == removed
    assert ("CLOUDLET_CLEANUP" in capsys.readouterr().out) == (removed != BOTH)
    assert (Effect.DATA_DELETED in effects_of_removal(monkeypatch)) == (removed == BOTH)


def test_the_variable_deletes_nothing_that_the_last_up_kept(own_program, monkeypatch):
    monkeypatch.setenv("CLOUDLET_CLEANUP", "p1")
    assert removed_by_destroy(monkeypatch, []) == []


def test_the_variable_does_not_override_a_labs_file(remaining, monkeypatch):
    monkeypatch.setenv("CLOUDLET_CLEANUP", "p1")
    assert removed_by_destroy(monkeypatch, BOTH) == remaining


def confirm(monkeypatch, recorded, in_code, status):
    """``in_code`` is None if the program does not declare the phone."""
    declared = step("Contact", "p1-contact", None, {"cleanup": recorded}, {"cleanup": in_code})
    steps = [] if in_code is None else [declared]
    monkeypatch.setattr(preview, "events_of", lambda *_: ([], "", status))
    monkeypatch.setattr(events, "steps", lambda _: steps)
    outdated_cleanup.confirm(SimpleNamespace(name="school", resources=lambda: resources(recorded)))


@pytest.mark.parametrize(
    ("recorded", "in_code", "status", "removed"),
    [
        (BOTH, BOTH, 0, BOTH),
        (BOTH, BOTH, 1, BOTH),
        (BOTH, ["images"], 0, ["images"]),
        (BOTH, ["images"], 1, ["images"]),
        (BOTH, None, 0, ["images"]),
        (["images"], BOTH, 0, ["images"]),
        (["images"], None, 1, ["images"]),
    ],
)
def test_down_deletes_the_volumes_only_if_the_program_still_says_so(
    own_program, monkeypatch, recorded, in_code, status, removed
):
    confirm(monkeypatch, recorded, in_code, status)
    question = removals.removed_by_down("school", resources(recorded))
    assert ("all volumes on p1" in question) == (removed == BOTH)
    assert removed_by_destroy(monkeypatch, recorded) == removed


def test_down_refuses_if_the_program_fails_before_it_declares_the_phone(own_program, monkeypatch):
    with pytest.raises(OperationError, match="the program now fails"):
        confirm(monkeypatch, BOTH, None, 1)
