"""Generates the tables of docs/reference/settings.md from the schema of ``Pulumi.LAB.yaml``.

Run ``python -m tools.settings_page`` after a change.
"""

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
    values = _values(value, meaning)
    kind = f". Value: {values}" if values else ""
    return f"| `{key}` | {meaning}{kind}{default}. |\n"


def _default(value: Mapping[str, Any]) -> str:
    if "default" not in value:
        return ""
    default = value["default"]
    return f". Default: `{str(default).lower() if isinstance(default, bool) else default}`"


def _values(value: Mapping[str, Any], meaning: str) -> str:
    """Returns the allowed values that neither the page's example nor ``meaning`` shows."""
    if "enum" in value:
        is_named = all(re.search(rf"\b{one}\b", meaning) for one in value["enum"])
        return "" if is_named else ", ".join(f"`{one}`" for one in value["enum"])
    if value.get("type") == "array" and (choices := _values(value["items"], "")):
        return f"a list of {choices}"
    if value.get("type") == "integer" and "maximum" in value:
        return f"{value['minimum']} to {value['maximum']}"
    return ""


if __name__ == "__main__":
    PAGE.write_text(page(PAGE.read_text(encoding="utf-8"), schema()), encoding="utf-8")
