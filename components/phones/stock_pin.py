"""Replaces the public password of postmarketOS's prebuilt images, which is also the screen's PIN.

The owner must be able to learn a generated PIN, also if the run is killed or its computer is a CI
runner. So the PIN is saved before it is set: in a file that git ignores, and on the phone.
"""

import hashlib
import secrets
from pathlib import Path
from typing import Final

from components.base import atomic_file
from components.project import ignored_folders
from components.project.folder import lab_folder
from components.project.hints import set_secret
from components.project.program_terms import by_form
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.shell import parse_facts
from components.remote.ssh import Host, PhoneError

PUBLIC: Final = "147147"
SCRIPT: Final = "stock_image.sh"
ON_PHONE: Final = "/var/lib/cloudlet-pin"
PLANNED: Final = "gets a generated PIN, if it still has the image's public one"
# Digits, because the lock screen shows a keypad.
_DIGITS: Final = 12


def is_set(host: Host, password: str = PUBLIC) -> bool:
    """Returns whether the phone's user has this password. Raises PhoneError."""
    with connect(host) as session:
        printed = run_script(session, SCRIPT, "look", host.user, settings={"PASSWORD": password})
    return parse_facts(printed)["has_password"] == "yes"


def is_private(password: str) -> bool:
    """Returns whether a configured password is neither missing nor the image's."""
    return password not in ("", PUBLIC)


def choose(*configured: str, is_public: bool) -> str:
    """Returns the first ``configured`` password that may replace the public one, or else "".
    ``is_public`` is whether anybody can decrypt the configuration."""
    return "" if is_public else next(filter(is_private, configured), "")


def replace(host: Host, chosen: str) -> str:
    """Gives the phone's user the password ``chosen``, or a generated PIN if that is empty. Returns
    the new password. Raises PhoneError."""
    # A shared login may have used the old password, and would prove nothing about the key.
    with connect(host, fresh=True) as session:
        password = chosen or saved(host) or _generate(host)
        copy = () if chosen else (ON_PHONE,)
        run_script(
            session, SCRIPT, "set_password", host.user, *copy, settings={"PASSWORD": password}
        )
    return password


def describe(host: Host, chosen: str) -> str:
    """Returns the message that :func:`replace` has succeeded, which shows no password."""
    start = f"{host.name}: replaced the image's public PIN by"
    if chosen:
        return f"{start} your password, which now unlocks the screen"
    return f"{start} a generated one, which now unlocks the screen. {describe_saved(host)}"


def describe_saved(host: Host) -> str:
    """Returns the sentence that says where the phone's generated PIN is."""
    return f"The PIN of {host.name} is in {file_of(host)}, and in {ON_PHONE} on the phone"


def how_to_store(phone: str) -> str:
    """Returns the advice that puts a phone's generated PIN into the configuration."""
    setter = by_form(lab=f"`{set_secret(f'phonePasswords.{phone}')}`", program="Phone(password=…)")
    return f"store the new PIN with {setter}"


def file_of(host: Host) -> Path:
    """Returns this computer's file for the phone's generated PIN. It is named after the host key,
    because the successor of a stolen phone must not get the same PIN, and a renamed phone keeps
    its own."""
    digest = hashlib.sha256(host.host_key.encode()).hexdigest()[:8]
    folder = lab_folder() / ".cloudlet" / "pins"
    return min(folder.glob(f"*-{digest}"), default=folder / f"{host.name}-{digest}")


def saved(host: Host) -> str:
    """Returns the PIN that this computer has generated for the phone, or "". Raises PhoneError."""
    try:
        return file_of(host).read_text(encoding="utf-8").strip()
    except FileNotFoundError:
        return ""
    except (OSError, UnicodeError) as error:
        raise PhoneError(f"{host.name}: cannot read its PIN in {file_of(host)}: {error}") from None


def _generate(host: Host) -> str:
    pin, file = f"{secrets.randbelow(10**_DIGITS):0{_DIGITS}}", file_of(host)
    try:
        ignored_folders.make_generated(file.parent)
        atomic_file.write(file, f"{pin}\n", mode=0o600)
    except OSError as error:
        raise PhoneError(
            f"{host.name} still has the image's public PIN, because cloudlet cannot save a new one "
            f"in {file}: {error.strerror}. Make that folder writable, or run `passwd` on the phone"
        ) from None
    return pin
