"""Wifi drops cost four real databases no write. Run it on a quiet machine: load hides the fault."""

import random
import time
from concurrent.futures import ThreadPoolExecutor

import databasekit
import pytest
import yaml
from databasekit import DATABASES
from labkit import PHONES

pytestmark = pytest.mark.slow

# Three workers lose their wifi ten times each, so each kind of database goes through 30 drops.
STACKS = ("a", "b", "c")
WORKERS = PHONES[1:]
DROPS = 10


@pytest.fixture(scope="module")
def databases(lab):
    databasekit.deploy(lab, STACKS)
    return lab


def drops(lab, number):
    """The databases that the drops have harmed."""

    def of_phone(phone):
        services, chance = databasekit.on(lab, phone), random.Random(phone)
        assert services
        # So that the databases of one phone start while the others are idle.
        time.sleep(40 * WORKERS.index(phone))
        for _ in range(number):
            lab.lab("wifi", phone, "off").ok()
            time.sleep(chance.uniform(20, 60))
            lab.lab("wifi", phone, "on").ok()
            if harmed := databasekit.harmed(lab, services):
                return harmed
        return {}

    with ThreadPoolExecutor() as pool:
        return {name: how for each in pool.map(of_phone, WORKERS) for name, how in each.items()}


def test_thirty_wifi_drops_lose_no_acknowledged_write(databases):
    assert drops(databases, DROPS) == {}


def test_without_the_guard_the_same_drops_lose_writes(databases):
    off = {name: {"deploy": {"labels": {"cloudlet.one-writer": "false"}}} for name in DATABASES}
    file = databases.folder / "unguarded.yml"
    file.write_text(yaml.safe_dump({"services": off}))
    databasekit.configure(databases, STACKS, files=("client.yml", file))
    databases.up().ok()
    services = [f"{stack}_{name}" for stack in STACKS for name in DATABASES]
    databasekit.await_writes(databases, services)
    harmed = drops(databases, 2)
    print(harmed)
    assert any(each.get("missing") for each in harmed.values())
