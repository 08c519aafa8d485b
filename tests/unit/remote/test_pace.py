"""Time limits grow for a phone that shows that it is slow, and only for that one."""

import time
from dataclasses import replace

import paramiko
import pytest

from components.remote import pace, ssh
from components.remote.engine_api import Engine
from components.remote.parallel import gather
from components.remote.scripts import run_script
from components.remote.ssh import Host, NoAnswerError, PhoneError
from components.run import shared
from tests.support.keys import private_key
from tests.support.ssh_server import PASSWORD, Answer, phone

pytestmark = pytest.mark.integration


LIMIT, LATE = 0.1, 0.6


@pytest.fixture(autouse=True)
def real_pace(monkeypatch):
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 90.0)


def answer_late(channel):
    time.sleep(LATE)
    channel.sendall(b"HTTP/1.1 200 OK\r\nApi-Version: 1.44\r\nContent-Length: 0\r\n\r\n")
    return 0


@pytest.fixture
def slow(tmp_path):
    """A session with a phone that needs a second for its first command, and answers late."""
    key = paramiko.PKey.from_path(private_key(tmp_path / "host"))
    own = str(private_key(tmp_path / "id"))
    host = Host(name="phone-1", host="127.0.0.1", port=0, user="u", key_file=own)
    with phone(lambda _: Answer(program=answer_late), key=key) as served:
        served.silent = True
        with ssh.connect(replace(host, port=served.port), PASSWORD) as session:
            session.run("true")
            yield session


def test_a_slow_phone_gets_time_for_a_script_and_for_dockers_answer(slow, monkeypatch):
    monkeypatch.setattr("components.remote.logins.PING_TIMEOUT_SECONDS", LIMIT)
    assert run_script(slow, "boot_identity.sh", seconds=LIMIT)
    Engine(slow, LIMIT).ping()


def test_a_phone_that_has_shown_no_slowness_keeps_the_short_limit(slow, monkeypatch):
    shared(pace._ExtraSeconds).update({"phone-1": 0.0, "phone-2": 60.0})
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    monkeypatch.setattr("components.remote.logins.PING_TIMEOUT_SECONDS", LIMIT)
    with pytest.raises(PhoneError, match="may also just be slow"):
        Engine(slow, LIMIT).ping()


def test_a_command_waits_for_a_phone_that_turns_out_to_be_slow_meanwhile():
    def job():
        time.sleep(LIMIT)
        pace.record("phone-1", 1.0)
        time.sleep(3 * LATE)
        return "well"

    assert gather({"phone-1": job}, 2 * LATE) == {"phone-1": "well"}


def test_the_extra_time_has_an_end_and_a_quick_answer_does_not_take_it_back():
    pace.record("phone-1", 0.05)
    assert pace.for_any_job() == 0
    pace.record("phone-1", 600)
    pace.record("phone-1", 0.05)
    assert pace.for_answer("phone-1") == pace.MAX_EXTRA_SECONDS


def test_a_run_that_changes_the_lab_waits_for_a_stalled_phone(slow, monkeypatch):
    shared(pace._ExtraSeconds).clear()
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    pace.allow_stalls()
    assert run_script(slow, "boot_identity.sh", seconds=LIMIT)
    assert Engine(slow, LIMIT)._negotiate() == "1.44"


def test_a_phone_that_stays_silent_delays_the_run_once(slow, monkeypatch):
    shared(pace._ExtraSeconds).clear()
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    monkeypatch.setattr(pace, "STALL_SECONDS", LIMIT)
    pace.allow_stalls()
    with pytest.raises(NoAnswerError):
        Engine(slow, LIMIT).get("/info")
    assert (pace.for_answer("phone-1"), pace.for_answer("phone-2")) == (0, LIMIT)


def test_a_registry_that_hangs_neither_gets_nor_ends_the_allowance_for_a_stall(slow, monkeypatch):
    shared(pace._ExtraSeconds).clear()
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    pace.allow_stalls()
    client = Engine(slow, LIMIT)
    client._version = "1.44"
    with pytest.raises(NoAnswerError):
        client.get("/distribution/busybox/json")
    assert client._negotiate() == "1.44"


def test_a_script_that_hangs_delays_the_run_once(slow, monkeypatch):
    shared(pace._ExtraSeconds).clear()
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    monkeypatch.setattr(pace, "STALL_SECONDS", LIMIT)
    pace.allow_stalls()
    with pytest.raises(PhoneError, match="did not end"):
        run_script(slow, "boot_identity.sh", seconds=LIMIT)
    assert (pace.for_job("phone-1"), pace.for_job("phone-2")) == (0, LIMIT)


def test_a_question_to_several_phones_waits_for_a_silent_one_only_once():
    def job():
        time.sleep(LATE)
        return "late"

    pace.allow_stalls()
    pace.record("phone-2", 0.05)
    assert gather({"phone-1": job}, LIMIT) == {"phone-1": "late"}
    pace.record_timeout("phone-1")
    assert gather({"phone-1": job}, LIMIT) == {}


def test_a_short_query_that_times_out_leaves_the_allowance_for_a_stall(slow, monkeypatch):
    shared(pace._ExtraSeconds).clear()
    monkeypatch.setattr(pace, "MAX_EXTRA_SECONDS", 0.0)
    pace.allow_stalls()
    with pytest.raises(PhoneError, match="did not end"):
        slow.run("true", seconds=LIMIT)
    assert pace.for_job("phone-1") == pace.STALL_SECONDS
