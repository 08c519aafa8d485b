"""Installs Pulumi and its plugins, if they are missing."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from cloudlet.errors import SetupError
from cloudlet.pulumi_run.environment import path_without, user_path
from cloudlet.terminal.progress import print_stderr
from components.base.processes import capture
from components.project.file_lock import exclusive
from components.project.layout import Layout

from . import download, plugins, versions, without_clouds
from .build import build
from .plugins import BUNDLED, Plugin

_STAND_INS = "Stand-ins for official plugins: "


class NoSshError(SetupError):
    """Pulumi's official Docker plugin needs the `ssh` executable, which is missing."""


def ensure(layout: Layout, given: Mapping[str, str] | None = None) -> None:
    """Installs `pulumi` and the plugins that cloudlet needs, if missing; raises `SetupError`.

    It reuses existing installations, changes nothing outside the checkout, and is idempotent.
    """
    environment = dict(os.environ if given is None else given)
    _check_folder(layout.root)
    with exclusive(
        layout.generated / "toolchain.lock",
        lambda: print_stderr("Waiting for another command that checks Pulumi's installation."),
    ):
        _disable_logs(layout.pulumi_home)
        report = _StatusLines(layout.report)
        installed = shutil.which("pulumi", path=user_path(layout, environment))
        beside = environment
        if installed is not None and (unfit := _incompatibility(Path(installed))):
            report.echo(
                f"{installed} is {unfit}, but cloudlet needs {versions.ALLOWED}: cloudlet installs "
                "its own copy, and does not change yours"
            )
            # The language host in its folder has the same wrong version.
            path = path_without(Path(installed).parent, environment)
            beside = environment | {"PATH": os.pathsep.join(path)}
            installed = None
        program = (
            _use_bundled(layout, beside)
            if installed is None
            else _use_installed(layout, Path(installed))
        )
        replaced = plugins.ensure_bundled(layout, program, beside)
        for name, version in versions.plugin_versions().items():
            plugin = Plugin(name=name, version=version)
            if not plugins.ensure_plugin(
                layout, program, plugin, environment, internet=lambda: download.reachable(layout)
            ):
                replaced.append(plugin.file)
            plugins.serve_earlier_versions(layout, plugin, environment)
        report.echo(f"Pulumi: {program}")
        if replaced:
            report.echo(_STAND_INS + ", ".join(replaced))
        report.keep()
    ssh = shutil.which("ssh", path=environment.get("PATH", os.defpath))
    if "pulumi-resource-docker" not in replaced and ssh is None:
        raise NoSshError(
            "Pulumi's Docker plugin needs the command ssh, which is missing; install openssh-client"
        )


def stand_ins(layout: Layout) -> list[str]:
    """Returns the Pulumi plugins that `ensure` last replaced with cloudlet's Python versions."""
    report = layout.report.read_text(encoding="utf-8") if layout.report.is_file() else ""
    return report.partition(_STAND_INS)[2].replace(",", " ").split()


def _check_folder(root: Path) -> None:
    """Refuses a project path with a colon (PATH's separator) or non-UTF-8 bytes (Pulumi fails)."""
    if os.pathsep in str(root) or os.fsencode(root).decode(errors="ignore") != str(root):
        raise SetupError(
            f"Pulumi cannot work in {str(root)!r}, because this path has a colon or is not UTF-8; "
            "rename the folder"
        )


def _disable_logs(home: Path) -> None:
    """Disables Pulumi's log of each command, by replacing its log folder with a file. Pulumi has no
    setting for that. The logs grow to 500 MB, and add 0.6 s to a preview of 100 phones."""
    logs = home / "logs"
    if not logs.is_file():
        shutil.rmtree(logs, ignore_errors=True)
        home.mkdir(parents=True, exist_ok=True)
        logs.touch()


class _StatusLines:
    """Prints installation status lines, except those that the previous installation printed."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._before = file.read_text(encoding="utf-8").splitlines() if file.is_file() else []
        self._lines: list[str] = []

    def echo(self, line: str) -> None:
        self._lines.append(line)
        if line not in self._before:
            print_stderr(line)

    def keep(self) -> None:
        self._file.write_text("\n".join(self._lines), encoding="utf-8")


def _incompatibility(program: Path) -> str:
    version = version_of(program)
    if version is None:
        return "a Pulumi that does not print its version"
    return "" if versions.compatible(version) else f"Pulumi {'.'.join(map(str, version))}"


def _use_installed(layout: Layout, program: Path) -> Path:
    for name in ("pulumi", *BUNDLED):
        (layout.bin / name).unlink(missing_ok=True)
    _remove_versioned_names(layout.bin)
    return program


def _use_bundled(layout: Layout, given: Mapping[str, str]) -> Path:
    program = layout.bin / "pulumi"
    lacks_clouds = layout.without_clouds.exists() and without_clouds.needed(layout, given)
    is_usable = program.is_file() and not lacks_clouds and _has_wanted_version(program)
    # A Pulumi that was built from source lacks the official language host.
    if is_usable and plugins.has_language_host(layout, given):
        return program
    is_downloaded = _download(layout)
    if is_usable and not is_downloaded:
        return program
    layout.without_clouds.unlink(missing_ok=True)
    return program if is_downloaded else build(layout)


def _has_wanted_version(program: Path) -> bool:
    """Returns whether cloudlet's own `pulumi` has the version that this release installs.

    `pulumi version` takes 0.3 s. So after it has answered, the file gets a second name with that
    version. An installation replaces the file, which ends the hard link between the two names.
    """
    versioned = program.with_name(f"pulumi-v{versions.WANTED}")
    # A power cut may leave a new file empty.
    if versioned.exists() and versioned.samefile(program) and program.stat().st_size > 0:
        return True
    _remove_versioned_names(program.parent)
    if version_of(program) != versions.parse(versions.WANTED):
        return False
    # On a file system without hard links, each command asks again.
    with suppress(OSError):
        versioned.hardlink_to(program)
    return True


def _remove_versioned_names(folder: Path) -> None:
    for name in folder.glob("pulumi-v[0-9]*"):
        name.unlink()


def _download(layout: Layout) -> bool:
    if not download.reachable(layout):
        return False
    try:
        download.download(layout)
    except SetupError as error:
        download.postpone(layout, str(error))
        return False
    return True


def version_of(program: Path) -> tuple[int, int, int] | None:
    """Returns the version of a `pulumi` executable; None if it prints none."""
    # Even `pulumi version` writes a log into its home folder.
    with tempfile.TemporaryDirectory(prefix="cloudlet-") as home:
        environment = {**os.environ, "PULUMI_SKIP_UPDATE_CHECK": "true", "PULUMI_HOME": home}
        try:
            done = capture([program, "version"], env=environment, timeout=60)
        except OSError, subprocess.TimeoutExpired:
            return None
    return versions.parse(done.stdout)
