"""A protected stack ``db`` with three databases, and what its clients and its phones have seen."""

import json
import os
import subprocess
import time
from collections import namedtuple
from contextlib import contextmanager, suppress

from cloudlet.simulator.faults import Faults
from tests.support.lab import database_stack, small_swarm
from tests.support.lab.harness import LAB_TESTS, NAME, PHONES, python_on, wait_for

STACK = LAB_TESTS / "failover" / "standby" / "stack.yml"
DATABASES = ("postgres", "mariadb", "sqlite")
VOLUMES = "/var/lib/docker/volumes"
PROGRAM = "sh /var/lib/cloudlet-failover/failover.sh"
CONTAINERS = "docker ps --format '{{.Names}} {{.Status}}'"
# What the manual promises.
BACK_SECONDS, LOST_SECONDS = 180, 90
FAULTS = Faults(NAME)
CHECKS = {
    "postgres": (
        "sh -c 'pg_amcheck -U postgres --install-missing --heapallindexed postgres && echo ok'"
    ),
    "mariadb": "mariadb -N -e 'check table mysql.numbers extended'",
    "sqlite": (
        "python3 -c \"import sqlite3; print(*sqlite3.connect('/data/rows.db', timeout=30)"
        ".execute('pragma integrity_check').fetchone())\""
    ),
}

Pair = namedtuple("Pair", "epoch home standby spare")
Write = namedtuple("Write", "database phone number acknowledged")


def configure(lab, *, failover=True, size="1g", more=None, **changes):
    own = {"file": str(STACK), "failover": failover, "failoverSize": size}
    small_swarm.configure(lab, stacks={"db": own, **(more or {})}, **changes)


def deploy(lab, **changes):
    database_stack.push_image()
    configure(lab, **changes)
    lab.up().ok()
    await_writes(lab, time.time())
    return lab


def poll(condition, seconds):
    """Seldom, because each question to the phones takes processor time from them."""
    return wait_for(condition, seconds, pause=4)


def read(lab, phone, command):
    """Nothing if the phone is off or frozen."""
    with suppress(AssertionError, subprocess.TimeoutExpired):
        return lab.on(phone, command)
    return ""


def pair(lab, stack="db"):
    """The newest record on the phones that are on."""
    file = f"/var/lib/cloudlet-failover/stacks/{stack}/record"
    found = (read(lab, phone, f"cat {file}").split() for phone in PHONES)
    return max(Pair(int(words[0]), *words[1:]) for words in found if words)


def await_standby(lab, wanted=None, stack="db", seconds=400):
    """Returns the record when its standby would take over."""

    def is_armed():
        now = pair(lab, stack)
        armed = f"ls /var/lib/cloudlet-failover/stacks/{stack}/armed.{now.epoch}"
        latest = f"/run/cloudlet-failover/{stack}/store/pins/latest"
        return now.standby in (wanted or PHONES) and read(lab, now.standby, f"{armed} {latest}")

    assert poll(is_armed, seconds), logs(lab, stack)
    return pair(lab, stack)


def logs(lab, stack="db"):
    command = (
        f"{PROGRAM} on {stack} report; tail /run/cloudlet-failover/{stack}/*.log; {CONTAINERS}"
    )
    return "\n".join(f"== {phone}\n{read(lab, phone, f'{command}; true')}" for phone in PHONES)


def writes(lab, last=10**6):
    """The acknowledged writes that the clients of running phones have recorded."""
    command = f"cd {VOLUMES}/db_acknowledged/_data && " + "; ".join(
        f"tail -n {last} {name} | sed 's/^/{name} /'" for name in DATABASES
    )
    return [
        Write(words[0], phone, int(words[1]), float(words[2]))
        for phone in PHONES
        for words in map(str.split, read(lab, phone, command).splitlines())
        if len(words) == 3
    ]


