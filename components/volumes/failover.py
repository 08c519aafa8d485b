"""Switches failover on and off. cloudlet writes the stack's record, and the phones then move the
data by themselves. So a killed `up` leaves no half-done work."""

import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, NotRequired, TypedDict, TypeVar

from pulumi.dynamic import CheckResult, CreateResult, ReadResult, Resource, UpdateResult
from pulumi.output import Unknown

from components.compose import Placement
from components.dynamic import COMMAND, Provider, echo, echo_once, repair_hint, show
from components.dynamic.props import UNSETTLED, HostProps, SwarmProps
from components.images.architecture import mixed_word_sizes
from components.phones.installed import DRIFT, INSTALL_SECONDS
from components.placement.constraints import Node
from components.placement.groups import meets
from components.project.hints import hint
from components.remote import shell
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect
from components.remote.swarm_api import NoManagerError, manager_of
from components.services.settling import await_tasks

from . import advice, copies, in_swarm, inventory, on_phones, standby, stores
from .decision import Outcome, Verdict, decide
from .locating import OFF, Kind, Record, StoredHomes, VolumeScan
from .standby import SETUP, Protected

T = TypeVar("T")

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
    amiss: NotRequired[list[str]]  # only as an output


class _Standby(SwarmProps):
    phones: dict[str, HostProps]
    stack: str
    settings: StackProps
    homes: list[str]  # empty while the user must decide about the data
    generations: NotRequired[dict[str, float]]


class FailoverProvider(Provider):
    """Keeps the program on all phones, and switches off each stack that is not in ``stacks``."""

    updates = ("phones", "places", "nodes", "stacks", "secret", "tick", "scripts", UNSETTLED, DRIFT)

    def check(self, _olds: dict[str, Any], news: _Programs) -> CheckResult:
        known = [
            Node(**{key: it for key, it in node.items() if not isinstance(it, Unknown)})
            for node in news["nodes"]
        ]
        for name, stack in news["stacks"].items():
            if reason := mixed_word_sizes(Placement(constraints=(*stack["constraints"],)), known):
                raise PhoneError(f"stacks.{name}.failover: {reason}")
        return CheckResult(dict(news), [])

    def reasons(self, olds: _Programs, news: _Programs) -> Iterable[str]:  # noqa: ARG002
        for line in olds.get(DRIFT, ()):
            yield f"{line}; {repair_hint()}"

    def read(self, id_: str, props: _Programs) -> ReadResult:
        """Records what is missing on each phone that answers."""

        def missing(host: Host) -> list[str]:
            try:
                printed = on_phones.run(host, SETUP, "state", *props["stacks"])
            except PhoneError:
                return []
            return [f"{host.name}: {line}" for line in printed.splitlines()[:1]]

        with ThreadPoolExecutor(on_phones.PARALLEL) as pool:
            lines = [line for own in pool.map(missing, _hosts(props).values()) for line in own]
        known = {key: value for key, value in props.items() if key != DRIFT}
        return ReadResult(id_, {**known, DRIFT: lines} if lines else known)

    def create(self, props: _Programs) -> CreateResult:
        return CreateResult("failover", _install_all(props))

    def update(self, _id: str, _olds: _Programs, _news: _Programs) -> UpdateResult:
        outputs = _install_all(_news)
        keys = {host.host_key for host in _hosts(_news).values()}
        gone = {name: it for name, it in _hosts(_olds).items() if it.host_key not in keys}
        if gone := {name: host for name, host in gone.items() if name not in _news["phones"]}:
            _leave(gone, _hosts(_news), _olds["stacks"])
        return UpdateResult(outputs)

    def delete(self, _id: str, _props: _Programs) -> None:
        for protected in standby.ask(_hosts(_props)).values():
            try:
                _with_latest_record(partial(_switch_off, _props, protected))
            except PhoneError:
                # A phone that is off blocks `up` only while a standby could take over.
                has_snapshot = any(it["data"] == "snapshot" for it in protected.reports.values())
                if os.environ.get(COMMAND) == "up" and has_snapshot:
                    raise
                _rescue(_hosts(_props), protected)


