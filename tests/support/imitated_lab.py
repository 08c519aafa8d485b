"""A lab in memory, on which the real `update`, `take-over` and data checks of `up` run.

Only registry, phones, Swarm, Pulumi's engine and the waits for tasks are imitated. Release N of an
image has the tag 1.N.0, and migrates the data that it starts on to schema N.
"""

import copy
import hashlib
import json
import os
import re
import sys
from contextlib import nullcontext, suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from email.message import Message
from itertools import batched
from types import SimpleNamespace
from unittest.mock import patch

from cloudlet.operations import prompts, recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import obstacles, take_over
from cloudlet.operations.swarm import moved
from cloudlet.operations.updates import pages
from cloudlet.operations.updates.running_lab import RunningLab, RunningStack
from cloudlet.operations.updates.versions import locked
from cloudlet.operations.volumes import homes
from components.base.errors import CloudletError
from components.compose import load_compose
from components.compose.folders.data_folders import FolderRole
from components.compose.identifiers import (
    NAMESPACE_LABEL,
    OWNER_STOPPED_LABEL,
    PHONE_LABEL,
    VOLUME_LABEL,
)
from components.dynamic import lab_lock
from components.images import pinned_builds
from components.images.builds.build_context import Context
from components.images.upstream import NotFoundError, Upstream
from components.images.versions import image_lock, lock_file
from components.images.versions.image_facts import Registries
from components.placement import writers
from components.placement.groups import volume_groups
from components.placement.pipeline import Ingress, place
from components.project import run_options
from components.project.own_program import record_in_code
from components.project.run_options import RunOptions
from components.remote import engine_api, logins, scripts, ssh, swarm_api
from components.remote.engine_api import EngineError
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.run import begin_run
from components.services import holds, stack_order, stopping
from components.services.readiness import waiting
from components.services.specs import docker_spec
from components.storage.downgrades import downgrade_check, downgrade_inputs
from components.storage.downgrades.downgrade_check import DowngradeCheck
from components.storage.folders import first_copy, last_deployment, source
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.folder_gate import pinned_volumes
from components.storage.folders.folder_record import FolderRecord
from components.storage.folders.importer import Importer
from components.storage.folders.mirroring import Mirror
from components.storage.folders.receipts import Receipts
from components.storage.gates import with_dependents
from components.storage.updates import (
    image_changes,
    installation,
    journal,
    pulling,
    services,
    watching,
)
from components.storage.updates.data_check import DataCheck, Decision
from components.storage.updates.swarm_lab import Site
from components.storage.updates.trial import taking_part
from components.storage.volumes import in_swarm
from components.storage.volumes.volume_homes import VolumesProvider
from tests.support.compose_app import ROLLOUT

SERVICE_LABEL = "com.docker.swarm.service.name"
# The tasks of the phones' scripts with which an update changes something.
CHANGES = (
    *("write", "keep", "keep_paused", "overwrite", "put_over"),
    *("stage", "commit", "mark", "drop"),
)


class KilledError(BaseException):
    """No handler of the program gets it."""


def _timestamp(moment):
    return datetime.fromtimestamp(moment, UTC).isoformat()


class Releases:
    """A registry. ``evidence`` is what its images tell of themselves: date, label or nothing."""

    def __init__(self, evidence):
        self.evidence, self.tags, self.numbers, self.newest = evidence, {}, {}, {}

    def publish(self, name):
        number = self.newest[name] = self.newest.get(name, -1) + 1
        digest = "sha256:" + hashlib.sha256(f"{name}{number}".encode()).hexdigest()
        self.numbers[digest] = number
        tags = dict.fromkeys((f"1.{number}.0", "1", "latest"), digest)
        self.tags.setdefault(name, {}).update(tags)

    def resolve(self, image):
        name, _, tag = image.partition(":")
        return image if "@" in image else f"{image}@{self.tags[name][tag]}"

    def number(self, image):
        return self.numbers[image.partition("@")[2]]

    def told(self, number):
        labels = {"org.opencontainers.image.version": f"1.{number}.0"}
        told = {
            "date": {"created": f"2026-01-01T00:{number:02}:00Z"},
            "label": {"config": {"Labels": labels}},
        }
        return told.get(self.evidence, {})

    def answer(self, name, what):
        kind, _, key = what.partition("/")
        digest = self.tags.get(name, {}).get(key, key)
        if kind == "tags":
            body = {"tags": [*self.tags[name]]}
        elif digest not in self.numbers:
            raise NotFoundError("does not have this image")
        elif kind == "manifests":
            body = {"config": {"digest": digest}}
        else:
            body = {"os": "linux", "architecture": "arm64", **self.told(self.numbers[digest])}
        headers = Message()
        headers["Docker-Content-Digest"] = digest
        return SimpleNamespace(headers=headers, read=json.dumps(body).encode)


