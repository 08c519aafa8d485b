"""What remains of a rewrite by Pulumi; tests/lab/lifecycle/plans has the real one."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_drafts, lab_writes

LAB = "# Jürgen\nconfig:\n  cloudlet:a: {TAG: 1.10, UMASK: [022], 010: x, a.b: 5}\n"


def rewrite(file, **changes):
    file.write_text(text := LAB)
    with lab_writes.changing_only(file, lab_writes.at(['cloudlet:a["a.b"]'])) as draft:
        for old, new in changes.items():
            text = text.replace(old, new)
        draft.write_text(text)
        assert file.read_text() == LAB


def test_only_the_requested_value_changes(tmp_path):
    rewrite(tmp_path / "lab", **{"1.10": "1.1", "022": "18", "5": "6"})
    assert (tmp_path / "lab").read_text() == LAB.replace("5", "6")


@pytest.mark.parametrize("value", ["false", "true", "3", "1.10", "no", "", '"false"', "'3'"])
def test_a_setting_gets_no_quotes_that_the_user_has_not_written(tmp_path, value):
    lab = "config:\n  cloudlet:a: {}\n  cloudlet:b: {}\n"
    (file := tmp_path / "lab").write_text(lab.format(value, "old"))
    quoted = value if value.startswith(('"', "'")) else f'"{value}"'
    with lab_writes.changing_only(file, lab_writes.at(["cloudlet:b"])) as draft:
        draft.write_text(lab.format(quoted, '"2"'))
    assert file.read_text() == lab.format(value, '"2"')


def test_a_value_keeps_the_quotes_that_it_needs_where_pulumi_expands_an_alias(tmp_path):
    lab = "config:\n  cloudlet:a:\n    x: &e\n      LISTEN: :8080\n    y: {env: ENV}\n"
    (file := tmp_path / "lab").write_text(lab.replace("ENV", "*e"))
    with lab_writes.changing_only(file, lab_writes.at(["cloudlet:b"])) as draft:
        draft.write_text(expanded := lab.replace("ENV", "{LISTEN: ':8080'}"))
    assert file.read_text() == expanded


def test_a_write_that_loses_another_key_is_refused_and_undone(tmp_path):
    with pytest.raises(SetupError, match=r"would change a\.010 .* in quotes"):
        rewrite(tmp_path / "lab", **{"010": "8", "5": "6"})
    assert (tmp_path / "lab").read_text() == LAB


def test_parallel_changes_all_arrive(tmp_path):
    def append(line):
        with lab_drafts.changing(file) as draft:
            before = draft.read_text()
            time.sleep(0.01)
            draft.write_text(before + line)

    (file := tmp_path / "lab").touch()
    with ThreadPoolExecutor() as pool:
        list(pool.map(append, "abc"))
    assert sorted(file.read_text()) == [*"abc"]


def test_what_an_editor_saves_meanwhile_is_kept(tmp_path):
    def edit_both():
        with lab_drafts.changing(file) as draft:
            draft.write_text("the command's")
            file.write_text("mine")

    file = tmp_path / "lab"
    with pytest.raises(SetupError, match="was edited"):
        edit_both()
    assert file.read_text() == "mine"


def test_no_write_replaces_a_secrets_provider(tmp_path):
    (file := tmp_path / "lab").write_text(text := "secretsprovider: awskms://a\nencryptedkey: b\n")
    with pytest.raises(SetupError), lab_writes.changing_only(file, lab_writes.at("a")) as draft:
        draft.write_text("encryptionsalt: c")
    assert file.read_text() == text
