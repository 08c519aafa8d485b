"""Converts the properties that have a different form in the Docker Engine's API. No I/O."""

from typing import Any, Final

from . import durations
from .schema import Conversion, Values

_GENERIC: Final = (
    ("namedResourcesSpecs", "NamedResourceSpec", str),
    ("discreteResourcesSpecs", "DiscreteResourceSpec", int),
)


def _assignments(values: Values) -> list[str]:
    return [f"{key}={value}" for key, value in sorted(values.items())]


def _pairs(lines: list[str]) -> Values:
    return {key: value for key, _, value in (line.partition("=") for line in lines if line)}


def _host(line: str) -> Values:
    ip, _, rest = line.partition(" ")
    return {"ip": ip, "host": rest.split(" ")[0]}


def _send_generic(resources: Values) -> list[Values] | None:
    return [
        {name: {"Kind": kind, "Value": convert(value)}}
        for key, name, convert in _GENERIC
        for kind, _, value in (text.partition("=") for text in sorted(resources.get(key) or []))
    ] or None


def _read_generic(resources: list[Values]) -> Values:
    return {
        key: sorted(f"{r[name]['Kind']}={r[name]['Value']}" for r in resources if r.get(name))
        for key, name, _ in _GENERIC
    }


DURATION: Final = Conversion(lambda text: durations.parse(text or "0s") or 0, durations.show)
# The state has "" where Swarm has no value; sending 0 would change the spec.
OPTIONAL_DURATION: Final = Conversion(
    lambda text: None if text == "" else DURATION.send(text), durations.show
)
RATIO: Final = Conversion(lambda text: float(text or 0), lambda ratio: f"{ratio:.1f}")
PERMISSIONS: Final = Conversion(lambda mode: mode, lambda mode: mode & 0o777)
# The Engine has an empty object for true, and nothing for false.
PRESENCE: Final = Conversion(lambda on: dict[str, Any]() if on else None, lambda there: there == {})
LABELS: Final = Conversion(
    lambda labels: {label["label"]: label["value"] for label in labels or ()},
    lambda labels: [{"label": key, "value": value} for key, value in sorted(labels.items())],
)
# Sorted, unlike the official plugin's: in any other order Swarm would take the next update for a
# change and restart every task.
ENVIRONMENT: Final = Conversion(
    lambda env: _assignments({key: value for key, value in env.items() if key}), _pairs
)
OPTIONS: Final = Conversion(lambda lines: _pairs([x for x in lines if "=" in x]), _assignments)
HOSTS: Final = Conversion(
    lambda hosts: [f"{host['ip']} {host['host']}" for host in hosts],
    lambda lines: [_host(line) for line in lines],
)
PREFERENCES: Final = Conversion(
    lambda prefs: [{"Spread": {"SpreadDescriptor": pref}} for pref in prefs],
    lambda prefs: [pref["Spread"]["SpreadDescriptor"] for pref in prefs],
)
GENERIC_RESOURCES: Final = Conversion(_send_generic, _read_generic)
