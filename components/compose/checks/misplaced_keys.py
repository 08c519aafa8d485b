"""Suggests the correct position of a misplaced key, using the Compose specification's schema."""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, cast

from components.compose.keys.supported_keys import SERVICE_IGNORED, SERVICE_REFUSED
from components.compose.spelling import TYPING_MISTAKE, nearest

from .published import schema, service_keys

# The path of a key below the entry of its section; for a list, the path of its first item.
type Place = tuple[str, ...]
_ITEM = "[0]"
_ANY_NAME = "NAME"
_SECTIONS = {"networks": "network", "volumes": "volume", "secrets": "secret", "configs": "config"}
# With more candidates than this, the message suggests none.
_MAX_SUGGESTIONS = 3


def suggested_paths(path: str) -> list[str]:
    """Returns the most likely correct paths for a misplaced key, such as
    ``services.web.replicas``."""
    section, *rest = path.split(".")
    if not rest:
        places = _likeliest(_places("services"), section, ())
        return [f"services.{_ANY_NAME}.{_shown(place)}" for place in places]
    if len(rest) < 2 or section not in ("services", *_SECTIONS):
        return []
    name, *inside, key = rest
    places = _likeliest(_places(section), key, tuple(inside))
    # A path further up is shown in full, or it would look like a spelling hint.
    return [
        _shown(place) if len(place) > len(inside) else f"{section}.{name}.{_shown(place)}"
        for place in places
    ]


def _likeliest(known: Mapping[str, list[Place]], key: str, inside: Place) -> list[Place]:
    places = known.get(key)
    if places is None:
        near = nearest(key, known, alike=TYPING_MISTAKE)
        places = known[near] if near else []

    def rank(place: Place) -> tuple[bool, int, int]:
        further = sum(step in (_ITEM, _ANY_NAME) for step in place)
        return place[: len(inside)] != inside, further, len(place)

    best = min(map(rank, places), default=None)
    best_places = [place for place in places if rank(place) == best]
    return best_places if len(best_places) <= _MAX_SUGGESTIONS else []


def _shown(place: Place) -> str:
    return ".".join(place).replace(f".{_ITEM}", _ITEM)


@cache
def _places(section: str) -> dict[str, list[Place]]:
    """Maps each key name to the paths at which the schema allows it in an entry of ``section``."""
    published = schema()
    definitions = published["$defs"]
    part: dict[str, Any] = definitions[_SECTIONS[section]] if section in _SECTIONS else {}
    if section == "services":
        unused = SERVICE_IGNORED | set(SERVICE_REFUSED)
        keys = service_keys(published)
        part = {"properties": {key: keys[key] for key in keys if key not in unused}}
    places_by_key: dict[str, list[Place]] = {}
    for place in dict.fromkeys(_below(part, definitions)):
        places_by_key.setdefault(place[-1], []).append(place)
    return places_by_key


def _below(part: Any, definitions: Mapping[str, Any]) -> Iterator[Place]:
    if not isinstance(part, dict):
        return
    subschema = cast("dict[str, Any]", part)
    if "$ref" in subschema:
        subschema = definitions[subschema["$ref"].rpartition("/")[2]]
    for form in subschema.get("oneOf", ()):
        yield from _below(form, definitions)
    for key, inner in subschema.get("properties", {}).items():
        yield (key,)
        yield from ((key, *place) for place in _below(inner, definitions))
    for pattern, inner in subschema.get("patternProperties", {}).items():
        if pattern != "^x-":
            yield from ((_ANY_NAME, *place) for place in _below(inner, definitions))
    yield from ((_ITEM, *place) for place in _below(subschema.get("items"), definitions))
