"""Installs Pulumi's plugins: the official ones if possible, else cloudlet's Python versions."""

import shutil
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from cloudlet.pulumi_run.environment import pulumi_environment, pulumi_home, user_path
from cloudlet.terminal.progress import ProgressCounter, print_stderr, reporting
from components.base.processes import capture
from components.base.retries import attempts
from components.project.layout import Layout

from . import install_log, launchers
from .versions import EARLIER_PLUGINS, WANTED

_LANGUAGE_HOST: Final = "pulumi-language-python"
# These plugins come with Pulumi, which looks for them in its own folder.
BUNDLED: Final = {
    _LANGUAGE_HOST: "cloudlet.toolchain.stand_ins.language_host",
    "pulumi-resource-pulumi-python": "cloudlet.toolchain.stand_ins.dynamic_provider",
}
# The stand-in starts the same module of the SDK as the official plugin.
_SAME_AS_OFFICIAL: Final = "pulumi-resource-pulumi-python"
# Pulumi's own retries end within two seconds, which a rate limit outlasts.
_RETRY_PAUSES: Final = (4,)
_STAND_INS: Final = {
    "command": "cloudlet.toolchain.stand_ins.command",
    "docker": "cloudlet.toolchain.stand_ins.docker",
}


@dataclass(frozen=True, kw_only=True)
class Plugin:
    """A Pulumi plugin. A provider plugin also has the version that its Python SDK needs."""

    name: str
    version: str
    kind: str = "resource"

    @property
    def file(self) -> str:
        return f"pulumi-{self.kind}-{self.name}"

    def directory(self, home: Path) -> Path:
        return home / "plugins" / f"{self.kind}-{self.name}-v{self.version}"


def ensure_bundled(layout: Layout, program: Path, given: Mapping[str, str]) -> list[str]:
    """Installs cloudlet's versions of Pulumi's missing bundled plugins, and returns their names."""
    stand_ins: list[str] = []
    home = pulumi_home(layout, given)
    alone = program.parent != layout.bin and home == layout.pulumi_home
    for name, module in BUNDLED.items():
        _, kind, plain = name.split("-", 2)
        on_path = layout.bin / name
        kept = Plugin(name=plain, version=WANTED, kind=kind).directory(layout.pulumi_home) / name
        # Pulumi warns in every run of a plugin on PATH that is not in its own folder. It does not
        # warn of downloaded ones.
        launcher, stale = (kept, on_path) if alone else (on_path, kept)
        _remove(stale)
        beside = program.resolve().parent / name
        if shutil.which(name, path=user_path(layout, given)) or _is_official(beside):
            _remove(launcher)
        elif not _is_official(launcher):
            launchers.write(launcher, module, layout)
            if name != _SAME_AS_OFFICIAL:
                stand_ins.append(name)
    return stand_ins


def has_language_host(layout: Layout, given: Mapping[str, str]) -> bool:
    """Returns whether cloudlet's own `pulumi` finds Pulumi's official Python language plugin."""
    on_path = shutil.which(_LANGUAGE_HOST, path=user_path(layout, given))
    return on_path is not None or _is_official(layout.bin / _LANGUAGE_HOST)


def renew_launchers(layout: Layout) -> None:
    """Rewrites the start scripts of cloudlet's Python versions of Pulumi plugins, as `git pull` may
    rename the modules that they run. This keeps `pulumi` working even if `make` is not run."""
    modules = BUNDLED | {f"pulumi-resource-{name}": module for name, module in _STAND_INS.items()}
    kept = layout.pulumi_home / "plugins"
    for path in (*layout.bin.glob("pulumi-*"), *kept.glob("*/pulumi-*")):
        if path.name in modules and _is_launcher(path):
            launchers.write(path, modules[path.name], layout)


