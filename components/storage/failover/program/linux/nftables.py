"""Drops a stack's outgoing packets when the primary phone's lease (its permission to serve)
expires, with an nftables rule in each container's network namespace."""

import time
from collections.abc import Sequence
from contextlib import suppress

from ..interfaces import FailoverError
from ..state import StackSettings
from . import docker
from .blocking import REQUEST_SECONDS, Commands, ProcessError, in_thread
from .scheduler import uptime

# `meta time` needs Linux 5.4.
_RULES = """add table inet cloudlet
add chain inet cloudlet lease {{ type filter hook output priority 0; policy drop; }}
flush chain inet cloudlet lease
add rule inet cloudlet lease meta time < {end} accept"""


class NftablesFence:
    """Implements :class:`interfaces.Fence` with a rule that accepts packets until a deadline."""

    def __init__(self, settings: StackSettings) -> None:
        self._settings = settings
        self._commands = Commands()
        # The network namespace and current deadline of each container.
        self._fenced: dict[str, tuple[str, float]] = {}

    @in_thread
    def check(self) -> None:
        try:
            self._commands.run("nft", "--check", _RULES.format(end=int(time.time())))
        except ProcessError as error:
            raise FailoverError(
                f"{self._settings.phone} cannot fence the containers of {self._settings.stack}, "
                f"because nft refuses a rule with meta time, which needs Linux 5.4: {error}"
            ) from None

    @in_thread
    def move(self, containers: Sequence[str], end: float) -> None:
        # Read the wall clock first: if the phone freezes here, the deadline only comes sooner.
        rules = _RULES.format(end=int(time.time() - uptime() + end))
        known, self._fenced = self._fenced, {}
        failure = None
        for container in containers:
            namespace, old_end = known.get(container) or (_namespace_of(container), None)
            try:
                if namespace and end != old_end:
                    self._run_in(namespace, "nft", rules)
                    self._fenced[container] = namespace, end
                elif namespace:
                    self._fenced[container] = known[container]
            except ProcessError as error:
                # A container that has exited meanwhile has no namespace, which is no error.
                with suppress(ProcessError):
                    self._run_in(namespace, "true")
                    failure = FailoverError(str(error) or "nft failed")
        if failure:
            raise failure

    def _run_in(self, namespace: str, *words: str) -> None:
        self._commands.run("nsenter", f"-n{namespace}", *words, seconds=REQUEST_SECONDS)


def _namespace_of(container: str) -> str:
    """Returns the path of the container's network namespace; empty if it has exited or uses the
    host's."""
    with suppress(FailoverError):
        path = docker.request("GET", f"/containers/{container}/json")["NetworkSettings"][
            "SandboxKey"
        ]
        return "" if path.endswith("/default") else path
    return ""
