"""A lab with each kind of Swarm object, and runs during which its leader stalls."""

import json
import os
import re
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext

from tests.support.lab import members_lab, small_swarm
from tests.support.lab.harness import PHONES, Lab, Run
from tests.support.lab.power import FAULTS

FROZEN_SECONDS = 30
STACK = """
x-small: &small {image: "busybox:1", command: httpd -f -p 8000 -h /etc, init: true}
services:
  db:
    <<: *small
    volumes: ["data:/data"]
    secrets: [key]
    deploy: {placement: {constraints: ["node.labels.storage == true"]}}
  web:
    <<: *small
    configs: [page]
    depends_on: [db]
    deploy: {replicas: 2}
  everywhere: {<<: *small, ports: ["8000:8000"], deploy: {mode: global}}
volumes: {data: {}}
secrets: {key: {file: text}}
configs: {page: {file: text}}
"""
OBJECTS = {
    "network": ["app_default"],
    "secret": ["app_key"],
    "config": ["app_page"],
    "service": ["app_db", "app_everywhere", "app_web"],
}
# Before the leader adds a manager to Raft, it connects to that manager. This holds the connection
# until the leader's replies are held, and ends when Raft has the new member. Only data is dropped,
# because the kernel of a frozen phone still accepts connections.
HOLD_RAFT_REPLY = """
set -e
hook='type filter hook output priority 0'
nft "table ip held { chain out { $hook; oifname != lo tcp dport 2377 counter drop; }; }"
until nft list table ip held | grep -q 'packets [1-9]'; do sleep 0.1; done
nft 'flush chain ip held out; add rule ip held out tcp sport 2377 tcp flags & psh == psh drop'
until [ "$(docker info -f '{{.Swarm.Managers}}')" -gt 1 ]; do sleep 0.1; done
"""


def blank_lab(folder, roles=small_swarm.USUAL):
    lab = Lab(folder, len(roles))
    (folder / "text").write_text("hello")
    (folder / "app.yml").write_text(STACK)
    small_swarm.configure(lab, roles, stacks={"app": {"file": str(folder / "app.yml")}})
    lab.lab_up("--blank")
    return lab


@contextmanager
def unanswered_raft_join(lab, leader):
    """Begins when the leader has added a manager to Raft, before that manager gets the reply."""
    try:
        lab.on(leader, HOLD_RAFT_REPLY)
        yield
    finally:
        lab.on(leader, "nft delete table ip held")


def run_with_frozen_leader(lab, command, step, delay=0.0, during=None):
    """Runs `pulumi COMMAND`. ``delay`` seconds after the first line that matches ``step``, the
    leader freezes, inside the context ``during(lab, leader)``. Returns when the run has ended and
    the phone answers again."""

    def freeze(phone):
        time.sleep(delay)
        with during(lab, phone) if during else nullcontext(), FAULTS.frozen(phone):
            time.sleep(FROZEN_SECONDS)

    # Asked in advance, because some steps take less time than the question.
    leader = PHONES[0] if is_blank(lab) else members_lab.leader(lab)
    started, lines, frozen = time.monotonic(), [], None
    process = lab.start(lab.pulumi_command(command, "--yes", "--skip-preview"))
    limit = threading.Timer(lab.seconds, os.killpg, (process.pid, signal.SIGKILL))
    limit.start()
    with process, ThreadPoolExecutor() as pool:
        for line in process.stdout:
            lines.append(f"{time.monotonic() - started:5.1f} {line}")
            if frozen is None and re.search(step, line):
                frozen = pool.submit(freeze, leader)
                lines.append(f"      {leader} freezes in {delay:.1f} s\n")
            elif frozen is None and re.search(r"Membership \S+ created", line):
                leader = members_lab.leader(lab)
        seconds = time.monotonic() - started
        limit.cancel()
    output = "".join(lines)
    print(output)
    assert frozen is not None, f"no line has {step}"
    frozen.result()
    return Run(status=process.returncode, output=output, seconds=seconds)


def is_blank(lab):
    return not any((lab.folder / "state").rglob(f"{lab.stack}.json"))


def objects(lab):
    """Returns the names of the stack's objects by kind, without the hashes of their content."""
    found = {}
    for kind in OBJECTS:
        names = small_swarm.ask(lab, f"docker {kind} ls --format {{{{.Name}}}}").split()
        found[kind] = sorted(name.partition("-")[0] for name in names if name.startswith("app_"))
    return found


def assert_each_object_once(lab):
    """Each phone is one node, and the stack's objects are the ones that the state has."""
    members_lab.leader(lab)
    places = small_swarm.members(lab)
    assert {phone: (it.split()[0], it.split()[-1]) for phone, it in places.items()} == {
        phone: (settings["role"], small_swarm.node_id(lab, phone))
        for phone, settings in lab.value("phones").items()
    }
    assert objects(lab) == OBJECTS
    for resource in json.loads(lab.export())["deployment"]["resources"]:
        if resource["type"].startswith("docker:"):
            kind = resource["type"].rpartition(":")[2].lower().replace("serviceconfig", "config")
            shown = f"docker {kind} inspect -f {{{{.ID}}}} {resource['inputs']['name']}"
            assert small_swarm.ask(lab, shown).strip() == resource["id"]
