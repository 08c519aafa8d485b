"""An imitated lab that takes command lines, and whose phones run the real scripts on real files.

A row is a file. A task of release N, if N is not 0, migrates its data: it adds the file schema-N.
"""

import io
import json
import re
import shlex
import shutil
import sys
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import asdict
from pkgutil import iter_modules, resolve_name
from types import SimpleNamespace

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.operations import labs, prompts
from cloudlet.operations.backup import age_file, backup, restore
from cloudlet.operations.backup.project_files import ProjectFiles
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.services import foreign_lookup
from cloudlet.operations.updates import running_lab
from cloudlet.operations.volumes import homes
from components.compose.identifiers import PHONE_LABEL
from components.placement.groups import volume_groups
from components.project.own_program import record_in_code
from components.remote import logins, streams
from components.remote.ssh import Host, PhoneError
from components.run import begin_run
from components.services.readiness import waiting
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.storage.volumes import volume_labels
from components.storage.volumes.volume_homes import VolumesProvider
from tests.support.advised import advised, arguments
from tests.support.backup_phone import NAS, PLACE, BackupPhone
from tests.support.compose_app import ROLLOUT
from tests.support.imitated_lab import SERVICE_LABEL, ImitatedLab, Machine
from tests.support.needed_programs import needed
from tests.support.volume_phone import DOCKER, VOLUMES

# Commands import these late. A module that is imported during a test would keep its imitations.
for _name in ("backup", "files", "updates", "volumes"):
    for _module in iter_modules(resolve_name(f"cloudlet.operations.{_name}").__path__):
        resolve_name(f"cloudlet.operations.{_name}.{_module.name}")

IMAGE = "acme/app"
_CONTAINERS = """
for last; do :; done
case $* in
ps*namespace) exec cat "$STATE/running" ;;
ps*volume=*) grep -x "${last#*=}" "$STATE/running"; exit 0 ;;
inspect*Paused*) echo true; exit ;;
inspect*.RW*) exec sed 's/.*/& &/' "$STATE/running" ;;
inspect*) exec sed 's/$/ app_web.1.x app/' "$STATE/running" ;;
"volume inspect"*Driver*) echo "local "; exit ;;
esac
"""


def rows_in(folder):
    """Counts the rows that still have their content."""
    return sum(it.name == f"row-{it.read_text()}" for it in folder.glob("row-*"))


