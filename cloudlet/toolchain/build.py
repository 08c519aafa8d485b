"""Builds the `pulumi` executable from its Go module."""

import contextlib
import os
import shutil
import subprocess
import threading
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Final

from cloudlet.errors import SetupError
from cloudlet.terminal.progress import ProgressCounter, print_stderr, reporting
from components.project.file_lock import exclusive
from components.project.layout import Layout

from . import without_clouds
from .golang import compiler, telemetry_settings
from .versions import WANTED

_PACKAGE: Final = "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi"
_VERSION: Final = "github.com/pulumi/pulumi/sdk/v3/go/common/version.Version"
# disable_grpc_modules leaves out a hundred packages that only Google's own data centres need.
_TAGS: Final = "osusergo,grpcnotrace,disable_grpc_modules"
# Compiling takes most of the time. Packages for clouds, for colours and for the command line are
# compiled without inlining, which halves their time. Debug information is left out.
_OPTIMISED: Final = ("std", "github.com/pulumi/...", "golang.org/...", "google.golang.org/...")
_COMPILED: Final = (
    "-gcflags=all=-dwarf=false -l",
    *(f"-gcflags={packages}=-dwarf=false" for packages in _OPTIMISED),
    f"-gcflags={_PACKAGE}/...=-dwarf=false -l",
)
_ERROR_LINES: Final = 20
CALLER_CLEANS: Final = "CLOUDLET_CALLER_CLEANS"


def build(layout: Layout, environment: Mapping[str, str] | None = None) -> Path:
    """Builds `.cloudlet/bin/pulumi` and returns its path; raises `SetupError`.

    The build takes minutes, and resumes after an interruption. It finally calls `clean`, unless the
    environment variable `CALLER_CLEANS` is set.
    """
    given = dict(os.environ if environment is None else environment)
    print_stderr(
        f"Building Pulumi {WANTED} from source, because no download is available. This takes "
        "some minutes."
    )
    go = str(compiler(layout, given))
    go_environment = _environment(layout, given)
    _scratch(layout).mkdir(parents=True, exist_ok=True)
    clouds = without_clouds.needed(layout, given)
    with reporting(ProgressCounter(what="fetching Pulumi's sources", unit="modules")) as progress:
        fetch = partial(_run, environment=go_environment, progress=progress)
        left_out = [] if clouds else without_clouds.flags(layout, _scratch(layout), go, fetch)
        selected = [*left_out, "-tags", _TAGS]
        packages = fetch([go, "list", *selected, "-deps", _PACKAGE])
    go_build = [go, "build", *selected, "-v", "-trimpath", *_COMPILED]
    standard = [name for name in packages if "." not in name.partition("/")[0]]
    # The simulator's images need Go's standard library with the same flags, so it is compiled once,
    # into their cache. This build continues in a copy of that cache, which it can delete.
    shared = layout.cache / "go-build"
    progress = ProgressCounter(what="building Go's standard library")
    with reporting(progress), exclusive(shared.with_suffix(".lock"), lambda: None):
        _run([*go_build, *standard], go_environment | {"GOCACHE": str(shared)}, progress)
        shutil.copytree(shared, go_environment["GOCACHE"], dirs_exist_ok=True)
    layout.bin.mkdir(parents=True, exist_ok=True)
    fresh = _scratch(layout) / "pulumi"
    flags = f"-s -w -X {_VERSION}=v{WANTED}"
    command = [*go_build, "-ldflags", flags, "-o", str(fresh), _PACKAGE]
    with reporting(
        ProgressCounter(
            what="building Pulumi", unit="packages", total=len(packages) - len(standard)
        )
    ) as progress:
        _run(command, go_environment, progress, done_before=_scratch(layout) / "done")
    fresh.replace(layout.bin / "pulumi")
    if not clouds:
        layout.without_clouds.touch()
    print_stderr(f"Built Pulumi {WANTED} ({progress.line().rpartition(', ')[2]}).")
    if CALLER_CLEANS not in given:
        clean(layout)
    return layout.bin / "pulumi"


def clean(layout: Layout) -> None:
    """Deletes the Go sources and compiled packages left from building Pulumi. Takes seconds."""
    shutil.rmtree(_scratch(layout), ignore_errors=True)


def _environment(layout: Layout, given: Mapping[str, str]) -> dict[str, str]:
    """Returns the environment for `go` commands. User settings such as GOPROXY stay in effect."""
    return {
        **given,
        **telemetry_settings(layout.cache, given),
        "PWD": str(layout.cli_module),
        "CGO_ENABLED": "0",
        "GOPATH": str(_scratch(layout)),
        "GOMODCACHE": str(_scratch(layout) / "modules"),
        "GOCACHE": str(_scratch(layout) / "compiled"),
        # A build that is killed leaves its temporary files.
        "GOTMPDIR": str(_scratch(layout)),
        # Without -modcacherw, only root could delete the checkout.
        "GOFLAGS": "-modcacherw -mod=readonly -buildvcs=false",
        # Each compiler process is short-lived, so it rarely needs to collect garbage.
        "GOGC": given.get("GOGC", "400"),
        "GOTOOLCHAIN": "local",
        "GOWORK": "off",
    }


def _run(
    command: list[str],
    environment: Mapping[str, str],
    progress: ProgressCounter,
    done_before: Path | None = None,
) -> list[str]:
    """Runs a Go command, and returns its stdout lines. Each stderr line is one unit of progress.

    The file `done_before` has the stderr lines of interrupted builds. They count as progress, too,
    because Go does not print finished work again.
    """
    errors: list[str] = []
    with contextlib.ExitStack() as opened:
        known: set[str] = set()
        notes = None
        if done_before is not None:
            notes = opened.enter_context(done_before.open("a+", encoding="utf-8", buffering=1))
            notes.seek(0)
            known.update(notes)
            progress.done = len(known)
        process = opened.enter_context(
            subprocess.Popen(
                command,
                cwd=environment["PWD"],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )
        )

        def count() -> None:
            assert process.stderr is not None
            for line in process.stderr:
                errors.append(line.rstrip())
                if notes is not None and line not in known:
                    notes.write(line)
                progress.done += line not in known

        counter = threading.Thread(target=count)
        counter.start()
        assert process.stdout is not None
        lines = process.stdout.read().splitlines()
        counter.join()
    if process.returncode != 0:
        last_lines = "\n  ".join(errors[-_ERROR_LINES:])
        raise SetupError(f"`go {command[1]}` failed; its last lines:\n  {last_lines}")
    return lines


def _scratch(layout: Layout) -> Path:
    return layout.cache / "pulumi-cli"
