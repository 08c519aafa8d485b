"""Which Docker engine the lab uses, and when it installs, starts and stops one."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import TIMED_OUT, Completed
from tests.support.lab_machine import Answer, Machine

DEBIAN = {"/etc/os-release": 'ID=debian\nVERSION_ID="13"\n'}
UBUNTU = {"/etc/os-release": "ID=ubuntu\nID_LIKE=debian\n"}
FEDORA = {"/etc/os-release": "ID=fedora\n"}
NO_ENGINE = Completed(code=1, error="Cannot connect to the Docker daemon")
RUNS = Completed(code=0, out="26.1.5\n")


def engine(machine: Machine, folder: Path, said: list[str] | None = None) -> LocalDaemon:
    return LocalDaemon(
        log=(said if said is not None else []).append, system=machine, folder=folder / "engine"
    )


def answers_after(*words: str) -> Answer:
    """`docker version` succeeds once a command with these words was run."""
    started: list[bool] = []

    def answer(command: Sequence[str]) -> Completed | None:
        if words and set(words) <= {Path(word).name for word in command}:
            started.append(True)
        if "version" in command:
            return RUNS if started or not words else NO_ENGINE
        return None

    return answer


def test_an_engine_that_runs_is_used_and_nothing_is_touched(tmp_path: Path) -> None:
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after())
    found = engine(machine, tmp_path).ensure()
    assert found.command == ("docker",)
    assert all("version" in command for command in machine.commands)
    assert not engine(machine, tmp_path).is_own()


def test_an_engine_that_lab_started_is_not_its_own_where_it_speaks_to_another(
    tmp_path: Path,
) -> None:
    machine = Machine(
        programs={"docker", "dockerd"},
        answer=answers_after("systemctl", "start"),
        files={"/run/systemd/system": ""},
    )
    mine = engine(machine, tmp_path)
    mine.ensure()
    assert mine.is_own()
    machine.variables["DOCKER_HOST"] = "unix:///run/another.sock"
    assert not mine.is_own()


def test_an_installed_engine_is_started_as_a_service(tmp_path: Path) -> None:
    machine = Machine(
        programs={"docker", "dockerd"},
        answer=answers_after("systemctl", "start"),
        files={"/run/systemd/system": ""},
    )
    mine = engine(machine, tmp_path)
    mine.ensure()
    assert not machine.ran("install")
    assert mine.is_own()
    mine.stop_own()
    assert machine.ran("systemctl", "stop", "docker.service", "docker.socket")
    assert not mine.is_own()


def test_without_an_init_system_the_engine_is_a_process_and_that_process_is_stopped(
    tmp_path: Path,
) -> None:
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after("dockerd"))
    said: list[str] = []
    mine = engine(machine, tmp_path, said)
    mine.ensure()
    pid_file = tmp_path / "engine" / "dockerd.pid"
    assert ["dockerd", f"--pidfile={pid_file}"] in machine.commands
    assert any("dockerd.log" in line for line in said)
    machine.files |= {str(pid_file): "4711\n", "/proc/4711/comm": "dockerd\n"}
    mine.stop_own()
    assert ["kill", "4711"] in machine.commands
    assert not mine.is_own()


def test_an_engine_that_does_not_stop_is_named_and_not_forgotten(tmp_path: Path) -> None:
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after("dockerd"))
    mine = engine(machine, tmp_path)
    mine.ensure()
    machine.files |= {
        str(tmp_path / "engine" / "dockerd.pid"): "4711\n",
        "/proc/4711/comm": "dockerd\n",
        "/proc/4711/cmdline": "dockerd",
    }
    with pytest.raises(LabError, match=r"dockerd \(process 4711\) does not stop"):
        mine.stop_own()
    assert mine.is_own()


def test_a_process_number_that_is_another_programs_by_now_is_not_killed(tmp_path: Path) -> None:
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after("dockerd"))
    mine = engine(machine, tmp_path)
    mine.ensure()
    machine.files |= {
        str(tmp_path / "engine" / "dockerd.pid"): "4711\n",
        "/proc/4711/comm": "postgres\n",
    }
    mine.stop_own()
    assert not machine.ran("kill")


@pytest.mark.parametrize("release", [DEBIAN, UBUNTU])
def test_on_debian_and_ubuntu_docker_is_installed_and_said_so(
    tmp_path: Path, release: dict[str, str]
) -> None:
    said: list[str] = []

    def answer(command: Sequence[str]) -> Completed | None:
        if "docker.io" in command:
            machine.programs |= {"docker", "dockerd"}
        return answers(command)

    answers = answers_after("dockerd")
    machine = Machine(programs={"apt-get"}, answer=answer, files=dict(release))
    engine(machine, tmp_path, said).ensure()
    assert machine.ran("apt-get", "install", "docker.io")
    assert "installing the package docker.io" in " ".join(said)


def test_where_the_package_has_no_docker_command_that_is_installed_too(tmp_path: Path) -> None:
    def answer(command: Sequence[str]) -> Completed | None:
        if "docker.io" in command:
            machine.programs |= {"dockerd"}
        if "docker-cli" in command:
            machine.programs |= {"docker"}
        return answers(command)

    answers = answers_after("dockerd")
    machine = Machine(programs={"apt-get"}, answer=answer, files=dict(DEBIAN))
    assert engine(machine, tmp_path).ensure().command == ("docker",)


LOCKED = Completed(
    code=100,
    out="E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)\n"
    "E: Unable to lock directory /var/lib/apt/lists/\n",
)


@pytest.mark.parametrize("step", ["update", "install"])
def test_docker_is_installed_when_a_different_program_has_finished_with_apt(tmp_path, step):
    refusals, said = [LOCKED] * 3, []

    def answer(command):
        if step in command and refusals:
            return refusals.pop()
        if "docker.io" in command:
            machine.programs |= {"docker", "dockerd"}
        return answers(command)

    answers = answers_after("dockerd")
    machine = Machine(programs={"apt-get"}, answer=answer, files=dict(UBUNTU))
    assert engine(machine, tmp_path, said).ensure().command == ("docker",)
    assert sum("a different program uses apt" in line for line in said) == 1


@pytest.mark.parametrize(
    ("refusal", "waits"), [(LOCKED, True), (Completed(code=100, out="E: No space left"), False)]
)
def test_apt_fails_with_its_own_words_and_waits_only_for_a_lock(tmp_path, refusal, waits):
    machine = Machine(programs={"apt-get"}, answer=lambda _: refusal, files=dict(UBUNTU))
    with pytest.raises(LabError, match=f"apt-get update failed: {refusal.last_line}"):
        engine(machine, tmp_path).ensure()
    assert machine.ran("sleep") == waits


def test_an_engine_that_its_package_started_is_stopped_again(tmp_path: Path) -> None:
    def answer(command: Sequence[str]) -> Completed | None:
        if "docker.io" in command:
            machine.programs |= {"docker", "dockerd"}
        return answers(command)

    answers = answers_after("docker.io")
    machine = Machine(
        programs={"apt-get"}, answer=answer, files={**DEBIAN, "/run/systemd/system": ""}
    )
    mine = engine(machine, tmp_path)
    mine.ensure()
    assert mine.is_own()


@pytest.mark.parametrize(
    ("files", "root", "programs", "message"),
    [
        (FEDORA, True, {"apt-get"}, "on Debian and Ubuntu only"),
        (DEBIAN, False, {"apt-get"}, "needs root or sudo"),
        (DEBIAN, False, {"docker", "dockerd"}, "starting it needs root or sudo"),
    ],
)
def test_where_no_engine_can_be_had_one_line_says_why_and_nothing_is_run(
    tmp_path: Path, files: dict[str, str], root: bool, programs: set[str], message: str
) -> None:
    machine = Machine(
        programs=programs, answer=answers_after("never"), root=root, files=dict(files)
    )
    with pytest.raises(LabError, match=message) as caught:
        engine(machine, tmp_path).ensure()
    assert "\n" not in str(caught.value)
    assert all("version" in command for command in machine.commands)


REFUSED = Completed(code=1, error="permission denied while trying to connect")


def test_a_user_without_rights_to_a_running_engine_goes_through_sudo(tmp_path: Path) -> None:
    machine = Machine(
        programs={"docker", "sudo"},
        answer=lambda command: RUNS if "sudo" in command else REFUSED,
        root=False,
    )
    assert engine(machine, tmp_path).ensure().command == ("sudo", "docker")


@pytest.mark.parametrize("programs", [{"docker"}, {"docker", "sudo"}])
def test_the_error_without_docker_and_sudo_names_the_group(
    tmp_path: Path, programs: set[str]
) -> None:
    machine = Machine(programs=programs, answer=lambda _: REFUSED, root=False)
    with pytest.raises(LabError, match="add the user to the group docker"):
        engine(machine, tmp_path).ensure()


def test_a_docker_host_of_the_users_own_is_never_replaced(tmp_path: Path) -> None:
    machine = Machine(
        programs={"docker", "apt-get"},
        answer=answers_after("never"),
        files=dict(DEBIAN),
        environment={"DOCKER_HOST": "tcp://elsewhere:2375"},
    )
    with pytest.raises(LabError, match="DOCKER_HOST=tcp://elsewhere:2375"):
        engine(machine, tmp_path).ensure()
    assert not machine.ran("apt-get")


def test_an_engine_that_does_not_come_up_is_an_error_with_its_last_word(tmp_path: Path) -> None:
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after("never"))
    machine.files[str(tmp_path / "engine" / "dockerd.log")] = "starting\nno space left on device\n"
    with pytest.raises(LabError, match="within 60 s: no space left on device"):
        engine(machine, tmp_path).ensure()


HOME = {"HOME": "/home/ada"}
DESKTOP = '{"currentContext": "desktop-linux"}'


@pytest.mark.parametrize(
    ("variables", "files", "advice"),
    [
        ({"DOCKER_CONTEXT": "desktop-linux"}, {}, "unset DOCKER_CONTEXT"),
        (HOME, {"/home/ada/.docker/config.json": DESKTOP}, "docker context use default"),
        ({"DOCKER_CONFIG": "/etc/mine"}, {"/etc/mine/config.json": DESKTOP}, "context use default"),
    ],
)
def test_a_context_that_does_not_answer_starts_no_second_engine(tmp_path, variables, files, advice):
    machine = Machine(
        programs={"docker", "dockerd"},
        answer=answers_after("dockerd"),
        files=files,
        environment=variables,
    )
    with pytest.raises(LabError, match=f"desktop-linux.*{NO_ENGINE.error}.*{advice}"):
        engine(machine, tmp_path).ensure()
    assert all("version" in command for command in machine.commands)
    assert not (tmp_path / "engine").exists()


@pytest.mark.parametrize(
    ("variables", "settings"),
    [({"DOCKER_CONTEXT": "default"}, DESKTOP), ({}, '{"auths": {}}'), ({}, "{"), ({}, "[]")],
)
def test_the_default_context_gets_an_engine_which_is_not_that_of_a_different_context(
    tmp_path, variables, settings
):
    machine = Machine(
        programs={"docker", "dockerd"},
        answer=answers_after("dockerd"),
        files={"/home/ada/.docker/config.json": settings},
        environment=HOME | variables,
    )
    mine = engine(machine, tmp_path)
    mine.ensure()
    assert mine.is_own()
    machine.variables["DOCKER_CONTEXT"] = "desktop-linux"
    assert not mine.is_own()


def test_a_mac_without_docker_is_sent_to_a_virtual_machine(tmp_path, monkeypatch):
    monkeypatch.setattr("platform.system", lambda: "Darwin")
    machine = Machine(programs={"sudo"}, answer=answers_after("never"), root=False)
    with pytest.raises(LabError, match=r"simulated phones need Linux.*virtual machine"):
        engine(machine, tmp_path).ensure()
    assert machine.commands == []


def test_a_user_outside_the_group_docker_reaches_the_engine_with_docker_28(tmp_path):
    def answer(command):
        if command[0] == "sudo":
            return RUNS
        hidden = "template: reflect: indirection through nil pointer to embedded struct field Info"
        return Completed(code=1, error=hidden) if "info" in command else REFUSED

    machine = Machine(programs={"docker", "dockerd", "sudo"}, answer=answer, root=False)
    assert engine(machine, tmp_path).ensure().command == ("sudo", "docker")
    assert not machine.ran("dockerd")


@pytest.mark.parametrize("init", [{}, {"/run/systemd/system": ""}])
@pytest.mark.parametrize("sign", ["/var/run/docker.pid", "engine/dockerd.pid", "timeout"])
def test_an_engine_that_does_not_answer_is_neither_doubled_nor_taken_over(tmp_path, init, sign):
    answer = Completed(code=TIMED_OUT) if sign == "timeout" else NO_ENGINE
    files = {**init, str(tmp_path / sign): "7\n", "/proc/7/cmdline": "dockerd"}
    files["/proc/7/comm"] = "dockerd\n"
    machine = Machine(programs={"docker", "dockerd"}, answer=lambda _: answer, files=files)
    with pytest.raises(LabError, match="Docker runs, but does not answer"):
        engine(machine, tmp_path).ensure()
    assert {command[0] for command in machine.commands} == {"docker"}
    assert not engine(machine, tmp_path).is_own()


PLAIN_CONTAINER = {"/proc/self/status": "CapEff:\t00000000a80425fb\nCapBnd:\t00000000a80425fb\n"}
ORDINARY_USER = {"/proc/self/status": "CapEff:\t0000000000000000\nCapBnd:\t000001ffffffffff\n"}


@pytest.mark.parametrize("root", [True, False])
@pytest.mark.parametrize("programs", [{"apt-get", "sudo"}, {"docker", "dockerd"}])
def test_a_container_without_privileges_installs_and_starts_nothing(tmp_path, programs, root):
    machine = Machine(
        programs=programs, answer=answers_after("never"), root=root, files=DEBIAN | PLAIN_CONTAINER
    )
    with pytest.raises(LabError, match=r"container without privileges.*--privileged"):
        engine(machine, tmp_path).ensure()
    assert all("version" in command for command in machine.commands)


def test_a_user_without_capabilities_starts_docker_with_sudo(tmp_path):
    machine = Machine(
        programs={"docker", "dockerd", "sudo"},
        answer=answers_after("dockerd"),
        root=False,
        files=ORDINARY_USER,
    )
    engine(machine, tmp_path).ensure()
    assert machine.ran("sudo", "dockerd")


def test_a_dockerd_that_has_given_up_is_quoted_without_a_wait(tmp_path):
    machine = Machine(programs={"docker", "dockerd"}, answer=answers_after("never"))
    log = "starting\nfailed to start daemon: iptables: Permission denied\n (exit status 4)\n"
    machine.files[str(tmp_path / "engine" / "dockerd.log")] = log
    with pytest.raises(LabError, match="iptables: Permission denied"):
        engine(machine, tmp_path).ensure()
    assert not machine.ran("sleep")
