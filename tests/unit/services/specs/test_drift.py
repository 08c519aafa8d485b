"""What counts as a change of a running service, and what is only Docker's way to write it down."""

from __future__ import annotations

from typing import Any

import pytest

from components.services.specs.drift import changed_keys, touches

SENT: dict[str, Any] = {
    "Name": "shop_web",
    "Labels": {"a": ""},
    "Mode": {"Replicated": {"Replicas": 2}},
    "TaskTemplate": {
        "ContainerSpec": {
            "Image": "web:1",
            "Env": ["A=1", "B=2"],
            "StopGracePeriod": 10_000_000_000,
            "Hosts": ["10.0.0.1 one", "10.0.0.2 two"],
        },
        "LogDriver": {"Name": "", "Options": {"max-size": "1m"}},
        "Networks": [{"Target": "n", "Aliases": ["web"]}],
        "Placement": {"Constraints": ["node.role == worker"]},
        "Resources": {"Limits": {"MemoryBytes": 64}},
    },
    "EndpointSpec": {"Mode": "vip", "Ports": [{"TargetPort": 80, "PublishedPort": 8080}]},
}


def running(**changes: Any) -> dict[str, Any]:
    """As Docker shows the service, with parts of its container or of its task changed."""
    task = SENT["TaskTemplate"]
    container = task["ContainerSpec"] | {"Isolation": "default", "Privileges": {}, "Secrets": None}
    own = {key: value for key, value in changes.items() if key in container or key == "Init"}
    return {
        **SENT,
        "TaskTemplate": {
            **task,
            "Runtime": "container",
            "ForceUpdate": 3,
            "RestartPolicy": {"Condition": "any", "Delay": 5_000_000_000, "MaxAttempts": 0},
            "Resources": {"Limits": {"MemoryBytes": 64}, "Reservations": {}},
            **{key: value for key, value in changes.items() if key not in own},
            "ContainerSpec": container | own,
        },
    }


def test_what_docker_fills_in_is_no_change() -> None:
    assert changed_keys(SENT, running()) == []


@pytest.mark.parametrize(
    ("changes", "key"),
    [
        ({"Image": "web:2"}, "image"),
        ({"Env": ["A=1"]}, "environment"),
        ({"Init": True}, "init"),
        ({"Hosts": ["10.0.0.2 two", "10.0.0.1 one"]}, "extra_hosts"),
        ({"LogDriver": None}, "logging"),
        ({"Placement": {}}, "deploy.placement"),
        ({"RestartPolicy": {"Condition": "none"}}, "deploy.restart_policy"),
        ({"Resources": {}}, "deploy.resources"),
    ],
)
def test_what_somebody_changed_is_named_as_in_the_file(changes: dict[str, Any], key: str) -> None:
    assert changed_keys(SENT, running(**changes)) == [key]


def test_ports_replicas_and_labels_are_compared_too() -> None:
    other = running() | {"EndpointSpec": {"Mode": "vip"}, "Labels": {}, "Mode": {"Global": {}}}
    assert changed_keys(SENT, other) == ["ports", "deploy.labels", "deploy.mode"]


def test_only_the_changed_part_of_a_spec_is_sent_again() -> None:
    assert touches(["ports"], "EndpointSpec")
    assert not touches(["ports", "deploy.labels"], "TaskTemplate")
    assert touches(["content of its secrets and configs"], "TaskTemplate")
