"""A stopped PostgreSQL keeps its rows through everything that happens to its lab."""

import pytest

from tests.support.lab.daily_stack import becomes_well, problems
from tests.support.lab.https import container

pytestmark = pytest.mark.slow

STACK = """
x-small: &small {image: "busybox:1", command: httpd -f, init: true, restart: always}
services:
  db:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: x}
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 2s, retries: 60}
    volumes: ["data:/var/lib/postgresql/data"]
  page: {<<: *small, ports: ["8000:80"], deploy: {labels: {cloudlet.page.8000: Page}}}
  everywhere: {<<: *small, deploy: {mode: global}}
  once: {<<: *small, command: "true", deploy: {mode: replicated-job}}
  tick: {<<: *small, command: sleep 50, x-cloudlet-schedule: "* * * * *"}
volumes: {data: {}}
"""


def query(lab, stack, statement):
    psql = f"docker exec {container(f'{stack.name}_db')} psql -U postgres -Atqc"
    return lab.on("phone-1", f"{psql} '{statement}'").strip()


def assert_stopped(lab, stack):
    assert lab.on("phone-1", f"docker ps -q -f name={stack.name}_") == ""
    assert f"{stack.name} is stopped" in lab.operations("status", "--check").ok().output


@pytest.mark.promise("stop")
class TestAStoppedDatabase:
    def test_stop_ends_every_kind_of_service(self, lab, own_stack):
        own_stack.write(STACK, "compose")
        lab.lab_up()
        lab.up().ok()
        query(lab, own_stack, "CREATE TABLE notes AS SELECT generate_series(1, 1000) AS id")
        lab.operations("stop", own_stack.name, "--yes").ok()
        assert lab.value("stacks")[own_stack.name]["stopped"] is True
        assert_stopped(lab, own_stack)

    def test_it_stays_stopped_after_a_reboot_and_a_refresh(self, lab, own_stack):
        lab.lab("reboot", "phone-1").ok()
        becomes_well(lab)
        lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
        assert_stopped(lab, own_stack)

    def test_a_backup_brings_its_lost_files_back(self, lab, own_stack, tmp_path):
        options = ["--volumes", own_stack.name, "--yes"]
        lab.operations("backup", "--file", str(tmp_path / "backup"), *options).ok()
        lab.on("phone-1", f"rm -r /var/lib/docker/volumes/{own_stack.name}_data/_data/base")
        lab.operations("restore", str(tmp_path / "backup"), *options).ok()
        assert_stopped(lab, own_stack)

    def test_it_starts_with_every_row(self, lab, own_stack):
        lab.operations("start", own_stack.name, "--yes").ok()
        assert query(lab, own_stack, "SELECT count(DISTINCT id) FROM notes") == "1000"
        # If `stop` has cut a run short, `status` reports that until the next run.
        assert all("another command stopped it" in it for it in problems(lab).values())
        becomes_well(lab)
        assert "is stopped" not in lab.operations("status", "--check").ok().output
