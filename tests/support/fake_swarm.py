"""A swarm that lives in memory, behind the few paths of Docker's API that cloudlet uses."""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from components.members import (
    addresses,
    joining,
    leaving,
    membership,
    node_certificates,
    portainer_agents,
    reaching,
    swarm_end,
    swarm_init,
    unlisted,
)
from components.remote import swarm_api as managers
from components.remote.engine_api import EngineError
from components.remote.ssh import Host, UnreachableError
from components.services import stopping
from components.services.stopping import TASK_LABEL

SWARM = "swarm-1"
TOKENS = {"Manager": "token-manager", "Worker": "token-worker"}


@dataclass(kw_only=True)
class Node:
    """A phone, as it sees itself (``swarm``) and as the managers see it.

    ``phone`` is its name in the configuration, the hostname where that is left out; ``address``
    what it told the others, ``heard_at`` where it connects from. A manager ``votes`` a while
    after its promotion. Until a join is complete, the phone knows only its ``join_address``.
    """

    hostname: str
    phone: str = ""
    role: str = "worker"
    swarm: str = SWARM
    on: bool = True
    listed: bool = True
    availability: str = "active"
    labels: dict[str, str] = field(default_factory=dict[str, str])
    address: str = ""
    heard_at: str = ""
    remote_managers: tuple[str, ...] = ()
    leads: bool = False
    votes: bool = True
    listed_state: str = "ready"
    own_state: str = "active"
    join_address: str = ""
    error: str = ""

    @property
    def name(self) -> str:
        return self.phone or self.hostname

    def entry(self, key: str) -> dict[str, Any]:
        has_vote = (self.role == "manager" or self.leads) and self.votes
        reachability = "reachable" if self.on else "unreachable"
        manages = {
            "Reachability": reachability,
            "Addr": f"{self.address or self.hostname}:2377",
            "Leader": self.leads,
        }
        return {
            "ID": key,
            "Version": {"Index": 1},
            "Description": {"Hostname": self.hostname, "TLSInfo": {"TrustRoot": "root"}},
            "Status": {
                "State": self.listed_state if self.on and self.swarm == SWARM else "down",
                "Addr": self.heard_at or "0.0.0.0",
            },
            "Spec": {"Role": self.role, "Availability": self.availability, "Labels": self.labels},
            "ManagerStatus": manages if has_vote else None,
        }


