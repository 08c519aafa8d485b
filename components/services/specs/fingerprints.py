"""Computes short hashes to detect changed services, networks, secrets and configs. Does no I/O."""

import hashlib
import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import MISSING, fields, replace
from typing import Any, Final, cast

from components.base.slow_hash import slow_hash
from components.compose import Content, Network, Service
from components.compose.identifiers import IMAGE_LABEL, NAMESPACE_LABEL

# The fields that each class of the model had in the first release. The digests of running labs
# include all of them. A newer field counts only if a file sets it, so that an upgrade changes no
# digest and restarts nothing.
_FIRST_RELEASE: Final = {
    "Attachment": "network aliases driver_options",
    "Content": "name external data labels pinned_name",
    "FileReference": "source target uid gid mode",
    "Healthcheck": "test interval timeout start_period retries",
    "Logging": "driver options",
    "Mount": "type target source read_only propagation volume_driver volume_driver_options "
    "volume_labels volume_no_copy tmpfs_size tmpfs_mode",
    "Network": "name external driver attachable internal labels options subnets ipam_driver",
    "Placement": "constraints spread max_replicas_per_node",
    "Port": "target published protocol mode",
    "Resources": "limit_nano_cpus limit_memory reserve_nano_cpus reserve_memory reserve_generic",
    "RestartPolicy": "condition delay max_attempts window",
    "Service": "name image build entrypoint command environment labels container_labels hostname "
    "user working_dir stop_signal stop_grace_period init read_only cap_add cap_drop "
    "sysctls dns dns_search dns_options extra_hosts isolation healthcheck mounts "
    "attachments ports secrets configs mode replicas update rollback restart resources "
    "placement endpoint_mode logging depends_on",
    "UpdatePolicy": "parallelism delay failure_action monitor max_failure_ratio order",
}
# These fields do not affect the digest: a new build changes the image's digest, `own_hosts` are
# applied with the service's next update, and the others only control `up`.
_NOT_OF_SPEC = (
    *("build", "as_written", "may_end", "own_hosts", "secret_marks", "host_ports"),
    *("depends_on_done", "depends_on_outside", "depends_on_started", "depends_on_restart"),
    *("proxied_ports", "called_hostnames", "written_start_period", "has_no_network"),
    *("closed_ports", "has_written_order"),
)
# Keys of the compose file whose names differ from the model's.
_KEYS = {
    "attachments": "networks",
    "container_labels": "labels",
    "endpoint_mode": "deploy.endpoint_mode",
    "labels": "deploy.labels",
    "mode": "deploy.mode",
    "mounts": "volumes",
    "no_new_privileges": "security_opt",
    "placement": "deploy.placement",
    "resources": "deploy.resources",
    "restart": "deploy.restart_policy",
    "rollback": "deploy.rollback_config",
    "update": "deploy.update_config",
}


def content_name(content: Content) -> str:
    """Returns the name of a secret or config in the swarm, which ends with a hash of its content.

    New content thus makes a new object, to which services switch before the old one is removed. A
    name that the compose file sets explicitly gets no hash.
    """
    return content.name if content.pinned_name else f"{content.name}-{fingerprint(content)}"


def fingerprint(content: Content) -> str:
    """Returns a short hash of the content. The hash is slow, to resist guessing of passwords."""
    pairs = sorted((key, value) for key, value in content.labels.items() if key != NAMESPACE_LABEL)
    if content.template_driver:
        pairs.append(("", content.template_driver))
    labels = json.dumps(pairs).encode() if pairs else b""
    return slow_hash((content.data or b"") + labels, content.name, 100_000)[:8]


def network_suffix(network: Network) -> str:
    """Returns the suffix of a network's Pulumi name: a hash of its settings, empty for defaults.

    Swarm cannot change a network. With the suffix, new settings make a new resource, to which the
    old one hands its name and subnet.
    """
    plain = Network(name=network.name, labels={NAMESPACE_LABEL: network.labels[NAMESPACE_LABEL]})
    if network == plain:
        return ""
    text = json.dumps(network, sort_keys=True, default=_fields)
    return f"-{hashlib.sha256(text.encode()).hexdigest()[:8]}"


def spec_digest(service: Service, contents: Iterable[str]) -> str:
    """Returns a hash of the service, its secrets and its configs, ignoring the replica count."""
    counts = _fields(replace(service, **service.as_written, replicas=0, as_compose=False))
    for key in _NOT_OF_SPEC:
        counts.pop(key, None)
    text = json.dumps([counts, *contents], sort_keys=True, default=_fields)
    return slow_hash(text.encode(), service.name, 10_000)[:16]


def digest_at(digest: str, address: str) -> str:
    """Combines a hash from :func:`spec_digest` with the reverse proxy's new address, so that the
    service counts as changed when the proxy moves."""
    return hashlib.sha256(f"{digest} {address}".encode()).hexdigest()[:16]


def spec_parts(
    service: Service, contents: Iterable[str], secrets: Collection[str]
) -> dict[str, str]:
    """Returns a short hash for each compose key of a service, so a preview can name changed keys.

    A value that contains one of ``secrets`` gets a slow hash, to resist guessing. The image
    reference is not hashed unless it contains a secret.
    """
    secrets = [secret for secret in secrets if secret]
    hidden = [json.dumps(secret)[1:-1] for secret in secrets]
    labels = {key: value for key, value in service.labels.items() if key != IMAGE_LABEL}
    service = replace(service, **service.as_written, labels=labels)
    blank = vars(Service(name=service.name, image=service.image))
    parts = {
        _KEYS.get(key, key): _short_hash(value, hidden)
        for key, value in vars(service).items()
        if value != blank[key] and key not in (*_NOT_OF_SPEC, "replicas")
    }
    # The names of secrets and configs include a hash of their content.
    if names := [*contents]:
        parts["content of its secrets and configs"] = _short_hash(names, hidden)
    is_secret = any(secret in service.image for secret in secrets)
    return {"image": _short_hash(service.image, hidden) if is_secret else service.image, **parts}


def is_plain_part(value: object, part: str | None) -> bool:
    """Returns whether ``part``, a hash from :func:`spec_parts`, is the fast hash of ``value``. Only
    a value without a secret gets the fast hash."""
    return _short_hash(value, ()) == part


def _short_hash(value: object, hidden: Collection[str]) -> str:
    text = json.dumps(value, sort_keys=True, default=_fields)
    if any(secret in text for secret in hidden):
        return slow_hash(text.encode(), "", 10_000)[:8]
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def _fields(value: object) -> dict[str, Any]:
    if isinstance(value, Mapping):
        return dict(cast("Mapping[str, Any]", value))
    return hashed_fields(value)


def hashed_fields(value: Any) -> dict[str, Any]:
    """Returns the fields to hash of a dataclass from a parsed compose file, such as a Service."""
    first = _FIRST_RELEASE.get(type(value).__name__, "").split()
    values_by_field = {item.name: getattr(value, item.name) for item in fields(value)}
    defaults = {
        item.name: item.default if item.default_factory is MISSING else item.default_factory()
        for item in fields(value)
    }
    return {
        key: values_by_field[key]
        for key in values_by_field
        if key in first or values_by_field[key] != defaults[key]
    }
