"""Admits only the lab's phones to the ports of Swarm and of the lab's registry, on one phone."""

from collections.abc import Iterable
from ipaddress import IPv4Network, collapse_addresses
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import Resource

from components.dynamic import plan_words
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS

from . import installed
from .admitted import Admitted
from .encryption import resource as encryption

SCRIPT = "phones_only.sh"


class _Props(installed.InstalledProps):
    address: str
    phones: list[str]
    others: list[str]
    data_path_port: float
    pull_ports: list[str]
    push_port: str
    wireguard: NotRequired[str]
    script: str  # its digest


class PhonesOnlyProvider(installed.Installer):
    """Installs the rules, and the program that loads them at boot."""

    script, installs = SCRIPT, "its firewall rules for Swarm's ports"
    removes_with_arguments = True
    remains = (
        "may still close Swarm's ports to other machines. For a swarm without cloudlet, disable "
        "its service cloudlet-phones-only, delete /etc/nftables.d/59_cloudlet-phones.nft, and "
        "reboot it"
    )
    updates = (
        *("phone", "address", "phones", "others", "data_path_port", "pull_ports", "push_port"),
        *("wireguard", "script", *installed.INCOMPLETE),
    )

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.difference("swarm.admit", olds["others"], news["others"])

    def digest(self) -> str:
        return shell.digest(shell.script(SCRIPT, _program()))

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        arguments = (
            *(action, props["phone"]["name"], props["address"]),
            _as_set(props["phones"]),
            _as_set([*props["phones"], *props["others"]]),
            f"{props['data_path_port']:.0f}",
            ", ".join(props["pull_ports"]),
            props["push_port"],
            props.get("wireguard", "off"),
        )
        return installed.run(props, SCRIPT, *arguments, settings=_program(), seconds=seconds)

    def delete(self, _id: str, _props: _Props) -> None:
        # Only now has the phone left the swarm. An error keeps this resource for the next `up`.
        encryption.revoke(_props["address"])
        super().delete(_id, _props)


class PhonesOnly(Resource, module="cloudlet", name="PhonesOnly"):
    """Keeps other machines from a phone's ports for Swarm and the registry while this resource
    exists. ``address`` is the phone's own."""

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        address: pulumi.Input[str],
        admitted: Admitted,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        provider = PhonesOnlyProvider()
        # All phones close the registry's ports, so that they are closed while the registry moves.
        registry = admitted.registry
        props = {
            "phone": phone,
            "address": address,
            "phones": pulumi.Output.all(*admitted.phones).apply(sorted),
            "others": sorted(admitted.others),
            "data_path_port": admitted.data_path_port,
            "pull_ports": [*map(str, admitted.pull_ports)],
            "push_port": str(registry.push_port) if registry else "",
            "wireguard": admitted.wireguard,
            "script": provider.digest(),
        }
        super().__init__(provider, name, props, opts)


def _as_set(addresses: Iterable[str]) -> str:
    """Returns addresses and networks as the elements of a set of nft, which must not overlap."""
    return ", ".join(map(str, collapse_addresses(map(IPv4Network, addresses))))


def _program() -> dict[str, str]:
    return {"KEEP_RULES": shell.program("keep_rules.sh")}
