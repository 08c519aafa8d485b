"""What the lab's routing makes of a stack's ports."""

from __future__ import annotations

from dataclasses import replace

import pytest

from components.compose import Mount, Port, Service, StackSpec
from components.placement import diagnostics
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, place

MESH = Ingress()
HOST = Ingress(routing="host", entry_phone="phone-1")
FLOATING = replace(HOST, entry_moves=True)
NODES = [Node(name="phone-1", role="manager")]


def placed(spec: StackSpec, ingress: Ingress) -> StackSpec:
    return place({"shop": spec}, ingress)["shop"]


def warnings(spec: StackSpec, ingress: Ingress) -> list[str]:
    return diagnostics.warnings(placed(spec, ingress), ingress, NODES)


def stack(*ports: Port) -> StackSpec:
    return StackSpec(name="shop", services={"web": Service(name="web", image="web", ports=ports)})


def test_two_ports_of_a_phone_that_lead_to_one_of_a_container_are_a_warning() -> None:
    """Docker keeps one published port for each port of a container, whatever its API lists."""
    spec = stack(Port(target=80, published=8080), Port(target=80, published=8081))
    assert warnings(spec, MESH) == []
    (line,) = warnings(spec, HOST)
    assert line.startswith("stacks.shop: services.web.ports: 2 ports lead to port 80/tcp")


def test_one_port_for_each_protocol_gets_no_warning() -> None:
    spec = stack(Port(target=53, published=53), Port(target=53, published=53, protocol="udp"))
    assert warnings(spec, HOST) == []


def test_each_manager_publishes_the_ports_if_the_entry_moves() -> None:
    spec = stack(Port(target=80, published=8080))
    web = placed(spec, FLOATING).services["web"]
    assert (web.mode, web.placement.constraints) == ("global", ("node.role == manager",))


def test_a_service_with_a_volume_stays_where_its_data_is_and_the_preview_names_it() -> None:
    spec = stack(Port(target=80, published=8080))
    data = Mount(type="volume", source="shop_data", target="/data")
    kept = replace(spec, services={"web": replace(spec.services["web"], mounts=(data,))})
    web = placed(kept, FLOATING).services["web"]
    assert web == placed(kept, HOST).services["web"]
    (line,) = warnings(kept, FLOATING)
    assert line.startswith("stacks.shop: services.web: its volume is on phone-1")
    assert warnings(spec, FLOATING) == warnings(kept, MESH) == []


def with_one_task(value: str) -> StackSpec:
    spec = stack(Port(target=80, published=8080))
    labels = {"cloudlet.one-task": value}
    return replace(spec, services={"web": replace(spec.services["web"], labels=labels)})


@pytest.mark.parametrize("value", ["false", "No", "off", "0", "perhaps"])
def test_a_service_that_may_run_twice_runs_on_each_manager(value: str) -> None:
    assert placed(with_one_task(value), FLOATING).services["web"].mode == "global"


@pytest.mark.parametrize("value", ["true", "yes", "True", "Yes", "on", "ON", "1"])
def test_a_service_that_may_not_run_twice_has_one_task_on_any_manager(value: str) -> None:
    once = with_one_task(value)
    web = placed(once, FLOATING).services["web"]
    assert (web.mode, web.replicas) == ("replicated", 1)
    assert web.placement.constraints == ("node.role == manager",)
    (line,) = warnings(once, FLOATING)
    assert line.startswith("stacks.shop: services.web: it runs on one manager only")


def test_replicas_may_publish_ports_only_if_the_entry_moves() -> None:
    spec = stack(Port(target=80, published=8080))
    three = replace(spec, services={"web": replace(spec.services["web"], replicas=3)})
    assert diagnostics.errors([placed(three, HOST)], HOST, NODES)
    assert diagnostics.errors([placed(three, FLOATING)], FLOATING, NODES) == []
