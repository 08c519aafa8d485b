"""Runs an image builder as a subprocess, and masks secrets in its output."""

import os
import platform as machine
import re
import shutil
import subprocess
import threading
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress

from components.base.errors import CloudletError
from components.base.processes import capture
from components.images.architecture import runs

BUILDAH = "buildah"
BUILD_TIMEOUT_SECONDS = 3600.0
_QUERY_TIMEOUT_SECONDS = 20.0
_LAST_LINES = 12
# Shorter secrets are not masked: they would match ordinary text.
_MIN_MASKED_LENGTH = 4
# The kernel's message for a program that is for another processor.
_FOREIGN = re.compile(r"exec format error", re.IGNORECASE)
# Matches the lines with which buildah and buildx announce a build step.
_STEP = re.compile(r"(\[[a-z0-9/]+\] )?STEP [0-9]+/[0-9]+: |#[0-9]+ \[.*[0-9]+/[0-9]+\] ")

Echo = Callable[[str], None]


def run(
    builder_name: str,
    command: Sequence[str],
    environment: Mapping[str, str],
    *,
    platforms: Sequence[str],
    hidden: Iterable[str],
    echo: Echo,
) -> None:
    """Runs a builder's command and prints its steps, with the secrets in ``hidden`` masked. Raises
    CloudletError on failure or timeout."""
    masked = _mask(hidden)
    last: deque[str] = deque(maxlen=_LAST_LINES)
    foreign = False
    with subprocess.Popen(
        command,
        env=os.environ | {"BUILDKIT_COLORS": "", "NO_COLOR": "1"} | dict(environment),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    ) as process:
        assert process.stdout is not None
        stopped = threading.Event()

        def stop() -> None:
            stopped.set()
            process.kill()

        timer = threading.Timer(BUILD_TIMEOUT_SECONDS, stop)
        timer.start()
        try:
            for line in map(masked, filter(str.strip, process.stdout)):
                last.append(line.rstrip())
                foreign = foreign or _FOREIGN.search(line) is not None
                if _STEP.match(line):
                    echo(line.rstrip())
        finally:
            timer.cancel()
    if process.returncode != 0:
        how = (
            f"was stopped after {BUILD_TIMEOUT_SECONDS / 60:.0f} minutes"
            if stopped.is_set()
            else "failed"
        )
        lines = [f"{builder_name} {how}. Its last lines:", *(f"  {line}" for line in last)]
        if foreign and (advice := emulation_hint(platforms, builder_name)):
            lines.append(advice)
        raise CloudletError("\n".join(lines))


def _mask(hidden: Iterable[str]) -> Callable[[str], str]:
    lines = {line.strip() for text in hidden for line in text.splitlines()}
    long = sorted(
        (line for line in lines if len(line) >= _MIN_MASKED_LENGTH), key=len, reverse=True
    )
    if not long:
        return str
    secret = re.compile("|".join(map(re.escape, long)))
    return lambda line: secret.sub("[secret]", line)


def emulation_hint(platforms: Sequence[str], builder_name: str) -> str:
    """Returns how to install emulators for ``platforms``; empty if all of them are native."""
    foreign = [platform for platform in platforms if not runs(machine.machine(), platform)]
    if not foreign:
        return ""
    if builder_name == BUILDAH and shutil.which("apt-get"):
        how = "sudo apt-get install qemu-user-static"
    else:
        processors = sorted({platform.split("/")[1] for platform in foreign})
        how = f"docker run --privileged --rm tonistiigi/binfmt --install {','.join(processors)}"
    return (
        f"This computer cannot run programs for {', '.join(foreign)}, which a RUN line needs. "
        f"To enable this, run {how}"
    )


def succeeds(command: Sequence[str]) -> bool:
    """Returns whether a command succeeds within a few seconds. Prints nothing."""
    with suppress(OSError, subprocess.TimeoutExpired):
        return capture(command, timeout=_QUERY_TIMEOUT_SECONDS).returncode == 0
    return False
