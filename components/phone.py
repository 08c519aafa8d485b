"""The component ``Phone``, which prepares one phone as a Docker host for the swarm."""

import threading
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any, Unpack, cast, overload

import pulumi
from pulumi_command import remote

from .base.arguments import check_one_form
from .compose import StackSpec
from .dynamic import interruption, program_state
from .phones import programs, wifi
from .phones.admitted import Admitted
from .phones.commands import PhoneCommands
from .phones.condition import Condition
from .phones.contact import Contact
from .phones.docker_config import DockerConfig
from .phones.facts import Facts
from .phones.graphical_interface import GraphicalInterface
from .phones.keywords import PhoneKeywords, read_keywords
from .phones.login import stored_key_file
from .phones.open_ports import FirewallPorts, OpenPorts
from .phones.phone_args import PhoneArgs
from .phones.phones_only import PhonesOnly
from .phones.scheduler import Scheduler
from .phones.step import Step
from .phones.wifi import Wifi, WifiJoined
from .placement import host_network
from .placement.constraints import Node
from .project.own_program import Form, record_form
from .pulumi_compat import begin_program, is_mocked, pass_on_aliases
from .remote import shell

__all__ = ["FirewallPorts", "Phone", "PhoneArgs", "Wifi"]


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
        if interruption.owns_process() and threading.current_thread() is threading.main_thread():
            interruption.end_quietly()
        args = args or read_keywords(name, cast("PhoneKeywords", keywords))
        super().__init__("cloudlet:index:Phone", name, None, opts)
        pass_on_aliases(self)
        self.name = name
        self.args = args
        self._steps: dict[str, str] = {}

        host = stored_key_file.keep(args.host)
        self.contact = contact = Contact(
            f"{name}-contact",
            host=host,
            password=pulumi.Output.secret(args.password),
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
            keys=args.daemon_keys,
            found=contact.found["daemon_json"],
            opts=pulumi.ResourceOptions(parent=self, depends_on=[preflight]),
        )
        # Docker starts meanwhile. The other steps wait for the wifi, because the switch may cut
        # their connection.
        online = config if args.wifi is None else self._wifi(args.wifi, config)
        engine = self._command("engine", [args.host.user], after=online)
        endpoint = [args.host.name, args.address, str(args.data_path_port)]
        network = self._command("network", endpoint, after=online)
        self._phones_only: PhonesOnly | None = None
        self._closes_ports_first = program_state.is_first_up()
        installed = self._install_programs(after=pulumi.Output.from_input(self._turn_after(engine)))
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
        self._runs_docker = [engine, network]
        self._set_up = [engine, network, installed]
        Condition(
            f"{name}-condition",
            args,
            phone=self.host,
            steps=self._steps,
            programs=programs.settings(args),
            opts=pulumi.ResourceOptions(parent=self, depends_on=[network, installed, facts]),
        )
        self.facts = facts.facts
        self.address = pulumi.Output.from_input(args.address)
        self.register_outputs(
            {"address": self.address, "facts": self.facts, "routing": args.routing}
        )

    def admit_only(self, admitted: Admitted) -> pulumi.Resource:
        """Closes the ports of Swarm and the registry to everybody else. The swarm calls this.

        Returns the resource after which the phone may initialize a swarm. In a first `up`, the
        phone's other steps fill the three seconds that a new swarm waits for its certificates.
        """
        after = self._runs_docker if self._closes_ports_first else self._set_up
        self._phones_only = PhonesOnly(
            f"{self.name}-phones-only",
            phone=self.host,
            address=self.args.address,
            admitted=admitted,
            opts=pulumi.ResourceOptions(parent=self, depends_on=after),
        )
        return self._phones_only if self._closes_ports_first else self

    def serve(self, stacks: Collection[StackSpec], node: Node, proxied: Collection[int]) -> None:
        """Opens the ports and installs the scheduler that the stacks need. ``proxied`` has further
        ports for the HTTPS proxy. The swarm calls this."""
        opts = pulumi.ResourceOptions(parent=self, depends_on=self._set_up)
        given = self.args.open_ports
        ports = replace(
            given,
            ports=(*given.ports, *host_network.open_ports(stacks, node)),
            proxied=tuple(sorted({*given.proxied, *proxied})),
        )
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

    async def _turn_after(self, engine: pulumi.Resource) -> pulumi.Resource:
        """Returns ``engine`` when the programs may be installed. That step and ``PhonesOnly`` take
        turns, because each makes the init system read all services anew. This wait is no
        dependency, as later runs have the opposite one."""
        if self._phones_only is None:
            # The phone has no swarm so far.
            self._closes_ports_first = False
        elif self._closes_ports_first:
            await self._phones_only.id.future()
        return engine

    def _install_programs(self, *, after: pulumi.Input[pulumi.Resource]) -> Step:
        script = programs.script(self.args)
        self._steps["programs"] = script.digest()
        opts = pulumi.ResourceOptions(parent=self, depends_on=[after])
        return Step(f"{self.name}-programs", phone=self.host, script=script, opts=opts)
