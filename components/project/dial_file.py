"""Keeps a copy of ``dial.py`` in a project whose cloudlet was installed by pip."""

from pathlib import Path
from typing import Final

from .folder import SOURCE

# Pulumi's docker provider starts it in the lab's folder; states name this path.
DIAL: Final = "components/dial.py"
# The environment variable with the Python that runs it. pyenv's python3 is a slow script.
PYTHON: Final = "CLOUDLET_PYTHON"


def update(folder: Path) -> None:
    """Writes the copy, unless `folder` is a checkout or no Pulumi project."""
    if (folder / "Pulumi.yaml").is_file() and not (folder / "components/__init__.py").exists():
        copy_if_changed(SOURCE / DIAL, folder / DIAL)


def copy_if_changed(source: Path, target: Path) -> None:
    """A different run may be reading `target`, so an equal file stays untouched."""
    content = source.read_bytes()
    if not target.is_file() or target.read_bytes() != content:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
