"""Describes a phone's desired and actual settings (wifi, clock, …) as text. Does no I/O."""

import json
from collections.abc import Mapping, Sequence
from typing import Any, cast

from . import daemon_json
from .survey import DockerStatus, FirewallStatus, Survey, WifiStatus

PRIORITY = 100
# clock.sh corrects larger differences. It counts whole seconds, and the answer takes time, too.
MAX_CLOCK_SKEW_SECONDS = 7
# The number of rules that network.sh adds for Swarm's three ports and encrypted overlays.
FIREWALL_RULES = 3

# In the order of repair: everything needs root, and without the right clock and wifi, Docker does
# not find its swarm.
ASPECTS = ("root", "clock", "wifi", "daemon_json", "boot", "docker", "firewall")

# Templates for drift messages. The fields are the actual and the expected value.
_DESCRIPTIONS = {
    "root": "becoming root {}",
    "clock": "the clock is {}",
    "wifi": "the wifi is {}, should be {}",
    "boot": "at boot, the phone {}",
    "docker": "Docker is {}",
    "firewall": "the firewall {}",
}


def wanted(*, ssid: str | None, daemon: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the desired value of each managed phone setting; ``wifi`` only if configured."""
    aspects: dict[str, Any] = {
        "root": "without a password",
        "clock": "right",
        "daemon_json": dict(daemon),
        "boot": "starts Docker",
        "docker": "running",
        "firewall": "lets swarm in",
    }
    if ssid is not None:
        aspects["wifi"] = f"{ssid.strip()}, priority {PRIORITY}"
    return aspects


def observed(
    survey: Survey, *, daemon: Mapping[str, Any], address: str, data_path_port: int
) -> dict[str, Any]:
    """Returns the actual value of each managed phone setting, to compare with :func:`wanted`.

    ``daemon`` has the keys that cloudlet manages in ``daemon.json``.
    """
    return {
        "root": "without a password" if survey.root else "asks for a password",
        "clock": _clock(survey.clock_off),
        "daemon_json": _daemon(survey.docker.daemon_json, daemon),
        "boot": _boot(survey.docker),
        "docker": _docker(survey.docker),
        "firewall": _firewall(survey.firewall, f"{FIREWALL_RULES} {address} {data_path_port}"),
        "wifi": _wifi(survey.wifi),
    }


def differing(one: Mapping[str, Any], other: Mapping[str, Any]) -> Sequence[str]:
    """Returns the phone settings that differ, in the order in which they must be repaired."""
    return [aspect for aspect in ASPECTS if one.get(aspect) != other.get(aspect)]


def describe(aspect: str, actual: Any, expected: Any) -> str:
    """Returns a short drift message for a phone setting, such as "the clock is 9 s ahead"."""
    if aspect != "daemon_json":
        return _DESCRIPTIONS[aspect].format(_value(actual), _value(expected))
    if not isinstance(actual, Mapping) or not isinstance(expected, Mapping):
        return f"daemon.json {_value(actual)}"
    one, other = cast("Mapping[str, Any]", actual), cast("Mapping[str, Any]", expected)
    return "daemon.json: " + "; ".join(
        f"{key} is {_value(one.get(key))}, should be {_value(other.get(key))}"
        for key in sorted({*one, *other})
        if one.get(key) != other.get(key)
    )


def advise(aspect: str, actual: Any) -> str:
    """Returns the manual fix for a phone setting that cloudlet cannot repair; otherwise empty."""
    if aspect == "daemon_json" and not isinstance(actual, Mapping):
        return "correct or remove the file on the phone"
    return ""


def _value(value: Any) -> str:
    if value is None:
        return "missing"
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True)


def _clock(off: float) -> str:
    if abs(off) <= MAX_CLOCK_SKEW_SECONDS:
        return "right"
    return f"{abs(off):.0f} s {'ahead' if off > 0 else 'behind'}"


def _daemon(text: str, managed: Mapping[str, Any]) -> Any:
    try:
        current = daemon_json.parse(text)
    except daemon_json.DaemonJsonError as error:
        return str(error)
    if daemon_json.merge(current, managed) == current:
        return dict(managed)
    return {key: current[key] for key in managed if key in current}


def _boot(docker: DockerStatus) -> str:
    if not docker.at_boot:
        return "does not start Docker"
    if docker.awaits_wifi is False:
        return "starts Docker without waiting for the wifi"
    if docker.missing_files:
        return f"will not find {', '.join(docker.missing_files)}"
    return "starts Docker"


def _docker(docker: DockerStatus) -> str:
    if docker.state == "running" and not docker.user_may_use:
        return "running, but the user may not use it"
    if docker.lost_rules:
        return "running, but without its firewall rules"
    if docker.links_left:
        return (
            f"running, but cannot use overlay networks because of leftovers ({docker.links_left})"
        )
    return docker.state


def _firewall(firewall: FirewallStatus | None, rules: str) -> str:
    if firewall is None:
        return "lets swarm in"
    if firewall.now != rules:
        return "keeps the swarm out"
    if not firewall.passes_containers:
        return "lets the swarm in, but no container out"
    return (
        "lets swarm in"
        if firewall.at_boot == rules
        else "will keep the swarm out after the next boot"
    )


def _wifi(wifi: WifiStatus | None) -> str:
    if wifi is None:
        return "missing"
    if not wifi.ssid:
        return "on no network"
    manual = "" if wifi.autoconnect else ", without autoconnect"
    return f"{wifi.ssid}, priority {wifi.priority}{manual}"