def ensure_plugin(
    layout: Layout,
    program: Path,
    plugin: Plugin,
    given: Mapping[str, str],
    *,
    internet: Callable[[], bool],
) -> bool:
    """Installs the official provider plugin and returns True. If that is impossible, installs
    cloudlet's own implementation and returns False. The callback `internet`, called only for a
    missing plugin, returns whether a download can work."""
    home = pulumi_home(layout, given)
    # Pulumi does not warn of plugins in its home folder, but cloudlet writes there only if the user
    # has not chosen a different PULUMI_HOME.
    kept, on_path = plugin.directory(home) / plugin.file, layout.bin / plugin.file
    is_own_home = home == layout.pulumi_home
    if is_own_home:
        _remove_broken_links(kept)
        _remove_incomplete(kept.parent)
        _remove(on_path)
    launcher = kept if is_own_home else on_path
    if shutil.which(plugin.file, path=user_path(layout, given)) or _is_official(kept):
        _remove(launcher)
        return True
    if is_own_home and _adopt(plugin, home):
        return True
    if internet():
        _remove(on_path)
        # Pulumi would take a stand-in for the installed plugin, even that of another project.
        _remove(kept)
        if _install(layout, program, plugin, given):
            return True
        if is_own_home:
            _remove_incomplete(kept.parent)
    launchers.write(launcher, _STAND_INS[plugin.name], layout)
    return False


def serve_earlier_versions(layout: Layout, plugin: Plugin, given: Mapping[str, str]) -> None:
    """Links the installed `plugin` into the folders of its earlier versions, unless they have an
    official one.

    Until a lab's next `up`, Pulumi asks for exactly the version in its state. Without the link it
    would download that version, which fails offline. A plugin on PATH serves every version.
    """
    home = layout.pulumi_home
    if pulumi_home(layout, given) != home:
        return
    installed = plugin.directory(home) / plugin.file
    for version in EARLIER_PLUGINS.get(plugin.name, ()):
        link = replace(plugin, version=version).directory(home) / plugin.file
        _remove_broken_links(link)
        _remove_incomplete(link.parent)
        _remove(link)
        if installed.is_file() and not link.exists():
            link.parent.mkdir(exist_ok=True)
            link.symlink_to(installed.relative_to(link.parent, walk_up=True))


def _adopt(plugin: Plugin, home: Path) -> bool:
    """Symlinks the plugin from ``~/.pulumi`` into `home`. Returns whether the user has it."""
    source = plugin.directory(Path.home() / ".pulumi")
    if _partial_mark(source).exists() or not _is_official(source / plugin.file):
        return False
    target = plugin.directory(home)
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    # The plugin needs a real folder, because the engine ignores one that is a link.
    for file in source.iterdir():
        (target / file.name).symlink_to(file)
    return True


def _remove_broken_links(kept: Path) -> None:
    if kept.parent.is_symlink():
        kept.parent.unlink()
    elif kept.is_symlink() and not kept.exists():
        shutil.rmtree(kept.parent)


def _partial_mark(folder: Path) -> Path:
    """Returns the marker file that exists while Pulumi unpacks a plugin into `folder`."""
    return folder.with_name(f"{folder.name}.partial")


def _remove_incomplete(folder: Path) -> None:
    if _partial_mark(folder).exists():
        shutil.rmtree(folder, ignore_errors=True)
        _partial_mark(folder).unlink()


def _install(layout: Layout, program: Path, plugin: Plugin, given: Mapping[str, str]) -> bool:
    print_stderr(f"Downloading Pulumi's {plugin.name} plugin {plugin.version}.")
    command = [str(program), "plugin", "install", "resource", plugin.name, plugin.version]
    for _ in attempts(_RETRY_PAUSES):
        with reporting(ProgressCounter(what=f"downloading the {plugin.name} plugin")):
            done = capture(command, env=pulumi_environment(layout, given))
        if done.returncode == 0:
            return True
        install_log.write(layout, f"{plugin.file}: {done.stderr.strip()}")
    print_stderr(f"The download failed; {install_log.PATH} has the details.")
    return False


def _is_launcher(path: Path) -> bool:
    return path.is_file() and not _is_official(path)


def _is_official(path: Path) -> bool:
    return path.is_file() and not launchers.is_launcher(path)


def _remove(launcher: Path) -> None:
    if not _is_launcher(launcher):
        return
    launcher.unlink()
    if launcher.parent.name.startswith(("language-", "resource-")):
        shutil.rmtree(launcher.parent)
