"""Releases of a web application without a health check, on a phone with a tenth of a core."""

import pytest

from tests.support.lab import real_programs
from tests.support.lab.flask_app import PHONE, SYNTAX_ERROR, FlaskApp
from tests.support.lab.harness import KINDS, Lab, wait_for

pytestmark = pytest.mark.slow

UP_SECONDS = 1200
COMMANDS = {
    "loads, then listens": "gunicorn --preload --bind=:8000 web:app",
    "listens, then loads": "gunicorn --bind=:8000 web:app",
}


@pytest.fixture(scope="module")
def app(tmp_path_factory, removed_at_the_end):
    lab = Lab(tmp_path_factory.mktemp("slow"), 1)
    lab.seconds = UP_SECONDS
    lab.kinds = {PHONE: f"{KINDS[PHONE]},slow"}
    lab.lab_up("--blank")
    real_programs.provide(["flask"], tmp_path_factory.mktemp("images"))
    made = FlaskApp(lab, "hello", "http://127.0.0.1:8000/", ports=["8000:8000"])
    lab.configure(stacks={"hello": {"compose": str(made.folder)}}, secrets=None)
    lab.up().ok()
    assert made.answers("old")
    return made


@pytest.mark.parametrize("server", COMMANDS)
@pytest.mark.parametrize("attempt", range(5))
def test_each_syntax_error_is_rolled_back(app, attempt, server):
    app.write("new", first=SYNTAX_ERROR, command=COMMANDS[server])
    assert "SyntaxError" in app.failed_up().output
    assert wait_for(lambda: app.answers("old"), 60, pause=3)


def test_a_version_that_needs_a_minute_to_listen_is_not_rolled_back(app):
    app.write("slow", first="time.sleep(60)")
    assert "warning: hello_web" not in app.lab.up().ok().output
    assert app.answers("slow")
