"""Reads a service's ``cap_add`` and ``cap_drop``."""

from components.compose.node import Fields, YamlNode
from components.compose.spelling import nearest

# From linux/capability.h. A later kernel may have more, so an unknown name is no error.
_KNOWN = (
    "ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN "
    "DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE "
    "MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON "
    "SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE "
    "SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM "
)


def capabilities(fields: Fields) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Returns the added and dropped capabilities as the Docker CLI sends them: prefixed with
    ``CAP_``, sorted, and never in both lists."""
    added = fields.read("cap_add", _names, set[str]())
    dropped = fields.read("cap_drop", _names, set[str]())
    if "ALL" in added:
        added = {"ALL"}
    if "ALL" in dropped:
        dropped = {"ALL"}
    return tuple(sorted(added)), tuple(sorted(dropped - added))


def _names(node: YamlNode) -> set[str]:
    names, known = {_capability(name) for name in node.texts()}, _KNOWN.split()
    for name in sorted({capability.removeprefix("CAP_") for capability in names} - {*known, ""}):
        near = nearest(name, known)
        advice = f"did you mean {near}?" if near else "write names such as NET_ADMIN"
        node.warn(f"has an unknown capability; {advice}")
    return names


def _capability(name: str) -> str:
    upper = name.strip().upper()
    return upper if upper == "ALL" or upper.startswith("CAP_") else f"CAP_{upper}"
