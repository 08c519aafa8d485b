"""Handles the names that Compose derives from its project's name. cloudlet uses the stack's."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from components.compose.model import Service, StackSpec

from .draft import Draft


def with_container_names(service: Service, texts: Iterable[str], draft: Draft) -> Service:
    """Adds Compose's container name (``notes-db-1``) as a DNS alias if ``texts`` mention it."""
    text = "\n".join(texts)
    for project, shown in (draft.project_names | {draft.stack: draft.stack}).items():
        name = f"{project}-{service.name}-1"
        if not mentions(text, [name]):
            continue
        draft.note("other names of services", f"{shown}-{service.name}-1 for {service.name}")
        joined = tuple(
            replace(attachment, aliases=tuple(dict.fromkeys((*attachment.aliases, name))))
            if attachment.aliases
            else attachment
            for attachment in service.attachments
        )
        service = replace(service, attachments=joined)
    return service


def warn_of_other_names(spec: StackSpec, texts: Mapping[str, str], draft: Draft) -> None:
    """Warns of each service that names a network or volume as only Compose would call it.
    ``texts`` has each service's settings."""
    volumes = {mount.source for service in spec.services.values() for mount in service.mounts}
    existing = volumes | {network.name for network in spec.networks.values()}
    for key, text in texts.items():
        service = spec.services[key]
        whole = "\n".join((text, *service.labels.values(), *service.container_labels.values()))
        for name, shown, actual in _renamed(existing, draft):
            if name not in existing and mentions(whole, [name]):
                draft.places[key].warn(
                    f"mentions {shown}, but on the phones its name is {actual}, after the stack; "
                    f"write {actual}"
                )


def _renamed(existing: Iterable[str], draft: Draft) -> Iterator[tuple[str, str, str]]:
    """Yields Compose's name of each object, that name for messages, and the name in Swarm."""
    for actual in sorted(existing):
        if (key := actual.removeprefix(f"{draft.stack}_")) != actual:
            for project, shown in draft.project_names.items():
                yield f"{project}_{key}", f"{shown}_{key}", actual


def mentions(text: str, names: Iterable[str]) -> bool:
    """Whether ``text`` has one of ``names`` as a whole word."""
    words = "|".join(map(re.escape, names))
    return bool(re.search(rf"(?<![\w-])({words})(?![\w-])", text, re.IGNORECASE))
