"""The component ``Phone``, which prepares one phone as a Docker host for the swarm."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from functools import partial
from ipaddress import IPv4Address
from typing import Any, Unpack, overload

import pulumi
from pulumi_command import remote

from .compose import StackSpec
from .config.model import Cleanup, Routing
from .images.registry_place import RegistryPlace
from .phones import battery, stored_key_file, wifi
from .phones.admission import Admission
from .phones.commands import PhoneCommands
from .phones.condition import Condition, ConditionArgs
from .phones.contact import Contact
from .phones.docker_config import DockerConfig
from .phones.facts import Facts
from .phones.graphical_interface import GraphicalInterface
from .phones.keywords import PhoneKeywords, read_keywords
from .phones.open_ports import FirewallPorts, OpenPorts
from .phones.phones_only import Admitted, PhonesOnly
from .phones.programs import Programs
from .phones.scheduler import Scheduler
from .phones.step import Step
from .phones.wifi import Wifi, WifiJoined
from .placement import host_network
from .placement.constraints import Node
from .project import ranges
from .project.arguments import check_choice, check_one_form, check_plain, check_range, check_type
from .project.own_program import Form, record_form
from .pulumi_compat import begin_program, is_mocked, pass_on_aliases
from .remote import shell
from .remote.ssh import Host

__all__ = ["FirewallPorts", "Phone", "PhoneArgs", "Wifi"]


@dataclass(frozen=True, kw_only=True)
class PhoneArgs:
    """The arguments of :class:`Phone`.

    The fields ``exchange_names`` and ``watchdog``, and draining the node, are off by default
    (unlike in a lab config): they need the key ``network-diagnostic-port`` in ``docker_config``.

    Raises:
        ValueError: a choice is unknown, a number is out of range, or a type is wrong.
    """

    host: Host
    """How your computer logs in to the phone."""
    address: pulumi.Input[str]
    """The IPv4 address at which the other phones reach this one."""
    password: pulumi.Input[str]
    """The user's password for the first login (secret). Empty if the SSH key is already installed,
    and sudo or doas needs no password."""
    docker_config: Mapping[str, Any]
    """Keys that are merged into the phone's ``daemon.json``."""
    routing: Routing
    """With ``mesh``, the preflight check also requires the kernel module ip_vs."""
    data_path_port: int = 4789
    """The swarm's UDP port for overlay networks, which the firewall lets in."""
    wifi: Wifi | None = None
    """The wifi that the phone joins. ``None`` leaves its network as it is, as for a cable."""
    cleanup: tuple[Cleanup, ...] = ()
    """What `cloudlet down` also removes: unused ``images``, and the ``volumes`` of stacks. Plain
    `pulumi` deletes volumes only if the variable ``CLOUDLET_CLEANUP`` names the phone."""
    exchange_names: bool = False
    """Whether phones resynchronize Swarm's DNS records as soon as one of them reconnects."""
    watchdog: bool | None = None
    """Whether the phone restarts a Docker engine that cannot rejoin the swarm, reconnects wifi
    after a failed handshake, and reserves memory and disk for SSH and Docker. ``None`` means the
    value of ``exchange_names``."""
    ceiling: int = battery.FULL
    """The percentage at which the battery stops charging, if the kernel can do that."""
    untried_switches: bool = False
    """Whether ``ceiling`` may use charger controls that are untested on real phones."""
    drain_below: int = 0
    """The percentage of charge below which the phone is drained; 0 means never."""
    drain_above: int = battery.HOTTEST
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
    """The registry that ``docker_config`` names. No stack may publish its ports."""

    def __post_init__(self) -> None:
        check_plain("PhoneArgs", vars(self), "address", "password", "private_key")
        check_type("PhoneArgs.host", self.host, Host)
        check_plain("PhoneArgs.host", vars(self.host), "host")
        if self.wifi is not None:
            check_type("PhoneArgs.wifi", self.wifi, Wifi)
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
    def programs(self) -> Programs:
        """The fields that choose and configure the programs that stay on the phone."""
        return Programs(**{field.name: getattr(self, field.name) for field in fields(Programs)})


