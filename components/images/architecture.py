"""Decides which platforms of an image a phone can run. Does no I/O.

Registries and Docker write a platform as ``linux/arm/v7``. Nodes report the kernel's name for their
processor, such as ``armv7l``.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from components.compose import Build, Placement
from components.placement.constraints import Node, candidates

UNKNOWN = "unknown"
_ARM = frozenset({"arm/v5", "arm/v6", "arm/v7", "arm/v8", "arm"})
# A processor also runs builds for older processors of its family.
_RUNS: Mapping[str, frozenset[str]] = {
    "x86_64": frozenset({"amd64", "386"}),
    "amd64": frozenset({"amd64", "386"}),
    "i386": frozenset({"386"}),
    "i686": frozenset({"386"}),
    "aarch64": frozenset({"arm64"}),
    "arm64": frozenset({"arm64"}),
    "armv8l": _ARM,
    "armv7l": frozenset({"arm/v5", "arm/v6", "arm/v7", "arm"}),
    "armv6l": frozenset({"arm/v5", "arm/v6", "arm"}),
}
# Most 64-bit ARM processors have a 32-bit mode, but some new ones do not. Docker pulls 32-bit
# builds on all of them, and Swarm starts tasks there, too.
_MAY_RUN: Mapping[str, frozenset[str]] = {"aarch64": _ARM, "arm64": _ARM}


_NEWEST: Mapping[str, str] = {
    "x86_64": "amd64",
    "i386": "386",
    "i686": "386",
    "aarch64": "arm64",
    "armv8l": "arm/v7",
    "armv7l": "arm/v7",
    "armv6l": "arm/v6",
}


def platform_name(build: Mapping[str, Any]) -> str:
    """Formats a platform object of a registry or Docker, such as ``linux/arm/v7``. Its keys may be
    missing or empty. Only 32-bit ARM gets a variant, because every arm64 is v8."""
    architecture = build.get("architecture") or UNKNOWN
    variant = build.get("variant") if architecture == "arm" else ""
    return "/".join(filter(None, (build.get("os") or "linux", architecture, variant)))


def is_described(build: Mapping[str, Any]) -> bool:
    """Returns whether a manifest entry is an image, not an attestation (platform "unknown")."""
    return build.get("architecture") not in (None, "", UNKNOWN)


def runs(node: str, build: str) -> bool:
    """Returns whether every node with the architecture ``node`` runs the platform ``build``."""
    return _is_among(build, _RUNS.get(node, {node}))


def may_run(node: str, build: str) -> bool:
    """Returns whether at least some processors of the architecture ``node`` can run images for the
    platform ``build``. For example, most 64-bit ARM processors can run 32-bit images."""
    return runs(node, build) or _is_among(build, _MAY_RUN.get(node, ()))


def _is_among(build: str, processors: Collection[str]) -> bool:
    os, _, processor = build.partition("/")
    return os in ("", "linux") and processor in processors


def platforms_to_build(
    build: Build, placement: Placement, nodes: Sequence[Node]
) -> tuple[list[str], list[str]]:
    """Returns the platforms to build an image for, and the subset of these that no phone runs.

    Without ``build.platforms``, these are the platforms of all phones that may run the service.
    """
    if build.platforms:
        processors = [node.architecture for node in nodes]
        unused = [
            platform
            for platform in build.platforms
            if not any(runs(p, platform) for p in processors)
        ]
        return list(build.platforms), unused
    eligible = candidates(placement, nodes) or nodes
    return sorted({platform_of(node.architecture) for node in eligible}), []


def platform_of(node: str) -> str:
    """Returns the image platform for a node's architecture, such as linux/arm/v7 for armv7l."""
    return f"linux/{_NEWEST.get(node, node)}"


def digests_by_platform(index: Mapping[str, Any]) -> dict[str, str]:
    """Maps each platform in an image index to the digest of its manifest."""
    listed = index.get("manifests", [])
    return {
        platform_name(manifest.get("platform") or {}): manifest["digest"] for manifest in listed
    }


def choose_platforms(platforms: Iterable[str], builds: Collection[str]) -> list[str]:
    """Returns the image platform that each node platform pulls: itself, or an older ARM variant."""
    chosen: list[str] = []
    for wanted in platforms:
        named = wanted.rpartition("/")[2] if wanted.count("/") > 1 else ""
        newest = 8 if wanted == "linux/arm64" else int(named.removeprefix("v") or 0)
        older = [f"linux/arm/v{n}" for n in range(newest, 4, -1)]
        fitting = (platform for platform in (wanted, *older) if platform in builds)
        chosen += [platform for platform in [next(fitting, None)] if platform is not None]
    return list(dict.fromkeys(chosen))


def word_size(architecture: str) -> int:
    """Returns 32 or 64, the bits of a node's processor; 0 if the ``architecture`` is unknown."""
    if not architecture:
        return 0
    return 64 if "64" in architecture else 32


def mixed_word_sizes(placement: Placement, nodes: Sequence[Node]) -> str:
    """Returns an error if the service may run on both 32-bit and 64-bit phones; else empty."""
    eligible = candidates(placement, nodes) or ()
    wide = sorted(node.name for node in eligible if word_size(node.architecture) == 64)
    narrow = sorted(node.name for node in eligible if word_size(node.architecture) == 32)
    if not (wide and narrow):
        return ""
    return (
        f"32-bit phones ({', '.join(narrow)}) and 64-bit phones ({', '.join(wide)}) cannot read "
        "each other's data; change the phones' labels or the service's constraints, so that only "
        "one of these groups runs the service"
    )


def incompatibility(
    image: str,
    platforms: Sequence[str],
    placement: Placement,
    nodes: Iterable[Node],
    *,
    built: bool = False,
) -> str:
    """Returns an error if a phone that may get the service cannot run ``image``; else empty.

    ``platforms`` are the image's, or empty if unknown. ``built`` is true if cloudlet builds it.
    """
    eligible = candidates(placement, nodes)
    if not platforms or eligible is None:
        return ""
    lacking = [
        node
        for node in eligible
        if node.architecture and not any(may_run(node.architecture, build) for build in platforms)
    ]
    if not lacking:
        return ""
    phones = _list_nodes(lacking)
    remedy = "use a different image"
    if built:
        more = sorted({platform_of(node.architecture) for node in lacking})
        remedy = f"add {', '.join(more)} to build.platforms, or remove platforms"
    elif able := sorted(
        {node.architecture for node in eligible} - {n.architecture for n in lacking}
    ):
        remedy = (
            "keep the service away with deploy.placement.constraints: "
            f"[node.platform.arch == {able[0]}], or use a different image"
        )
    verb = "is built" if built else "exists"
    return (
        f"image {image} {verb} for {', '.join(platforms)} only, but the service may run on "
        f"{phones}; {remedy}"
    )


def compatibility_warning(
    image: str, platforms: Sequence[str], placement: Placement, nodes: Iterable[Node]
) -> str:
    """Returns a warning if phones can run ``image`` only in 32-bit mode; otherwise empty."""
    unsure = [
        node
        for node in candidates(placement, nodes) or ()
        if any(may_run(node.architecture, build) for build in platforms)
        and not any(runs(node.architecture, build) for build in platforms)
    ]
    if not unsure:
        return ""
    return (
        f"image {image} exists for {', '.join(platforms)} only. {_list_nodes(unsure)} can run it "
        "only if the processor has a 32-bit mode; if its tasks do not start, use a different image"
    )


def _list_nodes(nodes: Iterable[Node]) -> str:
    return ", ".join(f"{node.name} ({node.architecture})" for node in nodes)
