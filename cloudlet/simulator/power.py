"""Switches single simulated phones on and off."""

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.lifecycle import BOOT_TIMEOUT_SECONDS, Lifecycle
from cloudlet.simulator.topology import SimulatedPhone
from components.base.polling import wait_until


def stop(lifecycle: Lifecycle, name: str) -> None:
    """Shuts the phone down in good order."""
    docker, phone = lifecycle.existing(name)
    lifecycle.log(f"switching {phone.name} off")
    docker.run("stop", phone.container)


def kill(lifecycle: Lifecycle, name: str) -> None:
    """Ends the phone at once, as an empty battery does."""
    docker, phone = lifecycle.existing(name, running=True)
    lifecycle.log(f"cutting the power of {phone.name}")
    docker.run("kill", phone.container)


def start(lifecycle: Lifecycle, name: str) -> None:
    """Switches the phone on if it is off, and waits until it has booted."""
    docker, phone = lifecycle.existing(name)
    containers = docker.of_lab(lifecycle.lab.name)
    if not containers[phone.container].running:
        lifecycle.require_ports(docker, [phone])
        lifecycle.log(f"switching {phone.name} on")
        docker.run("start", phone.container)
    lifecycle.await_boot(docker, phone)


def reboot(lifecycle: Lifecycle, name: str) -> None:
    """Reboots the phone from inside, and waits until it has booted."""
    docker, phone = lifecycle.existing(name, running=True)
    lifecycle.log(f"rebooting {phone.name}")
    before = _started(docker, phone)
    docker.run("exec", phone.container, "reboot")
    if not wait_until(lambda: _started(docker, phone) != before, BOOT_TIMEOUT_SECONDS, every=0.2):
        raise LabError(
            f"{phone.name} did not stop within {BOOT_TIMEOUT_SECONDS} s; see docker logs "
            f"{phone.container}"
        )
    lifecycle.await_boot(docker, phone)


def _started(docker: DockerCli, phone: SimulatedPhone) -> str:
    return docker.run("inspect", "--format={{.State.StartedAt}}", phone.container)
