"""Where Pulumi and its plugins come from: the machine, the internet, or this checkout."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cloudlet.errors import SetupError
from cloudlet.operations.lifecycle import stand_ins
from cloudlet.pulumi_run.environment import pulumi_environment
from cloudlet.terminal.progress import ProgressCounter
from cloudlet.toolchain import build, download, ensure, golang, launchers, plugins, versions
from cloudlet.toolchain.plugins import Plugin
from components.project.layout import Layout

COMMAND = Plugin(name="command", version="1.2.1")
DOCKER = Plugin(name="docker", version=versions.plugin_versions()["docker"])
EARLIER_DOCKER = Plugin(name="docker", version="5.1.0")


class Machine:
    """A machine of which a test says what it has; nothing is downloaded or built."""

    def __init__(self, root: Path) -> None:
        self.layout = Layout(root=root / "checkout")
        self.path = root / "usr"
        self.path.mkdir()
        self.home = root / "home"
        self.environment = {"PATH": str(self.path), "HOME": str(self.home)}
        self.built = 0
        self.internet_asked = 0

    def program(self, directory: Path, name: str, output: str = "") -> Path:
        directory.mkdir(parents=True, exist_ok=True)
        path = directory / name
        path.write_text(f"#!/bin/sh\necho '{output}'\n")
        path.chmod(0o755)
        return path

    def build(self, _layout: Layout) -> Path:
        self.built += 1
        return self.program(self.layout.bin, "pulumi", "v3.281.0")

    def reachable(self, _layout: Layout) -> bool:
        self.internet_asked += 1
        return False

    def ensure(self) -> None:
        ensure.ensure(self.layout, self.environment)

    def stand_in(self, plugin: Plugin = COMMAND) -> Path:
        return plugin.directory(self.layout.pulumi_home) / plugin.file


@pytest.fixture
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Machine:
    made = Machine(tmp_path)
    made.program(made.path, "ssh")
    monkeypatch.setattr(ensure, "build", made.build)
    monkeypatch.setattr(download, "reachable", made.reachable)
    monkeypatch.setenv("HOME", str(made.home))
    monkeypatch.setenv("PATH", f"{made.path}:/usr/bin:/bin")
    return made


@pytest.mark.integration
def test_without_pulumi_and_internet_it_is_built_once_with_all_stand_ins(machine: Machine) -> None:
    machine.ensure()
    machine.ensure()
    assert machine.built == 1
    for path in (
        machine.layout.bin / "pulumi-language-python",
        machine.layout.bin / "pulumi-resource-pulumi-python",
        machine.stand_in(),
    ):
        assert launchers.is_launcher(path)
    assert (
        str(machine.layout.bin) in pulumi_environment(machine.layout, {"PATH": "/usr/bin"})["PATH"]
    )


@pytest.mark.parametrize(
    ("backend", "key"),
    [
        ("s3://lab", ""),
        ("", 'backend: {url: "s3://lab"}'),
        ("", "secretsprovider: awskms://alias/lab"),
        ("", "secretsprovider: hashivault://lab"),
        ("", "config: {}\nenvironment: [school/lab]"),
    ],
)
@pytest.mark.integration
def test_for_a_state_or_key_in_a_cloud_pulumi_is_built_again_with_clouds(
    machine: Machine, backend: str, key: str
) -> None:
    machine.ensure()
    machine.layout.cache.mkdir(exist_ok=True)
    machine.layout.without_clouds.touch()
    (machine.layout.root / "Pulumi.other.yaml").write_text("config: {BUCKET: s3://photos}")
    machine.ensure()
    assert machine.built == 1
    machine.environment["PULUMI_BACKEND_URL"] = backend
    (machine.layout.root / "Pulumi.lab.yaml").write_text(key)
    machine.ensure()
    machine.ensure()
    assert machine.built == 2


@pytest.mark.integration
def test_a_pulumi_of_another_version_that_was_built_before_is_replaced(machine: Machine) -> None:
    machine.program(machine.layout.bin, "pulumi", "v3.200.0")
    machine.ensure()
    assert machine.built == 1


@pytest.mark.integration
def test_the_machines_pulumi_is_used_and_nothing_is_put_before_it(machine: Machine) -> None:
    machine.ensure()
    for name in ("pulumi", "pulumi-language-python", "pulumi-resource-pulumi-python"):
        machine.program(machine.path, name, "v3.240.0")
    for name in ("command", "docker"):
        machine.program(machine.path, f"pulumi-resource-{name}")
    machine.ensure()
    assert machine.built == 1
    assert list(machine.layout.bin.iterdir()) == []
    assert not machine.stand_in().exists()
    assert pulumi_environment(machine.layout, machine.environment)["PATH"] == str(machine.path)


@pytest.mark.integration
def test_a_pulumi_that_came_alone_finds_our_language_host_where_it_warns_of_none(
    machine: Machine,
) -> None:
    """Of one on PATH that does not lie beside it, Pulumi warns in every run."""
    machine.program(machine.path, "pulumi", "v3.281.0")
    machine.ensure()
    machine.ensure()
    kept = machine.layout.pulumi_home / "plugins"
    host = kept / "language-python-v3.281.0" / "pulumi-language-python"
    dynamic = kept / "resource-pulumi-python-v3.281.0" / "pulumi-resource-pulumi-python"
    assert launchers.is_launcher(host)
    assert launchers.is_launcher(dynamic)
    assert not machine.layout.bin.exists() or list(machine.layout.bin.iterdir()) == []
    for name in plugins.BUNDLED:
        machine.program(machine.path, name)
    machine.ensure()
    assert not host.parent.exists()
    assert not dynamic.parent.exists()


@pytest.mark.parametrize(
    ("version", "named"),
    [
        ("v3.100.0", "Pulumi 3.100.0"),
        ("v4.0.0", "Pulumi 4.0.0"),
        ("x", "a Pulumi that does not print"),
    ],
)
@pytest.mark.integration
def test_a_pulumi_that_does_not_fit_is_left_alone_and_cloudlet_uses_its_own(
    machine: Machine, capsys: pytest.CaptureFixture[str], version: str, named: str
) -> None:
    theirs = machine.program(machine.path, "pulumi", version)
    machine.program(machine.path, "pulumi-language-python", version)
    machine.ensure()
    lines = [line for line in capsys.readouterr().err.splitlines() if str(theirs) in line]
    assert len(lines) == 1
    assert f"{theirs} is {named}" in lines[0]
    machine.ensure()
    assert capsys.readouterr().err == ""
    assert machine.built == 1
    assert theirs.is_file()
    environment = pulumi_environment(machine.layout, machine.environment)
    for name in ("pulumi", "pulumi-language-python"):
        found = shutil.which(name, path=environment["PATH"])
        assert found == str(machine.layout.bin / name)


@pytest.mark.integration
def test_what_stands_beside_the_machines_pulumi_is_used(machine: Machine) -> None:
    elsewhere = machine.path.parent / "opt"
    for name in ("pulumi", *plugins.BUNDLED):
        machine.program(elsewhere, name, "v3.281.0")
    (machine.path / "pulumi").symlink_to(elsewhere / "pulumi")
    machine.ensure()
    assert not machine.layout.bin.exists() or list(machine.layout.bin.iterdir()) == []


def test_a_downloaded_official_plugin_is_never_replaced(machine: Machine) -> None:
    official = machine.program(COMMAND.directory(machine.layout.pulumi_home), COMMAND.file)
    machine.ensure()
    assert not launchers.is_launcher(official)


@pytest.mark.integration
def test_a_plugin_that_the_users_own_pulumi_has_is_used(machine: Machine) -> None:
    machine.ensure()
    official = machine.program(COMMAND.directory(machine.home / ".pulumi"), COMMAND.file)
    machine.ensure()
    assert machine.stand_in().resolve() == official.resolve()
    # Pulumi's engine lists folders alone, and passes over links to folders.
    assert not machine.stand_in().parent.is_symlink()
    official.unlink()
    machine.ensure()
    assert launchers.is_launcher(machine.stand_in())


def test_the_state_of_an_earlier_release_finds_its_plugin_without_a_download(
    machine: Machine,
) -> None:
    earlier = machine.stand_in(EARLIER_DOCKER)
    machine.ensure()
    assert launchers.is_launcher(earlier)
    official = machine.program(DOCKER.directory(machine.home / ".pulumi"), DOCKER.file)
    machine.ensure()
    assert earlier.samefile(official)
    official.unlink()
    machine.program(machine.path, DOCKER.file)
    machine.ensure()
    assert not earlier.parent.exists()


def test_an_earlier_official_plugin_stays_but_its_stand_in_does_not(machine: Machine) -> None:
    earlier = machine.stand_in(EARLIER_DOCKER)
    launchers.write(earlier, "gone", machine.layout)
    official = machine.program(machine.stand_in(DOCKER).parent, DOCKER.file)
    machine.ensure()
    assert earlier.samefile(official)
    earlier.unlink()
    machine.program(earlier.parent, DOCKER.file, "5.1.0")
    machine.ensure()
    assert "5.1.0" in earlier.read_text()


def test_a_link_in_place_of_a_plugins_folder_is_made_a_folder(machine: Machine) -> None:
    """The first release made such links."""
    official = machine.program(COMMAND.directory(machine.home / ".pulumi"), COMMAND.file)
    folder = COMMAND.directory(machine.layout.pulumi_home)
    folder.parent.mkdir(parents=True)
    folder.symlink_to(official.parent)
    machine.ensure()
    assert not folder.is_symlink()
    assert machine.stand_in().resolve() == official.resolve()
    assert official.is_file()


def test_a_plugin_that_the_users_pulumi_has_only_in_part_is_not_used(machine: Machine) -> None:
    folder = COMMAND.directory(machine.home / ".pulumi")
    machine.program(folder, COMMAND.file)
    folder.with_name(f"{folder.name}.partial").touch()
    machine.ensure()
    assert launchers.is_launcher(machine.stand_in())


@pytest.mark.integration
def test_the_internet_is_not_asked_for_where_nothing_is_missing(machine: Machine) -> None:
    for name in ("pulumi", *plugins.BUNDLED, "pulumi-resource-command", "pulumi-resource-docker"):
        machine.program(machine.path, name, "v3.281.0")
    machine.ensure()
    assert machine.internet_asked == 0


def test_a_home_of_the_users_own_is_not_written_to(machine: Machine) -> None:
    theirs = machine.path.parent / "theirs"
    theirs.mkdir()
    machine.environment["PULUMI_HOME"] = str(theirs)
    machine.ensure()
    assert list(theirs.iterdir()) == []
    assert launchers.is_launcher(machine.layout.bin / COMMAND.file)


def test_another_project_keeps_its_stand_ins_in_a_shell_with_its_variables(
    machine: Machine,
) -> None:
    machine.ensure()
    exported = machine.environment | {"PULUMI_HOME": str(machine.layout.pulumi_home)}
    second = Layout(root=machine.layout.root.with_name("second"))
    ensure.ensure(second, exported)
    assert launchers.is_launcher(machine.stand_in())
    assert launchers.is_launcher(second.bin / COMMAND.file)


def test_pulumi_writes_no_log_of_each_command(machine: Machine) -> None:
    logs = machine.layout.pulumi_home / "logs"
    logs.mkdir(parents=True)
    (logs / "pulumi-20261001T090000-1-up.log").touch()
    machine.ensure()
    with pytest.raises(FileExistsError):
        logs.mkdir(exist_ok=True)


def test_the_official_docker_plugin_without_ssh_has_an_error_of_its_own(machine: Machine) -> None:
    (machine.path / "ssh").unlink()
    machine.environment["PATH"] = str(machine.path)
    machine.program(machine.path, "pulumi-resource-docker")
    with pytest.raises(ensure.NoSshError, match="needs the command ssh"):
        machine.ensure()


def _with_compiler(root: Path, script: str) -> tuple[Layout, dict[str, str]]:
    """A checkout, and an environment whose `go` does what `script` has for `list` and `build`."""
    layout = Layout(root=root, source=root)
    layout.cli_module.mkdir(parents=True)
    (layout.cli_module / "go.mod").write_text("module x\n\ngo 1.26\n")
    (layout.cli_module / "go.sum").touch()
    go = root / "usr" / "go"
    go.parent.mkdir()
    go.write_text(f'#!/bin/sh\n[ "$1" = version ] && echo go1.30.0 && exit\n{script}')
    go.chmod(0o755)
    return layout, {"PATH": f"{go.parent}:/usr/bin:/bin"}


def test_a_compiler_that_an_earlier_release_installed_is_replaced_if_too_old(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine.program(machine.layout.go / "bin", "go", "go version go1.26.6 linux/amd64")
    pip = machine.program(machine.home, "python")
    pip.write_text("#!/bin/sh\necho pip was asked >&2; exit 1\n")
    monkeypatch.setattr(golang.sys, "executable", str(pip))
    with pytest.raises(SetupError, match="pip was asked"):
        golang.compiler(machine.layout, machine.environment)


@pytest.mark.integration
def test_a_failed_build_reports_the_compilers_last_words(tmp_path: Path) -> None:
    layout, environment = _with_compiler(tmp_path, "echo no disk >&2; exit 1\n")
    with pytest.raises(SetupError, match="no disk"):
        build.build(layout, environment)


@pytest.mark.integration
def test_a_build_that_was_cut_off_counts_on_from_where_it_was(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Go names what it compiles, and after an interruption what it had not finished."""
    layout, environment = _with_compiler(
        tmp_path,
        """if [ "$1" = mod ]; then echo '{"Dir": "/nonexistent"}'; exit; fi
if [ "$1" = list ]; then printf '%s\\n' fmt x.org/a x.org/b x.org/c x.org/d; exit; fi
case $GOCACHE in */go-build) mkdir -p "$GOCACHE"; exit ;; esac
if [ ! -e "$GOPATH/tried" ]; then touch "$GOPATH/tried"; printf '%s\\n' a b >&2; exit 1; fi
printf '%s\\n' b c d >&2
touch "$GOPATH/pulumi"
""",
    )
    counts: list[tuple[int, int]] = []

    @contextmanager
    def shown(progress: ProgressCounter) -> Iterator[ProgressCounter]:
        try:
            yield progress
        finally:
            counts.append((progress.done, progress.total))

    monkeypatch.setattr(build, "reporting", shown)
    with pytest.raises(SetupError):
        build.build(layout, environment)
    build.build(layout, environment)
    assert [count for count in counts if count[1]] == [(2, 4), (4, 4)]