class Phone(pulumi.ComponentResource):
    """One phone with SSH access, wifi and Docker set up, and the facts about its hardware.

    Resources that depend on this component start when the phone is ready for the swarm.
    """

    host: pulumi.Output[dict[str, Any]]
    """The phone's SSH settings for providers: the fields of :class:`Host`, with the host key."""
    address: pulumi.Output[str]
    """The address at which the other phones reach this one."""
    facts: pulumi.Output[dict[str, str]]
    """Model, architecture, memory and so on: see :class:`phones.facts.Facts`."""
    args: PhoneArgs
    """The arguments, with their defaults."""

    @overload
    def __init__(
        self,
        name: str,
        *,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Unpack[PhoneKeywords],
    ) -> None: ...
    @overload
    def __init__(
        self, name: str, args: PhoneArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None: ...
    def __init__(
        self,
        name: str,
        args: PhoneArgs | None = None,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Any,
    ) -> None:
        begin_program()
        record_form(Form.OWN_PROGRAM, on_disk=not is_mocked())
        check_one_form(args, PhoneArgs, keywords)
        args = args or PhoneArgs(**read_keywords(name, keywords))
        super().__init__("cloudlet:index:Phone", name, None, opts)
        pass_on_aliases(self)
        self.name = name
        self.args = args
        self._steps: dict[str, str] = {}

        host = stored_key_file.keep(args.host)
        self.contact = contact = Contact(
            f"{name}-contact",
            host=host,
            password=args.password,
            cleanup=args.cleanup,
            admission=args.admission,
            opts=pulumi.ResourceOptions(
                parent=self, depends_on=[*args.after], additional_secret_outputs=["password"]
            ),
        )
        self._commands = PhoneCommands(host, host_key=contact.known_key)
        self.host = self._commands.host

        # Before Docker starts, because Docker's own errors about a missing kernel feature are hard
        # to read.
        preflight = self._command("preflight", [args.routing], after=contact)
        config = DockerConfig(
            f"{name}-docker-config",
            phone=self.host,
            keys=dict(args.docker_config),
            found=contact.found["daemon_json"],
            opts=pulumi.ResourceOptions(parent=self, depends_on=[preflight]),
        )
        # Docker starts meanwhile. The other steps wait for the wifi, because the switch may cut
        # their connection.
        online = config if args.wifi is None else self._wifi(args.wifi, config)
        engine = self._command("engine", [args.host.user], after=online)
        endpoint = [args.host.name, args.address, str(args.data_path_port)]
        network = self._command("network", endpoint, after=online)
        programs = self._install(args.programs, after=engine)
        facts = Facts(
            f"{name}-facts",
            phone=self.host,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[engine]),
        )
        if not args.graphical_interface:
            # After the engine, because a phone that cannot get Docker may need its screen.
            GraphicalInterface(
                f"{name}-graphical-interface",
                phone=self.host,
                address=args.address,
                opts=pulumi.ResourceOptions(parent=self, depends_on=[engine]),
            )
        self._set_up = [engine, network, programs]
        self._condition([network, programs, facts])
        self.facts = facts.facts
        self.address = pulumi.Output.from_input(args.address)
        self.register_outputs(
            {"address": self.address, "facts": self.facts, "routing": args.routing}
        )

    def admit_only(self, admitted: Admitted) -> None:
        """Closes the ports of Swarm and the registry to everybody else. The swarm calls this."""
        PhonesOnly(
            f"{self.name}-phones-only",
            phone=self.host,
            address=self.args.address,
            admitted=admitted,
            opts=pulumi.ResourceOptions(parent=self, depends_on=self._set_up),
        )

    def serve(self, stacks: Collection[StackSpec], node: Node) -> None:
        """Opens the ports and installs the scheduler that the stacks need. The swarm calls this."""
        opts = pulumi.ResourceOptions(parent=self, depends_on=self._set_up)
        given = self.args.open_ports
        ports = replace(given, ports=(*given.ports, *host_network.open_ports(stacks, node)))
        if ports.ports or ports.proxied:
            name = f"{self.name}-open-ports"
            OpenPorts(name, phone=self.host, address=self.args.address, wanted=ports, opts=opts)
        zones = {
            service.schedule.zone
            for spec in stacks
            for service in spec.services.values()
            if service.schedule
        }
        if zones and node.role == "manager":
            Scheduler(f"{self.name}-scheduler", phone=self.host, zones=sorted(zones), opts=opts)

    def _wifi(self, wanted: Wifi, after: pulumi.Resource) -> WifiJoined:
        switch = self._command(
            "wifi",
            wifi.join_arguments(wanted.to_inputs()),
            script=wifi.command_script(),
            stdin=pulumi.Output.secret(pulumi.Output.concat(wanted.password, "\n")),
            after=after,
        )
        return WifiJoined(
            f"{self.name}-wifi-joined",
            phone=self.host,
            wifi=wanted,
            ordered=switch.stdout,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[switch]),
        )

    def _condition(self, steps: list[pulumi.Resource]) -> Condition:
        args = self.args
        return Condition(
            f"{self.name}-condition",
            ConditionArgs(
                phone=self.host,
                address=args.address,
                data_path_port=args.data_path_port,
                daemon=args.docker_config,
                password=args.password,
                wifi=args.wifi,
                steps=self._steps,
                admission=args.admission,
                programs=args.programs.settings(),
            ),
            pulumi.ResourceOptions(parent=self, depends_on=steps),
        )

    def _command(
        self,
        step: str,
        arguments: Sequence[pulumi.Input[str]],
        *,
        after: pulumi.Resource,
        script: str | None = None,
        stdin: pulumi.Input[str] | None = None,
    ) -> remote.Command:
        script = script or shell.script(f"{step}.sh")
        self._steps[step] = shell.digest(script)
        return self._commands.run(
            f"{self.name}-{step}",
            step=step,
            script=script,
            arguments=arguments,
            stdin=stdin,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[after]),
        )

    def _install(self, programs: Programs, *, after: pulumi.Resource) -> Step:
        script = programs.script()
        self._steps["programs"] = script.digest()
        opts = pulumi.ResourceOptions(parent=self, depends_on=[after])
        step = Step(f"{self.name}-programs", phone=self.host, script=script, opts=opts)
        step.stdout.apply(partial(programs.warn_of_battery, self.name))
        return step
