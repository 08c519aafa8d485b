"""A stack ``notes`` whose versions migrate their data, and refuse data of a later version."""

import json
import os
import secrets
import signal
import threading
import time
from contextlib import contextmanager, suppress
from itertools import pairwise
from pathlib import Path

from cloudlet.simulator.topology import SimulatedLab
from load_test.owner.releases import publish
from tests.support.lab.harness import NAME, http, wait_for

PORT = 8888
ROWS = ["1:ada", "1:bob"]
# So a version that dies has died three times within some seconds.
QUICK = {"restart_policy": {"delay": "1s"}}
# In a folder of the phone's system, which no update backs up or takes back.
REFUSED = "/var/log/refused"
VOLUMES = "/var/lib/docker/volumes"
# Each version migrates two volumes. One that finds later data writes its name into REFUSED,
# and into the data.
PROGRAM = r"""
for folder in /data /files; do
    if [ "$(cat $folder/schema 2>/dev/null || echo 0)" -gt "$SCHEMA" ]; then
        echo "$VERSION" >>/data/refused
        echo "$VERSION" >>/seen/refused
        echo "error: $folder is from a later version"
        exit 1
    fi
done
if [ "$(cat /data/schema 2>/dev/null)" != "$SCHEMA" ]; then
    echo "$SCHEMA" >/data/schema
    touch /data/rows
    sed -i "s/^[0-9]*:/$SCHEMA:/" /data/rows
    sleep "${MIGRATES_FOR:-0}"
fi
if [ -n "$FILLS_DISK" ]; then
    fallocate -l "$(($(df -Pk /data | awk 'NR == 2 { print $4 }') * 1024))" /data/index
    head -c 1000000000 /dev/zero >/data/rest
fi
if [ -n "$DIES_AT_ONCE" ]; then
    echo "fatal: the migration is incomplete"
    exit 1
fi
echo "$SCHEMA" >/files/schema
mkdir -p /tmp/www/cgi-bin
echo "v$VERSION" >/tmp/www/index.html
printf '%s\n' '#!/bin/sh' '[ -z "$QUERY_STRING" ] || echo "$SCHEMA:$QUERY_STRING" >>/data/rows' \
    'sync /data/rows /data' 'echo' 'cat /data/rows' >/tmp/www/cgi-bin/rows
chmod +x /tmp/www/cgi-bin/rows
httpd -f -p 8080 -h /tmp/www &
trap 'exit 0' TERM
sleep "${DIES_AFTER:-1000000}" &
wait $!
echo "fatal: the migrated index is corrupt"
exit 1
"""
COMPOSE = {
    "services": {
        "web": {
            "ports": [f"{PORT}:8080"],
            "volumes": ["data:/data", "files:/files", "/var/log:/seen"],
        },
    },
    "volumes": {"data": {}, "files": {}},
}


def new_repository():
    """The registry outlives a lab, so each test needs a repository of its own."""
    return f"tests/notes-{secrets.token_hex(3)}"


def release(repository, tag, schema, **behaviour):
    """Puts a version into the lab's registry."""
    settings = {"VERSION": tag, "SCHEMA": schema} | {k.upper(): v for k, v in behaviour.items()}
    command = ["sh", "-c", PROGRAM]
    publish(SimulatedLab(name=NAME), "library/busybox:1", f"{repository}:{tag}", settings, command)


def write_stack(lab, image, name="notes", more=None, **service):
    """Returns the stack's entry for the lab's file."""
    file = lab.folder / f"{name}.yml"
    web = COMPOSE["services"]["web"] | {"image": image, **service}
    file.write_text(json.dumps(COMPOSE | {"services": {"web": web, **(more or {})}}))
    return {"file": str(file)}


def lock_file(lab):
    return lab.folder / "dev.lock.yml"


def stage(lab, stack="notes"):
    """That of the update that has not ended; None if there is none."""
    listed = f"docker config ls -q -f label=cloudlet.update={stack}"
    shown = '{{index .Spec.Labels "cloudlet.update.progress"}}'
    progress = lab.on("phone-1", f"{listed} | xargs -r docker config inspect -f '{shown}'").strip()
    return json.loads(progress)["stage"] if progress else None


def version():
    """The version that answers; None if none does."""
    try:
        return http(PORT, "/")[1].strip().removeprefix("v")
    except OSError:
        return None


def rows(new=""):
    """All rows, after it has added the ``new`` one."""
    return str(http(PORT, f"/cgi-bin/rows?{new}")[1]).split()


@contextmanager
def downtime():
    """Yields a function that returns the longest time without an answer during the block."""
    answers, stop = [time.monotonic()], threading.Event()

    def poll():
        while not stop.wait(0.2):
            if version():
                answers.append(time.monotonic())

    poller = threading.Thread(target=poll)
    poller.start()
    try:
        yield lambda: max(later - earlier for earlier, later in pairwise(answers))
    finally:
        stop.set()
        poller.join()


def await_version(wanted, seconds=60):
    assert wait_for(lambda: version() == wanted, seconds), version()


def set_aside(lab, phone):
    return sorted(it for it in lab.on(phone, "docker volume ls -q").split() if ".moved-" in it)


def rows_in(lab, phone, volume):
    return lab.on(phone, f"cat {VOLUMES}/{volume}/_data/rows").split()


def refusals(lab):
    """The versions that have started on data of a later one."""
    return [it for phone in lab.phones for it in lab.on(phone, f"cat {REFUSED} || true").split()]


def write_rows():
    await_version("1.0")
    rows("ada")
    assert rows("bob") == ROWS


def update(lab, *words):
    done = lab.operations("update", *words)
    print(f"$ update {' '.join(words)}: {done.status}, {done.seconds:.0f} s\n{done.output}")
    assert "Traceback" not in done.output
    return done


def assert_old_version_with_every_row(lab):
    assert stage(lab) is None
    assert (version(), rows()) == ("1.0", ROWS)
    # The old version refuses later data in either volume.
    assert not refusals(lab)


def update_until(lab, text, stack="notes", *options, delay=0.2):
    """Works like :func:`run_until` for `update`."""
    return run_until(lab, lab.command("update", stack, "--yes", *options), text, delay)


def up_until(lab, text, delay=0.2):
    """Works like :func:`run_until` for a plain `pulumi up`."""
    return run_until(lab, lab.pulumi_command("up", "--yes", "--skip-preview"), text, delay)


@contextmanager
def run_until(lab, command, text, delay):
    """Kills a command with -9, and all that it has started, when it has printed ``text``."""
    with lab.start(command) as process:
        seen = ""
        for line in process.stdout:
            seen += line
            if text in line:
                break
        assert text in seen, seen
        # Into the step, which begins after its line.
        time.sleep(delay)
        kill_session(process.pid)
        yield
        print(f"$ until {text!r}\n{seen}{process.stdout.read()}")


def kill_session(session):
    """Pulumi's official plugins have process groups of their own, and would go on with the step."""
    os.killpg(session, signal.SIGKILL)
    for pid in (int(path.name) for path in Path("/proc").glob("[0-9]*")):
        with suppress(ProcessLookupError):
            if os.getsid(pid) == session:
                os.kill(pid, signal.SIGKILL)
