"""Blocks a simulated lab's egress: its phones reach only each other, and what a test allows.

The rules are in this computer's firewall, because root on a phone can change the phone's own. They
match only the lab's bridge. Docker's `--internal` would not do: such a network publishes no port.
"""

import json
from dataclasses import dataclass

from cloudlet.simulator import machine_images
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.topology import SimulatedLab

# The first two lines let the same text replace existing rules. The gateway answers a ping, as a
# router does. A refusal, unlike a drop, makes no program wait. Broadcasts are meant for the other
# phones, so they are not counted.
_RULES = """
table inet {table}
flush table inet {table}
table inet {table} {{
    counter refused {{}}
    set allowed {{ type ipv4_addr . inet_service; }}
    chain leave {{
        ip daddr . tcp dport @allowed accept
        counter name refused
        reject with tcp reset
        reject
    }}
    chain forward {{
        type filter hook forward priority filter - 1
        iifname != "{bridge}" accept
        oifname "{bridge}" accept
        ct direction reply accept
        jump leave
    }}
    chain input {{
        type filter hook input priority filter - 1
        iifname != "{bridge}" accept
        ip daddr {{ {gateways} }} icmp type echo-request accept
        meta pkttype != host drop
        ct state new jump leave
    }}
}}
"""


@dataclass(frozen=True, kw_only=True)
class Firewall:
    """The nftables rules that block one simulated lab's egress. Its methods raise LabError, and
    need the simulated phone's Docker image."""

    lab: SimulatedLab
    docker: DockerCli

    def close(self) -> None:
        """Installs the rules that block egress. A second call keeps :meth:`allow`'s exceptions."""
        gateways = f"{self.lab.gateway}, {self.lab.behind_new_router(self.lab.gateway)}"
        names = {"table": self._table, "bridge": self.bridge(), "gateways": gateways}
        self.docker.run(*self._nft("--file=-"), stdin=_RULES.format(**names).encode())

    def bridge(self) -> str:
        network = self.docker.run("network", "inspect", "--format={{.Id}}", self.lab.network)
        return f"br-{network[:12]}"

    def remove(self) -> None:
        """Removes the lab's firewall rules, unless a reboot of this computer has done so."""
        self.docker.try_run(*self._nft("delete", "table", "inet", self._table))

    def allow(self, address: str, port: int) -> None:
        """Lets the lab reach this TCP port, such as a test's server at the lab's gateway."""
        element = f"{{ {address} . {port} }}"
        self.docker.run(*self._nft("add", "element", "inet", self._table, "allowed", element))

    def refused(self) -> int:
        """Returns how many packets have tried to leave the lab."""
        listed = self.docker.run(
            *self._nft("--json", "list", "counters", "table", "inet", self._table)
        )
        nft_objects = json.loads(listed)["nftables"]
        return sum(
            nft_object["counter"]["packets"]
            for nft_object in nft_objects
            if "counter" in nft_object
        )

    @property
    def _table(self) -> str:
        return self.lab.network

    def _nft(self, *words: str) -> list[str]:
        """Returns docker arguments that run nft, so that the host needs neither nft nor sudo."""
        return [
            *("run", "--rm", "--interactive", "--pull=never", "--network=host"),
            *("--cap-add=NET_ADMIN", machine_images.phone_tag(), "nft", *words),
        ]
