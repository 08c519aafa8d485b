"""`run` starts a service's image once, and leaves nothing behind however it ends."""

import os
import pty
import random
import signal
import subprocess
from contextlib import contextmanager, suppress

import pytest

from components.services.one_off import LEASE_SECONDS
from tests.support.lab import daily_stack
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import ROOT, wait_for

pytestmark = pytest.mark.slow
DATA = random.Random(0).randbytes(5_000_000)
# `app` crashes as long as the table is missing. `coffee` has no shell.
STACK = """
services:
  db:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: [db:/var/lib/postgresql/data]
    deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-2]}}
  app:
    image: postgres:14-alpine
    environment: {PGHOST: db, PGUSER: postgres}
    secrets: [password]
    volumes: [{type: tmpfs, target: /var/lib/postgresql/data}]
    entrypoint: [sh, -c, 'PGPASSWORD=$$(cat /run/secrets/password) exec "$$@"', sh]
    command:
      - sh
      - -c
      - trap exit TERM; while ! psql -c 'table broken' 2>/dev/null; do sleep 2; done; exit 1
    deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-2]}}
  store:
    image: busybox:1
    command: [sh, -c, "trap exit TERM; while :; do echo service >>/data/log; sleep 0.2; done"]
    volumes: [store:/data]
    configs: [{source: motto, target: /motto}]
    deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-3]}}
  web:
    image: busybox:1
    command: [sh, -c, "trap exit TERM; httpd -p 8000 -h /data; while :; do sleep 1; done"]
    volumes: [pages:/data]
    ports: ["8000:8000"]
  migrate:
    image: busybox:1
    command: [sh, -c, "echo migrated >>/data/runs; cat /data/runs"]
    volumes: [migrations:/data]
    deploy: {restart_policy: {condition: on-failure}}
  panel:
    image: busybox:1
    user: "1234"
    read_only: true
    environment: {discovery.type: single-node, KEPT: service}
    entrypoint: [sh, -c, '[ $$$$ = 1 ] || exit 100; exec "$$@"', sh]
    command: [sh, -c, "trap exit TERM; while :; do sleep 1; done"]
  coffee:
    image: juangonzalout/go-coffeeshop-product:latest
    deploy: {replicas: 0}
volumes: {db: {}, store: {}, pages: {}, migrations: {}}
secrets: {password: {file: ./one-off-password}}
configs: {motto: {file: ./one-off-motto}}
"""
WRITE = "trap 'echo asked to stop >>/data/log; exit' TERM; echo begun | tee -a /data/log"
WRITE_FOREVER = ("store", "--yes", "sh", "-c", f"{WRITE}; while :; do sleep 0.2; done")


@pytest.fixture(scope="class", autouse=True)
def shop(lab, own_stack):
    """The stack's name."""
    (lab.folder / "one-off-password").write_text("open sesame")
    (lab.folder / "one-off-motto").write_text("fresh\n")
    own_stack.write(STACK)
    lab.up().ok()
    return own_stack.name


def run(lab, *words, given=b""):
    options = {"cwd": ROOT, "env": lab.environment, "capture_output": True, "timeout": 180}
    done = subprocess.run(lab.command("run", *words), input=given, check=False, **options)
    print(words, done.returncode, done.stdout[:500], done.stderr)
    return done


def leftovers(lab):
    found = lab.on("phone-1", "docker service ls -q --filter label=cloudlet.one-off").split()
    for phone in lab.phones:
        found += lab.on(phone, "docker ps -aq --filter label=cloudlet.one-off").split()
    return found


def helpers(lab):
    listed = "cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' '"
    processes = " ".join(lab.on(phone, listed) for phone in lab.phones)
    return [
        words
        for words in ("remove_after run-", "stop_after ", "attach --sig-proxy")
        if words in processes
    ]


def runs(lab, service):
    listed = f"docker service ps {service} --format '{{{{.DesiredState}}}} {{{{.CurrentState}}}}'"
    return "Running Running" in lab.on("phone-1", listed)


def log_since_run(lab, shop):
    """The first lines that the last command and the service have written since it began."""
    log = lab.on("phone-3", f"cat /var/lib/docker/volumes/{shop}_store/_data/log")
    return log.rpartition("begun\n")[2].splitlines()[:2]


