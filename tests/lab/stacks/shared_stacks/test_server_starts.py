"""Servers without a health check on a worker, in Docker's networks and in the phone's own."""

import re

import pytest

from tests.support.lab.edited_stack import EditedStack, report

pytestmark = pytest.mark.slow

STACK = """
x-server: &server
  image: busybox:1
  init: true
  deploy: {mode: global, placement: {constraints: [node.labels.cloudlet.phone == phone-2]}}
services:
  late:
    <<: *server
    command: sh -c 'sleep 8; exec httpd -f -p 80'
    ports: ["8301:80"]
  wrong-port:
    <<: *server
    command: httpd -f -p 81
    ports: ["8302:80"]
  on-host:
    <<: *server
    command: sh -c 'httpd -p 8304; httpd -p 8303; sleep 1d'
    networks: [host]
    ports: ["8303:8303"]
  port-taken:
    <<: *server
    command: sleep 1d
    networks: [host]
    ports: ["8304:8304"]
networks: {host: {external: true}}
"""


@pytest.fixture(scope="class")
def stack(lab, own_stack):
    lab.environment["CLOUDLET_LISTEN_TIMEOUT"] = "30"
    return EditedStack(own_stack, STACK)


class TestServerStarts:
    @pytest.mark.parametrize("attempt", ["first", "second"])
    def test_only_servers_that_do_not_listen_fail(self, stack, attempt):
        failed = stack.up("--continue-on-error")
        assert failed.status
        for service in ("late", "on-host"):
            assert f"{stack.name}_{service}: 0 of" not in failed.output
        wrong_port = report(failed, f"{stack.name}_wrong-port")
        assert "does not listen on port 80 after 30 s; did you mean port 81" in wrong_port
        assert "not listen on port 8304 after 30 s" in report(failed, f"{stack.name}_port-taken")

    def test_the_corrected_servers_pass(self, stack):
        stack.edit("wrong-port", "-p 81", "-p 80")
        stack.edit("port-taken", '\n    ports: ["8304:8304"]', "")
        stack.up().ok()

    @pytest.mark.parametrize(
        ("old", "new", "problem"),
        [
            ("-p 80", "-p 127.0.0.1:80", "listens only on 127.0.0.1"),
            ("8302:80", "8302:82", "does not listen on port 82"),
        ],
    )
    def test_a_version_that_cannot_be_reached_is_rolled_back(self, stack, old, new, problem):
        stack.edit("wrong-port", old, new)
        failed = stack.up()
        stack.edit("wrong-port", new, old)
        error = report(failed, f"{stack.name}_wrong-port")
        assert problem in error
        assert "the old version runs again" in error

    def test_a_late_crash_is_rolled_back(self, stack):
        stack.edit("late", "httpd", "htpd")
        failed = stack.up()
        stack.edit("late", "htpd", "httpd")
        error = report(failed, f"{stack.name}_late")
        assert "htpd: not found" in error
        assert "the old version runs again" in error

    def test_a_health_check_without_its_program_fails_before_its_retries_end(self, stack):
        check = 'healthcheck: {test: "curl -f localhost || exit 1", interval: 2s, retries: 9999}'
        stack.edit("late", "ports:", f"{check}\n    ports:")
        error = report(stack.up(), f"{stack.name}_late")
        assert "curl: not found" in error
        assert "the old version runs again" in error

    def test_the_corrected_health_check_passes(self, stack):
        stack.edit("late", "curl -f localhost", "pidof httpd")
        stack.up().ok()


# The first server opens a debugger's port at once. The second refuses data with a later schema.
TWO_SERVERS = """
services:
  debugged:
    image: busybox:1
    init: true
    command: sh -c 'httpd -p 5678; exec httpd -f -p 80'
    ports: ["8305:80", "8306:5678"]
  migrating:
    image: busybox:1
    init: true
    environment: {SCHEMA: "1"}
    command: >-
      sh -c '[ -e /data/2 ] && [ $$SCHEMA = 1 ] && { sleep 9; echo later schema; exit 1; };
      touch /data/$$SCHEMA; [ $$SCHEMA = 2 ] && { sleep 9; exit 1; }; exec httpd -f -p 80'
    ports: ["8307:80"]
    volumes: ["data:/data"]
volumes: {data: {}}
"""


@pytest.fixture(scope="class")
def servers(own_stack):
    made = EditedStack(own_stack, TWO_SERVERS)
    made.up().ok()
    return made


class TestLateCrashes:
    def test_a_side_port_does_not_hide_a_crash(self, servers):
        servers.edit("debugged", "exec httpd", "sleep 12; exec htpd")
        failed = servers.up()
        servers.edit("debugged", "sleep 12; exec htpd", "exec httpd")
        error = report(failed, f"{servers.name}_debugged")
        assert "htpd: not found" in error
        assert "the old version runs again" in error

    def test_an_old_version_that_crashes_on_migrated_data_gets_the_advice_to_restore(self, servers):
        servers.edit("migrating", 'SCHEMA: "1"', 'SCHEMA: "2"')
        error = report(servers.up(), f"{servers.name}_migrating")
        status = servers.lab.operations("status").output
        assert "the old version does not start either" in error
        assert "later schema" in error
        assert "the old version runs again" not in error
        for output in (error, status):
            assert re.search(rf"restore\b.*{servers.name}`\s+brings\s+the\s+old\s+data", output)
