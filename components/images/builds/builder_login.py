"""Passes the lab's registry credentials to a builder, in addition to the user's own.

They go into private files, because other users can read a command line or an environment.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, cast

from components.images.registry_login import docker_config

_CONFIG = "config.json"


def for_docker(folder: Path, logins: Mapping[str, str]) -> dict[str, str]:
    """Writes a Docker config with the registry ``logins``; returns DOCKER_CONFIG in a dict.

    Everything else that the user has configured, such as plugins and builders, stays.
    """
    if not logins:
        return {}
    user_folder = _docker_config_folder()
    generated = folder / "docker"
    generated.mkdir(mode=0o700)
    if user_folder.is_dir():
        for entry in user_folder.iterdir():
            if entry.name != _CONFIG:
                (generated / entry.name).symlink_to(entry)
    config = _merged(_read(user_folder / _CONFIG), logins)
    # For a registry with an empty helper, Docker reads the login from this file, even if other
    # logins are in a password store.
    config["credHelpers"] |= dict.fromkeys(docker_config(logins)["auths"], "")
    _write(generated / _CONFIG, config)
    return {"DOCKER_CONFIG": str(generated)}


def for_buildah(folder: Path, logins: Mapping[str, str]) -> list[str]:
    """Writes an auth file with the registry ``logins``, and returns buildah's options for it."""
    if not logins:
        return []
    file = folder / "auth.json"
    user_configs = [config for config in map(_read, _buildah_auth_files()) if config]
    _write(file, _merged(user_configs[0] if user_configs else {}, logins))
    return [f"--authfile={file}"]


def _docker_config_folder() -> Path:
    return Path(os.environ.get("DOCKER_CONFIG") or Path.home() / ".docker")


def _buildah_auth_files() -> list[Path]:
    given = os.environ.get("REGISTRY_AUTH_FILE")
    running = os.environ.get("XDG_RUNTIME_DIR") or f"/run/containers/{os.getuid()}"
    return [
        *([Path(given)] if given else []),
        Path(running) / "containers" / "auth.json",
        Path.home() / ".config" / "containers" / "auth.json",
        _docker_config_folder() / _CONFIG,
    ]


def _merged(config: dict[str, Any], logins: Mapping[str, str]) -> dict[str, Any]:
    generated = docker_config(logins)["auths"]
    helpers = {
        key: helper for key, helper in config.get("credHelpers", {}).items() if key not in generated
    }
    return {**config, "auths": {**config.get("auths", {}), **generated}, "credHelpers": helpers}


def _read(file: Path) -> dict[str, Any]:
    try:
        config: object = json.loads(file.read_text(encoding="utf-8"))
    except OSError, ValueError:
        return {}
    return cast("dict[str, Any]", config) if isinstance(config, dict) else {}


def _write(file: Path, config: Mapping[str, Any]) -> None:
    file.touch(mode=0o600)
    file.write_text(json.dumps(config), encoding="utf-8")
