"""Four phones with Docker 29. The three managers have Alpine's BusyBox, the worker has OpenRC."""

from tests.support.lab import small_swarm
from tests.support.lab.shared_lab import shared

KINDS = {
    phone: "alpine" if role == "manager" else "sudo,firewall,docker-29"
    for phone, role in small_swarm.USUAL.items()
}


def deploy(lab):
    small_swarm.configure(lab, registry={"phone": "phone-1"})
    lab.up().ok()
    small_swarm.mark(lab)


lab = shared(deploy, kinds=KINDS)
