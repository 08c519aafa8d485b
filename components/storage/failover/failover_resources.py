"""The Pulumi resources that install the failover program, and enable failover for a stack."""

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any, NotRequired, TypedDict

from pulumi.dynamic import CheckResult, CreateResult, ReadResult, Resource, UpdateResult
from pulumi.output import Unknown

from components.compose import Placement
from components.dynamic import Provider, echo, echo_once, repair_hint
from components.dynamic.props import UNSETTLED, HostProps, SwarmProps
from components.images.architecture import mixed_word_sizes
from components.phones.installed import DRIFT, INSTALL_TIMEOUT_SECONDS
from components.placement.constraints import Node
from components.placement.groups import meets
from components.project import run_options
from components.project.hints import hint
from components.remote import shell
from components.remote.parallel import map_all, query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect
from components.storage.backups import scheduled_backups
from components.storage.volumes import inventory, on_phones
from components.storage.volumes.decision import decide
from components.storage.volumes.scan_model import StoredHomes

from . import failover_package, standby, switching
from .program.lineage import Generation
from .standby import SETUP, Protected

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
    """The settings that the phones need for a stack with failover."""

    volumes: list[str]
    constraints: list[str]
    megabytes: float


class _ProgramProps(SwarmProps):
    phones: dict[str, HostProps]
    places: dict[str, str]  # addresses in the format of known_hosts
    nodes: list[dict[str, Any]]  # the fields of :class:`Node`
    stacks: dict[str, StackProps]
    secret: str
    tick: str
    scripts: str
    drift: NotRequired[list[str]]  # only as an output


class _StandbyProps(SwarmProps):
    phones: dict[str, HostProps]
    stack: str
    settings: StackProps
    homes: list[str]  # empty while the user must decide about the data
    generations: NotRequired[dict[str, float]]


class FailoverProvider(Provider):
    """Installs the failover program, and disables failover for each stack not in ``stacks``."""

    updates = ("phones", "places", "nodes", "stacks", "secret", "tick", "scripts", UNSETTLED, DRIFT)

    def check(self, _olds: dict[str, Any], news: _ProgramProps) -> CheckResult:
        known = [
            Node(**{key: field for key, field in node.items() if not isinstance(field, Unknown)})
            for node in news["nodes"]
        ]
        for name, stack in news["stacks"].items():
            if reason := mixed_word_sizes(Placement(constraints=(*stack["constraints"],)), known):
                raise PhoneError(f"stacks.{name}.failover: {reason}")
        return CheckResult(dict(news), [])

    def reasons(self, olds: _ProgramProps, news: _ProgramProps) -> Iterable[str]:  # noqa: ARG002
        for line in olds.get(DRIFT, ()):
            yield f"{line}; {repair_hint()}"

    def read(self, id_: str, props: _ProgramProps) -> ReadResult:
        """Reports drift if the failover program is incomplete on a reachable phone."""

        needing = _needing_program(props)
        hosts = {name: host for name, host in _hosts(props).items() if name in needing}
        stacks = props["stacks"]
        printed = query_reachable(lambda host: on_phones.run(host, SETUP, "state", *stacks), hosts)
        lines = [f"{name}: {text.splitlines()[0]}" for name, text in printed.items() if text]
        known = {key: value for key, value in props.items() if key != DRIFT}
        return ReadResult(id_, {**known, DRIFT: lines} if lines else known)

    def create(self, props: _ProgramProps) -> CreateResult:
        return CreateResult("failover", _install_all(props))

    def update(self, _id: str, _olds: _ProgramProps, _news: _ProgramProps) -> UpdateResult:
        outputs = _install_all(_news)
        keys = {host.host_key for host in _hosts(_news).values()}
        gone = {name: host for name, host in _hosts(_olds).items() if host.host_key not in keys}
        if gone := {name: host for name, host in gone.items() if name not in _news["phones"]}:
            switching.leave(gone, _hosts(_news), _olds["stacks"])
        return UpdateResult(outputs)

    def delete(self, _id: str, _props: _ProgramProps) -> None:
        for protected in standby.ask(_hosts(_props)).values():
            try:
                _switch_off(_props, protected)
            except PhoneError:
                # An unreachable phone blocks `up` only while a standby could take over.
                has_snapshot = any(
                    report["data"] == "snapshot" for report in protected.reports.values()
                )
                if run_options.current().command == "up" and has_snapshot:
                    raise
                switching.rescue(_hosts(_props), protected, _props)


