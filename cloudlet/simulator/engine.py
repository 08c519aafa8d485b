"""Finds this computer's Docker engine, or installs and starts one.

An existing engine is never changed. `lab down` stops only an engine that the simulator started,
which .cloudlet/engine/started.json records.
"""

import json
import platform
import re
import shutil
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import STATE, TIMED_OUT, Completed, Log, Notice, System

_RESPONSE_TIMEOUT_SECONDS = 20
_START_TIMEOUT_SECONDS = 60
# Resolved, because two checkouts may share this folder through a link.
_FOLDER = (STATE / "engine").resolve()
# Not `docker info`: with a format, that of Docker 28.2 does not report a denied permission.
_VERSION = ("docker", "version", "--format={{.Server.Version}}")
_SYSTEMS_PID_FILE = "/var/run/docker.pid"
# The bits of CAP_NET_ADMIN and CAP_SYS_ADMIN, which dockerd needs.
_NEEDED_CAPABILITIES = (1 << 12) | (1 << 21)
_START_FAILURE = "failed to start daemon"
# bootstrap.sh has the same check and words, for a clone that has no Python yet.
_NO_PRIVILEGES = (
    "simulated phones need Docker, which cannot start in a container without privileges: start "
    "the container with --privileged, or use a virtual machine"
)


