"""`add` has listed a folder under the stack's imports."""

from dataclasses import replace

import pytest

from tests.support.mirrored_app import on_phone
from tests.unit.compose.folders.test_role_rules import printed_mounts

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]


@pytest.fixture
def app(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as made:
        load = made.plan

        def with_imports():
            spec = load()
            return replace(spec, data_folders=(replace(spec.data_folders[0], is_expected=True),))

        made.plan = with_imports
        made.describe("./d:/data")
        yield made


def test_data_that_is_committed_before_its_first_up_can_be_imported(app):
    app.write({"d/note.txt": b"1"})
    app.commit()
    (mount,) = printed_mounts(app.attempt().refusal)
    app.describe(mount)
    app.up()
    assert (app.is_equal(), app.deployed.data_folders[0].role) == (True, "import")


@pytest.mark.parametrize("name", ["README.md", "uploads/.empty"])
def test_a_clone_does_not_import_a_placeholder_in_place_of_the_data(app, name):
    app.write({f"d/{name}": b"1"})
    app.commit()
    assert "still waits for ./d" in app.attempt().refusal
