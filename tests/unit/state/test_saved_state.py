"""A local state is read from its file, any other through Pulumi, and a failure is an error."""

import gzip
import json
import pickle
import sys
from base64 import b64decode
from subprocess import CompletedProcess, TimeoutExpired
from unittest.mock import Mock

import dill
import pulumi
import pytest
from pulumi.dynamic.dynamic import serialize_provider

from cloudlet.operations import pulumi_cli
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.dynamic import Provider, program_state, targeting
from components.project import run_options
from components.state import saved_state

IN_FILE = json.dumps({"checkpoint": {"latest": {"resources": [{"id": "file"}, {"delete": True}]}}})
EXPORTED = json.dumps({"deployment": {"resources": [{"id": "export"}]}})


@pytest.mark.parametrize(
    ("name", "text", "decrypt", "source"),
    [
        ("school.json", IN_FILE, False, "file"),
        ("school.json", IN_FILE, True, "export"),
        ("school.json", IN_FILE[:30], False, "export"),
        ("school.json.gz", "", False, "export"),
        ("other.json", IN_FILE, False, "export"),
    ],
    ids=["plain", "with secrets", "half written", "compressed", "a different stack"],
)
def test_pulumi_exports_what_the_file_cannot_give(
    tmp_path, monkeypatch, name, text, decrypt, source
):
    (tmp_path / name).write_text(text)
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"state_file": str(tmp_path / name)}))
    monkeypatch.setattr(
        saved_state, "capture", lambda *_, **__: Mock(returncode=0, stdout=EXPORTED)
    )
    assert saved_state.resources("school", decrypt=decrypt) == [{"id": source}]


REFUSED = CompletedProcess([], 255, "", "error: 503 Slow Down")
MISSING = CompletedProcess([], 6, "", "error: no stack named 'school' found")
FAILURES = [REFUSED, CompletedProcess([], 0, EXPORTED[:20], ""), TimeoutExpired("pulumi", 1)]


@pytest.mark.parametrize("answer", [*FAILURES, MISSING])
def test_a_program_that_cannot_read_its_state_stops(monkeypatch, answer):
    monkeypatch.setattr(program_state, "is_mocked", lambda: False)
    monkeypatch.setattr(saved_state, "capture", Mock(side_effect=[answer] * 9))
    with pytest.raises(pulumi.RunError, match="cannot read the Pulumi state"):
        program_state.reader()()


def remote(monkeypatch, *answers):
    """Returns a lab whose backend gives these answers, and no more."""
    monkeypatch.setenv("PULUMI_BACKEND_URL", "mem://")
    monkeypatch.setattr(PulumiStack, "_capture", Mock(side_effect=answers))
    return PulumiStack(name="school")


def having(name):
    return CompletedProcess([], 0, EXPORTED.replace("export", name), "")


@pytest.mark.parametrize("answer", FAILURES)
def test_a_command_tells_a_missing_state_from_an_unreadable_one(monkeypatch, answer):
    lab = remote(monkeypatch, answer, MISSING)
    with pytest.raises(saved_state.UnreadableStateError):
        lab.resources()
    assert lab.resources() == []


def test_a_remote_state_is_read_once_and_again_after_a_write(monkeypatch):
    lab = remote(monkeypatch, *map(having, ("old", "old", "the import", "new")))
    lab.resources().clear()
    assert lab.resources() == [{"id": "old"}]
    lab.replace_state({})
    assert lab.resources() == lab.resources() == [{"id": "new"}]


def test_an_edit_does_not_overwrite_what_another_admin_wrote_meanwhile(monkeypatch):
    lab = remote(monkeypatch, having("old"), having("theirs"))
    with pytest.raises(OperationError, match="has just changed"):
        lab.replace_state(lab.read_state())


def test_a_local_state_may_be_missing_or_compressed_but_not_damaged(monkeypatch, tmp_path):
    lab = remote(monkeypatch, REFUSED)
    monkeypatch.setenv("PULUMI_BACKEND_URL", tmp_path.as_uri())
    assert lab.resources() == []
    file = tmp_path / ".pulumi/stacks/cloudlet/school.json.gz"
    file.parent.mkdir(parents=True)
    file.write_bytes(gzip.compress(IN_FILE.encode()))
    assert lab.resources()[0] == {"id": "file"}
    file.write_bytes(file.read_bytes()[:30])
    with pytest.raises(saved_state.UnreadableStateError):
        lab.resources()


def test_a_provider_reads_the_state_of_the_programs_organization(monkeypatch):
    with monkeypatch.context() as program:
        program.setattr(pulumi, "get_organization", lambda: "acme")
        # Each call wraps this method once more; the patch restores it.
        program.setattr("pickle._Pickler._batch_setitems", pickle._Pickler._batch_setitems)
        (sent,) = {serialize_provider(Provider()) for _ in range(sys.getrecursionlimit())}
    dill.loads(b64decode(sent)).configure(Mock())
    monkeypatch.setattr(saved_state, "capture", lambda words, **_: having(words[-1]))
    assert targeting.state_of("urn:pulumi:school::cloudlet::a::b") == [{"id": "acme/school"}]


@pytest.mark.parametrize("text", ["{}", "null", EXPORTED])
def test_a_state_file_without_a_checkpoint_is_not_an_empty_state(tmp_path, text):
    (file := tmp_path / "school.json").write_text(text)
    empty = CompletedProcess([], 0, '{"version": 3, "deployment": {"manifest": {}}}', "")
    with pytest.raises(saved_state.UnreadableStateError, match="damaged"):
        saved_state.read("school", file, lambda: empty)


@pytest.mark.parametrize("error", ["failed to load checkpoint: EOF", "EOF"], ids=["config", "ls"])
def test_a_command_waits_out_a_state_that_another_is_writing_or_names_that_cause(
    monkeypatch, error
):
    torn = CompletedProcess([], 255, "", f"error: {error}")
    answers = [torn, CompletedProcess([], 0, "[]", ""), *[torn] * 3]
    monkeypatch.setattr(pulumi_cli, "Launch", Mock())
    monkeypatch.setattr(pulumi_cli.process, "capture", Mock(side_effect=answers))
    assert PulumiStack(name="school").size() is None
    with pytest.raises(OperationError, match="If a different command is changing the lab"):
        PulumiStack(name="school").size()


@pytest.mark.parametrize(
    "error", ["failed to load checkpoint: unexpected end of JSON input", 'Post "https://a": EOF']
)
def test_a_damaged_state_or_a_lost_reply_repeats_no_command(monkeypatch, error):
    capture = Mock(return_value=CompletedProcess([], 255, "", f"error: {error}"))
    monkeypatch.setattr(pulumi_cli, "Launch", Mock())
    monkeypatch.setattr(pulumi_cli.process, "capture", capture)
    with pytest.raises(OperationError) as failure:
        PulumiStack(name="school").size()
    assert (str(failure.value), capture.call_count) == (error, 1)
