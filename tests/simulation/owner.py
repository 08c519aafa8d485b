"""The owner's commands. Each runs cloudlet's own code; `up` and `down` call the providers for
volumes and failover in the order of a lab's program, as Pulumi's engine would."""

import inspect
import os
import re
from collections import Counter
from types import SimpleNamespace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover import switchover as failover_command
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import homes, move
from components.dynamic import changed_keys
from components.placement.groups import VolumeGroup
from components.project import run_options
from components.remote.ssh import Host, PhoneError
from components.state import state_edits
from components.storage.downgrades import image_records
from components.storage.failover.failover_resources import FailoverProvider, StandbyProvider
from components.storage.updates.steps import UpdateError
from components.storage.volumes.scan_model import HomeError
from components.storage.volumes.volume_homes import VolumesProvider
from components.storage.volumes.volume_labels import VolumeLabelsProvider

from .computer import Computer, KilledError
from .disk import STACK, VOLUME
from .phone import Phone
from .updates import UNWELL, Updates
from .versions import Versions

PROVIDERS = {
    "Volumes": VolumesProvider(),
    "Failover": FailoverProvider(),
    "Standby": StandbyProvider(),
    "VolumeLabels": VolumeLabelsProvider(),
}
STACK_SETTINGS = {"volumes": [VOLUME], "constraints": [], "megabytes": 100}
DYNAMIC = "pulumi-python:dynamic/cloudlet:"


def find_homes(lab, measured=()):
    """In the place of the one that reads the compose files."""
    return homes._find(
        lab, lab.configured.groups, [VOLUME] if lab.configured.groups else [], measured
    )


class State:
    """Pulumi's state, with the methods of a ``PulumiStack`` that the commands use."""

    def __init__(self, computer):
        self._computer = computer
        self.resources = {}

    def read_state(self):
        return {"deployment": {"resources": [*self.resources.values()]}}

    def refuse_running(self):
        """The owner runs one command at a time."""

    def replace_state(self, state):
        resources = state["deployment"]["resources"]
        self.resources = {it["type"].removeprefix(DYNAMIC): it for it in resources}
        self._computer.change()

    def outputs(self, kind):
        return self.resources[kind]["outputs"] if kind in self.resources else None

    def put(self, kind, inputs, outputs, id_=""):
        type_ = kind if ":" in kind else DYNAMIC + kind
        resource = {"type": type_, "urn": kind, "id": id_, "inputs": inputs, "outputs": outputs}
        self.resources[kind] = resource


