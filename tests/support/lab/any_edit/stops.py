"""Finds the services that a failed `up` has left stopped without saying so. Does no I/O."""

import re
from collections.abc import Collection, Iterator, Sequence

from tests.support.lab.any_edit.files import held_ports
from tests.support.lab.any_edit.model import Site


def unnamed(
    before: Sequence[Site], after: Sequence[Site], running: Collection[str], output: str
) -> list[str]:
    """``before`` are the sites that ran, and ``after`` those that `up` has failed to deploy.

    A name counts only from the first error on, and not in the plan of a handover.
    """
    error = re.search(r"error|fail", output, re.IGNORECASE)
    lines = output[output.rfind("\n", 0, error.start()) + 1 :].splitlines() if error else []
    words = {
        word for line in lines if "stops first" not in line for word in re.findall(r"[\w-]+", line)
    }
    pairs = zip(before, after, strict=True)
    return [name for old, new in pairs for name in _missed(old, new, running) if name not in words]


def _missed(old: Site, new: Site, running: Collection[str]) -> Iterator[str]:
    """Nobody misses a service that the files no longer have, if all its successors run."""
    servers = {number: each for number, each in new.services.items() if not each.is_job}
    for number, service in old.services.items():
        name, ports = old.docker_name(service), {*held_ports(old, number)}
        if service.is_job or name in running:
            continue
        successors = {
            new.docker_name(server)
            for other, server in servers.items()
            if other == number
            or new.docker_name(server) == name
            or ports.intersection(held_ports(new, other))
        }
        if not successors.issubset(running):
            yield name
