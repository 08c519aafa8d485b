"""Installs Pulumi during a project's first `up`, and starts the simulated phones meanwhile."""

import os
import shutil
import signal
import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path
from subprocess import PIPE, STDOUT, Popen
from threading import Thread
from typing import Any

from cloudlet.simulator import commands, engine, preflight, system, topology
from cloudlet.terminal import progress
from cloudlet.toolchain import build, download
from components.project import folder, hints
from components.project.layout import Layout

_INSTALL = (sys.executable, "-m", "cloudlet.toolchain", "ensure")
# A shell line that kills its process group when its standard input closes. That happens even if
# cloudlet is killed.
_UNTIL_EOF = 'exec 3<&0; (read -r _ <&3; kill 0) >/dev/null 2>&1 & exec "$@" </dev/null'


def install(layout: Layout, simulated: Path | None) -> bool:
    """Installs Pulumi and returns whether that succeeded.

    `simulated` is a lab's configuration file. If given, its simulated phones start meanwhile.
    """
    if simulated:
        preflight.check_without_installing(engine.LocalDaemon(log=print))
    may_sudo = simulated and os.geteuid() and shutil.which("sudo")
    if may_sudo and _needs_root(layout):
        system.ask_for_password("the simulator")
    steps = 3 if folder.is_checkout(layout.root) else 2  # bootstrap.sh has the first one
    meanwhile = ", and meanwhile Docker and the simulated phones" if simulated else ""
    print(f"step {steps - 1} of {steps}: Pulumi{meanwhile}", flush=True)

    def start_phones() -> None:
        if simulated:
            commands.up(topology.SimulatedLab(name=hints.DEFAULT_STACK), simulated)

    if not install_during(layout, start_phones):
        return False
    print(f"step {steps} of {steps}: the swarm and its stacks", flush=True)
    return True


def install_during(layout: Layout, simulator: Callable[[], None]) -> bool:
    """Installs Pulumi in a child process while `simulator` runs, and returns whether that
    succeeded. This process draws the progress of both."""
    # The simulator keeps the terminal, because only Ctrl-C can end a command that sudo started.
    command = ["env", f"{build.CALLER_CLEANS}=1", "sh", "-c", _UNTIL_EOF, "sh", *_INSTALL]
    relayed: dict[str, Any] = {}
    if progress.has_bars():
        relayed = {"stdout": PIPE, "stderr": STDOUT, "env": {**os.environ, progress.RELAYED: "1"}}
    with (
        Popen(command, stdin=PIPE, start_new_session=True, **relayed) as installer,
        _cancel_on_interrupt(installer),
        _relaying(installer),
    ):
        # In a thread, so that `up` need not wait for the deletion.
        Thread(target=_after_installation, args=(installer, layout)).start()
        simulator()
        return installer.wait() == 0


def _after_installation(installer: Popen[Any], layout: Layout) -> None:
    """Deletes the build's files, or stops the simulator if the installation has failed."""
    if installer.wait() == 0:
        build.clean(layout)
    else:
        system.cancelled.set()


@contextmanager
def _cancel_on_interrupt(installer: Popen[Any]) -> Generator[None]:
    """Lets Ctrl-C cancel Pulumi's installation and the simulator; then raises KeyboardInterrupt.

    If the signal handler raised it, a lock of the simulator's thread pool could stay held, and the
    pool would never shut down (https://github.com/python/cpython/issues/74174). A second Ctrl-C
    interrupts immediately.
    """
    interrupted = False

    def cancel(*_: object) -> None:
        nonlocal interrupted
        interrupted = True
        signal.signal(signal.SIGINT, previous_handler)
        system.cancelled.set()
        if installer.stdin:
            installer.stdin.close()

    previous_handler = signal.getsignal(signal.SIGINT)
    signal.signal(signal.SIGINT, cancel)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous_handler)
        if interrupted:
            raise KeyboardInterrupt


@contextmanager
def _relaying(installer: Popen[Any]) -> Generator[None]:
    """Prints the piped output of the process `installer`, and stops it when the block ends."""
    lines = (line.decode(errors="replace") for line in installer.stdout or ())
    thread = Thread(target=progress.relay, args=(lines,), daemon=True)
    thread.start()
    try:
        yield
    finally:
        if installer.stdin:
            installer.stdin.close()
        thread.join()


def _needs_root(layout: Layout) -> bool:
    """Returns whether the simulator needs root: to start Docker, or to build an image offline."""
    return not (engine.LocalDaemon(log=print).find() and download.reachable(layout))
