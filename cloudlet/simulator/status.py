"""Formats the table that `lab status` prints."""

from concurrent.futures import ThreadPoolExecutor

from cloudlet.simulator import machine_images
from cloudlet.simulator.docker import Container, DockerCli
from cloudlet.simulator.topology import SimulatedLab, SimulatedPhone
from cloudlet.terminal import tables

_HEADER = ("PHONE", "KIND", "STATE", "ADDRESS", "SSH", "MEMORY", "IMAGE")
# docker stats shows nothing for a container that renamed its network interface, but its cgroup
# does.
_MEMORY = (
    "cat /sys/fs/cgroup/memory/memory.stat /sys/fs/cgroup/memory.stat 2>/dev/null; "
    "cat /sys/fs/cgroup/memory/memory.usage_in_bytes /sys/fs/cgroup/memory.current 2>/dev/null"
)


def table(docker: DockerCli, lab: SimulatedLab) -> str:
    """Returns a table of the lab's phone and registry containers, including stopped ones."""
    there = docker.of_lab(lab.name)
    phones = [phone for phone in lab.phones(99) if phone.container in there]
    tag = machine_images.phone_tag()

    def row(phone: SimulatedPhone) -> tuple[str, ...]:
        container = there[phone.container]
        return (
            phone.name,
            str(container.kind),
            container.status,
            phone.address,
            f"{lab.loopback}:{phone.ssh_port}",
            _memory(docker, container),
            "current" if container.image == tag else "older",
        )

    with ThreadPoolExecutor(max_workers=8) as pool:
        rows = list(pool.map(row, phones))
    registry = there.get(lab.registry)
    if registry is not None:
        memory = _memory(docker, registry)
        rows.append(("registry", "-", registry.status, lab.registry_address, "-", memory, "-"))
    return "\n".join(tables.table([_HEADER, *rows]))


def _memory(docker: DockerCli, container: Container) -> str:
    if not container.running:
        return "-"
    done = docker.try_run("exec", container.name, "sh", "-c", _MEMORY, timeout=5)
    used = memory_used(done.out)
    return "?" if used is None else f"{used / 2**20:.0f} MiB"


def memory_used(text: str) -> int | None:
    """Returns the bytes of memory that a cgroup uses, without reclaimable cache. `text` has the
    content of its files memory.stat and memory.current (memory.usage_in_bytes in cgroup v1)."""
    lines = text.split("\n")
    usage = next((int(line) for line in lines if line.isdigit()), None)
    if usage is None:
        return None
    for name in ("total_inactive_file", "inactive_file"):
        for line in lines:
            if line.startswith(f"{name} "):
                return max(0, usage - int(line.split()[1]))
    return usage