@dataclass
class Data:
    rows: set = field(default_factory=set)
    schema: int = 0
    record: str = ""
    generation: int = 0
    is_imported: bool = False
    stops_filler: bool = False
    purpose: str = ""
    written: int = 0
    backup: str = ""


class Machine:
    """A phone's scripts and its Docker. Each phone answers for the swarm."""

    def __init__(self, lab, name, free):
        self.lab, self.phone, self.free = lab, name, free
        self.volumes, self.staged, self.awaited, self.containers = {}, {}, "", []
        self.unnamed, self.images, self.folders, self.links = {}, set(), {}, {}
        self.real_paths = {}
        # The scheduled backups that updates have made, by their time; None if the phone makes none.
        self.backups = None

    def script(self, name, *words, settings=None, **_):
        if name == "inventory.sh":
            copies = (
                f"copy plain - {key} {it.generation} {'files' if it.rows else 'empty'} 1 0"
                for key, it in self.volumes.items()
                if key[0] != "@"
            )
            awaited = (f"awaited {line}" for line in self.awaited.splitlines())
            return "\n".join([f"room {self.free} {self.free}", *copies, *awaited])
        if name == "phone_folders.sh":
            states = {key: "filled" if it.rows else "empty" for key, it in self.folders.items()}
            return "\n".join(states.get(it, "missing") for it in words)
        prefix = "elsewhere" if name == "update_elsewhere.sh" else "do"
        printed = getattr(self, f"{prefix}_{words[0]}")(*words[1:], *(settings or {}).values())
        if words[0] in CHANGES:
            self.lab.on_change()
        return printed or ""

    def do_list(self):
        return "".join(
            f"{key} {'files' if it.rows else 'empty'} {it.record}\n"
            for key, it in self.volumes.items()
        )

    def do_write(self, records):
        for name, _, text in (line.partition(" ") for line in records.splitlines()):
            (
                self.volumes.setdefault(name, Data(rows={0}))
                if name[0] == "@"
                else self.volumes[name]
            ).record = text

    def do_written(self, volume, subpath):
        return "files" if self._files(volume, subpath) else "empty"

    def do_listing(self, source, subpath):
        if (data := (self.folders | self.volumes).get(source)) is None:
            return "missing"
        start = f"{subpath}/".lstrip("/")
        rows = (it.removeprefix(start) for it in map(str, data.rows) if it.startswith(start))
        names = {it.partition("/")[0] for it in rows}
        return "\n".join([str(data.written), *names]) if names else "empty"

    def do_databases(self, volume, subpath, names):
        files = (it.rpartition("/")[2] for it in self._files(volume, subpath))
        return "\n".join(it for it in files if re.fullmatch(names, it))

    def _files(self, volume, subpath):
        rows = map(str, self.volumes.get(volume, Data()).rows)
        return [it for it in rows if f"{it}/".startswith(f"{subpath}/".lstrip("/"))]

    def do_await(self, lines):
        self.awaited = lines

    def do_set_origin(self, name, origin):
        """No phone here makes scheduled backups."""

    def do_claim(self, name, generation):
        self.volumes.setdefault(name, Data()).generation = int(generation)

    def do_room(self, volume=""):
        return f"1 {self.free} {self.free} no" if volume else str(self.free)

    def do_needs(self, _volume):
        return "1"

    def do_prepare(self, *_):
        """No command sees a copy that is only begun."""

    def do_end(self, *_volumes):
        """No phone here makes scheduled backups."""

    def do_back(self, name, volume, _present):
        self.do_stage(name, volume)
        return "linked" if self.free < 100 * 1024 else ""

    def do_keep(self, volume, name, stack, purpose, *_):
        kept = copy.deepcopy(self._idle(volume))
        self.volumes[name] = replace(kept, generation=0, purpose=f"{purpose} {stack}")

    def do_keep_paused(self, stack, *words):
        for volume, name in batched(words, 2, strict=True):
            kept = copy.deepcopy(self.links.get(volume) or self.volumes[volume])
            self.volumes[name] = replace(kept, generation=0, purpose=f"before-update {stack}")

    def do_link(self, name, path):
        self.links[name] = self.folders[path]
        return self.real_paths.get(path, path)

    def do_links(self):
        return "\n".join(self.links)

    def do_overwrite(self, name, folder, _present):
        old, present = self.volumes[name], self.links[folder]
        present.rows, present.schema = {*old.rows}, old.schema

    def do_free(self, *_volumes):
        pass

    def do_kept(self):
        return "".join(
            f"{key} {data.purpose} {data.backup and self.phone} {data.backup}\n"
            for key, data in self.volumes.items()
            if data.purpose
        )

    def do_lacks(self, name):
        return "" if name in self.volumes else "yes"

    def elsewhere_obstacle(self, _volume):
        return "the lab makes no scheduled backups" if self.backups is None else ""

    def elsewhere_prepare(self, volume):
        time = _timestamp(self.lab.now())[:19]
        self.backups[time] = copy.deepcopy(self.volumes[volume])
        return time

    def elsewhere_keep(self, volume, name, stack, purpose):
        time, record = self.elsewhere_prepare(volume), self.volumes[volume].record
        self.volumes[name] = Data(record=record, purpose=f"{purpose} {stack}", backup=time)

    def do_newest(self, _volume, _maker, time):
        return time if time in self.backups else ""

    def do_put_over(self, volume, _maker, time, _name):
        self._idle(volume)
        self.volumes[volume] = copy.deepcopy(self.backups[time])
        self.do_stage(volume, volume)

    def do_stage(self, name, volume, *_):
        self.staged[volume] = replace(copy.deepcopy(self.volumes[name]), purpose="")

    def do_commit(self, volume, _stack, generation, _name):
        self._idle(volume)
        self.volumes[volume] = replace(self.staged.pop(volume), generation=int(generation))

    def do_abandon(self, volume):
        self.staged.pop(volume, None)

    def do_drop(self, name):
        self.volumes.pop(name, None)

    def do_checksum(self, name):
        return f"complete {hash((frozenset(self.volumes[name].rows), self.volumes[name].schema))}"

    def do_mark(self, volume, *words):
        if len(words) == 2:
            data = self.volumes[volume]
            data.is_imported, data.stops_filler = words[0] == "import", words[1] == "yes"

    def do_facts(self, *names):
        return "\n".join(
            f"{'imported' if it.is_imported else 'filled' if it.rows else 'empty'} - "
            f"{'yes' if it.stops_filler else 'no'} - 0 no {it.record}"
            for it in map(self.volumes.get, names)
        )

    def do_unnamed(self, service):
        path = self.unnamed.get(service)
        return f"unnamed {service} image volume {path}\n" if path else ""

    def do_report(self):
        """It has no scheduled backups."""

    def _idle(self, volume):
        if any({"Name": volume} in it["Mounts"] for it in self._containers()):
            raise PhoneError(f"{volume} is still in use; stop that first")
        return self.links.get(volume) or self.volumes[volume]

    def _containers(self):
        tasks = [
            {
                "Labels": {SERVICE_LABEL: name},
                "Image": image,
                "Created": 0,
                "State": "running",
                "Mounts": [{"Name": volume}],
            }
            for name, (image, volume) in self.lab.tasks.items()
            if self.lab.labels.get(volume, ["a"]) == [self.phone]
            and not self.lab.has_completed(name)
        ]
        return tasks + self.containers

    def _node(self, name):
        labels = {VOLUME_LABEL + key: "true" for key, it in self.lab.labels.items() if name in it}
        spec = {"Role": "manager", "Labels": {PHONE_LABEL: name, **labels}}
        state = "down" if name in self.lab.off else "ready"
        return {"ID": f"id-{name}", "Spec": spec, "Status": {"State": state}}

    def _service(self, name):
        if name not in self.lab.swarm:
            raise EngineError(self.phone, 404, f"no such service: {name}")
        version = {"Index": self.lab.revisions.get(name, 0)}
        spec = copy.deepcopy(self.lab.swarm[name])
        return {"ID": name, "Spec": spec, "Version": version} | self.lab.changes.get(name, {})

    def _task(self, name):
        lab = self.lab
        since, state = lab.since.get(name, 0), "failed" if lab.crashes(name) else "running"
        if lab.has_completed(name):
            state = "complete"
        return {
            "ID": f"{name}.{since}",
            "ServiceID": name,
            "Slot": 1,
            "NodeID": f"id-{lab.labels.get(lab.tasks[name][1], ['a'])[0]}",
            "Spec": lab.swarm[name]["TaskTemplate"],
            "CreatedAt": _timestamp(since),
            "DesiredState": "running" if state == "running" else "shutdown",
            "Status": {"State": state, "Timestamp": _timestamp(since)}
            | ({"Err": "task: non-zero exit (1)"} if state == "failed" else {}),
        }

    def _config(self, name):
        if name not in self.lab.configs:
            raise EngineError(self.phone, 404, f"no such config: {name}")
        return {"Spec": copy.deepcopy(self.lab.configs[name]), "Version": {"Index": 1}}

    def get(self, path, filters=None, **_):
        lab, filters = self.lab, filters or {}
        match path.split("/")[1:]:
            case ["info"]:
                info = {"Name": self.phone, "Architecture": "aarch64"}
                node = {"NodeID": f"id-{self.phone}"}
                return info | {"Swarm": node, "SystemTime": _timestamp(lab.time)}
            case ["containers", "json"]:
                return self._containers()
            case ["nodes"]:
                return [*map(self._node, lab.members)]
            case ["nodes", key]:
                return self._node(key.removeprefix("id-")) | {"Version": {"Index": 1}}
            case ["services"]:
                return [*map(self._service, lab.swarm)]
            case ["services", name]:
                return self._service(name)
            case ["tasks"]:
                return [self._task(it) for it in lab.tasks if it in filters.get("service", [it])]
            case ["configs"]:
                wanted = {*filters["label"]}
                names = (key for key, it in lab.configs.items() if wanted <= {*it["Labels"]})
                return [*map(self._config, names)]
            case ["configs", name]:
                return self._config(name)
            case ["images", *name, "json"]:
                if (image := "/".join(name)) not in self.images:
                    raise EngineError(self.phone, 404, f"no such image: {image}")
                told = lab.releases.told(lab.releases.number(image))
                return {key.title(): value for key, value in told.items()}
        raise PhoneError(f"no such object: {path}")

    def delete(self, path):
        del self.lab.configs[path.removeprefix("/configs/")]
        self.lab.on_change()

    def post(self, path, spec, **_):
        if path.startswith("/services/"):
            self.lab.send(spec)
        elif path.startswith("/configs/"):
            if path == "/configs/create" and spec["Name"] in self.lab.configs:
                raise EngineError(self.phone, 409, "the config exists")
            self.lab.configs[spec["Name"]] = spec
            self.lab.on_change()
        elif path.startswith("/nodes/"):
            labels = spec["Labels"]
            for volume, phones in self.lab.labels.items():
                others = [it for it in phones if it != labels[PHONE_LABEL]]
                self.lab.labels[volume] = others + [labels[PHONE_LABEL]] * (
                    VOLUME_LABEL + volume in labels
                )


