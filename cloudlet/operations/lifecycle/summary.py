"""Formats the summary that `up` prints at its end: URLs, how to log in, and a table of phones."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cloudlet.terminal.tables import table, whole
from components.project.hints import hint

COLUMNS = ("phone", "address", "model", "architecture", "Docker", "memory", "battery")
# For the bundled stacks: the secret with the login password, by the title of their page.
PASSWORDS = {"Portainer": "PORTAINER_ADMIN_PASSWORD", "RabbitMQ": "RABBITMQ_PASSWORD"}

Row = tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class Summary:
    """The rows of each section of `up`'s summary."""

    places: Sequence[Row] = field(default_factory=list[Row])
    closed: Sequence[Row] = field(default_factory=list[Row])
    logins: Sequence[Row] = field(default_factory=list[Row])
    passwords: Sequence[Row] = field(default_factory=list[Row])
    phones: Sequence[Row] = field(default_factory=list[Row])


def summary(outputs: Mapping[str, Any], stack: str) -> list[str]:
    """Returns the whole summary, in the order in which scripts read it."""
    rows = of(outputs, stack)
    return [*addresses(rows), *phone_table(rows.phones)]


def of(outputs: Mapping[str, Any], stack: str) -> Summary:
    """Collects the summary's rows from the outputs of this Pulumi stack."""
    applications: Mapping[str, Any] = outputs.get("applications") or {}
    places = [*dict[str, str](outputs.get("pages") or {}).items()]
    places += [
        (name, ", ".join(app["ports"]) or "has no name and publishes no port")
        for name, app in applications.items()
        if "ports" in app
    ]
    places += [(name, "is stopped") for name, app in applications.items() if "stopped" in app]
    names: Mapping[str, Any] = outputs.get("names") or {}
    with_login = {**names.get("logins", {}), **applications}
    logins = [
        (name, _login(login, stack)) for name, login in with_login.items() if "secret" in login
    ]
    closed: Mapping[str, Any] = outputs.get("closedPages") or {}
    titles = [*(outputs.get("pages") or ()), *closed]
    secrets = [PASSWORDS[title] for title in titles if title in PASSWORDS]
    phones: Mapping[str, Any] = outputs.get("phones") or {}
    return Summary(
        places=places,
        closed=[(title, forward_hint(page, stack)) for title, page in closed.items()],
        logins=logins,
        passwords=[(hint("secret", get=secret, stack=stack),) for secret in secrets],
        phones=[_row(name, phone) for name, phone in phones.items() if "facts" in phone],
    )


def addresses(rows: Summary) -> list[str]:
    """Formats the sections that say what to open, and how to log in."""
    lines: list[str] = []
    if rows.places:
        lines += ["", "Where to look", *table(rows.places, indent="  ")]
    if rows.closed:
        lines += ["", "These pages are closed to the network. To open one on this computer:"]
        lines += [f"  {line}" for line in whole(rows.closed)]
    if rows.logins:
        lines += ["", "How to log in", *(f"  {line}" for line in whole(rows.logins))]
    if rows.passwords:
        lines += ["", "Passwords are in the configuration. To see them:"]
        lines += [f"  {line}" for line in whole(rows.passwords)]
    return lines


def forward_hint(page: Mapping[str, Any], stack: str | None = None) -> str:
    """Returns the command that opens an entry of the output ``closedPages``."""
    return hint("forward", service=page["service"], port=str(int(page["port"])), stack=stack)


def phone_table(phones: Sequence[Row]) -> list[str]:
    """Formats the table of these phones, if there are any."""
    return ["", *table([COLUMNS, *phones])] if phones else []


def _login(application: Mapping[str, str], stack: str) -> str:
    """Says how to log in to an application. Omits the password, as `up`'s output may be logged."""
    if not application["secret"]:
        return (
            "cloudlet knows no login; if it still needs an admin, open it before somebody else does"
        )
    user = f"user {application['user']}; " if application["user"] else ""
    return f"{user}`{hint('secret', get=application['secret'], stack=stack)}` prints the password"


def _row(name: str, phone: Mapping[str, Any]) -> tuple[str, ...]:
    facts = phone["facts"]
    battery = f"{facts['batteryPercent']} %" if "batteryPercent" in facts else "-"
    return (
        name,
        phone["address"],
        facts["model"],
        facts["architecture"],
        facts["dockerVersion"],
        f"{facts['memoryMB']} MB",
        battery,
    )
