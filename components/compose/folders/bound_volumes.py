"""Turns a volume that only binds a folder (``o: bind``) into mounts of that folder."""

from components.compose.node import YamlNode
from components.compose.translation.disk import normalize_path
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import entries, flag, items, mapping, node_like, text


def unbind_volumes(draft: Draft) -> None:
    """Replaces ``o: bind`` volumes by bind mounts if their ``device`` is a relative path. A volume
    with an absolute path is kept, because existing labs have data at that path on a phone."""
    for key, node in list(draft.objects["volumes"].items()):
        options = entries(node.entries(), "driver_opts")
        flags, device = set(text(options, "o").split(",")), text(options, "device")
        if not device or not flags & {"bind", "rbind"}:
            continue
        if device.startswith("/"):
            node.report.warn(
                options["device"].path,
                "a service with this volume starts only on a phone that has the folder; make it "
                "there and write a constraint for that phone, or remove driver_opts",
            )
            continue
        del draft.objects["volumes"][key]
        for service in draft.services.values():
            if mounts := items(service, "volumes"):
                bound = [
                    _bound(mount, key, options["device"], is_ro="ro" in flags) for mount in mounts
                ]
                service["volumes"] = node_like(service["volumes"], bound)


def _bound(item: YamlNode, volume: str, device: YamlNode, *, is_ro: bool) -> YamlNode:
    keys = item.entries() if item.is_mapping else {}
    if (text(keys, "type"), text(keys, "source")) != ("volume", volume):
        return item
    return mapping(
        item,
        type="bind",
        source=node_like(
            device, normalize_path(device.text(), text(entries(keys, "volume"), "subpath"))
        ),
        target=keys.get("target"),
        read_only=is_ro or flag(keys, "read_only"),
    )
