"""Lets Pulumi Outputs be compose variables.

A stack's files are read before any Output is known, because they decide which resources exist. So
the loader gets a placeholder text for each Output, and the resources' inputs get the value later.
"""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Any, Final, cast

import pulumi

from components.compose import StackSpec
from components.compose.templates import literal

# The fields of the compose model whose texts only Docker interprets.
_OPEN: Final = frozenset(
    {
        *("image", "entrypoint", "command", "environment", "healthcheck", "logging", "sysctls"),
        *("labels", "container_labels", "hostname", "user", "group_add", "working_dir"),
        *("volume_driver_options", "secret_marks"),
    }
)
# Swarm expands `{{` in these fields of the model and of a service's spec.
_TEMPLATED: Final = ("environment", "Env", "DriverConfig")
_ADVICE: Final = (
    "write a plain value. An Output fits into an image, a command, an environment, a service's "
    "labels, or the content of a secret or config without `name:`"
)


class Placeholders:
    """The Outputs among one stack's variables."""

    def __init__(self) -> None:
        self._outputs: dict[str, pulumi.Output[str]] = {}
        self._arguments: dict[str, str] = {}

    @property
    def outputs(self) -> list[pulumi.Output[str]]:
        return [*self._outputs.values()]

    def add(self, argument: str, value: pulumi.Input[object]) -> str:
        """Returns the placeholder for an Output. ``argument`` names it in messages."""
        # Valid as any part of an image's name, and the same in each run.
        text = f"output{hashlib.sha256(argument.encode()).hexdigest()[:12]}"
        self._arguments[text] = argument
        self._outputs[text] = pulumi.Output.from_input(value).apply(
            lambda resolved: as_text(argument, resolved)
        )
        return text

    def used_in(self, value: object) -> list[str]:
        """Returns the placeholders in a text, or in a part of the compose model."""
        whole = " ".join(text for _, text in _texts(value)).lower() if self._outputs else ""
        return [placeholder for placeholder in self._outputs if placeholder in whole]

    def fill[T](self, value: T) -> T | pulumi.Output[T]:
        """Returns a text or a part of the compose model with the Outputs' values, as a secret;
        unchanged if it needs none."""
        return self._fill(value, "")

    def fill_each[T](self, spec: T, source: object) -> T:
        """Fills each text of ``spec`` separately, so that a preview knows all the others. ``spec``
        may have Outputs of its own, and ``source`` is its part of the compose model."""

        def walk(value: Any, key: str) -> Any:
            if isinstance(value, pulumi.Output):
                return cast("pulumi.Output[Any]", value).apply(
                    lambda resolved: self._fill(resolved, key)
                )
            if isinstance(value, list):
                return [walk(child, key) for child in cast("list[Any]", value)]
            if isinstance(value, dict):
                return {
                    at: walk(
                        child, at if at in _TEMPLATED and isinstance(child, list | dict) else key
                    )
                    for at, child in cast("dict[str, Any]", value).items()
                }
            return self._fill(value, key)

        return walk(spec, "") if self.used_in(source) else spec

    def _fill[T](self, value: T, key: str) -> T | pulumi.Output[T]:
        if not (used := self.used_in(value)):
            return value
        known = pulumi.Output.all(
            **{placeholder: self._outputs[placeholder] for placeholder in used}
        )
        return pulumi.Output.secret(
            known.apply(lambda values: cast(T, _filled(value, values, key)))
        )

    def known(self, texts: Iterable[str], source: object) -> list[pulumi.Input[str]]:
        """Applies :meth:`resolve` to those ``texts`` that need only the Outputs of ``source``."""
        available = {*self.used_in(source)}
        needs = ((text, self.used_in(text)) for text in texts)
        return [
            self.resolve(text) if used and available.issuperset(used) else text
            for text, used in needs
        ]

    def with_mask(self, text: str, mask: str) -> str:
        """Replaces each placeholder in a text by ``mask``."""
        return _filled(text, dict.fromkeys(self._outputs, mask))

    async def resolve[T](self, value: T) -> T:
        """Waits for the result of :meth:`fill`. If a preview does not know it, returns ``value``
        with its placeholders, so that the preview can still show a resource for it."""
        known = await pulumi.Output.from_input(self.fill(value)).future()
        if known is None and not pulumi.runtime.is_dry_run():
            names = ", ".join(self._arguments[placeholder] for placeholder in self.used_in(value))
            raise pulumi.RunError(f"{names} has no value, because its resource was not deployed")
        return value if known is None else known

    def problems(self, spec: StackSpec) -> Iterator[str]:
        """Yields an error for each Output whose value cloudlet needs before it is known."""
        if not self._outputs:
            return
        bare_spec = replace(spec, warnings=(), notes=(), secret_values=frozenset())
        refused = {
            placeholder: path
            for path, text in _texts(bare_spec)
            for placeholder in self.used_in(text)
            if not _is_open(path, text, spec)
        }
        for placeholder, path in refused.items():
            place = ".".join(path[:2])
            yield f"{placeholder} is an Output, but decides how {place} is deployed; {_ADVICE}"

    def explain(self, problems: Iterable[str]) -> Iterator[str]:
        """Yields the loader's errors, and adds the cause if one names an Output's argument."""
        for line in problems:
            named = [
                name
                for placeholder, name in self._arguments.items()
                if name in line or placeholder in line
            ]
            yield self.in_words(line)
            if named:
                yield f"{max(named, key=len)} is an Output, which is known too late here; {_ADVICE}"

    def in_words(self, line: str) -> str:
        """Replaces each placeholder in a message by its argument's name."""
        return _filled(line, self._arguments)


