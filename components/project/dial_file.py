"""Copies ``dial.py``, ssh's ProxyCommand, into a project whose cloudlet was installed by pip."""

from pathlib import Path
from typing import Final

from .folder import SOURCE, is_clone

# Pulumi's docker provider runs this script from the lab's folder; Pulumi stores the path.
DIAL: Final = "components/dial.py"
# The environment variable with the interpreter for the script. pyenv's python3 is a slow wrapper.
PYTHON: Final = "CLOUDLET_PYTHON"


def update(folder: Path) -> None:
    """Copies ssh's ProxyCommand ``dial.py`` into `folder`, unless that is cloudlet's checkout."""
    if (folder / "Pulumi.yaml").is_file() and not is_clone(folder):
        copy_if_changed(SOURCE / DIAL, folder / DIAL)


def copy_if_changed(source: Path, target: Path) -> None:
    """Copies a file only if `target` differs, because another run may be reading `target`."""
    content = source.read_bytes()
    has_same_size = target.is_file() and target.stat().st_size == len(content)
    if not has_same_size or target.read_bytes() != content:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
