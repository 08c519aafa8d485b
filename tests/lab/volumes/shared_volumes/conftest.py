"""One manager and three workers, without a stack."""

from tests.support.lab import small_swarm
from tests.support.lab.deployments import say_that_ip_vs_is_there
from tests.support.lab.shared_lab import shared
from tests.support.lab.volume_data import ROLES


def deploy(lab):
    say_that_ip_vs_is_there(lab)
    small_swarm.configure(lab, ROLES, stacks={})
    lab.up().ok()


lab = shared(deploy, phones=4)
