"""Becomes root on a phone with sudo, sudo-rs or doas, with or without a password.

Each release of postmarketOS has one of the three. With doas, ``sudo`` is a small wrapper that knows
few options and does not pass on a password.
"""

import re
import shlex
from dataclasses import dataclass
from typing import Literal

from components.phones import stock_pin
from components.project.hints import set_secret
from components.project.program_terms import by_form
from components.remote import shell
from components.remote.ssh import CommandResult, PhoneError, Session
from components.remote.terminal import run_with_password

_PROBE_PASSWORD = f"if {shell.AS_ROOT}true >/dev/null 2>&1; then echo free; else echo asks; fi"
# Only a real sudo has the option -V.
_DETECT = (
    "if sudo -V >/dev/null 2>&1; then echo sudo; "
    f"elif command -v doas >/dev/null; then echo doas; else echo none; fi; {_PROBE_PASSWORD}"
)
_NOT_ALLOWED = re.compile("(?i)not in the sudoers|not allowed|not permitted|may not run")
_REFUSED = re.compile("(?i)try again|incorrect|authentication fail|authorization fail")


@dataclass(frozen=True, kw_only=True)
class Root:
    """The user's privilege escalation tool, and whether it asks for a password."""

    tool: Literal["sudo", "doas"]
    needs_password: bool


def detect(session: Session) -> Root:
    """Finds sudo or doas, and whether it needs a password. Raises PhoneError if neither exists."""
    output = session.run(_DETECT).stdout.split()
    if "sudo" not in output and "doas" not in output:
        raise PhoneError(
            f"{session.host.name}: sudo and doas are missing; install one of them on the phone"
        )
    return Root(tool="sudo" if "sudo" in output else "doas", needs_password="free" not in output)


def check(session: Session, password: str) -> None:
    """Raises PhoneError if the user cannot become root. Changes nothing on the phone."""
    root = detect(session)
    if root.needs_password:
        _as_root(session, root, password, "true")


def install_root_rule(session: Session, password: str) -> None:
    """Installs a passwordless sudo or doas rule for the user, using ``password`` this once. Raises
    PhoneError if the user cannot become root, or the rule has no effect."""
    root = detect(session)
    if not root.needs_password:
        return
    host = session.host
    line = shlex.join(["sh", "-c", shell.text("root_rule.sh"), "sh", root.tool, host.user])
    file = _as_root(session, root, password, line).stdout
    if "free" not in session.run(_PROBE_PASSWORD).stdout.split():
        raise PhoneError(
            f"{host.name}: {root.tool} still asks {host.user} for a password, although the rule "
            f"in {file} forbids that. A later rule overrides {file}; remove that later rule"
        )


def _as_root(session: Session, root: Root, password: str, line: str) -> CommandResult:
    name, user = session.host.name, session.host.user
    if not stock_pin.is_private(password):
        # `up` cannot write a generated PIN into the configuration.
        password = stock_pin.saved(session.host.with_host_key(session.host_key)) or password
    if not password:
        setter = by_form(lab=f"`{set_secret('cloudlet:password')}`", program="Phone(password=…)")
        raise PhoneError(
            f"{name}: cloudlet needs the phone's password to become root; set it with {setter}"
        )
    result = run_with_password(session, f"{root.tool} {line}", password)
    if result.status == 0:
        return result
    if _NOT_ALLOWED.search(result.stdout):
        raise PhoneError(
            f"{name}: {user} may not become root with {root.tool}; allow it on the phone, usually "
            f"by adding {user} to the group wheel"
        )
    if _REFUSED.search(result.stdout):
        advice = ""
        if password == stock_pin.PUBLIC:
            advice = f". cloudlet replaces the image's public PIN; {stock_pin.how_to_store(name)}"
        raise PhoneError(f"{name}: {root.tool} does not accept the password for {user}{advice}")
    raise PhoneError(f"{name}: {root.tool}: {result.stdout or 'it failed without a message'}")
