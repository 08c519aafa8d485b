"""The lab of the part shared_lifecycle, and its admins, who have separate states and files."""

import json
import os
import pty
import secrets
import shutil
import signal
import subprocess
import threading
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.support.lab import built_images, deployments, own_name, small_swarm
from tests.support.lab.harness import NAME, ROOT, SECONDS, Lab, Run
from tests.support.lab.phones import docker_inventory, snapshot

# Not dev, whose simulated phones `up` and `down` would start and remove.
STACK = f"{NAME}-admins"
# phone-1 has the registry, and phone-3 the volume, so scenarios may remove or replace phone-2.
PHONES = 3
KEEPER = "phone-3"
MARKER = "/var/lib/docker/volumes/shop_data/_data/marker"
OLD_STATE = "your state does not know that change"
# `agent` ignores SIGTERM, so that a command can be killed while it waits for that task to stop.
SHOP = """
services:
  web:
    image: shop/plain:1
    environment: {PASSWORD: "${POSTGRES_PASSWORD}", VERSION: "1"}
    networks: [default, proxy]
    secrets: [key, token]
    configs: [{source: page, target: /page}]
    deploy: {replicas: 2, update_config: {parallelism: 0, monitor: 1s}}
  keeper:
    image: shop/plain:1
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.labels.storage == true]}}
  agent:
    image: busybox:1
    command: sleep 1d
    stop_grace_period: 3s
    deploy: {mode: global}
  once:
    image: shop/plain:1
    command: [health]
    deploy: {mode: replicated-job, restart_policy: {condition: on-failure}}
networks: {proxy: {name: proxy, attachable: true}}
volumes: {data: }
secrets:
  key: {file: key}
  token: {external: true, x-cloudlet-environment: PORTAINER_ADMIN_PASSWORD}
configs: {page: {file: key, template_driver: golang}}
"""
BLOG = """
services:
  web:
    build: {context: page}
    init: true
    networks: [proxy]
    deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-1]}}
networks: {proxy: {external: true}}
"""


def write_files(lab, shop=SHOP, **changes):
    """Writes the lab's file and its two stacks, as an admin gets them from git."""
    if not (lab.folder / "page").exists():
        shutil.copytree(built_images.HELLO, lab.folder / "page")
        (lab.folder / "key").write_text("first")
    stacks = {}
    for name, text in {"shop": shop, "blog": BLOG}.items():
        (lab.folder / f"{name}.yml").write_text(text)
        stacks[name] = {"file": str(lab.folder / f"{name}.yml")}
    lab.configure(stacks=stacks, registry={"phone": "phone-1"}, **changes)


def new_computer(folder):
    """Returns the same lab on a computer that has its files, and an empty state."""
    made = Lab(folder, PHONES)
    own_name.give(made, STACK)
    write_files(made)
    return made


def copy_state(source, target):
    shutil.rmtree(target.folder / "state")
    shutil.copytree(source.folder / "state", target.folder / "state")


def remove_old_state(output):
    """Removes the copy of the state that `take-over` has left in the checkout."""
    Path(output.partition("Your old state is in ")[2].splitlines()[0]).unlink()


def publish_new_image():
    """Moves the tag of the shop's image to an image that no service runs."""
    deployments.tiny_images().push("shop/plain:1", {"BUILD": secrets.token_hex(4)})


def examine(lab, phone):
    """Returns what `down` must restore. It stops Docker, so the phone must not be in a lab."""
    return docker_inventory(lab, phone) | snapshot(lab, phone)


def record_blank(lab, phone):
    (lab.folder / f"{phone}.json").write_text(json.dumps(examine(lab, phone)))


def recorded_blank(lab, phone):
    return json.loads((lab.folder / f"{phone}.json").read_text())


def at_terminal(lab, *words, answer):
    """Runs a command of cloudlet, and types the answer if it asks."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, f"{answer}\n".encode())
    done = subprocess.run(
        lab.command(*words),
        cwd=ROOT,
        env=lab.environment,
        stdin=terminal,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=SECONDS,
        check=False,
    )
    os.close(keyboard)
    os.close(terminal)
    return Run(status=done.returncode, output=done.stdout, seconds=0)


def interrupt(lab, *words, at, later=0.0, by=signal.SIGKILL):
    """Runs a command of cloudlet, and signals its process group `later` seconds after it has
    printed the text `at`. Returns the command's output."""
    with lab.start(lab.command(*words), stdin=subprocess.DEVNULL, ctrl_c=True) as process:
        with _time_limit(process):
            output = ""
            while at not in output:
                line = process.stdout.readline()
                assert line, output
                output += line
            time.sleep(later)
            assert process.poll() is None, "it ended before it could be interrupted"
            os.killpg(process.pid, by)
            return output + process.stdout.read()


@contextmanager
def _time_limit(process):
    limit = threading.Timer(SECONDS, os.killpg, (process.pid, signal.SIGKILL))
    limit.start()
    try:
        yield
    finally:
        limit.cancel()


def local_processes(lab):
    """Returns the programs that commands for this state have started, and that still run."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if lab.environment["PULUMI_BACKEND_URL"].encode() in (process / "environ").read_bytes():
                found.append((process / "comm").read_text().strip())
    return found


def service_processes(lab, phone):
    """Returns the process ids of cloudlet's services on a phone with OpenRC."""
    return lab.on(phone, "grep -H . /run/openrc/options/cloudlet-*/child_pid")


def listed(lab, kind):
    """Returns the names of the swarm's services, networks, secrets or configs."""
    return {*small_swarm.ask(lab, f"docker {kind} ls --format '{{{{.Name}}}}'").split()}


def environment(lab, service):
    form = "{{json .Spec.TaskTemplate.ContainerSpec.Env}}"
    entries = json.loads(small_swarm.ask(lab, f"docker service inspect -f '{form}' {service}"))
    return dict(entry.split("=", 1) for entry in entries)


def tasks(lab, services="$(docker service ls -q)"):
    """Returns the ids of the tasks that run, and of completed jobs, which must not run again."""
    form = "{{.ID}} {{.DesiredState}}"
    lines = small_swarm.ask(lab, f"docker service ps --format '{form}' {services}").splitlines()
    return {line.split()[0] for line in lines if line.endswith((" Running", " Complete"))}


def assert_empty_plan(lab):
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def assert_matches_its_file(lab):
    """Checks the members, the services, the data, and that the plan is empty."""
    assert small_swarm.members(lab) == {
        name: f"{phone['role']} active ready {small_swarm.node_id(lab, name)}"
        for name, phone in lab.value("phones").items()
    }
    running = small_swarm.running(lab)
    assert len(running["shop_web"]) == 2
    assert (running["shop_keeper"], running["blog_web"]) == ([KEEPER], ["phone-1"])
    assert lab.on(KEEPER, f"cat {MARKER}") == "precious\n"
    assert_empty_plan(lab)
