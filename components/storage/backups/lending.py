"""Runs the phones' backup scripts with the lab's passwords, which the phones do not store."""

from collections.abc import Mapping, Sequence

lazy from pydantic import SecretStr

from components.remote.parallel import query_all
from components.remote.ssh import Host
from components.storage.volumes import on_phones

from . import backup_keys
from .backup_destinations import PASSWORDS_SCRIPT, READ_SCRIPT

type Passwords = Sequence[SecretStr]


def settings(passwords: Passwords) -> dict[str, str]:
    """Returns the shell variables that lend the passwords to one call of a script."""
    return backup_keys.lent(password.get_secret_value() for password in passwords)


def read(host: Host, passwords: Passwords, *arguments: str) -> str:
    """Runs ``read_copies.sh`` on a phone, which can then read the backups of any volume."""
    seconds = on_phones.FILES_SECONDS
    return on_phones.run(
        host, READ_SCRIPT, *arguments, seconds=seconds, settings=settings(passwords)
    )


def hand_out_keys(hosts: Mapping[str, Host], passwords: Passwords) -> None:
    """Gives each phone the keys of the volumes that it has now, and takes the others away. If a
    phone fails, `status` reports its backups, and a refresh finds the missing key."""
    if passwords:
        lent = settings(passwords)
        query_all(
            lambda host: on_phones.run(host, PASSWORDS_SCRIPT, "take_keys", settings=lent), hosts
        )


def take_back(hosts: Mapping[str, Host], passwords: Passwords) -> list[str]:
    """Deletes these passwords from beside the phones' backups. Returns the phones that failed."""
    lent = settings(passwords)
    answers = query_all(
        lambda host: on_phones.run(host, PASSWORDS_SCRIPT, "take_back", settings=lent), hosts
    )
    return [name for name, answer in answers.items() if not isinstance(answer, str)]
