"""Finds and probes the URLs of a stack, which `update` watches."""

from collections.abc import Collection
from dataclasses import replace

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.monitoring.page_problems import probe_pages
from cloudlet.operations.recorded import RecordedState
from cloudlet.program import stack_variables
from components.compose import StackSpec
from components.compose.identifiers import PAGE_LABEL
from components.names import proxy


def answering(lab: DeployedLab, recorded: RecordedState, spec: StackSpec) -> list[str]:
    """Returns the URLs of the stack's hostnames, web UIs and published ports that respond now."""
    titles = [
        title
        for service in spec.services.values()
        for label, title in service.labels.items()
        if label.startswith(PAGE_LABEL)
    ]
    ports = recorded.outputs.get("applications", {}).get(spec.name, {}).get("ports", ())
    served = lab.configured.stacks if spec.name == proxy.STACK else [spec.name]
    hosts = (
        host for stack in served for host in stack_variables.hosts(lab.configured, stack).values()
    )
    addresses = {
        *(f"https://{host}" for host in hosts),
        *(lab.pages[title] for title in titles if title in lab.pages),
        *(port for port in ports if port.startswith(("http://", "https://"))),
    }
    return sorted(address for address, fault in probe(lab, addresses).items() if not fault)


def probe(lab: DeployedLab, addresses: Collection[str]) -> dict[str, str]:
    """Returns the error of each address; empty if it responds."""
    return (
        probe_pages(replace(lab, pages={address: address for address in addresses}))
        if addresses
        else {}
    )
