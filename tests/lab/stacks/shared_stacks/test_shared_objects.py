"""Stacks that use each other's networks and secrets, and services that end."""

import pytest

from tests.support.lab.deployments import tasks_of
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

EDGE = """
services:
  proxy:
    image: shop/plain:1
    networks: [proxy, jobs]
networks: {proxy: {name: proxy, attachable: true}, jobs: {name: jobs}}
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
    networks: [proxy, jobs]
networks: {proxy: {external: true}, jobs: {external: true}}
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


def up(lab, *names):
    """Deploys just these stacks."""
    (lab.folder / "key").write_text("first")
    for name in names:
        (lab.folder / f"{name}.yml").write_text(STACKS[name])
    stacks = {name: {"file": str(lab.folder / f"{name}.yml")} for name in names}
    change_settings(lab, stacks=stacks or None)
    lab.up().ok()


def has(lab, kind, name):
    listed = lab.on("phone-1", f"docker {kind} ls --format '{{{{.Name}}}}'")
    return any(each.startswith(name) for each in listed.split())


def network_id(lab):
    return lab.on("phone-1", "docker network inspect -f '{{.Id}}' proxy")


@pytest.fixture(scope="class")
def tasks(lab):
    """The tasks of the stacks that use `edge`, after the first `up`."""
    up(lab, "app", "blog", "edge")
    return {name: tasks_of(lab, name) for name in SERVICES}


class TestSharedNetworksAndSecrets:
    def test_stacks_use_the_networks_and_the_secret_of_a_later_stack(self, lab, tasks):
        assert all(tasks.values())
        lab.pulumi("up", "--yes", "--skip-preview", "--refresh", "--expect-no-changes").ok()

    def test_their_users_keep_them_when_their_stack_is_taken_out(self, lab, tasks):
        up(lab, "app", "blog")
        assert {name: tasks_of(lab, name) for name in SERVICES} == tasks
        assert has(lab, "network", "proxy")
        assert has(lab, "network", "jobs")
        assert has(lab, "secret", "edge_key")

    def test_they_are_removed_with_their_last_user(self, lab, tasks):
        up(lab, "blog")
        assert tasks_of(lab, "blog_web") == tasks["blog_web"]
        assert not has(lab, "network", "jobs")
        assert not has(lab, "secret", "edge_key")

    def test_a_stack_that_comes_back_takes_over_the_network_that_others_kept(self, lab, tasks):
        before = network_id(lab)
        up(lab, "blog", "edge")
        assert tasks_of(lab, "edge_proxy")
        assert tasks_of(lab, "blog_web") == tasks["blog_web"]
        assert network_id(lab) == before
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_that_network_is_removed_with_the_last_stack(self, lab):
        up(lab)
        assert not has(lab, "network", "proxy")
