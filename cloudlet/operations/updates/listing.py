"""`update` without a stack: lists the available image updates."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.terminal.tables import table
from components.images.versions import lock_file
from components.images.versions.update_record import Versions
from components.names import proxy
from components.project.hints import hint
from components.remote.swarm_api import any_manager

from . import services, versions
from .versions import Offer

COLUMNS = ("stack", "service", "runs", "newer", "next series")


def show(lab: DeployedLab, echo: Callable[[str], None]) -> int:
    """Prints the available updates. Returns the exit code: 1 if a registry did not answer."""
    if not lab.swarm_id:
        raise OperationError(recorded.not_up(lab.stack.name))
    specs, locks = lock.stacks_of(lab.configured), lock.load(lab.stack, lab.configured)
    with any_manager(lab.managers, lab.swarm_id) as manager:
        running = services.read(manager)
    nodes = versions.nodes_with_processors(lab.configured, recorded.read(lab.stack))
    offers_by_stack = {
        name: versions.offers(lab.configured, specs[name], locks.of(name), running, nodes=nodes)
        for name in specs
    }
    failed = {key: old for name in specs for key, old in locks.own(name).failed.items()}
    for line in listing(offers_by_stack, failed):
        echo(line)
    for name, spec in specs.items():
        if any(service.build for service in spec.services.values()):
            echo(
                f"`{hint('update', app=name)}` rebuilds the images of {name} on fresh base images."
            )
    if mirror := lab.configured.engine.registry_mirror:
        echo(f"For Docker Hub, cloudlet asked the mirror {mirror} first. It may lack newer tags.")
    for name in offers_by_stack:
        if locks.own(name).update:
            echo(f"warning: {lock_file.unfinished(name)}")
    return int(
        any(
            offer.has_digest and offer.problem
            for offers in offers_by_stack.values()
            for offer in offers
        )
    )


def listing(
    offers_by_stack: Mapping[str, Sequence[Offer]], failed: Versions | None = None
) -> list[str]:
    """Formats the available updates as a table, followed by the next steps. ``failed`` has the
    versions that were rolled back. Does no I/O."""
    digests = {version.digest for version in (failed or {}).values()}
    offers = [
        (stack, offer) for stack, stack_offers in offers_by_stack.items() for offer in stack_offers
    ]
    if not offers:
        return ["No service of the lab runs an image from a registry."]
    rows = [
        (
            stack,
            offer.service,
            offer.in_words()[0],
            _newer(offer, digests),
            offer.next_series or "-",
        )
        for stack, offer in offers
    ]
    lines = [
        *table([COLUMNS, *rows]),
        *dict.fromkeys(offer.problem for _, offer in offers if offer.problem),
    ]
    lines += remarks(offer for _, offer in offers)
    if newer := [stack for stack, offer in offers if offer.changes]:
        lines.append(f"`{hint('update', app=newer[0])}` updates one stack, and can roll back.")
    if places := sorted({place_of_tags(stack) for stack, offer in offers if offer.next_series}):
        lines.append(f"For the next series, first write its tag into {' or '.join(places)}.")
    return lines


def place_of_tags(stack: str) -> str:
    """Returns where the user writes the tags of a stack."""
    return "cloudlet:proxyImage" if stack in proxy.STACKS else "the compose file"


def _newer(offer: Offer, failed: Collection[str]) -> str:
    if offer.changes:
        return offer.in_words()[1] + " (rolled back)" * (offer.target.partition("@")[2] in failed)
    return "?" if offer.problem or offer.doubt else "held" if offer.is_held else "-"


def remarks(offers: Iterable[Offer]) -> list[str]:
    """Returns the notes on the tags that were chosen."""
    return [
        f"{offer.service}: {line}"
        for offer in offers
        for line in (
            offer.doubt and f"cannot tell whether a version is newer: {offer.doubt}",
            offer.remark,
        )
        if line
    ]