def await_writes(lab, since, seconds=BACK_SECONDS, *, without=()):
    """Returns the seconds from ``since`` until each database had answered a new request."""

    def firsts(last):
        found = [it for it in writes(lab, last) if it.phone not in without]
        new = [it for it in found if it.number / 1e6 > since]
        return [[it.acknowledged for it in new if it.database == name] for name in DATABASES]

    assert poll(lambda: all(firsts(1)), seconds), logs(lab)
    return max(map(min, firsts(1000))) - since


def await_recovery(lab):
    """After a fault of the network, the old tasks answer until Swarm replaces them. Returns the
    seconds until the databases had answered for the first time."""
    ended, expected = time.time(), ["Running"] * (len(DATABASES) + len(PHONES))
    tasks = "docker stack ps db -f desired-state=running --format {{.CurrentState}} | cut -d' ' -f1"

    def all_run():
        with suppress(AssertionError):
            is_ready = all(" ready " in it for it in small_swarm.members(lab).values())
            return is_ready and small_swarm.ask(lab, tasks).split() == expected

    time.sleep(20)
    assert poll(all_run, BACK_SECONDS), logs(lab)
    await_writes(lab, time.time())
    return await_writes(lab, ended)


def in_task(lab, phone, service, command, stack="db"):
    container = f"$(docker ps -q -f name={stack}_{service} | head -n 1)"
    return lab.on(phone, f"docker exec {container} {command}")


def missing(lab, since):
    """The writes since then that were acknowledged, and that the databases do not have."""
    acknowledged = [it for it in writes(lab) if it.number / 1e6 > since]
    assert {it.database for it in acknowledged} == {*DATABASES}
    stored = json.loads(in_task(lab, running_on(lab), "client", "python3 /writer.py read"))
    numbers = {name: set(stored[name]) for name in DATABASES}
    return [it for it in acknowledged if it.number not in numbers[it.database]]


def running_on(lab):
    (phone,) = [it for it in PHONES if read(lab, it, "docker ps -q -f name=db_postgres")]
    return phone


def assert_consistent(lab):
    home = running_on(lab)
    for name, command in CHECKS.items():
        said = in_task(lab, home, name, command)
        assert said.lower().split()[-1] == "ok", f"{name}: {said}"


def set_aside(lab, phone):
    return [name for name in read(lab, phone, "docker volume ls -q").split() if ".moved-" in name]


def remove_set_aside(lab, phone):
    lab.on(phone, f"docker volume rm {' '.join(set_aside(lab, phone))}")


def await_slow_transfer(lab, pair):
    """Returns when 40 MB that do not compress are on their way, at 2 MB a second."""
    slow = f"ip saddr {FAULTS.lab.phone_named(pair.home).address} tcp dport 22 meta length > 1000"
    rule = f"type filter hook input priority 0; {slow} limit rate over 2 mbytes/second drop;"
    lab.on(pair.standby, f"nft 'table ip slow {{ chain in {{ {rule} }}; }}'")
    lab.on(pair.home, f"head -c 40M /dev/urandom >{VOLUMES}/db_sqlite/_data/ballast")
    partial = (
        "cd /run/cloudlet-failover/db/store; "
        'ls snapshots/*/db_sqlite/_data/ballast | grep -v "$(cat pins/latest)"'
    )
    assert poll(lambda: read(lab, pair.standby, partial), 90), logs(lab)


def leader(lab):
    shown = (
        "{{if .ManagerStatus}}{{if .ManagerStatus.Leader}}{{.Description.Hostname}}{{end}}{{end}}"
    )
    return small_swarm.ask(lab, f"docker node inspect -f '{shown}' $(docker node ls -q)").strip()


@contextmanager
def power_cut(*phones):
    cuts = [subprocess.Popen(python_on(phone, "cut_stores.py")) for phone in phones]
    assert [cut.wait() for cut in cuts] == [0] * len(phones)
    with FAULTS.power(*phones):
        yield


def record(what, **figures):
    shown = {key: round(it, 1) if isinstance(it, float) else it for key, it in figures.items()}
    print(f"\n{time.strftime('%T')} {what}: {shown}, load {os.getloadavg()[1]:.1f}", flush=True)
