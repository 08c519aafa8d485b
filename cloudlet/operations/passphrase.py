"""Gets a lab's passphrase once for a command: from the environment, the keyring or the terminal.

The passphrase goes into this process' environment, which Pulumi's subprocesses inherit.
"""

import hashlib
import os
import re
import sys
from base64 import b64decode
from contextlib import redirect_stdout, suppress
from functools import cache
from pathlib import Path
from typing import Final

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from cloudlet.lab_file.lab_location import file_backend
from cloudlet.pulumi_run.environment import PASSPHRASES, pulumi_environment
from components.project import ignored_folders, lab_key, public_passphrase
from components.project.hints import DEFAULT_STACK, hint
from components.project.layout import current_layout
from components.project.selection import is_simulated
from components.state.saved_state import UnreadableStateError

from . import new_passphrase, prompts, system_keyring
from .errors import OperationError
from .pulumi_cli import PulumiStack, salt_of
from .system_keyring import KeyringError, NoKeyringError

# Pulumi's `encryptionsalt` has the salt, and a nonce with an encrypted text that verifies the key:
# https://github.com/pulumi/pulumi/blob/master/pkg/secrets/passphrase/manager.go
_SALT: Final = re.compile(r"v1:([\w+/=]+):v1:([\w+/=]+):([\w+/=]+)")
_ROUNDS: Final = 1_000_000
_TRIES: Final = 3


def provide(stack: PulumiStack, *, optional: bool = False) -> None:
    """Puts the passphrase into the environment, if the lab has one. Without a terminal or keyring,
    Pulumi reports it as missing later. If ``optional`` is set, the user may skip the prompt.

    Raises:
        OperationError: the user typed nothing, or a wrong passphrase three times.
    """
    new_passphrase.complete(stack)
    ignore_public(stack)
    if _is_missing(stack) and (salt := _salt(stack)):
        passphrase = _find(stack.name, stack.file, salt, optional)
        if passphrase is not None:
            os.environ[PASSPHRASES[0]] = passphrase


def provide_new(stack: PulumiStack) -> None:
    """Asks for a new passphrase if the lab config was written by hand, and so has none yet."""
    if is_lacking(stack) and stack.file.is_file() and not _salt(stack) and _has_terminal():
        ask_new(f"a new passphrase for the lab {stack.name}")


def ask_new(what: str) -> None:
    """Asks the user to invent a passphrase, and puts it into the environment."""
    os.environ[PASSPHRASES[0]] = prompts.ask_until_valid(
        lambda: prompts.typed_secret(what, twice=True), _private
    )


def _private(new: str) -> str:
    if new.strip() == public_passphrase.PHRASE:
        raise OperationError("the simulated lab's passphrase is public; choose another")
    return new


def ignore_public(stack: PulumiStack) -> None:
    """Removes the simulated lab's passphrase, which `env` exports, from the environment, unless
    this lab is encrypted with it."""
    if (
        public_passphrase.is_in(os.environ)
        and not is_simulated(stack.name)
        and stack.file.is_file()
        and not _has_public(stack)
    ):
        for name in PASSPHRASES:
            os.environ.pop(name, None)


def is_public(stack: PulumiStack) -> bool:
    """Returns whether the public passphrase would decrypt a new secret of the lab."""
    if _salt(stack):
        return _has_public(stack)
    if lab_key.read(stack.file).is_service:
        return False
    return is_simulated(stack.name) or public_passphrase.is_in(os.environ)


def _has_public(stack: PulumiStack) -> bool:
    """Returns whether the lab is encrypted with the public passphrase. A salt that has passed is
    recorded, because the check takes a second."""
    if not (salt := _salt(stack)):
        return False
    record = stack.file.parent / ".cloudlet" / f"{stack.name}-public-salt"
    with suppress(OSError):
        if record.read_bytes() == salt.encode():
            return True
    if is_public := is_correct(public_passphrase.PHRASE, salt):
        with suppress(OSError):
            record.write_bytes(salt.encode())
    return is_public


def is_lacking(stack: PulumiStack) -> bool:
    """Returns whether Pulumi needs a passphrase for the lab, and this process has none."""
    if not _is_missing(stack) or (key := lab_key.read(stack.file)).is_service:
        return False
    # Pulumi Cloud needs no passphrase.
    return bool(key.provider) or not os.environ.get("PULUMI_BACKEND_URL", "").startswith("http")


