"""A protected stack ``app`` whose service only keeps marker files, in a lab with short timers."""

import os
import uuid
from contextlib import ExitStack, contextmanager

import yaml

from tests.support.lab import protected_stack, small_swarm
from tests.support.lab.harness import LOOPBACK, own_configuration, wait_for
from tests.support.lab.protected_stack import FAULTS, read

# The phones count their timers in ticks. A lab's default is 10 s.
TICK = int(os.environ.get("CLOUDLET_FAILOVER_TICK", "3"))
PERIOD = 6 * TICK
VOLUME = "app_data"
PROGRAM = "/var/lib/cloudlet-failover/failover.sh"
WORKER = "phone-4"
# For what the phones do by themselves, on a busy computer.
TIMEOUT_SECONDS = 50 * TICK


def service(*constraints, volumes=("data",), **keys):
    return {
        "image": "busybox:1",
        "command": ["sleep", "1d"],
        "init": True,
        "volumes": [f"{name}:/{name}" for name in volumes],
        "deploy": {"placement": {"constraints": [*constraints]}},
        **keys,
    }


def write_stack(lab, stack, db):
    """Writes a compose file with the one service ``db``, and returns the stack's settings."""
    volumes = {mount.partition(":")[0]: {} for mount in db["volumes"]}
    file = lab.folder / f"{stack}.yml"
    file.write_text(yaml.safe_dump({"services": {"db": db}, "volumes": volumes}))
    return {"file": str(file)}


def configure(lab, db=None, more=None, **settings):
    """Three managers, and the fourth phone as a worker. ``settings`` are those of ``app``."""
    lab.environment["CLOUDLET_FAILOVER_TICK"] = str(TICK)
    app = write_stack(lab, "app", db or service()) | {"failover": True, "failoverSize": "200m"}
    roles = {phone: small_swarm.USUAL[phone] for phone in lab.phones}
    small_swarm.configure(lab, roles, stacks={"app": app | settings, **(more or {})})


@contextmanager
def editing(lab, key):
    """A key of the lab's file, which is written back."""
    config = yaml.safe_load(lab.config.read_text())
    yield config["config"][f"cloudlet:{key}"]
    lab.config.write_text(yaml.safe_dump(config, sort_keys=False))


def is_whole(lab):
    has_program = all(read(lab, phone, f"ls {PROGRAM}") for phone in lab.phones)
    if not (has_program and (now := armed(lab)) and serving(lab) == [now.home]):
        return False
    members = small_swarm.members(lab)
    return all(" active ready " in members.get(phone, "") for phone in lab.phones)


def logs(lab, stack="app"):
    return protected_stack.logs(lab, stack)


def until(lab, condition, seconds=TIMEOUT_SECONDS, stack="app"):
    assert wait_for(condition, seconds, pause=1), logs(lab, stack)


def record(lab, stack="app"):
    return protected_stack.pair(lab, stack)


def machine(lab, name):
    """The simulated phone that has this name in the lab's file."""
    address = lab.value("phones").get(name, {}).get("address")
    known = own_configuration(len(lab.phones))["cloudlet:phones"]
    return next((phone for phone, it in known.items() if it["address"] == address), name)


def armed(lab, stack="app"):
    """The record, if its standby would take over."""
    try:
        now = record(lab, stack)
    except ValueError:
        return None
    files = (
        f"/var/lib/cloudlet-failover/stacks/{stack}/armed.{now.epoch} {store(stack)}/pins/latest"
    )
    return now if read(lab, machine(lab, now.standby), f"ls {files}") else None


def await_standby(lab, stack="app"):
    until(lab, lambda: armed(lab, stack), stack=stack)
    return record(lab, stack)


def containers(lab, stack="app"):
    """By phone, the running containers of the stack."""
    found = {it: read(lab, it, f"docker ps -q -f name={stack}_db").split() for it in lab.phones}
    return {phone: ids for phone, ids in found.items() if ids}


def serving(lab, stack="app"):
    return [*containers(lab, stack)]


def in_service(lab, command, stack="app"):
    until(lab, lambda: serving(lab, stack), stack=stack)
    (phone,) = serving(lab, stack)
    return protected_stack.in_task(lab, phone, "db", f"sh -c '{command}'", stack)


def write(lab, what, stack="app"):
    """The service writes a new marker. Returns its name."""
    marker = f"{what}-{uuid.uuid4().hex[:6]}"
    in_service(lab, f"echo precious >/data/{marker} && sync /data/{marker} /data", stack)
    return marker


def markers(lab, stack="app"):
    """Those that the service can read."""
    return set(in_service(lab, "cd /data && grep -ls precious *; :", stack).split())


def store(stack="app"):
    return f"/run/cloudlet-failover/{stack}/store"


def in_snapshot(stack="app", volume="data"):
    """A shell word for the volume's folder in the newest snapshot that a phone has received."""
    return f"{store(stack)}/snapshots/$(cat {store(stack)}/pins/latest)/{stack}_{volume}/_data"


def snapshot(lab, phone, stack="app"):
    """The markers in the newest snapshot that the phone has got."""
    return set(read(lab, phone, f"ls {in_snapshot(stack)}").split())


def write_to_both(lab, what, stack="app"):
    """Returns when the standby has the new marker, too."""
    marker = write(lab, what, stack)

    def has_arrived():
        return marker in snapshot(lab, machine(lab, record(lab, stack).standby), stack)

    until(lab, has_arrived, stack=stack)
    return marker


def refused(run):
    """What a command printed that must fail, with its lines joined."""
    assert run.status != 0, run.output
    assert "Traceback" not in run.output, run.output
    return " ".join(run.output.split())


@contextmanager
def switched_off(lab, phone):
    """Afterwards the phone has booted."""
    with protected_stack.power_cut(phone):
        yield
    lab.lab("start", phone).ok()


def await_manager(lab):
    until(lab, lambda: any(read(lab, it, "timeout 5 docker node ls -q") for it in lab.phones))


@contextmanager
def home_dies_without_a_standby(lab, old):
    """The standby is off the wifi until the home has gone on alone, and has died. No third phone
    may be ready to become the standby."""
    with ExitStack() as later:
        with FAULTS.wifi(old.standby):
            until(lab, lambda: record(lab).standby == "-")
            later.enter_context(protected_stack.power_cut(old.home))
        await_manager(lab)
        yield


def replace(lab, phone):
    """As docs/guides/phones.md says, but for the `up`."""
    lab.lab("replace", phone).ok()
    cable = f"{LOOPBACK}:{lab.value('phones')[phone]['ssh']['port']}"
    lab.operations("adopt", phone, "--cable", cable, "--yes").ok()


def switch_service(lab, phone, verb, name):
    """``verb`` is start or stop."""
    systemd, openrc = f"systemctl {verb} {name}", f"rc-service --nodeps {name} {verb}"
    lab.on(phone, f"if [ -d /run/systemd/system ]; then {systemd}; else {openrc}; fi")


def problems(lab):
    """The messages of `status --check`, without its tables, which name every phone."""
    done = lab.operations("status", "--check")
    assert "Traceback" not in done.output, done.output
    found = [line for line in done.output.splitlines() if line.startswith("- ")]
    return "\n".join(found) if done.status else ""
