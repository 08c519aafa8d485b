"""The stacks on the lab's swarm, and what the swarm needs for them."""

from __future__ import annotations

import json

from cloudlet.simulator.system import System
from tests.support.lab.harness import NAME, Lab, LabNames, wait_for
from tests.support.lab.parity import NAMESPACE, Objects, objects
from tests.support.lab.tiny_images import TinyImages

# Made by somebody else, before: what external.yml asks for.
_OUTSIDE = """
docker network create -d overlay --attachable outside
docker network create -d overlay outside-too
echo token | docker secret create outside_token -
echo token | docker secret create outside-token -
echo page | docker config create outside_page -
echo page | docker config create outside-page -
"""


def tiny_images() -> TinyImages:
    return TinyImages(LabNames(name=NAME), System())


def say_that_ip_vs_is_there(lab: Lab) -> None:
    """So that a phone may be in a lab with ``routing: mesh``, whatever this machine's kernel has.

    Tasks start without it; only a virtual address leads nowhere, and nothing here goes through one.
    A program put in front of ``modprobe`` would not do: ``doas`` looks in /usr/local last.
    """
    for phone in lab.phones:
        lab.on(phone, "echo 'install ip_vs /bin/true' > /etc/modprobe.d/ip_vs.conf")


def make_what_is_external(lab: Lab) -> None:
    lab.on("phone-1", _OUTSIDE)


def inspected(lab: Lab) -> Objects:
    """Every stack's services, networks, secrets and configs as Swarm has them."""
    text = lab.on(
        "phone-1",
        "for kind in service network secret config; do ids=$(docker $kind ls -q); "
        '[ -z "$ids" ] && echo "[]" || docker $kind inspect --format "{{json .}}" $ids; '
        "echo; done",
    )
    kinds = text.split("\n\n")
    lists = [
        [json.loads(line) for line in part.splitlines() if line not in ("", "[]")]
        for part in kinds[:4]
    ]
    return objects(dict(zip(("service", "network", "secret", "config"), lists, strict=True)))


def remove_with_docker(lab: Lab, *stacks: str) -> None:
    """Removes them with their volumes. Docker's command fails if it comes to a network before the
    last task in it has ended, so this repeats it."""

    def gone() -> bool:
        lab.on("phone-1", f"docker stack rm {' '.join(stacks)} 2>&1 || true")
        return not left_behind(lab)

    assert wait_for(gone, 120), left_behind(lab)
    # Docker has put one volume on several phones, and cloudlet would ask which one is right.
    for phone in lab.phones:
        lab.on(phone, f"docker volume prune --all --force --filter label={NAMESPACE}")


def left_behind(lab: Lab) -> dict[str, set[str]]:
    """The stacks of which something is still on a phone, by phone.

    Docker removes a phone's copy of a network with the last task there, and forgets the copy for
    good if that task lets go of it a moment too late, as on a busy machine. No command removes it
    then, so only networks count that the swarm still has: those that each manager lists.
    """
    mine = f'--filter label={NAMESPACE} --format \'{{{{.Label "{NAMESPACE}"}}}}'
    found: dict[str, set[str]] = {}
    networks: dict[str, set[tuple[str, str]]] = {}
    for phone in lab.phones:
        found[phone] = set(lab.on(phone, f"docker ps -a {mine}'").split())
        listed = lab.on(phone, f"docker network ls --no-trunc {mine} {{{{.ID}}}}'").splitlines()
        networks[phone] = {(line.split()[0], line.split()[1]) for line in listed}
    managers = [name for name, phone in lab.value("phones").items() if phone["role"] == "manager"]
    in_swarm = set[tuple[str, str]].intersection(*(networks[phone] for phone in managers))
    for phone, listed in networks.items():
        found[phone] |= {stack for stack, _ in listed & in_swarm}
    return {phone: stacks for phone, stacks in found.items() if stacks}


def tasks_of(lab: Lab, service: str) -> list[str]:
    """Ids of a service's running tasks."""
    listed = lab.on("phone-1", f"docker service ps -q -f desired-state=running {service}")
    return sorted(listed.split())
