"""Hatch's build hook, which puts ``lab_template/`` into a wheel or a source archive.

Hatch alone would follow the template's links into ``stacks/``, and so pack a user's edits.
"""

import runpy
import tempfile
from pathlib import Path
from typing import Any

# Only the environment in which pip builds has this package.
from hatchling.builders.hooks.plugin import interface  # pyright: ignore[reportMissingImports]


class TemplateHook(interface.BuildHookInterface):
    """Packs an export of the template, which has no links."""

    def initialize(self, _version: str, build_data: dict[str, Any]) -> None:
        root = Path(self.root)
        self._export = tempfile.TemporaryDirectory()
        # cloudlet cannot be imported while it is being built.
        module = runpy.run_path(str(root / "cloudlet/shipped_programs.py"))
        module["export_template"](root / "lab_template", Path(self._export.name))
        place = "cloudlet/lab_template" if self.target_name == "wheel" else "lab_template"
        build_data["force_include"][self._export.name] = place

    def finalize(self, *_result: object) -> None:
        self._export.cleanup()
