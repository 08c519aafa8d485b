"""Handles the defaults of postmarketOS's prebuilt images during ``adopt``.

They have SSH switched off, one user with a public password, and a graphical interface.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from cloudlet.operations import passphrase
from cloudlet.operations.pulumi_cli import PulumiStack
from components.phones import admission, stock_pin
from components.project.hints import hint
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.shell import parse_facts
from components.remote.ssh import AuthenticationError, Host, UnreachableError

from .contact_settings import ContactSettings

USER = "user"
START_SSH = "sudo systemctl enable --now sshd"
_START_SSH_WITH_OPENRC = "sudo service sshd start"


@dataclass(frozen=True, kw_only=True)
class Traits:
    """What ``adopt`` has found of a postmarketOS image. ``new_password`` has replaced its public
    one; it is empty if the phone has come with a private password."""

    new_password: str = field(default="", repr=False)
    is_graphical: bool = False


def ssh_is_off(phone: str) -> UnreachableError:
    """Returns the error for a phone whose SSH port is closed, with steps to enable SSH."""
    return UnreachableError(
        f"{phone} answers, but SSH is switched off, as on a downloaded image. Unlock the phone, "
        f"open its terminal (Console), and type this line:\n  {START_SSH}\n"
        f"The image's PIN and password are {stock_pin.PUBLIC}. If the phone has no systemctl, type "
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
        if not on_cable or (host.user, password) == (USER, stock_pin.PUBLIC):
            raise
        try:
            return _logged_in(replace(host, user=USER), stock_pin.PUBLIC), stock_pin.PUBLIC
        except AuthenticationError:
            advice = "" if host.user == USER else f". A downloaded image has the user `{USER}`"
            raise AuthenticationError(f"{refusal}{advice}") from None


def _logged_in(host: Host, password: str) -> Host:
    with connect(host, password or None) as session:
        return host.with_host_key(session.host_key)


def secure(
    host: Host, settings: ContactSettings, echo: Callable[[str], None], *, is_public: bool
) -> Traits:
    """Makes a phone that accepts the lab's SSH key safe for the wifi: applies the lab's rule for
    passwords, and replaces the image's public one. ``is_public`` is whether anybody can decrypt the
    lab's file. Raises PhoneError."""
    admission.apply_passwords(host, cable_only=settings.ssh.allow_passwords == "cable")
    with connect(host) as session:
        public = {"PASSWORD": stock_pin.PUBLIC}
        facts = parse_facts(
            run_script(session, stock_pin.SCRIPT, "look", host.user, settings=public)
        )
        if facts["has_password"] == "yes":
            # All phones with this image have the same hostname.
            run_script(session, "hostname.sh", host.name)
    own = settings.for_phone(host.name).phone_password
    chosen = stock_pin.choose(own, settings.phone_password, is_public=is_public)
    if facts["has_password"] == "yes":
        password = stock_pin.replace(host, chosen)
        echo(stock_pin.describe(host, chosen))
    else:
        # An interrupted run may have set one of these, and the owner may have changed it since.
        unrecorded = (one for one in (stock_pin.saved(host), chosen) if one not in ("", own))
        password = next((one for one in unrecorded if stock_pin.is_set(host, one)), "")
    return Traits(new_password=password, is_graphical=facts["is_graphical"] == "yes")


def store_password(
    stack: PulumiStack,
    settings: ContactSettings,
    host: Host,
    password: str,
    echo: Callable[[str], None],
) -> None:
    """Writes a phone's new ``password``, if it has one, into the lab's file, unless anybody can
    decrypt that file."""
    if password in ("", settings.for_phone(host.name).phone_password):
        return
    if passphrase.is_public(stack):
        echo(
            f"warning: {stack.file.name} has a public passphrase, so it does not get the PIN in "
            f"{stock_pin.file_of(host)}. Without your SSH key, only that PIN gets you in. To store "
            f"it, run `{hint('passphrase', change=True, stack=stack.name)}`, and adopt "
            f"{host.name} again"
        )
        return
    stack.set_secret(f'cloudlet:phonePasswords["{host.name}"]', password)
    reader = hint("secret", get=f"phonePasswords.{host.name}", stack=stack.name)
    echo(f"{stack.file.name} has the password of {host.name}; `{reader}` prints it")
