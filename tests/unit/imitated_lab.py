"""A lab in memory, on which the real `update`, `take-over` and data checks of `up` run.

Only registry, phones, Swarm and Pulumi's engine are imitated. Release N of an image has the tag
1.N.0, and migrates the data that it starts on to schema N.
"""

import copy
import hashlib
import json
import sys
from contextlib import nullcontext
from dataclasses import asdict, dataclass, field, replace
from email.message import Message
from types import SimpleNamespace

from cloudlet.operations import prompts, recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.swarm import moved
from cloudlet.operations.updates import services, watching
from cloudlet.operations.updates.running_lab import RunningLab
from cloudlet.operations.updates.versions import locked
from cloudlet.operations.volumes import homes
from components.compose import load_compose
from components.compose.data_folders import FolderRole
from components.compose.identifiers import NAMESPACE_LABEL, PHONE_LABEL, VOLUME_LABEL
from components.images import image_lock, lock_file
from components.images.image_facts import Registries
from components.images.upstream import NotFoundError, Upstream
from components.mounted_folders import first_copy, last_deployment, source
from components.mounted_folders.app_folder import AppFolder
from components.mounted_folders.importer import Importer
from components.mounted_folders.mirroring import Mirror
from components.mounted_folders.receipts import Receipts
from components.placement.groups import volume_groups
from components.placement.pipeline import Ingress, place
from components.project.run_options import RunOptions
from components.remote import engine_api, scripts, ssh, swarm_api
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.services import holds
from components.services.holds import Hold
from components.volumes import downgrade_inputs
from components.volumes.downgrade_check import DowngradeCheck, downgrade_policy, new_image_policy
from components.volumes.folder_record import FolderRecord
from components.volumes.volume_homes import VolumesProvider
from tests.unit.compose_app import ROLLOUT

SERVICE_LABEL = "com.docker.swarm.service.name"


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
            number = self.numbers[digest]
            labels = {"org.opencontainers.image.version": f"1.{number}.0"}
            told = {
                "date": {"created": f"2026-01-01T00:{number:02}:00Z"},
                "label": {"config": {"Labels": labels}},
            }
            body = {"os": "linux", "architecture": "arm64", **told.get(self.evidence, {})}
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


