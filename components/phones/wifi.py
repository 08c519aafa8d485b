"""Connects a phone to the lab's wifi, with an automatic rollback if that cuts it off.

Switching networks may break the SSH connection. So the command ``<phone>-wifi`` only starts a
background job on the phone (:func:`command_script`). The phone keeps the new network only if
:class:`WifiJoined` confirms it over a new connection, and otherwise restores its old profile.
"""

from dataclasses import dataclass
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.base.argument_errors import ArgumentValueError
from components.base.arguments import check_plain
from components.base.polling import Deadline, clock
from components.dynamic import Provider
from components.dynamic.props import HostProps
from components.project.program_terms import with_setting_names
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import checked
from components.remote.ssh import LOST, CommandResult, Host, PhoneError, Session

SCRIPT = "wifi.sh"
# The prefixes of the script's response to a switch request.
ALREADY_ON = "already on wifi"
ORDERED = "switching to wifi"
# The script's response if no switch is in progress, or if its result is void: the phone rebooted
# during the switch, or had to end an older one first.
NONE = "none"
# Longer than wifi_switch.sh needs to try the new network twice, find a route, wait for
# confirmation, and return to the old network at the first try.
SWITCH_TIMEOUT_SECONDS = 235.0
MAX_SWITCH_ATTEMPTS = 3
MAX_SSID_BYTES = 32
# The script blocks for about 4 s before it reports a switch in progress. A connection that is open
# during the switch may hang although a new one would work. So the first timeout is short, and it
# doubles for a slow phone.
QUERY_TIMEOUT_SECONDS = 8.0
MAX_QUERY_TIMEOUT_SECONDS = 60.0
RETRY_PAUSE_SECONDS = 0.3
# A switch takes at least this long. A login before its end could not confirm it.
HEAD_START_SECONDS = 0.9


@dataclass(frozen=True, kw_only=True)
class Static:
    """A static IPv4 configuration. ``dns`` has the name servers' addresses."""

    address: str
    prefix: int
    gateway: str
    dns: tuple[str, ...]

    def __str__(self) -> str:
        return f"{self.address}/{self.prefix} {self.gateway} {','.join(self.dns)}"


class WifiSettings(TypedDict):
    """A :class:`Wifi` in Pulumi's state, without its password. ``static`` is empty for DHCP."""

    ssid: str
    forget: list[str]
    static: str


class _Props(WifiSettings):
    """The inputs of ``WifiJoined``. ``ordered`` is the output of the wifi switch command."""

    phone: HostProps
    password: str
    ordered: str


@dataclass(frozen=True, kw_only=True)
class Wifi:
    """The network that a phone joins, now and after each boot.

    Raises:
        ValueError: ``ssid`` is not a valid SSID, or is also in ``forget``.
    """

    ssid: str
    """The network's name, 1 to 32 bytes."""
    password: pulumi.Input[str]
    """The WPA password (secret)."""
    forget: tuple[str, ...] = ()
    """Networks that the phone must not join again."""
    static: Static | None = None
    """The phone's fixed address. With ``None``, DHCP gives one."""

    def __post_init__(self) -> None:
        check_plain("Wifi", vars(self), "password")
        check_plain("Wifi.static", vars(self.static) if self.static else {})
        if not 0 < len(self.ssid.encode()) <= MAX_SSID_BYTES:
            raise ArgumentValueError(
                f"Wifi.ssid is {self.ssid!r}; write 1 to {MAX_SSID_BYTES} bytes"
            )
        if isinstance(self.forget, str) or self.ssid in self.forget:
            raise ArgumentValueError(
                f"Wifi.forget is {self.forget!r}; write a tuple of other networks"
            )

    def to_inputs(self) -> WifiSettings:
        static = str(self.static) if self.static else ""
        return {"ssid": self.ssid, "forget": list(self.forget), "static": static}


class WifiProvider(Provider):
    """Confirms the wifi switch that the command ``<phone>-wifi`` has started."""

    # `ordered` differs for each switch, so every switch gets its confirmation.
    updates = ("ssid", "forget", "static", "password", "ordered")

    def create(self, props: _Props) -> CreateResult:
        host = Host.from_inputs(props["phone"])
        _confirm(host, props, props["password"], props["ordered"])
        return CreateResult(host.name, dict(props))

    def update(self, _id: str, _olds: object, _news: _Props) -> UpdateResult:
        return UpdateResult(self.create(_news).outs)


