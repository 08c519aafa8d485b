"""Evaluates a service's placement constraints against the phones, as Swarm does. Does no I/O."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import ip_address, ip_network

from components.compose import Placement
from components.compose.identifiers import ARCHITECTURE_LABEL, PHONE_LABEL
from components.compose.spelling import misspelt

NODE_LABEL = "node.labels."
_ENGINE_LABEL = "engine.labels."


@dataclass(frozen=True, kw_only=True)
class Node:
    """A phone with the properties that placement constraints can test.

    ``architecture`` is Docker's name (``aarch64``, ``armv7l``, ``x86_64``), or empty before
    cloudlet's first SSH login. ``labels`` are from the lab's config file. ``facts`` are properties
    that were queried from the phone, such as ``node.hostname``. ``can_encrypt`` is false if the
    kernel is known not to support encrypted overlay networks.
    """

    name: str
    role: str
    labels: Mapping[str, str] = frozendict()
    availability: str = "active"
    architecture: str = ""
    facts: Mapping[str, str] = frozendict()
    can_encrypt: bool = True
    has_old_docker: bool = False
    """Whether its Docker is known to ignore ``no-new-privileges``."""


def candidates(placement: Placement, nodes: Iterable[Node]) -> list[Node] | None:
    """Returns the nodes on which Swarm may start a task, without drained nodes.

    Returns ``None`` if a constraint tests a property that must be queried from the phones: a
    hostname, a node id, an engine label, or a CPU architecture that is not known yet.
    """
    allowed: list[Node] = []
    for node in nodes:
        fits = [_fits(node, constraint) for constraint in placement.constraints]
        if False in fits or node.availability == "drain":
            continue
        if None in fits:
            return None
        allowed.append(node)
    return allowed


def names_one_phone(constraint: str) -> bool:
    """Returns whether the constraint selects a phone by its name, hostname or node id."""
    key, sign, _ = _parts(constraint)
    return sign == "==" and key in (NODE_LABEL + PHONE_LABEL, "node.hostname", "node.id")


def named_phone(constraints: Iterable[str]) -> str:
    """Returns the name, hostname or node id by which the constraints select a phone, if any."""
    return next((_parts(one)[2].lower() for one in constraints if names_one_phone(one)), "")


def suggest_constraint(constraint: str, nodes: Iterable[Node]) -> str:
    """Returns a correction for a constraint whose property or value no phone has; empty if there is
    none. ``constraint`` may also be only a property name."""
    key, sign, wanted = _parts(constraint)
    values: dict[str, set[str]] = {}
    for node in nodes:
        for name, value in _properties(node).items():
            values.setdefault(name, set()).add(value or "")
    if key not in values:
        near = _similar(key, values)
        return " ".join(part for part in (near, sign, wanted) if part) if near else ""
    if wanted.casefold() in (value.casefold() for value in values[key]):
        return ""
    near = misspelt(wanted, values[key])
    return f"{key} {sign} {near}" if near else ""


def _similar(key: str, known: Iterable[str]) -> str:
    # The prefix would make all names of labels similar.
    labels = {
        label.removeprefix(NODE_LABEL): label for label in known if label.startswith(NODE_LABEL)
    }
    near = key if key in labels else misspelt(key.removeprefix(NODE_LABEL), labels)
    if near or key.startswith((NODE_LABEL, _ENGINE_LABEL)):
        return labels.get(near, "")
    return misspelt(key, known)


def _fits(node: Node, constraint: str) -> bool | None:
    """Returns whether the node meets the constraint, or ``None`` if that is not known yet.

    As in Swarm, case is ignored, a missing label is empty, and an unknown property matches no node.
    """
    key, sign, wanted = _parts(constraint)
    known = _properties(node)
    if key.startswith(_ENGINE_LABEL) and not node.facts:
        return None
    if key not in known and not key.startswith((NODE_LABEL, _ENGINE_LABEL)):
        return False
    value = known.get(key, "")
    if key == "node.ip" and value:
        try:
            return (ip_address(value) in ip_network(wanted, strict=False)) is (sign == "==")
        except ValueError:
            return False
    return None if value is None else (value.casefold() == wanted.casefold()) is (sign == "==")


def _properties(node: Node) -> dict[str, str | None]:
    """Returns the node's properties by name; ``None`` for those not yet read from the phone."""
    return {
        **{NODE_LABEL + label: value for label, value in node.labels.items()},
        **dict.fromkeys(("node.id", "node.hostname", "node.ip")),
        "node.role": node.role,
        "node.platform.os": "linux",
        "node.platform.arch": node.architecture or None,
        NODE_LABEL + PHONE_LABEL: node.name,
        NODE_LABEL + ARCHITECTURE_LABEL: node.architecture or None,
        **node.facts,
    }


def _parts(constraint: str) -> tuple[str, str, str]:
    """Splits a constraint into property, ``==`` or ``!=``, and value. The property is lowercased,
    except for a label's name."""
    sign = "!=" if "!=" in constraint else "=="
    key, operator, wanted = (part.strip() for part in constraint.partition(sign))
    for prefix in (NODE_LABEL, _ENGINE_LABEL):
        if key.lower().startswith(prefix):
            return prefix + key[len(prefix) :], operator, wanted
    return key.lower(), operator, wanted
