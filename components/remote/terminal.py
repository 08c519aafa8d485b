"""Runs a command that reads its password from a terminal only, as doas does."""

import re

from components.base.polling import Deadline

from .ssh import CommandResult, PhoneError, Session, connection_error

# Matches only an unfinished last line, because sudo's lecture also contains "password".
_PROMPT = re.compile(rb"(?i)password[^\r\n]*:\s*\Z")
TERMINAL_TIMEOUT_SECONDS = 30.0


def run_with_password(
    session: Session, command: str, secret: str, seconds: float = TERMINAL_TIMEOUT_SECONDS
) -> CommandResult:
    """Runs ``command`` on a terminal, and types ``secret`` at its password prompt.

    It types the secret only once: a second prompt means that it is wrong, and three wrong attempts
    may lock the account. The result's ``stdout`` has all output, with the secret masked.

    Raises:
        PhoneError: the command timed out, or the connection broke.
    """
    # Switch off the terminal's echo now: the command may do that too late.
    channel = session.open_channel(f"stty -echo; export LC_ALL=C; {command}", terminal=True)
    deadline = Deadline(seconds)
    output, has_typed = bytearray(), False
    try:
        while True:
            channel.settimeout(max(deadline.remaining, 0.01))
            block = channel.recv(4096)
            if not block:
                break
            output += block
            if _PROMPT.search(output):
                if has_typed:
                    return _result(1, output, secret)
                channel.sendall(f"{secret}\n".encode())
                has_typed = True
                output.clear()
        return _result(channel.recv_exit_status(), output, secret)
    except TimeoutError:
        raise PhoneError(
            f"{session.host.name}: a command that asks for the password did not end within "
            f"{seconds:.0f} s"
        ) from None
    except OSError as error:
        raise connection_error(session.host, error) from None
    finally:
        channel.close()


def _result(status: int, output: bytearray, secret: str) -> CommandResult:
    text = output.decode("utf-8", "replace").replace("\r\n", "\n").strip()
    if secret:
        text = text.replace(secret, "[secret]")
    return CommandResult(status=status, stdout=text, stderr="")
