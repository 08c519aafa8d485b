"""cloudlet makes the same of a file, and of each edit, as `docker stack deploy`."""

import pytest

from tests.support.lab import deployments, edits
from tests.support.lab.corpus import PARITY
from tests.support.lab.harness import wait_for
from tests.support.lab.parity import differences
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("unused_ports")]

# Between them they have most keys; the others take minutes.
FEW = ["external", "traefik", "web_shop"]
REST = sorted(PARITY.files().keys() - set(FEW))


def deployed_by_docker(lab, names):
    """Returns what Docker makes of these stacks, and removes them again. Only the specs count, so
    the phones are paused meanwhile and start no task."""
    availability = "docker node ls -q | xargs -n 1 docker node update --availability"
    PARITY.send(lab)
    lab.on("phone-1", f"{availability} pause")
    try:
        for name in names:
            lab.on("phone-1", PARITY.command(name))
        return deployments.inspected(lab)
    finally:
        remove(lab, names)
        lab.on("phone-1", f"{availability} active")


def remove(lab, stacks):
    """`docker stack rm` fails if it reaches a network before the last task in it has ended."""

    def is_removed():
        lab.on("phone-1", f"docker stack rm {' '.join(stacks)} 2>&1 || true")
        return not set(stacks) & left_behind(lab)

    assert wait_for(is_removed, 120), left_behind(lab)


def left_behind(lab):
    return set().union(*deployments.left_behind(lab).values())


def unexplained(theirs, ours):
    assert theirs
    return [str(each) for each in differences(theirs, ours) if each.explained is None]


def assert_nothing_to_change(lab):
    before = lab.tasks()
    assert before
    lab.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes").ok()
    lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
    assert lab.tasks() == before


@pytest.fixture(scope="class")
def theirs(lab):
    return deployed_by_docker(lab, FEW)


@pytest.fixture(scope="class")
def edited(lab, own_stack, theirs):
    """A few real stacks, and the stack whose lines will be edited, beside Docker's copy of it."""
    change_settings(lab, stacks=PARITY.configured(FEW), routing="mesh")
    both = edits.BothStacks(own_stack)
    both.deploy("before")
    yield both
    remove(lab, [both.dockers])


@pytest.mark.promise("stack-deploy")
class TestFilesAndEdits:
    def test_real_stacks_are_what_docker_makes_of_them(self, lab, theirs, edited):
        inspected = deployments.inspected(lab).items()
        ours = {key: each for key, each in inspected if not key[1].startswith(edited.ours)}
        assert unexplained(theirs, ours) == []
        assert unexplained(*edited.specs()) == []

    @pytest.mark.parametrize("step", edits.STEPS[1:])
    def test_each_key_that_is_edited_gives_dockers_spec_and_restarts(self, edited, step):
        before = edited.tasks()
        edited.deploy(step)
        assert unexplained(*edited.specs()) == []
        by_docker, by_us = map(edits.restarted, before, edited.tasks(), strict=True)
        assert by_docker
        assert by_us == by_docker

    def test_a_refresh_and_a_second_up_change_nothing(self, lab, edited):
        assert_nothing_to_change(lab)

    def test_stacks_that_are_taken_out_leave_only_what_is_external(self, lab, edited):
        change_settings(lab, stacks=None, routing="host")
        lab.up().ok()
        # A phone removes a container some moments after its task has ended.
        assert wait_for(lambda: left_behind(lab) <= {edited.dockers}, 20), left_behind(lab)
        assert "outside-too" in lab.on("phone-1", "docker network ls")


@pytest.mark.parametrize("names", [REST[:14], REST[14:]], ids=lambda it: f"{it[0]}-{it[-1]}")
def test_the_corpus_is_what_docker_stack_deploy_makes_of_it_and_plans_nothing_more(lab, names):
    theirs = deployed_by_docker(lab, names)
    change_settings(lab, stacks=PARITY.configured(names), routing="mesh")
    lab.up().ok()
    assert unexplained(theirs, deployments.inspected(lab)) == []
    assert_nothing_to_change(lab)
    change_settings(lab, stacks=None, routing="host")
    lab.up().ok()
    assert wait_for(lambda: not left_behind(lab), 20), left_behind(lab)
