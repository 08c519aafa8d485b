"""The loop of programs/failover.sh, on a phone whose subvolumes are plain folders."""

import os
import signal
import subprocess
import time
from contextlib import suppress

import pytest
from fake_phone import FakePhone, wait_for
from needed_programs import needed

from components.remote import shell

PLACE, RUN = "var/lib/cloudlet-failover", "run/cloudlet-failover"
BTRFS = """
case $3 in
create) mkdir "$4" ;;
delete) rm -r "$4" ;;
esac
"""


@pytest.fixture
def phone(tmp_path):
    phone = FakePhone(tmp_path, "busybox")
    phone.write(f"{PLACE}/settings", "PHONE=a TICK=1 MANAGERS=a")
    phone.write(f"{PLACE}/stacks/s/settings", "VOLUMES=s_data SIZE=100 FITTING='a b'")
    phone.write("var/lib/docker/volumes/s_data/_data/file", "")
    (phone.root / RUN / "s/store").mkdir(parents=True)
    for name, body in {"btrfs": BTRFS, "sync": "", "mount": "exit 1", "ssh": "exit 255"}.items():
        phone.program(name, body)
    # Debian's BusyBox lacks it.
    phone.place_of("flock").symlink_to(needed("flock"))
    return phone


def program(phone, commands):
    text = phone.text(shell.program("failover.sh")).replace("$PATH:/usr/sbin:/sbin", "$PATH")
    return text.removesuffix('main "$@"') + commands + "\n"


@pytest.fixture
def start(phone):
    started = []

    def start(commands):
        # A shell that still runs keeps the file that it has opened.
        (phone.root.parent / "program").unlink(missing_ok=True)
        started.append(phone.started(program(phone, commands)))
        return started[-1]

    yield start
    for each in started:
        with suppress(ProcessLookupError):
            os.killpg(each.pid, signal.SIGKILL)
        each.wait()


def report(phone, before=""):
    return shell.parse_facts(phone.sh(program(phone, f"{before}\non s report")).stdout)


def test_a_tick_while_the_phone_becomes_the_home_leaves_it_its_store(phone, start):
    phone.program("sync", 'until [ -e "$STATE/synced" ]; do sleep 0.05; done')
    adopt = start("on s adopt 5 a - -")
    assert wait_for((phone.root / RUN / "s/store/live").exists)
    tick = start("use_stack s; tick; wait")
    assert wait_for((phone.root / RUN / "s/data.lock").exists)
    with suppress(subprocess.TimeoutExpired):
        tick.wait(0.5)
    (phone.state / "synced").touch()
    assert (adopt.wait(10), tick.wait(10)) == (0, 0)
    facts = report(phone)
    assert (facts["role"], facts["data"], facts["data.error"]) == ("home", "live", "")


def test_an_old_home_gives_up_its_live_data(phone, start):
    phone.write(f"{PLACE}/stacks/s/record", "6 b - a")
    (phone.root / RUN / "s/store/live").mkdir()
    start("use_stack s; tick; wait").wait(10)
    assert report(phone)["data"] == "none"


def test_a_stack_is_watched_again_after_a_crash_beside_one_that_runs(phone, start):
    phone.write(f"{PLACE}/stacks/t/settings", "VOLUMES=t_data SIZE=100 FITTING='a b'")
    crash = '[ "$STACK" = t ] || [ -e "$RUN/crashed" ] || { note crashed 1; exit 1; }'
    start(f"tick() {{ {crash}; note ticked 1; }}; loop")
    assert wait_for((phone.root / RUN / "s/ticked").exists)


def test_the_report_says_whether_the_loop_runs_and_has_its_last_lines(phone, start):
    assert report(phone)["looping"] == "no"
    phone.write(f"{PLACE}/stacks/s/record", "5 a - -")
    # ssh ends its messages with a carriage return.
    start("call() { printf '%s\\r\\n' one two three 'no leader' >&2; return 1; }; loop")
    expected = {"looping": "yes", "log": "two three no leader"}
    assert wait_for(lambda: expected.items() <= report(phone).items())


@pytest.mark.parametrize(
    ("job", "period", "progresses"),
    [
        pytest.param("search dd if=/dev/zero of=/dev/null bs=1", -2, True, id="a long transfer"),
        pytest.param("search sleep 30", -2, False, id="a job that hangs"),
        pytest.param("data dd if=/dev/zero of=/dev/null bs=1", 60, False, id="a job just begun"),
    ],
)
def test_only_a_long_job_that_works_counts_as_progress(phone, start, job, period, progresses):
    start(f"use_stack s; job {job}; wait")
    assert wait_for((phone.root / RUN / f"s/{job.split()[0]}.new").exists)
    time.sleep(0.1)
    before = report(phone, f"PERIOD={period}")["work"]
    time.sleep(0.2)
    assert (report(phone, f"PERIOD={period}")["work"] != before) == progresses
