"""Switches failover on and off. cloudlet writes the stack's record, and the phones then move the
data by themselves. So a killed `up` leaves no half-done work."""

import base64
import os
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, TypedDict

from pulumi.dynamic import CheckResult, CreateResult, Resource, UpdateResult
from pulumi.output import Unknown

from components.compose import Placement
from components.dynamic import COMMAND, Provider, echo, echo_once, show
from components.dynamic.props import HostProps, SwarmProps
from components.images.architecture import mixed_word_sizes
from components.phones.installed import INSTALL_SECONDS
from components.placement.constraints import Node
from components.placement.groups import meets
from components.project.hints import hint
from components.remote import shell
from components.remote.engine_api import Engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect
from components.remote.swarm_api import NoManagerError, manager_of
from components.services.settling import await_tasks

from . import copies, on_phones, standby
from .locating import UNSETTLED
from .standby import OFF, SETUP, Protected, Record

_SSH_CONFIG = """Host *
User root
IdentityFile /var/lib/cloudlet-failover/key
UserKnownHostsFile /var/lib/cloudlet-failover/known_hosts
BatchMode yes
ConnectTimeout 5
ServerAliveInterval 3
ControlMaster auto
ControlPath /run/cloudlet-failover/%n.socket
ControlPersist 150"""


class StackProps(TypedDict):
    """What the phones must know of a protected stack."""

    volumes: list[str]
    constraints: list[str]
    megabytes: float


class _Programs(SwarmProps):
    phones: dict[str, HostProps]
    places: dict[str, str]  # as known_hosts has them
    nodes: list[dict[str, Any]]  # the fields of :class:`Node`
    stacks: dict[str, StackProps]
    secret: str
    tick: str
    scripts: str


class _Standby(SwarmProps):
    phones: dict[str, HostProps]
    stack: str
    settings: StackProps
    homes: list[str]


class FailoverProvider(Provider):
    """Keeps the program on all phones, and switches off each stack that is not in ``stacks``."""

    updates = ("phones", "places", "nodes", "stacks", "secret", "tick", "scripts", UNSETTLED)

    def check(self, _olds: dict[str, Any], news: _Programs) -> CheckResult:
        known = [
            Node(**{key: it for key, it in node.items() if not isinstance(it, Unknown)})
            for node in news["nodes"]
        ]
        for name, stack in news["stacks"].items():
            if reason := mixed_word_sizes(Placement(constraints=(*stack["constraints"],)), known):
                raise PhoneError(f"stacks.{name}.failover: {reason}")
        return CheckResult(dict(news), [])

    def create(self, props: _Programs) -> CreateResult:
        return CreateResult("failover", _install_all(props))

    def update(self, _id: str, _olds: _Programs, _news: _Programs) -> UpdateResult:
        outputs = _install_all(_news)
        keys = {host.host_key for host in _hosts(_news).values()}
        for host in (host for host in _hosts(_olds).values() if host.host_key not in keys):
            for stack in _olds["stacks"]:
                with suppress(PhoneError):
                    on_phones.run(host, SETUP, "forget", stack)
        return UpdateResult(outputs)

    def delete(self, _id: str, _props: _Programs) -> None:
        for protected in standby.ask(_hosts(_props)).values():
            try:
                _switch_off(_props, protected)
            except PhoneError as error:
                # A phone that is off must not block `down`.
                if os.environ.get(COMMAND) == "up":
                    raise
                _rescue(_hosts(_props), protected, error)


class StandbyProvider(Provider):
    """Switches one stack on. The deletion changes nothing, because ``Failover`` switches off."""

    updates = ("phones", "settings", "homes", UNSETTLED)

    def create(self, props: _Standby) -> CreateResult:
        return CreateResult(props["stack"], _switch_on(props))

    def update(self, _id: str, _olds: _Standby, _news: _Standby) -> UpdateResult:
        return UpdateResult(_switch_on(_news))


class Failover(Resource, module="cloudlet", name="Failover"):
    """It is in the state before a stack is switched on, so the next `up` can always undo that."""


class Standby(Resource, module="cloudlet", name="Standby"):
    """Exists when the stack's volumes are in the store of their home."""


def _hosts(props: _Programs | _Standby) -> dict[str, Host]:
    return {name: Host.from_inputs(phone) for name, phone in sorted(props["phones"].items())}


def _install_all(props: _Programs) -> dict[str, Any]:
    hosts = _hosts(props)
    with ThreadPoolExecutor(on_phones.PARALLEL) as pool:
        done = list(pool.map(partial(_install, props), hosts))
    for stack, protected in standby.ask(hosts).items():
        if stack not in props["stacks"]:
            _switch_off(props, protected)
    return {**props, **({} if all(done) else {UNSETTLED: True})}


def _install(props: _Programs, phone: str) -> bool:
    """Returns False if the phone is off."""
    hosts, nodes = _hosts(props), [Node(**node) for node in props["nodes"]]
    managers = " ".join(node.name for node in nodes if node.role == "manager")
    stacks = [f"{name} {_settings(stack, nodes)}" for name, stack in props["stacks"].items()]
    peers = [
        f"Host {name}\nHostKeyAlias {name}\nHostName {address}\nPort {port or 22}\n"
        for name, place in props["places"].items()
        for address, _, port in [place.lstrip("[").partition("]:")]
    ]
    own = {"PHONE": phone, "TICK": props["tick"], "MANAGERS": managers}
    settings = {
        "SETTINGS": shell.assignments(own),
        "STACKS": "\n".join(stacks),
        "KEY": copies.private_key(props["secret"], phone),
        "PUBLIC_KEYS": copies.public_keys(props["secret"], list(hosts)),
        "KNOWN_HOSTS": "\n".join(f"{name} {host.host_key}" for name, host in hosts.items()),
        "SSH_CONFIG": "".join(peers) + _SSH_CONFIG,
        "PROGRAM": shell.program("failover.sh"),
    }
    try:
        with connect(hosts[phone]) as session:
            run_script(session, SETUP, "install", settings=settings, seconds=INSTALL_SECONDS)
    except UnreachableError as error:
        echo_once(f"{error} It gets the settings for failover at the next `{hint('up')}`")
        return False
    return True


