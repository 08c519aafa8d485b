"""Puts a phone on the lab's wifi, so that no mistake can cut it off.

The switch may cut the connection that orders it. So the phone switches by itself, and keeps the new
network only if this resource reaches it there, over a new connection. Otherwise it goes back to its
old profile.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.dynamic import Provider, checked
from components.remote import shell
from components.remote.logins import connect
from components.remote.ssh import LOST, Host, PhoneError, Result, Session

SCRIPT = "wifi.sh"
# The start of the phone's answer to an order: it is already on the right wifi, or it switches.
ALREADY_ON = "already on wifi"
ORDERED = "switching to wifi"
# The phone's answer if no switch is under way, or none whose result counts: it was rebooted during
# the switch, or had to end an older one first.
NONE = "none"
# Longer than wifi_switch.sh needs to join, find a route, wait for confirmation, and go back.
SWITCH_SECONDS = 190.0
MOST_ORDERS = 3
# The phone waits for some 4 s before it answers that the switch goes on. A connection that is open
# while the phone changes networks may get no answer for long, though a new one would. So the first
# questions may not take long, and a slow phone gets more time for each next one.
ANSWER_SECONDS = 8.0
LONGEST_ANSWER_SECONDS = 60.0
# After a connection that failed.
PAUSE_SECONDS = 0.3
# A switch takes at least this long. A login before its end could not confirm it.
HEAD_START_SECONDS = 0.9


@dataclass(frozen=True, kw_only=True)
class Static:
    """A fixed IPv4 configuration; ``dns`` are the name servers' addresses."""

    address: str
    prefix: int
    gateway: str
    dns: tuple[str, ...]

    def __str__(self) -> str:
        return f"{self.address}/{self.prefix} {self.gateway} {','.join(self.dns)}"


@dataclass(frozen=True, kw_only=True)
class Wifi:
    """The network that a phone joins, now and after each boot. ``password`` is secret.

    ``forget`` names networks that the phone must not join again. ``static`` fixes the phone's
    address; without it, DHCP gives one.
    """

    ssid: str
    password: pulumi.Input[str]
    forget: tuple[str, ...] = ()
    static: Static | None = None

    def to_inputs(self) -> dict[str, Any]:
        """Properties of a dynamic resource; the password is not among them."""
        static = str(self.static) if self.static else ""
        return {"ssid": self.ssid, "forget": list(self.forget), "static": static}


class WifiProvider(Provider):
    """Inputs ``phone``, ``ssid``, ``forget``, ``static`` (text, may be empty), ``password``, and
    ``script``, a digest."""

    updates = ("ssid", "forget", "static", "password", "script")

    def create(self, props: dict[str, Any]) -> CreateResult:
        switch(Host.from_inputs(props["phone"]), props)
        return CreateResult(props["phone"]["name"], dict(props))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        switch(Host.from_inputs(_news["phone"]), _news)
        return UpdateResult(dict(_news))


class WifiJoined(Resource, module="cloudlet", name="WifiJoined"):
    """Orders the switch, and waits until the phone has joined the wifi.

    Destroying the resource leaves the phone on the wifi, so that it stays reachable.
    """

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        wifi: Wifi,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(
            WifiProvider(),
            name,
            {
                "phone": phone,
                "script": script_digest(),
                "password": pulumi.Output.secret(wifi.password),
                **wifi.to_inputs(),
            },
            pulumi.ResourceOptions.merge(
                opts, pulumi.ResourceOptions(additional_secret_outputs=["password"])
            ),
        )


def order(settings: Mapping[str, Any]) -> list[str]:
    """The arguments of :data:`SCRIPT` that start the switch; :func:`order_text` is its input."""
    return ["join", settings["ssid"], settings["static"], *settings["forget"]]


def order_text(password: str) -> str:
    """The script for the phone, with the wifi's password in it: secret."""
    return shell.script(
        SCRIPT, {"WIFI_PASSWORD": password, "SWITCH": shell.script("wifi_switch.sh")}
    )


def script_digest() -> str:
    """Changes with the scripts, so that each phone runs those of a new release once."""
    return shell.digest(order_text(""))


def switch(host: Host, settings: Mapping[str, Any]) -> None:
    """As :func:`join`, but orders the switch at once, on a login that is already open."""
    with connect(host) as session:
        result = _order(session, settings)
    # If the switch cut the connection, `join` finds out how far the phone is.
    if result.status != LOST:
        answer = checked(session, result)
        if answer.startswith(ALREADY_ON):
            return
        _give_head_start(answer)
    join(host, settings)


def join(host: Host, settings: Mapping[str, Any]) -> None:
    """Puts the phone on the wifi of ``settings``, which are the resource's properties.

    Waits for the switch that is under way, or orders one if there is none. Does nothing if the
    phone is on the wifi already.

    Raises:
        PhoneError: the switch failed; the phone is on its old network.
    """
    ssid, question, orders = settings["ssid"], "watch", 0
    patience, silence = ANSWER_SECONDS, None
    deadline = time.monotonic() + SWITCH_SECONDS
    while time.monotonic() < deadline:
        began = time.monotonic()
        try:
            with connect(host, anew=True) as session:
                result = _ask(session, question, patience)
                if _is_newer_than_network(session, result):
                    result = _ask(session, "confirm", patience)
                elif _said(result) == NONE and orders < MOST_ORDERS:
                    result = _order(session, settings)
                    orders += 1
                    deadline = time.monotonic() + SWITCH_SECONDS
        except PhoneError as error:
            # Between two networks, the phone does not answer. If this does not end, it goes back by
            # itself.
            silence = error
            if time.monotonic() - began >= patience:
                patience = min(2 * patience, LONGEST_ANSWER_SECONDS)
            time.sleep(PAUSE_SECONDS)
            continue
        if result.status == LOST:
            time.sleep(PAUSE_SECONDS)
            continue
        verdict = checked(session, result).strip()
        if verdict == "done" or verdict.startswith(ALREADY_ON):
            return
        if verdict == NONE:
            raise PhoneError(
                f"{host.name}: every switch to wifi {ssid!r} was interrupted; check whether the "
                "phone restarts by itself"
            )
        if verdict.startswith("failed "):
            raise PhoneError(f"{host.name} {verdict.removeprefix('failed ')}")
        _give_head_start(verdict)
        question = "confirm" if verdict.startswith("joined") else "result"
    raise PhoneError(
        f"{host.name}: the switch to wifi {ssid!r} did not end within {SWITCH_SECONDS:.0f} s; the "
        f"phone goes back to its old network by itself ({silence or 'it answers'})"
    )


def _give_head_start(answer: str) -> None:
    if answer.startswith(ORDERED):
        time.sleep(HEAD_START_SECONDS)


def _ask(session: Session, question: str, seconds: float) -> Result:
    line = shell.command(question, root=True)
    return session.run(line, shell.script(SCRIPT), seconds)


def _order(session: Session, settings: Mapping[str, Any]) -> Result:
    line = shell.command(*order(settings), root=True)
    return session.run(line, order_text(settings["password"]))


def _is_newer_than_network(session: Session, result: Result) -> bool:
    """Whether the phone had joined its new network before it accepted this connection."""
    state, _, ago = _said(result).partition(" ")
    return state == "joined" and float(ago) > time.monotonic() - session.made


def _said(result: Result) -> str:
    return result.stdout.strip()
