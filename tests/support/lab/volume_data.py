"""Services that write into volumes, and what the phones have of their data."""

from __future__ import annotations

import copy
from contextlib import ExitStack, contextmanager
from itertools import groupby

import yaml

from cloudlet.simulator.faults import Faults
from tests.support.lab import small_swarm
from tests.support.lab.harness import NAME, PHONES, wait_for

ROLES = dict.fromkeys(PHONES, "worker") | {"phone-1": "manager"}
VOLUMES = "/var/lib/docker/volumes"
COPIES = "/var/lib/cloudlet/copies/copies.sh"
# As process 1 the shell ignores its stop signal, so it writes until the grace period is over.
WRITE = "while :; do echo $$TASK >>/data/log; sleep 0.5; done"


def writer(volume, **keys):
    """A service that appends its task's id to the file ``log``."""
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", WRITE],
        "environment": {"TASK": "{{.Task.ID}}"},
        "stop_grace_period": "6s",
        "volumes": [f"{volume}:/data"],
        **keys,
    }


def reader(volume):
    """A service that only mounts the volume, and stops at once."""
    return writer(volume, command=["sleep", "1d"], volumes=[f"{volume}:/data:ro"], init=True)


def pinned(phone):
    """Returns the key ``deploy`` of a service that may run only on this phone."""
    return {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}}


def stack_text(services, networks=None):
    """Returns a stack file with these services, and the volumes that they mount."""
    sources = {
        mount.partition(":")[0] for each in services.values() for mount in each.get("volumes", ())
    }
    stack = {
        "services": copy.deepcopy(services),
        "volumes": {name: {} for name in sources if not name.startswith("/")},
        "networks": networks or {},
    }
    return yaml.safe_dump(stack)


def configure(lab, services, roles=ROLES, networks=None, **changes):
    """A lab with the one stack ``app``."""
    file = lab.folder / "app.yml"
    file.write_text(stack_text(services, networks))
    small_swarm.configure(lab, roles, stacks={"app": {"file": str(file)}}, **changes)


def edit_phone(lab, phone, **keys):
    config = yaml.safe_load(lab.config.read_text())
    config["config"]["cloudlet:phones"][phone].update(keys)
    lab.config.write_text(yaml.safe_dump(config, sort_keys=False))


def holders(lab, volume, phones=PHONES):
    """The phones that have the volume."""
    return [one for one in phones if lab.on(one, f"ls -d {VOLUMES}/{volume} || true")]


def writers(lab, phone, volume):
    """Who wrote, in order. An id that comes twice shows two writers at one time."""
    folder = volume if volume.startswith("/") else f"{VOLUMES}/{volume}/_data"
    return [name for name, _ in groupby(lab.on(phone, f"cat {folder}/log || true").split())]


def plant(lab, phone, volume):
    """Creates the volume with a file and a link. Its services then get this phone."""
    lab.on(
        phone,
        f"docker volume create {volume} && cd {VOLUMES}/{volume}/_data && "
        "echo precious >marker && ln -s marker 'a link'",
    )


def assert_whole(lab, phone, volume):
    """Only this phone runs services with the volume, they read what :func:`plant` has put there,
    and no two tasks have written at one time."""
    users = f"docker ps -q -f volume={volume}"
    assert [one for one in lab.value("phones") if lab.on(one, users)] == [phone]
    assert lab.on(phone, f"docker exec $({users} | head -n 1) cat '/data/a link'") == "precious\n"
    log = writers(lab, phone, volume)
    assert len(log) == len({*log})


@contextmanager
def wifi_dropped(lab, *phones):
    """The block begins when the managers have given up the tasks of the workers among them."""
    workers = [phone for phone in phones if lab.value("phones")[phone]["role"] == "worker"]

    def are_down():
        members = small_swarm.members(lab)
        return all(" down " in members[phone] for phone in workers)

    with ExitStack() as faults:
        for phone in phones:
            faults.enter_context(Faults(NAME).wifi(phone))
        assert wait_for(are_down, small_swarm.MISSED_SECONDS, pause=2)
        yield