def as_text(argument: str, value: object) -> str:
    """Returns a variable's value as YAML writes it. Raises pulumi.RunError if it is no scalar."""
    match value:
        case bool():
            return str(value).lower()
        # A provider returns each number as a float.
        case float() if value.is_integer():
            return str(int(value))
        case str() | int() | float():
            return str(value)
        case _:
            raise pulumi.RunError(
                f"{argument} is a {type(value).__name__}; write a text or a number"
            )


def _is_open(path: tuple[str, ...], text: str, spec: StackSpec) -> bool:
    match path:
        case ("secrets" | "configs" as kind, key, "data"):
            return not getattr(spec, kind)[key].pinned_name
        case ("services", _, *inner) if "build" not in inner:
            is_key = inner[-1:] == [text]
            return bool(_OPEN & {*inner}) and not is_key and not inner[-1].startswith("cloudlet.")
        case _:
            return False


def _texts(value: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], str]]:
    if isinstance(value, str | bytes):
        yield path, value if isinstance(value, str) else value.decode("latin-1")
    elif is_dataclass(value):
        yield from _texts(vars(value), path)
    elif isinstance(value, Mapping):
        for key, inner in cast("Mapping[str, Any]", value).items():
            yield from _texts([key, inner], (*path, key))
    elif isinstance(value, list | tuple | frozenset):
        for inner in cast("Iterable[Any]", value):
            yield from _texts(inner, path)


def _filled(value: Any, known: Mapping[str, str], key: str = "") -> Any:
    if key in _TEMPLATED:
        known = {placeholder: literal(text) for placeholder, text in known.items()}
    if isinstance(value, str):
        for placeholder, text in known.items():
            value = value.replace(placeholder, text)
        return value
    if isinstance(value, bytes):
        return _filled(value.decode(errors="surrogateescape"), known).encode(
            errors="surrogateescape"
        )
    if is_dataclass(value) and not isinstance(value, type):
        filled_fields = {
            field.name: _filled(getattr(value, field.name), known, field.name)
            for field in fields(value)
        }
        return replace(value, **filled_fields)
    if isinstance(value, Mapping):
        entries = cast("Mapping[str, Any]", value).items()
        # A text's key is the user's own, such as a label named `environment`.
        return {
            at: _filled(child, known, "" if isinstance(child, str) else at) for at, child in entries
        }
    for kind in (list, tuple, frozenset):
        if isinstance(value, kind):
            return cast(Any, kind)(_filled(child, known) for child in cast("Iterable[Any]", value))
    return value
