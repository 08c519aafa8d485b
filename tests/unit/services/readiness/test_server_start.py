"""Updates of a server without a health check, whose task Swarm calls running from its start."""

from contextlib import nullcontext
from dataclasses import replace
from ipaddress import ip_address

import pytest

from components import compose
from components.compose.model import Healthcheck, Service
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services.activity import busy
from components.services.readiness import port_probe
from components.services.readiness.failure_record import HEALTH_POLL_SECONDS
from components.services.readiness.health_checks import FailedCheck, seconds_to_install_check
from components.services.readiness.listening import ListeningSocket, SocketReport, parse_reports
from components.services.readiness.ports import ContainerPort, ServerPorts, server_ports
from components.services.readiness.startup_dependencies import later_names
from components.stacks.rollouts import rollout, rollout_wait
from tests.support.fake_manager import ACCESS, Manager

NEVER = float("inf")
RESTART_DELAY = 5
NO_CURL = 'OCI runtime exec failed: exec: "curl": executable file not found in $PATH: unknown'


def spec(image, name="s", network="front"):
    template = {"ContainerSpec": {"Image": image}, "Resources": {"Limits": {"MemoryBytes": 2**24}}}
    template["Networks"] = [{"Target": network, "Aliases": [name]}]
    return {"Name": name, "TaskTemplate": template, "Mode": {"Replicated": {"Replicas": 1}}}


class Server(Manager):
    """Its first tasks die after their ``lives``. Each task's log names the task."""

    def __init__(self, clock):
        node = {"ID": "n", "Spec": {"Labels": {"cloudlet.phone": self.phone}}}
        node |= {"Status": {"State": "ready"}, "Description": {"Hostname": "h"}}
        super().__init__(nodes=[node], tasks=Server.tasks, services__s=Server.service)
        self.answers["/services"] = lambda _: [self.service()]
        self.clock, self.began, self.spec = clock, clock.now, spec("web:2")
        self.lives, self.history, self.state = [], [], "running"
        self.error = "exit (1)"
        self.listens_after, self.socket = 0, ("0.0.0.0", 80)

    @property
    def seconds(self):
        return self.clock.now - self.began

    @property
    def is_rolled_back(self):
        return any("rollback" in query for _, _, query in self.sent)

    def service(self):
        state = "updating" if self.seconds < 5 or self.state == "starting" else "completed"
        status = {"State": "rollback_completed" if self.is_rolled_back else state}
        specs = {"Spec": self.spec, "PreviousSpec": spec("web:1")}
        if self.is_rolled_back:
            specs = {"Spec": spec("web:1")}
        return {"ID": "s", "Version": {"Index": 1}, "UpdateStatus": status, **specs}

    def task(self, key, state, desired="shutdown"):
        status = {"State": state, "Err": self.error, "ContainerStatus": {"ContainerID": key}}
        task = {"ID": key, "CreatedAt": key, "Slot": 1, "NodeID": "n", "Status": status}
        return task | {"Spec": self.spec["TaskTemplate"], "DesiredState": desired}

    def tasks(self):
        if self.is_rolled_back:
            return [
                self.task("old", "running", "running")
                | {"Spec": spec("web:1")["TaskTemplate"], "age": 1000}
            ]
        tasks, age = [*self.history], self.seconds
        for number, life in enumerate([*self.lives, NEVER]):
            if age < life:
                states = ("ready", "ready") if age < 0 else (self.state, "running")
                return [self.task(f"t{number}", *states) | {"age": age}, *reversed(tasks)]
            tasks.append(self.task(f"t{number}", "failed"))
            age -= life + RESTART_DELAY
        raise AssertionError

    def request(self, method, path, *more):
        self.log = f"log of {path.split('/')[2]}".encode()
        return super().request(method, path, *more)

    def read_sockets(self, _manager, _node, tasks):
        (task,) = tasks
        socket = ListeningSocket(ip_address(self.socket[0]), ContainerPort(self.socket[1]))
        if self.is_rolled_back:
            socket = ListeningSocket(ip_address("0.0.0.0"), ContainerPort(80))
        sockets = [socket] if task["age"] >= self.listens_after or self.is_rolled_back else []
        return {task["ID"]: SocketReport(age=task["age"], sockets=sockets)}

    def fail_check(self, task, output):
        health = {"Log": [{"ExitCode": -1, "Output": output}]}
        self.answers[f"/containers/{task}/json"] = {"State": {"Health": health}}

    def up(self, before=None, **inputs):
        olds = {"service": "s", "replicas": 1, "spec_digest": "a", "start_seconds": 0, **ACCESS}
        olds |= {"spec": spec("web:1"), "parts": {}, **(before or {})}
        news = {"spec": self.spec, "spec_digest": "b", "takes_back": True, "ports": [80.0]}
        rollout.RolloutProvider().update("s", olds, olds | news | inputs)


