"""Lets a plugin import Pulumi's protocol without the SDK around it, which takes twice as long."""

import importlib
import sys
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

_AROUND = ("pulumi", "pulumi.runtime")


def without_sdk() -> None:
    """From now on, ``pulumi`` has its submodules and nothing else."""
    found = find_spec("pulumi")
    if found is None or found.origin is None or "pulumi" in sys.modules:
        return
    site = Path(found.origin).parents[1]
    for name in _AROUND:
        package = ModuleType(name)
        package.__path__ = [str(site.joinpath(*name.split(".")))]
        sys.modules[name] = package


def with_sdk() -> None:
    """From now on, ``pulumi`` is the whole SDK again."""
    for name in _AROUND:
        if not hasattr(sys.modules.get(name), "__file__"):
            sys.modules.pop(name, None)
    runtime = importlib.import_module("pulumi.runtime")
    runtime.__dict__.setdefault("proto", importlib.import_module("pulumi.runtime.proto"))
