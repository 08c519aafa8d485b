"""Protection that lacks its fence, its program or its standby's Docker says so, and is repaired."""

from contextlib import ExitStack, contextmanager

import pytest

from tests.support.lab import advice
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.failover_lab import without_fence
from tests.support.lab.harness import wait_for
from tests.support.lab.marker_stack import (
    PERIOD,
    PROGRAM,
    await_standby,
    problems,
    record,
    switch_service,
    until,
)
from tests.support.lab.protected_stack import read

pytestmark = pytest.mark.slow

SERVICE = "cloudlet-failover"


@contextmanager
def stopped(lab, phone, service):
    switch_service(lab, phone, "stop", service)
    try:
        yield
    finally:
        switch_service(lab, phone, "start", service)


def is_looping(lab, phone):
    return bool(read(lab, phone, "pgrep -f 'failover loo[p]'"))


def test_status_names_a_fence_that_the_primary_cannot_set(lab):
    with without_fence(lab, await_standby(lab).home):
        assert wait_for(lambda: "fence" in problems(lab), PERIOD, pause=2), problems(lab)
    becomes_well(lab)


def test_status_names_stopped_programs_and_its_advice_starts_them(lab):
    old = await_standby(lab)
    # The standby's first, so that it does not take over.
    phones = (old.standby, old.home)
    with ExitStack() as faults:
        for phone in phones:
            faults.enter_context(stopped(lab, phone, SERVICE))
        until(lab, lambda: not any(is_looping(lab, phone) for phone in phones), PERIOD)
        message = f"{SERVICE} does not run on {', '.join(sorted(phones))};"
        advice.follow(lab, "failover-broken", "app", message)
        assert all(is_looping(lab, phone) for phone in phones)
    becomes_well(lab)


def test_refresh_and_up_put_a_deleted_program_back(lab):
    old = await_standby(lab)
    third = next(phone for phone in lab.phones if phone not in old[1:3])
    program = lab.on(third, f"cat {PROGRAM}")
    lab.on(third, f"mv {PROGRAM} /root/failover.sh")
    try:
        advice.run(lab, "make refresh up")
        assert read(lab, third, f"cat {PROGRAM}") == program, lab.output
    finally:
        lab.on(third, f"mv /root/failover.sh {PROGRAM}")


def test_a_standby_whose_docker_has_stopped_is_replaced(lab):
    old = await_standby(lab)
    lab.on(old.standby, "[ ! -d /run/systemd/system ] || systemctl stop docker.socket")
    with stopped(lab, old.standby, "docker"):
        found = problems(lab)
        assert old.standby in found, found
        until(lab, lambda: record(lab).standby not in (old.standby, "-"), 5 * PERIOD)
        assert await_standby(lab).home == old.home
    becomes_well(lab)
