"""A service that starts from no tasks, so that Swarm reports no update and watches nothing."""

from contextlib import nullcontext

import pytest

from components.services.activity import busy
from components.services.readiness import needed_servers, port_probe
from components.services.readiness.listening import parse_reports
from components.services.readiness.ports import AwaitedPorts, ContainerPort
from components.services.readiness.waiting import ServiceFailedError, Startup, wait_converged
from tests.support.fake_manager import Manager
from tests.support.updated_service import NEVER, RESTART_DELAY

HOUR = 3600
# Swarm needs this long to start a task.
CREATION = 0.5
KINDS = ["server", "health check", "worker"]


def spec(name, *environment):
    container = {"Image": name, "Env": environment, "Healthcheck": {"Test": ["NONE"]}}
    template = {"ContainerSpec": container, "Networks": [{"Target": "net", "Aliases": [name]}]}
    return {"Name": name, "TaskTemplate": template, "Mode": {"Replicated": {"Replicas": 1}}}


class Stack(Manager):
    """Each task of `web` that starts before ``works_from`` dies after ``life`` seconds. A good one
    is ready ``loading`` seconds later. `db` opens each of ``db_ports`` at the given time."""

    def __init__(self, clock, monkeypatch):
        super().__init__(nodes=[])
        self.clock, self.began = clock, clock.now
        self.web, self.db = spec("web", "DB_HOST=db"), spec("db")
        self.works_from, self.life, self.loading, self.address = 0, 0.3, 0, "00000000"
        self.db_ports, self.exposed, self.has_check = {5432: 0}, [5432], False
        self.answers["/services/web"] = lambda _: {"Spec": self.web}
        self.answers["/services"] = lambda _: [{"Spec": self.web}, {"Spec": self.db}]
        self.answers["/containers/db/json"] = lambda _: {
            "Config": {"ExposedPorts": {f"{port}/tcp": {} for port in self.exposed}}
        }
        monkeypatch.setattr(port_probe, "read_sockets", self.read_sockets)
        monkeypatch.setattr(needed_servers, "engine_of_node", lambda *_: nullcontext(self))

    @property
    def seconds(self):
        return self.clock.now - self.began

    def get(self, path, **query):
        if path != "/tasks":
            return super().get(path, **query)
        if query["filters"]["service"] == ["db"]:
            return [self.task("db", "running", "running")]
        ended, start = [], CREATION
        while start < self.works_from and start + self.life <= self.seconds:
            ended.append(self.task(f"t{len(ended):04}", "failed", "shutdown"))
            start += self.life + RESTART_DELAY
        age, key = self.seconds - start, f"t{len(ended):04}"
        is_ready = start >= self.works_from and age >= self.loading
        state = "starting" if self.has_check and not is_ready else "running"
        last = self.task(key, "ready", "ready") if age < 0 else self.task(key, state, "running")
        return [*ended[-4:], last | {"age": age, "listens": is_ready}]

    def task(self, key, state, desired):
        status = {"State": state, "Err": "exit (1)", "ContainerStatus": {"ContainerID": key}}
        task = {"ID": key, "CreatedAt": key, "Slot": 1, "NodeID": "n", "Status": status}
        return task | {"Spec": self.web["TaskTemplate"], "DesiredState": desired}

    def read_sockets(self, _manager, _node, tasks):
        (task,) = tasks
        if task["ID"] == "db":
            ports = [port for port, since in self.db_ports.items() if since <= self.seconds]
            return parse_reports(f"db 0 {' '.join(f'00000000:{port:04X}' for port in ports)}")
        socket = f"{self.address}:0050" if task["listens"] else ""
        return parse_reports(f"{task['ID']} {task['age'] * 100:.0f} {socket}")

    def start_database(self, *, is_ready=False):
        with busy() as work:
            work.server, work.is_ready = self.db, is_ready

    def wait(self, kind="server", **startup):
        self.has_check = kind == "health check"
        if self.has_check:
            self.web["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = {"Test": ["CMD", "true"]}
        ports = AwaitedPorts(ports=frozenset([ContainerPort(80)] * (kind == "server")))
        startup = {"rolls_back": True, "may_serve": True, "listen_seconds": HOUR, **startup}
        wait_converged(self, "web", HOUR, startup=Startup(ports=ports, **startup))

    def seconds_until_it_fails(self, kind="server", match="exit \\(1\\)", **startup):
        with pytest.raises(ServiceFailedError, match=match):
            self.wait(kind, **startup)
        return self.seconds


@pytest.fixture
def stack(clock, monkeypatch):
    return Stack(clock, monkeypatch)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("life", [0.3, 3])
class TestAVersionThatExitsAtOnce:
    @pytest.fixture(autouse=True)
    def _never_works(self, stack, life):
        stack.works_from, stack.life = NEVER, life

    def test_fails_at_its_first_exit(self, stack, kind):
        assert stack.seconds_until_it_fails(kind) < 5

    @pytest.mark.parametrize("is_ready", [True, False])
    def test_fails_soon_after_the_restart_of_its_database(self, stack, kind, is_ready):
        stack.start_database(is_ready=is_ready)
        assert stack.seconds_until_it_fails(kind) < 15

    def test_does_not_wait_for_a_worker_beside_it(self, stack, kind):
        stack.web, stack.db_ports, stack.exposed = spec("web"), {}, []
        stack.start_database()
        assert stack.seconds_until_it_fails(kind) < 15

    def test_does_not_wait_for_its_own_proxy(self, stack, kind):
        with busy() as proxy:
            proxy.server = spec("proxy", "UPSTREAM=http://web:80")
            assert stack.seconds_until_it_fails(kind) < 5

    def test_fails_in_the_end_if_its_database_never_listens(self, stack, kind):
        stack.db_ports = {}
        stack.start_database()
        assert stack.seconds_until_it_fails(kind) < 110


@pytest.mark.parametrize("kind", KINDS)
class TestAGoodVersion:
    @pytest.mark.parametrize("seconds", [2, 20, 70])
    @pytest.mark.parametrize(
        ("setting", "exposed", "side_ports"),
        [
            pytest.param("DB_HOST=db", [], {}, id="named"),
            pytest.param("MODE=fast", [5432], {}, id="its address is in the code"),
            pytest.param("URL=amqp://db:5432", [], {4369: 0}, id="named port"),
            pytest.param("URL=amqp://db", [4369, 5432], {4369: 0}, id="side port"),
        ],
    )
    def test_may_fail_until_its_database_listens(
        self, stack, kind, seconds, setting, exposed, side_ports
    ):
        stack.web, stack.exposed = spec("web", setting), exposed
        stack.db_ports = {5432: seconds, **side_ports}
        # The database refuses clients for a moment longer.
        stack.works_from = seconds + 3
        stack.start_database()
        stack.wait(kind)

    def test_may_fail_for_a_moment_before_its_databases_rollout_begins(self, stack, kind):
        stack.db["Mode"], stack.works_from = {"Replicated": {"Replicas": 0}}, 4
        stack.wait(kind)

    def test_may_migrate_for_long(self, stack, kind):
        stack.loading = 2000
        stack.wait(kind)


def test_a_task_that_started_before_its_database_may_fail_long_after_it(stack):
    stack.life, stack.works_from, stack.db_ports = 40, 10, {5432: 10}
    with busy() as database:
        database.server = stack.db
    stack.wait()


def test_the_users_time_to_listen_comes_first(stack, monkeypatch):
    monkeypatch.setenv("CLOUDLET_LISTEN_TIMEOUT", "30")
    stack.loading = NEVER
    assert 30 < stack.seconds_until_it_fails(match="does not listen on port 80 after 30 s") < 35


@pytest.mark.parametrize(
    ("startup", "seconds"),
    [({}, 120), ({"listen_seconds": 0}, 15), ({"listen_seconds": 0, "rolls_back": False}, 120)],
)
def test_a_server_may_set_up_its_data_on_the_loopback_address(stack, startup, seconds):
    stack.address = "0100007F"
    took = stack.seconds_until_it_fails(match="listens only on 127.0.0.1", **startup)
    assert seconds < took < seconds + 5


def test_a_server_may_wait_for_its_database_before_it_listens(stack):
    stack.loading = 400
    with busy() as database:
        database.server = stack.db
        stack.wait(listen_seconds=0)
