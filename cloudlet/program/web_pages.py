"""Finds the web pages that services declare with the label ``cloudlet.page.PORT``. Does no I/O."""

import re
from collections.abc import Collection, Iterable, Iterator
from urllib.parse import urlsplit

from components.compose import Service, StackSpec
from components.compose.identifiers import PAGE_LABEL
from components.compose.keys.labels import closed_pages
from components.project import localhost

# A path after the port stays out of the link, because it may contain a secret.
_PAGE = re.compile(re.escape(PAGE_LABEL) + r"([0-9]+)(?:[/?#].*)?")


def labelled(
    stacks: Iterable[StackSpec],
    entry_address: str,
    secrets: Collection[str] = (),
    *,
    at_localhost: bool = False,
) -> Iterator[tuple[str, str]]:
    """Yields the title and URL of each page. Skips a label without a valid, open port."""
    for stack in stacks:
        for service in filter(has_tasks, stack.services.values()):
            for label, title in service.labels.items():
                page = _PAGE.fullmatch(label)
                if page is None or label in closed_pages(service):
                    continue
                port = page[1]
                address = f"http://{entry_address}:{port}"
                if not is_valid(address):
                    continue
                if at_localhost:
                    address = f"http://{localhost.address_for(int(port))}:{port}"
                # Pulumi cannot encrypt the key of a map, and visitors read the front page.
                is_secret = _is_secret(service, label, secrets)
                yield f"{stack.name}_{service.name}:{port}" if is_secret else title, address


def closed(stacks: Iterable[StackSpec]) -> dict[str, dict[str, str | int]]:
    """Maps the title of each page whose port stays closed to the arguments of `forward`."""
    pages: dict[str, dict[str, str | int]] = {}
    for stack in stacks:
        for service in filter(has_tasks, stack.services.values()):
            name = f"{stack.name}_{service.name}"
            for label, port in closed_pages(service).items():
                title = service.labels[label]
                if title in pages or _is_secret(service, label, ()):
                    title = f"{name}:{port.target}"
                pages[title] = {"service": name, "port": port.target}
    return pages


def has_tasks(service: Service) -> bool:
    """Returns whether a task may answer at the service's addresses."""
    return not service.stopped and service.replicas > 0


def is_valid(address: str) -> bool:
    """Returns whether a page's URL has a usable port, or the default one."""
    try:
        return urlsplit(address).port != 0 and not address.endswith(":")
    except ValueError:
        return False


def _is_secret(service: Service, label: str, secrets: Collection[str]) -> bool:
    is_marked = any(
        (mark.key, mark.entry) == ("deploy.labels", label) for mark in service.secret_marks
    )
    return is_marked or any(secret in service.labels[label] for secret in secrets if secret)