class StandbyProvider(Provider):
    """Switches one stack on. The deletion changes nothing, because ``Failover`` switches off."""

    updates = ("phones", "settings", "homes", "generations", UNSETTLED)

    def read(self, id_: str, props: _Standby) -> ReadResult:
        """Lets the next `up` switch the stack on again if its volumes are not in a store."""
        scan = inventory.scan_hosts(_hosts(props), _stored(props))
        verdicts = [decide(volume, scan) for volume in props["settings"]["volumes"]]
        is_on = all(it.record.is_on and (it.homes or it.silent) for it in verdicts)
        return ReadResult(id_, dict(props) if is_on or scan.silent else {**props, UNSETTLED: True})

    def create(self, props: _Standby) -> CreateResult:
        return CreateResult(props["stack"], _with_latest_record(partial(_switch_on, props)))

    def update(self, _id: str, _olds: _Standby, _news: _Standby) -> UpdateResult:
        return UpdateResult(_with_latest_record(partial(_switch_on, _news)))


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
        try:
            if stack not in props["stacks"]:
                _with_latest_record(partial(_switch_off, props, protected))
        except PhoneError as error:
            # The other stacks must not wait for this one.
            echo(f"warning: {error}")
            done.append(False)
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


def _with_latest_record(work: Callable[[], T]) -> T:
    """Begins again if the phones change the record meanwhile. After a fault they do so at most
    twice: for a new home, and for its standby."""
    for _ in range(2):
        with suppress(in_swarm.RecordChangedError):
            return work()
    return work()


def _stored(props: _Standby) -> StoredHomes:
    generations = {key: int(it) for key, it in props.get("generations", {}).items()}
    return StoredHomes(homes=dict.fromkeys(generations, props["homes"]), generations=generations)


def _judge(
    hosts: Mapping[str, Host], volumes: Iterable[str], stored: StoredHomes | None = None
) -> tuple[VolumeScan, list[Verdict]]:
    """The phones may have changed the home since the start of this run."""
    scan = inventory.complete(inventory.scan_hosts(hosts, stored), hosts, dict.fromkeys(volumes))
    return scan, [decide(volume, scan) for volume in volumes]


def _switch_on(props: _Standby) -> dict[str, Any]:
    stack, hosts = props["stack"], _hosts(props)
    if not props["homes"]:
        return {**props, UNSETTLED: True}
    scan, verdicts = _judge(hosts, props["settings"]["volumes"], _stored(props))
    if any(verdict.outcome is not Outcome.SERVES for verdict in verdicts):
        echo(f"{stack}: its home does not answer, so the next `{hint('up')}` goes on")
        return {**props, UNSETTLED: True}
    hosts = {name: hosts[name] for name in scan.inventories}
    leading = max(verdicts, key=lambda verdict: verdict.record.is_on)
    (home, *_), record = leading.homes, scan.record(stack)
    has_store = any(copy.phone == home for copy in scan.in_stores(stack))
    with manager_of(props) as manager:
        agreed = in_swarm.read_record(manager, stack)
        # The swarm's record has the old name of a home that was renamed.
        is_on = leading.record.is_on and has_store and agreed.epoch <= record.epoch
        is_on = is_on and (agreed.epoch < record.epoch or agreed.home == home)
        standby.on(hosts[home], stack, "prepare")
        if not is_on:
            if not has_store:
                show(f"{stack}: its services stop while {home} copies their data into its store")
            record = Record(_next_epoch(leading, scan, stack, agreed), home)
            in_swarm.write_record(manager, stack, record)
        standby.on(hosts[home], stack, "learn" if is_on else "adopt", *record)
        standby.wait(hosts, stack, lambda now: now.serves(manager))
        await_tasks(manager)
    try:
        record = standby.wait(hosts, stack, lambda now: now.record.has_standby, "search").record
        echo(f"{stack}: {record.home} is its home, and {record.standby} its standby")
    except PhoneError as error:
        echo(f"warning: {stack} has no standby yet: {error}. The phones retry by themselves")
    return dict(props)


def _next_epoch(verdict: Verdict, scan: VolumeScan, stack: str, agreed: Record) -> int:
    """While a record counts, only its next epoch is safe, because a standby may just take over.
    Otherwise it is the time, so that the record of an earlier swarm has a lower epoch."""
    if verdict.record.is_on:
        return verdict.record.epoch + 1
    generations = (copy.generation for copy in verdict.copies)
    return max(scan.record(stack).epoch + 1, agreed.epoch + 1, int(time.time()), *generations)


def _judge_stores(
    hosts: Mapping[str, Host], protected: Protected
) -> tuple[VolumeScan, list[Verdict]]:
    """A phone that was off may have old settings, so the home's list of volumes counts. Set-aside
    copies do not: they stay as they are, and the next `up` weighs them."""
    volumes = protected.fact(protected.record.home, "volumes").split() or protected.volumes
    scan = _judge(hosts, volumes)[0].without(Kind.SET_ASIDE)
    return scan, [decide(volume, scan) for volume in volumes]


