"""Prepares one phone as a Docker host for the swarm."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import pulumi
from pulumi_command import remote

from .dynamic.hooks import in_thread
from .phones import battery, wifi
from .phones.admission import Admission
from .phones.condition import Condition, ConditionArgs
from .phones.contact import Contact
from .phones.docker_config import DockerConfig
from .phones.facts import Facts
from .phones.step import Script, Step
from .phones.wifi import Wifi, WifiJoined
from .remote import shell
from .remote.ssh import Host, read_banner


@dataclass(frozen=True, kw_only=True)
class PhoneArgs:
    """``private_key`` is the text of the key at ``host.key_file`` (secret), or ``None`` in a
    preview on a computer without the key. With ``key_in_agent``, it is ``None``, too, because
    ssh-agent has the key. ``admission`` says who else may log in. Nothing changes on the phone
    before ``after`` is done.

    ``password`` (secret, may be empty) is for first contact. ``docker_config`` has keys for
    ``daemon.json``; ``data_path_port`` is the swarm's port for overlay networks; ``cleanup`` names
    what a destroy also removes: images, volumes. With ``exchange_names``, which needs Docker's
    diagnostic port in ``docker_config``, phones find services sooner after one was off the wifi.
    ``ceiling`` is the percentage at which the battery stops charging, if the kernel can do that.
    ``untried_switches`` also allows chargers' switches that nobody has tried on a real phone.
    The phones drain one whose charge is below ``drain_below`` percent, or whose battery is hotter
    than ``drain_above`` °C. The ``watchdog``, by default on with ``exchange_names``, restarts a
    Docker that cannot return to the swarm, and retries a wifi whose handshake broke. Draining and
    the watchdog need the port, too.
    """

    host: Host
    address: str
    password: pulumi.Input[str]
    private_key: pulumi.Input[str] | None
    docker_config: Mapping[str, Any]
    routing: str
    data_path_port: int = 4789
    wifi: Wifi | None = None
    cleanup: tuple[str, ...] = ()
    exchange_names: bool = False
    watchdog: bool | None = None
    ceiling: int = battery.FULL
    untried_switches: bool = False
    drain_below: int = 0
    drain_above: int = battery.HOTTEST
    key_in_agent: bool = False
    admission: Admission = field(default_factory=Admission)
    after: tuple[pulumi.Resource, ...] = ()


class Phone(pulumi.ComponentResource):
    """Access, wifi, Docker and facts of one phone.

    Resources that depend on this component start when the phone is ready for the swarm.
    """

    host: pulumi.Output[dict[str, Any]]
    """The properties of :class:`Host`, host key included: how our providers reach the phone."""
    address: pulumi.Output[str]
    facts: pulumi.Output[dict[str, str]]

    def __init__(
        self, name: str, args: PhoneArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("cloudlet:index:Phone", name, None, opts)
        self.name = name
        self._args = args
        self._steps: dict[str, str] = {}

        contact = Contact(
            f"{name}-contact",
            host=args.host,
            password=args.password,
            cleanup=args.cleanup,
            admission=args.admission,
            opts=pulumi.ResourceOptions(
                parent=self, depends_on=[*args.after], additional_secret_outputs=["password"]
            ),
        )
        self._host_key = contact.host_key
        self.host = contact.host_key.apply(lambda key: args.host.with_host_key(key).to_inputs())

        # Before Docker starts, because Docker's own errors about a missing kernel feature are hard
        # to read.
        preflight = self._preflight(after=contact)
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
        engine = self._step("engine", [args.host.user], after=online)
        place = [args.host.name, args.address, str(args.data_path_port)]
        network = self._step("network", place, after=online)
        programs = self._step(
            "programs",
            [str(args.ceiling), str(args.drain_below), str(args.drain_above)],
            after=engine,
            programs=_programs(args),
            variables={"UNTRIED_SWITCHES": "yes" if args.untried_switches else ""},
        )
        facts = Facts(
            f"{name}-facts",
            phone=self.host,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[engine]),
        )
        self._condition([network, programs, facts])
        self.facts = facts.facts
        programs.stdout.apply(self._warn_of_battery)
        self.address = pulumi.Output.from_input(args.address)
        self.register_outputs({"address": self.address, "facts": self.facts})

    def _warn_of_battery(self, printed: str | None) -> None:
        if battery.CHARGES_IN_FULL in (printed or ""):
            pulumi.warn(battery.warning(self.name))
        elif battery.HAS_UNTRIED_SWITCH in (printed or ""):
            pulumi.warn(battery.untried_warning(self.name, used=self._args.untried_switches))

    def _wifi(self, wanted: Wifi, after: pulumi.Resource) -> WifiJoined:
        self._steps["wifi"] = wifi.script_digest()
        return WifiJoined(
            f"{self.name}-wifi-joined",
            phone=self.host,
            wifi=wanted,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[after]),
        )

    def _condition(self, steps: list[pulumi.Resource]) -> Condition:
        args = self._args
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
                programs={
                    "engine.exchangeNames": args.exchange_names,
                    "engine.watchdog": args.watchdog,
                    "battery.ceiling": args.ceiling,
                    "battery.drainBelow": args.drain_below,
                    "battery.drainAbove": args.drain_above,
                    # Older states lack this key, and their plan must not name it as a change.
                    **({"battery.untriedSwitches": True} if args.untried_switches else {}),
                },
            ),
            pulumi.ResourceOptions(parent=self, depends_on=steps),
        )

    def _step(
        self, noun: str, arguments: list[str], *, after: pulumi.Resource, **more: Any
    ) -> Step:
        script = Script(name=f"{noun}.sh", arguments=arguments, **more)
        self._steps[noun] = script.digest()
        opts = pulumi.ResourceOptions(parent=self, depends_on=[after])
        return Step(f"{self.name}-{noun}", phone=self.host, script=script, opts=opts)

    def _preflight(self, *, after: pulumi.Resource) -> remote.Command:
        """A command, whose script is in the state twice. Only this one is short enough for that."""
        args, script = self._args, shell.script("preflight.sh")
        self._steps["preflight"] = shell.digest(script)
        # The official command plugin waits forever for a phone that accepts a connection and then
        # says nothing. So this hook checks first that the phone answers.
        answers = pulumi.ResourceHook(f"{self.name}-answers", self._check_answers)
        has_key = args.key_in_agent or args.private_key
        return remote.Command(
            f"{self.name}-preflight",
            connection=remote.ConnectionArgs(
                host=args.host.host,
                port=args.host.port,
                user=args.host.user,
                # Without a key, the plugin asks ssh-agent.
                private_key=None if args.key_in_agent else args.private_key or "",
                host_key=self._host_key,
                # If many connections start at once, sshd drops some; fewer than three tries are not
                # enough.
                dial_error_limit=4,
                per_dial_timeout=10,
            ),
            create=shell.command(args.routing, root=True),
            stdin=script,
            add_previous_output_in_env=False,
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=[after],
                hooks=pulumi.ResourceHookBinding(before_create=[answers], before_update=[answers]),
                # A preview without the key must not plan to remove the key.
                ignore_changes=None if has_key else ["connection.privateKey"],
            ),
        )

    async def _check_answers(self, _args: pulumi.ResourceHookArgs) -> None:
        await in_thread(read_banner, self._args.host)


def _programs(args: PhoneArgs) -> list[str]:
    switches = {
        "exchange_names": args.exchange_names,
        "watchdog": args.exchange_names if args.watchdog is None else args.watchdog,
        "limit_charging": args.ceiling < battery.FULL,
        "drain_phones": battery.drains(args.drain_below, args.drain_above),
    }
    return [name for name, on in switches.items() if on]
