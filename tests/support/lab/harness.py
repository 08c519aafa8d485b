"""A simulated lab and the real Pulumi engine, as the tests handle them."""

from __future__ import annotations

import io
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from cloudlet.simulator import configuration, kinds
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.firewall import Firewall
from cloudlet.simulator.topology import SimulatedLab as LabNames

ROOT = Path(__file__).parents[3]
LAB_TESTS = ROOT / "tests" / "lab"
# Another name lets a second checkout run these tests at the same time. Each process of one run has
# a lab of its own: test, test-1.
NAME = "-".join(
    [
        os.environ.get("CLOUDLET_TEST_LAB", "test"),
        *os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw").replace("0", ""),
    ]
)
LOOPBACK = LabNames(name=NAME).loopback
# As `lab up --closed`, but an older release ignores it.
CLOSED = "CLOUDLET_CLOSED_LAB"
# Before conftest.py adds a `docker` that uses sudo.
USERS_PATH = os.environ["PATH"]
SECONDS = 600
# The first lab on a computer builds the phones' images, and another one waits for them.
BUILD_SECONDS = 3600
BACKUP_PASSPHRASE = "drawer-of-old-phones"
# Pulumi warns of plugins that this computer has on its PATH. A user's are downloaded.
PLUGIN_ON_PATH = re.compile(r"warning:\S* using pulumi-\S+ from \$PATH")
# As the field's phones differ: how one becomes root, which init, a firewall or none. Each with all
# that its kind implies.
DEBIANS_KINDS = {
    "phone-1": "sudo",
    "phone-2": "doas",
    "phone-3": "sudo-rs,systemd,firewall,apk",
    "phone-4": "sudo,firewall",
}
# With the users' Docker and restic, which makes phone-3 a `nura`. They take long to build.
NEWEST_KINDS = {
    phone: str(kinds.parse(f"{words},docker-29")) for phone, words in DEBIANS_KINDS.items()
}
KINDS = DEBIANS_KINDS if os.environ.get("CLOUDLET_DEBIANS_DOCKER") else NEWEST_KINDS
PHONES = tuple(KINDS)


@dataclass(frozen=True, kw_only=True)
class Run:
    """One finished command. ``output`` is standard output and error as a person sees them."""

    status: int
    output: str
    seconds: float

    def ok(self) -> Run:
        assert self.status == 0, self.output
        return self


