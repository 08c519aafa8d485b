"""An edit that does not reach its volume is a warning, whose command sends it."""

import pytest

from tests.support.compose_app import LARGE, SQLITE, chosen
from tests.support.file_trees import write
from tests.support.mirrored_app import files_in, on_phone

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]
NAME = "my settings.yaml"


@pytest.fixture
def app(phone, tmp_path, monkeypatch, request):
    """The service has rewritten its settings."""
    with on_phone(phone, tmp_path, monkeypatch) as made:
        kind = getattr(request, "param", "small")
        made.describe(chosen("mirror", "./d"))
        made.is_spread = kind == "spread"
        made.write({f"d/{NAME}": b"first", "d/logo": LARGE if kind == "large" else b"1"})
        made.up()
        write(made.volume(), {NAME: b"the service's"})
        yield made


@pytest.mark.parametrize("app", ["small", "large", "spread"], indirect=True)
def test_each_up_warns_until_the_advised_command_has_sent_the_edit(app):
    app.write({f"d/{NAME}": b"mine"})
    warning = app.up()
    assert NAME in warning
    assert app.up() == warning
    app.write({"d/other": b"1"})
    assert app.up() == warning
    app.follow(warning, "cp")
    assert files_in(app.volume())[NAME] == b"mine"
    write(app.volume(), {NAME: b"mine, rewritten"})
    assert app.up() == ""


def test_fetching_the_services_version_ends_the_warning_too(app):
    app.write({f"d/{NAME}": b"mine"})
    app.follow(app.up().partition("To keep")[2], "cp")
    assert app.up() == ""
    assert files_in(app.folder / "d")[NAME] == b"the service's"


def test_a_deletion_that_does_not_arrive_is_a_warning(app):
    app.delete(f"d/{NAME}")
    assert NAME in app.up()
    assert NAME in files_in(app.volume())


def test_an_edited_database_is_a_warning(app):
    app.write({"d/app.db": SQLITE})
    app.up()
    app.write({"d/app.db": SQLITE + b"row"})
    assert "/d/app.db TO=app_dir-d:/app.db`" in app.up()


@pytest.mark.parametrize("app", ["small", "spread"], indirect=True)
def test_the_command_for_set_aside_files_names_no_phone_that_a_failover_can_change(app):
    app.write({"d/logo": b"22"})
    app.up()
    (line,) = (line for line in app.said if "puts them back" in line)
    assert ("PHONE=" in line) == app.is_spread
