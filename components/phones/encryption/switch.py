"""Brings the phones' WireGuard links to the wanted ones, over SSH. Does not import Pulumi."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import combinations
from typing import Final

from components.config.addresses import WIREGUARD_PORT
from components.project.program_terms import setting_name
from components.remote.logins import connect
from components.remote.parallel import map_all
from components.remote.scripts import run_script
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS, Host, PhoneError, UnreachableError

from . import links
from .links import Links, Report, Stage

SCRIPT: Final = "encryption.sh"
# All phones download their packages at the same time, over one wifi.
_INSTALL_TIMEOUT_SECONDS: Final = 3600.0


@dataclass(frozen=True, kw_only=True)
class Wanted:
    """The phones by address, and what they encrypt: the overlay networks' ``data_path_port``, and
    the TCP ports of the registry and of the proxy. The machines ``others`` get plain packets."""

    phones: Mapping[str, Host]
    others: Sequence[str]
    data_path_port: int
    pull_ports: Sequence[str]
    proxied_ports: Sequence[str]


class Switch:
    """One pass over the phones. ``missed`` has the error of each phone that did not answer, by
    address; the pass goes on without these.

    The ``leaving`` phones are no longer in the lab's file. Their tasks run until they have left the
    swarm, so they keep their links, but none of their errors counts.
    """

    def __init__(self, wanted: Wanted, leaving: Mapping[str, Host] = frozendict()) -> None:
        self._wanted = wanted
        self._hosts = {**leaving, **wanted.phones}
        self.missed: dict[str, PhoneError] = {}

    def encrypt(self) -> None:
        """Encrypts the links among all phones that answer. Raises PhoneError, and switches no link,
        if one of them does not work. Each step is done on all phones before the next one begins, so
        no packet is lost, wherever the pass ends."""
        reports = self._reports("prepare")
        lab = links.introduced(self._hosts, reports)
        self._apply(lab)
        self._prove([address for address in self._answering(lab) if address in self._wanted.phones])
        for stage in (Stage.SWITCHING, Stage.ENCRYPTED):
            before = self._answering(lab)
            lab = links.advanced(before, stage)
            self._apply(
                {address: lab[address] for address in lab if lab[address] != before[address]}
            )

    def revoke(self, address: str) -> None:
        """Removes the key at this address from all phones that answer."""
        self._apply(
            {
                own: {other: link for other, link in report.links.items() if other != address}
                for own, report in self._reports("report").items()
                if address in report.links
            }
        )

    def faults(self) -> dict[str, list[str]]:
        """Returns, by address, how each phone that answers differs from the result of
        :meth:`encrypt`. Changes nothing."""
        reports = self._reports("report")
        lab = links.advanced(links.introduced(self._hosts, reports), Stage.ENCRYPTED)
        staying = lab.keys() & self._wanted.phones.keys()
        states = self._on_each(staying, lambda own: self._with_links("state", own, lab[own]))
        keyless = self._wanted.phones.keys() - reports.keys() - self.missed.keys()
        return {address: ["it has no key for WireGuard"] for address in keyless} | {
            address: text.splitlines() for address, text in states.items() if text.strip()
        }

    def remove(self) -> None:
        """Removes WireGuard and its key from all phones that answer."""
        self._on_each(self._hosts, lambda address: self._run(address, "remove"))

    def _reports(self, action: str) -> dict[str, Report]:
        def ask(address: str) -> str:
            if address not in self._wanted.phones:
                return self._run(address, "report")
            return self._run(address, action, seconds=_INSTALL_TIMEOUT_SECONDS)

        answers = self._on_each(self._hosts, ask)
        return {own: report for own, text in answers.items() if (report := Report.parse(text))}

    def _apply(self, lab: Mapping[str, Links]) -> None:
        self._on_each(lab, lambda own: self._with_links("apply", own, lab[own]))

    def _prove(self, addresses: Sequence[str]) -> None:
        # One end asks, because two handshakes that cross both fail.
        targets: dict[str, list[str]] = {}
        for one, other in combinations(addresses, 2):
            targets.setdefault(one, []).append(other)
        answers = self._on_each(targets, lambda own: self._run(own, "prove", *targets[own]))
        failed = [(own, other) for own, text in answers.items() for other in text.split()]
        # A phone that has just gone off is no broken link.
        self._on_each({other for _, other in failed}, lambda other: self._run(other, "report"))
        broken = [
            f"{self._hosts[one].name} and {self._hosts[other].name}"
            for one, other in failed
            if other not in self.missed
        ]
        if broken:
            turned_off = setting_name("cloudlet:swarm: {encrypt: false}")
            raise PhoneError(
                f"WireGuard does not work between {'; '.join(broken)}. Let the port "
                f"{WIREGUARD_PORT}/udp and IP fragments through each firewall between them, or "
                f"send their traffic unencrypted with {turned_off}"
            )

    def _answering(self, lab: Mapping[str, Links]) -> dict[str, Links]:
        return {address: own for address, own in lab.items() if address not in self.missed}

    def _on_each(self, addresses: Collection[str], work: Callable[[str], str]) -> dict[str, str]:
        """Returns the output of ``work`` for each phone that answers. Raises other errors."""
        asked = [address for address in addresses if address not in self.missed]
        answers = zip(asked, map_all(partial(self._try, work), asked), strict=True)
        return {address: text for address, text in answers if text is not None}

    def _try(self, work: Callable[[str], str], address: str) -> str | None:
        try:
            return work(address)
        except PhoneError as error:
            if address in self._wanted.phones and not isinstance(error, UnreachableError):
                raise
            self.missed[address] = error
            return None

    def _with_links(self, action: str, address: str, own: Links) -> str:
        wanted = self._wanted
        arguments = (
            *(", ".join(wanted.others), str(wanted.data_path_port)),
            *(", ".join(wanted.pull_ports), ", ".join(wanted.proxied_ports)),
        )
        return self._run(address, action, address, *arguments, text=links.as_text(own))

    def _run(
        self,
        address: str,
        *arguments: str,
        text: str = "",
        seconds: float = COMMAND_TIMEOUT_SECONDS,
    ) -> str:
        with connect(self._hosts[address]) as session:
            return run_script(
                session, SCRIPT, *arguments, settings={"LINKS": text}, seconds=seconds
            )