@pytest.fixture
def server(clock, monkeypatch):
    made = Server(clock)
    monkeypatch.setattr(rollout, "manager_of", lambda _: nullcontext(made))
    monkeypatch.setattr(port_probe, "read_sockets", made.read_sockets)
    monkeypatch.setattr(rollout_wait, "opened_ports", lambda *_: {ContainerPort(80)})
    return made


def test_a_server_that_listens_at_once_waits_only_for_swarm(server, capsys):
    server.up()
    assert (server.seconds, capsys.readouterr().out) == (pytest.approx(5, abs=0.3), "")


def test_a_server_that_needs_a_minute_is_awaited(server, capsys):
    server.listens_after = 60
    server.up()
    assert 60 < server.seconds < 95
    assert "warning" not in capsys.readouterr().out


@pytest.mark.parametrize("listens_after", [NEVER, 12])
def test_a_late_crash_is_rolled_back_with_the_log_of_its_task(server, listens_after):
    server.lives, server.listens_after = [20], listens_after
    server.history = [server.task("earlier", "failed")]
    with pytest.raises(PhoneError, match="log:\n  log of t0\nthe old version runs again"):
        server.up()
    assert server.is_rolled_back
    assert server.seconds < 22


def test_a_server_that_listens_before_it_loads_is_rolled_back_on_a_slow_phone(server, monkeypatch):
    def read_slowly(*arguments):
        server.clock.sleep(3)
        return server.read_sockets(*arguments)

    monkeypatch.setattr(port_probe, "read_sockets", read_slowly)
    server.lives, server.listens_after = [28], 6
    with pytest.raises(PhoneError, match="the old version runs again"):
        server.up()


def test_a_rollback_is_repeated_if_swarm_has_just_changed_the_service(server):
    def conflict(*_arguments, **_query):
        del server.post
        raise EngineError(server.phone, 500, "update out of sequence")

    server.lives, server.post = [2], conflict
    with pytest.raises(PhoneError, match="the old version runs again"):
        server.up()


def test_a_task_that_ran_out_of_memory_is_reported_with_its_limit(server):
    server.lives = [2]
    server.answers["/containers/t0/json"] = {"State": {"OOMKilled": True}}
    with pytest.raises(PhoneError, match=r"failed: out of memory \(limit 16M\); write more"):
        server.up()


@pytest.mark.parametrize("error", ["exit (137)", "cannot start a stopped process: unknown"])
def test_a_killed_task_is_reported_with_its_limit_even_if_docker_knows_no_reason(server, error):
    server.lives, server.error = [2], error
    with pytest.raises(PhoneError, match=r"perhaps .* out of memory \(limit 16M\)"):
        server.up()


def test_the_failures_of_an_earlier_attempt_do_not_count(server):
    server.history = [server.task(f"earlier{number}", "failed") for number in range(6)]
    server.up()
    assert server.seconds < 6


@pytest.mark.parametrize("reason", ["no rollback", "a starting database", "max_failure_ratio"])
def test_crashes_are_tolerated_with(server, reason):
    server.lives, server.listens_after = [8, 8], 10
    with busy() as other:
        other.server = spec("postgres", "db") if reason == "a starting database" else None
    if reason == "max_failure_ratio":
        server.spec["UpdateConfig"] = {"MaxFailureRatio": 0.5}
    server.up(takes_back=reason != "no rollback")
    assert server.seconds > 36
    assert not server.is_rolled_back


@pytest.mark.parametrize(
    ("socket", "seconds", "problem"),
    [
        (("127.0.0.1", 80), 15, "listens only on 127.0.0.1 at port 80"),
        (("::1", 80), 15, "listens only on ::1 at port 80"),
        (("127.0.0.1", 81), 120, "runs, but does not listen on port 80 after 120 s\n"),
        (("::", 81), 120, "runs, but does not listen on port 80 after 120 s; did you mean port 81"),
    ],
)
def test_an_unreachable_server_is_rolled_back(server, socket, seconds, problem):
    server.socket = socket
    with pytest.raises(PhoneError, match=f"(?s)a task {problem}.*the old version runs again"):
        server.up()
    assert seconds <= server.seconds < seconds + 4


@pytest.mark.parametrize("other", [spec("web:2", "worker"), spec("wiki", "wiki", "elsewhere")])
def test_neither_a_worker_nor_another_stack_delays_a_rollback(server, other):
    server.lives, server.listens_after = [20], NEVER
    with busy() as ended:
        ended.server = other
    with busy() as starting:
        starting.server = other
        with pytest.raises(PhoneError, match="the old version runs again"):
            server.up()
    assert server.seconds < 22


