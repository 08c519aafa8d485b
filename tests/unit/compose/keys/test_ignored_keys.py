"""Each key of the Compose specification is obeyed, refused, or ignored for a reason in this file.

A key counts as ignored if a file may have it, and no sample value changes the stack. Ignoring is
allowed only if no process, port or file is easier to reach without the key. test_protections.py has
the single values of these keys that do protect, and are refused.
"""

import json
from dataclasses import replace
from functools import cache, partial

import pytest

from components.compose import ComposeError, load, load_compose, loader
from components.compose.checks import published, specification
from components.compose.translation import project
from components.compose.yaml_text import Document, parse
from components.storage.folders.app_folder import AppFolder
from tests.support.compose_strategies import SERVICE_PARTS, places

WIDENS = "it only gives a container more than Docker's default"
DESCRIBES = "it is a description, or steers a command of Docker that cloudlet does not run"
TUNES = "it shares out a machine's resources, and gives or takes no access"
NAMES = "a name that is missing leads to nobody; the service's networks stay the same"
ADDRESSES = "the same containers are in the network, at addresses that Swarm chooses"
BUILDS = "it concerns the build's cache, resources or metadata, not the image's files"
NO_SELINUX = "it relabels files, so that SELinux lets the container read them"
ENV_FILE = "env_file.[].required env_file.[].format"


def because(reason, keys, below="services."):
    return {below + key: reason for key in keys.split()}


IN_BOTH = {
    **because(WIDENS, "cgroup ipc pid privileged userns_mode"),
    **because(WIDENS, "volumes.[].bind.recursive"),
    **because(DESCRIBES, "annotations attach develop expose pull_refresh_after"),
    **because(DESCRIBES, "ports.[].name ports.[].app_protocol volumes.[].consistency"),
    **because("cloudlet pulls the locked digest; never and build are refused", "pull_policy"),
    **because(TUNES, "cgroup_parent"),
    **because(NAMES, "domainname external_links"),
    **because(ADDRESSES, "mac_address networks.*.ipv4_address networks.*.ipv6_address"),
    **because(NO_SELINUX, "volumes.[].bind.selinux"),
    **because("Swarm makes no folder on a phone", "volumes.[].bind.create_host_path"),
    **because(
        BUILDS,
        "cache_from cache_to isolation no_cache_filter provenance sbom shm_size tags ulimits",
        "services.build.",
    ),
    **because("the Dockerfile's --mount sets it", "gid mode uid", "services.build.secrets.[]."),
    **because("a service that exists is awaited in any case", "depends_on.*.required"),
    **because("they matter only for a file that is missing, or has quotes", ENV_FILE),
}
IGNORED = {
    "file": {
        **IN_BOTH,
        **because(NAMES, "container_name links"),
        **because(WIDENS, "devices"),
    },
    "compose": {
        **IN_BOTH,
        **because(WIDENS, "device_cgroup_rules devices.[].permissions uts"),
        **because("each phone pulls the image for its own processor", "platform"),
        **because("only runc, the default, is accepted", "runtime"),
        **because(
            TUNES,
            "blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime "
            "cpu_shares cpuset mem_reservation mem_swappiness memswap_limit oom_kill_disable "
            "storage_opt deploy.resources.reservations",
        ),
        **because(BUILDS, "build.labels"),
        **because("none is refused; a build has the computer's network anyway", "build.network"),
        **because(
            ADDRESSES,
            "gw_priority interface_name link_local_ips mac_address priority",
            "services.networks.*.",
        ),
        **because(
            ADDRESSES,
            "enable_ipv4 enable_ipv6 ipam.options ipam.config.[].aux_addresses "
            "ipam.config.[].gateway ipam.config.[].ip_range",
            "networks.",
        ),
    },
}