def _settings(stack: StackProps, nodes: Sequence[Node]) -> str:
    own = {
        "VOLUMES": " ".join(stack["volumes"]),
        "SIZE": f"{stack['megabytes']:.0f}",
        "FITTING": " ".join(node.name for node in nodes if meets(node, stack["constraints"])),
    }
    return shell.assignments(own).replace("\n", " ")


def _switch_on(props: _Standby) -> dict[str, Any]:
    stack, hosts = props["stack"], _hosts(props)
    protected = standby.ask(hosts, [stack])[stack]
    with manager_of(props) as manager:
        record = max(_read(manager, stack), protected.record)
        data = protected.fact(record.home, "data")
        is_on = record.standby != OFF and record.home in hosts and data != "none"
        if record.has_standby and not is_on:
            raise PhoneError(standby.takeover_hint(stack, record.home))
        home = record.home if is_on or data == "live" else next(iter(props["homes"]), "")
        if home not in protected.reports:
            echo(f"{stack}: its home does not answer, so the next `{hint('up')}` goes on")
            return {**props, UNSETTLED: True}
        standby.on(hosts[home], stack, "prepare")
        if not is_on:
            show(f"{stack}: its services stop while {home} copies their data into its store")
            # The time, so that the record of an earlier swarm has a lower epoch.
            record = Record(max(record.epoch + 1, int(time.time())), home)
            _write(manager, stack, record)
        standby.on(hosts[home], stack, "learn" if is_on else "adopt", *record)
        standby.wait(hosts, stack, lambda now: now.serves(manager))
        await_tasks(manager)
    try:
        record = standby.wait(hosts, stack, lambda now: now.record.has_standby, "search").record
        echo(f"{stack}: {record.home} is its home, and {record.standby} its standby")
    except PhoneError as error:
        echo(f"warning: {stack} has no standby yet: {error}. The phones retry by themselves")
    return dict(props)


def _switch_off(props: _Programs, protected: Protected) -> None:
    stack, record = protected.stack, protected.record
    hosts = {name: host for name, host in _hosts(props).items() if name in protected.reports}
    data = protected.fact(record.home, "data")
    if record.standby != OFF and record.epoch:
        if data in ("", "snapshot") or (data == "none" and record.has_standby):
            raise PhoneError(standby.takeover_hint(stack, record.home))
        if data == "live":
            standby.on(hosts[record.home], stack, "prepare_off")
        # This record stays, so that a standby that is off now can never take over.
        record = Record(record.epoch + 1, record.home, OFF)
        with suppress(NoManagerError), manager_of(props) as manager:
            _write(manager, stack, record)
    show(f"{stack}: its services stop while {record.home} copies their data out of its store")
    for host in hosts.values():
        standby.on(host, stack, "learn", *record)
    standby.wait(hosts, stack, lambda now: all(now.fact(it, "data") != "live" for it in hosts))
    # The home comes first, because it refuses while its store has data.
    for host in sorted(hosts.values(), key=lambda host: host.name != record.home):
        on_phones.run(host, SETUP, "forget", stack)
    with suppress(PhoneError), manager_of(props) as manager:
        await_tasks(manager)


def _rescue(hosts: Mapping[str, Host], protected: Protected, error: PhoneError) -> None:
    """Without a swarm no standby can take over, so its snapshot becomes plain volumes."""
    stack, home = protected.stack, protected.record.home
    echo(f"warning: {stack} stays in the store of {home} until failover is on again: {error}")
    for phone in protected.reports.keys() - {home}:
        with suppress(PhoneError):
            if protected.fact(phone, "received") and protected.fact(home, "data") != "live":
                standby.on(hosts[phone], stack, "set_all_aside")
                echo(f"{phone} keeps its last snapshot of {stack} as volumes NAME.moved-<time>")
            on_phones.run(hosts[phone], SETUP, "forget", stack)


def _read(manager: Engine, stack: str) -> Record:
    configs = manager.get("/configs", filters={"label": [f"cloudlet.failover={stack}"]})
    texts = (config["Spec"]["Labels"]["cloudlet.record"] for config in configs)
    return max(map(Record.parse, texts), default=Record())


def _write(manager: Engine, stack: str, record: Record) -> None:
    """As ``answer_propose`` on the phones. Raises PhoneError if a phone has changed the record."""
    text = " ".join(map(str, record))
    labels = {"cloudlet.failover": stack, "cloudlet.record": text}
    spec = {"Name": f"failover.{stack}.{record.epoch}", "Labels": labels}
    if _read(manager, stack).epoch < record.epoch:
        manager.post("/configs/create", spec | {"Data": base64.b64encode(text.encode()).decode()})
    if _read(manager, stack) != record:
        raise PhoneError(f"the phones have just changed the home or standby of {stack}; try again")