def test_a_service_that_depends_on_the_server_does_not_delay_its_rollback(server):
    server.lives, server.listens_after = [20], NEVER
    with busy() as starting:
        starting.server, starting.needs = spec("nginx", "page"), [server.spec["Name"]]
        with pytest.raises(PhoneError, match="the old version runs again"):
            server.up()
    assert server.seconds < 22


def test_a_service_with_the_same_image_is_awaited_if_the_server_names_it(server):
    server.lives, server.listens_after = [8], 10
    server.spec["TaskTemplate"]["ContainerSpec"]["Env"] = ["BACKEND=http://api:80"]
    with busy() as other:
        other.server = spec("web:2", "api")
        server.up()
    assert not server.is_rolled_back


def test_a_server_does_not_hold_back_a_hostname_that_it_newly_needs(server, capsys):
    server.lives, server.listens_after = [8], NEVER
    server.up(later_names=["login.local"])
    assert "because it may need login.local" in capsys.readouterr().out
    with pytest.raises(PhoneError, match="the old version runs again"):
        server.up(before={"later_names": ["login.local"]})


def test_a_hostname_that_an_upgrade_has_recorded_does_not_count_as_new(server, monkeypatch):
    monkeypatch.setattr(rollout_wait, "recorded_inputs", lambda: {"later_names": ["login.local"]})
    server.lives, server.listens_after = [8], NEVER
    with pytest.raises(PhoneError, match="the old version runs again"):
        server.up(later_names=["login.local"])


def test_a_server_may_need_the_services_that_it_names_and_that_wait_for_it():
    text = """services:
      web: {image: a, command: serve --login=http://login --data=db}
      db: {image: a}
      gate: {image: a, depends_on: [web]}
      login: {image: a, depends_on: [gate]}
    """
    stack = compose.load(text, source="s.yml", stack="s", variables={}, read=str)
    assert later_names(stack.services["web"], stack) == ["login"]


def names_for(settings, waits="[api]"):
    text = f"services:\n  api: {{image: a, {settings}}}\n  app: {{image: a, depends_on: {waits}}}"
    stack = compose.load(text, source="s.yml", stack="s", variables={}, read=str)
    return stack, later_names(stack.services["api"], stack)


@pytest.mark.parametrize(
    ("settings", "is_host"),
    [
        ("command: 'serve http://app/login'", True),
        ("command: 'serve amqp://me:secret@s_app'", True),
        ("command: 'wait-for app:80'", True),
        ("command: 'serve --peers=db:1,tasks.app:$$PORT'", True),
        ("command: 'serve --login-host app'", True),
        ("environment: {PGHOST: app}", True),
        ("environment: {LOGIN_HOSTNAME: app}", True),
        ("command: 'uvicorn app.main:app'", False),
        ("command: 'gunicorn app:app --chdir /srv/app'", False),
        ("command: 'celery -A app worker --host localhost app'", False),
        ("environment: {MARIADB_DATABASE: app}", False),
        ("environment: {DATABASE: 'postgres://app:1secret@db:5432/app'}", False),
        ("environment: {URL: 'https://app.example.com', MAIL: 'me@app.org'}", False),
        ("environment: {HOST: my.app, PEER: 'my.app:80'}", False),
    ],
)
def test_a_name_switches_the_wait_off_only_where_it_is_a_host(settings, is_host):
    assert names_for(settings)[1] == ["app"] * is_host


def test_a_service_that_waits_only_for_the_servers_start_is_not_set_up_after_it():
    stack, _ = names_for("command: 'serve http://app'")
    stack.services["app"] = replace(stack.services["app"], depends_on_started=("api",))
    assert later_names(stack.services["api"], stack) == []


def test_the_rollout_gets_each_kind_of_port():
    text = "services: {s: {image: a, ports: ['1:80', '2:53/udp', '3:9/sctp']}}"
    service = compose.load(text, source="s.yml", stack="s", variables={}, read=str).services["s"]
    found = server_ports(replace(service, proxied_ports=(81,)))
    assert found == ServerPorts(tcp=(80, 81), udp=(53,), of_hostnames=(81,))


def test_a_task_that_has_run_for_long_is_not_awaited(server):
    server.began, server.listens_after = server.began - 1000, NEVER
    with pytest.raises(PhoneError, match="does not listen"):
        server.up(takes_back=False)
    assert server.seconds < 1012


