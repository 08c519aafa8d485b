"""A phone's Docker, as cloudlet's commands see it."""

from copy import deepcopy

from components.compose.identifiers import NAMESPACE_LABEL, PHONE_LABEL, VOLUME_LABEL
from components.remote.engine_api import EngineError, NoLeaderError
from components.storage.failover.program.record import Record

from .disk import STACK, VOLUME, Files
from .service import service_spec

LABEL = VOLUME_LABEL + VOLUME
JOURNAL = "cloudlet.update"


class Engine:
    """The requests that the commands make of a phone's Docker."""

    def __init__(self, computer, host, phone):
        self._computer, self._host, self._phone = computer, host, phone
        self._swarm = computer.lab.swarm

    def _check(self, path):
        self._computer.engine(self._host)
        is_local = path.startswith(("/info", "/containers", "/volumes"))
        if not is_local and self._phone not in self._swarm.quorum():
            raise NoLeaderError(self._phone.name, 503, "no leader")

    def get(self, path, filters=None, **_):
        self._check(path)
        phone, swarm = self._phone, self._swarm
        match path.split("/")[1:]:
            case ["info"]:
                node = {"NodeID": phone.name if phone.swarm_id else ""}
                return {"Name": phone.name, "Architecture": "aarch64", "Swarm": node}
            case ["containers", "json"]:
                return [_container(phone.container)] if phone.container else []
            case ["volumes"]:
                is_there = phone.volumes.visible or phone.volumes.is_sealed
                return {"Volumes": [{"Name": VOLUME}] if is_there else []}
            case ["volumes", _]:
                return {"Labels": {NAMESPACE_LABEL: STACK}}
            case ["nodes"]:
                return [self._node(name) for name in swarm.ready]
            case ["nodes", name]:
                return self._node(name)
            case ["configs", name]:
                return self._config(name)
            case ["configs"] if filters == {"label": [JOURNAL]}:
                return [*map(self._config, swarm.configs)]
            case ["configs"]:
                spec = {"Labels": {"cloudlet.record": swarm.record.text}}
                return [{"Spec": spec}] if swarm.record.epoch else []
            case ["services"]:
                return [self._service()] if swarm.service else []
            case ["services", _]:
                return self._service()
            case ["tasks"]:
                replicas = swarm.service["Mode"]["Replicated"]["Replicas"]
                task = {"ID": "task", "DesiredState": "running", "Status": {"State": "running"}}
                return [task | {"Spec": {}}] * replicas
        raise NotImplementedError(path)

    def _node(self, name):
        labels = {PHONE_LABEL: name, **({LABEL: "true"} if name in self._swarm.labelled else {})}
        role = "manager" if name in self._swarm.managers else "worker"
        spec = {"Labels": labels, "Role": role, "Availability": self._swarm.availability[name]}
        status = {"State": self._swarm.state(name)}
        return {"ID": name, "Version": {"Index": 1}, "Spec": spec, "Status": status}

    def _service(self):
        own = self._swarm.service
        spec = service_spec(
            own["Name"], self._swarm.version, own["Mode"]["Replicated"]["Replicas"], own["Labels"]
        )
        return {"ID": own["Name"], "Spec": spec, "Version": {"Index": 1}}

    def _config(self, name):
        if name not in self._swarm.configs:
            raise EngineError(self._phone.name, 404, "no such config")
        return {"Spec": deepcopy(self._swarm.configs[name]), "Version": {"Index": 1}}

    def delete(self, path):
        self._check(path)
        del self._swarm.configs[path.removeprefix("/configs/")]
        self._computer.change()

    def post(self, path, body, **_):
        self._check(path)
        swarm, volumes = self._swarm, self._phone.volumes
        match path.split("/")[1:]:
            case ["volumes", "create"]:
                if not volumes.visible and not volumes.is_sealed:
                    volumes.plain = Files()
            case ["nodes", name, "update"]:
                swarm.labelled = (swarm.labelled - {name}) | (
                    {name} if LABEL in body["Labels"] else set()
                )
            case ["services", _, "update"]:
                swarm.service = body
            case ["configs", name, "update"]:
                swarm.configs[name] = body
            case ["configs", "create"] if JOURNAL in body["Labels"]:
                if swarm.configs.setdefault(body["Name"], body) is not body:
                    raise EngineError(self._phone.name, 409, "the config exists")
            case ["configs", "create"]:
                if not swarm.commit(Record.parse(body["Labels"]["cloudlet.record"]), "computer"):
                    raise EngineError(self._phone.name, 409, "the config exists")
            case _:
                raise NotImplementedError(path)
        swarm.stir()
        self._computer.change()


def _container(task):
    labels = {"com.docker.swarm.service.name": task.service}
    return {"Id": str(task.number), "Labels": labels, "Mounts": [{"Name": VOLUME}]}