class Owner:
    """``has_stack`` and ``has_failover`` stand in the lab's file. ``is_settled``: the last `up` has
    ended well, and no command has failed since."""

    def __init__(self, lab):
        self.lab = lab
        self.computer = Computer(lab)
        self.state = State(self.computer)
        self.has_stack, self.settings = True, STACK_SETTINGS
        self.has_failover = len(lab.swarm.managers) > 1
        self.is_settled = False
        self.successes = Counter()
        self._backup = None
        self._was_killed = False
        self._knows_deployment = True
        self.versions = Versions(self)
        self.updates = Updates(self)
        self._learn_hosts()

    def run(self, command, *arguments):
        """Returns the error that the command ends with; nothing if it ends well."""
        computer = self.computer
        computer.said = []
        # The `up` inside a different command thus runs as `pulumi up` by hand does.
        os.environ.update(
            run_options.RunOptions(command=command.__name__.removeprefix("refresh_")).variables()
        )
        try:
            command(*arguments)
        except (PhoneError, OperationError, HomeError, UpdateError, KilledError) as error:
            self.is_settled = False
            self._was_killed |= isinstance(error, KilledError)
            return str(error) or "killed"
        finally:
            os.environ.pop(run_options.VARIABLE, None)
            computer.is_killed = False
            self.lab.kept_off.clear()
        self.successes[command.__name__] += 1
        return ""

    # The lab's file.

    def _learn_hosts(self):
        self.hosts = {
            name: Host(name=name, host=name, port=22, user="me", key_file="", host_key=it.host_key)
            for name, it in self.lab.phones.items()
        }
        self._phones = {name: host.to_inputs() for name, host in self.hosts.items()}

    def remove_phone(self, name):
        del self.hosts[name]
        self._phones = {name: self._phones[name] for name in self.hosts}

    def _role(self, name):
        return "manager" if name in self.lab.swarm.managers else "worker"

    def _groups(self):
        services = {self.versions.files.service: []}
        group = VolumeGroup(
            stack=STACK, volumes={VOLUME: {}}, services=services, failover=self.has_failover
        )
        return [group] if self.has_stack else []

    def deployed(self):
        phones = {
            name: SimpleNamespace(
                name=name, address=name, role=self._role(name), labels={}, availability="active"
            )
            for name in self.hosts
        }
        stores = {STACK: 100} if self.has_failover else {}
        file = SimpleNamespace(
            phones=phones,
            stacks=[STACK],
            all_stacks=[STACK],
            program_stacks={},
            stores=stores,
            backup=None,
            groups=self._groups(),
        )
        file.managers = [phones[name] for name in self.lab.swarm.managers if name in phones]
        swarm_id = state_edits.swarm_id(self.state.read_state())
        return DeployedLab(stack=self.state, configured=file, hosts=self.hosts, swarm_id=swarm_id)

    # Pulumi.

    def _call(self, kind, method, *arguments):
        """Without the wrapper that logs, and stamps the lab's lock."""
        provider = PROVIDERS[kind]
        return inspect.unwrap(getattr(type(provider), method))(provider, *arguments)

    def _ensure(self, kind, inputs):
        old = self.state.outputs(kind)
        if old is None:
            outputs = self._call(kind, "create", inputs).outs
        elif changed_keys(old, inputs, PROVIDERS[kind].updates):
            outputs = self._call(kind, "update", kind, old, inputs).outs
        else:
            return old
        self.computer.change()
        self.state.put(kind, inputs, outputs)
        return outputs

    def _delete_failover(self):
        self.state.resources.pop("Standby", None)
        if outputs := self.state.outputs("Failover"):
            self._call("Failover", "delete", "failover", outputs)
            self.computer.change()
            del self.state.resources["Failover"]

    def _answering(self):
        found = []
        for host in self.hosts.values():
            try:
                found.append(self.computer.reach(host))
            except PhoneError:
                continue
        return found

    # The commands.

    def refresh_up(self):
        self._refresh()
        self.up(repairs=True)

    def _refresh(self):
        for kind in PROVIDERS:
            if outputs := self.state.outputs(kind):
                read = self._call(kind, "read", kind, outputs)
                self.state.resources[kind] = self.state.resources[kind] | {"outputs": read.outs}
        self._was_killed = False

    def up(self, *, repairs=False):
        # As cloudlet/pulumi_run/recovery.py asks for.
        if self._was_killed:
            self._refresh()
        self.prepare_phones(repairs=repairs)
        volumes = self.assign_homes()
        access = self.make_swarm(repairs=repairs)
        doubts = volumes.get("doubts") or {}
        home = {} if doubts else {it: volumes["homes"][it] for it in volumes["homes"]}
        if self.has_failover:
            self._protect(access, home.get(VOLUME, []), volumes["generations"])
        members = [it.host_key for it in self.lab.phones.values() if it.swarm_id]
        labels = {"homes": home, "nodes": members, "users": []}
        protected = {"protected": [VOLUME]} if self.has_failover else {}
        self._ensure("VolumeLabels", labels | access | protected)
        if doubts:
            raise HomeError(doubts[VOLUME])
        self.versions.deploy()
        if not self.has_failover:
            self._delete_failover()
        self._knows_deployment = True
        self.is_settled = True

    def assign_homes(self):
        phones = [
            {"name": name, "host": host, "address": name, "role": self._role(name)}
            | {"labels": {}, "availability": "active"}
            for name, host in self._phones.items()
        ]
        groups = [
            {key: it for key, it in vars(group).items() if it or key != "failover"}
            for group in self._groups()
        ]
        inputs = {"phones": phones, "groups": groups, "copies": False, "away": False}
        return self._ensure("Volumes", inputs)

    def prepare_phones(self, *, repairs):
        answering = self._answering()
        if "pulumi:pulumi:Stack" not in self.state.resources and len(answering) < len(self.hosts):
            raise PhoneError("the first `up` needs every phone")
        keys = {name: {"hostKey": host.host_key} for name, host in self.hosts.items()}
        self.state.put("pulumi:pulumi:Stack", {}, {"phones": keys})
        for phone in answering:
            if repairs or not phone.docker_is_enabled:
                phone.docker_runs = phone.docker_is_enabled = True
        self.lab.swarm.on_fault()

    def make_swarm(self, *, repairs):
        swarm, answering = self.lab.swarm, self._answering()
        is_new = not swarm.id
        if is_new:
            if not {*swarm.managers} <= {it.name for it in answering if it.docker_runs}:
                raise PhoneError("a new swarm needs its managers")
            swarm.id = self.lab.new_name()
        else:
            self.computer.any_manager(self.hosts.values(), swarm.id)
        self.state.put("SwarmInit", {}, {}, swarm.id)
        for phone in (it for it in answering if it.docker_runs):
            if phone.swarm_id != swarm.id and (repairs or is_new or not phone.installation):
                phone.stop_container()
                swarm.join(phone)
            elif repairs and phone.swarm_id == swarm.id:
                swarm.availability[phone.name] = "active"
        self.computer.change()
        managers = [self._phones[name] for name in swarm.managers if name in self._phones]
        return {"managers": managers, "swarm_id": swarm.id}

    def _protect(self, access, home, generations):
        common = {"phones": self._phones, **access}
        nodes = [{"name": name, "role": self._role(name)} for name in self.hosts]
        programs = {"nodes": nodes, "stacks": {STACK: self.settings}, "secret": access["swarm_id"]}
        self._ensure("Failover", common | programs)
        own = {"stack": STACK, "settings": self.settings, "homes": home}
        self._ensure("Standby", common | own | {"generations": dict(generations)})

    def down(self):
        lab, swarm = self.lab, self.lab.swarm
        self.is_settled = False
        if swarm.id and not self._knows_deployment:
            raise OperationError("the state does not have the lab that runs")
        if swarm.id:
            # As components/members/swarm_end.py does.
            with self.computer.any_manager(self.hosts.values(), swarm.id) as manager:
                image_records.record_or_warn(manager, self.hosts, self.computer.echo)
        self._remove_service()
        for phone in self._answering():
            phone.stop_docker()
            phone.swarm_id, phone.docker_is_enabled = "", False
        swarm.end()
        swarm.on_fault()
        self.state.resources = {}
        lab.rules.forgive_lost_writes()

    def toggle_failover(self):
        if len(self.lab.swarm.managers) == 1:
            raise OperationError("failover needs three managers")
        self.has_failover = not self.has_failover
        self.up()

    def failover(self):
        failover_command.fail_over(self.running_lab(), STACK, self.computer.echo, yes=True)

    def move(self, phone, volume=VOLUME, copy=True):
        move.move(self.running_lab(), volume, phone, self.computer.echo, copy=copy, yes=True)

    def update(self):
        self.updates.update()
        self.up()

    def undo_update(self):
        self.updates.undo()
        self.up()

    def running_lab(self):
        if "Volumes" not in self.state.resources:
            raise OperationError("the lab is not running")
        return self.deployed()

    def replace(self, name):
        """A blank phone takes this one's place, and the owner adopts it."""
        if "Volumes" not in self.state.resources or not self.lab.swarm.survives_loss_of(name):
            raise OperationError("the owner waits with that")
        self.is_settled = False
        self._blank(name)
        key = self.lab.phones[name].host_key
        self.state.replace_state(state_edits.replace_phone(self.state.read_state(), name, key))

    def _blank(self, name):
        self.lab.phones[name].cut_power()
        self.lab.phones[name] = Phone(name, self.lab)
        self.lab.swarm.labelled.discard(name)
        self.lab.swarm.on_fault()
        self._learn_hosts()

    def backup(self):
        swarm = self.lab.swarm
        if not (self.is_settled and (home := swarm.serving())):
            raise OperationError("nothing serves")
        files = home.container.files.copy()
        raft = swarm.id, swarm.records[:], swarm.service
        self._backup = home.name, files, raft, {**self.state.resources}

    def restore(self):
        """All phones are lost. Blank ones get the backup's swarm, state and volume."""
        if not self._backup:
            self.backup()
        home, files, (swarm_id, records, service), resources = self._backup
        lab, swarm = self.lab, self.lab.swarm
        self.is_settled, lab.rules.has_agreed, lab.rules.has_chosen = False, True, True
        self.state.resources = dict(resources)
        state = self.state.read_state()
        swarm.end()
        swarm.id, swarm.records, swarm.service = swarm_id, records[:], service
        for name in lab.phones:
            self._blank(name)
            swarm.join(lab.phones[name])
            state = state_edits.replace_phone(state, name, lab.phones[name].host_key)
        lab.phones[home].volumes.plain = files.copy(generation=int(lab.time()) + 1)
        self.state.replace_state(state)

    def _remove_service(self):
        swarm = self.lab.swarm
        if swarm.id:
            self.computer.any_manager(self.hosts.values(), swarm.id)
            swarm.service = None
            swarm.stir()
            self.computer.sleep(2)
        self.state.resources.pop("VolumeLabels", None)
        self._delete_failover()

    def follow_advice(self, error=""):
        """Follows the first advice that `up` names."""
        error = error or self.run(self.refresh_up)
        os.environ.update(run_options.RunOptions(command="advice").variables())
        if UNWELL in error:
            return self.versions.edit(written=self.versions.release(), locked=0)
        for words in re.findall(r"`make ([^`]*)`", error.partition("Next steps:")[2] or error):
            values = dict(word.split("=") for word in words.split() if "=" in word)
            if "KEEP" in values:
                return self.versions.keep()
            if words.startswith("failover"):
                return self.failover()
            if words.startswith("move"):
                phone = values["PHONE"] if values["PHONE"] in self.hosts else self._newest_holder()
                return self.move(phone, values["VOLUME"], copy="NO_COPY" not in values)
        return None

    def _newest_holder(self):
        def written(phone):
            return phone.volumes.plain.written if phone.volumes.plain else -1

        return max(self.lab.phones.values(), key=written).name
