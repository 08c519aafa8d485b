"""A web application with a hostname and no health check. With -s, it prints each outage."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.support.lab import real_programs
from tests.support.lab.flask_app import SYNTAX_ERROR, FlaskApp
from tests.support.lab.harness import wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

SCREEN_LINES = 40
CURL = {"test": ["CMD", "curl", "-f", "http://localhost:8000/"]}
MISTAKES = {
    "a syntax error": ({"first": SYNTAX_ERROR}, "SyntaxError"),
    "a crash after 20 s": ({"first": "time.sleep(20); 1 / 0"}, "ZeroDivisionError"),
    "a missing variable": ({"environment": {}}, "KeyError: 'GREETING'"),
    "too little memory": (
        {"mem_limit": "48m", "first": "CACHE = b'x' * 200_000_000"},
        "out of memory (limit 48M)",
    ),
    "a health check without its program": ({"healthcheck": CURL}, '"curl": executable file not'),
}


@pytest.fixture(scope="class")
def app(lab, own_stack, tmp_path_factory):
    real_programs.provide(["flask"], tmp_path_factory.mktemp("images"))
    url = "--resolve hello-dev.local:443:127.0.0.1 https://hello-dev.local/"
    made = FlaskApp(lab, own_stack.name, url)
    change_settings(
        lab,
        stacks={made.name: {"compose": str(made.folder)}},
        names={"hello": f"{made.name}_web:8000"},
    )
    make_authority(lab)
    assert f"warning: {made.name}_web" not in lab.up().ok().output
    assert wait_for(lambda: made.answers("old"), 60)
    return made


@contextmanager
def printing_the_outage(app):
    done = threading.Event()

    def longest_gap():
        longest, answered = 0, time.monotonic()
        while not done.wait(1):
            has_answered = app.answers("old")
            longest = max(longest, time.monotonic() - answered)
            if has_answered:
                answered = time.monotonic()
        return longest

    with ThreadPoolExecutor() as pool:
        visitor = pool.submit(longest_gap)
        try:
            yield
        finally:
            done.set()
    print(f"the site was down for {visitor.result():.0f} s")


@pytest.mark.promise("server-start")
class TestBrokenReleases:
    @pytest.mark.parametrize("mistake", MISTAKES)
    def test_up_fails_with_the_cause_and_the_old_version_answers_again(self, app, mistake):
        changes, cause = MISTAKES[mistake]
        app.write("new", **changes)
        with printing_the_outage(app):
            output = app.failed_up().output
            assert wait_for(lambda: app.answers("old"), 60)
        last_screen = "\n".join(output.splitlines()[-SCREEN_LINES:])
        assert [text for _, text in MISTAKES.values() if text in last_screen] == [cause], output

    def test_a_server_on_the_loopback_address_is_rolled_back(self, app):
        app.write("new", command="gunicorn --bind=127.0.0.1:8000 web:app")
        assert "listens only on 127.0.0.1" in app.failed_up().output
        assert wait_for(lambda: app.answers("old"), 60)

    def test_a_slow_version_answers_as_soon_as_up_has_succeeded(self, lab, app):
        app.write("new", first="time.sleep(20)")
        assert f"warning: {app.name}_web" not in lab.up().ok().output
        assert app.answers("new")
