"""One manager and three workers, without a stack."""

import os

from tests.support.lab import small_swarm
from tests.support.lab.deployments import say_that_ip_vs_is_there
from tests.support.lab.harness import KINDS
from tests.support.lab.shared_lab import shared
from tests.support.lab.volume_data import ROLES

# Only on request, because the first phone with Docker 29 compiles it for twenty minutes.
NEWER = {it: f"{KINDS[it]},docker-29" for it in os.environ.get("CLOUDLET_DOCKER_29", "").split()}


def deploy(lab):
    say_that_ip_vs_is_there(lab)
    small_swarm.configure(lab, ROLES, stacks={})
    lab.up().ok()


lab = shared(deploy, phones=4, kinds=KINDS | NEWER)
