"""Builds the arguments of the docker commands for a simulated lab. No I/O."""

import ipaddress
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from cloudlet.simulator.kinds import PhoneKind
from cloudlet.simulator.topology import (
    KIND_LABEL,
    LABEL,
    PHONE_LABEL,
    REGISTRY_PORT,
    REGISTRY_PUSH_PORT,
    SimulatedLab,
    SimulatedPhone,
)

# The capabilities that Docker inside a phone needs, tried in this order. --privileged would also
# need devices and CAP_SYS_RESOURCE, which a host that is itself a container may lack. Older engines
# need that capability dropped explicitly, and newer ones refuse to drop one that they lack. No
# phone may set the clock, because it is the host's.
CAPABILITIES = (
    ("--cap-add=ALL", "--cap-drop=SYS_TIME", "--cap-drop=SYS_RESOURCE"),
    ("--cap-add=ALL", "--cap-drop=SYS_TIME"),
    ("--cap-add=ALL",),
)
# Fedora's Docker enforces SELinux, which keeps a container from this computer's folders:
# https://github.com/moby/moby/issues/41202
_NO_SELINUX = "--security-opt=label=disable"
_MACHINE = (
    _NO_SELINUX,
    "--security-opt=seccomp=unconfined",
    "--security-opt=apparmor=unconfined",
    "--security-opt=systempaths=unconfined",
    "--device-cgroup-rule=a *:* rwm",
)
_INIT = "/usr/local/sbin/phone-init"
# A phone shares the host's kernel, so its Docker loads br_netfilter and ip_vs from this folder.
MODULES = "/lib/modules"
BUSYBOX = "/usr/bin/busybox"
NEWER_DOCKER = "/usr/local/lib/phone/docker-29"
MEMORY = "2g"
# A phone's init needs this time to stop Docker, which stops its containers.
STOP_SECONDS = 20


def network(lab: SimulatedLab) -> list[str]:
    """Returns the docker arguments that create the lab's network."""
    return [
        "network",
        "create",
        f"--label={LABEL}={lab.name}",
        f"--subnet={lab.subnet}",
        lab.network,
    ]


def volume(lab: SimulatedLab, phone: SimulatedPhone) -> list[str]:
    """Returns the docker arguments that create the volume for a phone's /var/lib/docker."""
    return ["volume", "create", f"--label={LABEL}={lab.name}", phone.volume]


def probe(image: str, capabilities: Sequence[str]) -> list[str]:
    """Returns docker arguments that test whether a phone starts with these `--cap-add` options."""
    return ["run", "--rm", "--network=none", *capabilities, *_MACHINE, image, "true"]


def port_probe(image: str, address: str, port: int) -> list[str]:
    """Returns docker arguments that succeed only if the engine can publish this port. The `image`
    may be empty, because Docker mounts its own init program."""
    publish = f"--publish={address}:{port}:{port}"
    return ["run", "--rm", "--init", publish, image, "/sbin/docker-init", "--version"]


def phone(
    lab: SimulatedLab,
    phone: SimulatedPhone,
    kind: PhoneKind,
    image: str,
    capabilities: Sequence[str],
    *,
    modules: bool = False,
    programs: Mapping[str, Path] | None = None,
    closed: bool = False,
) -> list[str]:
    """Returns the docker arguments that create and start a simulated phone's container.

    `capabilities` has the `--cap-add` options that work on this host, and a slow phone's resource
    limits. `modules` is whether the host has /lib/modules; Docker would create an empty one.
    `programs` maps paths in the phone to builds of Docker or BusyBox to mount there. A phone of a
    `closed` lab cannot resolve external hostnames.
    """
    published = [f"--publish={lab.loopback}:{out}:{inside}" for out, inside in phone.ports.items()]
    return [
        "run",
        "--detach",
        f"--name={phone.container}",
        f"--hostname={phone.name}",
        f"--label={LABEL}={lab.name}",
        f"--label={PHONE_LABEL}={phone.name}",
        f"--label={KIND_LABEL}={'+'.join(kind.words)}",
        f"--network={lab.network}",
        f"--ip={phone.address}",
        *([closed_dns(lab)] if closed else []),
        *published,
        f"--memory={MEMORY}",
        f"--memory-swap={MEMORY}",
        f"--stop-timeout={STOP_SECONDS}",
        # systemd reads this signal as the power button. OpenRC's init accepts Docker's own SIGTERM.
        *(["--stop-signal=SIGRTMIN+3"] if kind.has_systemd else []),
        # A reboot ends the container, and Docker starts it again. A phone that was switched off
        # stays off.
        "--restart=unless-stopped",
        *capabilities,
        *_MACHINE,
        # /run is empty after a boot, as on a real machine.
        "--tmpfs=/run:exec,mode=755",
        # Docker's overlay file system cannot be nested in the container's own overlay.
        f"--volume={phone.volume}:/var/lib/docker",
        *([f"--volume={MODULES}:{MODULES}:ro"] if modules else []),
        *(f"--volume={built}:{place}:ro" for place, built in (programs or {}).items()),
        image,
        _INIT,
        *kind.words,
    ]


def registry(lab: SimulatedLab, image: str, storage: str, user: str) -> list[str]:
    """Returns the docker arguments that start the lab's image registry. The registry keeps its data
    in the host folder `storage`, and runs as `user`, the uid:gid of that folder's owner."""
    return [
        "run",
        "--detach",
        f"--name={lab.registry}",
        "--hostname=registry",
        f"--label={LABEL}={lab.name}",
        f"--network={lab.network}",
        f"--ip={lab.registry_address}",
        f"--publish={lab.loopback}:{REGISTRY_PUSH_PORT}:{REGISTRY_PORT}",
        # The storage is in the checkout, so its files must belong to the owner of the checkout.
        f"--user={user}",
        _NO_SELINUX,
        f"--volume={storage}:/var/lib/registry",
        image,
    ]


def name_server(lab: SimulatedLab, image: str) -> list[str]:
    """Returns the docker arguments for a DNS server that resolves nothing, for labs without egress.

    Without a server, each lookup of an external name would take 20 s. `image` is the phone image.
    """
    return [
        "run",
        "--detach",
        f"--name={lab.name_server}",
        f"--label={LABEL}={lab.name}",
        f"--network={lab.network}",
        f"--ip={lab.name_server_address}",
        image,
        *("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"),
        "--address=/#/",
    ]


def closed_dns(lab: SimulatedLab) -> str:
    """Returns Docker's --dns option for a lab whose egress is blocked. Without it, Docker may
    forward DNS queries from the host's network, which bypasses the lab's firewall."""
    return f"--dns={lab.name_server_address}"


def overlapping_networks(subnet: str, networks: Mapping[str, Iterable[str]]) -> list[str]:
    """Returns the names of the `networks` (name to subnets) that overlap with `subnet`."""
    wanted = ipaddress.ip_network(subnet)
    return [
        name
        for name, subnets in networks.items()
        if any(wanted.overlaps(network) for network in map(ipaddress.ip_network, subnets))
    ]
