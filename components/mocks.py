"""Mocks for ``pulumi.runtime.set_mocks``: tests a program without Pulumi's engine or a phone."""

import asyncio
from dataclasses import dataclass
from typing import Any, Final, cast

import pulumi
from pulumi.runtime.rpc import is_rpc_secret

from .compose.units import whole_numbers

HOST_KEY: Final = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA"
_DIGEST: Final = f"sha256:{'0' * 64}"


@dataclass(frozen=True, kw_only=True)
class MockedResource:
    """A registered resource. ``inputs`` are in plain text; ``secret`` names those with a secret."""

    type: str
    name: str
    inputs: dict[str, Any]
    secret: frozenset[str]


class Mocks(pulumi.runtime.Mocks):
    """Answers for cloudlet's resources as healthy 64-bit phones would, and records all resources.

    Any other resource returns its inputs. Override :meth:`outputs` to add to them.
    """

    def __init__(self) -> None:
        self.resources: list[MockedResource] = []
        try:
            asyncio.get_event_loop()
        except RuntimeError:
            # `set_mocks` needs a loop, which Python does not create by itself.
            asyncio.set_event_loop(asyncio.new_event_loop())

    def service(self, name: str) -> dict[str, Any]:
        """Returns the spec that Docker's API would get for a service, such as ``shop_db``. It is
        complete when the stack's ``service_ids`` are known. Raises KeyError."""
        rollouts = (
            resource.inputs
            for resource in self.resources
            if resource.type.endswith("/cloudlet:Rollout")
        )
        return whole_numbers({inputs["service"]: inputs for inputs in rollouts}[name]["spec"])

    def outputs(self, resource: MockedResource) -> dict[str, Any]:
        """Returns the outputs that a provider adds to the resource's inputs."""
        inputs = resource.inputs
        match resource.type.removeprefix("pulumi-python:dynamic/cloudlet:"):
            case "Contact":
                return {"host_key": HOST_KEY, "found": {"daemon_json": ""}}
            case "command:remote:Command":
                return {"stdout": ""}
            case "Facts":
                return {"facts": _facts()}
            case "SwarmInit":
                return {"worker_token": "SWMTKN-worker", "manager_token": "SWMTKN-manager"}
            case "Volumes":
                return {"homes": {}, "generations": {}}
            case "GeneratedPassword":
                return {"password": "a-generated-password"}
            case "Registry":
                return {"storage": "2026-11-30"}
            case "Image" if isinstance(image := inputs.get("image"), str):
                reference = image if "@" in image else f"{image}@{_DIGEST}"
                return {"reference": reference, "platforms": ["linux/arm64"]}
            case "BuiltImage":
                return {"reference": f"{inputs['repository']}:1@{_DIGEST}", "tag": "1"}
            case "Rollout" | "External":
                return {"docker_id": f"{resource.name}-id"}
            case _:
                return {}

    def new_resource(self, args: pulumi.runtime.MockResourceArgs) -> tuple[str, dict[str, Any]]:
        inputs: dict[str, Any] = cast(Any, args).inputs
        secret = frozenset(key for key, value in inputs.items() if is_rpc_secret(value))
        resource = MockedResource(
            type=args.typ, name=args.name, inputs=_plain(inputs), secret=secret
        )
        self.resources.append(resource)
        return f"{args.name}-id", inputs | self.outputs(resource)

    def call(
        self, args: pulumi.runtime.MockCallArgs
    ) -> tuple[dict[str, Any], list[tuple[str, str]]]:
        return cast(Any, args).args, []


def _facts() -> dict[str, str]:
    return {
        "model": "Mock phone",
        "architecture": "aarch64",
        "os": "postmarketOS",
        "kernel": "6.6.0",
        "docker_version": "26.1.5",
        "memory_mb": "4096",
        "free_disk_mb": "32768",
        "battery_percent": "80",
        "battery_decidegrees": "250",
    }


def _plain(value: Any) -> Any:
    if is_rpc_secret(value):
        return _plain(value["value"])
    if isinstance(value, dict):
        return {key: _plain(child) for key, child in cast("dict[str, Any]", value).items()}
    if isinstance(value, list):
        return [_plain(child) for child in cast("list[Any]", value)]
    return value
