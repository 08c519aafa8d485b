"""Removes a network, secret or config that stacks share, once nothing uses it."""

import re
from collections.abc import Collection
from typing import Any

from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.engine_api import Engine, EngineError
from components.run import shared

_IN_USE = re.compile(r"\bin use\b")
# If another request deletes a network just then, Swarm's answer does not have the status 404.
_GONE = re.compile(r"\bnot found\b")


class _Defined(dict[str, Collection[str]]):
    """By stack, the secrets and configs that its files define in this run, as KIND/NAME."""


def set_defined(stack: str, contents: Collection[str]) -> None:
    """Records which secrets and configs a stack of this run defines."""
    shared(_Defined)[stack] = contents


def remove_orphan(manager: Engine, kind: str, docker_id: str, *, name: str, maker: str) -> bool:
    """Removes an unused network, secret or config of the stack ``maker``. Returns whether it did.

    A stack may define a secret or config that no service uses. Such an object is kept, unless the
    stack has already created a replacement with new content. ``name`` is the object's name in that
    stack's compose file.
    """
    if kind != "networks" and _is_defined(manager, kind, name, maker):
        # The replacement may have a fixed name, or belong to a different stack.
        newer = re.compile(rf"{re.escape(name)}(-[0-9a-f]{{8}})?")
        contents: list[dict[str, Any]] = manager.get(f"/{kind}")
        others = [content for content in contents if content["ID"] != docker_id]
        if not any(newer.fullmatch(content["Spec"]["Name"]) for content in others):
            return False
    try:
        manager.delete(f"/{kind}/{docker_id}")
    except EngineError as error:
        if _IN_USE.search(error.reason):
            return False
        if error.status != 404 and not _GONE.search(error.reason):
            raise
    return True


def _is_defined(manager: Engine, kind: str, name: str, maker: str) -> bool:
    defined = shared(_Defined).copy()
    if any(f"{kind}/{name}" in contents for contents in defined.values()):
        return True
    if maker in defined:
        return False
    # The stack was removed, or this run leaves it out.
    return bool(manager.get("/services", filters={"label": [f"{NAMESPACE_LABEL}={maker}"]}))
