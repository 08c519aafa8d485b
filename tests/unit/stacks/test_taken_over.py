"""What of a running stack stays as it is when `up` takes it over."""

from __future__ import annotations

from contextlib import nullcontext
from typing import Any

import pytest

from components.base.errors import CloudletError
from components.compose import Network
from components.compose.identifiers import NAMESPACE_LABEL
from components.images import image
from components.remote.swarm_api import NoManagerError
from components.services.specs.adoption import can_adopt, keep_equivalent_parts, network_spec
from components.stacks import taken_over, templated_content
from components.stacks.taken_over import TakenOverProvider
from tests.support.fake_manager import ACCESS, Manager

LABELS = {NAMESPACE_LABEL: "shop"}
NETWORK = network_spec(Network(name="shop_default", labels=LABELS), str)
RUNNING = NETWORK | {
    "Labels": LABELS,
    "Id": "n1",
    "Options": {"com.docker.network.driver.overlay.vxlanid_list": "4097"},
    "IPAM": {"Config": [{"Subnet": "10.0.1.0/24"}]},
}


@pytest.mark.parametrize(
    "other",
    [
        {"Name": "shop_default2"},
        {"Labels": {NAMESPACE_LABEL: "blog"}},
        {"Attachable": True},
        {"Options": {"encrypted": ""}},
    ],
)
def test_a_network_fits_only_with_the_stacks_name_and_settings(other: dict[str, Any]) -> None:
    assert can_adopt("networks", RUNNING, NETWORK)
    assert not can_adopt("networks", RUNNING | other, NETWORK)


def test_a_marked_network_fits_before_swarm_has_allocated_it() -> None:
    assert can_adopt("networks", NETWORK | {"Driver": "", "IPAM": {}}, NETWORK)


def test_a_config_fits_only_with_the_same_content() -> None:
    wanted = {"Name": "page", "Labels": LABELS, "Data": "YQ=="}
    assert can_adopt("configs", {"Spec": wanted}, wanted)
    assert not can_adopt("configs", {"Spec": wanted | {"Data": "Yg=="}}, wanted)


def test_an_object_that_exists_is_used_and_nothing_is_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    manager = Manager(networks=[RUNNING])
    monkeypatch.setattr(taken_over, "manager_of", lambda _: nullcontext(manager))
    props = {"kind": "networks", "name": "shop_default", "spec": NETWORK, **ACCESS}
    assert TakenOverProvider().create(props).id == "n1"
    assert manager.sent == []


@pytest.mark.parametrize(("grace", "stays"), [(10 * 10**9, True), (0, False), (5 * 10**9, False)])
def test_a_default_that_docker_left_out_restarts_no_task(grace: int, stays: bool) -> None:
    running = {"Mode": {"Replicated": {"Replicas": 1}}, "TaskTemplate": {"ContainerSpec": {}}}
    wanted = {
        "Mode": {"Replicated": {"Replicas": 2}},
        "TaskTemplate": {"ContainerSpec": {"StopGracePeriod": grace}},
    }
    sent = keep_equivalent_parts(wanted, running)
    assert sent["Mode"] == wanted["Mode"]
    assert sent["TaskTemplate"] == (running if stays else wanted)["TaskTemplate"]


@pytest.mark.parametrize(
    ("runs", "reference"),
    [
        ("web:latest@sha256:old", "web:latest@sha256:old"),
        ("web", "web"),
        ("web:1@sha256:old", "web:latest@sha256:new"),
    ],
)
def test_a_service_keeps_its_version_of_the_same_tag(
    runs: str, reference: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    spec = {"Name": "shop_web", "TaskTemplate": {"ContainerSpec": {"Image": runs}}}
    manager = Manager(services=[{"Spec": spec}])
    manager.answers["/distribution/web:latest/json"] = {"Descriptor": {"digest": "sha256:new"}}
    monkeypatch.setattr(image, "manager_of", lambda _: nullcontext(manager))
    props = {"image": "docker.io/library/web", "key": "k", "running": "shop_web", **ACCESS}
    outs = image.ImageProvider().create(props).outs or {}
    assert (outs["image"], outs["reference"]) == (props["image"], reference)


def test_a_refresh_fails_if_no_manager_answers(monkeypatch):
    def lost(_props):
        raise NoManagerError("the swarm has lost the majority of its managers")

    monkeypatch.setattr(templated_content, "manager_of", lost)
    with pytest.raises(NoManagerError, match="lost the majority"):
        TakenOverProvider().read("n1", {"kind": "networks", "name": "shop_default", **ACCESS})


def test_a_network_that_was_taken_over_refuses_new_settings():
    old = {"kind": "networks", "name": "shop_default", "spec": NETWORK, **ACCESS}
    assert not TakenOverProvider().diff("n1", old, old).changes
    with pytest.raises(
        CloudletError, match="shop_default has new settings, but Swarm cannot change"
    ):
        TakenOverProvider().diff("n1", old, old | {"spec": NETWORK | {"Internal": True}})
