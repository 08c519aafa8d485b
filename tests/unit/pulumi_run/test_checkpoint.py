"""A state that a killed run left half-written is put back from Pulumi's own copy."""

from __future__ import annotations

import errno
import shlex
import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from cloudlet.errors import SetupError
from cloudlet.pulumi_run.checkpoint import restore
from tests.support.file_trees import write

WHOLE, NEWER = '{"version": 3, "checkpoint": {}}', '{"version": 4, "checkpoint": {}}'


@pytest.fixture
def state(tmp_path: Path) -> Path:
    """A whole copy, and no state."""
    path = tmp_path / "my lab" / ".pulumi" / "stacks" / "cloudlet" / "dev.json"
    path.parent.mkdir(parents=True)
    (path.parent / "dev.json.bak").write_text(WHOLE)
    return path


@pytest.mark.parametrize("left", ["", '{"version": 3, "checkpoi', "[]", "{}"])
def test_a_damaged_state_is_put_back_whoever_damaged_it(state: Path, left: str) -> None:
    state.write_text(left)
    assert restore(state, killed=False)
    assert state.read_text() == WHOLE


def test_a_state_that_a_killed_run_had_taken_away_is_put_back(state: Path) -> None:
    assert restore(state, killed=True)
    assert state.read_text() == WHOLE


def test_a_stack_that_was_removed_stays_removed(state: Path) -> None:
    assert not restore(state, killed=False)
    assert not state.exists()


def test_a_whole_state_is_left_alone(state: Path) -> None:
    state.write_text(NEWER)
    assert not restore(state, killed=True)
    assert state.read_text() == NEWER


def test_a_state_that_cannot_be_read_is_not_replaced(state: Path) -> None:
    state.write_text(NEWER)
    failing = patch.object(Path, "open", side_effect=OSError(errno.EIO, "Input/output error"))
    with failing, pytest.raises(SetupError, match=r"cannot read .*dev\.json: Input/output"):
        restore(state, killed=True)
    assert state.read_text() == NEWER


def test_a_first_run_that_was_killed_has_nothing_to_put_back(state: Path) -> None:
    state.with_name("dev.json.bak").unlink()
    assert not restore(state, killed=True)


def advice_for_two_damaged_files(state: Path) -> str:
    state.write_text("")
    state.with_name("dev.json.bak").write_text("{")
    with pytest.raises(SetupError) as caught:
        restore(state, killed=True)
    return str(caught.value)


def test_the_advised_copy_is_the_newest_whole_state_of_the_same_lab(state: Path) -> None:
    other = NEWER.encode()
    saved = {"dev/dev.1.json": other, "dev/dev.2.json": WHOLE.encode(), "dev/dev.3.json": b"{"}
    others = {"dev/dev.3.json.attrs": other, "school/school.4.json": other}
    write(state.parents[2] / "backups" / "cloudlet", saved | others)
    _, source, target = shlex.split(advice_for_two_damaged_files(state).split("`")[1])
    shutil.copy(source, target)
    assert (restore(state, killed=True), state.read_text()) == (False, WHOLE)


def test_a_new_state_has_no_earlier_one_and_is_moved_away(state: Path) -> None:
    assert "move it away" in advice_for_two_damaged_files(state)
    state.unlink()
    assert not restore(state, killed=True)


@pytest.mark.parametrize("left", ["", '{"user.content_ty'])
def test_a_note_on_the_file_that_a_killed_run_left_half_written_is_done_without(
    state: Path, left: str
) -> None:
    """Pulumi writes it before the state itself, and fails on what is no JSON with just "EOF"."""
    state.write_text(NEWER)
    notes = [state.with_name(name) for name in ("dev.json.attrs", "dev.json.bak.attrs")]
    for note in notes:
        note.write_text(left)
    assert not restore(state, killed=True)
    assert not any(note.exists() for note in notes)
    notes[0].write_text('{"md5": "x"}')
    assert not restore(state, killed=True)
    assert notes[0].exists()
