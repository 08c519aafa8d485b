"""Failover with the default `routing: mesh` and the usual timers, across three kernels. The tests
build on each other."""

import subprocess
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from components.storage.failover.program.record import Record
from tests.support.lab import protected_stack, virtual_pair, virtual_trio
from tests.support.lab.harness import LOOPBACK, Lab, wait_for
from tests.support.lab.virtual_pair import on
from tests.support.lab.virtual_trio import PHONES

pytestmark = pytest.mark.slow

# An emulated phone is some twenty times slower than this computer.
PATIENCE = 400
KEPT, STORE = "/var/lib/cloudlet-failover/stacks/app", "/run/cloudlet-failover/app/store"
DAEMON = "$(cat /run/cloudlet-failover/.daemon.pid)"
IN_TASK = "nsenter --net --target $(pgrep -of 'httpd -f -p 808[0]')"


@pytest.fixture(scope="module")
def switch(tmp_path_factory):
    lab = Lab(tmp_path_factory.mktemp("mesh"))
    lab.seconds = 3 * PATIENCE
    app = {"file": str(Path(__file__).with_name("stack.yml")), "failover": True}
    lab.configure(
        **virtual_pair.settings(dict.fromkeys(PHONES, "manager")),
        # With the default of 5 s, Swarm calls a busy emulated phone down.
        swarm={"heartbeat": "15s"},
        stacks={"app": app | {"failoverSize": "100m"}},
    )
    with virtual_trio.running() as running:
        print(lab.up().ok().output)
        yield running


def add(phone, seconds=15):
    """Who has written each line, by the published port of this phone; nothing without an answer."""
    address = f"http://{LOOPBACK}:{virtual_pair.port(phone, 8080)}/cgi-bin/add"
    command = ["curl", "--silent", "--fail", "--noproxy", "*", "--max-time", str(seconds), address]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()


def logs(*phones):
    report = "sh /var/lib/cloudlet-failover/failover.sh on app report </dev/null; docker ps; :"
    return "\n".join(on(phone, report) for phone in phones)


def soon(condition, *phones):
    """With pauses, because each question takes processor time from the phones."""
    assert wait_for(condition, PATIENCE, pause=4), logs(*phones)


def record():
    return max(Record.parse(on(it, f"cat {KEPT}/record 2>/dev/null || echo 0")) for it in PHONES)


@pytest.fixture(scope="module")
def failed_over(switch):
    """The home was frozen until its standby served. It runs again, but it reaches no phone, and its
    program is stopped. So only its kernel can keep its task from answering."""
    soon(lambda: record().has_standby and all(map(add, PHONES)), *PHONES)
    old = record()
    (third,) = {*PHONES} - {old.home, old.standby}
    before = add(third)
    sent = f"ls {KEPT}/armed.* && cat {STORE}/snapshots/$(cat {STORE}/pins/latest)/*/_data/log; :"
    soon(lambda: on(old.standby, sent).split()[1:] == before, *PHONES)
    on(old.home, f"kill -STOP {DAEMON}")
    with virtual_trio.frozen(old.home):
        began = time.monotonic()
        soon(lambda: add(third, seconds=5), third, old.standby)
        protected_stack.record("mesh", back=time.monotonic() - began)
        switch.unplugged.add(old.home)
    return SimpleNamespace(home=old.home, standby=old.standby, third=third, before=before)


def test_the_standby_serves_the_data_on_the_port_of_each_phone(failed_over):
    old = failed_over
    for phone in (old.third, old.standby):
        lines = add(phone)
        assert lines[: len(old.before)] == old.before
        assert lines[-1] not in old.before
    assert on(old.standby, "docker ps -q -f name=app_log").startswith(lines[-1])


def test_the_kernel_of_the_frozen_home_lets_its_task_answer_nobody(failed_over):
    home = failed_over.home
    assert add(home) == []
    assert on(home, "cat /var/lib/docker/volumes/app_data/_data/log").split() == failed_over.before
    # Without the fence, the same request would have been acknowledged.
    on(home, f"{IN_TASK} nft delete table inet cloudlet")
    assert add(home)[-1] == failed_over.before[-1]


def test_the_old_home_sets_its_writes_aside_and_becomes_the_standby(switch, failed_over):
    old = failed_over
    on(old.home, f"kill -CONT {DAEMON}")
    switch.unplugged.clear()
    soon(lambda: record()[1:3] == (old.standby, old.home), *PHONES)
    aside = on(old.home, "cat /var/lib/docker/volumes/app_data.moved-*/_data/log").split()
    assert aside[: len(old.before)] == old.before
    soon(lambda: add(old.home), *PHONES)
    assert add(old.home)[-1] not in aside
