"""Lists the keys of a service that Swarm supports, ignores or refuses.

A key may be ignored only if that exposes nothing; ``protections.py`` refuses the values that would.
``tests/unit/compose/keys/test_ignored_keys.py`` has the reason for each ignored key, at any depth.
"""

from components.compose.report import use_compose

SERVICE_KEYS = frozenset(
    {
        "build",
        "cap_add",
        "cap_drop",
        "command",
        "configs",
        "depends_on",
        "deploy",
        "devices",
        "dns",
        "dns_opt",
        "dns_search",
        "entrypoint",
        "env_file",
        "environment",
        "extra_hosts",
        "healthcheck",
        "hostname",
        "image",
        "init",
        "isolation",
        "labels",
        "logging",
        "network_mode",
        "networks",
        "oom_score_adj",
        "ports",
        "read_only",
        "restart",
        "secrets",
        "security_opt",
        "shm_size",
        "stdin_open",
        "stop_grace_period",
        "stop_signal",
        "sysctls",
        "tmpfs",
        "tty",
        "ulimits",
        "user",
        "volumes",
        "working_dir",
    }
)

# docker stack deploy ignores these, and the service works without them.
SERVICE_IGNORED = frozenset(
    {
        "annotations",
        "attach",
        "cgroup",
        "cgroup_parent",
        "cgroupns_mode",
        "container_name",
        "develop",
        "domainname",
        "expose",
        "external_links",
        "ipc",
        "links",
        "mac_address",
        "pid",
        "privileged",
        "pull_policy",
        "pull_refresh_after",
        "userns_mode",
    }
)

NO_SUCH_KEY = "docker stack deploy has no such key; remove this key"
NO_GPU = (
    "phones offer no such GPU, and Swarm cannot give devices to a container; remove this key, and "
    "use an image that computes on the processor"
)
_CANNOT_SET = "Swarm services do not have this setting; remove this key"
_NO_HOOKS = "Swarm does not run hooks; move their commands into the service's command"
_LIMITS = "Swarm uses a different key for this; write deploy.resources.limits"

SERVICE_REFUSED = {
    "blkio_config": _CANNOT_SET,
    "cpu_count": _LIMITS,
    "cpu_percent": _LIMITS,
    "cpu_period": _LIMITS,
    "cpu_quota": _LIMITS,
    "cpu_rt_period": _CANNOT_SET,
    "cpu_rt_runtime": _CANNOT_SET,
    "cpu_shares": _LIMITS,
    "cpus": f"{_LIMITS}.cpus",
    "cpuset": _LIMITS,
    "credential_spec": "is for Windows only; remove this key",
    "device_cgroup_rules": "Swarm cannot give devices to a container; remove this key",
    "extends": "Swarm does not support extends; write the whole service into this file, or use a "
    "YAML anchor",
    "gpus": NO_GPU,
    "group_add": "docker stack deploy has no such key; write the group into user, as in 1000:1000",
    "label_file": "docker stack deploy has no such key; write the labels under labels",
    "mem_limit": f"{_LIMITS}.memory",
    "mem_reservation": "Swarm uses a different key for this; write "
    "deploy.resources.reservations.memory",
    "mem_swappiness": _CANNOT_SET,
    "memswap_limit": f"{_LIMITS}.memory",
    "models": "Swarm runs containers only; remove this key",
    "oom_kill_disable": _CANNOT_SET,
    "pids_limit": f"{_LIMITS}.pids",
    ("platform"): "Swarm chooses phones by constraints; write deploy.placement.constraints: "
    "[node.platform.arch == …]",
    "profiles": "Swarm runs every service of a file; remove the whole service if it must not run",
    "provider": "Swarm runs containers only; remove the service",
    "post_start": _NO_HOOKS,
    "pre_start": _NO_HOOKS,
    "pre_stop": _NO_HOOKS,
    "runtime": "Swarm uses Docker's own runtime, and phones offer no such GPU; remove this key",
    "scale": "Swarm uses a different key for this; write deploy.replicas",
    "storage_opt": _CANNOT_SET,
    "uts": _CANNOT_SET,
    "umask": "docker stack deploy has no such key; set it in the image's entrypoint",
    "use_api_socket": "Swarm does not know this key; remove it, or mount /var/run/docker.sock",
    "volume_driver": "belongs to the volume; write volumes.<name>.driver at the top level",
    "volumes_from": "Swarm does not support volumes_from; write the volume under the top-level key "
    "volumes, and under each service that uses it",
}
_TRANSLATED = (
    *("cpus", "extends", "group_add", "label_file", "mem_limit", "mem_reservation", "pids_limit"),
    *("profiles", "scale", "volumes_from"),
)

# What a service loses because Swarm ignores the key.
SERVICE_LOSSES = {
    "links": "the names in this list lead to no service",
}

TOP_KEYS = frozenset({"version", "services", "networks", "volumes", "secrets", "configs"})
TOP_IGNORED = frozenset({"name"})
TOP_REFUSED = {
    "include": "a file for Swarm cannot include other files",
    "jobs": "a file for Swarm has no such section; write a service with deploy.mode: "
    "replicated-job, or with x-cloudlet-schedule",
    "models": "Swarm runs containers only; remove this key",
}


def service_refusals() -> dict[str, str]:
    """Returns the whole message for each key of ``SERVICE_REFUSED``."""
    advice = use_compose()
    return SERVICE_REFUSED | {key: f"{SERVICE_REFUSED[key]}; or {advice}" for key in _TRANSLATED}


def top_refusals() -> dict[str, str]:
    """Returns the whole message for each key of ``TOP_REFUSED``."""
    return TOP_REFUSED | {"include": f"{TOP_REFUSED['include']}; {use_compose()}"}
