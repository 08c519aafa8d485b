"""Reads a phone's hardware facts and current configuration with one script, over one SSH login.

The result is cached, so that all resources of a phone share one query.
"""

import base64
import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from components.remote import pace, shell
from components.remote.logins import connect
from components.remote.scripts import checked
from components.remote.ssh import Host, PhoneError
lazy from components.dynamic import echo_once
lazy from components.dynamic.memo import cached, invalidate

from .battery import ChargeLimit, parse_limit
from .packages import PackageRecord, Release

# A refresh reads all resources of a phone at almost the same time.
CACHE_SECONDS = 20.0
SURVEY_TIMEOUT_SECONDS = 45.0
# As root if that needs no password, otherwise as the user: the survey must also work when somebody
# has removed the rule for root. A refused sudo or doas reads no input.
_COMMAND = "{as_root} || exec {as_user}"

FACTS = (
    "architecture",
    "docker_version",
    "model",
    "kernel",
    "can_encrypt",
    "os",
    "memory_mb",
    "free_disk_mb",
    "battery_percent",
    "battery_decidegrees",
)


@dataclass(frozen=True, kw_only=True)
class WifiStatus:
    """The wifi connection. ``ssid`` is empty if disconnected; ``signal`` is in percent."""

    ssid: str
    autoconnect: bool
    priority: int
    signal: int | None


@dataclass(frozen=True, kw_only=True)
class DockerStatus:
    """The state of a phone's Docker. ``state`` is "silent" if dockerd runs but does not respond.

    ``awaits_wifi`` says whether Docker waits for the wifi at boot; it is ``None`` without wifi.
    ``containers`` counts running containers. ``lost_rules`` says that Docker's firewall rules were
    deleted. ``links_left`` are network interfaces left by a Docker restart, which block tasks.
    ``missing_files`` are files that cloudlet's Docker setup wrote and that are now gone.
    """

    state: Literal["running", "stopped", "silent", "missing"]
    at_boot: bool
    awaits_wifi: bool | None
    user_may_use: bool
    containers: int | None
    lost_rules: bool
    version: str
    daemon_json: str
    links_left: str = ""
    missing_files: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class LocalNode:
    """The phone's own ``LocalNodeState``, ``NodeID`` and ``NodeAddr``; empty without Docker.
    Other nodes reach a manager at ``raft_address``, which a restore takes from the backup."""

    state: str
    node_id: str
    address: str
    is_manager: bool = False
    raft_address: str = ""


@dataclass(frozen=True, kw_only=True)
class FirewallStatus:
    """A summary of the rules that cloudlet added to a phone's default-drop firewall.

    ``now`` and ``at_boot`` each have the number of rules, the phone's address and Swarm's data path
    port: ``3 192.168.8.12 4789``. ``passes_containers`` says whether containers have egress.
    """

    now: str
    at_boot: str
    passes_containers: bool = True


@dataclass(frozen=True, kw_only=True)
class Survey:
    """A snapshot of one phone's state.

    ``root``: the user becomes root without a password. ``firewall`` is ``None`` if no firewall
    drops traffic, or if ``root`` is false. ``clock_off`` is how many seconds the phone's clock is
    ahead of this computer's. ``facts`` has only those :data:`FACTS` that the phone reported.
    ``charge_limit`` is ``None`` without a battery. ``repairs``
    are the watchdog's restarts of Docker in the last day, with their time and reason; ``unreached``
    is what the watchdog keeps failing to reach. ``unproven_probes`` are the watchdog's probes that
    fail, and have never succeeded with this Docker. ``addresses`` are the phone's IPv4 addresses.
    ``plain_links`` and ``broken_links`` have the addresses of the phones with which this one's
    WireGuard is not yet in use, or does not work.
    """

    facts: Mapping[str, str]
    root: bool
    clock_off: float
    docker: DockerStatus
    swarm: LocalNode
    wifi: WifiStatus | None
    firewall: FirewallStatus | None
    free_memory_mb: int | None
    battery_percent: int | None
    battery_celsius: float | None
    # With `acme`: the certificate's expiry, its lifetime in seconds, and lego's last error.
    certificate: str = ""
    charge_limit: ChargeLimit | None = None
    repairs: tuple[tuple[int, str], ...] = ()
    unreached: str = ""
    unproven_probes: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    plain_links: tuple[str, ...] = ()
    broken_links: tuple[str, ...] = ()
    # Both are None until the phone's daily check has recorded them.
    packages: PackageRecord | None = None
    release: Release | None = None

    @property
    def memory_mb(self) -> int | None:
        return _integer(self.facts.get("memory_mb", ""))

    @property
    def free_disk_mb(self) -> int | None:
        return _integer(self.facts.get("free_disk_mb", ""))


def survey(host: Host, *, query_timeout: float = 8.0, with_links: bool = False) -> Survey:
    """Reads the phone's state. ``query_timeout`` limits each Docker or NetworkManager query. Trying
    its links takes seconds if another phone is off. Raises PhoneError."""
    printed, asked_at = _run_survey(host, query_timeout, *(["links"] if with_links else []))
    return parse(printed, asked_at=asked_at, answered_at=time.time())


def read_facts(host: Host) -> dict[str, str]:
    """Reads a phone's hardware and software facts, but not its configuration, which saves time.

    It adds a new SSH connection to the pool, because the Docker setup may just have added the user
    to the group docker, which applies only to new logins. Raises PhoneError.
    """
    printed, _ = _run_survey(host, 8.0, "facts", fresh=True)
    return _facts(shell.parse_facts(printed))


