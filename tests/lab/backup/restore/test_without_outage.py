"""A backup stops neither Docker nor a task, and still has the swarm's newest change."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.copies import HOLDER, SERVICE, note, write, write_stack
from tests.lab.support.harness import Lab

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

THREE = ("phone-1", "phone-2", HOLDER)
CHANGES = """for number in $(seq 1000); do
  [ ! -e /run/enough ] || break
  echo "$number" | docker config create "change-$number" - >/dev/null
  sleep 0.1
done"""


@pytest.fixture
def own(lab, tmp_path):
    """The lab's phones, blank, with a state of its own."""
    for phone in THREE:
        if lab.on(phone, "ls /var/lib/cloudlet/name 2>/dev/null || true"):
            lab.lab("replace", phone).ok()
    return Lab(tmp_path, 3)


def running(lab, phones):
    """Docker's process, and each task with its process, by phone."""
    task = '{{index .Config.Labels "com.docker.swarm.task.id"}} {{.State.Pid}} {{.State.Status}}'
    ask = f"pidof dockerd && docker ps -q | sort | xargs -r docker inspect --format '{task}'"
    return {phone: lab.on(phone, ask).splitlines() for phone in phones}


def configs(lab):
    return set(lab.on(HOLDER, "docker config ls --format '{{.Name}}'").split())


@contextmanager
def changing(lab):
    """Meanwhile the swarm writes to its log several times a second."""
    with ThreadPoolExecutor() as pool:
        changes = pool.submit(lab.on, HOLDER, CHANGES)
        try:
            yield
            assert not changes.done(), changes.result()
        finally:
            lab.on(HOLDER, "touch /run/enough")


@pytest.mark.parametrize(
    ("managers", "is_busy"),
    [(THREE, False), ((HOLDER,), True)],
    ids=["three managers", "one busy manager"],
)
def test_all_runs_on_during_a_backup_that_comes_back_on_blank_phones(own, managers, is_busy):
    file = str(own.folder / "backup")
    everywhere = {**SERVICE, "volumes": [], "deploy": {"mode": "global"}}
    stacks = write_stack(own, {"pad": SERVICE, "everywhere": everywhere})
    small_swarm.configure(own, dict.fromkeys(managers, "manager"), stacks=stacks)
    own.up().ok()
    write(own, "saved")
    swarm, before = own.outputs()["swarmId"], running(own, managers)
    assert len(before[HOLDER]) == 3
    own.on(HOLDER, "echo last | docker config create newest -")
    with changing(own) if is_busy else nullcontext():
        own.operations("backup", "--file", file).ok()
    assert running(own, managers) == before

    for phone in managers:
        own.lab("replace", phone).ok()
    shutil.rmtree(own.folder / "state" / ".pulumi")
    own.operations("restore", file, "--yes").ok()
    own.up().ok()
    assert own.outputs()["swarmId"] == swarm
    assert note(own) == "saved 70:71"
    assert {phone: len(lines) for phone, lines in running(own, managers).items()} == {
        phone: len(lines) for phone, lines in before.items()
    }
    restored = configs(own)
    assert "newest" in restored
    changes = {name for name in restored if name.startswith("change-")}
    assert bool(changes) is is_busy
    assert changes == {f"change-{number + 1}" for number in range(len(changes))}
