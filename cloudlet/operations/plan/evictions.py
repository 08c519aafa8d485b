"""Finds the phones that may run a service, and those that a change drives it off. Does no I/O."""

from dataclasses import replace
from typing import Any

from cloudlet.pulumi_run.events import section
from components.compose import Placement
from components.placement.constraints import Node, candidates
from components.services.specs.spec_changes import NOT_KNOWN_YET

from .events import PreviewStep, Props, natural


def lost_phones(compatibility: PreviewStep, service: str) -> list[str]:
    """Returns the phones that stop meeting a service's constraints because the phones change.
    ``compatibility`` is the stack's resource that has both the constraints and the phones."""
    old, new = compatibility.old, compatibility.new
    was, wanted = _placement(old, service), _placement(new, service)
    before, after = _nodes(old), _nodes(new)
    return [
        name
        for name in sorted(before.keys() & after.keys(), key=natural)
        if _may_run(was, before[name])
        and _may_run(wanted, before[name])
        # The phone's own entry in the plan reports a drain.
        and not _may_run(wanted, replace(after[name], availability="active"))
    ]


def eligible_count(compatibility: PreviewStep, service: str) -> int:
    """Returns the most phones on which a service may run both before and after the change."""
    return min(
        sum(_may_run(_placement(side, service), node) for node in _nodes(side).values())
        for side in (compatibility.old, compatibility.new)
    )


def _may_run(placement: Placement, node: Node) -> bool:
    return candidates(placement, [node]) != []


def _placement(inputs: Props, service: str) -> Placement:
    constraints: list[str] | str = section(inputs, "services", service).get("constraints", [])
    return Placement(constraints=() if isinstance(constraints, str) else tuple(constraints))


def _nodes(inputs: Props) -> dict[str, Node]:
    nodes: list[dict[str, Any]] | str = inputs.get("nodes", [])
    if isinstance(nodes, str):
        return {}
    return {
        node["name"]: Node(
            name=node["name"],
            role=node["role"],
            labels=section(node, "labels"),
            availability=node.get("availability", "active"),
            architecture=node.get("architecture", "").replace(NOT_KNOWN_YET, ""),
        )
        for node in nodes
    }