class Lab:
    """The lab called ``NAME``, on its own loopback address, with a Pulumi backend of its own."""

    def __init__(self, folder: Path, phones: int = len(PHONES)) -> None:
        self.folder = folder
        self.phones = PHONES[:phones]
        self.kinds = KINDS
        self.config = folder / "Pulumi.dev.yaml"
        self.stack = "dev"
        self.output = ""
        self.seconds: float = SECONDS
        # A user's shell lacks these. With them, `make` prints its folder and skips its guards.
        of_make = ("MAKELEVEL", "MAKEFLAGS", "MFLAGS")
        shell = {name: value for name, value in os.environ.items() if name not in of_make}
        self.environment = shell | {
            "PULUMI_BACKEND_URL": (folder / "state").as_uri(),
            "PULUMI_CONFIG_PASSPHRASE_FILE": str(ROOT / "lab" / "passphrase"),
            "CLOUDLET_MADE_UP_SECRETS": "1",
            "CLOUDLET_BACKUP_PASSPHRASE": BACKUP_PASSPHRASE,
            "CLOUDLET_SELECTION_FILE": str(folder / "selected-lab"),
            # A shared lab's files are in this ignored folder, which would change their roles.
            "GIT_CEILING_DIRECTORIES": str(ROOT / ".cloudlet"),
            CLOSED: "1",
            "PATH": USERS_PATH,
        }
        (folder / "state").mkdir(exist_ok=True)

    def configure(self, **changes: Any) -> None:
        """Writes the stack's configuration: the dev lab's, at this lab's addresses.

        Keys of ``changes`` are configuration keys without their namespace; ``None`` removes one.
        """
        config = yaml.safe_load((ROOT / "Pulumi.dev.yaml").read_text())
        config["config"] |= own_configuration(len(self.phones))
        for key, value in changes.items():
            if value is None:
                config["config"].pop(f"cloudlet:{key}", None)
            else:
                config["config"][f"cloudlet:{key}"] = value
        self.config.write_text(yaml.safe_dump(config, sort_keys=False))

    def value(self, key: str) -> Any:
        """A key of the configuration as it stands in the file."""
        return yaml.safe_load(self.config.read_text())["config"][f"cloudlet:{key}"]

    def lab(self, *arguments: str) -> Run:
        return self._run(cloudlet("lab", "--name", NAME, *arguments), BUILD_SECONDS)

    def lab_up(self, *options: str) -> None:
        """The lab's phones, all running, and the images for the configuration."""
        wanted = (f"--kind={one}={self.kinds[one]}" for one in self.phones)
        file = self.config if self.config.exists() else ROOT / "Pulumi.dev.yaml"
        self.lab("up", str(len(self.phones)), *wanted, f"--images-for={file}", *options).ok()

    def pulumi(self, *arguments: str) -> Run:
        """``pulumi`` as ``make`` runs it; everything it prints is kept in :attr:`output`."""
        done = self._run(self.pulumi_command(*arguments))
        self.output += done.output
        return done

    def up(self) -> Run:
        return self.pulumi("up", "--yes", "--skip-preview")

    def destroy(self) -> Run:
        return self.pulumi("destroy", "--yes", "--skip-preview")

    def operations(self, *arguments: str, seconds: float = 0) -> Run:
        """``cloudlet status``, ``cloudlet backup`` and their like."""
        return self._run(self.command(*arguments), seconds)

    def command(self, *arguments: str) -> list[str]:
        """``cloudlet`` with this lab's file; it needs :attr:`environment`. `up` and `down` need a
        different :attr:`stack`, or they would start and remove the phones of the lab dev."""
        file = f"PULUMI_OPTION_CONFIG_FILE={self.config}"
        return ["env", f"STACK={self.stack}", file, *cloudlet(*arguments)]

    def export(self) -> str:
        """The state as it lies on the disk: secrets encrypted."""
        return self.pulumi("stack", "export").ok().output

    def outputs(self, *, secrets: bool = False) -> dict[str, Any]:
        show = ["--show-secrets"] if secrets else []
        command = self.pulumi_command("stack", "output", "--json", *show)
        done = subprocess.run(
            command, cwd=ROOT, env=self.environment, capture_output=True, text=True, check=True
        )
        return json.loads(done.stdout)

    def start(
        self,
        command: list[str],
        *,
        stdin: int | None = None,
        stderr: int | None = subprocess.STDOUT,
        ctrl_c: bool = False,
    ) -> subprocess.Popen[str]:
        """Starts a command in its own process group, for ``os.killpg``, with its output in a pipe.

        Set ``ctrl_c`` to send it SIGINT: a test run in the background ignores that signal, and so
        would its children.
        """
        return subprocess.Popen(
            command,
            cwd=ROOT,
            env=self.environment,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
            start_new_session=True,
            preexec_fn=_reset_sigint if ctrl_c else None,  # noqa: PLW1509
        )

    @contextmanager
    def running_up(self, text: str, command: str = "up") -> Iterator[subprocess.Popen[str]]:
        """An `up` that has printed ``text`` and goes on; afterwards it must have ended."""
        process = self.start(self.pulumi_command(command, "--yes", "--skip-preview"), ctrl_c=True)
        assert process.stdout is not None
        seen = ""
        limit = threading.Timer(self.seconds, os.killpg, (process.pid, signal.SIGKILL))
        limit.start()
        try:
            for line in process.stdout:
                seen += line
                if text in line:
                    break
            else:
                raise AssertionError(seen + self.processes())
        finally:
            limit.cancel()
        yield process
        process.communicate(timeout=self.seconds)

    def kill_up_when(self, text: str, *, later: float = 0, command: str = "up") -> None:
        """Runs ``up`` and kills its process group with -9, once it has printed ``text``.

        Official plugins have their own groups, so they stay, as they do for a user.
        ``later``: so many seconds after that. ``command``: another one than ``up``.
        """
        with self.running_up(text, command) as process:
            time.sleep(later)
            assert process.poll() is None, "it ended before it could be killed"
            os.killpg(process.pid, signal.SIGKILL)

    def on(self, phone: str, command: str) -> str:
        """What a command prints, run as root on a phone by the side door that a real one lacks."""
        done = subprocess.run(
            ["docker", "exec", f"cloudlet-{NAME}-{phone}", "sh", "-c", command],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, f"{phone}: {command}: {done.stderr}"
        return done.stdout

    def processes(self) -> str:
        """What runs on each phone, to find out where a command hangs."""
        commands = (
            ["docker", "exec", f"cloudlet-{NAME}-{one}", "ps", "axf"] for one in self.phones
        )
        return "".join(
            subprocess.run(each, capture_output=True, text=True, timeout=60, check=False).stdout
            for each in commands
        )

    def tasks(self) -> list[str]:
        """Ids of all running tasks."""
        listed = self.on(
            "phone-1",
            "docker service ps -q -f desired-state=running $(docker service ls -q)",
        )
        return sorted(listed.split())

    def pulumi_command(self, *arguments: str) -> list[str]:
        own = ["--stack", self.stack, "--non-interactive"]
        if arguments[0] != "stack":
            own += ["--config-file", str(self.config)]
        return cloudlet("pulumi", *arguments, *own)

    def _run(self, command: list[str], seconds: float = 0) -> Run:
        started = time.monotonic()
        done = subprocess.run(
            command,
            cwd=ROOT,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            stdin=subprocess.DEVNULL,
            text=True,
            timeout=seconds or self.seconds,
            check=False,
        )
        took = time.monotonic() - started
        return Run(status=done.returncode, output=done.stdout, seconds=took)


def _reset_sigint() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)


