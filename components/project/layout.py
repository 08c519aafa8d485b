"""The paths of generated files: all in `.cloudlet` in the lab's folder, which git ignores."""

import sys
from dataclasses import dataclass, field
from pathlib import Path

from components.project.folder import SOURCE, is_checkout, lab_folder


@dataclass(frozen=True, kw_only=True)
class Layout:
    """The paths in one lab's folder. Using a path does not create it.

    `source` is the folder with the package `cloudlet`; `python` is the interpreter that runs it.
    """

    root: Path
    source: Path = SOURCE
    python: Path = field(default=Path(sys.executable))

    @property
    def generated(self) -> Path:
        """The folder of all generated files. `make clean` removes it, as well as `.venv`."""
        return self.root / ".cloudlet"

    @property
    def bin(self) -> Path:
        """The folder with cloudlet's own `pulumi` and the scripts that start its own plugins."""
        return self.generated / "bin"

    @property
    def report(self) -> Path:
        """The file with the status lines from cloudlet's last installation of Pulumi. It is missing
        until the first installation has finished."""
        return self.generated / "toolchain"

    @property
    def pulumi_home(self) -> Path:
        return self.generated / "pulumi"

    @property
    def state(self) -> Path:
        return self.generated / "state"

    @property
    def cache(self) -> Path:
        return self.generated / "cache"

    @property
    def without_clouds(self) -> Path:
        """A file that exists if cloudlet built `pulumi` without support for cloud services as state
        backends or secrets providers."""
        return self.cache / "pulumi-without-clouds"

    @property
    def no_internet(self) -> Path:
        """The file with the reason why Pulumi's download last failed."""
        return self.cache / "no-internet"

    @property
    def go(self) -> Path:
        return self.generated / "go"

    @property
    def passphrase_file(self) -> Path:
        """The file with the well-known passphrase for the simulated lab's Pulumi secrets."""
        return self.source / "cloudlet/simulator/passphrase"

    @property
    def cli_module(self) -> Path:
        """The folder with go.mod and go.sum, which pin the versions of Pulumi's sources."""
        return self.source / "cloudlet/toolchain/cli"

    def down_marker(self, lab: str) -> Path:
        """Returns the file that records what was deployed when an unfinished `down` began."""
        return self.generated / f"{lab}-unfinished-down"


def current_layout() -> Layout:
    """Returns the paths of generated files for the lab folder in which this process runs."""
    root = lab_folder()
    if is_checkout(root):
        return Layout(root=root, python=root / ".venv" / "bin" / "python")
    return Layout(root=root)