class StandbyProvider(Provider):
    """Enables failover for one stack. Deleting does nothing, because ``Failover`` disables it."""

    updates = ("phones", "settings", "homes", "generations", UNSETTLED)

    def read(self, id_: str, props: _StandbyProps) -> ReadResult:
        """Reports drift if a volume is not in the stack's replicated btrfs file system."""
        scan = inventory.scan_hosts(_hosts(props), _stored(props))
        verdicts = [decide(volume, scan) for volume in props["settings"]["volumes"]]
        is_on = all(
            verdict.record.is_on and (verdict.homes or verdict.silent) for verdict in verdicts
        )
        return ReadResult(id_, dict(props) if is_on or scan.silent else {**props, UNSETTLED: True})

    def create(self, props: _StandbyProps) -> CreateResult:
        return CreateResult(props["stack"], _switch_on(props))

    def update(self, _id: str, _olds: _StandbyProps, _news: _StandbyProps) -> UpdateResult:
        return UpdateResult(_switch_on(_news))


class Failover(Resource, module="cloudlet", name="Failover"):
    """The failover program on all phones. It is created before failover is enabled for any stack,
    so a later `up` can always disable failover again."""


class Standby(Resource, module="cloudlet", name="Standby"):
    """Failover for one stack: its volumes are in a btrfs image that is replicated to a standby."""


def _hosts(props: _ProgramProps | _StandbyProps) -> dict[str, Host]:
    return {name: Host.from_inputs(phone) for name, phone in sorted(props["phones"].items())}


def _install_all(props: _ProgramProps) -> dict[str, Any]:
    hosts = _hosts(props)
    done = map_all(partial(_install, props), hosts)
    for stack, protected in standby.ask(hosts).items():
        try:
            if stack not in props["stacks"]:
                _switch_off(props, protected)
        except PhoneError as error:
            # The other stacks must not wait for this one.
            echo(f"warning: {error}")
            done.append(False)
    return {**props, **({} if all(done) else {UNSETTLED: True})}


def _install(props: _ProgramProps, phone: str) -> bool:
    """Installs the failover program and its settings; False if the phone is unreachable."""
    hosts, nodes = _hosts(props), [Node(**node) for node in props["nodes"]]
    managers = " ".join(node.name for node in nodes if node.role == "manager")
    stacks = [f"{name} {_settings(stack, nodes)}" for name, stack in props["stacks"].items()]
    peers = [
        f"Host {name}\nHostKeyAlias {name}\nHostName {address}\nPort {port or 22}\n"
        for name, place in props["places"].items()
        for address, _, port in [place.lstrip("[").partition("]:")]
    ]
    phone_settings = {"PHONE": phone, "TICK": props["tick"], "MANAGERS": managers}
    settings = {
        "SETTINGS": shell.assignments(phone_settings),
        "STACKS": "\n".join(stacks),
        "KEY": scheduled_backups.private_key(props["secret"], phone),
        "PUBLIC_KEYS": scheduled_backups.public_keys(props["secret"], list(hosts)),
        "KNOWN_HOSTS": "\n".join(f"{name} {host.host_key}" for name, host in hosts.items()),
        "SSH_CONFIG": "".join(peers) + _SSH_CONFIG,
        "PACKAGE": failover_package.archive(),
        "LAUNCHER": shell.program(failover_package.LAUNCHER),
        "NEEDED": "yes" if phone in _needing_program(props) else "no",
    }
    try:
        with connect(hosts[phone]) as session:
            run_script(
                session, SETUP, "install", settings=settings, seconds=INSTALL_TIMEOUT_SECONDS
            )
    except UnreachableError as error:
        echo_once(f"{error} It gets the settings for failover at the next `{hint('up')}`")
        return False
    return True


def _needing_program(props: _ProgramProps) -> list[str]:
    return [
        node.name
        for node in (Node(**fields) for fields in props["nodes"])
        if node.role == "manager"
        or any(meets(node, stack["constraints"]) for stack in props["stacks"].values())
    ]


def _settings(stack: StackProps, nodes: Sequence[Node]) -> str:
    settings = {
        "VOLUMES": " ".join(stack["volumes"]),
        "SIZE": f"{stack['megabytes']:.0f}",
        "FITTING": " ".join(node.name for node in nodes if meets(node, stack["constraints"])),
    }
    return shell.assignments(settings).replace("\n", " ")


def _stored(props: _StandbyProps) -> StoredHomes:
    generations = {key: Generation(number) for key, number in props.get("generations", {}).items()}
    return StoredHomes(homes=dict.fromkeys(generations, props["homes"]), generations=generations)


def _switch_on(props: _StandbyProps) -> dict[str, Any]:
    stack, volumes = props["stack"], props["settings"]["volumes"]
    switch = partial(switching.switch_on, stack, volumes, _stored(props), _hosts(props), props)
    is_on = props["homes"] and switching.with_latest_record(switch)
    return dict(props) if is_on else {**props, UNSETTLED: True}


def _switch_off(props: _ProgramProps, protected: Protected) -> None:
    switching.with_latest_record(partial(switching.switch_off, protected, _hosts(props), props))
