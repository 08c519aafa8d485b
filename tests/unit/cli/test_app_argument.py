"""`up`, `backup` and `restore` take an application's name in the same way."""

import os
from pathlib import Path
from unittest import mock

import pytest

from cloudlet import cli
from cloudlet.cli.commands import restore
from components.project.hints import hint


@pytest.fixture
def restored(monkeypatch, tmp_path):
    """The file and the volumes of each restore."""
    seen = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("FILE", raising=False)
    monkeypatch.setattr(
        restore, "_from_scheduled_backups", lambda ask: seen.append(("", ask.volumes))
    )
    monkeypatch.setattr(
        restore, "_from_file", lambda file, _, volumes, **__: seen.append((str(file), volumes))
    )
    Path("wiki").mkdir()
    Path("monday").touch()
    # A line in make's form leaves its variables in the environment.
    with mock.patch.dict(os.environ):
        yield seen


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("wiki", ("", "wiki")),
        ("wiki notes", ("", "wiki notes")),
        ("old.age wiki", ("old.age", "wiki")),
        ("monday", ("monday", "")),
        ("absent --volumes wiki", ("absent", "wiki")),
    ],
)
def test_restore_tells_an_application_from_a_file(restored, typed, expected):
    assert cli.main(["restore", *typed.split()]) == 0
    assert restored == [expected]


def test_makes_file_is_never_taken_for_an_application(restored):
    assert cli.main(["restore", "FILE=notes"]) == 0
    assert restored == [("notes", "")]


@pytest.mark.parametrize("command", ["backup", "restore old.age"])
def test_an_application_and_volumes_together_are_refused(restored, capsys, command):
    assert cli.main([*command.split(), "wiki", "--volumes", "notes"]) == 1
    assert "write either wiki or" in capsys.readouterr().err
    assert restored == []


@pytest.mark.parametrize("typed", ["backup monday.age", "restore wiki backups/monday"])
def test_a_file_in_the_place_of_the_application_is_refused(restored, capsys, typed):
    assert cli.main(typed.split())
    assert "APP is the name of a stack, not a file" in capsys.readouterr().err
    assert restored == []


@pytest.mark.parametrize("option", ["--force notes", "--renew wiki_web,notes", "--prune wiki-2_a"])
def test_an_option_for_an_application_that_waits_is_refused(restored, capsys, option):
    assert cli.main(["up", "wiki", *option.split()]) == 1
    assert "but this command deploys only wiki" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("typed", "variables"),
    [
        ("backup x.age", {"file": "x.age"}),
        ("backup notes x.age", {"file": "x.age", "app": "notes"}),
        ("restore notes x.age", {"file": "x.age", "app": "notes"}),
    ],
)
def test_the_refusal_of_a_file_has_the_line_that_works(restored, capsys, typed, variables):
    assert cli.main(typed.split())
    assert f"`{hint(typed.split()[0], **variables)}`" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize("app", ["notes", "notes wiki", "notes,wiki"])
def test_makes_application_is_never_taken_for_a_file(restored, monkeypatch, tmp_path, app):
    monkeypatch.chdir(tmp_path)
    (tmp_path / app).touch()
    assert cli.main(["restore", f"APP={app}"]) == 0
    assert restored == [("", app)]


@pytest.mark.parametrize(
    ("typed", "told"),
    [
        ("APP=,", "APP is empty"),
        ("APP= ", "APP is empty"),
        ("APP=backups/x.age", "not a file such as backups/x.age"),
        ("VOLUMES=,", "is empty"),
    ],
)
def test_a_restore_without_a_file_takes_no_mistake_for_all_volumes(restored, capsys, typed, told):
    assert cli.main(["restore", typed, "YES=1"]) != 0
    assert told in capsys.readouterr().err
    assert restored == []


def test_restore_refuses_a_file_that_is_named_twice(restored):
    assert cli.main(["restore", "--file", "x.age", "y.age"]) != 0
    assert cli.main(["restore", "--file", "x.age", "--file", "y.age"]) != 0
    assert restored == []


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["wiki", "--undo", "--service", ""], "--service is empty"),
        (["wiki", "--keep-data"], "KEEP_DATA=1 needs UNDO=1"),
        (["--undo"], "as in `make update APP=wiki UNDO=1`"),
        (["--keep"], "as in `make update APP=wiki KEEP=1`"),
    ],
)
def test_update_refuses_an_option_that_lacks_what_it_needs(capsys, words, message):
    assert cli.main(["update", *words]) != 0
    assert message in capsys.readouterr().err
