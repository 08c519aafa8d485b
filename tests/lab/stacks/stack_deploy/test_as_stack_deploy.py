"""cloudlet makes the same of a file, and of each edit, as `docker stack deploy`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

import pytest

from components.compose.keys import SERVICE_KEYS
from tests.lab.support import deployments, edits
from tests.lab.support.corpus import PARITY, empty_swarm
from tests.lab.support.harness import Lab, wait_for
from tests.lab.support.parity import REASONS, Objects, differences

# Between them they have most keys; the others take minutes.
FEW = ("external", "traefik", "web_shop")
REST = sorted(PARITY.files().keys() - set(FEW))
BATCHES = [REST[start : start + 7] for start in range(0, len(REST), 7)]


@pytest.fixture(scope="module")
def swarm(lab: Lab) -> Lab:
    return empty_swarm(lab, deployments.tiny_images())


def check(lab: Lab, names: list[str]) -> set[str]:
    """Deploys stacks by Docker and as ours; the reasons for which they may differ that were met.

    A second `up` plans what a preview would.
    """
    if deployments.left_behind(lab):
        # The stacks of the batch before.
        lab.configure(stacks={}, routing="mesh")
        lab.up().ok()
        assert wait_for(lambda: not deployments.left_behind(lab), 20), deployments.left_behind(lab)
    theirs = PARITY.deployed_by_docker(lab, names)
    lab.configure(stacks=PARITY.configured(names), routing="mesh")
    lab.up().ok()
    found = differences(theirs, deployments.inspected(lab))
    assert theirs
    assert [str(each) for each in found if each.explained is None] == []
    before = lab.tasks()
    assert before
    lab.pulumi("refresh", "--yes", "--expect-no-changes").ok()
    lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
    assert lab.tasks() == before
    return {each.explained.why for each in found if each.explained}


@pytest.mark.slow
def test_a_few_real_stacks_are_what_docker_stack_deploy_makes_of_them_and_plan_nothing_more(
    swarm: Lab,
) -> None:
    check(swarm, list(FEW))


@pytest.mark.slow
@pytest.mark.parametrize("names", BATCHES, ids=lambda names: f"{names[0]}-{names[-1]}")
def test_the_corpus_is_what_docker_stack_deploy_makes_of_it_and_plans_nothing_more(
    swarm: Lab, names: list[str]
) -> None:
    assert check(swarm, names) <= {reason.why for reason in REASONS}


# Each key of a service, edited while the service runs


def check_edits(
    lab: Lab, folder: Path, keys: Iterable[str], steps: Sequence[str] = edits.STEPS
) -> None:
    """Edits a line of each service, step by step, by Docker's command and then by ours."""
    texts = [edits.file(step, keys) for step in steps]
    lab.configure(stacks={}, routing="mesh")
    lab.up().ok()
    assert wait_for(lambda: not deployments.left_behind(lab), 20), deployments.left_behind(lab)
    theirs: list[tuple[Objects, set[str]]] = []
    tasks: dict[str, set[str]] = {}
    for text in texts:
        edits.deploy(lab, text)
        before, tasks = tasks, edits.tasks(lab)
        theirs.append((edits.services(lab), edits.restarted(before, tasks)))
    deployments.remove_with_docker(lab, edits.STACK)
    for name, content in edits.FILES.items():
        (folder / name).write_text(f"{content}\n")
    lab.configure(stacks={edits.STACK: {"file": str(folder / "s.yml")}}, routing="mesh")
    found: list[str] = []
    tasks = {}
    for step, text, (specs, restarted) in zip(steps, texts, theirs, strict=True):
        (folder / "s.yml").write_text(text)
        lab.up().ok()
        before, tasks = tasks, edits.tasks(lab)
        unlike = [
            each for each in differences(specs, edits.services(lab)) if each.explained is None
        ]
        found += [f"{step}: {each}" for each in unlike]
        apart = restarted ^ edits.restarted(before, tasks)
        found += [
            f"{step}: {name}: restarted by {'Docker' if name in restarted else 'us'} alone"
            for name in sorted(apart)
            if edits.unlike_docker(name, step) is None
        ]
    assert found == []


@pytest.mark.slow
def test_a_line_that_is_removed_is_gone_from_the_running_service_as_with_docker(
    swarm: Lab, tmp_path: Path
) -> None:
    check_edits(swarm, tmp_path, ["healthcheck", "labels", "ports"], ["added", "removed"])


def test_each_key_of_a_service_is_edited_below_or_left_out_for_a_reason() -> None:
    edited = {key for pair in edits.EDITS.values() for lines in pair for key in lines}
    assert edited.isdisjoint(edits.LEFT_OUT)
    assert edited | edits.LEFT_OUT.keys() == SERVICE_KEYS


@pytest.mark.slow
def test_each_key_that_is_added_changed_or_removed_does_what_docker_stack_deploy_does(
    swarm: Lab, tmp_path: Path
) -> None:
    check_edits(swarm, tmp_path, edits.EDITS)


@pytest.mark.slow
def test_stacks_that_are_taken_out_leave_only_what_is_external(swarm: Lab) -> None:
    swarm.configure(stacks=PARITY.configured(["external"]), routing="mesh")
    swarm.up().ok()
    swarm.configure(stacks={}, routing="mesh")
    swarm.up().ok()
    # A phone takes a container away some moments after its task has ended.
    assert wait_for(lambda: not deployments.left_behind(swarm), 20), deployments.left_behind(swarm)
    assert "outside-too" in swarm.on("phone-1", "docker network ls")
