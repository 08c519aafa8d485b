"""A small stack for `status` and the daily commands, with a task on each kind of phone."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.lab.harness import ROOT, Lab, wait_for

# One `status` after the other would take a whole core from the phones.
STATUS_PAUSE = 4
_STAY = "trap exit TERM; while :; do sleep 1; done"


def _on(phone: str, script: str, **deploy: object) -> dict[str, object]:
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", f"{script}; {_STAY}"],
        "deploy": {
            "placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]},
            **deploy,
        },
    }


SERVICES = {
    "web": {
        **_on(
            "phone-1",
            "echo open >/tmp/index.html; httpd -p 8000 -h /tmp; echo web is up",
            labels={"cloudlet.page.8000": "Notes"},
        ),
        "ports": ["8000:8000"],
    },
    # Its port is neither published nor open to other tasks.
    "store": {
        **_on("phone-3", "hostname >/data/index.html; httpd -p 127.0.0.1:7000 -h /data; seq 9"),
        "volumes": ["data:/data"],
    },
    "clock": _on("phone-2", "echo clock is up", replicas=2),
    "pad": _on("phone-4", "echo pad is up"),
    "setup": {
        "image": "busybox:1",
        "command": ["true"],
        "deploy": {"restart_policy": {"condition": "on-failure"}},
    },
}


def problems(lab: Lab) -> dict[tuple[str, str], str]:
    """The messages of `status --check` by kind and subject. Its exit code must fit them."""
    done = lab.operations("status", "--check", "--json")
    report = json.loads(done.output)
    assert (done.status, report["well"]) == ((1, False) if report["problems"] else (0, True))
    return {(it["kind"], it["subject"]): it["message"] for it in report["problems"]}


def named(lab: Lab, kind: str, subject: str, words: str = "", seconds: float = 90) -> str:
    """Waits for this problem with these words, because Swarm needs time to act on a change."""
    seen: dict[tuple[str, str], str] = {}

    def is_named() -> bool:
        seen.clear()
        seen.update(problems(lab))
        return (kind, subject) in seen and words in seen[kind, subject]

    assert wait_for(is_named, seconds, pause=STATUS_PAUSE), seen
    print(seen[kind, subject])
    return seen[kind, subject]


def becomes_well(lab: Lab) -> None:
    assert wait_for(lambda: not problems(lab), 150, pause=STATUS_PAUSE), problems(lab)


def end_of_up(lab: Lab) -> str:
    """What `cloudlet up` prints after Pulumi. That command itself would start the lab dev."""
    code = (
        "import pathlib, sys; from cloudlet.operations.lifecycle import after_up; "
        "from cloudlet.operations import recorded; "
        "stack = after_up.PulumiStack(name='dev', config_file=pathlib.Path(sys.argv[1])); "
        "after_up.show(stack, recorded.read(stack))"
    )
    command = [sys.executable, "-c", code, str(lab.config)]
    return subprocess.check_output(command, cwd=ROOT, env=lab.environment, text=True)


@contextmanager
def until_ctrl_c(lab: Lab, *words: str) -> Iterator[Iterator[str]]:
    """The lines of a command, which must end well after the block."""
    with lab.start(lab.command(*words), stdin=subprocess.DEVNULL, ctrl_c=True) as process:
        try:
            yield process.stdout
        finally:
            os.killpg(process.pid, signal.SIGINT)
        assert process.wait(30) == 0
