"""Flattens Docker's service spec into a list of settings with compose key names. Does no I/O."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final, cast

from components.compose.identifiers import (
    GUARD_PORTS,
    GUARDED_LABEL,
    IMAGE_LABEL,
    KEPT_LABELS,
    NAMESPACE_LABEL,
    NEEDS_LABEL,
    NOWHERE,
    OWNER_STOPPED_LABEL,
    PERIODIC_LABEL,
    SCHEDULE_LABEL,
    TIMEOUT_LABEL,
    TIMETABLE_LABEL,
    TIMEZONE_LABEL,
)
from components.compose.model import ENDLESS
from components.compose.storage import strip_home_constraints
from components.compose.units import format_exact_duration, format_exact_size
from components.remote.swarm_objects import (
    AttachmentSpec,
    DnsSpec,
    DriverSpec,
    HealthSpec,
    ModeSpec,
    MountSpec,
    PlacementSpec,
    PortSpec,
    ResourceAmounts,
    ResourcesSpec,
    ServiceSpec,
    UlimitSpec,
)

from .docker_spec import OWN_HOST
from .drift import PLACES, POLICIES, value_at

# Masks secrets in a string. For an environment variable, it receives ``NAME=value``.
Show = Callable[[str], str]
Settings = Iterator[tuple[str, str]]

_DURATIONS: Final = frozenset(
    {"Delay", "Window", "Monitor", "Interval", "Timeout", "StartPeriod", "StartInterval"}
)
_RESOURCES: Final = {"NanoCPUs": "cpus", "MemoryBytes": "memory", "Pids": "pids"}
_DNS: Final = {"Nameservers": "dns", "Search": "dns_search", "Options": "dns_opt"}
_MODES: Final = {"ReplicatedJob": "replicated-job", "GlobalJob": "global-job"}
_READABLE_FILE: Final = {"UID": "0", "GID": "0", "Mode": 0o444}


def settings(spec: ServiceSpec, show: Show, keys: Iterable[str] = PLACES) -> Settings:
    """Yields (key, value) for each setting under the compose ``keys``, except image and replicas.
    ``show`` masks secrets, and does not affect the number or order of the settings."""
    for key in keys:
        value = value_at(spec, key)
        if key in POLICIES:
            value = dict(POLICIES[key]) | cast("dict[str, Any]", value or {})
        if value is not None and key != "image":
            yield from _FORMATS.get(key, _plain)(key.removeprefix("deploy."), value, show)


def _plain(key: str, value: Any, show: Show) -> Settings:
    if isinstance(value, Mapping):
        for name, inner in sorted(cast("dict[str, Any]", value).items()):
            words = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name).lower()
            yield from (_duration if name in _DURATIONS else _plain)(f"{key}.{words}", inner, show)
    elif isinstance(value, list):
        if value:
            yield key, ", ".join(_text(item, show) for item in cast("list[Any]", value))
    else:
        yield key, _text(value, show)


def _text(value: Any, show: Show) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return show(value) if isinstance(value, str) else str(value)


def _duration(key: str, value: int, _show: Show) -> Settings:
    yield key, format_exact_duration(value)


def _command(key: str, words: list[str], show: Show) -> Settings:
    def quoted(word: str) -> str:
        if word and not re.search(r"""[\s'"]""", word):
            return word
        return '"' + word.replace('"', '\\"') + '"' if "'" in word else f"'{word}'"

    yield key, " ".join(quoted(show(word)) for word in words)


def _environment(key: str, variables: list[str], show: Show) -> Settings:
    for variable in variables:
        name = variable.partition("=")[0]
        yield f"{key}.{name}", show(variable).removeprefix(f"{name}=")


def _map(key: str, values: Mapping[str, str], show: Show) -> Settings:
    for name in sorted(values.keys() - {IMAGE_LABEL, NAMESPACE_LABEL}):
        yield f"{key}.{name}", show(values[name])


def _service_labels(_key: str, values: Mapping[str, str], show: Show) -> Settings:
    own_labels = (SCHEDULE_LABEL, TIMEZONE_LABEL, TIMEOUT_LABEL, NEEDS_LABEL, OWNER_STOPPED_LABEL)
    yield from (
        (label.removeprefix("cloudlet."), show(values[label]))
        for label in own_labels
        if label in values
    )
    derived = (TIMETABLE_LABEL, GUARDED_LABEL, PERIODIC_LABEL, *KEPT_LABELS)
    written = {name: values[name] for name in values.keys() - {*own_labels, *derived}}
    yield from _map("deploy.labels", written, show)


def _security(key: str, is_on: bool, _show: Show) -> Settings:
    if is_on:
        yield key, "no-new-privileges=true"


def _ulimits(key: str, limits: list[UlimitSpec], _show: Show) -> Settings:
    for limit in limits:
        yield f"{key}.{limit['Name']}", f"soft {limit['Soft']}, hard {limit['Hard']}"


def _dns(_key: str, config: DnsSpec, show: Show) -> Settings:
    for name, key in _DNS.items():
        yield from _plain(key, config.get(name, []), show)


def _hosts(key: str, lines: list[str], show: Show) -> Settings:
    yield from _plain(key, [line for line in lines if not line.endswith(f" {OWN_HOST}")], show)


def _healthcheck(key: str, check: HealthSpec, show: Show) -> Settings:
    rest = {name: value for name, value in check.items() if name != "Test"}
    if rest.get("Retries") == ENDLESS:
        rest["Retries"] = "endless"
    if "Test" in check:
        yield from _command(f"{key}.test", check["Test"], show)
    yield from _plain(key, rest, show)


def _mounts(key: str, mounts: list[MountSpec], show: Show) -> Settings:
    for mount in mounts:
        volume = mount.get("VolumeOptions", {})
        driver = volume.get("DriverConfig", {})
        tmpfs = mount.get("TmpfsOptions", {})
        options = {
            "subpath": volume.get("Subpath"),
            "driver": driver.get("Name"),
            "propagation": mount.get("BindOptions", {}).get("Propagation"),
            "size": format_exact_size(tmpfs["SizeBytes"]) if "SizeBytes" in tmpfs else "",
            "mode": f"{tmpfs['Mode']:04o}" if "Mode" in tmpfs else "",
        }
        pairs = [
            *((name, show(value)) for name, value in options.items() if value),
            *_map("driver_opts", driver.get("Options", {}), show),
            *_map("labels", volume.get("Labels", {}), show),
        ]
        words = [
            show(mount.get("Source") or mount["Type"]),
            *(["ro"] if mount.get("ReadOnly") else []),
            *(["nocopy"] if volume.get("NoCopy") else []),
            *(f"{name}={value}" for name, value in pairs),
        ]
        yield f"{key} {show(mount['Target'])}", ", ".join(words)


def _files(key: str, items: list[Mapping[str, Any]], show: Show) -> Settings:
    for item in items:
        file = item["File"]
        words = [show(item.get("SecretName") or item["ConfigName"])]
        words += [
            f"{name.lower()}={f'{file[name]:04o}' if name == 'Mode' else show(file[name])}"
            for name, default in _READABLE_FILE.items()
            if file[name] != default
        ]
        yield f"{key} {show(file['Name'])}", ", ".join(words)


def _networks(key: str, networks: list[AttachmentSpec], show: Show) -> Settings:
    yield key, ", ".join(sorted(network["Target"] for network in networks))
    for network in networks:
        prefix = f"{key}.{network['Target']}"
        yield from _plain(f"{prefix}.aliases", network.get("Aliases", []), show)
        yield from _map(f"{prefix}.driver_opts", network.get("DriverOpts", {}), show)


def _logging(key: str, driver: DriverSpec, show: Show) -> Settings:
    if driver.get("Name"):
        yield f"{key}.driver", show(driver.get("Name", ""))
    yield from _map(f"{key}.options", driver.get("Options", {}), show)


def _resources(_key: str, resources: ResourcesSpec, _show: Show) -> Settings:
    for section, prefix in (("Limits", ""), ("Reservations", "reserved ")):
        given: ResourceAmounts = resources.get(section, {})
        for name, key in _RESOURCES.items():
            if amount := given.get(name):
                cpus = f"{amount / 10**9:.9f}".rstrip("0").rstrip(".")
                texts = {"cpus": cpus, "memory": format_exact_size(amount)}
                yield prefix + key, texts.get(key, str(amount))
        for generic in (
            resource["DiscreteResourceSpec"] for resource in given.get("GenericResources", ())
        ):
            yield f"{prefix}generic {generic['Kind']}", str(generic["Value"])


def _placement(_key: str, placement: PlacementSpec, show: Show) -> Settings:
    constraints = strip_home_constraints(placement.get("Constraints", ()))
    yield from _plain("constraints", [rule for rule in constraints if rule != NOWHERE], show)
    spread = [
        preference["Spread"]["SpreadDescriptor"] for preference in placement.get("Preferences", ())
    ]
    yield from _plain("preferences.spread", spread, show)
    if limit := placement.get("MaxReplicas"):
        yield "max_replicas_per_node", str(limit)


def _ports(key: str, ports: Iterable[PortSpec], _show: Show) -> Settings:
    def is_guard(port: PortSpec) -> bool:
        number = port["TargetPort"]
        is_own = port["Protocol"] == "udp" and port.get("PublishedPort") == number
        return is_own and port["PublishMode"] == "host" and number in GUARD_PORTS

    def words(port: PortSpec) -> str:
        published = f"{number}:" if (number := port.get("PublishedPort")) else ""
        protocol = "" if port["Protocol"] == "tcp" else f"/{port['Protocol']}"
        mode = " (host)" if port["PublishMode"] == "host" else ""
        return f"{published}{port['TargetPort']}{protocol}{mode}"

    yield from _plain(key, [words(port) for port in ports if not is_guard(port)], str)


def _mode(key: str, mode: ModeSpec, _show: Show) -> Settings:
    for name in mode:
        yield key, _MODES.get(name, name.lower())


_FORMATS: Final[Mapping[str, Callable[[str, Any, Show], Settings]]] = {
    "entrypoint": _command,
    "command": _command,
    "environment": _environment,
    "labels": _map,
    "stop_grace_period": _duration,
    "security_opt": _security,
    "sysctls": _map,
    "ulimits": _ulimits,
    "dns": _dns,
    "extra_hosts": _hosts,
    "healthcheck": _healthcheck,
    "volumes": _mounts,
    "secrets": _files,
    "configs": _files,
    "networks": _networks,
    "logging": _logging,
    "deploy.resources": _resources,
    "deploy.placement": _placement,
    "ports": _ports,
    "deploy.labels": _service_labels,
    "deploy.mode": _mode,
}
