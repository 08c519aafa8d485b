"""Wifi drops cost four real databases no write. Run it on a quiet machine: load hides the fault."""

import os
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

from tests.support.lab import database_stack
from tests.support.lab.database_stack import DATABASES
from tests.support.lab.harness import PHONES

pytestmark = pytest.mark.slow

STACKS = ("a", "b", "c")
SERVICES = [f"{stack}_{name}" for stack in STACKS for name in DATABASES]
WORKERS = PHONES[1:]
# Three workers lose their wifi in each round, so the 30 drops in the docs take ten rounds.
ROUNDS = int(os.environ.get("CLOUDLET_DROP_ROUNDS", "3"))


@pytest.fixture(scope="module")
def databases(lab):
    database_stack.deploy(lab, STACKS)
    return lab


def drops(lab, rounds):
    """The databases that the drops have harmed.

    It counts only when all phones are back: a returning phone reports the others as failed, and
    Docker then forgets their names for a moment.
    """
    chance = random.Random(1)

    def drop(phone, seconds):
        lab.lab("wifi", phone, "off").ok()
        time.sleep(seconds)
        lab.lab("wifi", phone, "on").ok()

    for _ in range(rounds):
        with ThreadPoolExecutor() as pool:
            list(pool.map(drop, WORKERS, [chance.uniform(20, 60) for _ in WORKERS]))
        if harmed := database_stack.harmed(lab, SERVICES):
            return harmed
    return {}


def test_wifi_drops_lose_no_acknowledged_write(databases):
    assert drops(databases, ROUNDS) == {}


def test_without_the_guard_the_same_drops_lose_writes(databases):
    off = {name: {"deploy": {"labels": {"cloudlet.one-writer": "false"}}} for name in DATABASES}
    file = databases.folder / "unguarded.yml"
    file.write_text(yaml.safe_dump({"services": off}))
    database_stack.configure(databases, STACKS, files=("client.yml", file))
    databases.up().ok()
    database_stack.await_writes(databases, SERVICES)
    harmed = drops(databases, 2)
    print(harmed)
    assert any(each.get("missing") for each in harmed.values())
