"""Two stacks under Pulumi's mocks: one makes a network and a secret, the other uses them."""

from __future__ import annotations

import pytest

from components import compose
from components.members.docker_host import provider
from components.phone import Phone
from components.services.stack_order import arrange
from components.stack import Stack, StackArgs
from components.stacks.stack_links import StackLinks
from components.swarm import Member, Swarm, SwarmArgs
from tests.support.phone_samples import SETTINGS, phone_args
from tests.support.recorder import Recorder, run

FILES = {
    "app": """
services: {web: {image: a, networks: [proxy], secrets: [key], depends_on: [front]}}
networks: {proxy: {external: true}}
secrets: {key: {external: true, name: edge_key}}
""",
    "edge": """
services: {front: {image: a, networks: [proxy]}}
networks: {proxy: {name: proxy}}
secrets: {key: {file: key}}
""",
}


@pytest.fixture(scope="module")
def made() -> Recorder:
    def program() -> None:
        phone = Phone("one", phone_args("one"))
        members = {"one": Member(phone=phone, role="manager", labels={})}
        swarm = Swarm("swarm", SwarmArgs(members=members, settings=SETTINGS))
        specs = {
            name: compose.load(
                text, source=name, stack=name, variables={}, read=lambda path: path.encode()
            )
            for name, text in FILES.items()
        }
        plan = arrange(specs)
        links = StackLinks(plan)
        for name in plan.order:
            args = StackArgs(
                spec=specs[name],
                swarm=swarm,
                docker_provider=provider(f"entry-{name}", access=swarm.access, after=swarm),
                secret_values=frozenset(),
                links=links,
            )
            Stack(name, args)

    return run(program)[0]


def test_what_one_stack_makes_the_other_is_given_by_its_id_and_name(made: Recorder) -> None:
    network = made.one("app-proxy-external-network").inputs
    assert (network["maker"], network["made_name"]) == ("edge", "proxy")
    assert network["made"] == f"{made.of('Network')[0].name}-id"
    secret = made.one("app-key-external-secret").inputs
    assert secret["made"] == f"{made.of('Secret')[0].name}-id"
    assert secret["made_name"].startswith("edge_key-"), "with the mark of its content"


def test_a_service_comes_after_that_of_the_other_stack_on_which_it_depends(made: Recorder) -> None:
    names = [each.name for each in made.made]
    assert names.index("edge-front-rollout") < names.index("app-web-rollout")
