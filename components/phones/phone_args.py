"""The settings of a phone, for a lab's file and for both forms of ``Phone`` in a program."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from typing import Any

import pulumi

from components.base import ranges
from components.base.arguments import check_choice, check_plain, check_range, check_type
from components.config.fields import LogSize
from components.config.keywords import check_setting
from components.config.model import Battery, Cleanup, Routing, WrittenEngine
from components.images.registry_place import RegistryPlace
from components.remote.ssh import Host

from . import battery, daemon_json
from .admission import Admission
from .open_ports import FirewallPorts
from .wifi import Wifi


@dataclass(frozen=True, kw_only=True)
class PhoneArgs:
    """The arguments of :class:`Phone`, with the defaults of a lab's file.

    Raises:
        ValueError: a choice is unknown, a number is out of range, or a type is wrong.
    """

    host: Host
    """How your computer logs in to the phone."""
    address: pulumi.Input[str]
    """The IPv4 address at which the other phones reach this one."""
    password: pulumi.Input[str] = ""
    """The user's password for the first login (secret). Empty if the SSH key is already installed,
    and sudo or doas needs no password."""
    registry_mirror: str | None = WrittenEngine().registry_mirror
    """The URL of a mirror of Docker Hub."""
    log_max_size: str = WrittenEngine().log_max_size
    """The largest size of a container's log file, in Docker's spelling."""
    log_max_files: int = WrittenEngine().log_max_files
    """How many log files a container keeps."""
    docker_config: Mapping[str, Any] = frozendict()
    """Keys for ``daemon.json``. They replace cloudlet's own, such as the limits of logs. With
    ``log-opts`` alone, the phone keeps its log driver; the keyword of this name sets ``local``."""
    routing: Routing = "mesh"
    """With ``mesh``, the preflight check also requires the kernel module ip_vs."""
    data_path_port: int = 4789
    """The swarm's UDP port for overlay networks, which the firewall lets in."""
    wifi: Wifi | None = None
    """The wifi that the phone joins. ``None`` leaves its network as it is, as for a cable."""
    cleanup: tuple[Cleanup, ...] = ()
    """What `cloudlet down` also removes: unused ``images``, and the ``volumes`` of stacks. Plain
    `pulumi` deletes volumes only if the variable ``CLOUDLET_CLEANUP`` names the phone."""
    exchange_names: bool = WrittenEngine().exchange_names
    """Whether phones resynchronize Swarm's DNS records as soon as one of them reconnects."""
    watchdog: bool | None = WrittenEngine().watchdog
    """Whether the phone restarts a Docker engine that cannot rejoin the swarm, reconnects wifi
    after a failed handshake, and reserves memory and disk for SSH and Docker. ``None`` means the
    value of ``exchange_names``."""
    check_updates: bool = WrittenEngine().check_updates
    """Whether the phone asks its package servers for updates once a day. It installs nothing."""
    ceiling: int = Battery().ceiling
    """The percentage at which the battery stops charging, if the phone has a switch that passes
    its test; 100 means no limit. A value below 25 counts as 25."""
    untried_switches: bool = Battery().untried_switches
    """Ignored: each phone tests its switch."""
    drain_below: int = Battery().drain_below
    """The percentage of charge below which the phone is drained; 0 means never."""
    drain_above: int = Battery().drain_above
    """The battery's temperature in °C above which the phone is drained; 100 means never."""
    dns_port: int = 0
    """The published port to which the phone redirects DNS queries for port 53; 0 means none."""
    closed_to_tunnels: tuple[str, ...] = ()
    """The IPv4 addresses that no container in the network ``cloudlet-public`` may reach. If there
    are any, the phone's own addresses are blocked, too."""
    key_in_agent: bool = False
    """Ignored: cloudlet uses ssh-agent if the key at ``host.key_file`` has a passphrase."""
    private_key: pulumi.Input[str] | None = None
    """Ignored, so that the key does not get into Pulumi's state."""
    admission: Admission = field(default_factory=Admission)
    """Who else may log in, and where passwords are allowed: by default, over the cable only."""
    after: tuple[pulumi.Resource, ...] = ()
    """Nothing changes on the phone before these resources exist."""
    graphical_interface: bool = True
    """``False`` disables the phone's graphical interface. ``True`` leaves it unchanged."""
    open_ports: FirewallPorts = field(default_factory=FirewallPorts)
    """What the firewall lets in, besides the ports of services with ``network_mode: host``."""
    registry: RegistryPlace | None = None
    """The registry from which the phone pulls built images. No stack may publish its ports."""

    def __post_init__(self) -> None:
        check_plain("PhoneArgs", vars(self), "address", "password", "private_key")
        check_type("PhoneArgs.host", self.host, Host)
        check_plain("PhoneArgs.host", vars(self.host), "host")
        if self.wifi is not None:
            check_type("PhoneArgs.wifi", self.wifi, Wifi)
        check_setting("PhoneArgs.log_max_size", self.log_max_size, LogSize)
        check_range("PhoneArgs.log_max_files", self.log_max_files, *ranges.LOG_FILES.in_program)
        check_choice("PhoneArgs.routing", self.routing, Routing)
        for choice in self.cleanup:
            check_choice("PhoneArgs.cleanup", choice, Cleanup)
        check_range(
            "PhoneArgs.data_path_port", self.data_path_port, *ranges.DATA_PATH_PORT.in_program
        )
        check_range("PhoneArgs.dns_port", self.dns_port, 0, ranges.PORT.in_program.highest)
        for address in self.closed_to_tunnels:
            IPv4Address(address)
        check_range("PhoneArgs.ceiling", self.ceiling, *ranges.CEILING.in_program)
        check_range("PhoneArgs.drain_below", self.drain_below, *ranges.DRAIN_BELOW.in_program)
        check_range("PhoneArgs.drain_above", self.drain_above, *ranges.DRAIN_ABOVE.in_program)

    @property
    def daemon_keys(self) -> dict[str, Any]:
        """All keys that are merged into the phone's ``daemon.json``."""
        is_drained = battery.drains(self.drain_below, self.drain_above)
        own = daemon_json.wanted(
            registry_mirror=self.registry_mirror,
            log_max_size=self.log_max_size,
            log_max_files=self.log_max_files,
            registry=self.registry,
            diagnostic_port=self.exchange_names or self.watchdog or is_drained,
        )
        if "log-opts" in self.docker_config:
            # They may not suit cloudlet's driver.
            del own["log-driver"]
        elif self.docker_config.get("log-driver", "local") not in daemon_json.LIMITED_DRIVERS:
            del own["log-opts"]
        return {**own, **self.docker_config}
