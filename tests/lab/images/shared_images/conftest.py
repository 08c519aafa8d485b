"""A manager and two workers without stacks. The worker with a firewall has the lab's registry."""

from tests.support.lab import built_images, small_swarm
from tests.support.lab.built_page import HOLDER
from tests.support.lab.shared_lab import shared


def deploy(lab):
    built_images.ensure_builder()
    roles = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
    small_swarm.configure(lab, roles, stacks=None, registry={"phone": HOLDER})
    lab.up().ok()


lab = shared(deploy, phones=3)
