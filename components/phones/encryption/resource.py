"""The resource that keeps the links among a swarm's phones encrypted."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, ReadResult, Resource, UpdateResult

from components.dynamic import (
    Provider,
    echo_once,
    plan_words,
    repair_hint,
    reporting_phone_errors,
    targeting,
)
from components.dynamic.props import DRIFT, UNSETTLED, HostProps
from components.phones.admitted import Admitted
from components.project.hints import hint
from components.remote import shell
from components.remote.ssh import Host
from components.run import shared
from components.state.swarms import DeployedMember

from .switch import SCRIPT, Switch, Wanted

# The output with the names of the phones that were off in the last `up`.
_MISSED = "missed"


class _Props(TypedDict):
    phones: list[HostProps]
    addresses: list[str]  # in the order of `phones`
    others: list[str]
    data_path_port: float
    pull_ports: list[str]
    proxied_ports: list[str]
    swarm_id: str
    script: str  # its digest
    missed: NotRequired[list[str]]
    drift: NotRequired[str]


class _InProgram(list[_Props]):
    """The inputs of each such resource that this run's program has."""


class EncryptionProvider(Provider):
    """Switches the links to WireGuard. A phone that is off gets its links in a later `up`."""

    updates = (
        *("phones", "addresses", "others", "data_path_port", "pull_ports", "proxied_ports"),
        *("script", _MISSED, DRIFT, UNSETTLED),
    )
    identified_by = "id"

    def check(self, _olds: Any, news: Any) -> CheckResult:
        shared(_InProgram).append(news)
        return CheckResult(news, [])

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from plan_words.difference("swarm.admit", olds["others"], news["others"])
        if DRIFT in olds:
            yield f"{olds[DRIFT]}; {repair_hint()}"
        for name in olds.get(_MISSED, ()):
            yield f"{name}: gets its encrypted links to the other phones"

    def create(self, props: _Props) -> CreateResult:
        return CreateResult(min(props["addresses"]), _encrypt(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        return UpdateResult(_encrypt(_news))

    def read(self, id_: str, props: _Props) -> ReadResult:
        outs = {key: value for key, value in props.items() if key != DRIFT}
        # The next `up` replaces what a different release has installed.
        if props["script"] != _digest():
            return ReadResult(id_, outs)
        with reporting_phone_errors():
            wanted = _wanted(props)
            faults = Switch(wanted, _leaving(props)).faults()
            lines = [f"{wanted.phones[at].name}: {', '.join(faults[at])}" for at in sorted(faults)]
            return ReadResult(id_, outs | ({DRIFT: "; ".join(lines)} if lines else {}))
        return ReadResult(id_, dict(props))

    def delete(self, _id: str, _props: _Props) -> None:
        # A phone that this misses loses its key with its `PhonesOnly`.
        with reporting_phone_errors():
            Switch(_wanted(_props)).remove()


class Encryption(Resource, module="cloudlet", name="Encryption"):
    """Encrypts the overlay networks, the registry and the proxy's TCP ports among ``phones`` while
    this resource exists. ``admitted`` has their addresses in the same order."""

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[pulumi.Input[Mapping[str, Any]]],
        admitted: Admitted,
        proxied_ports: pulumi.Input[Sequence[str]],
        swarm_id: pulumi.Input[str],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        props = {
            "phones": [*phones],
            "addresses": [*admitted.phones],
            "others": sorted(admitted.others),
            "data_path_port": admitted.data_path_port,
            "pull_ports": [*map(str, admitted.pull_ports)],
            "proxied_ports": proxied_ports,
            "swarm_id": swarm_id,
            "script": _digest(),
        }
        super().__init__(EncryptionProvider(), name, props, opts)


def revoke(address: str) -> None:
    """Removes the key of a phone that has left the swarm from the phones that stay. Does nothing in
    a destroy, or if another phone has that address now. Raises PhoneError."""
    for props in shared(_InProgram).copy():
        if address not in props["addresses"]:
            switch = Switch(_wanted(props))
            switch.revoke(address)
            for error in switch.missed.values():
                echo_once(
                    f"{error} It keeps the key of the removed phone until `{hint('refresh up')}`."
                )


def _encrypt(props: _Props) -> dict[str, Any]:
    """Switches the links, and returns the resource's outputs."""
    wanted = _wanted(props)
    switch = Switch(wanted, _leaving(props))
    switch.encrypt()
    missed = {
        host.name: switch.missed[at] for at, host in wanted.phones.items() if at in switch.missed
    }
    for error in missed.values():
        echo_once(f"{error} It gets its encrypted links at the next `{hint('up')}`.")
    return {**props, _MISSED: sorted(missed)} if missed else dict(props)


def _leaving(props: _Props) -> dict[str, Host]:
    """Returns the swarm's members that the program no longer has, by address."""
    staying = _wanted(props).phones
    # A phone that stays may have a new address, or a new name.
    names = {host.name for host in staying.values()}
    host_keys = {host.host_key for host in staying.values()}
    members = {
        member.address: Host.from_inputs(member.login)
        for member in DeployedMember.all(targeting.state())
        if not member.is_encrypted and member.address and member.swarm_id == props["swarm_id"]
    }
    return {
        address: host
        for address, host in members.items()
        if address not in staying and host.name not in names and host.host_key not in host_keys
    }


def _wanted(props: _Props) -> Wanted:
    hosts = map(Host.from_inputs, props["phones"])
    return Wanted(
        phones=dict(zip(props["addresses"], hosts, strict=True)),
        others=props["others"],
        data_path_port=int(props["data_path_port"]),
        pull_ports=props["pull_ports"],
        proxied_ports=props["proxied_ports"],
    )


def _digest() -> str:
    return shell.digest(shell.script(SCRIPT))