def _switch_off(props: _Programs, protected: Protected) -> None:
    """Raises PhoneError if no phone that answers surely has the newest data."""
    stack = protected.stack
    scan, verdicts = _judge_stores(_hosts(props), protected)
    hosts = {name: _hosts(props)[name] for name in protected.reports if name in scan.inventories}
    serving = _serving(stack, verdicts, scan)
    record = scan.record(stack)
    if serving:
        stores.dissolve_outdated(scan, _hosts(props), stack, serving, echo)
        home = max(serving, key=lambda verdict: verdict.record.is_on).homes[0]
        if any(it.phone == home and it.kind is Kind.LIVE for it in scan.in_stores(stack)):
            standby.on(_hosts(props)[home], stack, "prepare_off")
        if record.is_on or (record.home != home and scan.in_stores(stack)):
            # This record stays, so that a standby that is off now can never take over.
            record = Record(record.epoch + 1, home, OFF)
            with suppress(NoManagerError), manager_of(props) as manager:
                in_swarm.write_record(manager, stack, record)
        show(f"{stack}: its services stop while {home} copies their data out of its store")
        for host in hosts.values():
            standby.on(host, stack, "learn", *record)
        standby.wait(hosts, stack, lambda now: all(now.fact(it, "data") != "live" for it in hosts))
    _forget(hosts, stack, serving)
    with suppress(PhoneError), manager_of(props) as manager:
        await_tasks(manager)


def _serving(stack: str, verdicts: Sequence[Verdict], scan: VolumeScan) -> list[Verdict]:
    """The verdicts on the volumes that exist. Raises PhoneError if the data cannot come out of its
    store now."""
    serving = [verdict for verdict in verdicts if verdict.outcome is Outcome.SERVES]
    for verdict in verdicts:
        is_taking_over = verdict in serving and verdict.best and not verdict.best.is_writable
        if verdict.outcome is Outcome.WAITS or is_taking_over:
            raise PhoneError(
                f"{stack} is still in the store of {verdict.homes[0]}, which does not serve it. "
                f"Switch that phone on, or run `{hint('failover', app=stack)}`; then try again"
            )
        # The user may have deleted one volume, or all with their phones.
        is_left = scan.in_stores(stack) and scan.record(stack).standby != OFF
        is_deleted = verdict.outcome is Outcome.LOST and (serving or not is_left)
        # A phone that is off may have a plain volume, which needs nothing.
        is_plain = not scan.in_stores(stack) and not verdict.record.is_on
        if verdict.needs_user and not is_deleted and not is_plain:
            raise PhoneError("\n".join(advice.explain(verdict, scan, protected=stack)))
    return serving


def _forget(hosts: Mapping[str, Host], stack: str, serving: Iterable[Verdict] = ()) -> None:
    """Removes the stack's stores and settings. A snapshot becomes a set-aside copy, unless a volume
    that serves descends from it."""
    scan = inventory.scan_hosts(hosts)
    for phone in scan.inventories:
        if any(copy.phone == phone for copy in scan.in_stores(stack)):
            for name in stores.dissolve(scan, hosts[phone], stack, serving).values():
                echo(stores.kept_as(name, phone))
        on_phones.run(hosts[phone], SETUP, "forget", stack)


def _leave(gone: Mapping[str, Host], staying: Mapping[str, Host], stacks: Iterable[str]) -> None:
    """Takes the program off phones that have left the lab, unless one has a stack's newest data."""
    scan = inventory.scan_hosts({**staying, **gone})
    for stack in stacks:
        verdicts = [decide(copy.volume, scan) for copy in scan.in_stores(stack)]
        needed = {it.best.phone for it in verdicts if it.best and it.outcome is not Outcome.WAITS}
        for phone in gone.keys() & scan.inventories.keys() - needed:
            with suppress(PhoneError):
                _forget({phone: gone[phone]}, stack, verdicts)


def _rescue(hosts: Mapping[str, Host], protected: Protected) -> None:
    """For a store that cannot be emptied. Without the program no standby can take over, so each
    snapshot is set aside. A store that may have the newest data stays, with its record."""
    stack = protected.stack
    scan, verdicts = _judge_stores(hosts, protected)
    home = scan.record(stack).home
    is_diverged = any(verdict.outcome is Outcome.DIVERGED for verdict in verdicts)
    live = {copy.phone for copy in scan.in_stores(stack) if copy.kind is Kind.LIVE}
    keeping = live if is_diverged else live & {home}
    echo(
        f"warning: {stack} stays in the store of {' and '.join(sorted(keeping)) or home}. The next "
        f"`{hint('up')}` uses the newest data; switch that phone on for it"
    )
    for phone in protected.reports.keys() - keeping:
        with suppress(PhoneError):
            _forget({phone: hosts[phone]}, stack, verdicts)
