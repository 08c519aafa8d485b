"""Installs scheduled restic backups on a phone, which then backs up its volumes unattended."""

import functools
import hashlib
import hmac
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NotRequired, cast

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult
lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from components.dynamic import echo, echo_once, plan_words
from components.phones import installed
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS, Host
from components.storage.volumes.on_phones import FILES

from . import backup_keys, old_passwords
from .backup_destinations import are_external, machine, peers

SETUP = "copies_setup.sh"
# The longest delay before a backup that is due starts.
MAX_POLL_SECONDS = 300
_SALT = b"cloudlet's key for copies of volumes"


class _Props(installed.InstalledProps):
    phones: list[str]
    every: float
    keep: float
    places: list[str]
    copies: float
    commands: list[str]
    password: str
    environment: dict[str, str]
    known_hosts: list[str]
    scripts: str
    targets: NotRequired[float]
    declared: NotRequired[list[str]]
    expected: NotRequired[list[str]]
    is_generated: NotRequired[bool]
    previous_passwords: NotRequired[list[str]]


class CopiesProvider(installed.Installer):
    """Installs a phone's backup settings and scripts, and reinstalls them if either changes."""

    script, installs = SETUP, "the settings for scheduled backups"
    digest_input = "scripts"
    updates = (
        "phone",
        "phones",
        "every",
        "keep",
        "places",
        "copies",
        "targets",
        "declared",
        "expected",
        "is_generated",
        "known_hosts",
        "commands",
        "password",
        "environment",
        "scripts",
        "script",
        *installed.INCOMPLETE,
    )

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        for key in ("every", "keep", "copies"):
            yield from plan_words.difference(f"backup: {key}", olds.get(key), news.get(key))

    def create(self, props: _Props) -> CreateResult:
        _show_new_keys({}, props)
        return super().create(props)

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        _show_new_keys(_olds, _news)
        # The phone may be a new one, and no other resource has the password of an older release.
        passwords = [*old_passwords.of(_olds), *old_passwords.of(_news)]
        previous = old_passwords.earlier(_news["password"], passwords)
        return super().update(_id, _olds, {**_news, "previous_passwords": previous})

    def digest(self) -> str:
        return shell.digest(shell.script(SETUP, _scripts()))

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        if action == "serve":
            _install(props, seconds)
            return ""
        return installed.run(props, SETUP, action, settings=_variables(props), seconds=seconds)


@dataclass(frozen=True, kw_only=True)
class CopiesArgs:
    """One phone's backup settings. ``phones`` lists all phones, which may store backups on each
    other. ``every`` is in seconds, and ``keep`` is the retention per volume and repository.

    ``places`` are lines with a name and a restic repository's address, the preferred one first;
    ``copies`` is the number of repositories that get each volume. ``commands`` are tab-separated
    lines with a volume, a service and a dump command, and may contain secrets. ``password`` and
    ``environment`` (variables for restic) are secret; a swarm generates an empty password. If
    ``targets`` is set, only so many of the first places get backups. The ``declared`` volumes are
    backed up even while nothing runs. Repositories may still have one of the
    ``previous_passwords``, which are secret. The phone gets the keys of its own volumes and of the
    ``expected`` repositories, and the password itself only if that ``is_generated``.
    """

    phones: Sequence[str]
    every: int
    keep: int
    places: pulumi.Input[Sequence[str]]
    copies: int
    commands: Sequence[str]
    password: pulumi.Input[str]
    environment: Mapping[str, str]
    phone: pulumi.Input[dict[str, Any]] = field(default_factory=dict[str, Any])
    known_hosts: pulumi.Input[Sequence[str]] = ()
    targets: int = 0
    declared: Sequence[str] = ()
    expected: Sequence[str] = ()
    is_generated: bool = False
    previous_passwords: Sequence[str] = ()


class Copies(Resource, module="cloudlet", name="Copies"):
    """Makes a phone back up its volumes on schedule, and accept the backups of other phones."""

    def __init__(
        self, name: str, args: CopiesArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        inputs = {
            **vars(args),
            "commands": pulumi.Output.secret(list(args.commands)),
            "password": pulumi.Output.secret(args.password),
            "previous_passwords": pulumi.Output.secret(list(args.previous_passwords)),
            "environment": pulumi.Output.secret(dict(args.environment)),
            "scripts": CopiesProvider().digest(),
        }
        secrets = pulumi.ResourceOptions(additional_secret_outputs=["previous_passwords"])
        super().__init__(CopiesProvider(), name, inputs, secrets.merge(opts))


@functools.cache
def phone_key(password: str, phone: str) -> Ed25519PrivateKey:
    """Derives the SSH key with which a phone reaches the backups on other phones.

    The key comes from the backup password, so no other secret must be stored. Each phone has its
    own key, so one that left the lab can be locked out, and cannot add stale data to the backups.
    """
    seed = hmac.digest(_derive_key(password), phone.encode(), "sha256")
    return Ed25519PrivateKey.from_private_bytes(seed)


@functools.cache
def _derive_key(password: str) -> bytes:
    """Stretches the backup password with scrypt, so guessing it from a public key is slow."""
    return hashlib.scrypt(password.encode(), salt=_SALT, n=1 << 15, r=8, p=1, maxmem=1 << 26)


def private_key(password: str, phone: str) -> str:
    """Derives a phone's private SSH key for backups from ``password``, in OpenSSH format."""
    private = phone_key(password, phone).private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.OpenSSH,
        serialization.NoEncryption(),
    )
    return private.decode().strip()