def cloudlet(*words: str) -> list[str]:
    """What a user types. The first release had no command `cloudlet` yet."""
    if (ROOT / "cloudlet").is_dir() or not (ROOT / "operations").is_dir():
        return [sys.executable, "-m", "cloudlet", *words]
    old = {"lab": ["lab"], "pulumi": ["toolchain", "pulumi", "--"]}
    return [sys.executable, "-m", *old.get(words[0], ["operations", words[0]]), *words[1:]]


def firewall() -> Firewall:
    """The lab is closed, so a test allows here each server outside that its phones need."""
    return Firewall(lab=LabNames(name=NAME), docker=LocalDaemon(log=print).ensure())


def python_on(phone: str, program: str, *arguments: str) -> list[str]:
    """The command that runs a program of the folder on_phone there, as root."""
    text = (Path(__file__).with_name("on_phone") / program).read_text()
    return ["docker", "exec", "-i", f"cloudlet-{NAME}-{phone}", "python3", "-c", text, *arguments]


def own_configuration(phones: int) -> dict[str, Any]:
    """What of a stack's configuration belongs to this lab with so many phones."""
    return yaml.safe_load(configuration.block(LabNames(name=NAME), phones))["config"]


def http(
    port: int,
    path: str,
    body: Any = None,
    headers: Mapping[str, str] | None = None,
    method: str | None = None,
) -> tuple[int, Any]:
    """Status and answer, JSON read, of one request to a port that the entry phone publishes."""
    request = urllib.request.Request(
        f"http://{LOOPBACK}:{port}{path}",
        data=None if body is None else json.dumps(body).encode(),
        headers={"Content-Type": "application/json", **(headers or {})},
        method=method,
    )
    with urllib.request.urlopen(request, timeout=10) as answer:
        text = answer.read().decode()
        try:
            return answer.status, json.loads(text)
        except ValueError:
            return answer.status, text


def coffee(member: str, **more: Any) -> dict[str, Any]:
    """An order of one cappuccino, as the shop's page sends it."""
    return {
        "commandType": 0,
        "orderSource": 0,
        "location": 0,
        "loyaltyMemberId": member,
        "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "baristaItems": [{"itemType": 0}],
        **more,
    }


def wait_for(condition: Any, seconds: float, *, pause: float = 0.5) -> bool:
    """Whether ``condition`` became true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
    return True


@contextmanager
def command_lines(lab: Lab) -> Iterator[set[str]]:
    """Every command line that ``lab``'s commands start meanwhile, on its phones too.

    Another lab on this machine has the same passwords, so its processes do not count.
    """
    seen: set[str] = set()
    known: set[tuple[str, bytes]] = set()
    stop = threading.Event()
    listed = ["docker", "ps", "-q", "--no-trunc", f"--filter=name=^cloudlet-{NAME}-phone"]
    phones = subprocess.run(listed, capture_output=True, check=True).stdout.split()

    def is_ours(process: Path) -> bool:
        if any(phone in (process / "cgroup").read_bytes() for phone in phones):
            return True
        return lab.environment["PULUMI_BACKEND_URL"].encode() in (process / "environ").read_bytes()

    def watch() -> None:
        while not stop.is_set():
            # Twenty times a second for hundreds of processes: pathlib would take half a processor.
            for pid in filter(str.isdigit, os.listdir("/proc")):  # noqa: PTH208
                try:
                    with io.FileIO(f"/proc/{pid}/cmdline") as file:
                        line = file.readall()
                    if (pid, line) not in known:
                        known.add((pid, line))
                        if is_ours(Path("/proc", pid)):
                            seen.add(line.replace(b"\0", b" ").decode())
                except OSError, UnicodeDecodeError:
                    continue
            stop.wait(0.05)

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield seen
    finally:
        stop.set()
        watcher.join()