@pytest.mark.integration
def test_gos_library_is_compiled_once_for_pulumi_and_the_simulator(tmp_path: Path) -> None:
    layout, environment = _with_compiler(
        tmp_path,
        """case $* in
mod*) echo '{"Dir": "/nonexistent"}' ;;
list*) printf '%s\\n' fmt net/http x.org/a ;;
*" fmt net/http") mkdir -p "$GOCACHE"; touch "$GOCACHE/library" ;;
*) [ -e "$GOCACHE/library" ] && touch "$GOCACHE/rest" "$GOPATH/pulumi" ;;
esac
""",
    )
    build.build(layout, environment)
    assert [file.name for file in (layout.cache / "go-build").iterdir()] == ["library"]


@pytest.mark.integration
def test_our_pulumi_is_replaced_if_it_has_a_different_version(machine: Machine) -> None:
    program = machine.build(machine.layout)
    program.write_text("#!/bin/sh\necho v3.281.0\n")
    machine.ensure()
    assert machine.built == 1
    # As a different release of cloudlet installs its version.
    machine.program(machine.home, "pulumi", "v3.200.0").replace(program)
    machine.ensure()
    assert machine.built == 2


@pytest.mark.integration
def test_an_older_releases_pulumi_is_kept_and_asked_for_its_version_once(machine, tmp_path):
    program = machine.program(machine.layout.bin, "pulumi")
    program.write_text(f"#!/bin/sh\necho $1 >>'{tmp_path}/asked'\necho v3.281.0\n")
    machine.ensure()
    machine.ensure()
    assert (machine.built, (tmp_path / "asked").read_text()) == (0, "version\n")