class ImitatedLab:
    """The phones a and b; b has more room, and so gets the volumes. ``stacks`` has the compose
    files, which share one folder. ``starts`` has each task's start, with the schema that it met.
    ``settings`` has each stack's settings, and ``options`` are those of each `up`. A service with
    `build` gets the release ``code`` of its image.

    ``broken`` and ``unhealthy`` have images, each as its name and release. The first ones crash at
    once, the others while they are watched. With a ``fault``, no service runs well.
    ``on_change`` is called after each change on a phone, in the swarm or in the lock file."""

    def __init__(self, folder, monkeypatch, evidence="date"):
        self.folder, self.releases = folder, Releases(evidence)
        self.machines = {"a": Machine(self, "a", 10**6), "b": Machine(self, "b", 10**8)}
        self.off, self.members, self.has_new_router, self.has_leader = set(), [], False, True
        self.stacks, self.variables, self.lock_text = {}, {}, ""
        self.swarm, self.labels, self.tasks, self.starts, self.said = {}, {}, {}, [], []
        self.lose_state()
        self.time, self.fault, self.planned, self.specs = 10**9, "", {}, {}
        self.options, self.in_code = RunOptions(), []
        self.settings, self.configs, self.revisions, self.since = {}, {}, {}, {}
        self.broken, self.unhealthy, self.on_change = set(), set(), lambda: None
        self.changes, self.code, self.builds = {}, 0, {}
        self._connect(monkeypatch)

    def _connect(self, monkeypatch):
        replaced = {
            engine_api.engine: self._reach,
            ssh.connect: self._reach,
            logins.connect: self._reach,
            scripts.run_script: lambda it, *words, **more: it.script(*words, **more),
            swarm_api.any_manager: self._manager,
            prompts.confirm: lambda question, **_: self.said.append(question),
        }
        for name, module in [*sys.modules.items()]:
            for real, imitation in replaced.items():
                is_ours = name.startswith(("cloudlet.", "components."))
                if is_ours and vars(module).get(real.__name__) is real:
                    monkeypatch.setattr(module, real.__name__, imitation)
        for owner, name, imitation in [
            (Upstream, "_request", self._request),
            (lock, "load", lambda *_: self.locks),
            (lock, "save", self._save_lock),
            (lock, "stacks_of", lambda _: self.specs),
            (homes, "stacks", lambda *_: [self.specs]),
            (homes.last_deployed, "read", lambda _: None),
            (recorded, "read", lambda _: self._recorded()),
            (pages, "answering", lambda *_: []),
            (watching, "watch", self._watch),
            (services, "wait_converged", self._converge),
            (services, "update_service", lambda _, __, spec, ___: self.send(spec)),
            (services, "opened_ports", lambda *_: None),
            (stopping, "await_no_tasks", lambda *_: None),
            (stopping, "await_no_containers", lambda *_: None),
            (installation, "Thread", lambda **_: SimpleNamespace(start=lambda: None)),
            (pulling, "_pull_on", self._pull),
            (downgrade_check, "drain", lambda _, service: self.swarm.pop(service)),
            (obstacles, "other_run", lambda _: ""),
            (RunningStack, "now", lambda _: self.now()),
            (lab_lock, "run_time", lambda: self._run),
            (take_over, "refuse_old", lambda _: None),
            (take_over, "current_layout", lambda: SimpleNamespace(generated=self.folder)),
            (first_copy, "copy_all", self._copy_all),
            (Mirror, "leave_to_filler", lambda *_: True),
            (moved, "find", lambda _: self._moved_swarm()),
            (moved, "end", lambda *_: self.end_swarm()),
        ]:
            monkeypatch.setattr(owner, name, imitation)

    @property
    def _request(self):
        return lambda it, what, read, *_: read(self.releases.answer(it._repository, what))

    def _reach(self, host, *_, **__):
        if host.name in self.off:
            raise UnreachableError(f"{host.name} does not answer")
        return nullcontext(self.machines[host.name])

    def _manager(self, *_, **__):
        if not self.has_leader:
            raise PhoneError("no manager of the swarm answers")
        return nullcontext(self.machines["a"])

    def _moved_swarm(self):
        if not self.has_new_router:
            return None
        leader, members = self.hosts["a"] if self.has_leader else None, [*self.hosts.values()]
        return moved.MovedSwarm(managers={"a": "old"}, members=members, leader=leader, foreign=[])

    def _recorded(self):
        versions = {
            name: locked(it)
            for name, it in self.rolled_out.items()
            if "abcdef" not in it.partition("@")[0]
        }
        return recorded.RecordedState(versions=versions, looked_up=self.looked_up)

    def _save_lock(self, _stack, _configured, locks):
        self.lock_text = lock_file.write(locks)
        self.on_change()

    def _pull(self, _site, host, _stack, image, _login):
        self.machines[host.name].images.add(image)
        return False

    def now(self):
        self.time += 1
        return self.time

    def _release_of(self, service):
        image = self.tasks[service][0]
        return image.partition(":")[0], self.releases.number(image)

    def crashes(self, service):
        return service in self.tasks and self._release_of(service) in self.broken

    def has_completed(self, service):
        """A service with the key `setup` ends by itself."""
        return service.endswith("_setup") and not self.crashes(service)

    def _converge(self, _manager, service, **_):
        if self.fault or self.crashes(service):
            raise waiting.ServiceFailedError(self.fault or f"{service} crashes")

    def _watch(self, _manager, names, *_):
        failing = self.broken | self.unhealthy
        faulty = [it for it in names if it in self.tasks and self._release_of(it) in failing]
        return self.fault or "".join(f"{it} keeps failing" for it in faulty)

    def _export(self):
        kind = "pulumi-python:dynamic/cloudlet:"
        resources = [
            {"type": f"{kind}Volumes", "outputs": self.stored},
            {"type": f"{kind}SwarmInit", "id": "swarm"},
            *({"type": f"{kind}BuiltImage", "outputs": it} for it in self.builds.values()),
        ]
        return {"deployment": {"resources": resources if self.stored else []}}

    @property
    def locks(self):
        return lock_file.read(self.lock_text, source="lock.yml")

    @property
    def hosts(self):
        """The owner takes a phone that is off out of the lab's file."""
        names = sorted(self.machines.keys() - self.off)
        login = {"host": "127.0.0.1", "port": 1, "user": "user", "key_file": "key"}
        return {name: Host(name=name, host_key=name, **login) for name in names}

    @property
    def deployed(self):
        phone = {"address": "", "role": "manager", "labels": {}, "availability": "active"}
        phones = {name: SimpleNamespace(name=name, **phone) for name in self.hosts}
        usual = {"hold": (), "stopped": False, "auto_update": False}
        configured = SimpleNamespace(
            phones=phones,
            managers=[phones["a"]],
            stacks={
                name: SimpleNamespace(**usual | self.settings.get(name, {})) for name in self.stacks
            },
            names=None,
            engine=SimpleNamespace(registry_mirror=None),
            lock=self.folder / "lock.yml",
            logins={},
            stores={},
            all_stacks=[*self.stacks],
            backup=None,
            declines_backup=True,
            program_stacks=(),
            secret_values=frozenset(),
        )
        stack = SimpleNamespace(
            name="lab",
            file=self.folder / "Pulumi.lab.yaml",
            resources=lambda: self._export()["deployment"].get("resources") or [],
            read_state=self._export,
            replace_state=lambda _: self.lose_state(),
            refuse_running=lambda: None,
        )
        return DeployedLab(stack=stack, configured=configured, hosts=self.hosts, swarm_id="swarm")

    def data(self, volume):
        if volume.startswith("/"):
            return self.machines["a"].folders.setdefault(volume, Data())
        return self.machines[self.labels[volume][0]].volumes[volume]

    def stage(self, stack):
        """Returns the stage of the stack's unfinished update; ``None`` if it has none."""
        written = journal.read_all(self.machines["a"]).get(stack)
        return written and written.update.stage

    def kill(self, command, is_due):
        """Kills the command after the first change at which it ``is_due``. Returns if it has."""

        def die():
            if is_due():
                raise KilledError

        with patch.object(self, "on_change", die), suppress(KilledError):
            command()
            return False
        return True

    def lose_state(self):
        self.stored, self.looked_up, self.rolled_out, self.storage = {}, {}, {}, {}
        self._sent, self._in_state = {}, set()

    def end_swarm(self):
        self.swarm, self.labels, self.tasks, self.members = {}, {}, {}, []
        self.has_new_router, self.has_leader, self.configs = False, True, {}

    def send(self, spec):
        name, before = spec["Name"], dict(self.tasks)
        if name in self.swarm:
            self.changes[name] = {
                "PreviousSpec": self.swarm[name],
                "UpdatedAt": _timestamp(self.time),
            }
        self.swarm[name], self.revisions[name] = spec, self.revisions.get(name, 0) + 1
        self.schedule()
        self.since |= {key: self.time for key, it in self.tasks.items() if before.get(key) != it}
        self.on_change()

    def schedule(self):
        """Starts and stops tasks, as Swarm does."""
        before, self.tasks = self.tasks, {}
        for name, spec in self.swarm.items():
            container = spec["TaskTemplate"]["ContainerSpec"]
            image = container["Image"]
            volume = "".join(dict.fromkeys(it["Source"] for it in container["Mounts"]))
            if spec["Mode"]["Replicated"]["Replicas"]:
                self.tasks[name] = image, volume
                if volume and before.get(name) != (image, volume):
                    data, number = self.data(volume), self.releases.number(image)
                    self.starts.append((name, number, data.schema))
                    data.schema = max(data.schema, number)

    def read_files(self):
        specs, disk = {}, AppFolder(self.folder, self.folder)
        last = last_deployment.parse(json.loads(json.dumps([*self.storage.values()])))
        for name, document in self.stacks.items():
            (self.folder / f"{name}.yml").write_text(json.dumps(document))
            specs[name] = load_compose(
                [f"{name}.yml"],
                stack=name,
                variables=self.variables,
                disk=disk,
                imports=True,
                builds=True,
                known_folders=last.folders,
            )
        self.specs = place(specs, Ingress(routing="mesh", entry_phone="a"))

    def application(self, stack):
        self.read_files()
        self.time += 60
        return RunningLab(
            lab=self.deployed,
            stack=stack,
            spec=self.specs[stack],
            specs=self.specs,
            deploy=lambda it: self.up(replace(it, unattended=self.options.unattended)),
            echo=self.said.append,
        )

    def stack_in_code(self, stack):
        self.time += 60
        return RunningStack(lab=self.deployed, stack=stack, echo=self.said.append)

    def take_over(self):
        self.read_files()
        take_over.forget_state(self.deployed, self.said.append, yes=True)
        return self.up()

    def up(self, options=None, force=""):
        """Returns the exit code. ``planned`` then has the image that each service was to get."""
        self.read_files()
        begin_run()
        self._run = self.now()
        record_in_code(self.in_code)
        is_taken_over = not self.stored
        self._in_state |= self.specs.keys()
        self._assign_volumes()
        declared = downgrade_inputs.declared(self.specs.values())
        check = DowngradeCheck(self.hosts, self._manager, declared, self.labels, Registries())
        self.planned, looked_up = {}, {}
        for stack, spec in self.specs.items():
            for key, service in spec.services.items():
                name, place_ = f"{stack}_{key}", f"stacks.{stack}: services.{key}.image"
                image = image_lock.reference(self.locks.of(stack), service.image)
                runs = self.tasks.get(name, [""])[0] if is_taken_over else ""
                known = self.looked_up.get(place_, runs)
                if service.build:
                    image = self._build(stack, service, options or self.options)
                elif image.startswith("acme/") and "@" not in image:
                    is_known = known.partition("@")[0] == image
                    image = looked_up[place_] = known if is_known else self.releases.resolve(image)
                self.planned[name] = image
        with patch.dict(os.environ, {run_options.FORCE: force}):
            has_failed = not self._deploy(check, options or self.options)
        if has_failed:
            self.looked_up |= looked_up
        else:
            self.swarm = {name: it for name, it in self.swarm.items() if name in declared}
            self.storage = {name: it for name, it in self.storage.items() if name in declared}
            self.looked_up, self._in_state = looked_up, {*self.specs}
        self.schedule()
        return int(has_failed)

    def _build(self, stack, service, options):
        owner, digest = service.build.owner or service.name, f"{self.code:012}"
        context = Context(folder=self.folder, dockerfile=self.folder, ignore=None, digest=digest)
        with patch.dict(os.environ, options.variables()):
            contexts = pinned_builds.apply({stack: {owner: context}}, self.locks)
        pinned, name = contexts[stack][owner].pinned, service.image.partition(":")[0]
        image = pinned or f"{name}:abcdef{self.code}@{self.releases.tags[name][f'1.{self.code}.0']}"
        outputs = {"stack": stack, "service": owner, "digest": digest, "pinned": pinned}
        self.builds[stack, owner] = outputs | {"reference": image}
        return image

    def _deploy(self, check, options):
        """Does what the gates and Pulumi's engine do. Returns whether all stacks are deployed."""
        order = stack_order.arrange(self.specs)
        first, held = order.with_needs(options.updating), set()
        site = Site(hosts=self.hosts, manager=self._manager, echo=self._say, now=self.now)
        data_check = DataCheck(site, check, options, first)
        mounted = {volume for spec in self.specs.values() for volume in pinned_volumes(spec)}
        unused = self.stored["homes"].keys() - mounted
        data_check.end_removed(self._in_state - self.specs.keys(), mounted, unused)
        for names in (first, [name for name in order.order if name not in first]):
            decisions = {name: self._admit(data_check, self.specs[name]) for name in names}
            refused = (self.specs[name] for name in names if decisions[name] is None)
            held = with_dependents(self.specs, order, downgrade_inputs.declared(refused))
            try:
                for name in names:
                    self._roll_out(self.specs[name], decisions[name], held, site)
            except CloudletError as error:
                # Pulumi starts no operation after a failure.
                self._say(str(error))
                return False
            if held:
                return False
        return True

    def _say(self, line):
        self.said.append(line)

    def _assign_volumes(self):
        props = {
            "phones": homes.conflicts.phones_of(self.deployed, {}),
            "groups": [*map(asdict, volume_groups(self.specs.values()))],
            "copies": False,
            "away": False,
        }
        provider = VolumesProvider()
        made = provider.update("", self.stored, props) if self.stored else provider.create(props)
        self.stored, self.members = made.outs, sorted({*self.members, *self.hosts})
        used = {volume for group in props["groups"] for volume in group["volumes"]}
        settled = used - {*self.stored.get("doubts", ())}
        self.labels |= {volume: self.stored["homes"][volume] for volume in settled}

    def _admit(self, data_check, spec):
        """Returns the decision; ``None`` if the stack is held back."""
        own = self.locks.own(spec.name)
        doubts = self.stored.get("doubts", {})
        pinned = (name for it in spec.services.values() for name in it.pinned_volumes)
        reasons = {doubts[name] for name in pinned if name in doubts}
        if reasons or own.update:
            self._say("\n".join(reasons) or lock_file.unfinished(spec.name))
            return None
        if two_writers := writers.refusals(spec, self.specs.values()):
            self._say("\n".join(two_writers))
            return None
        planned = downgrade_inputs.planned(spec, self.planned, own)
        if downgrade_inputs.has_data(spec):
            decision = data_check.check(spec, planned)
        else:
            decision = Decision(ruling=data_check.check_paths(spec))
        for line in filter(None, [*decision.ruling.warnings, decision.ruling.refusal]):
            self._say(line)
        if decision.ruling.refusal or not self._import(spec):
            return None
        shared = writers.shared_folders(spec, self.specs.values())
        if refusal := data_check.check_writers(spec, shared, self.specs.values()).refusal:
            self._say(refusal)
            return None
        data_check.stop_removed(spec, self._handed_over())
        return decision

    def _handed_over(self):
        """Returns the services in Pulumi's state that the files no longer have."""
        return self._sent.keys() - {*downgrade_inputs.declared(self.specs.values())}

    def local_rows(self):
        return {it.name for it in self.folder.glob("data/*")}

    def _import(self, spec):
        echo = self.said.append
        importer = Importer(
            self.hosts,
            self._manager,
            self.labels,
            Receipts(self.folder, "lab"),
            echo=echo,
            show=echo,
        )
        ruling = importer.bring(spec.name, spec.data_folders)
        self.said += [*ruling.warnings, ruling.refusal]
        for key in spec.services:
            name, storage = (
                f"{spec.name}_{key}",
                last_deployment.storage_of(spec, key, importer.roles),
            )
            self.storage[name] = {"type": ROLLOUT, "inputs": {"service": name, "storage": storage}}
        return not ruling.refusal

    def _copy_all(self, _stack, folders, *_):
        for folder in folders:
            self.data(folder.volume).rows = self.local_rows()
        return {
            it: FolderRecord(role=FolderRole.IMPORT, sources=(source.survey(it).fingerprint,))
            for it in folders
        }

    def _roll_out(self, spec, decision, held, site):
        for service in stack_order.in_dependency_order(spec.services):
            name = f"{spec.name}_{service.name}"
            if name in held or not (wanted := self._wanted(spec, service)):
                continue
            # Pulumi does not see what others have done to an unchanged service.
            if name in decision.forced or name not in self.swarm or self._sent.get(name) != wanted:
                props = {"plan": decision.trial.dump()} if decision.trial else {}
                if self._sent.get(name, wanted) != wanted:
                    # The service's label shows that a different spec was sent.
                    self._sent[name] = None
                with taking_part(name, "swarm", props, lambda: site) as trial:
                    self._stop_predecessors(spec)
                    before = self.swarm.get(name)
                    sent = image_changes.recorded(wanted, before or wanted, self._run)
                    self.send(copy.deepcopy(sent))
                    if before and service.build and not trial and self.crashes(name):
                        self.send(before)
                        raise waiting.ServiceFailedError(f"{name} crashes, and is rolled back")
                    self._converge(None, name)
                self._sent[name] = wanted
            self.rolled_out[name] = self.planned[name]

    def _stop_predecessors(self, spec):
        volumes = {name for it in spec.services.values() for name in it.pinned_volumes}
        for name in self.swarm.keys() - {*downgrade_inputs.declared(self.specs.values())}:
            if in_swarm.mounted(self.swarm[name], volumes):
                holds.begin(self.swarm[name], holds.Hold.HANDOVER)

    def _wanted(self, spec, service):
        name = f"{spec.name}_{service.name}"
        if not service.image.startswith("acme/"):
            # The helper that unpacks a small folder into the volume of its own name.
            has_files = any(it.role is FolderRole.MIRROR for it in spec.data_folders)
            if has_files and not self.data(name).stops_filler:
                self.data(name).rows |= self.local_rows()
            return None
        stopped = {OWNER_STOPPED_LABEL: "true"} if service.stopped else {}
        mounts = [
            {"Type": it.type, "Source": it.source, "Target": it.target, "ReadOnly": it.read_only}
            for it in service.mounts
        ]
        ports = [
            {"Protocol": it.protocol, "TargetPort": it.target} for it in docker_spec._ports(service)
        ]
        constraints = [*service.placement.constraints]
        return {
            "Name": name,
            "EndpointSpec": {"Ports": ports} if ports else {},
            "Labels": {NAMESPACE_LABEL: spec.name} | stopped,
            "Mode": {"Replicated": {"Replicas": service.started_replicas}},
            "TaskTemplate": {
                "ContainerSpec": {"Image": self.planned[name], "Mounts": mounts},
                **({"Placement": {"Constraints": constraints}} if constraints else {}),
                **({"RestartPolicy": {"Condition": "none"}} if service.name == "setup" else {}),
            },
        }
