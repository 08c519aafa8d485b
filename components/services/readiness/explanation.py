"""Builds the error message for a service that does not run. Does no I/O."""

import re
from collections.abc import Iterator, Sequence

from components.compose.keys.devices import TUN
from components.project.hints import hint
from components.project.program_terms import by_form
from components.project.run_log import without_stack_secrets
from components.services.specs.disk_marks import MARK

from .convergence import Progress

# The error of a task that cannot get its network, because a restart of Docker left a link behind.
_LEFT_OVER = "vxlan interface: file exists"
_NO_PROCESS = re.compile("fork.*Resource temporarily unavailable", re.IGNORECASE)


def explain(name: str, progress: Progress, log: Sequence[str], check: Sequence[str] = ()) -> str:
    """Returns why the service does not run, from Swarm's messages, task errors and the log.

    ``check`` has the last lines that the service's health check printed.
    """
    parts = [f"{name}: {_describe_counts(progress)}"]
    if progress.stop_message:
        parts.append(progress.stop_message)
    # The successor of a failed task is "preparing" for a moment, even if its phone has the image.
    if progress.preparing and not progress.failed and not progress.stop_message:
        verb = "is" if progress.preparing == 1 else "are"
        parts.append(f"{progress.preparing} {verb} still pulling the image")
    if progress.unallocated:
        parts.append(f"Swarm has not allocated {progress.unallocated}")
    if progress.starting:
        parts.append(f"{progress.starting} started, but the health check has not passed")
    if progress.waiting:
        parts.append(progress.waiting)
    if progress.failed:
        error = without_stack_secrets(list(progress.failed.values())[-1])
        parts.append(f"its last task failed: {error}")
        parts += _advice(parts[-1])
    if any(_NO_PROCESS.search(line) for line in (*progress.failed.values(), *log)):
        parts.append(f"it may start no more processes; write more pids {_under_limits()}")
    if progress.given_up:
        parts.append(
            "Swarm does not start the task again, because deploy.restart_policy forbids it"
        )
    return "; ".join(parts) + quote_output(check, log)


def quote_output(check: Sequence[str], log: Sequence[str] = ()) -> str:
    """Returns a health check's output and a task's log, as lines to append to a message."""
    text = ""
    for what, lines in (
        ("what its health check printed", check),
        ("the last lines of the log", log),
    ):
        if lines:
            text += f"\n{what}:\n" + "\n".join(f"  {without_stack_secrets(line)}" for line in lines)
    return text


def _advice(error: str) -> Iterator[str]:
    if _LEFT_OVER in error:
        yield (
            "a restart of Docker left a network interface on the phone; "
            f"`{hint('refresh up')}` "
            "removes it"
        )
    elif f"does not exist: {TUN}" in error:
        yield (
            "its phone has no tunnel device; run `modprobe tun` there and write tun into "
            "/etc/modules, or use the VPN's userspace mode"
        )
    elif f"/{MARK}" in error:
        yield (
            "its disk is not mounted on the phone; mount it, and Swarm starts the service. If "
            f"the disk is there, make the folder {MARK} at its top"
        )
    elif "Range of CPUs" in error:
        yield f"write fewer cpus {_under_limits()}"
    elif "but it is not a shared" in error:
        yield (
            "phones with OpenRC do not share their mounts, so remove the propagation, such as "
            "`rslave`, from the service's volumes"
        )


def _describe_counts(progress: Progress) -> str:
    if progress.job:
        return f"{progress.ended} of {progress.desired} tasks have completed"
    if progress.phones is None:
        words = f"{progress.running} of {progress.desired} tasks run"
        return f"{words} {progress.version}" if progress.version else words
    return f"{progress.running} of {progress.phones} phones run {progress.version or 'it'}"


def _under_limits() -> str:
    return by_form(
        lab="under the stack's limits in the lab's file, or under deploy.resources.limits",
        program="under deploy.resources.limits",
    )
