"""Generates the JSON Schema of ``Pulumi.LAB.yaml``, for validation and completion in editors.

Run ``python -m tools.schema`` after a change. It writes docs/Pulumi.schema.json.
"""

import json
from pathlib import Path
from typing import Any

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from components.config.model import Configuration

FILE = Path(__file__).parents[1] / "docs" / "Pulumi.schema.json"
_NAMESPACE = "cloudlet:"
# `pulumi config set` rewrites each number and switch directly below `config` as text.
_AS_TEXT = {"cloudlet:backup": "^false$", "cloudlet:tokenEpoch": "^[0-9]+$"}


class _EditorSchema(GenerateJsonSchema):
    """Generates a schema as strict as the models, without their class names and docstrings."""

    def field_title_should_be_set(self, schema: Any) -> bool:  # noqa: ARG002  (pydantic calls it)
        return False

    def model_schema(self, schema: core_schema.ModelSchema) -> JsonSchemaValue:
        made = super().model_schema(schema)
        return {key: value for key, value in made.items() if key not in ("title", "description")}

    def dict_schema(self, schema: core_schema.DictSchema) -> JsonSchemaValue:
        return {**super().dict_schema(schema), "additionalProperties": False}

    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        return self.generate_inner(schema["schema"])

    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        made = super().default_schema(schema)
        return {k: v for k, v in made.items() if k != "default" or v is not None}


def schema() -> dict[str, Any]:
    """Returns the schema of ``Pulumi.LAB.yaml``. Keys outside ``cloudlet:`` may have any value."""
    model_schema = Configuration.model_json_schema(by_alias=True, schema_generator=_EditorSchema)
    keys = {f"{_NAMESPACE}{key}": value for key, value in model_schema["properties"].items()}
    config = {
        "type": "object",
        "required": [f"{_NAMESPACE}{key}" for key in model_schema["required"]],
        "properties": keys,
        "propertyNames": {"anyOf": [{"enum": list(keys)}, {"not": {"pattern": f"^{_NAMESPACE}"}}]},
    }
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A lab of cloudlet",
        "type": "object",
        "required": ["config"],
        "properties": {"config": config},
        "$defs": model_schema["$defs"],
    }


def text() -> str:
    """Returns the content of docs/Pulumi.schema.json, which also accepts what Pulumi writes."""
    whole = schema()
    keys = whole["properties"]["config"]["properties"]
    for key, pattern in _AS_TEXT.items():
        description = keys[key].pop("description")
        forms = [keys[key], {"type": "string", "pattern": pattern}]
        keys[key] = {"anyOf": forms, "description": description}
    return json.dumps(whole, indent=2, ensure_ascii=False) + "\n"


if __name__ == "__main__":
    FILE.parent.mkdir(exist_ok=True)
    FILE.write_text(text(), encoding="utf-8")
