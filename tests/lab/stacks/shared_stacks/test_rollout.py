"""`up` starts stack files and compose folders in their order, and rolls back a failed update."""

import json

import pytest

from tests.support.lab import compose_apps, compose_runs
from tests.support.lab.edited_stack import EditedStack, report
from tests.support.lab.harness import wait_for
from tests.support.lab.small_apps import QUICK, migrating

pytestmark = pytest.mark.slow

STACK = """
services:
  web:
    image: shop/plain:1
    environment: {VERSION: "1"}
    deploy: {replicas: 2, update_config: {order: start-first}}
  db:
    image: shop/plain:1
    healthcheck: {test: [CMD, /idle, health], interval: 2s, retries: 2}
    deploy: {placement: {constraints: [node.role == worker]}}
  after:
    image: shop/plain:1
    depends_on: [db]
"""


@pytest.fixture(scope="class")
def stack(lab, own_stack):
    compose_apps.add(own_stack, QUICK | {"notes": migrating(1)})
    return EditedStack(own_stack, STACK)


@pytest.fixture(scope="class")
def with_compose(lab, stack):
    """What the applications observe with `docker compose up`, which runs during the first `up`."""
    with compose_apps.with_compose(lab, QUICK) as observed:
        stack.up().ok()
    return observed.result()


@pytest.fixture(scope="class")
def before(stack, with_compose):
    return stack.tasks("web", "after")


@pytest.fixture(scope="class")
def failed(lab, stack, before):
    """An `up` in which a new version exits, a health check fails, and a migration fails."""
    stack.edit("web", 'VERSION: "1"', 'VERSION: "2", FAIL: no database')
    stack.edit("db", "/idle, health", "/idle, unwell")
    compose_runs.prepare(lab, {"notes": migrating(2, status=3)})
    return stack.up()


@pytest.mark.promise("rollout", "compose", "depends-on")
class TestAFirstUpAndAFailedUpdate:
    def test_the_plan_names_what_differs_from_compose(self, lab, stack):
        plan = lab.pulumi("preview").ok().output
        assert f"./data is {stack.name}-notes_dir-data" in plan

    def test_up_returns_when_all_services_run(self, lab, stack, with_compose):
        shown = f"docker stack services --format '{{{{.Replicas}}}}' {stack.name}"
        assert sorted(lab.on("phone-1", shown).split()) == ["1/1", "1/1", "2/2"]

    def test_a_service_starts_after_its_dependency_is_healthy(self, lab, stack, with_compose):
        (db,), (after,) = stack.tasks("db", "after").values()
        first, second = json.loads(lab.on("phone-1", f"docker inspect {db} {after}"))
        assert first["Status"]["State"] == "running"
        assert first["Status"]["Timestamp"] < second["CreatedAt"]

    @pytest.mark.parametrize("name", QUICK)
    def test_an_application_observes_the_same_as_with_compose(self, lab, with_compose, name):
        compose_runs.wait_for_lines(lab, "lab", {name: QUICK[name]}, 60)
        assert compose_runs.seen(lab)[name] == with_compose[name] == QUICK[name].sees

    def test_a_failed_update_is_reported_with_its_log(self, stack, failed):
        assert failed.status != 0
        assert "Traceback" not in failed.output, failed.output
        error = report(failed, f"{stack.name}_web")
        assert "tasks run the new version; " in error
        assert "its last task failed: task: non-zero exit (3)" in error
        assert "idle fails: no database" in error

    def test_a_failed_update_is_rolled_back_and_touches_nothing_else(self, stack, before, failed):
        assert "the old version runs again" in report(failed, f"{stack.name}_web")
        assert stack.spec("web")["TaskTemplate"]["ContainerSpec"]["Env"] == ["VERSION=1"]
        assert wait_for(lambda: len(stack.tasks("web")["web"]) == len(before["web"]), 30)
        assert stack.tasks("after")["after"] == before["after"]
        # By now, an application that Swarm starts again and again would have written more lines.
        seen = compose_runs.seen(stack.lab)
        assert {name: seen[name] for name in QUICK} == {name: QUICK[name].sees for name in QUICK}

    def test_a_failed_health_check_is_reported_with_what_it_printed_on_a_worker(self, failed):
        assert "what its health check printed:\n      no database at db:5432" in failed.output

    def test_a_service_keeps_its_old_version_if_its_migration_fails(self, lab, failed):
        assert "step 2" in failed.output
        assert compose_runs.seen(lab)["notes"] == ["migrate 1", "migrate 2", "web 1"]
