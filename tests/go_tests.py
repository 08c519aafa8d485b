"""Runs `go test` in each Go module that has tests, with the simulator's compiler and caches."""

import os
import subprocess
import sys

from cloudlet.simulator.images.compiling import environment, go_command
from tests.clone.clean_copy import SOURCE
from tests.clone.examples import ROOT, TEMPLATE


def main():
    # The template has only links to the programs in stacks/.
    tops = ["stacks" if name == TEMPLATE else name for name in SOURCE]
    folders = [file.parent for name in tops for file in (ROOT / name).rglob("go.mod")]
    modules = [folder for folder in folders if any(folder.rglob("*_test.go"))]
    assert modules, "found no Go tests"
    # Empty values select this computer's system and processor.
    variables = os.environ | environment("") | {"GOOS": ""}
    command = [go_command(), "test", "./..."]
    failed = [it for it in modules if subprocess.call(command, cwd=it, env=variables)]
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main())