@pytest.mark.integration
def test_a_release_that_wants_a_newer_pulumi_replaces_the_known_one(machine, monkeypatch):
    machine.program(machine.layout.bin, "pulumi", "v3.281.0")
    machine.ensure()
    monkeypatch.setattr(ensure.versions, "WANTED", "3.282.0")
    machine.ensure()
    assert machine.built == 1
    assert not list(machine.layout.bin.glob("*3.281*"))


@pytest.mark.integration
def test_a_pulumi_that_a_power_cut_left_empty_is_installed_again(machine):
    program = machine.program(machine.layout.bin, "pulumi", "v3.281.0")
    machine.ensure()
    program.write_text("")
    machine.ensure()
    assert machine.built == 1


def test_a_launcher_starts_its_module_with_our_python_and_source(tmp_path: Path) -> None:
    folder = tmp_path / "a b"
    layout = Layout(root=folder, source=folder / "source", python=folder / "python")
    path = layout.bin / "plugin"
    launchers.write(path, "toolchain.some", layout)
    text = path.read_text()
    assert f"exec '{layout.python}' " in text
    assert f" '{layout.source}' toolchain.some " in text
    assert path.stat().st_mode & 0o111


@pytest.mark.integration
def test_a_launcher_that_a_power_cut_left_empty_is_written_again(machine: Machine) -> None:
    machine.ensure()
    paths = (machine.layout.bin / "pulumi-language-python", machine.stand_in())
    whole = [path.read_text() for path in paths]
    for path in paths:
        path.write_text("")
    machine.ensure()
    assert [path.read_text() for path in paths] == whole