SAMPLES = ["two", True, False, 7, "7s", "64m", "/two", ["two"], {"two": "7"}, [7]]
# For the keys that take none of these.
VALUES = {
    "cgroup": "host",
    "ipc": "host",
    "userns_mode": "host",
    "runtime": "runc",
    "pull_policy": "always",
    "recursive": "writable",
    "selinux": "z",
    "propagation": "rslave",
    "subnet": "10.31.0.0/24",
    "devices": ["/dev/net/tun"],
}
# What a mapping at this path needs beside the key.
SIBLINGS = {
    "services": {"image": "web"},
    "services.build": {"context": "."},
    "services.build.secrets.[]": {"source": "one"},
    "services.configs.[]": {"source": "one"},
    "services.secrets.[]": {"source": "one"},
    "services.depends_on.*": {"condition": "service_healthy"},
    "services.devices.[]": {"source": "/dev/net/tun"},
    "services.env_file.[]": {"path": "one"},
    "services.ports.[]": {"target": 80},
    "services.volumes.[]": {"type": "volume", "source": "one", "target": "/one"},
    "networks.ipam": {"config": [{"subnet": "10.30.0.0/24"}]},
    "networks.ipam.config.[]": {"subnet": "10.30.0.0/24"},
    "secrets": {"file": "one"},
    "configs": {"file": "one"},
}
MOUNTS = {
    "bind": {"type": "bind", "source": "/sys", "target": "/one"},
    "tmpfs": {"type": "tmpfs", "target": "/one"},
}
SECTIONS = {
    "services": {"properties": SERVICE_PARTS},
    **{
        f"{kind}s": published.schema()["$defs"][kind]
        for kind in ("network", "volume", "secret", "config")
    },
}
NOTHING = object()


def document(path, value):
    """Returns a file in which the section's entry `one` has ``value`` at ``path``."""
    for depth in range(len(path) - 1, 0, -1):
        step, siblings = path[depth], SIBLINGS.get(".".join(path[:depth]), {})
        if path[1:depth] == ("volumes", "[]"):
            siblings = MOUNTS.get(step, siblings)
        if step == "external":
            siblings = {}
        key = step if step != "*" else "two" if "depends_on" in path else "one"
        value = [value] if step == "[]" else siblings | ({} if value is NOTHING else {key: value})
    both = ("one", "two")
    user = {"networks": both, "volumes": ["one:/one"], "secrets": both, "configs": both}
    whole = {
        "services": {"two": {"image": "db", **user}},
        **{section: {name: {} for name in both} for section in ("networks", "volumes")},
        **{kind: {name: {"file": name} for name in both} for kind in ("secrets", "configs")},
    }
    whole[path[0]]["one"] = value
    return json.dumps(whole)


def quick_parse(text, **keys):
    """Reading the thousands of JSON files as YAML would take most of the time."""
    return json.loads(text) if text.startswith("{") else parse(text, **keys)


def stack(form, folder, text):
    """Returns what would be deployed, or the errors as text."""
    disk = AppFolder(folder, folder)
    try:
        if form == "file":
            spec = load(text, source="s.yml", stack="s", variables={}, read=disk.read, builds=True)
        else:
            (folder / "s.yml").write_text(text)
            spec = load_compose(["s.yml"], stack="s", variables={}, disk=disk, builds=True)
    except ComposeError as error:
        return str(error)
    return replace(spec, warnings=(), notes=())


def ignored_keys(form, folder, section):
    """Yields the outermost keys that are accepted with some value, and obeyed with none."""
    paths = sorted({(section, *path) for path in places(SECTIONS[section])})
    accepted, obeyed, unread = set(), set(), set()
    loaded = cache(partial(stack, form, folder))
    for path in paths:
        if any(path[:depth] in unread for depth in range(len(path))):
            continue
        without, results = loaded(document(path, NOTHING)), []
        for value in (VALUES[path[-1]],) if path[-1] in VALUES else SAMPLES:
            results.append(result := loaded(document(path, value)))
            if not isinstance(result, str):
                accepted.add(path)
                if result != without:
                    obeyed.update(path[:depth] for depth in range(len(path) + 1))
                    break
        # If no value makes a difference, nothing reads the keys below.
        if results == results[:1] * len(SAMPLES):
            unread.add(path)
    for path in accepted - obeyed:
        depths = range(2, len(path) + 1)
        outermost = next(
            path[:n] for n in depths if path[:n] not in obeyed and path[n - 1] not in ("[]", "*")
        )
        yield ".".join(outermost)


@pytest.mark.parametrize("section", SECTIONS)
@pytest.mark.parametrize("form", IGNORED)
def test_only_keys_that_protect_nothing_are_ignored(form, section, tmp_path, monkeypatch):
    # Without the schema, an ignored key takes any sample, and cannot pass as a refused one.
    monkeypatch.setattr(specification, "check", lambda _: None)
    monkeypatch.setattr(loader, "parse", quick_parse)
    monkeypatch.setattr(
        project, "parse_documents", lambda text, **keys: [Document(value=quick_parse(text, **keys))]
    )
    for name in ("one", "two"):
        (tmp_path / name).write_text(f"{name}=7")
    decided = {key for key in IGNORED[form] if key.startswith(f"{section}.")}
    assert set(ignored_keys(form, tmp_path, section)) == decided