def _run_survey(
    host: Host, query_timeout: float, *parts: str, fresh: bool = False
) -> tuple[str, float]:
    """Runs ``survey.sh``, and returns its output and its start time by this computer's clock."""
    arguments = (host.user, *parts)
    command = _COMMAND.format(
        as_root=shell.command(*arguments, root=True), as_user=shell.command(*arguments)
    )
    with connect(host, fresh=fresh) as session:
        timeout = query_timeout + pace.for_speed(host.name)
        text = shell.script("survey.sh", {"SECONDS_FOR_ONE": f"{timeout:.0f}"})
        seconds = SURVEY_TIMEOUT_SECONDS + pace.for_job(host.name)
        asked_at = time.time()
        printed = checked(session, session.run(command, text, seconds))
    if "clock=" not in printed:
        raise PhoneError(f"{host.name}: the script that reads its state was ended; try again")
    return printed, asked_at


def cached_survey(host: Host) -> Survey | None:
    """Returns the phone's state, cached briefly. On failure, prints the error and returns None."""

    def read_or_warn() -> Survey | None:
        try:
            return survey(host)
        except PhoneError as error:
            # A line of its own, because other resources of the phone print the same error.
            echo_once(str(error))
            echo_once(f"{host.name}: its facts stay as they are in the state")
            return None

    return cached(_key(host), read_or_warn, CACHE_SECONDS)


def invalidate_survey(host: Host) -> None:
    """Discards the phone's cached state. Call it after any change to the phone."""
    invalidate(_key(host))


def parse(text: str, *, asked_at: float, answered_at: float) -> Survey:
    """Parses the output of ``survey.sh``, which ran between the two times on this computer."""
    reported = shell.parse_facts(text)
    return Survey(
        facts=_facts(reported),
        certificate=reported.get("certificate", ""),
        root=reported.get("root") == "yes",
        clock_off=_clock_offset(float(reported["clock"]), asked_at, answered_at),
        docker=_docker(reported),
        swarm=LocalNode(
            state=reported.get("swarm_state", ""),
            node_id=reported.get("swarm_node_id", ""),
            address=reported.get("swarm_address", ""),
            is_manager=reported.get("swarm_manager") == "true",
            raft_address=reported.get("swarm_raft_address", "").rpartition(":")[0],
        ),
        wifi=_wifi(reported),
        firewall=_firewall(reported),
        free_memory_mb=_integer(reported.get("free_memory_mb", "")),
        battery_percent=_integer(reported.get("battery_percent", "")),
        battery_celsius=_tenths(reported.get("battery_decidegrees", "")),
        charge_limit=parse_limit(reported.get("charge_limit", "")),
        repairs=tuple(
            (at, reason)
            for key, reason in reported.items()
            if (at := _integer(key.removeprefix("repair_")))
            and 0 <= float(reported["clock"]) - at < 24 * 3600
        ),
        unreached=reported.get("unreached", ""),
        unproven_probes=tuple(reported.get("unproven_probes", "").split()),
        addresses=tuple(reported.get("addresses", "").split()),
        plain_links=tuple(reported.get("plain_links", "").split()),
        broken_links=tuple(reported.get("broken_links", "").split()),
        packages=PackageRecord.parse(reported),
        release=Release.parse(reported),
    )


def _facts(reported: Mapping[str, str]) -> dict[str, str]:
    return {name: reported[name] for name in FACTS if reported.get(name)}


def _clock_offset(clock: float, earliest: float, latest: float) -> float:
    """Returns the seconds by which ``clock`` is after ``latest``, or (negative) before
    ``earliest``. Returns 0 if it is between them."""
    return min(clock - earliest, 0.0) or max(clock - latest, 0.0)


def _docker(reported: Mapping[str, str]) -> DockerStatus:
    state = reported.get("docker", "missing")
    awaits = reported.get("docker_awaits_wifi")
    return DockerStatus(
        state=state if state in ("running", "stopped", "silent") else "missing",
        at_boot=reported.get("docker_at_boot") == "yes",
        awaits_wifi=None if awaits is None else awaits == "yes",
        user_may_use=reported.get("user_may_use_docker") == "yes",
        containers=_integer(reported.get("containers_running", "")),
        lost_rules=reported.get("docker_rules") == "gone",
        version=reported.get("docker_version", ""),
        daemon_json=base64.b64decode(reported.get("daemon_json", "")).decode(errors="replace"),
        links_left=reported.get("docker_links_left", ""),
        missing_files=tuple(reported.get("missing_files", "").split()),
    )


def _wifi(reported: Mapping[str, str]) -> WifiStatus | None:
    if "wifi_device" not in reported:
        return None
    return WifiStatus(
        ssid=reported.get("wifi_ssid", ""),
        autoconnect=reported.get("wifi_autoconnect") == "yes",
        priority=_integer(reported.get("wifi_priority", "")) or 0,
        signal=_integer(reported.get("wifi_signal", "")),
    )


def _firewall(reported: Mapping[str, str]) -> FirewallStatus | None:
    if reported.get("firewall") != "drops":
        return None
    return FirewallStatus(
        now=reported.get("firewall_lets_in", ""),
        at_boot=reported.get("firewall_at_boot", ""),
        passes_containers=reported.get("containers_get_out") != "no",
    )


def _integer(text: str) -> int | None:
    try:
        return int(text)
    except ValueError:
        return None


def _tenths(text: str) -> float | None:
    number = _integer(text)
    return None if number is None else number / 10


def _key(host: Host) -> tuple[str, Host]:
    return ("survey", host)
