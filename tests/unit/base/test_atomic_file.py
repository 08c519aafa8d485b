"""Atomic writes on the user's computer."""

import os

import pytest

from components.base import atomic_file


def test_a_failed_write_keeps_the_old_content_and_leaves_no_file(tmp_path):
    file = tmp_path / "lock.yml"
    atomic_file.write(file, "old")

    def fail_halfway():
        with atomic_file.replacing(file) as temporary:
            temporary.write_text("ne")
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        fail_halfway()
    assert [(it, it.read_text()) for it in tmp_path.iterdir()] == [(file, "old")]


def test_a_secret_does_not_inherit_the_mode_of_a_leftover(tmp_path):
    (tmp_path / "key.part").touch(mode=0o644)
    atomic_file.write(tmp_path / "key", b"secret", mode=0o600)
    assert [(it.name, it.stat().st_mode & 0o777) for it in tmp_path.iterdir()] == [("key", 0o600)]


def test_the_content_is_synced_before_the_rename_and_the_folder_after_it(tmp_path, monkeypatch):
    file, synced = tmp_path / "state", []
    monkeypatch.setattr(os, "fsync", lambda it: synced.append((os.fstat(it).st_ino, file.exists())))
    atomic_file.write(file, "new")
    assert synced == [(file.stat().st_ino, False), (tmp_path.stat().st_ino, True)]
