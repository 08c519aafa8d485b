"""Finds the folder with a lab's files, which is the folder of its Pulumi.yaml."""

from pathlib import Path
from typing import Final

PROJECT_FILE: Final = "Pulumi.yaml"
# The folder that contains this package: a checkout, or the folder into which pip installs.
SOURCE: Final = Path(__file__).resolve().parents[2]


def project_folder(start: Path | None = None) -> Path | None:
    """Returns the Pulumi project's folder that contains `start` or the current folder, if any."""
    here = (start or Path.cwd()).resolve()
    return next((one for one in (here, *here.parents) if (one / PROJECT_FILE).is_file()), None)


def is_checkout(folder: Path) -> bool:
    """Returns whether `folder` is the git checkout of cloudlet from which this package runs."""
    return folder == SOURCE and (SOURCE / "Makefile").is_file()


def is_clone(folder: Path) -> bool:
    """Returns whether `folder` has cloudlet's source, even if a different cloudlet runs."""
    return (folder / "components" / "__init__.py").exists()


def lab_folder() -> Path:
    """Returns the current Pulumi project's folder, or else cloudlet's checkout or the cwd."""
    folder = project_folder()
    if folder is not None:
        return folder
    return SOURCE if is_checkout(SOURCE) else Path.cwd()
