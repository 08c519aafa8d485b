"""An imitated lab whose services get the real `RolloutProvider`, and the real handovers.

It keeps Pulumi's state as the engine does: a Drain's inputs before the rollout, and the rollout's
properties only after its success. Its Swarm refuses what a real one refuses.
"""

import copy
import hashlib
import json
from contextlib import suppress
from types import SimpleNamespace

import components.dynamic
from components.base.polling import clock
from components.compose.model import services_by_name
from components.compose.storage import home_constraint
from components.dynamic.props import PREVIEW
from components.handover import after_rollback, predecessors, service_plan, services, unfinished
from components.handover.claims import Claims
from components.remote import host_cache, parallel
from components.remote.engine_api import EngineError
from components.services import stack_order
from components.services.specs import docker_spec
from components.services.specs.adoption import idle_service
from components.stacks import succession
from components.stacks.rollouts import rollout, rollout_wait
from components.state.raw import dynamic
from tests.support.imitated_lab import ImitatedLab, Machine


class StrictMachine(Machine):
    def get(self, path, filters=None, **more):
        found = super().get(path, filters, **more)
        if path == "/services" and "label" in (filters or ()):
            keys = {label.partition("=")[0] for label in filters["label"]}
            return [it for it in found if keys <= it["Spec"]["Labels"].keys()]
        return found

    def request(self, _method, path, query, spec, _headers):
        self.post(path, spec, **query)

    def post(self, path, spec, **query):
        if path.startswith("/services/"):
            name = spec["Name"]
            if query["version"] != self._service(name)["Version"]["Index"]:
                raise EngineError(self.phone, 500, "update out of sequence")
            others = (it for key, it in self.lab.swarm.items() if key != name)
            if any(_mesh_ports(spec) & _mesh_ports(other) for other in others):
                raise EngineError(self.phone, 400, "port is already in use by service")
            self.lab.previous[name] = self.lab.swarm[name]
        super().post(path, copy.deepcopy(spec), **query)


def _mesh_ports(spec):
    ports = spec.get("EndpointSpec", {}).get("Ports") or ()
    return {it["PublishedPort"] for it in ports if it["PublishMode"] == "ingress"}


class LabWithRollouts(ImitatedLab):
    """``state`` has Pulumi's resources by service and type. ``previous`` is Swarm's last spec."""

    def __init__(self, folder, monkeypatch):
        self.state, self.previous, self._slept, self._site = {}, {}, 0.0, None
        super().__init__(folder, monkeypatch)
        self.machines = {
            name: StrictMachine(self, name, it.free) for name, it in self.machines.items()
        }
        for owner, name, imitation in [
            (clock, "sleep", self._sleep),
            (clock, "now", lambda: self._slept),
            (after_rollback, "_saved", lambda _: self._saved),
            (rollout, "_site", lambda _: self._site),
            (components.dynamic, "echo", self._say),
            (rollout_wait, "wait_converged", lambda *it, **_: self._converge(*it[:2])),
            (rollout_wait, "roll_back", self._roll_back),
            (predecessors, "wait_converged", self._converge),
            (predecessors, "opened_ports", lambda *_: None),
            (unfinished, "echo", self._say),
            (parallel, "Thread", _in_this_thread),
            (unfinished, "Thread", _in_this_thread),
            (services, "show", self._say),
        ]:
            monkeypatch.setattr(owner, name, imitation)

    def _sleep(self, seconds):
        self._slept += seconds

    def _roll_back(self, _manager, name, **_):
        with suppress(EngineError):
            version = self.revisions[name]
            self.machines["a"].post("/services/", self.previous[name], version=version)
        return f"{name} is rolled back"

    def _deploy(self, check, options):
        declared = services_by_name(self.specs)
        self._claims = {name: Claims.of_service(it, spec) for name, (spec, it) in declared.items()}
        self._saved = [*self.state.values()]
        plan = service_plan.plan(self._saved, self._claims)
        self._plans = SimpleNamespace(
            services=plan,
            specs=self.specs,
            forced=plan.may_be_stopped,
            has_work=bool(plan.may_be_stopped),
            guarded_stacks=[],
            detached=(),
            converted=(),
        )
        if self._plans.has_work:
            unfinished.watch({"swarm_id": "swarm", "managers": []}, plan.may_be_stopped)
        if is_deployed := super()._deploy(check, options):
            self.state = {key: it for key, it in self.state.items() if key[0] in declared}
            self.swarm = {name: it for name, it in self.swarm.items() if name in declared}
            self.schedule()
        unfinished.end()
        return is_deployed

    def _handed_over(self):
        return {step.predecessor for step in self._plans.services.handovers if step.volumes}

    def _roll_out(self, spec, decision, held, site):
        self._site = site
        host_cache.remember_all(self.hosts)
        for service in stack_order.in_dependency_order(spec.services):
            if (name := f"{spec.name}_{service.name}") in held:
                continue
            if name not in self.swarm:
                idle = idle_service(spec.name, service)
                idle["TaskTemplate"]["ContainerSpec"]["Mounts"] = []
                self.state.pop((name, "Rollout"), None)
                self.send(idle)
            claims = {"service": name, "claims": self._claims[name].to_input()}
            stopped = self._plans.services.stopped.get(name)
            self._save(name, "Drain", claims | {"predecessors": stopped}, {})
            self._step(name, claims | self._inputs(spec, service, decision))
            self.rolled_out[name] = self.planned[name]

    def _inputs(self, spec, service, decision):
        name, wanted = f"{spec.name}_{service.name}", self._wanted(spec, service)
        ports = wanted["EndpointSpec"].get("Ports", ())
        for port, model in zip(ports, docker_spec._ports(service), strict=True):
            port.update(PublishedPort=model.published, PublishMode=model.mode)
        constraints = [*map(home_constraint, service.pinned_volumes)]
        wanted["TaskTemplate"]["Placement"] = {"Constraints": constraints}
        definition = json.dumps(wanted | {"Mode": None}).encode()
        inputs = {
            "service_id": name,
            "swarm_id": "swarm",
            "managers": [],
            "spec": wanted,
            "file_digest": hashlib.sha256(definition).hexdigest()[:16],
            "parts": {},
            "replicas": service.started_replicas,
            "start_seconds": 0,
            "takes_back": True,
            "trial": {"is_forced": name in decision.forced},
            PREVIEW: False,
        }
        if decision.trial:
            inputs["trial"]["plan"] = decision.trial.dump()
        if handover := succession._props(self._plans, name):
            inputs["handover"] = handover
        return inputs

    def _step(self, name, inputs):
        provider, old = rollout.RolloutProvider(), self.state.get((name, "Rollout"))
        inputs = provider.check(old["inputs"] if old else {}, inputs).inputs
        if old is None:
            outputs = provider.create(inputs).outs
        elif provider.diff(name, outputs := old["outputs"], inputs).changes:
            outputs = provider.update(name, outputs, inputs).outs
        self._save(name, "Rollout", inputs, outputs)

    def _save(self, name, noun, inputs, outputs):
        resource = {"type": dynamic(noun), "urn": name, "inputs": inputs, "outputs": outputs}
        if self.state.get((name, noun)) != resource:
            self.state[name, noun] = copy.deepcopy(resource)
            self.on_change()


def _in_this_thread(target, args=(), **_):
    return SimpleNamespace(start=lambda: target(*args), join=lambda _: None)