def have_same(one: PulumiStack, other: PulumiStack) -> bool:
    """Returns whether both lab configs are encrypted with one and the same passphrase."""
    first, second = lab_key.read(one.file), lab_key.read(other.file)
    return first.value == second.value != "" and not first.is_service


def _is_missing(stack: PulumiStack) -> bool:
    if is_simulated(stack.name) or any(name in os.environ for name in PASSPHRASES):
        return False
    # `env` gives the public passphrase to an own program's `dev`, too.
    return not (stack.name == DEFAULT_STACK and _has_public(stack))


@cache
def _find(name: str, file: Path, salt: str, optional: bool) -> str | None:
    """Gets a lab's passphrase from the keyring or a prompt. Cached: a locked keyring is slow."""
    stack = PulumiStack(name=name, config_file=file)
    stored = _stored(stack, salt)
    if stored and is_correct(stored, salt):
        return stored
    if not _has_terminal():
        return None
    typed = _ask(stack, salt, optional=optional)
    if typed and stored is not None:
        _offer(stack, salt, typed)
    return typed


def offer_new(stack: PulumiStack, passphrase: str) -> None:
    """Offers to store a lab's newly chosen Pulumi passphrase in the system keyring."""
    _declined(stack).unlink(missing_ok=True)
    salt = _salt(stack)
    if salt and _stored(stack, salt) is not None:
        _offer(stack, salt, passphrase)


def keep(stack: PulumiStack) -> str:
    """Stores the lab's Pulumi passphrase in the system keyring. Returns a message for the user."""
    salt = _own_salt(stack)
    try:
        stored = _request("get", stack, salt)
    except NoKeyringError as error:
        raise OperationError(
            f"{error}; start a Secret Service such as GNOME Keyring, or write the passphrase into "
            f"a file that only you can read, and set {PASSPHRASES[1]} to its path"
        ) from None
    if not stored or not is_correct(stored, salt):
        given = os.environ.get(PASSPHRASES[0], "")
        if not given or not is_correct(given, salt):
            if not _has_terminal():
                raise OperationError(
                    f"cloudlet needs the correct passphrase of the lab {stack.name}: set "
                    f"{PASSPHRASES[0]}, or run this on a terminal"
                )
            given = _ask(stack, salt, optional=False) or ""
        _request("set", stack, salt, given)
    _declined(stack).unlink(missing_ok=True)
    return f"The keyring has the passphrase of the lab {stack.name}."


def forget(stack: PulumiStack) -> str:
    """Removes the passphrase from the keyring. Returns the message for the user."""
    with suppress(NoKeyringError):
        if _request("delete", stack, _own_salt(stack)):
            return f"Removed the passphrase of the lab {stack.name} from the keyring."
    return f"No keyring has the passphrase of the lab {stack.name}."


def change(stack: PulumiStack) -> str:
    """Encrypts the lab's secrets and its state with a new passphrase, from a prompt or a pipe.
    The old passphrase must be in the environment. Returns the message for the user."""
    salt = _own_salt(stack)
    if stack.file.resolve() != PulumiStack(name=stack.name).file.resolve():
        raise OperationError(f"Pulumi changes only the passphrase of Pulumi.{stack.name}.yaml")
    stack.refuse_running()
    what = f"the new passphrase of the lab {stack.name}"
    is_typed = sys.stdin.isatty()
    new = prompts.typed_secret(what, twice=True) if is_typed else sys.stdin.read().rstrip("\r\n")
    # Pulumi would accept an empty line, and silently drop spaces and further lines.
    if not new or new != new.strip() or "\n" in new:
        raise OperationError(f"{what} must be one line of text, without spaces at its ends")
    if is_correct(_private(new), salt):
        raise OperationError(f"{what} is its old one; choose another")
    was_kept = _stored(stack, salt)
    new_passphrase.apply(stack, new)
    if was_kept:
        try:
            _request("set", stack, _salt(stack), new)
            _request("delete", stack, salt)
        except KeyringError as error:
            print(f"warning: the keyring was not updated, because {error}", file=sys.stderr)
    return (
        f"{stack.file.name} and the state have the new passphrase. Commit the file, update CI's "
        "secret, and make a new backup. Admins with their own state must run this command before "
        "they pull.\nThe old passphrase still opens older commits; if it was stolen, now change "
        "the secrets, too."
    )


