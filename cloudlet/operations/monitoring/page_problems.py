"""Checks over HTTP that the web UIs of the lab's services respond."""

import base64
import http.client
import socket
import ssl
import threading
from collections.abc import Callable, Collection, Generator, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager
from functools import partial
from urllib.parse import urlsplit

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import first_answer
from cloudlet.operations.plain_file import HIDDEN
from cloudlet.operations.problems import Problem
from cloudlet.operations.services.running import SwarmSnapshot
from cloudlet.program import web_pages
from components.names import site
from components.names.login import USER
from components.project.hints import hint
from components.remote import logins, pace
from components.remote.parallel import gather
from components.remote.reasons import reason
from components.remote.scripts import run_script
from components.remote.ssh import Host, relay_command
from components.remote.tunnel import copy

from .https_status import address_of_page

CONNECT_TIMEOUT_SECONDS = 5.0
# A busy phone accepts a connection at once, but its application may be slow.
READ_TIMEOUT_SECONDS = 15.0
_TIMED_OUT = "no answer in time"
_HTTP_ERROR = "it reports the error"
_NO_MANAGER = "no manager answers"
# What the proxy, a published port, and a relay through SSH answer if a task's port is closed.
_NOBODY_LISTENS = (
    f"{_HTTP_ERROR} 502",
    "connection refused",
    "connection reset by peer",
    "remote end closed connection without response",
)
_MUST_LISTEN = "must listen on 0.0.0.0, not on 127.0.0.1, at the port to which this address leads"


def probe_pages(lab: DeployedLab) -> dict[str, str]:
    """Requests the services' web UIs in parallel. Maps each UI's title to its error, or to ""."""

    def ask(address: str) -> str:
        known = pace.for_any_job()
        fault = _fault(lab, address)
        # Retry if the timeout has grown since, because a phone turned out to be slow.
        return _fault(lab, address) if fault == _TIMED_OUT and pace.for_any_job() > known else fault

    # The state of an older release may have the address of a misspelt label.
    jobs = {title: partial(ask, url) for title, url in lab.pages.items() if web_pages.is_valid(url)}
    answers = gather(jobs, 2 * CONNECT_TIMEOUT_SECONDS + READ_TIMEOUT_SECONDS)
    return {title: str(answers.get(title, _TIMED_OUT)) for title in jobs}


def services_by_page(lab: DeployedLab, running: SwarmSnapshot) -> dict[str, str]:
    """Maps each web UI's title to its service, if a label or a hostname names one."""
    by_title = _labelled(running)
    if names := lab.configured.names:
        by_address = {
            site.link(names.host(name, lab.configured.name), name, at_localhost): target.service
            for name, target in names.targets.items()
            for at_localhost in (False, True)
        }
        by_title |= {
            title: by_address[url] for title, url in lab.pages.items() if url in by_address
        }
    return by_title


def _labelled(running: SwarmSnapshot) -> dict[str, str]:
    return {title: service.name for service in running.services for title in service.pages}


def of_pages(
    pages: Mapping[str, str],
    faults: Mapping[str, str],
    running: SwarmSnapshot,
    off: Collection[str] = (),
    causes: Mapping[str, Sequence[str]] | None = None,
    *,
    services: Mapping[str, str] | None = None,
) -> Iterator[Problem]:
    """Yields a problem for each service's web UI that fails. ``pages`` maps a UI's title to its
    URL, and ``faults`` maps the title to its error. ``off`` has the phones that seem to be off.
    ``causes`` maps the title to the services of its stack that are known not to work.
    ``services`` maps the title to its service, also for a UI behind the proxy."""
    labelled, causes = _labelled(running), causes or {}
    services = services or labelled
    for title, fault in faults.items():
        if fault == _NO_MANAGER:
            text = f'cloudlet cannot check the page "{title}" at {pages[title]}, because {fault}'
            yield Problem(kind="page-silent", subject=title, message=text)
        elif fault:
            service, is_proxied = services.get(title, ""), title not in labelled
            advice = _advice(
                fault, service, running, off, causes.get(title, ()), is_proxied=is_proxied
            )
            text = f'the page "{title}" does not answer at {pages[title]}: {fault}; {advice}'
            yield Problem(kind="page-silent", subject=title, message=text)


def _advice(
    fault: str,
    service: str,
    running: SwarmSnapshot,
    off: Collection[str],
    causes: Sequence[str],
    *,
    is_proxied: bool,
) -> str:
    """Returns what to do about a page's ``fault``. ``service`` may be unknown, or not deployed."""
    tasks = running.of(service)
    phones = sorted({running.phone_of(task) for task in tasks})
    if phones and all(phone in off for phone in phones):
        return f"its service is on {' and '.join(phones)}"
    if causes:
        return f"first solve the problem of {' and '.join(causes)}"
    if service and is_proxied and not fault.startswith(_HTTP_ERROR):
        return f"`{hint('ps')}` shows whether the proxy and {service} run"
    if service not in (other.name for other in running.services):
        advice = f"`{hint('ps')}` shows whether its service runs"
        return f"{advice}. If so, it {_MUST_LISTEN}" if fault in _NOBODY_LISTENS else advice
    advice = (
        f"`{hint('logs', service=service)}` shows what its service prints, and "
        f"`{hint('restart', service=service)}` restarts it"
    )
    if fault in _NOBODY_LISTENS and any(task.state == "running" for task in tasks):
        return f"{service} runs, but {_MUST_LISTEN}. {advice}"
    return advice


