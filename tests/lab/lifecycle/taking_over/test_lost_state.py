"""The state is gone, and the lab runs on. Each test continues where the one before it ended."""

from __future__ import annotations

import shutil

import pytest

from tests.lab.support import built_images, deployments
from tests.lab.support.admins import Admin, environment, listed
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import PHONES, Lab, wait_for
from tests.lab.support.phones import docker_inventory, snapshot

pytestmark = pytest.mark.slow

SHOP = """
services:
  web:
    image: shop/plain:1
    environment: {PASSWORD: "${POSTGRES_PASSWORD}"}
    networks: [default, proxy]
    secrets: [key]
    configs: [{source: page, target: /page}]
    deploy: {replicas: 2}
  keeper:
    image: shop/plain:1
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.labels.storage == true]}}
  agent:
    image: shop/plain:1
    deploy: {mode: global}
  once:
    image: shop/plain:1
    command: [health]
    deploy: {mode: replicated-job, restart_policy: {condition: on-failure}}
networks: {proxy: {name: proxy, attachable: true}}
volumes: {data: }
secrets: {key: {file: key}}
configs: {page: {file: key, template_driver: golang}}
"""
BLOG = """
services:
  web:
    build: {context: page}
    init: true
    networks: [proxy]
networks: {proxy: {external: true}}
"""
STACKS = {"shop": SHOP, "blog": BLOG}
SETTINGS = {"registry": {"phone": "phone-2"}}


def computer(folders: pytest.TempPathFactory) -> Admin:
    """Has the lab's folder, as from git, and no state."""
    made = Admin(folders.mktemp("computer"))
    shutil.copytree(built_images.HELLO, made.lab.folder / "page")
    (made.lab.folder / "key").write_text("first")
    return made


def all_tasks(lab: Lab) -> list[str]:
    """Those that have ended, too: a job must not run again."""
    return sorted(lab.on("phone-1", "docker service ps -q $(docker service ls -q)").split())


@pytest.fixture(scope="module")
def tasks(lab: Lab, as_found: object, tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    """Those of a lab whose computer is lost. The tag of their image means a newer one by now."""
    built_images.ensure_builder()
    lost = computer(tmp_path_factory)
    lost.write(STACKS, **SETTINGS)
    lost.lab.lab_up()
    images = deployments.tiny_images()
    images.push("shop/plain:1")
    lost.lab.up().ok()
    images.push("shop/plain:1", {"VERSION": "2"})
    return all_tasks(lab)


@pytest.fixture(scope="module")
def new(tasks: list[str], tmp_path_factory: pytest.TempPathFactory) -> Admin:
    return computer(tmp_path_factory)


def test_up_without_a_state_restarts_no_task_and_leaves_an_empty_plan(
    new: Admin, tasks: list[str]
) -> None:
    said = new.up(STACKS, **SETTINGS).ok().output
    assert "taking over the running swarm" in said
    assert "built for" not in said
    assert all_tasks(new.lab) == tasks
    assert new.has_empty_plan()


def test_no_secret_of_a_service_is_plain_in_the_new_state(new: Admin) -> None:
    password = environment(new.lab, "shop_web").strip("[]").removeprefix("PASSWORD=")
    assert len(password) > 8
    assert password not in new.lab.export()


def test_a_killed_takeover_goes_on_at_the_next_up(
    tasks: list[str], new: Admin, tmp_path_factory: pytest.TempPathFactory
) -> None:
    third = computer(tmp_path_factory)
    third.write(STACKS, **SETTINGS)
    third.lab.kill_up_when("shop_default-network")
    third.lab.up().ok()
    assert all_tasks(third.lab) == tasks
    assert third.has_empty_plan()


def test_a_phone_that_is_off_is_named_and_its_volume_does_not_start_empty_elsewhere(
    lab: Lab, tmp_path_factory: pytest.TempPathFactory
) -> None:
    admin = computer(tmp_path_factory)
    lab.lab("stop", "phone-4").ok()
    try:
        refused = admin.up(STACKS, **SETTINGS)
        assert refused.status
        assert "phone-4 does not answer" in refused.output
        assert "take this phone out of the lab's file" in refused.output

        others = {key: each for key, each in lab.value("phones").items() if key != "phone-4"}
        others["phone-3"]["labels"] = {"storage": "true"}
        refused = admin.up(STACKS, phones=others, **SETTINGS)
        assert refused.status
        assert "shop_data may be on phone-4" in refused.output
    finally:
        lab.lab("start", "phone-4").ok()
    ready = "docker node ls --format '{{.Status}}'"
    assert wait_for(lambda: lab.on("phone-1", ready).split() == ["Ready"] * 4, 120)


def test_stacks_that_were_taken_over_change_and_go_as_others_do(
    lab: Lab, as_found: dict[str, dict[str, str]], tmp_path_factory: pytest.TempPathFactory
) -> None:
    admin = computer(tmp_path_factory)
    admin.up(STACKS, **SETTINGS).ok()
    blog, keeper = tasks_of(lab, "blog_web"), tasks_of(lab, "shop_keeper")
    secrets = listed(lab, "secret")

    (admin.lab.folder / "key").write_text("second")
    edited = SHOP.replace("deploy: {mode: global}", "deploy: {replicas: 1}").replace(
        "  once:", "  more:\n    image: shop/plain:1\n  once:"
    )
    admin.up(STACKS | {"shop": edited}, **SETTINGS).ok()
    assert len(tasks_of(lab, "shop_agent")) == len(tasks_of(lab, "shop_more")) == 1
    assert len(listed(lab, "secret")) == 1
    assert listed(lab, "secret") != secrets
    assert tasks_of(lab, "shop_keeper") == keeper

    refused = admin.up(STACKS | {"shop": edited.replace("attachable", "internal")}, **SETTINGS)
    assert refused.status
    assert "Swarm cannot change a network" in refused.output

    admin.up({"blog": BLOG}, **SETTINGS).ok()
    assert listed(lab, "service") == {"blog_web"}
    assert {"proxy", "shop_default"} & listed(lab, "network") == {"proxy"}
    assert listed(lab, "secret") == listed(lab, "config") == set()
    assert tasks_of(lab, "blog_web") == blog

    admin.lab.destroy().ok()
    now = {phone: {**docker_inventory(lab, phone), **snapshot(lab, phone)} for phone in PHONES}
    assert now == as_found
