"""A lab ends although phones are dead, and those phones find their way into the next one."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.lab import members_lab
from tests.support.lab.harness import PHONES
from tests.support.lab.phones import docker_inventory, snapshot
from tests.support.lab.power import FAULTS


def assert_ends_without(lab, dead):
    FAULTS.switch("kill", *dead)
    output = lab.destroy().ok().output
    assert "resources" not in json.loads(lab.export())["deployment"]
    assert not members_lab.DOCKERS_WORDS.search(output), output
    for phone in PHONES:
        assert (f"{phone} still has its place in the swarm" in output) == (phone in dead)
    for phone in dead:
        assert f"{phone} does not answer at" in output
    as_found = json.loads((lab.folder / members_lab.AS_FOUND).read_text())
    others = [phone for phone in PHONES if phone not in dead]
    with ThreadPoolExecutor() as pool:
        found = pool.map(lambda it: docker_inventory(lab, it) | snapshot(lab, it), others)
    for phone, now in zip(others, found, strict=True):
        assert now == as_found[phone]


def assert_is_up_again(lab):
    members_lab.assert_whole(lab)
    lab.pulumi("preview", "--expect-no-changes").ok()


class TestDownWithoutTheFirstManagerAndTheWorker:
    DEAD = ("phone-1", "phone-4")

    def test_it_names_them_and_leaves_the_others_as_found(self, lab):
        assert_ends_without(lab, self.DEAD)

    def test_they_join_the_next_swarm_even_if_its_first_up_is_killed(self, lab):
        members_lab.switch_on(lab, *self.DEAD)
        lab.kill_up_when("Membership swarm-phone-2 creating")
        assert "was killed: removing its lock" in lab.up().ok().output
        assert_is_up_again(lab)


@pytest.mark.slow
class TestDownWithoutAQuorum:
    DEAD = ("phone-2", "phone-3")

    def test_it_names_the_dead_managers_and_leaves_the_others_as_found(self, lab):
        assert_ends_without(lab, self.DEAD)

    def test_up_takes_over_the_old_swarm_that_they_still_form(self, lab):
        members_lab.switch_on(lab, *self.DEAD)
        lab.up().ok()
        assert_is_up_again(lab)
