"""Reads volumes, and a service's volumes, binds and tmpfs mounts."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from components.compose.collapse import collapse
from components.compose.identifiers import NAMESPACE_LABEL, external_name, own_name
from components.compose.model import Mount, MountType
from components.compose.node import Fields, YamlNode, no_such
from components.compose.report import use_compose
from components.compose.sections import IMPORT
from components.compose.units import parse_size

from .protections import check_submounts, refuses_mount_option

PROPAGATIONS = ("rprivate", "private", "rshared", "shared", "rslave", "slave")
_HOW = "write name:/path, /path/on/the/phone:/path or the long form with type:"


@dataclass(frozen=True, kw_only=True)
class Volume:
    """A top-level volume of a compose file. ``name`` is its full name in Docker."""

    name: str
    external: bool = False
    driver: str | None = None
    options: Mapping[str, str] = frozendict()
    labels: Mapping[str, str] = frozendict()


def volumes(entries: Mapping[str, YamlNode], stack: str) -> dict[str, Volume]:
    """Parses the top-level ``volumes`` section."""
    volumes_by_key: dict[str, Volume] = {}
    for key, entry in entries.items():
        fields = entry.fields({"name", "driver", "driver_opts", "external", "labels"})
        if IMPORT in entry.entries():
            entry.entries()[IMPORT].problem(f"has no effect in a file for Swarm; {use_compose()}")
        outside = external_name(key, fields)
        if outside is not None:
            for conflicting in ("driver", "driver_opts", "labels"):
                if conflicting in fields:
                    fields[conflicting].problem(
                        "has no effect on an external volume; remove this key, or external"
                    )
            volumes_by_key[key] = Volume(name=outside, external=True)
            continue
        volumes_by_key[key] = Volume(
            name=own_name(fields) or f"{stack}_{key}",
            driver=fields.read("driver", YamlNode.text, None),
            options=fields.string_map("driver_opts"),
            labels=fields.string_map("labels") | {NAMESPACE_LABEL: stack},
        )
    return volumes_by_key


def mounts(nodes: Iterable[YamlNode | None], known: Mapping[str, Volume]) -> tuple[Mount, ...]:
    """Parses one service's mounts from all compose files. If several files define the service, the
    result is sorted by target path, as the Docker CLI sends it."""

    def placed(node: YamlNode) -> Iterator[tuple[Mount, YamlNode]]:
        for item in node.items():
            mount = _long(item, known) if item.is_mapping else _short(item, known)
            if mount is not None:
                yield mount, item

    merged = collapse(nodes, placed, key=lambda mount: mount.target, what="mount of a target")
    targets: set[str] = set()
    for mount, place in merged:
        if mount.target in targets:
            place.problem("two mounts have the same target; remove one of them")
        targets.add(mount.target)
    return tuple(mount for mount, _ in merged)


def _short(node: YamlNode, known: Mapping[str, Volume]) -> Mount | None:
    spec = node.text()
    parts = spec.split(":")
    if not spec or len(parts) > 3 or "" in parts:
        node.problem(f"{node.shown} is not a mount; {_HOW}")
        return None
    source = parts[0] if len(parts) > 1 else ""
    target = parts[1] if len(parts) > 1 else parts[0]
    # The Docker CLI reads one letter before a colon as a Windows drive.
    if len(source) == 1 and source.isalpha():
        node.problem(
            f"{node.shown}: docker stack deploy reads a name of one letter as a Windows drive; "
            "write a longer name"
        )
        return None
    read_only = no_copy = False
    propagation = None
    options = parts[2].split(",") if len(parts) == 3 else []
    for option in options:
        if option in ("ro", "rw"):
            read_only = option == "ro"
        elif option == "nocopy":
            no_copy = True
        elif option in PROPAGATIONS:
            propagation = option
        elif option in ("z", "Z", "cached", "delegated", "consistent"):
            node.warn(f"Swarm ignores the mount option {option}")
        elif not refuses_mount_option(node, option):
            node.warn(
                f"Docker ignores the part after the second colon of {node.shown}; write ro, rw, "
                f"nocopy or one of {', '.join(PROPAGATIONS)}"
            )
    kind = "bind" if source.startswith((".", "/", "~")) else "volume"
    mount = Mount(type=kind, source=source, target=target, read_only=read_only)
    if kind == "bind":
        if no_copy:
            node.problem("nocopy has no effect on a bind; remove it")
        return _bind(node, mount, propagation)
    if propagation:
        node.problem(f"{propagation} has no effect on a volume; remove it")
    return _volume(node, mount, known, no_copy=no_copy)


def _long(node: YamlNode, known: Mapping[str, Volume]) -> Mount | None:
    if _is_split_at_colon(node):
        node.problem("YAML reads this mount as a mapping; remove the space after its colon")
        return None
    fields = node.fields(
        {"type", "source", "target", "read_only", "bind", "volume", "tmpfs"},
        ignored={"consistency"},
        refused={
            "cluster": "the phones have no driver for cluster volumes; write type: volume",
            "image": "cloudlet cannot mount images; copy the files into the service's own image",
        },
    )
    if "type" not in fields or "target" not in fields:
        missing = "type" if "type" not in fields else "target"
        node.problem(f"has no {missing}; write type: volume, bind or tmpfs, source: and target:")
        return None
    kind: MountType = fields["type"].choice("volume", "bind", "tmpfs")
    if fields["type"].value != kind:
        return None
    target = fields["target"].name()
    source = fields.read("source", YamlNode.text, "")
    read_only = fields.read("read_only", YamlNode.boolean, False)
    mount = Mount(type=kind, source=source, target=target, read_only=read_only)
    for other in {"volume", "bind", "tmpfs"} - {kind}:
        if other in fields:
            fields[other].problem(f"has no effect on a mount of type {kind}; remove it")
    options = fields.get(kind)
    if kind == "bind" and "source" not in fields:
        node.problem("has no source; write source: with a path on the phone")
        return None
    if kind == "bind":
        ignored = {"create_host_path", "selinux", "recursive"}
        keys = {"propagation"}
        chosen = options.fields(keys, ignored=ignored, optional=keys) if options else Fields()
        if options:
            check_submounts(options)
        propagation = chosen.choice("propagation", PROPAGATIONS, None)
        return _bind(fields["source"], mount, propagation)
    if kind == "volume":
        chosen = options.fields({"nocopy", "subpath"}) if options else Fields()
        no_copy = chosen.read("nocopy", YamlNode.boolean, False)
        place = fields.get("source", node)
        mount = _volume(place, mount, known, no_copy=no_copy)
        subpath = chosen.read("subpath", YamlNode.text, "")
        return replace(mount, volume_subpath=subpath) if mount and source else mount
    if source:
        fields["source"].problem("has no effect on a tmpfs; remove this key")
    chosen = options.fields({"size", "mode"}) if options else Fields()
    return Mount(
        type="tmpfs",
        target=_absolute(fields["target"], target),
        read_only=read_only,
        tmpfs_size=chosen.read("size", size, None),
        tmpfs_mode=chosen.read("mode", lambda mode: mode.integer(maximum=0o7777), None),
    )


def _is_split_at_colon(mount: YamlNode) -> bool:
    """Returns whether a mapping is a short mount with a space, such as ``./site: /www``."""
    entries = mount.entries()
    if len(entries) != 1 or "source" in entries or "target" in entries:
        return False
    (target,) = entries.values()
    return target.is_text and target.text().startswith("/")


def size(node: YamlNode) -> int:
    """Parses a size in bytes from a number, or from a string with a unit."""
    return node.parsed(parse_size)


def _bind(node: YamlNode, mount: Mount, propagation: str | None) -> Mount | None:
    if not mount.source:
        node.problem("is empty; write a path on the phone")
        return None
    if not mount.source.startswith("/"):
        how = f"use a named volume or a config, or {use_compose()}"
        # `node.problem()` would blame an unset variable.
        node.report.problem(
            node.path, f"{node.shown}: this path is on your computer, not on the phones; {how}"
        )
        return None
    return replace(mount, target=_absolute(node, mount.target), propagation=propagation)


def _volume(
    node: YamlNode, mount: Mount, known: Mapping[str, Volume], *, no_copy: bool
) -> Mount | None:
    mount = replace(mount, target=_absolute(node, mount.target))
    if not mount.source:
        return mount
    volume = known.get(mount.source)
    if volume is None:
        node.problem(f"{node.shown}: {no_such('volume', mount.source, known)}")
        return None
    return replace(
        mount,
        source=volume.name,
        volume_driver=volume.driver,
        volume_driver_options=volume.options,
        volume_labels=volume.labels,
        volume_no_copy=no_copy,
    )


def _absolute(node: YamlNode, target: str) -> str:
    if not target.startswith("/"):
        node.problem(f"{node.shown}: the target must be an absolute path inside the container")
    return target
