"""The world as cloudlet's commands see it: SSH, the phones' scripts, Docker's API, and time.

A command runs as ordinary code. Whenever it asks a phone or sleeps, the lab's time goes on, so
faults strike between any two of its steps.
"""

import re
from contextlib import contextmanager, nullcontext

from components.placement.constraints import Node
from components.placement.groups import meets
from components.remote import swarm_api
from components.remote.ssh import PhoneError, UnreachableError
from components.storage.failover import failover_resources
from components.storage.failover.program import requests
from components.storage.failover.program.agent import Agent
from components.storage.failover.program.interfaces import FailoverError, World
from components.storage.failover.program.replication import SEEDED
from components.storage.failover.program.state import HardState, StackSettings, Timers

from .disk import SERVICE, STACK, VOLUME, Files
from .docker_api import Engine
from .lab import COMPUTER
from .loop import Scheduler
from .phone import Installation

TIMERS = Timers(10)
# A command that polls each second sees little news. This keeps the simulation quick.
SHORTEST_SLEEP = 8
PATIENCE = 600
# The tasks of the phones' scripts that change nothing.
QUERIES = ("report", "state", "checksum", "marks", "room", "incomplete", "list", "images", "kept")


class KilledError(BaseException):
    """The command got `kill -9`."""


class Computer:
    """``said`` has all that the present command has printed."""

    def __init__(self, lab):
        self.lab = lab
        self.said = []
        self.is_killed = False

    # Time.

    def time(self):
        return self.lab.time()

    def monotonic(self):
        return self.lab.loop.now

    def sleep(self, seconds):
        self._wait(max(seconds, SHORTEST_SLEEP))

    def _wait(self, seconds, task=None):
        loop = self.lab.loop
        loop.run(seconds, task)
        if loop.interrupt:
            loop.interrupt = None
            self.lab.strike()
        if self.is_killed:
            raise KilledError

    def change(self):
        """The command has changed something."""
        self.lab.count_change()
        self._wait(0.2)

    # The user.

    def echo(self, line):
        self.said.append(line)

    def confirm(self, question, **_):
        """The owner does what the question asks first, and says yes."""
        self.said.append(question)
        for names in re.findall(r"First switch (\w) off|(\w) may have newer data", question):
            phone = self.lab.phones["".join(names)]
            phone.cut_power()
            self.lab.kept_off.append(phone)
            self.lab.swarm.on_fault()
        rules = self.lab.rules
        rules.has_chosen = True
        if question.startswith("This permanently deletes"):
            rules.on_deletion()
        elif not question.startswith("This replaces"):
            rules.has_agreed = True
            # A documented limit: the deployed version starts on the copy that the owner chooses.
            if self.lab.swarm.service:
                rules.versions.accept(self.lab.swarm.version)

    # SSH.

    def reach(self, host):
        phone = self.lab.phones[host.name]
        if not phone.runs or self.lab.cuts.get((phone.name, COMPUTER)):
            raise UnreachableError(f"{host.name} does not answer.")
        if host.host_key not in ("", phone.host_key):
            raise PhoneError(f"{host.name} has a different host key")
        return phone

    def run(self, host, script, *words, **_):
        phone = self.reach(host)
        try:
            if script == "inventory.sh":
                return _inventory(phone, measures=len(words) > 1)
            name = f"_{script.removesuffix('.sh')}_{words[0]}"
            printed = getattr(self, name)(phone, *words[1:])
        except FailoverError as error:
            raise PhoneError(f"{host.name}: {error}") from None
        if words[0] not in QUERIES:
            self.change()
        return printed or ""

    # failover_setup.sh

    def install(self, props, name):
        try:
            phone = self.reach(failover_resources._hosts(props)[name])
        except UnreachableError:
            return False
        names, own = [*props["phones"]], props["stacks"][STACK]
        settings = StackSettings(
            phone=name,
            stack=STACK,
            volumes=[VOLUME],
            fitting=[it["name"] for it in props["nodes"] if meets(Node(**it), own["constraints"])],
            managers=self.lab.swarm.managers,
            megabytes=own["megabytes"],
            timers=TIMERS,
        )
        keys = {name: props["phones"][name]["host_key"] for name in names}
        phone.installation = Installation(settings=settings, secret=props["secret"], host_keys=keys)
        phone.restart_program()
        self.change()
        return True

    def _failover_setup_start(self, phone):
        phone.restart_program()

    def _failover_setup_state(self, phone, _):
        return "" if phone.process else "the service cloudlet-failover does not run"

    def _failover_setup_report(self, phone):
        if not phone.installation:
            return "btrfs"
        return f"btrfs\n\n{requests.report(phone.agent or _agent_that_never_ran(phone))}"

    def _failover_setup_on(self, phone, _, *words):
        if not phone.installation:
            raise FailoverError(f"this phone does not protect {STACK}")
        phone.start_program()
        task = self.lab.loop.spawn(phone.process, requests.answer_user(phone.agent, words))
        self._wait(PATIENCE, task)
        if not task.is_done or task.error:
            raise task.error or FailoverError("the connection broke")
        return task.result

    def _failover_setup_forget(self, phone, stack):
        if phone.installation:
            self._failover_setup_on(phone, stack, "remove_store")
            phone.stop_program()
            phone.installation = None
            phone.memory.__init__(phone)

    def _read_copies_report(self, _):
        """No phone here makes scheduled copies."""

    # stores.sh

    def _stores_dissolve(self, phone, _, *kept):
        store, volumes = phone.store, phone.volumes
        phone.stop_program()
        try:
            name = ""
            if store.live and store.live.files:
                phone.need_docker()
                volumes.is_mounted = False
                phone.stop_container()
            if kept:
                found = (it.files for it in (store.live, store.latest) if it and it.files)
                name = volumes.keep_aside(next(found, None))
            phone.memory.hard = HardState()
            phone.memory.soft.wanted = ""
            store.erase()
            if volumes.is_sealed and (kept or phone.installation):
                volumes.new, volumes.waiting = volumes.waiting or volumes.new, None
                volumes.finish_swap()
        finally:
            phone.start_program()
        return name and f"{VOLUME} {name}"

    def _stores_delete(self, phone, *_):
        if phone.container or not phone.store.live:
            raise FailoverError(f"a container still uses {VOLUME}, or the store is gone")
        phone.volumes.count_change()
        phone.volumes.is_mounted = phone.volumes.is_sealed = False
        phone.store.live.files = None

    # volume_home.sh and volume.sh

    def _volume_home_delete(self, phone, _):
        phone.need_docker()
        phone.volumes.aside.pop(self._volume_home_retire(phone), None)

    def _volume_home_claim(self, phone, _, generation):
        phone.need_docker()
        volumes = phone.volumes
        if not volumes.visible:
            volumes.plain, volumes.is_sealed = Files(), False
        volumes.visible.generation = int(generation)

    def _volume_home_origin(self, *_):
        """Origins matter only for scheduled backups."""

    _volume_home_set_origin = _volume_home_origin

    def _volume_home_retire(self, phone, *_):
        volumes = phone.volumes
        if not phone.docker_runs:
            return ""
        if phone.container or volumes.is_mounted:
            raise FailoverError(f"a container still uses {VOLUME}")
        name = volumes.keep_aside(volumes.plain)
        removed = volumes.plain, volumes.waiting, volumes.new
        volumes.plain = volumes.waiting = volumes.new = None
        volumes.is_sealed = False
        phone.on_removed(*removed)
        return name

    def _volume_home_revive(self, phone, name, *_):
        phone.need_docker()
        old = "" if phone.volumes.is_sealed else self._volume_home_retire(phone)
        phone.volumes.plain, phone.volumes.is_sealed = phone.volumes.aside.pop(name), False
        return old

    def _volume_home_checksum(self, phone, name):
        files = phone.volumes.named(name)
        return f"complete {files.writes}" if files else "incomplete"

    def _files(self, host, name):
        try:
            return self.reach(host).volumes.named(name)
        except FailoverError as error:
            raise PhoneError(f"{host.name}: {error}") from None

    def unpack(self, host, _volume, _target, pieces):
        ((self.reach(host).unpacked,),) = pieces
        self.change()

    @contextmanager
    def sending(self, source, name, target, *_):
        """The staged files are those of the moment at which the changes are sent."""
        self._files(source, name)
        self.reach(target).unpacked = None
        self.change()
        yield lambda: self.unpack(target, "", "", [[self._files(source, name).copy(generation=0)]])

    # image_record.sh

    def _image_record_list(self, phone):
        return "\n".join(
            f"{name} {'files' if files.writes else 'empty'} {files.images}"
            for name, files in {VOLUME: phone.volumes.visible, **phone.volumes.aside}.items()
            if files
        )

    def _image_record_write(self, phone, line):
        if not phone.volumes.visible:
            raise FailoverError(f"this phone does not serve {VOLUME} just now")
        phone.volumes.visible.images = line.removeprefix(f"{VOLUME} ")
        phone.volumes.count_change()

    def run_script(self, host, script, task, settings=None):
        return self.run(host, script, task, *(settings or {}).values())

    # volume_replace.sh

    def _volume_replace_room(self, phone, _):
        return f"4 9000000 9000000 {'yes' if phone.volumes.is_mounted else 'no'}"

    def _volume_replace_incomplete(self, _phone):
        return ""

    def _volume_replace_stage(self, phone, name, *_):
        phone.unpacked = phone.volumes.named(name).copy()

    def _volume_replace_images(self, phone, _):
        return phone.unpacked and phone.unpacked.images

    def _volume_replace_abandon(self, phone, _):
        phone.unpacked = None

    def _volume_replace_commit(self, phone, _volume, _stack, generation, name):
        phone.need_docker()
        volumes, staged = phone.volumes, phone.unpacked
        if phone.container or not staged:
            raise FailoverError(f"{VOLUME} is still in use, or nothing was staged")
        old = volumes.visible
        name = name if name in volumes.aside else volumes.keep_aside(old)
        self.lab.rules.on_commit(phone, old, staged)
        if name:
            staged.written = int(self.time())
        is_claimed = int(generation) and not volumes.is_mounted
        staged.generation = int(generation) if is_claimed else old.generation if old else 0
        if volumes.is_mounted:
            phone.store.live.files = staged
            phone.store.live.changes += 1
        else:
            volumes.plain, volumes.is_sealed = staged, False
        phone.unpacked = None
        phone.on_removed(old)
        return name

    # Docker's API.

    def engine(self, host, *_):
        phone = self.reach(host)
        if not phone.docker_runs:
            raise PhoneError(f"{host.name}: Docker did not answer")
        return nullcontext(Engine(self, host, phone))

    def any_manager(self, hosts, swarm_id, **_):
        swarm = self.lab.swarm
        if swarm.election_end > self.lab.loop.now:
            self._wait(swarm.election_end - self.lab.loop.now)
        for host in hosts if swarm_id == swarm.id else ():
            try:
                if self.reach(host) in swarm.quorum():
                    return self.engine(host)
            except PhoneError:
                continue
        raise swarm_api.NoManagerError("no manager answers")

    def manager_of(self, props):
        return self.any_manager(swarm_api.hosts_of(props), props["swarm_id"])

    def wait_until(self, done, seconds, every=0):
        end = self.monotonic() + seconds
        while not done():
            if self.monotonic() > end:
                return False
            self.sleep(every)
        return True

    def wait_restarted(self, *_, **__):
        if not self.wait_until(self.lab.swarm.serving, 60):
            raise PhoneError(f"{SERVICE} does not start")


