"""Reads and writes secrets in the system's keyring.

The package `keyring` has no timeout, and waits for as long as a dialog to unlock the keyring is
open. So each request runs in a child process, which this one can end.
"""

import json
import subprocess
import sys
from contextlib import suppress
from typing import Any, Final, Literal

lazy import keyring.core

from components.project.folder import lab_folder

from .errors import OperationError

SERVICE: Final = "cloudlet"
SCRIPT_TIMEOUT_SECONDS = 10.0
# Time for a person to unlock the keyring.
TERMINAL_TIMEOUT_SECONDS = 45.0
_NOTICE_DELAY_SECONDS: Final = 5.0

Action = Literal["get", "set", "delete"]


class KeyringError(OperationError):
    """The keyring is locked or broken."""


class NoKeyringError(KeyringError):
    """The computer has no keyring that encrypts."""


def request(action: Action, account: str, secret: str = "", *, interactive: bool) -> str:
    """Gets, sets or deletes an account's secret. Returns the secret from before the call, or "".

    Raises:
        KeyringError: the keyring is missing, locked or broken.
    """
    seconds = TERMINAL_TIMEOUT_SECONDS if interactive else SCRIPT_TIMEOUT_SECONDS
    with subprocess.Popen(
        [sys.executable, "-m", __name__],
        cwd=lab_folder(),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        # Without a terminal, a backend cannot ask for a password of its own.
        start_new_session=True,
    ) as child:
        try:
            output = _communicate(child, json.dumps([action, account, secret]).encode(), seconds)
        except subprocess.TimeoutExpired:
            raise KeyringError(
                f"the keyring did not answer within {seconds:g} s, so it may be locked"
            ) from None
        finally:
            child.kill()
    reply: dict[str, str] = {"error": "its process ended without an answer"}
    with suppress(ValueError):
        reply = json.loads(output)
    if "error" in reply:
        raise KeyringError(f"the keyring failed: {reply['error']}")
    if "secret" not in reply:
        raise NoKeyringError("this computer has no keyring")
    return reply["secret"]


def _communicate(child: subprocess.Popen[bytes], message: bytes, seconds: float) -> bytes:
    try:
        return child.communicate(message, min(seconds, _NOTICE_DELAY_SECONDS))[0]
    except subprocess.TimeoutExpired:
        print("Waiting for the keyring; unlock it if it asks.", file=sys.stderr, flush=True)
        return child.communicate(timeout=max(seconds - _NOTICE_DELAY_SECONDS, 0))[0]


def _serve(action: Action, account: str, secret: str) -> dict[str, str]:
    # The package's types are incomplete.
    core: Any = keyring.core
    # Backends that store plain text, or nothing, are not "recommended".
    core.init_backend(core.recommended)
    backend = core.get_keyring()
    if not core.recommended(backend):
        return {}
    before = backend.get_password(SERVICE, account) or ""
    if action == "set":
        backend.set_password(SERVICE, account, secret)
    elif action == "delete" and before:
        backend.delete_password(SERVICE, account)
    return {"secret": before}


if __name__ == "__main__":
    try:
        print(json.dumps(_serve(*json.load(sys.stdin))))
    except Exception as error:  # noqa: BLE001  each backend has its own errors
        print(json.dumps({"error": str(error) or type(error).__name__}))
