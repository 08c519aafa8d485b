"""After a rollout that did not end, `up` asks the swarm, even if the edit was taken back."""

import pytest
from pulumi.output import Unknown

from components.dynamic.props import PREVIEW
from components.run import begin_run
from components.stacks.rollouts import spec_numbers


class Service:
    """The saved inputs of a service's ``Drain`` and ``Rollout``."""

    def __init__(self):
        self.drain, self.rollout = {}, {}

    def up(self, spec, *, ends=True, is_preview=False):
        """Returns whether the run is in doubt about the service."""
        begin_run()
        news = {"service": "web", spec_numbers.SPEC_HASH: spec, PREVIEW: is_preview}
        drain = spec_numbers.checked_drain(self.drain, news)
        rollout = spec_numbers.rollout_inputs(self.rollout, news)
        if not is_preview:
            self.drain, self.rollout = drain, rollout if ends else self.rollout
        return spec_numbers.is_in_doubt(news)


def test_runs_that_end_ask_nothing():
    service = Service()
    assert not any(service.up(spec) for spec in "aabbac")


@pytest.mark.parametrize("deployed", ["", "a"])
@pytest.mark.parametrize("then", ["a", "c"])
def test_the_doubt_lasts_until_a_rollout_has_ended(deployed, then):
    service = Service()
    for spec in deployed:
        service.up(spec)
    assert not service.up("b", ends=False)
    assert not service.up(then, is_preview=True)
    assert service.up(then, ends=False)
    assert service.up(then)
    assert not service.up(then)


def test_a_saved_plan_allows_any_number_for_a_spec_that_it_does_not_know():
    news = {"service": "web", spec_numbers.SPEC_HASH: Unknown(), PREVIEW: True}
    assert isinstance(spec_numbers.checked_drain({}, news)["spec_number"], Unknown)
    assert isinstance(spec_numbers.rollout_inputs({}, news)["spec_number"], Unknown)


def test_two_swarms_count_the_specs_of_their_equal_services_apart():
    one, two = ({"service": "web", "swarm_id": name, spec_numbers.SPEC_HASH: "a"} for name in "12")
    spec_numbers.checked_drain({"spec_number": 2}, one)
    spec_numbers.checked_drain({}, two)
    for news in (one, two):
        spec_numbers.rollout_inputs({"spec_number": 1}, news)
    assert (spec_numbers.is_in_doubt(one), spec_numbers.is_in_doubt(two)) == (True, False)
