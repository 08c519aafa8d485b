"""What Swarm cannot change under an old name is refused before any stack changes."""

import pytest

from components.compose import load
from components.compose.identifiers import NAMESPACE_LABEL
from components.handover import name_plan, unfinished
from components.services.specs import marks

CHECK = {
    "type": "pulumi-python:dynamic/cloudlet:Compatibility",
    "parent": "shop",
    "inputs": {"stack": "shop"},
}


def stack(text):
    return load(text, source="shop.yml", stack="shop", variables={}, read=lambda _: b"")


def problems(type_, inputs, text):
    saved = [CHECK, {"type": type_, "urn": "old", "parent": "shop", "inputs": inputs}]
    return [*name_plan.problems(name_plan.holders(saved), [stack(text)])]


@pytest.mark.parametrize(
    "type_", ["docker:index/service:Service", "pulumi-python:dynamic/cloudlet:TakenOver"]
)
@pytest.mark.parametrize("mode", ["replicated-job", "global-job"])
def test_a_job_cannot_take_the_name_of_a_service(type_, mode):
    old, text = {"kind": "services", "name": "shop_web"}, "services: {%s: {image: a, deploy: %s}}"
    (line,) = problems(type_, old, text % ("web", f"{{mode: {mode}}}"))
    assert line.startswith("shop_web: Swarm cannot turn a running service into a job")
    assert not problems(type_, old, text % ("job", f"{{mode: {mode}}}"))
    assert not problems(type_, old, text % ("web", "{mode: global}"))


def test_an_adopted_config_cannot_get_new_content_under_its_fixed_name():
    text = "services: {web: {image: a, configs: [page]}}\nconfigs: {page: {name: x, content: %s}}"
    mark = marks.of_content(stack(text % "one").configs["page"])
    old = (
        "pulumi-python:dynamic/cloudlet:TakenOver",
        {"kind": "configs", "name": "x", "mark": mark},
    )
    assert not problems(*old, text % "one")
    assert "has new content" in problems(*old, text % "two")[0]


def test_a_refusal_names_what_a_killed_run_may_have_stopped():
    network = {
        "type": "docker:index/network:Network",
        "urn": "back",
        "id": "n1",
        "parent": "shop",
        "inputs": {"name": "shop_back", "labels": [{"label": NAMESPACE_LABEL}]},
    }
    inputs = {"service": "shop_db", "spec": {"Name": "shop_db", "Networks": ["n1"]}}
    rollout = {"type": "pulumi-python:dynamic/cloudlet:Rollout", "parent": "shop", "inputs": inputs}
    assert unfinished.left_stopped([CHECK, network, rollout], ()) == []
    begun = CHECK | {"inputs": {"stack": "shop", "endangered_networks": ["n1"]}}
    (line,) = unfinished.left_stopped([begun, network, rollout], ["shop_web"])
    assert "may have left shop_db, shop_web stopped" in line
