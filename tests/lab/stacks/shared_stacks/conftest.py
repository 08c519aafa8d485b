"""A manager and two workers without stacks, with `routing: host`."""

from tests.support.lab import deployments, small_swarm
from tests.support.lab.corpus import PARITY
from tests.support.lab.shared_lab import shared


def deploy(lab):
    PARITY.push_images(deployments.tiny_images(), PARITY.files())
    deployments.say_that_ip_vs_is_there(lab)
    roles = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
    small_swarm.configure(lab, roles, stacks=None)
    lab.up().ok()
    deployments.make_what_is_external(lab)
    # With OpenRC, Docker otherwise refuses the corpus's mounts with `rslave`.
    for phone in lab.phones:
        lab.on(phone, "mount --make-rshared /")


lab = shared(deploy, phones=3)
