"""Reads ``security_opt``, and refuses the values that ask for a protection which Swarm cannot give.

cloudlet may ignore a value only if no process, port or file is easier to reach without it. A value
that only widens a container's rights is therefore ignored, and one that narrows them is an error.
"""

import re
from collections.abc import Mapping, Sequence

from components.compose.model import Service
from components.compose.node import YamlNode

_NO_NEW_PRIVILEGES = re.compile(r"no-new-privileges(?:[:=](.*))?")
# The spellings of Go's strconv.ParseBool, with which Docker reads this option.
_BOOLEANS = {
    **dict.fromkeys(("1", "t", "T", "true", "True", "TRUE"), True),
    **dict.fromkeys(("0", "f", "F", "false", "False", "FALSE"), False),
}
_DEFAULT_OR_WEAKER = re.compile(
    r"(seccomp|apparmor|systempaths)[:=]unconfined|seccomp[:=]builtin|apparmor[:=]docker-default"
    r"|(label[:=])?disable|writable-cgroups([:=].*)?"
    # Docker applies these only with SELinux, which the phones do not run.
    r"|label[:=](user|role|type|level|filetype):.+"
)
# With cgroup v2, as postmarketOS has it, each container gets a private namespace anyway.
_CGROUPS = ("host|private", "Swarm cannot choose a cgroup namespace; remove this key")
# For each of these ignored keys: the values that protect nothing, and the error for all others.
_NAMESPACES = {
    "cgroup": _CGROUPS,
    "cgroupns_mode": _CGROUPS,
    "ipc": (
        "host|private|shareable|(service|container):.*",
        "Swarm gives each container a private IPC namespace with /dev/shm; remove this key, and "
        "write tmpfs: [/dev/shm:ro] to close that folder",
    ),
    "userns_mode": (
        "host",
        "Swarm cannot give a service its own user namespace; remove this key, and write user: "
        "with an id other than 0",
    ),
}
_BRIDGE = "com.docker.network.bridge."
# The values with which a bridge's option closes nothing.
_OPEN_BRIDGE = {
    "name": ".*",
    "default_bridge": ".*",
    "trusted_host_interfaces": ".*",
    "enable_icc": "true|1",
    "enable_ip_masquerade": "true|1",
    "gateway_mode_ipv4": "nat|nat-unprotected",
    "gateway_mode_ipv6": ".*",
    "host_binding_ipv4": r"0\.0\.0\.0",
    "inhibit_ipv4": "false|0",
}
# Docker skips a mount's option that it does not know, such as a misspelt ro.
_RESTRICTING_OPTION = re.compile(r"\W*(r[o0]?|rro|read.?only|no(exec|suid|dev))\W*", re.IGNORECASE)


def no_new_privileges(security_opt: YamlNode) -> bool:
    """Returns whether a service's ``security_opt`` forbids new privileges."""
    is_on = False
    for item in security_opt.written_items():
        if item.is_mapping:
            item.problem("YAML reads this option as a mapping; remove the space after its colon")
        elif option := _NO_NEW_PRIVILEGES.fullmatch(item.text()):
            value = "true" if option[1] is None else option[1]
            if value not in _BOOLEANS:
                item.problem(f"{item.shown} is unknown; write no-new-privileges:true")
            is_on = _BOOLEANS.get(value, False)
        elif _DEFAULT_OR_WEAKER.fullmatch(item.text()):
            item.report.ignore(item.path)
        elif item.is_text:
            item.problem(
                f"cloudlet cannot apply {item.shown}; remove it to run with Docker's default "
                "profiles, and restrict the service with no-new-privileges, cap_drop or read_only"
            )
    return is_on


def check_namespaces(service: YamlNode) -> None:
    """Reports each key of a service that asks for more isolation than Swarm's containers have."""
    for key, node in service.entries().items():
        if key in _NAMESPACES and node.is_text and node.value:
            harmless, advice = _NAMESPACES[key]
            if not re.fullmatch(harmless, node.text()):
                node.problem(advice)


def forbids_pull(pull_policy: YamlNode) -> bool:
    """Returns whether a service's ``pull_policy`` allows only an image that is built locally."""
    return pull_policy.value in ("never", "build")


def check_pulls(services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]) -> None:
    """Reports each service whose ``pull_policy`` forbids the pull that its image needs. Anybody may
    own an image of that name on Docker Hub."""
    for name, service in services.items():
        keys = {key: child for node in entries[name] for key, child in node.entries().items()}
        is_built = service.build or "build" in keys
        if "pull_policy" in keys and forbids_pull(keys["pull_policy"]) and not is_built:
            keys["pull_policy"].problem(
                "the phones would pull this image from its registry; write build: with the folder "
                "of its Dockerfile, or remove this key if the image in that registry is yours"
            )


def check_network(network: YamlNode, *, is_external: bool) -> None:
    """Reports each key that would close a network, but has no effect on this one."""
    keys = network.entries()
    options = keys["driver_opts"].pairs() if "driver_opts" in keys else {}
    if is_external:
        internal = keys.get("internal")
        is_internal = internal and internal.value is not None and internal.boolean()
        for node in filter(None, (internal if is_internal else None, options.get("encrypted"))):
            node.problem(
                "has no effect on an external network; remove external, or move this key to the "
                "stack that defines the network"
            )
    for name, node in options.items():
        harmless = _OPEN_BRIDGE.get(name.removeprefix(_BRIDGE)) if _BRIDGE in name else None
        if harmless and not re.fullmatch(harmless, str(node.value), re.IGNORECASE):
            node.problem(
                "Swarm's overlay networks do not have this option; remove it, and write "
                "127.0.0.1: before a port to keep it closed, internal: true to cut the network "
                "off, or separate networks to keep services apart"
            )


def check_submounts(bind: YamlNode) -> None:
    """Reports a bind's ``recursive`` that hides or guards the mounts below its source."""
    recursive = bind.entries().get("recursive")
    if recursive and recursive.value in ("disabled", "readonly"):
        recursive.problem(
            "cloudlet cannot restrict the mounts below this folder; remove this key, and mount "
            "only the folders that the service needs, each with read_only if it must not write"
        )


def refuses_mount_option(mount: YamlNode, option: str) -> bool:
    """Reports an unknown ``option`` of a mount's short syntax if it was meant to restrict the
    mount. Returns whether it did."""
    if not _RESTRICTING_OPTION.fullmatch(option):
        return False
    mount.problem(
        f"Docker ignores an option of {mount.shown}, so it protects nothing; write ro for a "
        "read-only mount, or remove the option"
    )
    return True
