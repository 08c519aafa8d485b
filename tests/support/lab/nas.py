"""A real sshd in the lab's network, as the destination of scheduled backups."""

import subprocess
from contextlib import contextmanager

from cloudlet.simulator import machine_images
from cloudlet.simulator.topology import LABEL
from tests.support.lab.harness import NAME, LabNames

NAMES = LabNames(name=NAME)
SERVER = NAMES.subnet.replace(".0/24", ".202")
SFTP = f"sftp://cloudlet@{SERVER}/copies"
_CONTAINER = f"cloudlet-{NAME}-server"


def on_server(command, given=""):
    words = ["docker", "exec", "-i", _CONTAINER, "sh", "-ec", command]
    done = subprocess.run(words, input=given, stdout=subprocess.PIPE, text=True, check=True)
    return done.stdout


def authorize(keys):
    on_server("cat >~cloudlet/.ssh/authorized_keys", keys)


@contextmanager
def running(command=("sleep", "1d"), options=()):
    """The phones' image has OpenSSH and a user. With its label, the server goes with the lab."""
    run = ["docker", "run", "--detach", "--init", f"--name={_CONTAINER}", f"--label={LABEL}={NAME}"]
    run += [f"--network={NAMES.network}", f"--ip={SERVER}", *options]
    subprocess.run([*run, machine_images.phone_tag(), *command], check=True)
    try:
        on_server("mkdir -p /run/sshd ~cloudlet/.ssh; ssh-keygen -A; /usr/sbin/sshd")
        yield
    finally:
        subprocess.run(["docker", "rm", "--force", "--volumes", _CONTAINER], check=True)


@contextmanager
def switched_off():
    on_server("kill $(cat /run/sshd.pid)")
    try:
        yield
    finally:
        on_server("/usr/sbin/sshd")
