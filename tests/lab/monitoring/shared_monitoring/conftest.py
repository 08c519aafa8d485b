"""Four phones with the stack `web`, which has a task on each, a registry and scheduled copies."""

import pytest

from tests.support.lab import monitoring, self_repair, watched_lab
from tests.support.lab.advice import follow
from tests.support.lab.shared_lab import shared


def deploy(lab):
    self_repair.configure(lab, registry={"phone": "phone-4"}, backup={"every": "1m"})
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
    # This problem exists only before the first `up`.
    follow(lab, "not-up", "")


lab = shared(deploy, phones=4)


@pytest.fixture(scope="class")
def owner(lab):
    with monitoring.webhook() as made:
        yield made


@pytest.fixture(scope="class")
def watched(lab, own_stack, owner):
    with watched_lab.watching(lab, own_stack.name, owner):
        yield lab
