"""Validates the arguments of components at run time, for programs without a type checker."""

from collections.abc import Collection, Mapping
from difflib import get_close_matches
from inspect import isawaitable
from typing import Any, get_args, get_origin

import pulumi

from .argument_errors import ArgumentTypeError, ArgumentValueError

_RESOURCE_OPTIONS = ("aliases", "depends_on", "parent", "protect", "retain_on_delete")


def is_output(value: object) -> bool:
    """Returns whether Pulumi resolves the value later: it is an Output, or can be awaited."""
    return isinstance(value, pulumi.Output) or isawaitable(value)


def check_plain(owner: str, values: Mapping[str, object], *allowed: str) -> None:
    """Raises ValueError for an Output among ``values``, except under the ``allowed`` names."""
    for name, value in values.items():
        if name not in allowed and is_output(value):
            raise ArgumentValueError(
                f"{owner}.{name} is an Output, but cloudlet needs its value to decide which "
                "resources to create; write a plain value"
            )


def check_keywords(owner: str, given: Mapping[str, object], keywords: Any) -> None:
    """Raises TypeError unless ``given`` has the keys of the TypedDict ``keywords``, with a
    mapping wherever that has one."""
    known: Mapping[str, object] = keywords.__annotations__
    if unknown := [name for name in given if name not in known]:
        raise ArgumentTypeError(
            f"{owner} has no argument {unknown[0]}; {_advice(unknown[0], known)}"
        )
    if missing := sorted(keywords.__required_keys__ - given.keys()):
        raise ArgumentTypeError(f"{owner} needs the argument {missing[0]}")
    for name, value in given.items():
        needs_mapping = get_origin(known[name]) is Mapping and not is_output(value)
        if needs_mapping and not isinstance(value, Mapping):
            raise ArgumentTypeError(f"{owner}.{name} is a {type(value).__name__}; write a dict")


def _advice(unknown: str, known: Collection[str]) -> str:
    if unknown in _RESOURCE_OPTIONS:
        return f"write opts=pulumi.ResourceOptions({unknown}=…)"
    if similar := get_close_matches(unknown, known, n=1, cutoff=0.8):
        return f"did you mean {similar[0]}?"
    return f"write one of {', '.join(known)}"


def check_one_form(args: object, wanted: type, keywords: Mapping[str, object]) -> None:
    """Raises TypeError unless a component gets either ``args`` or keyword arguments."""
    if args is not None and not isinstance(args, wanted):
        raise ArgumentTypeError(
            f"args is a {type(args).__name__}; write a {wanted.__name__}, or name each argument"
        )
    if args is not None and keywords:
        raise ArgumentTypeError(
            f"write either a {wanted.__name__} or {', '.join(keywords)}, not both"
        )


def check_choice(name: str, value: object, literal: object) -> None:
    """Raises ValueError unless ``value`` is one of the values of the ``Literal`` type."""
    if value not in get_args(literal):
        raise ArgumentValueError(f"{name} is {value!r}; write {' or '.join(get_args(literal))}")


def check_type(name: str, value: object, wanted: type) -> None:
    """Raises ValueError for a wrong type. The message omits the value, which may be secret."""
    if not isinstance(value, wanted):
        raise ArgumentValueError(f"{name} is a {type(value).__name__}; write a {wanted.__name__}")


def check_range(name: str, value: int, lowest: int, highest: int) -> None:
    """Raises ValueError unless ``lowest <= value <= highest``."""
    if not lowest <= value <= highest:
        raise ArgumentValueError(f"{name} is {value}; write {lowest} to {highest}")
