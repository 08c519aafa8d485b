"""Finds out whether a task ran out of memory, and says so.

The managers know only the exit code, and 137 stands for any SIGKILL. The task's phone has the fact
for as long as it keeps the stopped container.
"""

import re

from components.compose.units import format_exact_size
from components.project.program_terms import by_form
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import TaskObject

# Below a limit of about 12 MB, the kernel may kill runc before that starts the program.
_KILLED = re.compile(r"exit \(137\)$|cannot start a stopped process")


def was_killed(phone: Engine, container: str) -> bool:
    """Returns whether Docker reports that the kernel killed a process of the container for lack of
    memory. Returns False if the phone does not answer, or no longer has the container."""
    if not container:
        return False
    try:
        return bool(phone.get(f"/containers/{container}/json")["State"].get("OOMKilled"))
    except PhoneError:
        return False


def limit_of(task: TaskObject) -> int:
    """Returns the task's memory limit in bytes, or 0 if it has none."""
    resources = task["Spec"].get("Resources") or {}
    limits = resources.get("Limits") or {}
    return limits.get("MemoryBytes", 0)


def describe(limit: int) -> str:
    """Returns the error of a task that ran out of memory. ``limit`` is 0 if it had none."""
    if not limit:
        return "out of memory (no limit)"
    return f"out of memory (limit {format_exact_size(limit)})"


def advice(limit: int) -> str:
    """Returns what to do about a task that ran out of memory. ``limit`` is 0 if it had none."""
    if not limit:
        return "its phone's memory was full, so move or limit some of that phone's services"
    or_in_lab = by_form(lab=", or under the stack's limits in the lab's file", program="")
    return f"write more memory under mem_limit or deploy.resources.limits{or_in_lab}"


def with_suspicion(error: str, limit: int) -> str:
    """Adds the memory limit to the error of a task that was killed for no reported reason.

    Some kernels never tell Docker the cause, and it may miss it in a container's first moment:
    https://github.com/containerd/containerd/issues/8180
    """
    if not limit or not _KILLED.search(error):
        return error
    return f"{error}; it was killed, perhaps because it ran {describe(limit)}"
