"""A lab with light services on every phone, its power, and whether the services answer."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterable, Sequence

import yaml

from cloudlet.simulator.faults import Faults
from tests.support.lab.harness import NAME, PHONES, Lab, python_on

FAULTS = Faults(NAME)
PROMISED_SECONDS = 120
# Swarm may still replace a task that has just answered.
CALM_SECONDS = 15
_WEB = {"image": "busybox:1", "command": "httpd -f -h /etc", "stop_signal": "SIGKILL"}
_SERVICES = {
    **{
        f"on-{phone}": _WEB
        | {"deploy": {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}}}
        for phone in PHONES
    },
    "everywhere": _WEB | {"deploy": {"mode": "global"}},
    "anywhere": _WEB | {"deploy": {"replicas": 2}},
    "postgres": {
        "image": "postgres:14-alpine",
        "environment": {"POSTGRES_PASSWORD": "only-for-this-test"},
        "volumes": ["data:/var/lib/postgresql/data"],
    },
}
_ASKED = (
    *(f"on-{phone}:80:1" for phone in PHONES),
    f"everywhere:80:{len(PHONES)}",
    "anywhere:80:2",
    "postgres:5432:1",
)
_EVIDENCE = """
curl -s -m 5 http://127.0.0.1:7945/clusterpeers
timeout 10 docker stack ps --no-trunc -f desired-state=running power 2>&1
{ cat /var/log/docker.log || journalctl -o cat -u docker; } | grep -v diagnostic | tail -n 60
"""


def deploy(lab: Lab) -> None:
    file = lab.folder / "power.yml"
    file.write_text(yaml.safe_dump({"services": _SERVICES, "volumes": {"data": None}}))
    lab.configure(stacks={"power": {"file": str(file)}}, secrets=None, cleanup=["volumes"])
    lab.up().ok()


def cut_power(phones: Iterable[str] = PHONES) -> None:
    FAULTS.switch("kill", *phones)


def switch_on(*phones: str) -> None:
    """Unlike `lab start`, this does not wait until the phones have booted."""
    FAULTS.switch("start", *phones)


def first_fault(phones: Iterable[str] = PHONES, asked: Sequence[str] = _ASKED) -> str:
    """Empty if a task on each phone finds every task by name, and gets its answer."""
    for phone in phones:
        command = python_on(phone, "ask_services.py", "power_everywhere", *asked)
        done = subprocess.run(command, input="", capture_output=True, text=True, check=False)
        if done.returncode or done.stdout.strip():
            return f"{phone}: {done.stdout.strip()}{done.stderr}"
    return ""


def seconds_until_all_answer(lab: Lab, limit: float = PROMISED_SECONDS) -> float:
    """From now until the end of the first round of questions after which none failed."""
    start = time.monotonic()
    good_since = None
    while good_since is None or time.monotonic() - good_since < CALM_SECONDS:
        time.sleep(2)
        fault = first_fault()
        good_since = None if fault else good_since or time.monotonic()
        if (good_since or time.monotonic()) - start > limit:
            evidence = "".join(f"\n{phone}:\n{lab.on(phone, _EVIDENCE)}" for phone in PHONES)
            raise AssertionError(f"not back after {limit} s: {fault}{evidence}")
    return good_since - start


def sql(lab: Lab, statement: str) -> str:
    """What the one PostgreSQL answers, on whichever phone it runs."""
    ((phone, task),) = [
        (phone, task)
        for phone in PHONES
        for task in lab.on(phone, "docker ps -q -f name=power_postgres").split()
    ]
    return lab.on(phone, f"docker exec {task} psql -U postgres -Atc '{statement}'").strip()
