"""Lists the installed Python packages and their plugins for Pulumi's engine."""

import json
import re
import shutil
import sys
from collections.abc import Container, Iterator
from importlib import metadata, util
from pathlib import Path
from typing import Any

from pulumi.runtime.proto import language_pb2, plugin_pb2


def refusal(folder: Path, options: Container[str]) -> str:
    """Returns the error that Pulumi's official Python plugin gives if the package manager (pip, uv
    or Poetry) of the Pulumi program in `folder` is missing; empty if it is installed."""
    if "toolchain" not in options:
        for tool in ("uv", "poetry"):
            if any(
                (directory / f"{tool}.lock").exists() for directory in (folder, *folder.parents)
            ):
                return "" if shutil.which(tool) else f"Could not find `{tool}` executable"
    return "" if util.find_spec("pip") else "calling `python -m pip list`: No module named pip"


def required() -> list[Any]:
    """Returns the provider plugins that the installed packages require.

    A package names its plugin in a ``pulumi-plugin.json`` of its own.
    """
    dependencies: list[Any] = []
    for distribution in _pulumi_packages():
        for plugin in _plugins(distribution):
            if not plugin.get("resource"):
                continue
            version = str(plugin.get("version") or distribution.version)
            dependencies.append(
                plugin_pb2.PackageDependency(
                    name=str(plugin.get("name") or _normal(distribution.name)),
                    kind="resource",
                    version=version if version.startswith("v") else f"v{version}",
                    server=str(plugin.get("server") or ""),
                )
            )
    return sorted(dependencies, key=lambda dependency: dependency.name)


def installed(*, transitive: bool) -> list[Any]:
    """Returns all installed packages, or only those that no other installed package requires."""
    versions = {_normal(package.name): package.version for package in metadata.distributions()}
    hidden: set[str] = set() if transitive else set(_requirements())
    return [
        language_pb2.DependencyInfo(name=name, version=version)
        for name, version in sorted(versions.items())
        if name not in hidden
    ]


def _pulumi_packages() -> Iterator[metadata.Distribution]:
    """Finds them by their folders' names, which saves parsing the metadata of every package."""
    for folder in sys.path:
        for path in Path(folder).glob("[Pp]ulumi[_.]*-info"):
            yield metadata.Distribution.at(path)


def _plugins(distribution: metadata.Distribution) -> Iterator[dict[str, Any]]:
    for path in distribution.files or ():
        if path.name == "pulumi-plugin.json":
            yield json.loads(path.read_text(encoding="utf-8"))


def _requirements() -> Iterator[str]:
    for distribution in metadata.distributions():
        for requirement in distribution.requires or ():
            if match := re.match(r"[A-Za-z0-9._-]+", requirement):
                yield _normal(match.group())


def _normal(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()
