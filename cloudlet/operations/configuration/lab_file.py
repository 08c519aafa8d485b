"""Generates the text of a new lab's configuration file, Pulumi.<lab>.yaml, without any I/O.

Run as a module, it writes Pulumi.lab.yaml, the example configuration that users copy.
"""

import json
import re
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

import yaml

from cloudlet.operations.errors import OperationError

FILE = Path(__file__).resolve().parents[3] / "Pulumi.lab.yaml"
# Three managers survive the loss of one; with fewer phones only a single manager makes sense.
_MANAGERS = 3
SHOPS = {"original": "stacks/go_coffee.yml", "cloudlet": "stacks/shop/stack.yml"}
# The files' defaults stay, because existing databases cannot change their major version.
# PostgreSQL 18 would need a different path for its volume.
_MAINTAINED_TAGS = "{POSTGRES_TAG: 17-alpine, RABBITMQ_TAG: 4-management-alpine}"
NO_SHOP = "none"
NTFY = "ntfy"
ALERTS = (NTFY, "other")
_PORTAINER = "portainer: {file: stacks/portainer.yml}"
# Portainer's own HTTPS port, so that the password is encrypted from the proxy's phone on, too.
_PORTAINER_NAME = 'portainer: "https://portainer_portainer:9443"'
_EXAMPLE = """\
# An example to copy: a lab of four phones on their own wifi. `make new-lab NAME=<lab>` asks a few
# questions and writes such a file with your answers and secrets."""
_NEW = """\
# The lab {name}. Its secrets are encrypted with the lab's own passphrase, which is in no file.
# cloudlet asks for it; a script sets PULUMI_CONFIG_PASSPHRASE."""
_SECRETS = """\
  # The secrets are missing here. `make preview STACK=<lab>` names them; set each one as in
  #   pulumi config set --stack <lab> --secret wifiPassword
  #   pulumi config set --stack <lab> --secret --path secrets.POSTGRES_PASSWORD
"""


@dataclass(frozen=True, kw_only=True)
class Answers:
    """The settings that every lab's config file needs.

    ``address`` is the first phone's address; the others get the next ones. ``gateway`` is the
    router's address: with it, phones have fixed addresses; without it, DHCP gives them.
    """

    phones: int = 4
    address: str = "192.168.8.11"
    gateway: str = "192.168.8.1"
    ssid: str = "cloudlet"
    forget: tuple[str, ...] = ()
    user: str = "cloudlet"
    key_file: str = "~/.ssh/id_ed25519"
    shop: str = "cloudlet"
    alerts: str = ""
    # `new-lab` does not ask for these.
    has_maintained_tags: bool = False
    has_portainer: bool = True
    routing: str = "mesh"

    @property
    def managers(self) -> int:
        return _MANAGERS if self.phones >= _MANAGERS else 1

    @property
    def has_copies(self) -> bool:
        return self.phones > 1

    @property
    def floating_address(self) -> str:
        """A suggested virtual IP that three managers share; below the phones' IPs if possible."""
        first, last = addresses(self)[0], addresses(self)[-1]
        is_free = first.packed[-1] > 1 and str(first - 1) != self.gateway
        return str(first - 1 if is_free else last + 1) if self.phones >= _MANAGERS else ""


# The question and an example for each field of the answers.
QUESTIONS = {
    "phones": ("How many phones?", "4"),
    "address": ("Address of the first phone? The others get the next addresses.", "192.168.8.11"),
    "gateway": (
        "The router's address? With `none`, the router's DHCP gives the phones their addresses.",
        "192.168.8.1",
    ),
    "ssid": ("Name of the wifi?", "cloudlet"),
    "forget": (
        "Wifi networks that the phones must forget? Separate them with commas.",
        "ut-public",
    ),
    "user": ("User on the phones?", "cloudlet"),
    "key_file": ("Your SSH key?", "~/.ssh/id_ed25519"),
    "shop": (
        "Which coffee shop: cloudlet (your computer builds it, with buildx or buildah), original "
        "(32-bit ARM only, loses items), or none?",
        "cloudlet, original or none",
    ),
    "alerts": (
        "Where should the lab send alerts: ntfy (an app for your own phone), other (email or a "
        "webhook), or none?",
        "ntfy, other or none",
    ),
}
EXAMPLE = Answers(forget=("ut-public",))


