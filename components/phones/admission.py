"""Configures who may log in to a phone: the authorized keys, and where sshd allows passwords.

A change must not lock cloudlet out. So cloudlet logs in by key before and after the change, and the
phone rolls the change back automatically if the second login does not arrive.
"""

import contextlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, Literal, TypedDict

from components.base.polling import Deadline, clock
from components.dynamic import echo, plan_words
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, UnreachableError, load_key

SCRIPT = "admission.sh"
# sshd accepts no connections while it reloads its configuration.
RELOAD_TIMEOUT_SECONDS = 30.0
_RELOAD_POLL_SECONDS = 0.05
_MARK = "cloudlet"
CLOSES: Final = "password logins over the wifi close; keys and the USB cable still work"


class AdmissionProps(TypedDict):
    """The form of an :class:`Admission` in Pulumi's state."""

    passwords: Literal["cable", "anywhere"]
    admins: dict[str, str]


@dataclass(frozen=True, kw_only=True)
class Admission:
    """A phone's SSH access policy. ``admins`` maps names to public keys, which replace the SSH
    keys that cloudlet installed at its first login. With ``cable_only``, the default, sshd
    accepts the passwords of the lab's user and of root only over the phone's USB network link."""

    cable_only: bool = True
    admins: Mapping[str, str] = frozendict()

    @property
    def passwords(self) -> str:
        return "cable" if self.cable_only else "anywhere"

    def to_inputs(self) -> dict[str, Any]:
        # A state without this input is that of a phone without a rule.
        if not self.cable_only and not self.admins:
            return {}
        return {"admission": {"passwords": self.passwords, "admins": dict(self.admins)}}

    @classmethod
    def from_inputs(cls, props: Mapping[str, Any]) -> Admission:
        given: Mapping[str, Any] = props.get("admission") or {}
        return cls(cable_only=given.get("passwords") == "cable", admins=given.get("admins") or {})


def changes(old: Admission, new: Admission) -> Iterator[str]:
    """Yields a preview line for each difference between two SSH access policies."""
    yield from plan_words.difference(
        setting_name("ssh.allowPasswords"), old.passwords, new.passwords
    )
    if new.cable_only and not old.cable_only:
        yield CLOSES
    for name in sorted({*old.admins, *new.admins}):
        if name not in new.admins:
            yield f"{setting_name('ssh.admins')}: {name} is removed"
        elif name not in old.admins:
            yield f"{setting_name('ssh.admins')}: {name} is added"
        elif old.admins[name] != new.admins[name]:
            yield f"{setting_name('ssh.admins')}: {name} has a different key"


def offline_warning(phone: str, old: Admission, new: Admission) -> str:
    """Returns a warning that an unreachable phone still accepts the logins that ``new`` revokes."""
    still = [
        f"the key of {name}"
        for name, key in sorted(old.admins.items())
        if key not in new.admins.values()
    ]
    if new.cable_only and not old.cable_only:
        still.append("its password over the wifi")
    result = f"still accepts {' and '.join(still)}" if still else "keeps its old list of logins"
    return f"{phone} does not answer, so it {result}. Run `{hint('up')}` when the phone is back"


def differences(host: Host, wanted: Admission) -> list[str]:
    """Returns a message for each way in which the phone's SSH access differs from ``wanted``."""
    messages = {
        "passwords": f"sshd's rule for passwords differs from {setting_name('ssh.allowPasswords')}",
        "keys": f"~/.ssh/authorized_keys differs from {setting_name('ssh.admins')}",
    }
    with connect(host) as session:
        aspects = _values(_run(session, "look", wanted.passwords, _keys(host, wanted)), "differs")
    return [messages[aspect] for aspect in aspects if aspect in messages]


def apply(host: Host, wanted: Admission) -> None:
    """Applies the access policy ``wanted`` to the phone. Idempotent.

    Raises:
        PhoneError: the change failed, and the phone rolls it back within two minutes.
    """
    report = _apply(host, wanted.passwords, _keys(host, wanted))
    for mark in _values(report, "removed"):
        if mark == _MARK:
            echo(
                f"{host.name}: removed the key of a first contact, because "
                f"{setting_name('ssh.admins')} lacks it"
            )
    if wanted.admins and (unlisted := _values(report, "unlisted")):
        # The key comments come from the phone, so they are escaped before they reach a terminal.
        names = ", ".join(
            repr(comment) if comment else "one without a name" for comment in unlisted
        )
        echo(
            f"{host.name} also accepts keys that cloudlet did not install: {names}. Add them to "
            f"{setting_name('ssh.admins')}, or remove them from ~/.ssh/authorized_keys on the "
            "phone"
        )


def apply_passwords(host: Host, *, cable_only: bool) -> None:
    """Works like :func:`apply`, but leaves the keys as they are. It is for commands that prepare a
    phone for `up`, and may not know all admins."""
    _apply(host, Admission(cable_only=cable_only).passwords, {"KEYS": "", "ONLY": "no"})


def public_key(key_file: str) -> str:
    """Returns ``ssh-ed25519 AAAA…`` for a private key. Raises the errors of :func:`load_key`."""
    key = load_key(key_file)
    return f"{key.get_name()} {key.get_base64()}"


def _apply(host: Host, passwords: str, keys: Mapping[str, str]) -> str:
    """Changes what differs, and returns the script's report from before the change."""
    with connect(host) as session:
        report = _run(session, "look", passwords, keys)
    if _values(report, "differs"):
        _change(host, passwords, keys)
    return report


def _change(host: Host, passwords: str, keys: Mapping[str, str]) -> None:
    # A shared login may have used the password, and would prove nothing about the key.
    with connect(host, fresh=True) as before:
        folder = _run(before, "change", passwords, keys).strip()
        try:
            _confirm(host, folder)
        except PhoneError as error:
            with contextlib.suppress(PhoneError):
                run_script(before, SCRIPT, "roll_back", folder)
            raise PhoneError(
                f"{host.name}: your key did not log in after the change of "
                f"{setting_name('ssh.allowPasswords')} or {setting_name('ssh.admins')}, so the "
                f"phone rolls the change back. The login failed: {error}"
            ) from None


def _confirm(host: Host, folder: str) -> None:
    deadline = Deadline(RELOAD_TIMEOUT_SECONDS)
    with contextlib.ExitStack() as opened:
        while True:
            try:
                after = opened.enter_context(connect(host, fresh=True))
                break
            except UnreachableError:
                if deadline.expired:
                    raise
                clock.sleep(_RELOAD_POLL_SECONDS)
        run_script(after, SCRIPT, "confirm", folder)


def _keys(host: Host, wanted: Admission) -> dict[str, str]:
    """Returns the script's variables for the phone's authorized keys."""
    lines = [f"{key} {_MARK}:{name}" for name, key in sorted(wanted.admins.items())]
    return {
        "KEYS": "\n".join(lines) or f"{public_key(host.key_file)} {_MARK}",
        "ONLY": "yes" if lines else "no",
    }


def _run(session: Session, task: str, passwords: str, keys: Mapping[str, str]) -> str:
    settings = {**keys, "ROLL_BACK": shell.script(SCRIPT) if task == "change" else ""}
    return run_script(session, SCRIPT, task, session.host.user, passwords, settings=settings)


def _values(printed: str, name: str) -> list[str]:
    prefix = f"{name}="
    return [line.removeprefix(prefix) for line in printed.splitlines() if line.startswith(prefix)]
