"""Lists and installs the package upgrades of a phone."""

from collections.abc import Sequence
from dataclasses import dataclass

from components.base.polling import Deadline, clock
from components.phones.packages import Release, Update, parse_updates
from components.remote.scripts import run_script
from components.remote.shell import parse_facts
from components.remote.ssh import Host, PhoneError, UnreachableError, connect

SCRIPT = "upgrade.sh"
# Long enough for an old phone on a slow wifi to install a new kernel and Docker.
INSTALL_TIMEOUT_SECONDS = 3600.0
POLL_SECONDS = 3.0
# An upgrade may restart the phone's network.
OUTAGE_TIMEOUT_SECONDS = 180.0


@dataclass(frozen=True, kw_only=True)
class Check:
    """The packages that have a newer version or are half installed, and the phone's release."""

    updates: Sequence[Update]
    release: Release | None = None


def check(host: Host) -> Check:
    """Lets the phone look for updates, which also renews what `status` reports.

    Raises:
        PhoneError: the phone could not update its package index, or packages conflict.
    """
    with connect(host) as session:
        printed = run_script(session, SCRIPT, "waiting")
    facts = parse_facts(printed)
    return Check(updates=parse_updates(printed, facts["clock"]), release=Release.parse(facts))


def upgradable(host: Host) -> list[str]:
    """Returns the names of the packages that :func:`check` finds."""
    return [update.name for update in check(host).updates]


def is_unfinished(host: Host) -> bool:
    """Returns whether a package upgrade began on the phone, and was never marked as complete."""
    with connect(host) as session:
        return run_script(session, SCRIPT, "unfinished").strip() == "yes"


def finish(host: Host) -> None:
    """Marks the upgrade as complete on the phone, after a successful reboot."""
    with connect(host) as session:
        run_script(session, SCRIPT, "finish")


def install(host: Host) -> None:
    """Upgrades all packages. If an upgrade runs already, waits for that one.

    Raises:
        PhoneError: the upgrade failed or timed out, or the phone became unreachable.
    """
    with connect(host) as session:
        run_script(session, SCRIPT, "start")
    deadline, outage = Deadline(INSTALL_TIMEOUT_SECONDS), Deadline(OUTAGE_TIMEOUT_SECONDS)
    while not deadline.expired:
        clock.sleep(POLL_SECONDS)
        try:
            with connect(host) as session:
                state, _, words = run_script(session, SCRIPT, "result").partition("\n")
        except UnreachableError:
            if outage.expired:
                raise
            continue
        outage.restart()
        if state == "done":
            return
        if state == "failed":
            last = words.strip() or "it was cut off"
            raise PhoneError(f"{host.name}: the upgrade of its packages failed:\n{last}")
    minutes = INSTALL_TIMEOUT_SECONDS // 60
    raise PhoneError(f"{host.name}: the upgrade of its packages still runs after {minutes:.0f} min")
