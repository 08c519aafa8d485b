"""Deadlines, polls and retries."""

from components.base.polling import Deadline, poll, wait_past_stall, wait_until
from components.base.retries import attempts


def test_a_condition_that_already_holds_costs_no_wait(clock):
    assert wait_until(lambda: True, 0)
    assert clock.sleeps == []


def test_a_condition_is_checked_once_more_when_the_timeout_ends(clock):
    assert wait_until(lambda: clock.now >= 3, 3, every=1)
    assert not wait_until(lambda: False, 3, every=2)
    assert clock.sleeps == [1, 1, 1, 2, 2]


def test_progress_restarts_the_timeout_of_a_poll(clock):
    for deadline in poll(3, every=1):
        if clock.now == 2:
            deadline.restart()
    assert clock.now == 5


def test_an_expired_deadline_has_no_time_left(clock):
    deadline = Deadline(5)
    clock.now += 2
    assert (deadline.elapsed, deadline.remaining, deadline.expired) == (2, 3, False)
    clock.now += 7
    assert (deadline.remaining, deadline.expired) == (0, True)


def test_retries_pause_only_between_attempts(clock):
    assert [(clock.now, is_last) for is_last in attempts([1, 4])] == [
        (0, False),
        (1, False),
        (5, True),
    ]
    assert clock.now == 5


def test_a_stall_starts_the_timeout_again_but_only_once(clock):
    def stalls():
        clock.now += 30

    assert not wait_past_stall(stalls, 20, every=1)
    assert clock.now == 61
