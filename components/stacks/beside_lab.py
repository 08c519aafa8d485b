"""Gives a ``Stack`` that follows ``deploy()`` the hostnames that the lab's file has for it."""

from dataclasses import dataclass, field

from components.names import host_routes
from components.names.hostnames import Hostnames, hosts
from components.run import shared
from components.swarm import Swarm

from .loading import LabStacks
from .stack_links import StackLinks


@dataclass(kw_only=True)
class BesideLab:
    """What ``deploy()`` offers to later stacks of its swarm, and those that have ``joined``."""

    swarm: Swarm | None = None
    hostnames: Hostnames | None = None
    links: StackLinks = field(default_factory=StackLinks)
    """Has the proxy's networks."""
    joined: list[LabStacks] = field(default_factory=list[LabStacks])

    def join(self, stack: LabStacks) -> None:
        """Records the stack's routes, and lets the proxy through its phones' firewalls."""
        self.joined.append(stack)
        if not self.swarm:
            return
        for name, phone in self.swarm.phones.items():
            ports = host_routes.proxied_ports(stack.routes, str(phone.args.address))
            self.swarm.proxied_ports[name].update(ports)


def offer_for(swarm: Swarm, stack: str) -> BesideLab:
    """Returns the lab's offer if it has a hostname for this stack; else an empty one."""
    offer = shared(BesideLab)
    is_named = offer.swarm is swarm and offer.hostnames and hosts(offer.hostnames.lab, stack)
    return offer if is_named else BesideLab()
