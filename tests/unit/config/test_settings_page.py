"""docs/reference/settings.md has every setting, as the program takes it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import jsonschema
import yaml

from tools.schema import schema
from tools.settings_page import PAGE, page

TEXT = PAGE.read_text(encoding="utf-8")
SCHEMA = schema()


def keys(node: Any, path: str = "") -> Iterator[str]:
    """Every key of a map and of the maps in it; names that a person chooses are left out."""
    shared = SCHEMA["$defs"]
    node = shared[node["$ref"].rpartition("/")[2]] if "$ref" in node else node
    for key, value in node.get("properties", {}).items():
        if key != "secure":
            yield f"{path}{key}"
            yield from keys(value, f"{path}{key}.")
    for value in node.get("patternProperties", {}).values():
        yield from keys(value, f"{path}*.")


def written(node: Any, path: str = "") -> Iterator[str]:
    if isinstance(node, dict):
        for key, value in node.items():
            yield f"{path}{key}"
            yield from written(value, f"{path}{key}.")


def test_the_tables_are_those_of_the_program() -> None:
    assert page(TEXT, SCHEMA) == TEXT, "run python -m tools.settings_page"


def test_the_example_on_the_page_is_valid_and_has_every_key() -> None:
    (text,) = re.findall(r"^```yaml\n(.*?)^```$", TEXT, re.MULTILINE | re.DOTALL)
    example = yaml.safe_load(text)
    jsonschema.validate(example, SCHEMA)
    there = [*written(example["config"])]
    for key in keys(SCHEMA["properties"]["config"]):
        pattern = re.escape(key).replace(r"\*", ".+")
        # A stack has either of these.
        if not key.endswith(".file"):
            assert any(re.fullmatch(pattern, one) for one in there), f"{key} has no example"


def test_the_lab_on_the_readmes_first_screen_is_valid() -> None:
    readme = (PAGE.parents[2] / "README.md").read_text(encoding="utf-8")
    (text,) = re.findall(r"^```yaml\n(.*?)^```$", readme, re.MULTILINE | re.DOTALL)
    example = yaml.safe_load(text)
    assert example["config"]["cloudlet:stacks"]
    jsonschema.validate(example, SCHEMA)
