"""Sends failover requests to phones, with an SSH key that can only run ``failover.sh answer``."""

from collections.abc import Awaitable, Callable
from contextlib import suppress

from ..interfaces import STALL_SECONDS, FailoverError, PeerUnreachableError
from ..state import StackSettings
from . import PLACE
from .blocking import REQUEST_SECONDS, Commands, ProcessError, in_thread
from .btrfs import BtrfsStore

# The config reuses connections, because sshd logs each login to flash storage.
_SSH = ("ssh", "-F", f"{PLACE}/ssh_config")
# A snapshot gets a connection of its own, so that no lease waits behind it. So its login may
# also take as long as a slow phone needs.
_FOR_DATA = ("-C", "-S", "none", "-o", "ServerAliveInterval=15", "-o", "ConnectTimeout=30")
_CONNECTION_FAILED = 255


class SshPeers:
    """Implements :class:`interfaces.Peers`. ``answer_self`` handles requests to this phone."""

    def __init__(
        self,
        settings: StackSettings,
        store: BtrfsStore,
        answer_self: Callable[[str], Awaitable[str]],
    ) -> None:
        self._settings = settings
        self._store = store
        self._answer_self = answer_self
        self._commands = Commands()

    async def call(self, phone: str, request: str) -> str:
        if phone == self._settings.phone:
            return await self._answer_self(request)
        return await self._call(phone, request)

    @in_thread
    def _call(self, phone: str, request: str) -> str:
        name, _, arguments = request.partition(" ")
        # Before its first snapshot, a phone writes a whole store. It continues after a timeout.
        seconds = STALL_SECONDS if name == "latest" else REQUEST_SECONDS
        words = (*_SSH, phone, name, self._settings.stack, arguments)
        try:
            return self._commands.run(*words, seconds=seconds).rstrip("\n")
        except ProcessError as error:
            raise _failure(phone, error, is_broken=error.status is None) from None

    @in_thread
    def send(self, phone: str, snapshot: str, parent: str) -> None:
        commands = self._store.commands
        sender = self._store.start_send(snapshot, parent)
        try:
            assert sender.stdout
            words = (*_SSH, *_FOR_DATA, phone, "receive", self._settings.stack, snapshot)
            ssh = commands.start(*words, stdin=sender.stdout.fileno())
            commands.finish(ssh, STALL_SECONDS, unless_busy=True)
        except ProcessError as error:
            raise _failure(phone, error, is_broken=False) from None
        finally:
            # Only the receiver knows whether the snapshot is complete.
            sender.kill()
            with suppress(ProcessError):
                commands.finish(sender)


def _failure(phone: str, error: ProcessError, *, is_broken: bool) -> FailoverError:
    text = str(error) and f"{phone}: {error}"
    was_killed = error.status is not None and error.status < 0
    if is_broken or was_killed or error.status == _CONNECTION_FAILED:
        return PeerUnreachableError(text)
    return FailoverError(text)
