"""Lists the phones' pending updates, for `upgrade --list`."""

from collections.abc import Callable, Iterator

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.monitoring.package_problems import describe_release
from cloudlet.operations.plural import count_of
from cloudlet.terminal.tables import table
from components.phones.packages import Update
from components.remote.parallel import query_all
from components.remote.ssh import PhoneError

from . import packages


def show(lab: DeployedLab, phone: str, echo: Callable[[str], None]) -> None:
    """Lets all phones, or only ``phone``, check for updates, and prints them. Installs nothing.

    Raises:
        OperationError: a phone could not check. The other phones' lists are printed first.
    """
    hosts = {phone: lab.host(phone)} if phone else lab.hosts
    failures: list[str] = []
    for name, answer in query_all(packages.check, hosts).items():
        if isinstance(answer, PhoneError):
            echo(f"{name}: unknown")
            failures.append(str(answer))
        else:
            for line in _describe(name, answer):
                echo(line)
    if failures:
        raise OperationError("\n".join(failures))


def _describe(phone: str, found: packages.Check) -> Iterator[str]:
    if found.updates:
        yield f"{phone}: {count_of(len(found.updates), 'update')}"
        rows = map(_row, sorted(found.updates, key=lambda update: (-update.days, update.name)))
        head = ("package", "installed", "available", "known for")
        yield from table([head, *rows], indent="  ", wide=True)
    else:
        yield f"{phone}: no updates"
    if found.release and found.release.has_ended:
        yield describe_release(phone, found.release)


def _row(update: Update) -> tuple[str, ...]:
    versions = update.installed or "-", update.available or "(removed)"
    return update.name, *versions, count_of(update.days, "day")