def test_a_phone_that_cannot_be_asked_causes_no_rollback(server, monkeypatch, capsys):
    def silent(*_arguments):
        raise PhoneError("phone-2 does not answer")

    monkeypatch.setattr(port_probe, "read_sockets", silent)
    server.up()
    assert "could not check whether it listens (phone-2 does not" in capsys.readouterr().out
    assert not server.is_rolled_back


@pytest.mark.parametrize("place", ["file", "image"])
def test_a_health_check_takes_the_place_of_the_port(server, place):
    server.listens_after = NEVER
    if place == "file":
        server.spec["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = {"Test": ["CMD", "true"]}
    else:
        server.answers["/containers/t0/json"] = {"State": {"Health": {"Status": "healthy"}}}
    server.up()
    assert server.seconds < 6


def test_a_health_check_without_its_program_is_rolled_back_at_once(server):
    server.state = "starting"
    server.fail_check("t0", NO_CURL)
    with pytest.raises(PhoneError, match=r"lacks the health check's program.*\nthe old version"):
        server.up(check_start_period=0)
    assert server.seconds < 1


@pytest.mark.parametrize(
    ("script", "seconds"),
    [
        ("serve", 0),
        ("apk --no-cache add curl && serve", None),
        ("apt-get update && apt-get install -y curl && serve", None),
    ],
)
def test_a_command_has_time_to_install_its_health_checks_program(script, seconds):
    check = Healthcheck(test=("CMD", "curl", "localhost"))
    service = Service(name="s", image="web", command=("sh", "-c", script), healthcheck=check)
    assert seconds_to_install_check(service) == seconds


def test_a_failing_check_is_shown_with_its_remedy_long_before_up_gives_up(server, capsys):
    server.state = "starting"
    server.fail_check("t0", "connection refused")
    with pytest.raises(PhoneError):
        server.up(start_seconds=30)
    printed = capsys.readouterr().out
    notice = printed[printed.index("is not healthy yet") : printed.index("waiting after 60 s")]
    assert "connection refused" in notice
    assert "healthcheck: {disable: true}" in notice


def test_a_crash_is_not_blamed_on_the_health_check_of_a_replica_that_still_starts(server):
    server.state, server.lives = "starting", [10]
    server.history = [server.task("other", "starting", "running") | {"Slot": 2}]
    server.fail_check("other", "connection refused")
    server.answers["/tasks"] = lambda _: server.clock.sleep(HEALTH_POLL_SECONDS) or server.tasks()
    with pytest.raises(PhoneError, match="log of t0") as raised:
        server.up()
    assert "health check" not in str(raised.value)


def test_a_corrected_health_check_is_not_blamed_for_the_one_before(server):
    server.state, server.lives = "starting", [10]
    server.history = [server.task("earlier", "shutdown")]
    server.fail_check("earlier", NO_CURL)
    with pytest.raises(PhoneError, match="log of t0") as raised:
        server.up(check_start_period=0)
    assert "curl" not in str(raised.value)


@pytest.mark.parametrize(
    ("test", "status", "output", "is_missing"),
    [
        ("curl", -1, NO_CURL, True),
        ("true", -1, 'exec: "/bin/sh": stat /bin/sh: no such file or directory', True),
        ("/check", 1, "exec /check: exec format error", True),
        ("curl url 2>/dev/null", 127, "", True),
        ("curl url || exit 1", 1, "/bin/sh: 1: curl: not found\n", True),
        ("curl url || wget -q url || exit 1", 1, "/bin/sh: curl: not found", False),
        ("check.sh", 1, "sh: tput: not found\nconnection refused", False),
        ("/check", 1, "dial unix /run/app.sock: connect: no such file or directory", False),
        ("test -e /ready", 1, "", False),
    ],
)
def test_a_check_that_may_yet_pass_does_not_lack_its_program(test, status, output, is_missing):
    assert FailedCheck(status=status, output=output, test=[test]).lacks_its_program is is_missing


@pytest.mark.parametrize(
    ("digits", "addresses"),
    [
        ("00000000", ["0.0.0.0"]),
        ("0100007F", ["127.0.0.1"]),
        ("0" * 32, ["::"]),
        ("00000000000000000000000001000000", ["::1"]),
        ("0000000000000000FFFF00000100007F", ["127.0.0.1"]),
        pytest.param("0B00007F", [], id="Docker's name server"),
    ],
)
def test_the_kernels_addresses_are_understood(digits, addresses):
    sockets = [ListeningSocket(ip_address(address), ContainerPort(8000)) for address in addresses]
    reports = parse_reports(f"Welcome\nc 250 {digits}:1F40\n")
    assert reports == {"c": SocketReport(age=2.5, sockets=sockets)}