def public_keys(password: str, phones: Sequence[str]) -> str:
    """Returns an ``authorized_keys`` line for each phone's backup key, from ``password``."""
    return "\n".join(
        phone_key(password, phone)
        .public_key()
        .public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)
        .decode()
        + f" {phone}"
        for phone in phones
    )


def install(host: Host, args: CopiesArgs) -> None:
    """Installs the settings without Pulumi, so that a new phone can read the backups."""
    props = cast("_Props", {**vars(args), "phone": host.to_inputs()})
    seconds = installed.INSTALL_TIMEOUT_SECONDS
    installed.run(props, SETUP, "install", settings=_variables(props), seconds=seconds)


def _scripts() -> dict[str, str]:
    return {"COPIES_SCRIPT": shell.program("copies.sh"), "VOLUME_SCRIPT": shell.script(FILES)}


def _is_by_ssh_away(places: Sequence[str]) -> bool:
    return are_external(place for place in places if " sftp://" in place)


def _variables(props: _Props) -> dict[str, str]:
    """Returns the shell variables for a phone's backup setup script. They contain secrets."""
    phone, every, password = props["phone"]["name"], int(props["every"]), props["password"]
    settings = {
        "PHONE": phone,
        "EVERY": str(every),
        "KEEP": str(int(props["keep"])),
        "COPIES": str(int(props["copies"])),
        "TARGETS": str(int(props.get("targets") or len(props["places"]))),
        "MACHINE": machine(props["phone"]["host_key"]),
        "LOOK": str(max(5, min(every // 10, MAX_POLL_SECONDS))),
        # The host key of an external SFTP server is not known in advance.
        "HOST_KEYS": "accept-new" if _is_by_ssh_away(props["places"]) else "yes",
    }
    # Pulumi does not keep the order of a map.
    environment = shell.assignments(dict(sorted(props["environment"].items())))
    earlier = old_passwords.earlier(password, old_passwords.of(props))
    return {
        "PHONE": phone,
        "SETTINGS": shell.assignments(settings),
        "PLACES": "\n".join(props["places"]),
        "DECLARED": "\n".join(props.get("declared", ())),
        "EXPECTED": "\n".join(props.get("expected", ())),
        "COMMANDS": "\n".join(props["commands"]),
        "ENVIRONMENT": "".join(f"export {line}\n" for line in environment.splitlines()),
        "PASSWORD": password,
        "SEED": backup_keys.seed(password),
        "IS_GENERATED": "yes" if props.get("is_generated") else "",
        "OLD_PASSWORDS": old_passwords.encode(earlier),
        "OLD_SEEDS": backup_keys.seeds(earlier),
        "KEY": private_key(password, phone),
        "PUBLIC_KEYS": public_keys(password, props["phones"]),
        "KNOWN_HOSTS": "\n".join(props["known_hosts"]),
        "PEERS": "\n".join(peers(props["known_hosts"])),
        **_scripts(),
    }


def _install(props: _Props, seconds: float) -> None:
    printed = installed.run(props, SETUP, "install", settings=_variables(props), seconds=seconds)
    for line in printed.splitlines():
        echo(f"{props['phone']['name']}: {line}")
    if not props["copies"] and len(props["phones"]) > 1:
        echo(
            f"warning: backup.to has only {props['phone']['name']}, so any volume on that phone "
            "gets no backup; add a second destination"
        )


def _show_new_keys(olds: Mapping[str, Any], news: _Props) -> None:
    is_new = any(olds.get(key) != news[key] for key in ("phones", "places", "password"))
    has_new_password = olds.get("password", news["password"]) != news["password"]
    if is_new and _is_by_ssh_away(news["places"]):
        # Whoever has the old password can derive the old keys of all phones.
        instead = ", instead of the phones' old ones" if has_new_password else ""
        echo_once(
            "The server that keeps the backups needs these lines in ~/.ssh/authorized_keys"
            f"{instead}:\n" + public_keys(news["password"], news["phones"])
        )