class ScriptedMachine(Machine):
    """``fails`` is the task of a script, such as ``commit``, at which the connection breaks."""

    def __init__(self, lab, name):
        super().__init__(lab, name, 0)
        self.backups = BackupPhone(lab.folder / name, lab.folder / "servers")
        self.fake, self.fails = self.backups.fake, ""
        self.host = Host(name=name, host_key=name, host="127.0.0.1", port=1, user="u", key_file="k")
        self.backups.host = self.host
        self.backups.configure([NAS], keep=5)
        self.fake.program("docker", _CONTAINERS + DOCKER)
        self.fake.program("sudo", 'shift; exec "$@"')
        self.fake.place_of("date").unlink()
        self.fake.write("run/nothing", "")
        self.root = self.fake.root / VOLUMES
        self.root.mkdir()

    def has_free(self, megabytes):
        (self.fake.state / "free_disk").write_text(str(megabytes))
        free = f"*'%a * %S'*) echo {megabytes * 2**20} ;; *) exec {needed('busybox')} stat \"$@\""
        self.fake.program("stat", f"case $* in {free} ;; esac")

    def script(self, name, *words, settings=None, **_):
        if words[:1] == (self.fails,):
            self.fails = ""
            raise PhoneError(f"{self.phone}: the connection broke")
        done = self.fake.run(name, *words, settings=settings)
        if done.returncode:
            raise PhoneError(f"{self.phone}: {done.stderr.strip()}")
        return done.stdout

    def receive(self, line, script=""):
        yield self._pipe(line, self.fake.text(script).encode())

    @contextmanager
    def sent(self, line, pieces):
        data, size = b"".join(pieces), int(re.search(r"count=(\d+)", line)[1])
        script = self.fake.text(data[:size].decode()).encode()
        self._pipe(line.replace(f"count={size}", f"count={len(script)}"), script + data[size:])
        yield

    @contextmanager
    def held(self, line, script):
        text = self.fake.text(script).encode()
        line = re.sub(r"count=\d+", f"count={len(text)}", line, count=1)
        with self.fake.logged_in(line) as process:
            process.stdin.write(text)
            process.stdin.flush()

            def say(*lines):
                process.stdin.write("".join(f"{it}\n" for it in lines).encode())
                process.stdin.flush()

            def hear(_seconds=0):
                if not (heard := process.stdout.readline()):
                    raise PhoneError(f"{self.phone}: {process.communicate()[1].decode()}")
                return heard.decode().removesuffix("\n")

            yield SimpleNamespace(say=say, hear=hear)
            _, errors = process.communicate()
        if process.returncode:
            raise PhoneError(f"{self.phone}: {errors.decode()}")

    def _pipe(self, line, data):
        with self.fake.logged_in(line) as process:
            printed, errors = process.communicate(data)
        if process.returncode:
            raise PhoneError(f"{self.phone}: {errors.decode()}")
        return printed

    def _containers(self):
        return [
            {"Id": name, "Labels": {SERVICE_LABEL: name}, "Image": image, "Created": 0}
            | {"State": "running", "Mounts": [{"Name": it} for it in self.lab.mounts(name)]}
            for name, (image, volume) in self.lab.tasks.items()
            if self.phone in self.lab.labels[volume]
        ]

    def _node(self, name):
        node = super()._node(name)
        node["Spec"]["Availability"] = "active"
        return node

    def get(self, path, filters=None, **more):
        if path.startswith("/volumes"):
            names = [{"Name": it.name} for it in self.root.iterdir()]
            return {"Volumes": names, "Labels": {"com.docker.stack.namespace": "app"}}
        return super().get(path, filters, **more)

    def post(self, path, spec, **more):
        if path == "/volumes/create":
            (self.root / spec["Name"] / "_data").mkdir(parents=True, exist_ok=True)
        super().post(path, spec, **more)
        self.lab.schedule()


