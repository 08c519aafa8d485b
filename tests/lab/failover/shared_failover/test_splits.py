"""No former primary phone answers a request after the new one has started, whatever cuts it off.
Two stacks go through different faults at once: one on the worker, and one on a manager."""

import time
from collections import namedtuple
from contextlib import ExitStack, contextmanager, nullcontext
from datetime import datetime

import pytest

from tests.support.lab import protected_stack
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.failover_lab import MANAGERS, make_primary, only_on, set_aside, set_protected
from tests.support.lab.harness import PHONES
from tests.support.lab.marker_stack import (
    WORKER,
    await_standby,
    markers,
    record,
    service,
    serving,
    until,
    write,
)
from tests.support.lab.protected_stack import FAULTS, VOLUMES, read

pytestmark = pytest.mark.slow

# The client is inside the server's container, so only the fence or a stop keeps an answer from it.
# It notes when each answered request was sent, and when the answer came.
SERVE_AND_ASK = """echo ok >/tmp/index.html; httpd -p 8080 -h /tmp
while sleep 0.25; do
    sent=$$(date +%s)
    timeout 2 wget -qO- http://127.0.0.1:8080/ >/dev/null &&
        echo $$sent $$(date +%s) >>/data/answers
done"""

Fault = namedtuple("Fault", "network freezes")
Stacks = namedtuple("Stacks", "of_worker of_managers")


def others(phone):
    return [it for it in PHONES if it != phone]


def deaf(phone):
    return FAULTS.deaf(phone, *others(phone))


@contextmanager
def mute(phone):
    with ExitStack() as faults:
        for other in others(phone):
            faults.enter_context(FAULTS.deaf(other, phone))
        yield


@contextmanager
def cut_off(phone):
    with deaf(phone), mute(phone):
        yield


FAULTS_BY_NAME = {
    "deaf": Fault(deaf, freezes=False),
    "mute": Fault(mute, freezes=False),
    "frozen": Fault(nullcontext, freezes=True),
    # After the thaw, no phone can inform the primary, and its client sends requests at once.
    "frozen and cut off": Fault(cut_off, freezes=True),
}


@pytest.fixture(scope="class")
def stacks(lab, own_stack):
    """One stack shares the worker and the swarm's leader, and one the two other managers."""
    leader = protected_stack.leader(lab)
    made = Stacks(f"{own_stack.name}a", f"{own_stack.name}b")
    for stack, phones in zip(made, ([WORKER, leader], {*MANAGERS} - {leader}), strict=True):
        set_protected(lab, stack, service(*only_on(*phones), command=["sh", "-c", SERVE_AND_ASK]))
    lab.up().ok()
    return made


def await_start(lab, stack, phone):
    """Returns when the stack's service has started on the phone."""
    until(lab, lambda: phone in serving(lab, stack), stack=stack)
    command = f"docker inspect -f {{{{.State.StartedAt}}}} $(docker ps -q -f name={stack}_db)"
    return datetime.fromisoformat(lab.on(phone, command).strip()).timestamp()


def last_answer(lab, phone, copy, fault):
    """Returns the second of the last answer in the data that a former primary has set aside."""
    sent, answered = lab.on(phone, f"tail -n 1 {VOLUMES}/{copy}/_data/answers").split()
    # A frozen client notes the time of an earlier answer only after the thaw.
    return int(sent if fault.freezes else answered)


class TestPartitions:
    @pytest.mark.parametrize("names", [("frozen and cut off", "deaf"), ("mute", "frozen")], ids=str)
    def test_the_former_primary_stops_before_the_new_one_starts(self, lab, stacks, names):
        make_primary(lab, WORKER, stacks.of_worker)
        old = {stack: await_standby(lab, stack) for stack in stacks}
        faults = {stack: FAULTS_BY_NAME[name] for stack, name in zip(stacks, names, strict=True)}
        cut = time.time()
        with ExitStack() as network:
            for stack in stacks:
                network.enter_context(faults[stack].network(old[stack].home))
            with ExitStack() as freezes:
                for stack in (it for it in stacks if faults[it].freezes):
                    freezes.enter_context(FAULTS.frozen(old[stack].home))
                started = {it: await_start(lab, it, old[it].standby) for it in stacks}
            until(lab, lambda: all(serving(lab, it) == [old[it].standby] for it in stacks))

        for stack, name in zip(stacks, names, strict=True):
            former = old[stack].home
            assert await_standby(lab, stack)[1:3] == (old[stack].standby, former)
            (copy,) = set_aside(lab, former, f"{stack}_data")
            last = last_answer(lab, former, copy, faults[stack])
            protected_stack.record(name, stopped=last - cut, started=started[stack] - cut)
            assert cut - 2 < last < started[stack] - 1
            answers = f"tail -n 1 {VOLUMES}/{stack}_data/_data/answers"
            assert int(lab.on(old[stack].standby, answers).split()[1]) > started[stack]
            lab.on(former, f"docker volume rm {copy}")

    def test_a_split_between_primary_and_standby_alone_moves_nothing(self, lab, stacks):
        old = {stack: await_standby(lab, stack) for stack in stacks}
        both_ways, one_way = old.values()

        def has_lost_its_role(stack):
            """From then on, the standby can no longer take over."""
            file = f"/var/lib/cloudlet-failover/stacks/{stack}/record"
            epoch, *_ = read(lab, old[stack].standby, f"cat {file}").split()
            return int(epoch) > old[stack].epoch

        with (
            FAULTS.split(both_ways.standby, both_ways.home),
            FAULTS.deaf(one_way.standby, one_way.home),
        ):
            written = {stack: write(lab, "split", stack) for stack in stacks}
            until(lab, lambda: all(map(has_lost_its_role, stacks)))
            assert [record(lab, it).home for it in stacks] == [it.home for it in old.values()]
        for stack in stacks:
            assert await_standby(lab, stack).home == old[stack].home
            assert written[stack] in markers(lab, stack)
        becomes_well(lab)