@contextmanager
def writing(lab, shop):
    """The process of a `run` that has the volume of `store`."""
    assert wait_for(lambda: runs(lab, f"{shop}_store"), 60)
    command = lab.command("run", *WRITE_FOREVER)
    with lab.start(command, stdin=subprocess.DEVNULL, ctrl_c=True) as process:
        try:
            assert any(print(line) or line == "begun\n" for line in process.stdout)
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def assert_service_goes_on(lab, shop, seconds=LEASE_SECONDS - 10):
    """By default, before the container would have ended by itself."""

    def goes_on():
        return log_since_run(lab, shop) == ["asked to stop", "service"]

    assert wait_for(goes_on, seconds), log_since_run(lab, shop)
    assert wait_for(lambda: not leftovers(lab), 30), leftovers(lab)


class TestOneOff:
    def test_data_errors_and_the_exit_code_pass_unchanged_beside_the_service(self, lab, shop):
        before = tasks_of(lab, f"{shop}_store")
        script = "cat; cat /motto >&2; touch /data/new 2>/dev/null || exit 3"
        done = run(lab, "store", "--read-only", "sh", "-c", script, given=DATA)
        assert (done.returncode, done.stderr, done.stdout == DATA) == (3, b"fresh\n", True)
        assert tasks_of(lab, f"{shop}_store") == before
        assert not leftovers(lab)

    def test_the_entrypoint_is_process_1_and_its_input_ends(self, lab):
        done = run(lab, "panel", "cat", "/dev/stdin", "/proc/1/comm", given=b"hello\n")
        assert (done.returncode, done.stdout, done.stderr) == (0, b"hello\ncat\n", b"")
        assert run(lab, "panel", "--entrypoint=", "sh", "-c", "exit 5").returncode == 5

    @pytest.mark.parametrize("command", ["run", "exec"])
    def test_the_options_of_compose_work(self, lab, command):
        values = {"KEY": "it's\n{{two}} lines", "DOCKER_HOST": " Ё $HOME", "a.b": "c"}
        options = [word for pair in values.items() for word in ("-e", "=".join(pair))]
        show = "id -u; pwd; cat /proc/$$/environ"
        # The service's entrypoint is a shell, which would drop the names with a dot.
        start = ("--entrypoint", "sh", "panel") if command == "run" else ("panel", "sh")
        words = lab.command(command, "-T", "-w", "/tmp", "-u", "33", *options, *start)
        done = subprocess.run(
            words,
            input=show,
            cwd=ROOT,
            env=lab.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        user, folder, variables = done.stdout.split("\n", 2)
        assert (done.returncode, user, folder) == (0, "33", "/tmp"), done.stderr
        expected = values | {"discovery.type": "single-node", "KEPT": "service"}
        assert {*map("=".join, expected.items())} <= {*variables.split("\0")}

    def test_a_working_service_stops_only_with_consent(self, lab, shop):
        before = tasks_of(lab, f"{shop}_store")
        done = run(lab, "store", "true", given=b"yes\n")
        assert (done.returncode, done.stdout) == (1, b"")
        assert b"only one writer" in done.stderr
        assert tasks_of(lab, f"{shop}_store") == before

    def test_a_terminal_passes_ctrl_c_to_the_command(self, lab):
        ours, theirs = pty.openpty()
        ends = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
        script = "trap 'exit 4' INT; tty; while :; do sleep 1; done"
        command = lab.command("run", "--rm", "-it", "migrate", "sh", "-c", script)
        with subprocess.Popen(command, cwd=ROOT, env=lab.environment, **ends) as process:
            os.close(theirs)
            shown = b""
            while b"/dev/pts/" not in shown:
                shown += os.read(ours, 4096)
            os.write(ours, b"\x03")
            with suppress(OSError):
                while more := os.read(ours, 4096):
                    shown += more
        os.close(ours)
        assert process.returncode == 4, shown

    def test_a_one_time_service_runs_again_with_its_own_command_and_only_once(self, lab):
        assert run(lab, "migrate").stdout == b"migrated\n" * 2
        assert run(lab, "migrate", "cat", "/data/runs").stdout == b"migrated\n" * 2

    def test_an_image_needs_no_shell(self, lab):
        assert run(lab, "coffee", "--entrypoint", "sh").returncode in (126, 127)
        done = run(lab, "coffee", "--entrypoint", "/coffee", "nonsense")
        assert b"usage: coffee" in done.stderr + done.stdout

    def test_the_container_gets_no_request_for_the_service(self, lab, shop):
        phone = lab.value("phones")["phone-1"]["address"]
        get = "timeout 5 wget -qO- http://{}:8000/ 2>/dev/null || echo nothing"
        asked = "; ".join(get.format(host) for host in ("127.0.0.1", "web", phone))
        script = f"echo mine >/data/index.html; httpd -p 8000 -h /data; {asked}"
        assert run(lab, "web", "--yes", "sh", "-c", script).stdout == b"mine\nnothing\nnothing\n"
        page = f"curl -sm 5 http://{phone}:8000/ || true"
        assert wait_for(lambda: lab.on("phone-1", page) == "mine\n", 30)

    def test_a_client_repairs_the_database_of_a_crashing_application(self, lab, shop):
        assert run(lab, "app", "psql", "-c", "create table broken ()").returncode == 0
        assert wait_for(lambda: not runs(lab, f"{shop}_app"), 30)
        database = tasks_of(lab, f"{shop}_db")
        done = run(lab, "app", "psql", given=b"drop table broken;\n")
        assert (done.returncode, done.stdout) == (0, b"DROP TABLE\n")
        assert tasks_of(lab, f"{shop}_db") == database

    def test_a_command_repairs_the_files_of_a_crashing_database(self, lab, shop):
        file = "/var/lib/postgresql/data/postgresql.conf"
        assert run(lab, "db", "--yes", "sh", "-c", f"echo nonsense >>{file}").returncode == 0
        failed = f"docker service ps {shop}_db --format '{{{{.Error}}}}'"
        assert wait_for(lambda: "non-zero exit" in lab.on("phone-1", failed), 60)
        assert run(lab, "db", "sed", "-i", "/^nonsense/d", file).returncode == 0
        assert wait_for(lambda: runs(lab, f"{shop}_db"), 60)
        assert run(lab, "app", "psql", "-Atc", "select 7").stdout == b"7\n"

    def test_the_service_waits_for_the_command_and_goes_on_after_ctrl_c(self, lab, shop):
        with writing(lab, shop) as process:
            status = lab.operations("status").output
            assert "waits until the command of `run`" in " ".join(status.split()), status
            assert "did not deploy" not in status
            assert b"a different `run`" in run(lab, "store", "--yes", "true").stderr
            lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
            assert (process.poll(), log_since_run(lab, shop)) == (None, [])
            os.killpg(process.pid, signal.SIGINT)
            assert process.wait(60) == 130
            assert not leftovers(lab)
        assert_service_goes_on(lab, shop)

    def test_the_service_goes_on_after_the_client_is_killed(self, lab, shop):
        with writing(lab, shop) as process:
            os.killpg(process.pid, signal.SIGKILL)
        assert_service_goes_on(lab, shop)
        assert wait_for(lambda: not helpers(lab), 30), helpers(lab)

    def test_the_service_goes_on_after_the_client_falls_silent(self, lab, shop):
        with writing(lab, shop) as process:
            os.killpg(process.pid, signal.SIGSTOP)
            assert_service_goes_on(lab, shop, 2 * LEASE_SECONDS)
        daily_stack.becomes_well(lab)

    def test_up_leaves_the_service_alone_until_the_command_has_ended(self, lab, shop):
        with writing(lab, shop) as process:
            (lab.folder / "one-off-motto").write_text("new\n")
            refused = lab.up()
            assert "a command of `run` writes to" in refused.output, refused.output
            assert (process.poll(), log_since_run(lab, shop)) == (None, [])
        assert_service_goes_on(lab, shop)
        lab.up().ok()

    def test_a_stopped_application_stays_stopped(self, lab, shop, own_stack):
        own_stack.write(STACK, stopped=True)
        lab.up().ok()
        assert run(lab, "store", "cat", "/motto").stdout == b"new\n"
        assert not runs(lab, f"{shop}_store")
        assert not leftovers(lab)
