"""Three managers in memory, with Swarm's rules for names and versions, and with one fault."""

import json
from contextlib import contextmanager
from copy import deepcopy
from itertools import count

from components.remote import pace, swarm_api
from components.remote.engine_api import Engine, EngineError, NoLeaderError
from components.remote.ssh import Host, NoAnswerError, UnreachableError

HOSTS = [Host(name=name, host=name, port=22, user="u", key_file="k") for name in "abc"]
ACCESS = {"managers": [host.to_inputs() for host in HOSTS], "swarm_id": "ours"}
KINDS = ("services", "networks", "secrets", "configs")
FAULTS = ("timeout", "lost leader", "lost reply", "timeout after the commit", "dead manager")
ELECTION_SECONDS = 35
_DEADLINE = "rpc error: code = DeadlineExceeded desc = context deadline exceeded"


class UnsteadySwarm:
    """``objects`` has Docker's objects by kind and id, and ``changes`` each accepted write."""

    def __init__(self, monkeypatch, clock, *, allows_stalls=True):
        self.objects = {kind: {} for kind in (*KINDS, "nodes", "tasks")}
        self.cluster = {"ID": "ours", "Version": {"Index": 1}, "Spec": {"CAConfig": {}}}
        self.changes, self.requests = [], 0
        self.off, self.leaderless_until = set(), 0.0
        self._clock, self._ids, self._fault = clock, count(1), (0, "")
        monkeypatch.setattr(swarm_api, "engine", self._engine)
        if allows_stalls:
            pace.allow_stalls()

    def add(self, kind, spec):
        key = f"{kind}-{next(self._ids)}"
        shown = {"Id": key, **spec} if kind == "networks" else {"ID": key, "Spec": spec}
        self.objects[kind][key] = {**deepcopy(shown), "Version": {"Index": 1}}
        return key

    def fail(self, fault, *, request=1):
        """The fault meets the request with this number, counted from now."""
        self._fault = (self.requests + request, fault)

    @contextmanager
    def _engine(self, host):
        if host.name in self.off:
            raise UnreachableError(f"{host.name} does not answer")
        yield _Client(self, host)

    def answer(self, phone, method, path, query, body):
        self.requests += 1
        fault = self._fault[1] if self._fault[0] == self.requests else ""
        if fault == "lost leader":
            self.leaderless_until = self._clock.now + ELECTION_SECONDS
        if fault == "dead manager":
            self.off.add(phone)
        if fault == "timeout" or phone in self.off:
            self._clock.now += 30
            raise NoAnswerError(f"{phone}: Docker did not answer")
        if self._clock.now < self.leaderless_until:
            return _without_leader(phone, method, path)
        answer = self._serve(phone, method, path, query, body)
        if fault == "lost reply":
            raise NoAnswerError(f"{phone}: the connection broke")
        if fault == "timeout after the commit":
            raise NoLeaderError(phone, 500, _DEADLINE)
        return answer

    def _serve(self, phone, method, path, query, body):
        kind, *rest = path.strip("/").split("/")
        if kind == "info":
            return {"Swarm": {"ControlAvailable": True, "Cluster": self.cluster}}
        if kind != "swarm" and not rest:
            return [*self.objects[kind].values()]
        if rest == ["create"]:
            if self._find(kind, body["Name"]):
                raise EngineError(phone, 409, f"{body['Name']} already exists")
            self.changes.append(path)
            return {"Id" if kind == "networks" else "ID": self.add(kind, body)}
        item = self.cluster if kind == "swarm" else self._find(kind, rest[0])
        if item is None:
            raise EngineError(phone, 404, f"{rest[0]} not found")
        if method == "DELETE":
            del self.objects[kind][rest[0]]
        elif method == "POST":
            if query["version"] != item["Version"]["Index"]:
                raise EngineError(phone, 500, "update out of sequence")
            spec = item["PreviousSpec"] if "rollback" in query else deepcopy(body)
            item.update(PreviousSpec=item["Spec"], Spec=spec)
            item["UpdateStatus"] = {"State": "rollback_started" if "rollback" in query else ""}
            item["Version"]["Index"] += 1
        if method != "GET":
            self.changes.append(path)
        return item

    def _find(self, kind, term):
        for key, item in self.objects[kind].items():
            if term in (key, item.get("Spec", item).get("Name")):
                return item
        return None


def _without_leader(phone, method, path):
    """Docker hides Swarm's error in its answers about itself and about networks."""
    if path == "/info":
        return {"Swarm": {"ControlAvailable": True}}
    if path == "/networks":
        return []
    if path.startswith("/networks/") and method != "POST":
        raise EngineError(phone, 404, "network not found")
    raise NoLeaderError(phone, 503, "The swarm does not have a leader")


class _Client(Engine):
    def __init__(self, swarm, host):
        self._swarm, self.host, self.phone = swarm, host, host.name

    def request(self, method, path, query, body=None, headers=None):
        return json.dumps(self._swarm.answer(self.phone, method, path, query, body)).encode()
