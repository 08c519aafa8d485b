"""Small applications in a shared lab, beside their run with the real ``docker compose up``."""

import itertools
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import yaml

from tests.support.lab import compose_runs
from tests.support.lab.shared_lab import change_settings

# Docker's default pools have addresses for 30 networks.
_AT_ONCE = 15
_REMOVE = """
made='-q -f label=com.docker.compose.project=c-{name}'
docker ps -a $made | xargs -r docker rm -fv
docker network ls $made | xargs -r docker network rm
docker volume ls $made | xargs -r docker volume rm
"""


def add(own_stack, apps):
    """Adds each application to the lab's file as the stack OWN-NAME, and forgets all that earlier
    applications have observed."""
    lab = own_stack.lab
    for phone in lab.phones:
        lab.on(phone, "rm -rf /run/seen /apps")
    prepared = compose_runs.prepare(lab, apps)
    stacks = yaml.safe_load(lab.config.read_text())["config"].get("cloudlet:stacks", {})
    added = {f"{own_stack.name}-{name}": stack for name, stack in prepared.items()}
    change_settings(lab, stacks=stacks | added)


@contextmanager
def with_compose(lab, apps, slow=()):
    """Runs the applications with Compose during the block. Yields the future of what they observe.
    No other application waits for those named in ``slow``."""
    with ThreadPoolExecutor(1) as background:
        yield background.submit(_observe, lab, apps, slow)


def _observe(lab, apps, slow):
    def finish(names):
        compose_runs.wait_for_lines(lab, "compose", {name: apps[name] for name in names}, 150)
        for name in names:
            lab.on("phone-1", _REMOVE.format(name=name))

    others = (name for name in apps if name not in slow)
    first = list(slow)
    while batch := list(itertools.islice(others, _AT_ONCE)):
        compose_runs.compose_up(lab, [*first, *batch])
        first = []
        finish(batch)
    finish(slow)
    return compose_runs.seen(lab, "compose")