@dataclass(frozen=True, kw_only=True)
class LocalDaemon:
    """Finds, starts and stops Docker. A file in `folder` records that the simulator started it."""

    log: Log
    system: System = field(default_factory=System)
    folder: Path = _FOLDER

    def find(self) -> DockerCli | None:
        """Returns the running Docker engine, or None. Raises LabError if it refuses this user."""
        return self._engine_of(self._ask())

    def _ask(self) -> Completed:
        if self.system.which("docker") is None:
            return Completed(code=127, error="the command docker is missing")
        return self.system.run(_VERSION, timeout=_RESPONSE_TIMEOUT_SECONDS)

    def _engine_of(self, asked: Completed) -> DockerCli | None:
        # If no server runs, some versions of docker print the client's part and succeed.
        if asked.ok and asked.out.strip() and "ERROR" not in asked.error:
            return DockerCli(system=self.system)
        if "permission denied" in asked.error.lower():
            root = self._as_root()
            if root and self.system.run([*root, *_VERSION], timeout=_RESPONSE_TIMEOUT_SECONDS).ok:
                return DockerCli(command=(*root, "docker"), system=self.system)
            raise LabError(
                "Docker runs, but this user may not use it: add the user to the group docker "
                "(sudo usermod -aG docker $USER, then log in again)"
            )
        return None

    def ensure(self) -> DockerCli:
        """Finds, starts or installs a Docker engine. Raises LabError if that is impossible."""
        docker = self.find_or_refuse()
        if docker is not None:
            return docker
        if self.system.which("dockerd") is None:
            self._install()
            # The package may have started the engine.
            docker = self.find()
            if docker is not None:
                self._record_start("service")
                return docker
        self._start(self._as_root() or [])
        return self._wait()

    def find_or_refuse(self) -> DockerCli | None:
        """Returns the running engine, or None if `ensure` may start one. Otherwise raises LabError.
        Changes nothing."""
        asked = self._ask()
        docker = self._engine_of(asked)
        if docker is None:
            self._refuse_second_engine(asked)
            self._refuse_impossible_start()
        return docker

    def _refuse_second_engine(self, asked: Completed) -> None:
        """Raises LabError if the user has an engine that does not answer."""
        host = self.system.environment("DOCKER_HOST")
        if host:
            raise LabError(
                f"no Docker engine answers at DOCKER_HOST={host}: start it or unset DOCKER_HOST"
            )
        if platform.system() == "Darwin":
            raise LabError(
                "no Docker engine answers, and simulated phones need Linux: on a Mac, run cloudlet "
                "in a virtual machine with Debian, such as Lima's. Real phones need no Docker here"
            )
        if context := self._context():
            is_variable = self.system.environment("DOCKER_CONTEXT")
            undo = "unset DOCKER_CONTEXT" if is_variable else "run `docker context use default`"
            raise LabError(
                f"no Docker engine answers in the context {context} ({asked.last_line}): start it "
                f"or {undo}"
            )
        # A second dockerd would replace the first one's socket, and so cut off all of its clients.
        if asked.code == TIMED_OUT or self._has_process():
            raise LabError(
                f"Docker runs, but does not answer ({asked.last_line}): try again, or restart it"
            )

    def _refuse_impossible_start(self) -> None:
        if self._lacks_capabilities():
            raise LabError(_NO_PRIVILEGES)
        is_installed = self.system.which("dockerd") is not None
        if self._as_root() is None:
            raise LabError(
                "Docker does not run here, and "
                + ("starting it" if is_installed else "installing one")
                + " needs root or sudo: start Docker (https://docs.docker.com/engine/install/)"
            )
        if not is_installed and not self._has_debian_packages():
            raise LabError(
                "Docker is not installed, and cloudlet can install it on Debian and Ubuntu only: "
                "see https://docs.docker.com/engine/install/"
            )

    def _lacks_capabilities(self) -> bool:
        """Returns whether dockerd would lack capabilities, even if sudo started it."""
        if self._service("start"):
            # A service does not inherit this process's limits.
            return False
        bounding_set = re.search(r"CapBnd:\s*([0-9a-f]+)", self.system.read("/proc/self/status"))
        if bounding_set is None:
            return False
        return int(bounding_set[1], 16) & _NEEDED_CAPABILITIES != _NEEDED_CAPABILITIES

    def is_own(self) -> bool:
        """Returns whether the simulator started the Docker engine that is in use. False if
        DOCKER_HOST or a Docker context selects a different engine."""
        is_elsewhere = self.system.environment("DOCKER_HOST") or self._context()
        return self._record.exists() and not is_elsewhere

    def stop_own(self) -> None:
        root = self._as_root() or []
        if json.loads(self._record.read_text())["how"] == "service":
            if stop := self._service("stop"):
                self.system.run([*root, *stop]).checked("cannot stop Docker")
        else:
            self._stop_process(root)
        shutil.rmtree(self.folder)

    @property
    def _record(self) -> Path:
        return self.folder / "started.json"

    def _has_process(self) -> bool:
        pids = map(self._dockerd_in, (_SYSTEMS_PID_FILE, str(self.folder / "dockerd.pid")))
        return any(pid and self.system.read(f"/proc/{pid}/cmdline") for pid in pids)

    def _dockerd_in(self, pid_file: str) -> str:
        pid = self.system.read(pid_file).strip()
        # After a reboot, another program may have this process id.
        return pid if pid and self.system.read(f"/proc/{pid}/comm").strip() == "dockerd" else ""

    def _context(self) -> str:
        variable = self.system.environment
        name = variable("DOCKER_CONTEXT")
        if not name:
            folder = variable("DOCKER_CONFIG") or f"{variable('HOME')}/.docker"
            with suppress(ValueError, LookupError, TypeError):
                name = json.loads(self.system.read(f"{folder}/config.json"))["currentContext"]
        return "" if name == "default" else name

    def _as_root(self) -> list[str] | None:
        if self.system.is_root():
            return []
        return ["sudo"] if self.system.which("sudo") else None

    def _has_debian_packages(self) -> bool:
        release = self.system.read("/etc/os-release")
        kinds = re.findall(r"^ID(?:_LIKE)?=(.*)$", release, re.MULTILINE)
        words = " ".join(kinds).replace('"', "").split()
        is_debian = "debian" in words or "ubuntu" in words
        return is_debian and self.system.which("apt-get") is not None

    def _install(self) -> None:
        self.log(
            Notice(
                "Docker is missing on this computer: installing the package docker.io, which the "
                "simulated phones need (it stays installed; `apt-get remove docker.io` removes it)"
            )
        )
        self.system.apt_install("docker.io", "iptables", log=self.log, each_line=self._apt_line)
        if self.system.which("docker") is None:
            # From Debian 13 on, the command has its own package.
            self.system.apt_install("docker-cli", log=self.log, each_line=self._apt_line)

    def _apt_line(self, line: str) -> None:
        if line.startswith(("Fetched", "Setting up docker", "Setting up containerd")):
            self.log(f"  {line}")

    def _service(self, action: str) -> list[str] | None:
        if self.system.exists("/run/systemd/system"):
            return ["systemctl", action, "docker.service", "docker.socket"]
        if self.system.exists("/run/openrc/softlevel"):
            return ["rc-service", "docker", action]
        return None

    def _start(self, root: list[str]) -> None:
        # An earlier failure in this log would count for this start.
        log = self.folder / "dockerd.log"
        log.unlink(missing_ok=True)
        start = self._service("start")
        if start is not None:
            self.log(f"no Docker engine runs: {' '.join(start)}")
            # Recorded first, so that `lab down` stops the engine even after a kill.
            self._record_start("service")
            done = self.system.run([*root, *start])
            if not done.ok:
                shutil.rmtree(self.folder)
                raise LabError(f"cannot start Docker: {done.last_line}")
            return
        self._record_start("process")
        self.log(f"no Docker engine runs: starting dockerd, its log is {log}")
        self.system.spawn([*root, "dockerd", f"--pidfile={self.folder / 'dockerd.pid'}"], log)

    def _record_start(self, how: str) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        self._record.write_text(json.dumps({"how": how}))

    def _wait(self) -> DockerCli:
        for _ in range(_START_TIMEOUT_SECONDS):
            docker = self.find()
            if docker is not None:
                return docker
            for line in self._log_lines():
                if line.startswith(_START_FAILURE):
                    raise LabError(
                        f"dockerd {line}. Remove that cause, or use a virtual machine; a container "
                        "needs --privileged"
                    )
            self.system.sleep(1)
        lines = self._log_lines()
        why = lines[-1] if lines else "its log is empty"
        raise LabError(f"the Docker engine did not answer within {_START_TIMEOUT_SECONDS} s: {why}")

    def _log_lines(self) -> list[str]:
        return self.system.read(str(self.folder / "dockerd.log")).strip().splitlines()

    def _stop_process(self, root: list[str]) -> None:
        pid = self._dockerd_in(str(self.folder / "dockerd.pid"))
        if not pid:
            return
        self.system.run([*root, "kill", pid])
        for _ in range(_START_TIMEOUT_SECONDS):
            # cmdline is also empty for a zombie process.
            if not self.system.read(f"/proc/{pid}/cmdline"):
                return
            self.system.sleep(1)
        raise LabError(f"dockerd (process {pid}) does not stop; run kill -9 {pid}")
