"""Hides the `DOCKER_*` variables that would override the inputs of Pulumi's Docker provider.

All other variables stay, because the image builder and the user's own providers need them.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from components.state.records import Saved
from components.state.swarms import DockerConnection

_CERT_PATH: Final = "DOCKER_CERT_PATH"
_REDIRECTING: Final = (
    *("DOCKER_CONTEXT", _CERT_PATH),
    *("DOCKER_CA_MATERIAL", "DOCKER_CERT_MATERIAL", "DOCKER_KEY_MATERIAL"),
)


def filter_environment(given: Mapping[str, str], recorded: Saved) -> dict[str, str]:
    """Returns the environment `given` without the `DOCKER_*` variables that would override the
    inputs of Pulumi's Docker provider. `recorded` lists the resources in Pulumi's state. It matters
    because commands such as `refresh` and `destroy` take the provider's inputs from that state."""
    follows = any(provider.follows_variables for provider in DockerConnection.all(recorded))
    hidden = set(_REDIRECTING if follows else ())
    # The provider loads these files for every host, and fails if one is missing.
    folder = Path(given.get(_CERT_PATH, ""))
    if not all((folder / name).is_file() for name in ("ca.pem", "cert.pem", "key.pem")):
        hidden.add(_CERT_PATH)
    return {name: value for name, value in given.items() if name not in hidden}
