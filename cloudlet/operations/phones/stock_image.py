"""Handles the defaults of postmarketOS's prebuilt images during ``adopt``.

They have SSH switched off, one user with a public password, and a graphical interface.
"""

import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations import prompts
from cloudlet.operations.configuration import public_lab
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.shell import parse_facts
from components.remote.ssh import AuthenticationError, Host, PhoneError, UnreachableError

from .contact_settings import ContactSettings

USER = "user"
PUBLIC_PASSWORD = "147147"
START_SSH = "sudo systemctl enable --now sshd"
_START_SSH_WITH_OPENRC = "sudo service sshd start"
_SCRIPT = "stock_image.sh"


@dataclass(frozen=True, kw_only=True)
class Traits:
    """Whether a phone still has the default password and the GUI of a postmarketOS image."""

    has_public_password: bool = False
    is_graphical: bool = False


def ssh_is_off(phone: str) -> UnreachableError:
    """Returns the error for a phone whose SSH port is closed, with steps to enable SSH."""
    return UnreachableError(
        f"{phone} answers, but SSH is switched off, as on a downloaded image. Unlock the phone, "
        f"open its terminal (Console), and type this line:\n  {START_SSH}\n"
        f"The image's PIN and password are {PUBLIC_PASSWORD}. If the phone has no systemctl, type "
        f"`{_START_SSH_WITH_OPENRC}`. Then adopt the phone again"
    )


def find_login(host: Host, password: str, *, on_cable: bool) -> tuple[Host, str]:
    """Finds a working SSH login. Returns ``host`` with its host key and user, and the password.

    The image's default login is tried only over USB: any other address may be a stranger's device.

    Raises:
        PhoneError: the phone is unreachable, or accepts no login.
    """
    try:
        return _logged_in(host, password), password
    except AuthenticationError as refusal:
        if not on_cable or (host.user, password) == (USER, PUBLIC_PASSWORD):
            raise
        try:
            return _logged_in(replace(host, user=USER), PUBLIC_PASSWORD), PUBLIC_PASSWORD
        except AuthenticationError:
            advice = "" if host.user == USER else f". A downloaded image has the user `{USER}`"
            raise AuthenticationError(f"{refusal}{advice}") from None


def _logged_in(host: Host, password: str) -> Host:
    with connect(host, password or None) as session:
        return host.with_host_key(session.host_key)


def detect_traits(host: Host) -> Traits:
    """Logs in with the lab's SSH key, and checks whether the phone still has postmarketOS's default
    password and graphical interface. Raises PhoneError if the login or the check fails."""
    with connect(host) as session:
        settings = {"PASSWORD": PUBLIC_PASSWORD}
        facts = parse_facts(run_script(session, _SCRIPT, "look", host.user, settings=settings))
    return Traits(
        has_public_password=facts["has_password"] == "yes",
        is_graphical=facts["is_graphical"] == "yes",
    )


def offer_new_password(
    stack: PulumiStack,
    settings: ContactSettings,
    hosts: Sequence[Host],
    echo: Callable[[str], None],
    *,
    yes: bool,
) -> None:
    """Offers to replace postmarketOS's default password on all ``hosts``, with one prompt. Then
    stores each phone's actual password in the lab's Pulumi configuration file."""
    if not hosts:
        return
    wanted = _new_passwords(stack, settings, [host.name for host in hosts], echo, yes=yes)
    for host in hosts:
        password = _replace(host, wanted[host.name], echo)
        if password != settings.for_phone(host.name).phone_password:
            stack.set_secret(f'cloudlet:phonePasswords["{host.name}"]', password)
            echo(f"{stack.file.name}: phonePasswords.{host.name} has the phone's password")
        if password == PUBLIC_PASSWORD:
            echo(
                f"warning: {host.name} keeps its public password. To replace it, run "
                f"`{hint('adopt', phone=host.name, stack=stack.name)}` on a terminal"
            )


def _new_passwords(
    stack: PulumiStack,
    settings: ContactSettings,
    phones: Sequence[str],
    echo: Callable[[str], None],
    *,
    yes: bool,
) -> dict[str, str]:
    """Maps each phone to its new password, or to "" if it keeps the default password."""
    passwords = {phone: _private_password(settings, phone) for phone in phones}
    new = "the password in the lab's file" if all(passwords.values()) else "a new one"
    question = (
        f"{', '.join(phones)} {'has' if len(phones) == 1 else 'have'} the image's password "
        f"{PUBLIC_PASSWORD}, which everybody knows. Replace it by {new}?"
    )
    if not (yes or prompts.agrees(question)):
        return dict.fromkeys(phones, "")
    if all(passwords.values()) or not sys.stdin.isatty():
        return passwords
    try:
        public_lab.refuse_real_secret(stack, f"phonePasswords.{phones[0]}")
    except OperationError as refusal:
        # The phone is adopted by now, and the rest of the command must still run.
        echo(f"warning: {refusal}")
        return passwords
    typed = prompts.typed_secret("the new password", twice=True)
    return {phone: password or typed for phone, password in passwords.items()}


def _private_password(settings: ContactSettings, phone: str) -> str:
    written = (settings.for_phone(phone).phone_password, settings.phone_password)
    return next((password for password in written if password not in ("", PUBLIC_PASSWORD)), "")


def _replace(host: Host, password: str, echo: Callable[[str], None]) -> str:
    """Sets the phone's login password. Returns it, or the default password if nothing changed."""
    if password in ("", PUBLIC_PASSWORD):
        return PUBLIC_PASSWORD
    try:
        with connect(host) as session:
            run_script(session, _SCRIPT, "set_password", host.user, settings={"PASSWORD": password})
    except PhoneError as error:
        echo(str(error))
        return PUBLIC_PASSWORD
    echo(f"{host.name}: replaced the public password; the new one also unlocks the screen")
    return password
