"""`add` has listed a folder under the stack's imports."""

from dataclasses import replace

import pytest
from mirrored_app import on_phone

from tests.unit.moving_in.test_role_rules import printed_mounts

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]


def test_data_that_is_committed_before_its_first_up_can_be_imported(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as app:
        load = app.plan

        def with_imports():
            spec = load()
            return replace(spec, data_folders=(replace(spec.data_folders[0], is_expected=True),))

        app.plan = with_imports
        app.describe("./d:/data")
        app.write({"d/note.txt": b"1"})
        app.commit()
        (mount,) = printed_mounts(app.attempt().refusal)
        app.describe(mount)
        app.up()
        assert (app.is_equal(), app.deployed.data_folders[0].role) == (True, "import")
