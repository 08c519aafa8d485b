"""Builds the real Registry 3. The simulator's image ``registry:3`` has Debian's version 2."""

import os
import subprocess
from pathlib import Path

from cloudlet.simulator.images.compiling import go_command

PACKAGE = "github.com/distribution/distribution/v3/cmd/registry@v3.1.1"


def build(folder: Path) -> Path:
    for_go = os.environ | {"GOBIN": str(folder), "CGO_ENABLED": "0"}
    subprocess.run([go_command(), "install", PACKAGE], env=for_go, check=True)
    return folder / "registry"
