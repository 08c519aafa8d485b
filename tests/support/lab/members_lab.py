"""The shared lab for faults of the swarm's members: its file, and what it is like when whole."""

import re

import yaml

from tests.support.lab import small_swarm
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.power import FAULTS
from tests.support.lab.small_swarm import MISSED_SECONDS, USUAL

# `web` and `keeper` are the services that small_swarm expects.
STACK = """
x-small: &small {image: "busybox:1", command: httpd -f -h /etc, init: true}
services:
  web: {<<: *small, deploy: {replicas: 2}}
  keeper:
    <<: *small
    volumes: ["data:/data"]
    deploy: {placement: {constraints: ["node.labels.storage == true"]}}
  # It needs a second to stop, so a drain always has a task to wait for.
  everywhere:
    image: busybox:1
    command: sh -c 'trap "sleep 1; exit" TERM; sleep 86400 & wait'
    deploy: {mode: global}
volumes: {data: {}}
"""
COMMENT = "# The drawer in the kitchen.\n"
# What the lab's start leaves in the lab's folder.
DEPLOYED_FILE, AS_FOUND, FIRST_UP = "deployed.yaml", "as-found.json", "first-up.log"
# Docker's own words for a lost quorum, which do not help a user.
DOCKERS_WORDS = re.compile("node lost leader status|does not have a leader|DeadlineExceeded")
BACK_SECONDS = 90


def configure(lab, roles=USUAL, labels=None, **settings):
    """Writes the deployed file with only these phones in these roles. ``labels`` are by phone."""
    content = yaml.safe_load((lab.folder / DEPLOYED_FILE).read_text())
    config = content["config"]
    phones = {name: config["cloudlet:phones"][name] | {"role": it} for name, it in roles.items()}
    for name, more in (labels or {}).items():
        phones[name]["labels"] |= more
    config |= {f"cloudlet:{key}": it for key, it in {"phones": phones, **settings}.items()}
    lab.config.write_text(yaml.safe_dump(content, sort_keys=False))


def restore_file(lab):
    lab.config.write_bytes((lab.folder / DEPLOYED_FILE).read_bytes())


def ask_or_nothing(lab, command):
    """Like `small_swarm.ask`, but returns an empty text while the managers elect a leader."""
    try:
        return small_swarm.ask(lab, command)
    except AssertionError:
        return ""


def nodes(lab, field="Status"):
    """Returns a column of `docker node ls` by phone; nothing during an election."""
    listed = ask_or_nothing(lab, f"docker node ls --format '{{{{.Hostname}}}}={{{{.{field}}}}}'")
    return dict(line.split("=") for line in listed.splitlines())


def leader(lab):
    assert wait_for(lambda: small_swarm.has_leader(lab), MISSED_SECONDS)
    return next(phone for phone, it in nodes(lab, "ManagerStatus").items() if it == "Leader")


def cut_power(lab, *phones):
    """Cuts the phones' power, and waits until the managers have noticed."""
    FAULTS.switch("kill", *phones)
    down = {(phone, "Down") for phone in phones}
    assert wait_for(lambda: down <= nodes(lab).items(), MISSED_SECONDS), nodes(lab)


def switch_on(lab, *phones):
    """Boots the phones at the same time, and waits until they answer."""
    FAULTS.switch("start", *phones)
    for phone in phones:
        lab.lab("start", phone).ok()


def global_task(lab, phone):
    """Returns the id of the container of `everywhere`, as the phone itself lists it."""
    return lab.on(phone, "docker ps -q -f name=still_everywhere").strip()


def assert_whole(lab):
    """Waits, without an `up`, until all phones are ready and `status` finds nothing wrong."""
    ready = dict.fromkeys(PHONES, "Ready")
    assert wait_for(lambda: nodes(lab) == ready, BACK_SECONDS), nodes(lab)
    assert wait_for(lambda: all(global_task(lab, phone) for phone in PHONES), BACK_SECONDS)
    becomes_well(lab)
    places = {phone: it.rpartition(" ")[0] for phone, it in small_swarm.members(lab).items()}
    assert places == {phone: f"{role} active ready" for phone, role in USUAL.items()}
    assert small_swarm.all_run(lab)
    assert lab.on(small_swarm.KEEPER, f"cat {small_swarm.MARKER}") == "precious\n"
