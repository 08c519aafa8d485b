"""Diagnoses a stalled join, by testing whether the phone can connect to any manager."""

import shlex
from collections.abc import Sequence
from functools import partial

from components.base.polling import wait_until
from components.remote import pace
from components.remote.logins import connect
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError

CONNECT_TIMEOUT_SECONDS = 5
# A manager may be restarting, and a wifi may drop for a moment.
RETRY_TIMEOUT_SECONDS = 15.0
# A swarm rarely has more managers, and sshd allows ten sessions.
MAX_MANAGERS = 7


def require_manager(host: Host, managers: Sequence[str]) -> None:
    """Raises PhoneError if the phone can connect to none of ``managers`` (``ADDRESS:PORT``)."""
    targets = managers[:MAX_MANAGERS]

    def reaches_one() -> bool:
        return any(map_all(partial(connects, host), targets))

    if targets and not wait_until(reaches_one, RETRY_TIMEOUT_SECONDS, every=2.0):
        raise PhoneError(
            f"{host.name} cannot join the swarm, because it cannot connect to a manager at "
            f"{', '.join(targets)}. Check that the managers have these addresses, that the phone "
            "is in their network, and that neither a firewall nor the router's client isolation "
            "keeps the phones apart"
        )


def connects(host: Host, target: str) -> bool:
    """Returns whether the phone can open a TCP connection to ``ADDRESS:PORT``."""
    address, _, port = target.rpartition(":")
    # Debian's nc has no -z.
    words = ["busybox", "nc", "-w", str(CONNECT_TIMEOUT_SECONDS), address, port, "-e", "true"]
    seconds = 4 * CONNECT_TIMEOUT_SECONDS + pace.for_answer(host.name)
    with connect(host) as session:
        return session.run(shlex.join(words), seconds=seconds).status == 0
