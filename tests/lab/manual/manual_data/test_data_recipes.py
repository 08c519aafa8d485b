"""The guides' recipes for update, a dead phone, backup and restore, in this order on one lab."""

import json
import os
import subprocess
from dataclasses import replace

import pytest

from tests.support.lab import recipes, small_swarm
from tests.support.lab import versioned_app as app
from tests.support.lab.harness import NAME
from tests.support.lab.small_swarm import KEEPER

pytestmark = [pytest.mark.slow, pytest.mark.promise("recipes")]

RECIPES = recipes.of_page("data")
# The phones and the stacks have the names that the guides use.
ROLES = {"phone-1": "manager", "phone-2": "manager", "phone-3": "worker", "phone-5": "manager"}
IMAGE = app.new_repository()
IDLE = {"image": "busybox:1", "command": "sleep 1d", "init": True}
ON_KEEPER = {"placement": {"constraints": ["node.labels.storage == true"]}}
SHOP = {
    "services": {
        "db": IDLE | {"volumes": ["data:/data"], "deploy": ON_KEEPER},
        "web": IDLE | {"deploy": {"replicas": len(ROLES)}},
    },
    "volumes": {"data": {}},
}
ORDERS = f"{app.VOLUMES}/go_coffee_data/_data/orders"


@pytest.fixture(scope="module")
def reader(lab):
    lab.lab("up", "5", f"--images-for={lab.config}").ok()
    app.release(IMAGE, "1.0", 1)
    shop = lab.folder / "shop.yml"
    shop.write_text(json.dumps(SHOP))
    wiki = app.write_stack(lab, f"{IMAGE}:1.0", "wiki")
    small_swarm.configure(lab, ROLES, stacks={"wiki": wiki, "go_coffee": {"file": str(shop)}})
    with recipes.deployed(lab) as runner:
        app.write_rows()
        app.release(IMAGE, "1.1", 2)
        yield runner


@pytest.fixture
def own_repository(tmp_path):
    """The variables that keep a recipe's commit out of the checkout's history."""
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    for setting in (("user.name", "Reader"), ("user.email", "reader@example.org")):
        subprocess.run(["git", "-C", tmp_path, "config", *setting], check=True)
    return {"GIT_DIR": str(tmp_path / ".git"), "GIT_CONFIG_GLOBAL": os.devnull}


def follow(reader, title):
    return "".join(reader.run(step) for step in RECIPES[title])


def assert_wiki(version, rows):
    app.await_version(version)
    assert app.rows() == rows


def test_an_update_is_listed_installed_and_committed(reader, own_repository):
    assert f"{IMAGE}:1.1" in follow(reader, "List available updates")
    printed = follow(replace(reader, environment=own_repository), "Update an application")
    assert f"create mode 100644 stacks/{NAME}.lock.yml" in printed
    assert_wiki("1.1", ["2:ada", "2:bob"])


def test_undo_brings_back_the_old_version_with_its_rows(reader):
    follow(reader, "Undo an update")
    assert_wiki("1.0", app.ROWS)


def test_other_phones_get_the_role_and_the_tasks_of_a_dead_manager(lab, reader):
    assert "phone-5" in small_swarm.running(lab)["go_coffee_web"]
    follow(reader, "A phone is dead")
    members = {phone: it.split()[:3] for phone, it in small_swarm.members(lab).items()}
    assert members == {it: ["manager", "active", "ready"] for it in ROLES if it != "phone-5"}
    assert len(small_swarm.running(lab)["go_coffee_web"]) == len(ROLES)


def test_a_backup_restores_the_lab_on_new_phones_and_then_one_stack(lab, reader):
    *whole_lab, one_stack = RECIPES["Back up and restore"]
    lab.on(KEEPER, f"echo saved >{ORDERS}")
    for step in whole_lab:
        reader.run(step)
    assert_wiki("1.0", app.ROWS)
    assert lab.on(KEEPER, f"cat {ORDERS}") == "saved\n"

    lab.on(KEEPER, f"echo damaged >{ORDERS}")
    app.rows("later")
    reader.run(one_stack)
    assert_wiki("1.0", [*app.ROWS, "1:later"])
    assert lab.on(KEEPER, f"cat {ORDERS}") == "saved\n"
