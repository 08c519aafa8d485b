"""Loads the published schema of the Compose specification (see ``schema/README.md``)."""

import json
from importlib import resources
from typing import Any

FILE = resources.files("components.compose") / "schema" / "compose-spec.json"
# The schema has the keys of a service in these parts.
SERVICE_PARTS = ("container_spec", "workload_spec", "service")


def schema() -> dict[str, Any]:
    """Loads the Compose JSON Schema. Each call returns a new copy, which the caller may change."""
    return json.loads(FILE.read_text(encoding="utf-8"))


def service_keys(published: dict[str, Any]) -> dict[str, Any]:
    """Returns the JSON Schema of each service key in the ``published`` Compose schema."""
    definitions = published["$defs"]
    return {
        key: value
        for name in SERVICE_PARTS
        for key, value in definitions[name]["properties"].items()
    }
