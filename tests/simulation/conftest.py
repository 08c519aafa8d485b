"""The simulated labs in which a test causes one fault."""

import pytest

from tests.simulation import search
from tests.simulation.careless_owner import CarelessOwner
from tests.simulation.lab import Lab

SEEDS = range(20)


@pytest.fixture
def protected():
    """Makes labs with an armed standby, one after the other. Each has its owner."""

    def labs():
        for seed in SEEDS:
            lab = Lab("abcd", seed)
            lab.owner = CarelessOwner(lab)
            wiring.computer = lab.owner.computer
            assert lab.owner.run(lab.owner.up) == ""
            lab.loop.run(60 + 3 * seed)
            record = lab.swarm.record
            yield lab, lab.phones[record.home], lab.phones[record.standby]
            lab.close()

    with search.wired() as wiring:
        yield labs()
