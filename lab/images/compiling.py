"""Compiles the lab's Go modules to static Linux programs, the same bytes on every machine."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from lab.errors import LabError
from lab.system import FOLDER, STATE, System
from toolchain.errors import ToolchainError
from toolchain.golang import compiler, out_of_home
from toolchain.layout import Layout

_FLAGS = ("-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags=-s -w -buildid=")


def go_command() -> str:
    """Go as the toolchain finds it: on PATH if it is new enough, else fetched into .cloudlet."""
    try:
        return str(compiler(Layout(root=FOLDER), os.environ))
    except ToolchainError as error:
        raise LabError(f"the lab's images need Go, which cannot be installed: {error}") from None


def compile_module(folder: Path, architecture: str, system: System) -> bytes:
    """The program of a module's root package for linux on Docker's architecture."""
    with tempfile.TemporaryDirectory(prefix="cloudlet-go-") as scratch:
        program = Path(scratch) / "program"
        settings = [f"{key}={value}" for key, value in environment(architecture).items()]
        go = [go_command(), "-C", str(folder), "build", *_FLAGS, f"-o={program}", "."]
        done = system.run(["env", *settings, *go])
        if not done.ok:
            raise LabError(f"cannot build the Go program in {folder.name}: {done.last_line}")
        return program.read_bytes()


def environment(architecture: str) -> dict[str, str]:
    """What Go needs to know; its caches are in .cloudlet unless the user has put them."""
    cache = STATE / "cache"
    return {
        **out_of_home(cache, os.environ),
        "CGO_ENABLED": "0",
        # A compiler runs only for a moment, so it need not free its memory often.
        "GOGC": "400",
        "GOOS": "linux",
        "GOARCH": architecture,
        "GOARM": "7",
        # A module cache that `rm -rf` can remove, like everything else in .cloudlet.
        "GOFLAGS": f"{os.environ.get('GOFLAGS', '')} -modcacherw -mod=readonly".strip(),
        "GOMODCACHE": os.environ.get("GOMODCACHE", str(cache / "go-mod")),
        "GOCACHE": os.environ.get("GOCACHE", str(cache / "go-build")),
    }