class Swarm:
    """Nodes by id. ``log`` has what was asked of the engines, in order; ``bodies`` and
    ``queries`` what came with it; ``tasks`` the states of every node's; ``unlisted`` ids of nodes
    that vote until another leader comes."""

    def __init__(self, **nodes: Node) -> None:
        self.nodes = nodes
        self.log: list[str] = []
        self.bodies: list[Any] = []
        self.queries: list[dict[str, Any]] = []
        self.dockers_run = True
        self.tasks: list[str] = []
        self.spec: dict[str, Any] = {}
        self.unlisted: list[str] = []
        self.elects_at_once = True
        # Services, networks, secrets and configs, by kind.
        self.objects: dict[str, list[Any]] = {}
        # By phone, the containers of its tasks, with the seconds that each may take to stop.
        self.running: dict[str, dict[str, int]] = {}
        # By container, the images of the service `s`, which each node seems to run.
        self.images: dict[str, str] = {}
        # That of every node; without one, it follows the spec.
        self.certificate: node_certificates.Certificate | None = None
        # A rotation of the root certificate ends once all phones are on.
        self.is_rotating = False
        self.rotations = 0

    @property
    def tokens(self) -> dict[str, str]:
        return {role: token + "'" * self.rotations for role, token in TOKENS.items()}

    def go_on_rotating(self) -> None:
        if self.is_rotating and all(node.on for node in self.nodes.values()):
            self.is_rotating, self.certificate = False, None
            self.rotations += 1

    def read_certificate(self, host: Host) -> node_certificates.Certificate:
        with self.engine(host) as client:
            expiry = client.get("/swarm")["Spec"]["CAConfig"]["NodeCertExpiry"]
        lifetime = timedelta(seconds=expiry / 10**9)
        return self.certificate or node_certificates.Certificate(lifetime=lifetime)

    def id_of(self, name: str) -> str:
        return next(
            (key for key, node in self.nodes.items() if node.name == name and node.swarm), ""
        )

    @contextmanager
    def engine(self, host: Host, _seconds: float = 0.0) -> Generator[Engine]:
        if any(node.name == host.name and not node.on for node in self.nodes.values()):
            raise UnreachableError(f"{host.name} does not answer")
        yield Engine(self, host.name)

    @contextmanager
    def any_manager(
        self, hosts: Sequence[Host], swarm_id: str, *, ask_last: str = ""
    ) -> Generator[Engine]:
        for host in sorted(hosts, key=lambda host: host.name == ask_last):
            node = self.nodes.get(self.id_of(host.name))
            if node and node.on and node.role == "manager" and node.swarm == swarm_id:
                yield Engine(self, host.name)
                return
        raise managers.NoManagerError("no manager of the swarm answers")

    def patch(self, monkeypatch: pytest.MonkeyPatch) -> None:
        for module in (joining, leaving, portainer_agents, stopping, swarm_init):
            monkeypatch.setattr(module, "engine", self.engine)
        for module in (membership, swarm_init, unlisted):
            monkeypatch.setattr(module, "any_manager", self.any_manager)
        for module in (membership, swarm_end):
            monkeypatch.setattr(module, "manager_of", self.manager_of)
        monkeypatch.setattr(leaving, "delete_certificate_keys", lambda _host: None)
        monkeypatch.setattr(node_certificates, "read", self.read_certificate)
        monkeypatch.setattr(addresses, "survey", self.no_survey)
        monkeypatch.setattr(reaching, "connects", lambda _host, _target: True)
        monkeypatch.setattr(swarm_end.lab_lock, "acquire", lambda _hosts: [])
        monkeypatch.setattr(membership, "cached_survey", self.recent)
        monkeypatch.setattr(membership, "cached", lambda _key, make, _seconds: make())
        monkeypatch.setattr(unlisted, "PROPAGATION_TIMEOUT_SECONDS", 0.0)

    def fail_once(self, path: str, error: Exception, *, takes_effect: bool, monkeypatch) -> None:
        """The next POST to this path raises the error."""
        post = Engine.post

        def fail(client: Engine, asked: str, *body: Any, **query: Any) -> None:
            if asked != path or takes_effect:
                post(client, asked, *body, **query)
            if asked == path:
                monkeypatch.setattr(Engine, "post", post)
                raise error

        monkeypatch.setattr(Engine, "post", fail)

    def elect_after(self, seconds: float, clock) -> None:
        """A leader hands over only if it stays demoted for so long."""
        self.elects_at_once = False

        def hand_over() -> None:
            for node in self.nodes.values():
                if node.leads and node.role == "worker" and clock.now >= seconds:
                    self.elect(node)

        clock.on_sleep = hand_over

    def elect(self, last: Node) -> None:
        """Another manager leads, and looks at once who votes without being listed."""
        last.leads = False
        others = [node for node in self.nodes.values() if node.role == "manager"]
        next(node for node in others if node is not last and node.listed).leads = True
        self.unlisted.clear()

    def recent(self, host: Host) -> Any:
        """What a survey says of the phone's own belief."""
        if any(node.name == host.name and not node.on for node in self.nodes.values()):
            return None
        key = self.id_of(host.name)
        address = self.nodes[key].address if key else ""
        state = self.nodes[key].own_state if key else "inactive"
        return SimpleNamespace(
            swarm=SimpleNamespace(state=state, node_id=key, address=address),
            docker=SimpleNamespace(state="running" if self.dockers_run else "stopped"),
        )

    def no_survey(self, host: Host) -> Any:
        raise UnreachableError(f"{host.name} does not answer")

    def manager_of(self, props: dict[str, Any]) -> Any:
        hosts = [Host.from_inputs(manager) for manager in props["managers"]]
        return self.any_manager(hosts, props["swarm_id"])