def is_correct(passphrase: str, salt: str) -> bool:
    """Returns whether the passphrase decrypts the check value in Pulumi's ``encryptionsalt``."""
    _, random, _, nonce, proof = salt.split(":")
    try:
        key = key_of(passphrase, b64decode(random))
        AESGCM(key).decrypt(b64decode(nonce), b64decode(proof), None)
    except InvalidTag, ValueError:
        return False
    return True


@cache
def key_of(passphrase: str, salt: bytes) -> bytes:
    """Derives the AES key from a passphrase, as Pulumi does."""
    return hashlib.pbkdf2_hmac("sha256", os.fsencode(passphrase), salt, _ROUNDS)


def _ask(stack: PulumiStack, salt: str, *, optional: bool) -> str | None:
    what = f"passphrase of the lab {stack.name}"
    for left in reversed(range(_TRIES)):
        typed = prompts.hidden(f"{what} (Enter skips it)" if optional else what)
        if not typed and optional:
            return None
        # Pulumi allows an empty passphrase.
        if is_correct(typed, salt):
            return typed
        if not typed:
            raise OperationError(f"you typed nothing for the {what}; nothing was done")
        if left:
            print("Incorrect passphrase. Try again.", file=sys.stderr, flush=True)
    raise OperationError(f"incorrect passphrase for the lab {stack.name}; nothing was done")


def _stored(stack: PulumiStack, salt: str) -> str | None:
    """Returns the keyring's passphrase or ""; None if the keyring is unavailable or declined."""
    if _declined(stack).exists():
        return None
    try:
        return _request("get", stack, salt)
    except NoKeyringError:
        return None
    except KeyringError as error:
        print(f"warning: {error}", file=sys.stderr)
        return None


def _offer(stack: PulumiStack, salt: str, passphrase: str) -> None:
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        return
    # Another program may read stdout, as with `secret get`.
    with redirect_stdout(sys.stderr):
        if prompts.agrees("Keep the passphrase in this computer's keyring?"):
            try:
                _request("set", stack, salt, passphrase)
            except KeyringError as error:
                print(f"warning: the passphrase was not kept, because {error}")
            else:
                print(f"Kept; `{hint('passphrase', forget=True, stack=stack.name)}` removes it.")
            return
        with suppress(OSError):
            ignored_folders.make_generated(_declined(stack).parent)
            _declined(stack).touch()
        print(f"If you change your mind, run `{hint('passphrase', stack=stack.name)}`.")


def _request(action: system_keyring.Action, stack: PulumiStack, salt: str, secret: str = "") -> str:
    """Gets, sets or deletes a lab's passphrase in the keyring. The account name includes Pulumi's
    encryption salt, because labs may share a name, and a new passphrase gets a new salt."""
    account = f"{stack.name} {salt.split(':')[1]}"
    return system_keyring.request(action, account, secret, interactive=_has_terminal())


def _declined(stack: PulumiStack) -> Path:
    return stack.file.parent / ".cloudlet" / f"{stack.name}-no-keyring"


def _has_terminal() -> bool:
    with suppress(OSError, ValueError):
        return sys.stdin.isatty() or os.tcgetpgrp(sys.stderr.fileno()) == os.getpgrp()
    return False


def _own_salt(stack: PulumiStack) -> str:
    if is_simulated(stack.name):
        raise OperationError(
            f"the simulated lab's passphrase is public; name your lab, as in "
            f"`{hint('passphrase', stack='<lab>')}`"
        )
    if not (salt := _salt(stack)):
        raise OperationError(f"{stack.file.name} has no secrets that a passphrase encrypts")
    return salt


def _salt(stack: PulumiStack) -> str:
    key = lab_key.read(stack.file)
    if key.is_service:
        return ""
    written = key.value
    if not written and _state_folder(stack):
        # The command's own read reports a damaged state.
        with suppress(UnreadableStateError):
            written = salt_of(stack.read_state())
    match = _SALT.search(written)
    return match[0] if match else ""


def _state_folder(stack: PulumiStack) -> Path | None:
    return file_backend(pulumi_environment(current_layout(), stack=stack.name))
