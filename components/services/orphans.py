"""Removes a network, secret or config that stacks share, once nothing uses it."""

import re
from typing import Any

from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.engine_api import Engine, EngineError

_IN_USE = re.compile(r"\bin use\b")


def remove_orphan(manager: Engine, kind: str, docker_id: str, *, name: str, maker: str) -> bool:
    """Removes an unused network, secret or config of the stack ``maker``. Returns whether it did.

    A stack may have a secret or config that no service uses. So while that stack still has
    services, such an object is kept, unless the stack has already created a replacement with new
    content. ``name`` is the object's name in that stack's compose file.
    """
    label = f"{NAMESPACE_LABEL}={maker}"
    if kind != "networks" and manager.get("/services", filters={"label": [label]}):
        own: list[dict[str, Any]] = manager.get(f"/{kind}", filters={"label": [label]})
        newer = re.compile(rf"{re.escape(name)}-[0-9a-f]{{8}}")
        others = [item for item in own if (item.get("ID") or item.get("Id")) != docker_id]
        if not any(newer.fullmatch(item.get("Spec", {}).get("Name", "")) for item in others):
            return False
    try:
        manager.delete(f"/{kind}/{docker_id}")
    except EngineError as error:
        if _IN_USE.search(error.reason):
            return False
        if error.status != 404:
            raise
    return True
