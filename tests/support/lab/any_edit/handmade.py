"""Objects that somebody else has made in the lab's swarm, and that no `up` may touch. No I/O."""

from collections.abc import Iterator, Mapping
from typing import Any

from tests.support.lab import parity
from tests.support.lab.any_edit import comparison

_ENDING = "handmade"
_KINDS = ("services", "networks", "secrets", "configs")


def creation(stack: str, phone: str) -> str:
    """Returns a script that makes one object of each kind as `docker stack deploy` would for
    ``stack``, and a service and a network without any label."""
    name, label = f"{stack}_{_ENDING}", f"--label {parity.NAMESPACE}={stack}"
    service = (
        "docker service create --quiet --init --no-resolve-image "
        f"--constraint node.hostname=={phone} --update-monitor 1s"
    )
    return f"""set -e
docker network create --driver overlay {_ENDING}
docker network create --driver overlay {label} {name}
echo text | docker secret create {label} {name} -
echo text | docker config create {label} {name} -
docker network create --driver overlay {label} {stack}_unused_{_ENDING}
{service} --detach --name {_ENDING} --network {_ENDING} busybox:1 sleep 1d
{service} --name {name} {label} --container-{label[2:]} \\
  --network {name} --secret {name} --config {name} busybox:1 sleep 1d
"""


def removal() -> str:
    listed = f"$(docker $kind ls --format '{{{{.Name}}}}' | grep '{_ENDING}$')"
    return f"for kind in service secret config network; do docker $kind rm {listed}; done"


def split(lists: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Returns the lists of Docker's API with only the lab's objects, and with only the others."""
    own, others = dict(lists), dict(lists) | {"nodes": []}

    def divide(kind: str, marks: list[bool]) -> None:
        marked = [*zip(lists[kind], marks, strict=True)]
        own[kind] = [each for each, is_handmade in marked if not is_handmade]
        others[kind] = [each for each, is_handmade in marked if is_handmade]

    for kind in _KINDS:
        divide(kind, [each.get("Spec", each)["Name"].endswith(_ENDING) for each in lists[kind]])
    ids = {service["ID"] for service in others["services"]}
    divide("tasks", [task["ServiceID"] in ids for task in lists["tasks"]])
    labels = (container["Labels"] for container in lists["containers"])
    divide("containers", [each.get("com.docker.swarm.service.id") in ids for each in labels])
    return own, others


def harms(
    before: Mapping[str, Any], after: Mapping[str, Any], *, keeps_tasks: bool
) -> Iterator[str]:
    for line in comparison.changes(before, after):
        if keeps_tasks or not line.startswith("tasks"):
            yield f"an object that was made by hand has changed: {line}"
    yield from comparison.task_faults(after)
