"""A manager with one replica of a service, which `up` updates from `web:1` to `web:2`."""

from contextlib import nullcontext
from dataclasses import dataclass, field

from components.services.readiness import port_probe
from components.services.readiness.listening import parse_reports
from components.stacks.rollouts import rollout
from tests.support.fake_manager import ACCESS, Manager

NEVER = float("inf")
RESTART_DELAY = MONITOR = 5


@dataclass
class Program:
    """What each task of a version does. ``ports`` has the age from which a port such as 80 or
    "53/udp" is open. Its first tasks end after their ``lives``, which Swarm reports ``lag`` later.
    """

    ports: dict = field(default_factory=lambda: {80: 0})
    lives: tuple = ()
    end: str = "failed"
    lag: float = 0
    closes_at: float = NEVER


def spec(image, network="front"):
    container = {"Image": image, "Healthcheck": {"Test": ["NONE"]}}
    template = {"ContainerSpec": container, "Networks": [{"Target": network}]}
    labels = {"com.docker.stack.namespace": "shop"}
    mode = {"Replicated": {"Replicas": 1}}
    return {"Name": "s", "Labels": labels, "TaskTemplate": template, "Mode": mode}


def _socket(port):
    number, _, protocol = str(port).partition("/")
    return f"00000000:{int(number):04X}" + (f"/{protocol}" if protocol else "")


class UpdatedService(Manager):
    """``before`` runs until the update, then ``new``, and after a rollback ``restored``."""

    def __init__(self, clock, monkeypatch):
        node = {"ID": "n", "Spec": {"Labels": {"cloudlet.phone": self.phone}}}
        node |= {"Status": {"State": "ready"}, "Description": {"Hostname": "h"}}
        super().__init__(nodes=[node], networks=[])
        self.answers["/tasks"] = lambda _: self.tasks()
        self.answers["/services/s"] = lambda _: self.service()
        self.answers["/services"] = lambda _: [self.service()]
        self.clock, self.began, self.probed = clock, clock.now, set()
        self.error = "exit (1)"
        self.old_spec, self.new_spec = spec("web:1"), spec("web:2")
        self.before, self.new, self.restored = Program(), Program(), Program()
        self.phase, self.changed_at, self.is_resumed = "before", clock.now - 1000, False
        monkeypatch.setattr(rollout, "manager_of", lambda _: nullcontext(self))
        monkeypatch.setattr(rollout, "update_service", lambda *_, **__: self.enter("new"))
        monkeypatch.setattr(port_probe, "read_sockets", self.read_sockets)

    @property
    def seconds(self):
        return self.clock.now - self.began

    def enter(self, phase):
        self.phase, self.changed_at = phase, self.clock.now

    def post(self, path, body=None, **query):
        super().post(path, body, **query)
        if "rollback" in query:
            self.enter("restored")
        else:
            self.is_resumed = True

    def update_state(self):
        age, lives = self.clock.now - self.changed_at, getattr(self, self.phase).lives
        states = ["updating", "paused", "completed"]
        if self.phase == "restored":
            states = ["rollback_started", "rollback_paused", "rollback_completed"]
        if lives and lives[0] <= min(age, MONITOR):
            return states[1]
        return states[0] if age < MONITOR else states[2]

    def service(self):
        specs = {"Spec": self.old_spec}
        if self.phase == "new":
            specs = {"Spec": self.new_spec, "PreviousSpec": self.old_spec}
        status = {} if self.is_resumed else {"State": self.update_state()}
        return {"ID": "s", "Version": {"Index": 1}, "UpdateStatus": status, **specs}

    def task(self, number, state, desired, age=0):
        key = f"{self.phase}{number}"
        status = {"State": state, "Err": self.error, "ContainerStatus": {"ContainerID": key}}
        task = {"ID": key, "CreatedAt": key, "Slot": 1, "NodeID": "n", "Status": status, "age": age}
        return task | {"Spec": self.service()["Spec"]["TaskTemplate"], "DesiredState": desired}

    def tasks(self):
        program, age, ended = getattr(self, self.phase), self.clock.now - self.changed_at, []
        for number, life in enumerate([*program.lives, NEVER]):
            if age < life + program.lag:
                state = "ready" if age < 0 else "running"
                return [self.task(number, state, state, age) | {"life": life}, *ended]
            ended.append(self.task(number, program.end, "shutdown"))
            age -= life + program.lag + RESTART_DELAY
        raise AssertionError

    def read_sockets(self, _manager, _node, tasks):
        self.probed.add(self.phase)
        (task,) = tasks
        program, age = getattr(self, self.phase), task["age"]
        if age >= task["life"]:
            return {}
        ports = [port for port, since in program.ports.items() if since <= age < program.closes_at]
        return parse_reports(f"{task['ID']} {age * 100:.0f} {' '.join(map(_socket, ports))}")

    def up(self, before=None, **inputs):
        """``inputs`` are those of both versions, unless the old one has others in ``before``."""
        both = {"service": "s", "replicas": 1, "start_seconds": 0, "parts": {}, **ACCESS}
        both |= {"takes_back": True, "ports": [80.0], **inputs}
        olds = both | {"spec": self.old_spec, "spec_digest": "a", **(before or {})}
        news = both | {"spec": self.new_spec, "spec_digest": "b"}
        rollout.RolloutProvider().update("s", olds, news)
