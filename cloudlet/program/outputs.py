"""Exports what `pulumi stack output` prints for a lab, such as its URLs and its phones."""

from collections.abc import Iterable, Mapping
from typing import Any

import pulumi

from components.compose import StackSpec
from components.phone import Phone
from components.project import run_limit
from components.swarm import Swarm

from . import web_pages
from .inputs import LabArgs

# Each fact's name in survey.sh and in the outputs; for a number, also its divisor.
_TEXTS = {
    "model": "model",
    "architecture": "architecture",
    "os": "os",
    "kernel": "kernel",
    "docker_version": "dockerVersion",
}
_NUMBERS = {
    "memory_mb": ("memoryMB", 1),
    "free_disk_mb": ("freeDiskMB", 1),
    "battery_percent": ("batteryPercent", 1),
    "battery_decidegrees": ("batteryCelsius", 10),
}


def export(lab: LabArgs, phones: Mapping[str, Phone], swarm: Swarm) -> None:
    """Exports all Pulumi outputs except ``names``, which ``host_names.py`` exports."""
    named = lab.names.pages if lab.names else None
    urls = pages(lab.stacks.values(), lab.entry_address, named, at_localhost=lab.at_localhost)
    applications = lab.applications
    if (limit := run_limit.current()).declared:
        urls, applications = _as_deployed(lab, limit, urls)
    pulumi.export("pages", urls)
    if closed := web_pages.closed(lab.stacks.values()):
        pulumi.export("closedPages", closed)
    if applications:
        pulumi.export("applications", applications)
    pulumi.export("phones", {name: phone(made) for name, made in phones.items()})
    pulumi.export("swarmId", swarm.access.swarm_id)
    pulumi.export("workerJoinToken", swarm.worker_token)
    pulumi.export("managerJoinToken", swarm.manager_token)


def _as_deployed(
    lab: LabArgs, limit: run_limit.Limit, urls: Mapping[str, str]
) -> tuple[dict[str, str], dict[str, Any]]:
    """Returns the pages and applications without the addresses that wait for a later run, because
    `status` would report them as silent."""
    own = [spec for name, spec in lab.stacks.items() if not limit.waits(name)]
    answering = [
        *limit.outputs["pages"].values(),
        *pages(own, lab.entry_address, at_localhost=lab.at_localhost).values(),
        *(lab.names.pages.values() if lab.names and limit.changes_hostnames else ()),
    ]
    before, now = limit.outputs["applications"], lab.applications
    return (
        {title: url for title, url in urls.items() if url in answering},
        {name: before[name] for name in before if name in limit.deployed and limit.waits(name)}
        | {name: now[name] for name in now if not limit.waits(name)},
    )


def pages(
    stacks: Iterable[StackSpec],
    entry_address: str,
    named: Mapping[str, str] | None = None,
    *,
    at_localhost: bool = False,
) -> dict[str, str]:
    """Maps the title of each web UI of a lab's services to its URL. Each service label
    ``cloudlet.page.PORT`` declares one UI. The argument ``named`` adds those with a hostname."""
    urls = dict(web_pages.labelled(stacks, entry_address, at_localhost=at_localhost))
    for title, address in (named or {}).items():
        urls[f"{title} (by name)" if title in urls else title] = address
    return urls


def phone(made: Phone) -> dict[str, pulumi.Input[Any]]:
    """Returns one phone's Pulumi output: its address, SSH host key and system :func:`facts`."""
    return {
        "address": made.address,
        "hostKey": made.host["host_key"],
        "facts": made.facts.apply(facts),
    }


def facts(reported: Mapping[str, str]) -> dict[str, str | float]:
    """Converts a phone's reported system facts to the keys and units of the Pulumi output."""
    named: dict[str, str | float] = {
        name: reported[key] for key, name in _TEXTS.items() if reported.get(key)
    }
    for key, (name, part) in _NUMBERS.items():
        if reported.get(key):
            named[name] = int(reported[key]) / part if part > 1 else int(reported[key])
    return named
