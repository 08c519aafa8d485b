"""A rollback is cancelled only if it cannot have replaced any file."""

from unittest.mock import Mock

import pytest

from components.images.versions.update_record import Stage, Update
from components.storage.updates import data, folders
from components.storage.updates.steps import DataLocations

FOLDER = folders.name_for("x", "a", "/srv/notes")


@pytest.mark.parametrize(
    ("volume", "keys", "is_cancelled"),
    [
        (FOLDER, {}, False),
        (FOLDER, {"is_undo": True}, True),
        (FOLDER, {"may_have_served": True}, True),
        ("x_data", {}, True),
    ],
)
def test_only_the_folder_of_a_failed_version_may_be_replaced_without_a_copy(
    monkeypatch, volume, keys, is_cancelled
):
    monkeypatch.setattr(data, "drop", Mock())
    update = Update(
        stage=Stage.RESTORING, began=1, undone=2, old={}, new={}, volumes=[volume], **keys
    )
    places = DataLocations(homes={volume: "a"})
    assert data.cancel_rollback({"a": Mock()}, update, places) is is_cancelled