def _agent_that_never_ran(phone):
    scheduler = Scheduler(phone.loop, None, phone.boot_time)
    parts = {"memory": phone.memory, "store": phone.store, "volumes": phone.volumes}
    world = World(scheduler=scheduler, peers=None, swarm=None, fence=phone, **parts)
    return Agent(phone.installation.settings, world)


def _inventory(phone, *, measures):
    """What ``inventory.sh`` prints."""
    store, volumes, swarm = phone.store, phone.volumes, phone.lab.swarm
    lines = ["room 9000 900"]
    if phone.installation:
        lines.append(f"name {phone.installation.settings.phone}")
        if phone.memory.hard.record.epoch:
            lines.append(f"record {STACK} {phone.memory.hard.record.text}")
        if phone in swarm.quorum() and swarm.record.epoch:
            lines.append(f"agreed {STACK} {swarm.record.text}")
    senders = (pin.removeprefix(SEEDED) for pin in store.pins() if pin.startswith(SEEDED))
    lines += [f"seeded {STACK} {sender}" for sender in senders]
    own = volumes.plain or volumes.waiting or volumes.new
    for kind, stack, name, files in (
        ("open" if volumes.is_mounted else "live", STACK, VOLUME, store.live and store.live.files),
        ("snapshot", STACK, VOLUME, store.latest and store.latest.files),
        ("plain", "-", VOLUME, not volumes.is_mounted and own),
        *(("plain", "-", name, files) for name, files in volumes.aside.items()),
    ):
        if files:
            content = "files" if files.writes else "empty"
            measured = f"4 {files.written}" if measures else "- 0"
            lines.append(f"copy {kind} {stack} {name} {files.generation} {content} {measured}")
    return "\n".join(lines)
