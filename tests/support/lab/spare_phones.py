"""Blank phones beside a shared lab of three, for scenarios that need a swarm of their own."""

import subprocess

from tests.support.lab.harness import NAME, LabNames

FIRST, SECOND = "phone-4", "phone-5"


def start(lab, count):
    """Starts the first spare phone, or both. The second one has a firewall."""
    kinds = [f"--kind={SECOND}=sudo,firewall"] if count == 2 else []
    lab.lab("up", str(len(lab.phones) + count), *kinds, f"--images-for={lab.config}").ok()


def remove():
    phones = [LabNames(name=NAME).phone_named(name) for name in (FIRST, SECOND)]
    for command in (
        ["rm", "--force", "--volumes", *(phone.container for phone in phones)],
        ["volume", "rm", "--force", *(phone.volume for phone in phones)],
    ):
        # Older Dockers fail for a phone that was not started.
        subprocess.run(["docker", *command], capture_output=True, check=False)
