"""``make refresh up``, which `make status` advises, mends a lab of which not everything answers."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.support import recipes
from tests.lab.support.harness import NAME, ROOT, Lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture
def alone(lab: Lab) -> Iterator[recipes.Runner]:
    """A lab with one manager and nothing else, which runs a stack."""
    file = ROOT / f"Pulumi.{NAME}.yaml"
    lab.configure()
    only = {"phone-1": lab.value("phones")["phone-1"] | {"labels": {"storage": "true"}}}
    lab.configure(phones=only, stacks={"still": {"file": "tests/lab/support/still.yml"}})
    file.write_text(lab.config.read_text())
    lab.configure()
    runner = recipes.Runner(lab=lab, stack=NAME, file=file)
    try:
        typed(runner, "make up")
        yield runner
        typed(runner, "make down")
    finally:
        file.unlink()


def typed(runner: recipes.Runner, command: str) -> None:
    runner.run(recipes.Step(kind="sh", text=f"{command}\n", quick=False))


def test_the_only_managers_stopped_docker_is_started_again(alone: recipes.Runner) -> None:
    alone.lab.on("phone-1", "service docker stop")
    with pytest.raises(AssertionError, match="no manager of the swarm answers"):
        typed(alone, "make refresh")
    typed(alone, "make refresh up")
    running = "docker service ls --format '{{.Name}} {{.Replicas}}'"
    assert wait_for(lambda: "still_web 2/2" in alone.lab.on("phone-1", running), 60)
