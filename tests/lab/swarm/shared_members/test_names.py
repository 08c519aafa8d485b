"""The phones' programs for names can be switched off; Docker then finds names again by itself."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.lab import members_lab
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.power import FAULTS

pytestmark = pytest.mark.slow

NAMES = ("still_web", "still_keeper", "still_everywhere")
# No service has this name. Each look-up must miss it, or it would miss nothing.
NOBODY = "nobody"
LOOK_UP = f"""
task=$(docker ps -q -f name=still_everywhere | head -n 1)
[ -n "$task" ] || {{ echo no task; exit; }}
task=$(docker inspect -f '{{{{.State.Pid}}}}' "$task")
for name in {" ".join(NAMES)} {NOBODY}; do
    nsenter -t "$task" -n busybox nslookup "$name" 127.0.0.11 2>&1 | grep -q ^Name: || echo "$name"
done
"""
# Without the exchange, Docker needs up to a minute, and a task may have to move first.
NAMES_TIMEOUT_SECONDS = 180
CALM_SECONDS = 10


def missing(lab):
    """Returns the names that each phone does not find, except for phones that find all."""
    with ThreadPoolExecutor() as pool:
        printed = pool.map(lambda phone: lab.on(phone, LOOK_UP), PHONES)
    return {phone: it for phone, it in zip(PHONES, printed, strict=True) if it != f"{NOBODY}\n"}


def phones_with(lab, program):
    count = f"ps ax -o args | grep -c '^/bin/sh /var/lib/cloudlet/{program}' || true"
    return [phone for phone in PHONES if lab.on(phone, count).strip() != "0"]


def up_without_a_restarted_task(lab):
    before = lab.tasks()
    lab.up().ok()
    assert lab.tasks() == before


class TestWithoutTheExchangeOfNames:
    def test_its_programs_stop_and_no_task_restarts(self, lab):
        members_lab.configure(lab, engine=lab.value("engine") | {"exchangeNames": False})
        up_without_a_restarted_task(lab)
        assert phones_with(lab, "exchange-names") == phones_with(lab, "watchdog") == []
        assert phones_with(lab, "drain-phones") == list(PHONES)

    def test_all_names_are_found_again_after_a_wifi_drop(self, lab):
        assert wait_for(lambda: not missing(lab), NAMES_TIMEOUT_SECONDS), missing(lab)
        with FAULTS.wifi("phone-4"):
            assert wait_for(lambda: members_lab.nodes(lab).get("phone-4") == "Down", 90)
        back = last_miss = time.monotonic()
        while time.monotonic() - last_miss < CALM_SECONDS:
            if lost := missing(lab):
                last_miss = time.monotonic()
                assert last_miss - back < NAMES_TIMEOUT_SECONDS, lost
            time.sleep(1)
        members_lab.assert_whole(lab)

    def test_its_programs_start_again_and_no_task_restarts(self, lab):
        members_lab.restore_file(lab)
        up_without_a_restarted_task(lab)
        assert phones_with(lab, "exchange-names") == list(PHONES)
