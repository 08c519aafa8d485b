"""The container and the volume of the lab's registry, and how to remove them."""

from typing import Any

from components.remote.engine_api import Engine, EngineError

CONTAINER = "cloudlet-registry"
VOLUME = "cloudlet-registry"


def stop(client: Engine) -> None:
    """Removes the container. Its volume stays."""
    _gone(client, f"/containers/{CONTAINER}", force=True)


def uninstall(client: Engine) -> None:
    """Removes container and volume, if they exist."""
    stop(client)
    _gone(client, f"/volumes/{VOLUME}")


def _gone(client: Engine, path: str, **query: Any) -> None:
    try:
        client.delete(path, **query)
    except EngineError as error:
        if error.status != 404:
            raise
