"""One manager and three workers, without a stack. Two of the workers have Docker 29."""

from tests.lab.support import small_swarm
from tests.lab.support.deployments import say_that_ip_vs_is_there
from tests.lab.support.harness import KINDS
from tests.lab.support.shared_lab import shared
from tests.lab.support.volume_data import ROLES

NEWER = {phone: f"{KINDS[phone]},docker-29" for phone in ("phone-2", "phone-3")}


def deploy(lab):
    say_that_ip_vs_is_there(lab)
    small_swarm.configure(lab, ROLES, stacks={})
    lab.up().ok()


lab = shared(deploy, phones=4, kinds=KINDS | NEWER)
