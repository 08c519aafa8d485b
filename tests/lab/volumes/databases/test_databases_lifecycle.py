"""Four real databases keep each acknowledged write through a lab's life, which begins with the
second release. That release gave them neither a guard nor a phone."""

import os
import re
import time

import pytest

from tests.support.lab import database_stack, newer_packages, released, volume_data
from tests.support.lab.database_stack import DATABASES
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import LOOPBACK, PHONES

pytestmark = pytest.mark.slow

SERVICES = [f"a_{name}" for name in DATABASES]
# The first manager has a database, and is not the client's phone.
ROLES = {"phone-2": "manager", "phone-1": "manager", "phone-3": "manager", "phone-4": "worker"}
WITH_DATA = PHONES[1:]
BACKUP = {"every": "24h"}
# Each count covers all earlier writes, so a loss that shows late fails a later test.
COUNT_AFTER_SECONDS = int(os.environ.get("CLOUDLET_COUNT_AFTER", "20"))


@pytest.fixture(scope="module")
def taken_over(lab, tmp_path_factory):
    """The plan of the upgrade, and the client's tasks before it."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("second") / "code", released.SECOND)
    with released.at_work(code):
        lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-drawer").ok()
        database_stack.deploy(lab, ["a"], ROLES, backup=BACKUP)
    tasks = tasks_of(lab, "a_client")
    plan = lab.pulumi("preview").ok().output
    print(plan, lab.up().ok().output)
    return plan, tasks


@pytest.fixture
def databases(lab, taken_over):
    configure(lab)
    return lab


def configure(lab, roles=ROLES):
    database_stack.configure(lab, ["a"], roles, release="2", backup=BACKUP)


def harmed(lab, seconds=COUNT_AFTER_SECONDS):
    database_stack.await_writes(lab, SERVICES)
    return database_stack.harmed(lab, SERVICES, seconds)


def test_an_older_lab_is_taken_over_and_only_services_with_volumes_restart(lab, taken_over):
    plan, tasks = taken_over
    assert sorted({*re.findall(r"(\w+): restarts once", plan)}) == sorted(SERVICES), plan
    assert tasks_of(lab, "a_client") == tasks
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert harmed(lab) == {}


def test_an_update_loses_no_write(databases):
    before = {task for service in SERVICES for task in tasks_of(databases, service)}
    databases.up().ok()
    assert not before & {*databases.tasks()}
    assert harmed(databases) == {}


def test_a_drain_names_the_services_that_stop_and_loses_no_write(databases):
    for phone in WITH_DATA:
        volume_data.edit_phone(databases, phone, availability="drain")
    said = databases.up().ok().output
    assert {*re.findall(r"(\w+) will not run while", said)} == {*SERVICES}
    assert database_stack.on(databases, "phone-1") == []
    configure(databases)
    databases.up().ok()
    assert harmed(databases) == {}


def test_a_reboot_loses_no_write(databases):
    for phone in WITH_DATA:
        databases.operations("drill-reboot", "--yes", phone).ok()
    assert harmed(databases) == {}


def test_a_move_loses_no_write(databases):
    for service in SERVICES:
        if service in database_stack.on(databases, "phone-2"):
            databases.operations("move", service, "phone-3").ok()
        print(databases.operations("move", service, "phone-2").ok().output)
    assert database_stack.on(databases, "phone-2") == sorted(SERVICES)
    assert harmed(databases) == {}


def test_an_upgrade_of_the_phone_loses_no_write(databases):
    newer_packages.offer(databases, "phone-2", "newer", "true")
    assert "upgraded phone-2" in databases.operations("upgrade", "phone-2").ok().output
    assert harmed(databases) == {}


def test_a_demoted_first_manager_loses_no_write(databases):
    configure(databases, ROLES | {"phone-2": "worker", "phone-4": "manager"})
    databases.up().ok()
    assert harmed(databases) == {}


def test_down_and_up_lose_no_write(databases):
    databases.destroy().ok()
    databases.up().ok()
    assert harmed(databases, database_stack.COUNT_AFTER_SECONDS) == {}


def test_on_a_blank_phone_the_databases_return_from_their_copies(databases):
    lost = database_stack.on(databases, "phone-2")
    assert lost
    copied = time.time()
    # By default, Redis keeps the writes of up to five minutes in memory only.
    databases.on("phone-2", "docker ps -qf name=a_redis | xargs -I@ docker exec @ redis-cli save")
    databases.operations("shell", "phone-2", "--", "sudo", "sh", volume_data.COPIES, "now").ok()
    databases.lab("replace", "phone-2").ok()
    databases.operations("adopt", "phone-2", "--cable", f"{LOOPBACK}:2202", "--yes").ok()
    said = databases.up().ok().output
    assert {*re.findall(r"(\w+) was on phone-2 only.* newest backup, \d+ \w+ old", said)} == {*lost}
    database_stack.await_writes(databases, SERVICES)
    for name, counted in database_stack.count(databases, SERVICES).items():
        assert not counted["missing"] or counted["first_missing"] > copied - 1, name
