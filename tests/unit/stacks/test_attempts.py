"""After a rollout that did not end, `up` asks the swarm, even if the edit was taken back."""

import pytest
from pulumi.output import Unknown

from components.dynamic.props import PREVIEW
from components.run import begin_run
from components.stacks import attempts


class Service:
    """The saved inputs of a service's ``Drain`` and ``Rollout``."""

    def __init__(self):
        self.drain, self.rollout = {}, {}

    def up(self, spec, *, ends=True, is_preview=False):
        """Returns whether the run is in doubt about the service."""
        begin_run()
        news = {"service": "web", attempts.SPEC_HASH: spec, PREVIEW: is_preview}
        drain = attempts.checked_drain(self.drain, news)
        rollout = attempts.rollout_inputs(self.rollout, "web")
        if not is_preview:
            self.drain, self.rollout = drain, rollout if ends else self.rollout
        return attempts.is_in_doubt("web")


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
    news = {"service": "web", attempts.SPEC_HASH: Unknown(), PREVIEW: True}
    assert isinstance(attempts.checked_drain({}, news)["spec_number"], Unknown)
    assert isinstance(attempts.rollout_inputs({}, "web")["spec_number"], Unknown)