class ScriptedLab(ImitatedLab):
    """The phones in ``off`` do not answer, and those in ``removed`` are not in the lab's file.
    ``phones`` has further settings of each phone."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.machines = {name: ScriptedMachine(self, name) for name in "ab"}
        self.machines["a"].has_free(5000)
        self.machines["b"].has_free(50000)
        self.removed, self.phones = set(), {"a": {}, "b": {}}
        self.has_backups = False
        self.name, self._agrees = "lab", True
        self.said = SimpleNamespace(append=self._answer)
        (folder / "Pulumi.lab.yaml").touch()
        monkeypatch.setenv(prompts.PASSPHRASE, "a passphrase")
        self._take_commands(monkeypatch)

    def _take_commands(self, monkeypatch):
        replaced = {
            waiting.wait_converged: self._await_service,
            labs.open_lab: lambda _: self.deployed,
            logins.connect: self._reach,
            streams.receive: ScriptedMachine.receive,
            streams.sent: ScriptedMachine.sent,
            streams.held: ScriptedMachine.held,
            restore.inspect_lab: lambda *_: SimpleNamespace(alive=True, known=1),
        }
        for module in [it for name, it in sys.modules.items() if re.match("cloudlet|compo", name)]:
            for real, imitation in replaced.items():
                if vars(module).get(real.__name__) is real:
                    monkeypatch.setattr(module, real.__name__, imitation)
        leader = SimpleNamespace(id="id-a", phone="a", reachable=True, state="ready", leader=True)
        for owner, name, imitation in [
            (resolve_name("cloudlet.cli.commands.up:run"), "callback", self._up_command),
            (lifecycle, "deploy", lambda _, options=None, **__: self.up(options)),
            (prepare, "folder", _nothing),
            (prepare, "stack", lambda *_, **__: self.deployed.stack),
            (prepare, "authority", _nothing),
            (questions, "before_up", _nothing),
            (foreign_lookup, "warnings", lambda _: []),
            (homes, "current_layout", lambda: SimpleNamespace(generated=self.folder)),
            (running_lab, "current_layout", lambda: SimpleNamespace(generated=self.folder)),
            (volume_labels, "manager_of", self._manager),
            (volume_labels, "await_tasks", _nothing),
            (volume_labels.host_cache, "all_hosts", lambda _: self.hosts),
            (age_file, "_WORK", 1),
            (backup, "FOLDER", self.folder),
            (backup, "list_nodes", lambda _: [leader]),
            (backup, "cluster_id", lambda _: "swarm"),
            (backup.swarm_folder, "download", lambda _: b""),
            (backup.project_files, "collect", lambda *_: ProjectFiles()),
            (restore.project_restore, "restore_files", _nothing),
            (PulumiStack, "named", lambda _: self.deployed.stack),
        ]:
            monkeypatch.setattr(owner, name, imitation)

    def describe(self, *volumes, tag="1", on="", **deploy):
        """Writes the compose file of the stack app. Its service may run only ``on`` one phone."""
        volumes = volumes or ("data",)
        if on:
            deploy["placement"] = {"constraints": [f"node.labels.{PHONE_LABEL} == {on}"]}
        mounts = [f"{it}:/{it}" for it in volumes]
        web = {"image": f"{IMAGE}:{tag}", "volumes": mounts, "deploy": deploy}
        self.stacks["app"] = {"services": {"web": web}, "volumes": {it: {} for it in volumes}}

    def save(self):
        """Returns a new backup's file."""
        self.type(f"make backup FILE={shlex.quote(str(file := self.folder / 'my backup'))}")
        return file

    def type(self, line, status=0):
        """Runs a command line, and answers yes. Returns what it has printed."""
        begin_run()
        record_in_code(self.in_code)
        self.read_files()
        self.time += 60
        with redirect_stdout(printed := io.StringIO()), redirect_stderr(printed):
            ended = cli.main(arguments(line, "lab"))
        print(f"$ {line}\n{printed.getvalue()}")
        assert ended == status, line
        return printed.getvalue()

    def refuses(self, line):
        return self.type(line, status=1)

    def declines(self, line):
        """Answers no to the command's question."""
        self._agrees = False
        before, printed = self.all_rows(), self.refuses(line)
        assert self._agrees, f"{line} has asked nothing"
        assert self.all_rows() == before
        return printed

    def _answer(self, question):
        print(question)
        if not self._agrees:
            self._agrees = True
            raise OperationError("nothing was done")

    def follow(self, text, sentence, **answers):
        """Types the commands that :func:`advised` finds."""
        return "".join(map(self.type, advised(text, sentence, **answers)))

    def files(self, volume="app_data", phone=""):
        return self.machines[phone or self.labels[volume][0]].root / volume / "_data"

    def add_rows(self, count, volume="app_data", phone=""):
        (folder := self.files(volume, phone)).mkdir(parents=True, exist_ok=True)
        first = len([*folder.glob("row-*")])
        for number in range(first, first + count):
            (folder / f"row-{number}").write_text(str(number))

    def serves(self, volume="app_data"):
        """Returns the phone on which a task runs with the volume, and the number of its rows."""
        assert any(volume in self.mounts(it) for it in self.tasks), f"nothing runs with {volume}"
        (phone,) = self.labels[volume]
        return phone, rows_in(self.files(volume))

    def all_rows(self):
        """Returns the number of rows in each copy that has some, on all phones."""
        copies = (it for machine in self.machines.values() for it in machine.root.iterdir())
        return sorted(filter(None, (rows_in(it / "_data") for it in copies)))

    def lose(self, volume="app_data"):
        shutil.rmtree(self.files(volume).parent)
        self.schedule()

    def mounts(self, service):
        container = self.swarm[service]["TaskTemplate"]["ContainerSpec"]
        return [it["Source"] for it in container["Mounts"]]

    @property
    def hosts(self):
        return {name: it.host for name, it in self.machines.items() if name not in self.removed}

    @property
    def deployed(self):
        lab = super().deployed
        for name, phone in lab.configured.phones.items():
            vars(phone).update(self.phones[name])
        lab.configured.all_stacks = lab.configured.stacks
        if self.has_backups:
            lab.configured.backup = SimpleNamespace(
                addresses=["nas"], every=3600, is_default=False, password=None
            )
            lab.configured.declines_backup = False
        vars(lab.stack).update(name=self.name, replace_state=self._import_state, start_log=_nothing)
        return lab

    def _export(self):
        state = super()._export()
        resources = state["deployment"]["resources"]
        for name, spec in self._sent.items():
            stack, key = name.split("_", 1)
            check = {"stack": stack, "services": {key: {}}}
            resources.append({"type": ROLLOUT, "inputs": {"service": name, "spec": spec}})
            resources.append({"type": ROLLOUT.replace("Rollout", "Compatibility"), "inputs": check})
        for number, resource in enumerate(resources):
            resource["urn"] = str(number)
        return json.loads(json.dumps(state))

    def _import_state(self, state):
        self.stored = homes.stored_outputs(state)

    def schedule(self):
        """A global service gets no task."""
        before, self.tasks = self.tasks, {}
        for name, spec in self.swarm.items():
            volumes = self.mounts(name)
            phones = set.intersection(*({*self.labels.get(it, ())} for it in volumes)) - self.off
            is_wanted = spec["Mode"].get("Replicated", {}).get("Replicas")
            if is_wanted and phones and all(self.files(it).is_dir() for it in volumes):
                self.tasks[name] = spec["TaskTemplate"]["ContainerSpec"]["Image"], volumes[0]
                number = self.releases.number(self.tasks[name][0])
                if number and before.get(name) != self.tasks[name]:
                    (self.files(volumes[0]) / f"schema-{number}").touch()
        for machine in self.machines.values():
            machine.backups.runs(*(it["Name"] for c in machine._containers() for it in c["Mounts"]))

    def _await_service(self, _manager, service, **_):
        if fault := self.fault:
            self.fault = ""
            raise waiting.ServiceFailedError(f"{service} {fault}")

    def _up_command(self, force, refresh, **_):
        if refresh:
            self._sent = {}
        return self.up(force=force or "")

    def _assign_volumes(self):
        groups = volume_groups(self.specs.values())
        props = {
            "phones": homes.conflicts.phones_of(self.deployed, {}),
            "groups": [*map(asdict, groups)],
            "copies": self.has_backups,
            "away": self.has_backups,
        }
        provider = VolumesProvider()
        made = provider.update("", self.stored, props) if self.stored else provider.create(props)
        self.stored, self.members = made.outs, sorted({*self.members, *self.hosts})
        self.labels = {name: [] for it in groups for name in it.volumes} | self.labels
        declared = "".join(f"{it} {it} {it.partition('_')[0]}\n" for it in self.labels)
        for machine in self.machines.values():
            machine.fake.write(f"{PLACE}/declared", declared)
        doubts = self.stored.get("doubts", ())
        settled = {name: it for name, it in self.stored["homes"].items() if name not in doubts}
        volume_labels.VolumeLabelsProvider().create({"homes": settled, "users": []})

    def _say(self, line):
        print(line)

    def _import(self, _spec):
        return True

    def _wanted(self, spec, service):
        networks = {key: it.name for key, it in spec.networks.items()}
        around = ServiceReferences(
            stack=spec.name, networks=networks, secrets={}, configs={}, conceal=str
        )
        return service_spec(service, self.planned[f"{spec.name}_{service.name}"], [], around)


def _nothing(*_, **__):
    pass
