"""Stacks that use each other's networks and secrets, and services that end."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.lab.support import deployments
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import Lab, Run

EDGE = """
services:
  proxy:
    image: shop/plain:1
    networks: [proxy]
networks: {proxy: {name: proxy, attachable: true}}
secrets: {key: {file: key}}
"""
# Sorted before the stack that it needs.
APP = """
services:
  migrate:
    image: shop/plain:1
    # With this argument it ends well at once.
    command: [health]
    networks: [proxy]
    secrets: [key]
    deploy: {restart_policy: {condition: on-failure}}
  web:
    image: shop/plain:1
    depends_on: {migrate: {condition: service_completed_successfully}}
    networks: [proxy]
networks: {proxy: {external: true}}
secrets: {key: {external: true, name: edge_key}}
"""
BLOG = """
services:
  web:
    image: shop/plain:1
    depends_on: [proxy]
    networks: [proxy]
  watch:
    image: shop/plain:1
    networks: [outside]
networks:
  proxy: {external: true}
  outside: {external: true, name: host}
"""
STACKS = {"app": APP, "blog": BLOG, "edge": EDGE}
SERVICES = ("app_web", "blog_web", "blog_watch")


class Shared:
    """A lab with some of the stacks, whose files are in a folder of the test's own."""

    def __init__(self, lab: Lab, folder: Path) -> None:
        self.lab = lab
        self.folder = folder
        (folder / "key").write_text("first")

    def up(self, *names: str, **options: bool) -> Run:
        for name in names:
            (self.folder / f"{name}.yml").write_text(STACKS[name])
        stacks = {name: {"file": str(self.folder / f"{name}.yml")} for name in names}
        self.lab.configure(stacks=stacks, routing="mesh")
        same = ["--expect-no-changes"] if options.get("same") else []
        return self.lab.pulumi("up", "--yes", "--skip-preview", *same).ok()

    def tasks(self) -> dict[str, list[str]]:
        return {name: tasks_of(self.lab, name) for name in SERVICES}

    def has(self, kind: str, name: str) -> bool:
        listed = self.lab.on("phone-1", f"docker {kind} ls --format '{{{{.Name}}}}'")
        return any(each.startswith(name) for each in listed.split())


@pytest.fixture(scope="module")
def shared(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Shared:
    deployments.tiny_images().push("shop/plain:1")
    deployments.say_that_ip_vs_is_there(lab)
    return Shared(lab, tmp_path_factory.mktemp("shared"))


@pytest.mark.slow
def test_stacks_share_a_network_and_a_secret_until_the_last_user_is_gone(shared: Shared) -> None:
    shared.up("app", "blog", "edge")
    before = shared.tasks()
    assert all(before.values())
    shared.lab.pulumi("refresh", "--yes", "--expect-no-changes").ok()
    shared.up("app", "blog", "edge", same=True)

    shared.up("app", "blog")
    assert shared.tasks() == before, "the users do not notice that the stack is gone"
    assert shared.has("network", "proxy")
    assert shared.has("secret", "edge_key")

    shared.up("blog")
    assert tasks_of(shared.lab, "blog_web") == before["blog_web"]
    assert not shared.has("secret", "edge_key")

    shared.up()
    assert not shared.has("network", "proxy")


@pytest.mark.slow
def test_a_stack_that_comes_back_takes_over_the_network_that_others_kept(shared: Shared) -> None:
    network = "docker network inspect -f '{{.Id}}' proxy"
    shared.up("blog", "edge")
    before, made = tasks_of(shared.lab, "blog_web"), shared.lab.on("phone-1", network)
    shared.up("blog")
    shared.up("blog", "edge")
    assert tasks_of(shared.lab, "edge_proxy")
    assert tasks_of(shared.lab, "blog_web") == before
    assert shared.lab.on("phone-1", network) == made
    shared.up("blog", "edge", same=True)
    shared.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    shared.up()
    assert not shared.has("network", "proxy")