class Machine:
    """A phone's scripts and its Docker. Each phone answers for the swarm."""

    def __init__(self, lab, name, free):
        self.lab, self.phone, self.free = lab, name, free
        self.volumes, self.staged, self.awaited, self.containers = {}, {}, "", []
        self.unnamed = {}

    def script(self, name, *words, settings=None, **_):
        if name == "inventory.sh":
            copies = (
                f"copy plain - {key} {it.generation} {'files' if it.rows else 'empty'} 1 0"
                for key, it in self.volumes.items()
            )
            awaited = (f"awaited {line}" for line in self.awaited.splitlines())
            return "\n".join([f"room {self.free} {self.free}", *copies, *awaited])
        return getattr(self, f"do_{words[0]}")(*words[1:], *(settings or {}).values()) or ""

    def do_list(self):
        return "".join(
            f"{key} {'files' if it.rows else 'empty'} {it.record}\n"
            for key, it in self.volumes.items()
        )

    def do_write(self, records):
        for name, _, text in (line.partition(" ") for line in records.splitlines()):
            self.volumes[name].record = text

    def do_await(self, lines):
        self.awaited = lines

    def do_set_origin(self, name, origin):
        """No phone here makes scheduled backups."""

    def do_claim(self, name, generation):
        self.volumes.setdefault(name, Data()).generation = int(generation)

    def do_room(self, _name):
        return f"1 {self.free} {self.free} no"

    def do_keep(self, volume, name, *_):
        self.volumes[name] = replace(copy.deepcopy(self._idle(volume)), generation=0)

    def do_stage(self, name, volume, *_):
        self.staged[volume] = copy.deepcopy(self.volumes[name])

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

    def do_unnamed(self):
        return "".join(f"unnamed {name} image volume {it}\n" for name, it in self.unnamed.items())

    def do_report(self):
        """It has no scheduled backups."""

    def _idle(self, volume):
        if any({"Name": volume} in it["Mounts"] for it in self._containers()):
            raise PhoneError(f"{volume} is still in use; stop that first")
        return self.volumes[volume]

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
        ]
        return tasks + self.containers

    def _node(self, name):
        labels = {VOLUME_LABEL + key: "true" for key, it in self.lab.labels.items() if name in it}
        spec = {"Role": "manager", "Labels": {PHONE_LABEL: name, **labels}}
        state = "down" if name in self.lab.off else "ready"
        return {"ID": f"id-{name}", "Spec": spec, "Status": {"State": state}}

    def get(self, path, filters=None, **_):
        swarm = self.lab.swarm
        match path.split("/")[1:]:
            case ["info"]:
                node = {"NodeID": f"id-{self.phone}"}
                return {"Name": self.phone, "Architecture": "aarch64", "Swarm": node}
            case ["containers", "json"]:
                return self._containers()
            case ["nodes"]:
                return [*map(self._node, self.lab.members)]
            case ["nodes", key]:
                return self._node(key.removeprefix("id-")) | {"Version": {"Index": 1}}
            case ["services"]:
                return [{"Spec": copy.deepcopy(it)} for it in swarm.values()]
            case ["services", name]:
                return {"Spec": copy.deepcopy(swarm[name]), "Version": {"Index": 1}}
            case ["tasks"]:
                task = {"ID": "task", "DesiredState": "running", "Status": {"State": "running"}}
                used = (it for key, (_, it) in self.lab.tasks.items() if key in filters["service"])
                return [task | {"NodeID": f"id-{self.lab.labels.get(it, ['a'])[0]}"} for it in used]
        raise PhoneError(f"no such object: {path}")

    def post(self, path, spec, **_):
        if path.startswith("/services/"):
            self.lab.swarm[spec["Name"]] = spec
            self.lab.schedule()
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
    ``settings`` has each stack's settings, and ``options`` are those of each `up`."""

    def __init__(self, folder, monkeypatch, evidence="date"):
        self.folder, self.releases = folder, Releases(evidence)
        self.machines = {"a": Machine(self, "a", 10**6), "b": Machine(self, "b", 10**8)}
        self.off, self.members, self.has_new_router, self.has_leader = set(), [], False, True
        self.stacks, self.variables, self.lock_text = {}, {}, ""
        self.swarm, self.labels, self.tasks, self.starts, self.said = {}, {}, {}, [], []
        self.lose_state()
        self.time, self.fault, self.planned, self.specs = 10**9, "", {}, {}
        self.options = self._run = RunOptions()
        self.settings = {}
        self._connect(monkeypatch)

    def _connect(self, monkeypatch):
        replaced = {
            engine_api.engine: self._reach,
            ssh.connect: self._reach,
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
            (lock, "save", lambda _, __, it: setattr(self, "lock_text", lock_file.write(it))),
            (lock, "stacks_of", lambda _: self.specs),
            (homes, "stacks", lambda *_: [self.specs]),
            (homes.last_deployed, "read", lambda _: None),
            (recorded, "read", lambda _: self._recorded()),
            (services, "read", lambda _: self._services()),
            (watching, "answering_pages", lambda *_: []),
            (watching, "watch", lambda *_: self.fault),
            (RunningLab, "now", lambda _: self.time),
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
        versions = {name: locked(it) for name, it in self.rolled_out.items()}
        return recorded.RecordedState(versions=versions, looked_up=self.looked_up)

    def _services(self):
        return {
            name: services.RunningService(
                stack=spec["Labels"][NAMESPACE_LABEL],
                image=spec["TaskTemplate"]["ContainerSpec"]["Image"],
                is_stopped=Hold.UPDATE in spec["Labels"],
            )
            for name, spec in self.swarm.items()
        }

    def _export(self):
        kind = "pulumi-python:dynamic/cloudlet:"
        resources = [
            {"type": f"{kind}Volumes", "outputs": self.stored},
            {"type": f"{kind}SwarmInit", "id": "swarm"},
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
            compose_stacks=[*self.stacks],
            all_stacks=[*self.stacks],
            backup=None,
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
        return self.machines[self.labels[volume][0]].volumes[volume]

    def lose_state(self):
        self.stored, self.looked_up, self.rolled_out, self.storage = {}, {}, {}, {}

    def end_swarm(self):
        self.swarm, self.labels, self.tasks, self.members = {}, {}, {}, []
        self.has_new_router, self.has_leader = False, True

    def schedule(self):
        """Starts and stops tasks, as Swarm does."""
        before, self.tasks = self.tasks, {}
        for name, spec in self.swarm.items():
            container = spec["TaskTemplate"]["ContainerSpec"]
            image, volume = container["Image"], "".join(it["Source"] for it in container["Mounts"])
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
            spec=self.specs[stack],
            specs=self.specs,
            deploy=lambda name: self.up(replace(self.options, updating=name)),
            echo=self.said.append,
        )

    def take_over(self):
        self.read_files()
        take_over.forget_state(self.deployed, self.said.append, yes=True)
        return self.up()

    def up(self, options=None):
        """Returns the exit code. ``planned`` then has the image that each service was to get."""
        self.read_files()
        self._run = options or self.options
        is_taken_over = not self.stored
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
                if image.startswith("acme/") and "@" not in image:
                    is_known = known.partition("@")[0] == image
                    image = looked_up[place_] = known if is_known else self.releases.resolve(image)
                self.planned[name] = image
        admitted = [spec for spec in self.specs.values() if self._admits(check, spec)]
        for spec in admitted:
            self._roll_out(spec)
        if is_held := len(admitted) < len(self.specs):
            self.looked_up |= looked_up
        else:
            self.swarm = {name: it for name, it in self.swarm.items() if name in declared}
            self.storage = {name: it for name, it in self.storage.items() if name in declared}
            self.looked_up = looked_up
        self.schedule()
        return int(is_held)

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

    def _admits(self, check, spec):
        own = self.locks.own(spec.name)
        planned = downgrade_inputs.planned(spec, self.planned, own)
        doubts = self.stored.get("doubts", {})
        pinned = (name for it in spec.services.values() for name in it.pinned_volumes)
        if reasons := [doubts[name] for name in pinned if name in doubts]:
            self.said += reasons
            return False
        policy = downgrade_policy(spec.name, self._run)
        on_new_image = new_image_policy(spec.name, self._run)
        ruling = check.admit(spec.name, planned, policy, own.update, on_new_image)
        self.said += [*ruling.warnings, ruling.refusal, ruling.question]
        return not (ruling.refusal or ruling.question) and self._import(spec)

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

    def _roll_out(self, spec):
        update = self.locks.own(spec.name).update
        for key, service in spec.services.items():
            name = f"{spec.name}_{key}"
            if not service.image.startswith("acme/"):
                # The helper that unpacks a small folder into the volume of its own name.
                has_files = any(it.role is FolderRole.MIRROR for it in spec.data_folders)
                if has_files and not self.data(name).stops_filler:
                    self.data(name).rows |= self.local_rows()
                continue
            mounts = [
                {"Type": "volume", "Source": it.source, "Target": it.target}
                | {"ReadOnly": it.read_only}
                for it in service.mounts
            ]
            wanted = {"ContainerSpec": {"Image": self.planned[name], "Mounts": mounts}}
            # Pulumi does not see what others have done to an unchanged service.
            if update or self.swarm.get(name, {}).get("TaskTemplate") != wanted:
                self.swarm[name] = {
                    "Name": name,
                    "Labels": {NAMESPACE_LABEL: spec.name},
                    "Mode": {"Replicated": {"Replicas": 1}},
                    "TaskTemplate": wanted,
                }
            if update and update.holds_services:
                holds.begin(self.swarm[name], Hold.UPDATE)
            self.rolled_out[name] = self.planned[name]
