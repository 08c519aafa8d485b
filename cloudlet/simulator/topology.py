"""Derives a simulated lab's container names, addresses and ports from its name. Does no I/O.

A lab has one subnet 10.213.X.0/24 and one loopback address 127.0.0.X. So several labs can run at
the same time with the same port numbers.
"""

import re
import zlib
from dataclasses import dataclass

from cloudlet.simulator import lab_name
from cloudlet.simulator.errors import LabError
from components.project.localhost import ENTRY_PORTS

# The default number of phones.
PHONES = 4
LABEL = "cloudlet.lab"
PHONE_LABEL = "cloudlet.phone"
KIND_LABEL = "cloudlet.kind"
USER = "cloudlet"
MAX_PHONES = 99
REGISTRY_PORT = 5000
# The lab pushes to the registry at this port of its loopback address.
REGISTRY_PUSH_PORT = 5099

_FIRST_SSH_PORT = 2200
_FIRST_PHONE_HOST = 10
_WELL_KNOWN = {"dev": 1, "test": 2}


@dataclass(frozen=True, kw_only=True)
class SimulatedPhone:
    """One simulated phone. `ports` maps the host's ports, on the lab's own loopback address
    127.0.0.X, to ports of the phone."""

    name: str
    container: str
    volume: str
    address: str
    ports: dict[int, int]

    @property
    def ssh_port(self) -> int:
        return next(outside for outside, inside in self.ports.items() if inside == 22)


@dataclass(frozen=True, kw_only=True)
class SimulatedLab:
    """The names and addresses of a simulated lab. An invalid ``name`` raises LabError."""

    name: str

    def __post_init__(self) -> None:
        if not lab_name.PATTERN.fullmatch(self.name):
            raise LabError(f"lab name {self.name!r}: use {lab_name.RULE}")

    @property
    def index(self) -> int:
        """The X in the lab's subnet 10.213.X.0/24. It is 1 for ``dev``, 2 for ``test``, and a hash
        of the name for any other lab."""
        return _WELL_KNOWN.get(self.name) or 3 + zlib.crc32(self.name.encode()) % 250

    @property
    def network(self) -> str:
        return f"cloudlet-{self.name}"

    @property
    def subnet(self) -> str:
        return f"10.213.{self.index}.0/24"

    @property
    def gateway(self) -> str:
        """This computer's address in the lab's network."""
        return f"10.213.{self.index}.1"

    def behind_new_router(self, address: str) -> str:
        """Returns the address that 10.213.X.N gets when the router is replaced: 10.214.X.N."""
        return f"10.214.{self.index}.{address.rpartition('.')[2]}"

    @property
    def loopback(self) -> str:
        return "127.0.0.1" if self.index == 1 else f"127.0.0.{self.index}"

    @property
    def registry(self) -> str:
        return f"{self.network}-registry"

    @property
    def registry_address(self) -> str:
        return f"10.213.{self.index}.2"

    @property
    def name_server(self) -> str:
        """The name of the DNS container, which exists only in a lab whose egress is blocked."""
        return f"{self.network}-name-server"

    @property
    def name_server_address(self) -> str:
        return f"10.213.{self.index}.3"

    @property
    def computer_address(self) -> str:
        """The wifi address of the container that simulates the user's computer and USB ports."""
        return f"10.213.{self.index}.9"

    @property
    def mirror(self) -> str:
        """The address at which simulated phones reach the lab's image registry."""
        return f"http://{self.registry_address}:{REGISTRY_PORT}"

    @property
    def push_host(self) -> str:
        """The address at which this computer reaches the lab's image registry."""
        return f"{self.loopback}:{REGISTRY_PUSH_PORT}"

    def phone(self, number: int) -> SimulatedPhone:
        if not 1 <= number <= MAX_PHONES:
            raise LabError(f"a lab has 1 to {MAX_PHONES} phones, not {number}")
        container = f"{self.network}-phone-{number}"
        ports = {_FIRST_SSH_PORT + number: 22}
        if number == 1:
            ports |= {port: port for port in ENTRY_PORTS}
        return SimulatedPhone(
            name=f"phone-{number}",
            container=container,
            volume=f"{container}-docker",
            address=f"10.213.{self.index}.{_FIRST_PHONE_HOST + number}",
            ports=ports,
        )

    def phone_named(self, name: str) -> SimulatedPhone:
        match = re.fullmatch(r"phone-([1-9][0-9]?)", name)
        if match is None:
            raise LabError(f"{name!r} is not a phone of the lab; write phone-1, phone-2, ...")
        return self.phone(int(match[1]))

    def phones(self, count: int) -> list[SimulatedPhone]:
        if not 1 <= count <= MAX_PHONES:
            raise LabError(f"a lab has 1 to {MAX_PHONES} phones, not {count}")
        return [self.phone(number) for number in range(1, count + 1)]