def test_a_launcher_of_an_older_release_starts_the_module_where_it_is_today(
    machine: Machine,
) -> None:
    machine.ensure()
    paths = (machine.layout.bin / "pulumi-language-python", machine.stand_in())
    today = [path.read_text() for path in paths]
    launchers.write(paths[0], "toolchain.language_host", machine.layout)
    launchers.write(paths[1], "toolchain.command_plugin", machine.layout)
    plugins.renew_launchers(machine.layout)
    assert [path.read_text() for path in paths] == today


@pytest.mark.integration
def test_a_pulumi_from_source_is_replaced_when_the_download_works_again(machine, monkeypatch):
    def broken(_layout):
        raise SetupError("the download stopped")

    def whole(layout):
        machine.program(layout.bin, "pulumi-language-python")

    machine.ensure()
    monkeypatch.setattr(download, "reachable", lambda layout: not layout.no_internet.exists())
    monkeypatch.setattr(download, "download", broken)
    machine.ensure()
    advice = " ".join(stand_ins.summary(machine.layout, "school"))
    assert "pulumi-language-python" in advice
    assert "`rm -f .cloudlet/cache/no-internet`, then `make up STACK=school`" in advice
    machine.layout.no_internet.unlink()
    monkeypatch.setattr(download, "download", whole)
    machine.ensure()
    assert (machine.built, ensure.stand_ins(machine.layout)) == (1, [])


def test_a_plugin_whose_download_was_interrupted_does_not_count_as_installed(machine):
    folder = machine.program(machine.stand_in().parent, COMMAND.file).parent
    mark = folder.with_name(f"{folder.name}.partial")
    mark.touch()
    machine.ensure()
    assert launchers.is_launcher(machine.stand_in())
    assert not mark.exists()
