"""A stack that comes back into the lab takes over the network that others kept, and no other."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from fake_manager import ACCESS, Manager

from components.stacks import kept_network

LABELS = {"com.docker.stack.namespace": "edge"}
DEFINITION = {
    "Name": "proxy",
    "Driver": "overlay",
    "Attachable": True,
    "Internal": False,
    "Labels": LABELS,
    "Options": {},
    "Subnets": [],
}
NETWORK = {
    "Id": "n1",
    "Name": "proxy",
    "Driver": "overlay",
    "Attachable": True,
    "Internal": False,
    "Labels": LABELS,
    "Options": {"com.docker.network.driver.overlay.vxlanid_list": "4097"},
    "IPAM": {"Config": [{"Subnet": "10.20.1.0/24"}]},
}


def user(name: str) -> dict[str, Any]:
    return {"Spec": {"Name": name, "TaskTemplate": {"Networks": [{"Target": "n1"}]}}}


@pytest.fixture
def taken_over(monkeypatch: pytest.MonkeyPatch) -> Callable[..., str]:
    """The id of the network that a stack takes over, whose file defines it so."""

    def look(users: list[str], network: dict[str, Any] = NETWORK, **changes: Any) -> str:
        manager = Manager(networks=[network], services=[user(name) for name in users])

        @contextmanager
        def manager_of(_props: Any) -> Iterator[Manager]:
            yield manager

        monkeypatch.setattr(kept_network, "manager_of", manager_of)
        props = {"stack": "edge", "definition": DEFINITION | changes, **ACCESS}
        outs = kept_network.KeptNetworkProvider().create(props).outs
        assert outs is not None
        return outs["docker_id"]

    return look


def test_the_network_that_others_use_is_taken_over(taken_over: Callable[..., str]) -> None:
    assert taken_over(["app_web", "blog_web"]) == "n1"


def test_what_nobody_uses_is_made_anew(taken_over: Callable[..., str]) -> None:
    assert taken_over([]) == ""


def test_a_stack_that_never_left_takes_nothing_over(taken_over: Callable[..., str]) -> None:
    assert taken_over(["app_web", "edge_proxy"]) == ""


@pytest.mark.parametrize(
    "changes",
    [
        {"Attachable": False},
        {"Name": "prox"},
        {"Options": {"encrypted": ""}},
        {"Subnets": ["10.9.0.0/24"]},
    ],
)
def test_a_network_that_the_file_now_defines_otherwise_is_not_the_same(
    taken_over: Callable[..., str], changes: dict[str, Any]
) -> None:
    assert taken_over(["app_web"], **changes) == ""


def test_a_network_of_somebody_else_is_left_alone(taken_over: Callable[..., str]) -> None:
    assert taken_over(["app_web"], NETWORK | {"Labels": None}) == ""
