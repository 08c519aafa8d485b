"""Refuses the unset variables that would leave a service without a password, key or token."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from components.base.typed_passwords import is_credential_name
from components.compose.model import Service
from components.compose.node import YamlNode
from components.compose.report import VARIABLE_PLACES, as_secret
from components.compose.spelling import misspelt_variable

from .optional_credentials import is_optional


def refuse(services: Iterable[Mapping[str, YamlNode]], others: Iterable[YamlNode]) -> None:
    """Reports each such variable in the keys of ``services``, and in the top-level ``others``.
    The key ``environment`` is left to :func:`review_environment`."""
    for keys in services:
        _refuse_below(node for key, node in keys.items() if key != "environment")
    _refuse_below(others)


def _refuse_below(nodes: Iterable[YamlNode]) -> None:
    for node in nodes:
        _report(node, _recorded(node))
        if node.report.empty_credentials and (node.is_mapping or node.is_list):
            _refuse_below(node.entries().values() if node.is_mapping else node.items())


def review_environment(
    service: Service, layers: Sequence[YamlNode], variables: Iterable[str]
) -> dict[str, str]:
    """Reports each such variable in the ``environment`` of a service's ``layers``. Returns the
    entries that may lack their credential, each with its unset variable."""
    optional: dict[str, str] = {}
    for name, node in _entries(layers):
        unset = _recorded(node)
        if (
            _is_passed_on(name, node)
            and name not in service.environment
            and is_credential_name(name)
        ):
            unset = {name: misspelt_variable(name, variables)}
        value = node.value if isinstance(node.value, str) else ""
        if unset and not any(unset.values()) and is_optional(name, value, unset, service.image):
            optional[name] = next(iter(unset))
        else:
            _report(node, unset)
    return optional


def _entries(layers: Sequence[YamlNode]) -> Iterator[tuple[str, YamlNode]]:
    for keys in (layer.entries() for layer in layers):
        if "environment" in keys:
            yield from keys["environment"].pairs().items()


def _is_passed_on(name: str, entry: YamlNode) -> bool:
    """Whether an entry is only a variable's name. Other text, such as ``PASSWORD:secret`` or a
    secret's value, must not reach a message."""
    has_secret = (entry.report.source, entry.path) in entry.report.inserted
    return entry.value is None and name.isidentifier() and not has_secret


def _recorded(node: YamlNode) -> Mapping[str, str]:
    return node.report.empty_credentials.get((node.report.source, node.path), {})


def _report(node: YamlNode, unset: Mapping[str, str]) -> None:
    """``unset`` has each variable with the defined one that was probably meant, or ""."""
    for name, near in unset.items():
        typo = f"did you mean {near}? Otherwise " if near else ""
        if node.value is None:
            otherwise = "If the service needs none, remove this entry"
        else:
            otherwise = (
                f"If it may be empty, write ${{{name}:-}}; for the container's own variable, "
                f"$${name}"
            )
        node.report.problem(
            node.path,
            f"variable {name} is not defined, so a password, key or token would be empty; "
            f"{typo}write it {VARIABLE_PLACES}, or {as_secret(name)}. {otherwise}",
        )