class WifiJoined(Resource, module="cloudlet", name="WifiJoined"):
    """Waits until the phone has joined the new wifi, and tells it to keep that network. If the
    phone has already rolled back to its old network, this requests the switch again.

    Destroying the resource leaves the phone on the wifi, so that it stays reachable.
    """

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        wifi: Wifi,
        ordered: pulumi.Input[str],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "phone": phone,
            "ordered": ordered,
            "password": pulumi.Output.secret(wifi.password),
            **wifi.to_inputs(),
        }
        opts = pulumi.ResourceOptions.merge(
            opts, pulumi.ResourceOptions(additional_secret_outputs=["password"])
        )
        super().__init__(WifiProvider(), name, inputs, opts)


def join_arguments(settings: WifiSettings) -> list[str]:
    """Returns the arguments that make the script ``wifi.sh`` start switching the wifi network."""
    return ["join", settings["ssid"], settings["static"], *settings["forget"]]


def command_script() -> str:
    """Returns the script ``wifi.sh``, with a first line that reads the password from stdin."""
    return "IFS= read -r WIFI_PASSWORD\n" + _join_script()


def switch(host: Host, settings: WifiSettings, password: str) -> None:
    """Works like :func:`join`, but first requests the wifi switch on a pooled SSH connection."""
    with connect(host) as session:
        result = _request_switch(session, settings, password)
    # If the switch broke the connection, `join` polls for its result.
    _confirm(host, settings, password, "" if result.status == LOST else checked(session, result))


def _confirm(host: Host, settings: WifiSettings, password: str, answer: str) -> None:
    if not answer.startswith(ALREADY_ON):
        _give_head_start(answer)
        join(host, settings, password)


def join(host: Host, settings: WifiSettings, password: str) -> None:
    """Connects the phone to the wifi of ``settings``, unless it is connected already.

    Waits for a switch in progress, or requests one.

    Raises:
        PhoneError: the switch failed; the phone is on its old network.
    """
    ssid, query, switches = settings["ssid"], "watch", 0
    timeout, last_error = QUERY_TIMEOUT_SECONDS, None
    deadline = Deadline(SWITCH_TIMEOUT_SECONDS)
    while not deadline.expired:
        attempt = Deadline(timeout)
        try:
            with connect(host, fresh=True) as session:
                result = _query(session, query, timeout)
                if _is_newer_than_network(session, result):
                    result = _query(session, "confirm", timeout)
                # Also after a confirmation, which may have ended an older switch.
                if result.stdout.strip() == NONE and switches < MAX_SWITCH_ATTEMPTS:
                    result = _request_switch(session, settings, password)
                    switches += 1
                    deadline.restart()
        except PhoneError as error:
            # The phone is unreachable during the switch. If that lasts, it rolls back.
            last_error = error
            if attempt.expired:
                timeout = min(2 * timeout, MAX_QUERY_TIMEOUT_SECONDS)
            clock.sleep(RETRY_PAUSE_SECONDS)
            continue
        if result.status == LOST:
            clock.sleep(RETRY_PAUSE_SECONDS)
            continue
        response = checked(session, result).strip()
        if response == "done" or response.startswith(ALREADY_ON):
            return
        if response == NONE:
            raise PhoneError(
                f"{host.name}: every switch to wifi {ssid!r} was interrupted; check whether the "
                "phone reboots unexpectedly"
            )
        if response.startswith("failed "):
            raise PhoneError(f"{host.name} {with_setting_names(response.removeprefix('failed '))}")
        _give_head_start(response)
        query = "confirm" if response.startswith("joined") else "result"
    raise PhoneError(
        f"{host.name}: the switch to wifi {ssid!r} did not end within {SWITCH_TIMEOUT_SECONDS:.0f} "
        f"s; the phone returns to its old network automatically ({last_error or 'it answers'})"
    )


def _give_head_start(answer: str) -> None:
    if answer.startswith(ORDERED):
        clock.sleep(HEAD_START_SECONDS)


def _query(session: Session, query: str, seconds: float) -> CommandResult:
    line = shell.command(query, root=True)
    return session.run(line, shell.script(SCRIPT), seconds)


def _request_switch(session: Session, settings: WifiSettings, password: str) -> CommandResult:
    line = shell.command(*join_arguments(settings), root=True)
    return session.run(line, shell.assignments({"WIFI_PASSWORD": password}) + _join_script())


def _join_script() -> str:
    return shell.script(SCRIPT, {"SWITCH": shell.script("wifi_switch.sh")})


def _is_newer_than_network(session: Session, result: CommandResult) -> bool:
    """Returns whether the phone had joined its new network before it accepted this connection."""
    state, _, ago = result.stdout.strip().partition(" ")
    return state == "joined" and float(ago) > clock.now() - session.made
