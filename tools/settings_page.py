"""Generates the tables of docs/reference/settings.md from the schema of ``Pulumi.LAB.yaml``.

Run ``python -m tools.settings_page`` after a change.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from tools.schema import schema

PAGE: Final = Path(__file__).parents[1] / "docs" / "reference" / "settings.md"
BEGIN: Final = "<!-- made by `python -m tools.settings_page` -->\n"
END: Final = "\n<!-- end of the generated tables -->\n"
# Only two columns fit on a phone's screen.
_HEAD: Final = "| key | meaning |\n|---|---|\n"
# An editor shows a description alone. The page has an example of each key.
_REPEATED: Final = re.compile(
    r", (as in|for example) (\{.*?\}|\[.*?\]|\S+?)(?=\. |;|$)|(?<!:) \(secret\)"
)
# The example shows these kinds of value, so a row does not name them.
_EVIDENT: Final = re.compile(r"(text|a map|maps|a list of text)(, by name)?|`true`, `false`")


def tables(whole: Mapping[str, Any]) -> str:
    """Renders one Markdown table for the top-level keys, and one for each nested map."""
    schema_by_title = dict(_maps("", whole["properties"]["config"], whole["$defs"]))
    return "\n".join(
        f"## {title or 'All keys'}\n\n{_HEAD}{''.join(_row(*item) for item in _items(subschema))}"
        for title, subschema in schema_by_title.items()
    )


def page(text: str, whole: Mapping[str, Any]) -> str:
    """Returns the Markdown ``text`` with its tables regenerated from the schema ``whole``."""
    before, after = text[: text.index(BEGIN)], text[text.index(END) :]
    return before + BEGIN + "\n" + tables(whole) + after


def _maps(
    title: str, node: Mapping[str, Any], shared: Mapping[str, Any]
) -> Iterator[tuple[str, Mapping[str, Any]]]:
    yield title, node
    for key, value in node["properties"].items():
        plain = key.removeprefix("cloudlet:")
        forms = [(one, "") for one in value.get("anyOf", [value])]
        for inner, mark in (*forms, *((one, ".NAME") for one in _by_name(value))):
            if "$ref" in inner:
                name = f"{title}.{plain}{mark}".lstrip(".")
                yield from _maps(name, shared[inner["$ref"].rpartition("/")[2]], shared)


def _by_name(value: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    entries = value.get("patternProperties", {}).values()
    return [form for entry in entries for form in entry.get("anyOf", [entry])]


def _items(node: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any], bool]]:
    for key, value in node["properties"].items():
        yield key, value, key in node.get("required", ())


def _row(key: str, value: Mapping[str, Any], required: bool) -> str:
    default = ". **Required**" if required else _default(value)
    meaning = _REPEATED.sub("", value["description"]).replace("|", "\\|")
    meaning = meaning.replace("If this setting is missing,", "By default,")
    kind = "" if _EVIDENT.fullmatch(_kind(value)) else f". Value: {_kind(value)}"
    return f"| `{key}` | {meaning}{kind}{default}. |\n"


def _default(value: Mapping[str, Any]) -> str:
    if "default" not in value:
        return ""
    default = value["default"]
    return f". Default: `{str(default).lower() if isinstance(default, bool) else default}`"


def _kind(value: Mapping[str, Any]) -> str:
    if "enum" in value:
        return ", ".join(f"`{one}`" for one in value["enum"])
    if value.get("required") == ["secure"]:
        return "a secret"
    if value.get("type") == ["string", "array"]:
        return "text, or a list of text"
    if value.get("type") == ["number", "string"]:
        return "a number"
    if value.get("type") == ["array", "boolean"]:
        return "a list of text, or `false`"
    if value.get("type") == ["object", "boolean"] or "anyOf" in value:
        return "a map, or `false`"
    if "$ref" in value:
        return "a map"
    if any(map(_by_name, _by_name(value))):
        return f"{_kind(_by_name(value)[0])}, in a map for each stack"
    if _by_name(value):
        return " or ".join(map(_kind, _by_name(value))).replace("a map", "maps") + ", by name"
    if value.get("type") == "array":
        return f"a list of {_kind(value['items'])}"
    if value.get("type") == "boolean":
        return "`true`, `false`"
    if value.get("type") == "integer":
        low, high = value.get("minimum"), value.get("maximum")
        return f"a number from {low}" + (f" to {high}" if high is not None else "")
    return "text"


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text(encoding="utf-8"), schema()), encoding="utf-8")
