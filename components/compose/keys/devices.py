"""Gives a service the devices that Swarm permits, and warns of all others.

Swarm cannot add a device to a container's cgroup: https://github.com/moby/swarmkit/issues/1244
A bind mount therefore works only for the devices that runc permits to every container.
"""

import posixpath
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from components.compose.model import Mount, Service
from components.compose.node import Fields, YamlNode

# runc 1.2.0 to 1.2.3 forbid it: https://github.com/opencontainers/runc/pull/4555
TUN = "/dev/net/tun"
_PERMITTED = re.compile(r"/dev/(net|net/tun|full|null|ptmx|pts(/.*)?|random|tty|urandom|zero)")
# Files, sockets and folders of links.
_NO_DEVICE = re.compile(r"/dev/((fd|hugepages|mqueue|shm)(/.*)?|disk(/[^/]*)?|log|std(err|in|out))")
_REMEDIES = {
    r"/dev/(tty.|serial|zigbee|zwave)": "use a Zigbee or Z-Wave adapter with a network port, or "
    "share the stick with ser2net, and give the application its tcp:// address",
    r"/dev/(dri|kfd|mali|nvidia|vchiq|video1\d)|.*/gpu=": "remove it, and switch off hardware "
    "acceleration in the application",
    r"/dev/(disk|fuse|loop|mapper|mmcblk|nvme|sd[a-z])": "mount the file system on the phone, and "
    "give the service that folder",
}
OUTSIDE_SWARM = (
    "a program that needs a device must run outside Swarm, with `docker run --device` on the phone"
)


def with_devices(service: Service, fields: Fields, nodes: Sequence[YamlNode]) -> Service:
    """Returns the service with a mount for each of its ``devices`` that works. ``fields`` are its
    merged keys, and ``nodes`` its entry in each file."""
    mounts = {mount.target: mount for mount in service.mounts}
    for mount in service.mounts:
        path = _bound_path(mount)
        if re.match(r"/dev(/|$)", path) and not _works(path):
            fields["volumes"].warn(
                f"the service sees {path}, but Swarm does not let it open a device there; "
                f"{_remedy(path)}"
            )
    for item, source, target in _devices(fields.get("devices")):
        if not _works(source):
            item.warn(f"is ignored, because Swarm cannot pass this device; {_remedy(source)}")
        elif item.report.compose:
            mounts.setdefault(target, Mount(type="bind", source=source, target=target))
        elif target not in mounts:
            item.warn(f"is ignored by docker stack deploy; write {source}:{target} under volumes")
    has_tun = any(_bound_path(mount) in (TUN, posixpath.dirname(TUN)) for mount in mounts.values())
    if has_tun and not {"ALL", "CAP_NET_ADMIN"} & {*service.cap_add}:
        nodes[-1].warn(f"{TUN} creates no interface without cap_add: [NET_ADMIN]; write that")
    for node in nodes:
        warn_of_device_access(node.entries())
    return replace(service, mounts=tuple(mounts.values()))


def warn_of_device_access(keys: dict[str, YamlNode]) -> None:
    """Warns of a service's keys that permit devices without naming them."""
    for key in ("privileged", "device_cgroup_rules"):
        if key in keys and keys[key].value and keys[key].value != "false":
            keys[key].warn(f"gives the service no device; {OUTSIDE_SWARM}")


def _devices(node: YamlNode | None) -> Iterator[tuple[YamlNode, str, str]]:
    if not node:
        return
    for item in node.written_items():
        if item.is_mapping:
            keys = Fields(item.entries())
            source, target = (keys.read(key, YamlNode.text, "") for key in ("source", "target"))
        else:
            source, target, *_ = (*item.text().split(":"), "")
        # The second part may also be the permissions, as in /dev/net/tun:rwm.
        yield item, _normal(source), _normal(target if target.startswith("/") else source)


def _bound_path(mount: Mount) -> str:
    options = mount.volume_driver_options
    if "bind" in options.get("o", ""):
        return _normal(options.get("device", ""))
    return _normal(mount.source) if mount.type == "bind" else ""


def _normal(path: str) -> str:
    return posixpath.normpath(path).replace("//", "/")


def _works(path: str) -> bool:
    return bool(_PERMITTED.fullmatch(path) or _NO_DEVICE.fullmatch(path))


def _remedy(path: str) -> str:
    return next(
        (remedy for kind, remedy in _REMEDIES.items() if re.match(kind, path)), OUTSIDE_SWARM
    )
