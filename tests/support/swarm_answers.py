"""Services and tasks as a manager's Docker lists them."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any

from cloudlet.operations.services import running
from tests.support.operations_samples import manager, node

NOW = 1_800_000_000.0
Answer = dict[str, Any]


def time(ago: float) -> str:
    return f"{datetime.fromtimestamp(NOW - ago, UTC):%Y-%m-%dT%H:%M:%S.%f}123Z"


def service(name: str, replicas: int = 1, *, restart: str = "any", **spec: Any) -> Answer:
    template = {
        "ContainerSpec": {"Image": "shop/web:1@sha256:00"},
        "RestartPolicy": {"Condition": restart},
    }
    return {
        "ID": f"id-{name}",
        "UpdatedAt": time(1000),
        "Spec": {
            "Name": name,
            "Labels": {"com.docker.stack.namespace": name.partition("_")[0]},
            "Mode": {"Replicated": {"Replicas": replicas}},
            "TaskTemplate": template,
            **spec,
        },
    }


def task(
    of: Answer,
    phone: int = 1,
    state: str = "running",
    *,
    desired: str = "running",
    error: str = "",
    network: str = "front",
    ago: float = 600,
) -> Answer:
    """Its address ends in the length of its service's name."""
    name = of["Spec"]["Name"]
    return {
        "ID": f"{phone}-{name}-task",
        "ServiceID": of["ID"],
        "Slot": phone,
        "NodeID": f"id-phone-{phone}",
        "Spec": of["Spec"]["TaskTemplate"],
        "DesiredState": desired,
        "Status": {
            "State": state,
            "Timestamp": time(ago),
            "Err": error,
            "ContainerStatus": {"ContainerID": f"{name}-{phone}", "PID": 100 + phone},
        },
        "NetworksAttachments": [
            {"Network": {"ID": "mesh", "Spec": {"Ingress": True}}, "Addresses": ["10.9.0.1/24"]},
            {
                "Network": {"ID": network, "Spec": {}},
                "Addresses": [f"10.0.{phone}.{len(name)}/24"],
            },
        ],
    }


def swarm(
    services: Sequence[Answer], tasks: Sequence[Answer], **second: Any
) -> running.SwarmSnapshot:
    """On two phones; ``second`` changes the node of phone-2."""
    return running.parse(services, tasks, [manager("phone-1"), node("phone-2", **second)])