class Engine:
    """One phone's engine."""

    def __init__(self, swarm: Swarm, phone: str) -> None:
        self._swarm = swarm
        self.phone = phone

    def get(self, path: str, **_query: Any) -> Any:
        nodes = self._swarm.nodes
        match path.strip("/").split("/"):
            case ["info"]:
                return {"Swarm": self._state()}
            case ["nodes"]:
                return [node.entry(key) for key, node in nodes.items() if node.listed]
            case ["nodes", key]:
                return nodes[key].entry(key)
            case ["swarm"]:
                cluster = self._state().get("Cluster", {"ID": SWARM, "Spec": {}})
                spec = {"CAConfig": {"NodeCertExpiry": 1}, **cluster["Spec"], **self._swarm.spec}
                fixed = {"DataPathPort": 4789, "Version": {"Index": 1}}
                root = {
                    "JoinTokens": self._swarm.tokens,
                    "RootRotationInProgress": self._swarm.is_rotating,
                    "TLSInfo": {"TrustRoot": "root"},
                }
                self._swarm.go_on_rotating()
                return {**cluster, **fixed, **root, "Spec": deepcopy(spec)}
            case ["tasks"]:
                states = [{"Status": {"State": state}} for state in self._swarm.tasks]
                states += [
                    {
                        "ServiceID": "s",
                        "Status": {"State": "running", "ContainerStatus": {"ContainerID": name}},
                        "Spec": {"ContainerSpec": {"Image": image}},
                    }
                    for name, image in self._swarm.images.items()
                ]
                return states + [
                    {"ID": name, "Spec": {"ContainerSpec": {"StopGracePeriod": grace * 10**9}}}
                    for tasks in self._swarm.running.values()
                    for name, grace in tasks.items()
                ]
            case ["containers", "json"]:
                tasks = self._swarm.running.get(self.phone, {})
                return [{"Id": name, "Labels": {TASK_LABEL: name}} for name in tasks]
            case ["services" | "networks" | "secrets" | "configs" as kind]:
                return self._swarm.objects.get(kind, [])
            case ["services", key]:
                return next(it for it in self._swarm.objects["services"] if it["ID"] == key)
        raise AssertionError(path)

    def post(self, path: str, body: Any = None, **query: Any) -> None:
        swarm, key = self._swarm, self._swarm.id_of(self.phone)
        swarm.log.append(f"{self.phone}: POST {path}")
        swarm.bodies.append(body)
        swarm.queries.append(query)
        match path.strip("/").split("/"):
            case ["swarm", "join"]:
                roles = {token: name for name, token in swarm.tokens.items()}
                role = roles[body["JoinToken"]].lower()
                known = next(
                    (node for node in swarm.nodes.values() if node.name == self.phone), None
                )
                swarm.nodes[f"id-{len(swarm.nodes)}"] = Node(
                    hostname=(known and known.hostname) or self.phone,
                    phone=self.phone,
                    role=role,
                    availability=body.get("Availability", "active"),
                )
            case ["swarm", "init"]:
                swarm.nodes["first"] = Node(hostname=self.phone, role="manager")
            case ["swarm", "update"]:
                swarm.is_rotating |= "ForceRotate" in body["CAConfig"]
            case ["containers", name, "stop"]:
                swarm.images.pop(name, None)
            case ["swarm", "leave"]:
                swarm.nodes[key].swarm = ""
            case ["nodes", other, "update"]:
                node = swarm.nodes[other]
                if (node.role, body["Role"]) == ("manager", "worker") and not node.votes:
                    raise EngineError(self.phone, 404, "can't find manager in raft memberlist")
                if node.leads and body["Role"] == "worker" and swarm.elects_at_once:
                    swarm.elect(node)
                node.role, node.availability = body["Role"], body["Availability"]
                node.labels = body["Labels"]
            case _:
                raise AssertionError(path)

    def delete(self, path: str, **_query: Any) -> None:
        self._swarm.log.append(f"{self.phone}: DELETE {path}")
        key = path.rpartition("/")[2]
        if self._swarm.nodes[key].role == "manager" and self._swarm.nodes[key].votes:
            raise EngineError(self.phone, 400, "is a cluster manager")
        node = self._swarm.nodes[key]
        if node.on and self._swarm.id_of(node.name) == key:
            # The phone takes itself for a member until it leaves.
            node.listed = False
        else:
            del self._swarm.nodes[key]

    def _state(self) -> dict[str, Any]:
        key = self._swarm.id_of(self.phone)
        node = self._swarm.nodes.get(key)
        if node is None:
            return {"NodeID": "", "LocalNodeState": "inactive", "ControlAvailable": False}
        control = node.role == "manager"
        state = {"NodeID": key, "LocalNodeState": node.own_state, "ControlAvailable": control}
        state |= {"NodeAddr": node.address, "Error": node.error}
        if node.join_address:
            known = [{"NodeID": "", "Addr": node.join_address}]
            return state | {"ControlAvailable": False, "RemoteManagers": known}
        state["RemoteManagers"] = [{"NodeID": "x", "Addr": addr} for addr in node.remote_managers]
        if node.swarm == SWARM:
            state["RemoteManagers"] += [{"NodeID": key, "Addr": ""} for key in self._swarm.unlisted]
        if not control or node.swarm == "lost":
            return state
        labels = {} if node.swarm == "theirs" else {swarm_init.MANAGED_LABEL: "true"}
        return state | {"Cluster": {"ID": node.swarm, "Spec": {"Labels": labels}}}