def _fault(lab: DeployedLab, address: str) -> str:
    if authorization := _authorization(lab, address):
        # SSH protects the password, which the unchecked certificate would not.
        return fault_of(
            address, partial(_connect_via_manager, lab.managers, "127.0.0.1"), authorization
        )
    fault = _fault_as_visitor(lab, address)
    host = _host_with_login(lab, address)
    return _fault_behind_login(lab.managers, host) if host and not fault else fault


def _fault_as_visitor(lab: DeployedLab, address: str) -> str:
    entry = address_of_page(lab.configured, address)
    phones = lab.configured.phones.values()
    inside = {lab.configured.floating_address, *(phone.address for phone in phones)}
    if entry in inside and all(phone.ssh_host != phone.address for phone in phones):
        # This computer is in a different network, where the address may belong to a stranger.
        return fault_of(address, partial(_connect_via_manager, lab.managers, entry))
    return fault_of(address, partial(_connect_directly, entry))


def _host_with_login(lab: DeployedLab, address: str) -> str:
    """Returns the hostname of this URL if the proxy asks for a password there, or else ""."""
    if (names := lab.configured.names) is None:
        return ""
    for name, target in names.targets.items():
        host = names.host(name, lab.configured.name)
        if target.login and address in (site.link(host, name, at) for at in (False, True)):
            return host
    return ""


def _fault_behind_login(managers: Sequence[Host], host: str) -> str:
    """Asks a manager's proxy for the status of the service, which needs no password. A proxy has
    no probe for a hostname that admits nobody, or that `up` has not deployed."""

    def read(manager: Host, seconds: float) -> str:
        with logins.connect(manager) as session:
            return run_script(session, "page_probes.sh", seconds=seconds)

    try:
        manager, probes = first_answer(managers, read, READ_TIMEOUT_SECONDS, "read its probes")
    except OperationError:
        return _NO_MANAGER
    for name, probed, _ in map(str.split, probes.splitlines()):
        if probed == host:
            return fault_of(f"http://{name}", partial(_connect_via_manager, [manager], "127.0.0.1"))
    return ""


def _authorization(lab: DeployedLab, address: str) -> str:
    """Returns the basic-auth header for this URL; empty if it has no password, or an encrypted one.
    Without the header, the proxy itself answers 401, so a dead service looks healthy."""
    if (names := lab.configured.names) is None:
        return ""
    for name, target in names.targets.items():
        if target.login and address == f"https://{names.host(name, lab.configured.name)}":
            password = (
                names.passwords[name].get_secret_value() if name in names.passwords else HIDDEN
            )
            pair = base64.b64encode(f"{USER}:{password}".encode()).decode()
            return "" if password == HIDDEN else f"Basic {pair}"
    return ""


def _connect_directly(address: str, port: int) -> socket.socket:
    connection = socket.create_connection((address, port), CONNECT_TIMEOUT_SECONDS)
    connection.settimeout(READ_TIMEOUT_SECONDS + pace.for_any_job())
    return connection


def fault_of(
    address: str,
    connect: Callable[[int], AbstractContextManager[socket.socket]],
    authorization: str = "",
) -> str:
    """Requests the URL, and returns its error. A status below 500, even 404, counts as healthy."""
    place = urlsplit(address)
    secure = place.scheme == "https"
    try:
        with (
            connect(place.port or (443 if secure else 80)) as plain,
            closing(http.client.HTTPConnection(place.netloc)) as page,
        ):
            page.sock = _wrap_tls(plain, place.hostname) if secure else plain
            headers = {"Authorization": authorization} if authorization else {}
            page.request("GET", place.path or "/", headers=headers | {site.NO_WAIT_HEADER: "1"})
            status = page.getresponse().status
    except TimeoutError:
        return _TIMED_OUT
    except (OSError, http.client.HTTPException) as error:
        return (getattr(error, "strerror", "") or reason(error)).lower()
    return f"{_HTTP_ERROR} {status}" if status >= 500 else ""


def _wrap_tls(plain: socket.socket, name: str | None) -> socket.socket:
    # This computer may not trust the lab's authority.
    unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
    return unverified.wrap_socket(plain, server_hostname=name)


@contextmanager
def _connect_via_manager(
    managers: Sequence[Host], address: str, port: int
) -> Generator[socket.socket]:
    """Yields a socket to ``address``, tunnelled over SSH through the first reachable manager."""

    def log_in(host: Host, _seconds: float) -> None:
        logins.release(logins.acquire(host))

    try:
        manager, _ = first_answer(managers, log_in, CONNECT_TIMEOUT_SECONDS, "open a connection")
    except OperationError:
        raise OSError(_NO_MANAGER) from None
    here, there = socket.socketpair()
    line = relay_command(address, port)
    with here, there, logins.connect(manager) as session, session.open_channel(line) as far:
        for source, target in ((there, far), (far, there)):
            threading.Thread(target=copy, args=(source, target), daemon=True).start()
        here.settimeout(READ_TIMEOUT_SECONDS + pace.for_answer(manager.name))
        yield here
