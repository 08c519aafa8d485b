"""One phone without stacks. Its scenarios run one at a time, so they may publish the same ports."""

from tests.support.lab.shared_lab import shared


def deploy(lab):
    lab.configure(stacks={}, secrets=None)
    lab.up().ok()


lab = shared(deploy, phones=1)