def text(answers: Answers, name: str = "") -> str:
    """Returns the lab config, without secrets. Without a ``name``, returns the example file. Raises
    OperationError if the phones' addresses are invalid."""
    lines = ["# yaml-language-server: $schema=docs/Pulumi.schema.json"]
    lines += [_NEW.format(name=name) if name else _EXAMPLE, "config:", "  cloudlet:phones:"]
    for number, address in enumerate(addresses(answers), 1):
        entry = f"address: {address}, role: {'manager' if number <= answers.managers else 'worker'}"
        if number == answers.phones and answers.shop != NO_SHOP:
            lines.append("    # The database's volume stays on the phone with this label.")
            entry += ', labels: {storage: "true"}'
        lines.append(f"    phone-{number}: {{{entry}}}")
    login = f"user: {_quoted(answers.user)}, privateKeyFile: {_quoted(answers.key_file)}"
    wifi = f"ssid: {_quoted(answers.ssid)}"
    if answers.forget:
        wifi += f", forget: [{', '.join(map(_quoted, answers.forget))}]"
    if answers.gateway:
        lines_of_wifi = [
            "  # static: each phone keeps its address; gateway is the router's address."
        ]
        wifi += f", static: {{gateway: {_quoted(answers.gateway)}}}"
    else:
        lines_of_wifi = ["  # The router must reserve each phone's address."]
    lines += [
        "  # allowPasswords: the phones' password logs in over the USB cable only, not by wifi.",
        f"  cloudlet:ssh: {{{login}, allowPasswords: cable}}",
        *lines_of_wifi,
        f"  cloudlet:wifi: {{{wifi}}}",
    ]
    lines += _stacks(answers)
    if answers.has_portainer and name:
        lines += [
            "  # HTTPS hostnames. Portainer has no other open port.",
            "  cloudlet:names:",
            f"    {_PORTAINER_NAME}",
        ]
    elif answers.has_portainer:
        # A hostname needs the secret `authority`, which `pulumi config set` cannot generate.
        lines += [
            "  # Portainer has no open port; `make forward` reaches it. For an HTTPS hostname,",
            "  # write this, and run `make up`:",
            f"  # cloudlet:names: {{{_PORTAINER_NAME}}}",
        ]
    if answers.has_copies:
        lines += [
            "  # Phones back up each volume to other phones. `false` switches that off.",
            "  # cloudlet:backup: {every: 6h, keep: 14}",
        ]
    if answers.floating_address:
        lines += [
            "  # The managers share this address, so that the ingress phone may die. Before you",
            "  # use it, make sure that the router gives it to no other machine.",
            f"  # cloudlet:floatingAddress: {answers.floating_address}",
        ]
    lines += [
        "  # With a registry on a phone, stacks may have build:, and the lab downloads each image",
        "  # of Docker Hub once for all phones.",
        f"  {'' if answers.shop == 'cloudlet' else '# '}cloudlet:registry: {{phone: phone-1}}",
        "  # mesh: published ports are open on every phone. Kernels without ip_vs need host: then",
        "  # they are open on the first manager only.",
        f"  cloudlet:routing: {answers.routing}",
    ]
    return "\n".join(lines) + "\n" + ("" if name else _SECRETS)


def _stacks(answers: Answers) -> list[str]:
    lines: list[str] = []
    if answers.has_portainer or answers.alerts:
        lines.append("  cloudlet:stacks:")
    if answers.alerts:
        lines += [
            "    # It sends alerts to the secret ALERTS_TO.",
            "    monitoring: {file: stacks/monitoring.yml}",
        ]
    if answers.has_portainer:
        lines.append(f"    {_PORTAINER}")
    else:
        lines += [
            "  # For Portainer, a web page for Docker, write this line under cloudlet:stacks:",
            f"  #   {_PORTAINER}",
            "  # and this one under cloudlet:names:",
            f"  #   {_PORTAINER_NAME}",
        ]
    if answers.shop != NO_SHOP:
        tags = f", variables: {_MAINTAINED_TAGS}" if answers.has_maintained_tags else ""
        lines += [
            f"    # The original shop is {SHOPS['original']}. cloudlet's shop is "
            f"{SHOPS['cloudlet']},",
            "    # and needs the registry.",
            f"    go_coffee: {{file: {SHOPS[answers.shop]}{tags}}}",
        ]
    return lines


def addresses(answers: Answers) -> list[IPv4Address]:
    """Returns the phones' consecutive addresses. Raises OperationError if the number of phones or
    the first address is invalid."""
    if answers.phones < 1:
        raise OperationError(f"a lab needs at least one phone, not {answers.phones}")
    try:
        first = IPv4Address(answers.address)
        return [first + number for number in range(answers.phones)]
    except ValueError:
        which = "phone" if answers.phones == 1 else f"first of {answers.phones} phones"
        raise OperationError(
            f"{answers.address!r} cannot be the address of the {which}; write one like 192.168.8.11"
        ) from None


def _quoted(value: str) -> str:
    plain = re.fullmatch(r"[\w~/][\w./~-]*", value) and yaml.safe_load(value) == value
    return value if plain else json.dumps(value, ensure_ascii=False)


if __name__ == "__main__":
    FILE.write_text(text(EXAMPLE), encoding="utf-8")
