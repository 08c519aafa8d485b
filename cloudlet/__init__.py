"""The ``cloudlet`` command line, a lab's Pulumi program, and the library's main classes."""

import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

__all__ = [
    "Phone",
    "Registry",
    "RegistryArgs",
    "RegistryPlace",
    "Stack",
    "Swarm",
    "SwarmSettings",
    "Wifi",
]

if TYPE_CHECKING:
    from components import (
        Phone,
        Registry,
        RegistryArgs,
        RegistryPlace,
        Stack,
        Swarm,
        SwarmSettings,
        Wifi,
    )
else:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module("components"), name)


def older_python() -> str:
    """Returns the error for a Python that is too old; else an empty string. pip refuses one, but
    `git pull` does not, and the imports would fail on syntax."""
    if sys.version_info < (3, 15):
        return f"cloudlet needs Python 3.15, but {sys.executable} is older; run `make ready`"
    return ""


def _refuse_older_python() -> None:
    """Refuses only in Pulumi's program, because `cloudlet.make` runs before .venv exists."""
    if (pulumi := sys.modules.get("pulumi")) and (error := older_python()):
        raise pulumi.RunError(error)


def _refuse_hidden_library() -> None:
    """Pulumi's states name the package ``components``, so it cannot give way to a project's."""
    spec = find_spec("components")
    if spec and spec.origin and not Path(spec.origin).with_name("pulumi_compat.py").exists():
        # Neither error prints a traceback.
        error = getattr(sys.modules.get("pulumi"), "RunError", SystemExit)
        raise error(
            f"{spec.origin} hides cloudlet's package components; rename or delete this file. Your "
            "modules in a folder components/ work without an __init__.py"
        )


def _support_newer_launcher() -> None:
    """Repeats the first patch of ``components.pulumi_compat``, for a program that fails before it
    has loaded that module, or cannot load it."""
    if settings := sys.modules.get("pulumi.runtime.settings"):
        vars(settings).setdefault("_ErrorAlreadyReported", type("NeverRaised", (Exception,), {}))


_support_newer_launcher()
_refuse_older_python()
_refuse_hidden_library()
