"""The places of generated files: all in `.cloudlet` in the lab's folder, which git ignores."""

import sys
from dataclasses import dataclass, field
from pathlib import Path

from components.project.folder import SOURCE, is_checkout, lab_folder


@dataclass(frozen=True, kw_only=True)
class Layout:
    """The paths in one lab's folder. Using a path does not create it.

    `source` contains the package `cloudlet`; `python` runs it.
    """

    root: Path
    source: Path = SOURCE
    python: Path = field(default=Path(sys.executable))

    @property
    def generated(self) -> Path:
        """The folder that `make clean` removes, besides the Python environment."""
        return self.root / ".cloudlet"

    @property
    def bin(self) -> Path:
        """Our `pulumi` and launchers. It is on PATH only if it contains something."""
        return self.generated / "bin"

    @property
    def report(self) -> Path:
        """The last messages about Pulumi and its plugins. The file exists when they are
        installed."""
        return self.generated / "toolchain"

    @property
    def pulumi_home(self) -> Path:
        return self.generated / "pulumi"

    @property
    def state(self) -> Path:
        """The folder of the `file://` backend."""
        return self.generated / "state"

    @property
    def cache(self) -> Path:
        return self.generated / "cache"

    @property
    def without_clouds(self) -> Path:
        """Exists if our `pulumi` cannot keep a state or its key in a cloud."""
        return self.cache / "pulumi-without-clouds"

    @property
    def no_internet(self) -> Path:
        """Has the reason why Pulumi's download last failed."""
        return self.cache / "no-internet"

    @property
    def go(self) -> Path:
        """The root folder of our Go compiler, if the computer's own is missing or too old."""
        return self.generated / "go"

    @property
    def passphrase_file(self) -> Path:
        """The passphrase of the simulated lab's secrets, which anyone can read."""
        return self.source / "cloudlet/simulator/passphrase"

    @property
    def cli_module(self) -> Path:
        """The folder with go.mod and go.sum, which fix the versions of Pulumi's sources."""
        return self.source / "cloudlet/toolchain/cli"

    def down_marker(self, lab: str) -> Path:
        """Describes the state at the start of `down`, until `down` has finished."""
        return self.generated / f"{lab}-unfinished-down"


def current_layout() -> Layout:
    """The folder of the lab for which this process runs."""
    root = lab_folder()
    if is_checkout(root):
        return Layout(root=root, python=root / ".venv" / "bin" / "python")
    return Layout(root=root)
