"""The loop of programs/failover.sh, on a phone whose subvolumes are plain folders."""

import os
import signal
import subprocess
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
