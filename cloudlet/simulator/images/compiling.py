"""Compiles the lab's Go modules to static Linux programs, the same bytes on every machine."""

import os
import shutil
import ssl
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from cloudlet.errors import SetupError
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import FOLDER, STATE, System
from cloudlet.toolchain.golang import compiler, telemetry_settings
from components.project.layout import Layout

_CERTIFICATES = "etc/ssl/certs/ca-certificates.crt"
_FLAGS = ("-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags=-s -w -buildid=")


def go_command() -> str:
    """Go as the toolchain finds it: on PATH if it is new enough, else fetched into .cloudlet."""
    try:
        return str(compiler(Layout(root=FOLDER), os.environ))
    except SetupError as error:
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


@contextmanager
def context_with_go(folder: Path, system: System) -> Generator[Path]:
    """A copy of a build context. Its folder root has this computer's Go and certificates."""
    settings = [
        f"{key}={value}" for key, value in telemetry_settings(STATE / "cache", os.environ).items()
    ]
    asked = system.run(["env", *settings, go_command(), "env", "GOROOT"])
    if not asked.ok:
        raise LabError(f"cannot find the files of Go: {asked.last_line}")
    unused = shutil.ignore_patterns("test", "testdata", "*_test.go", "cmd", "api", "*.syso")
    with tempfile.TemporaryDirectory(prefix="cloudlet-go-") as scratch:
        context = Path(shutil.copytree(folder, Path(scratch) / "context"))
        shutil.copytree(asked.out.strip(), context / "root/usr/local/go", ignore=unused)
        certificates = context / "root" / _CERTIFICATES
        certificates.parent.mkdir(parents=True)
        shutil.copyfile(ssl.get_default_verify_paths().cafile or f"/{_CERTIFICATES}", certificates)
        yield context


def environment(architecture: str) -> dict[str, str]:
    """What Go needs to know; its caches are in .cloudlet unless the user has put them."""
    cache = STATE / "cache"
    return {
        **telemetry_settings(cache, os.environ),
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
