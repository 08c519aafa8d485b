"""`update APP`: chooses a stack's next versions, and checks what can be checked before a stop."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError, RegistryOutageError
from components.images import architecture
from components.images.versions import lock_file
from components.images.versions.update_record import Stage, Update, Versions
from components.placement.constraints import Node
from components.project.hints import hint
from components.services.specs import updating
from components.storage.downgrades import version_messages
from components.storage.updates import data, interrupted
from components.storage.updates.coverage import Coverage
from components.storage.updates.folders import NoBackupError
from components.storage.updates.swarm_lab import SwarmLab
from components.storage.volumes import consent

from . import (
    earlier_builds,
    installed,
    journals,
    outages,
    pages,
    rebuilding,
    rollback,
    undo,
    versions,
)
from .installing import how_to_hold, install
from .listing import place_of_tags, remarks
from .running_lab import RunningLab
from .services import RunningService
from .versions import AutomaticLimits, Offer


def update(app: RunningLab, *, yes: bool) -> None:
    """Updates the stack, or ends its interrupted update.

    Raises:
        OperationError, PhoneError: the new version does not run.
    """
    pending, lab = journals.unfinished(app)
    if pending:
        keeps_data = lab is not None and journals.keeps_data(lab)
        installs = keeps_data or pending.stage in (Stage.COPYING, Stage.TRYING)
        if not (installs and lab) or installed.is_in_files(app, pending):
            _resume(app, pending, lab, installs=installs, keeps_data=keeps_data)
            return
        # The files name a different version by now, which gets an update of its own.
        interrupted.settle(app.site, app.stack)
    if not app.is_unattended and earlier_builds.try_again(app):
        return
    if prepared := _prepare(app, yes=yes):
        install(app, prepared, prepared.began)


def _resume(
    app: RunningLab, pending: Update, lab: SwarmLab | None, *, installs: bool, keeps_data: bool
) -> None:
    app.echo(f"the last update of {app.stack} has not ended, so this run resumes it")
    pending = rollback.with_present_names(app, pending)
    if installs:
        install(app, pending, _start_time(app.now(), pending), keeps_data=keeps_data)
        return
    outcome = undo.go_back(app, pending, lab)
    if not pending.is_undo:
        raise OperationError(f"The update has failed. {outcome}")
    app.echo(outcome)


def _prepare(app: RunningLab, *, yes: bool) -> Update | None:
    """Plans an update, and pulls its images before any downtime. Returns None if there is no image
    to change."""
    lab, running = app.lab, app.services()
    if not running:
        raise OperationError(f"{app.stack} does not run yet; `{hint('up')}` starts it")
    locks = lock.load(lab.stack, lab.configured).of(app.stack)
    limits = AutomaticLimits.at(app.now(), app.own_lock()) if app.is_unattended else None
    state = recorded.read(lab.stack)
    nodes = versions.nodes_with_processors(lab.configured, state)
    offers = versions.offers(lab.configured, app.spec, locks, running, limits, nodes)
    _check_lookups(app.stack, offers)
    if app.is_unattended:
        _record_held_back(app, offers)

    stack_lock = app.own_lock()
    began = _start_time(app.now(), stack_lock.last_update)
    rebuilt: Versions = {}
    # Nothing tells the age of a fresh base image.
    if not app.is_unattended and not any(offer.is_asked for offer in offers):
        rebuilt = rebuilding.rebuild(app, running, began)
        offers += _rebuilt_offers(rebuilt, running)
    for line in _offer_lines(app, offers):
        app.echo(line)
    if not any(offer.changes for offer in offers):
        app.echo(_nothing_to_update(app.stack, offers))
        return None
    if app.is_unattended:
        outages.check_trial(app, {offer.service: offer.target for offer in offers})

    known = [*rebuilt.values(), *locks.values(), *state.versions.values()]
    old = {
        offer.service: versions.locked(offer.runs, known) for offer in offers if offer.has_digest
    }
    changing = {
        offer.service: versions.resolved(offer.target, lab.configured, known)
        for offer in offers
        if offer.changes
    }
    _check_processors(app, nodes, changing)
    homes = _homes_of_data(app)
    _confirm_risks(app, offers, yes=yes)

    with_image_check = app.pull(changing)
    return Update(
        stage=Stage.COPYING,
        began=began,
        is_unattended=app.is_unattended,
        rebuilt={name: stack_lock.rebuilt.get(name, 0) for name in rebuilt},
        old=old,
        new=old | changing,
        volumes=sorted(homes),
        copies=homes,
        serving=sorted(name for name, service in running.items() if service.is_serving),
        pages=pages.answering(lab, state, app.spec),
        health_checked=_health_checked(app, changing, with_image_check) if homes else [],
    )


def _homes_of_data(app: RunningLab) -> Mapping[str, str]:
    try:
        return data.find(app.lab.hosts, app.manager, Coverage.of(app.spec)).homes
    except NoBackupError as error:
        phrases = [consent.never_backed_up(error.name)]
        message = version_messages.no_backup(app.stack, str(error), (), phrases)
        raise OperationError(message) from None


def _record_held_back(app: RunningLab, offers: Sequence[Offer]) -> None:
    """Names a failed version that this run skips, and lets `status` name it, too."""
    stack_lock, is_held_back = app.own_lock(), any(offer.has_failed for offer in offers)
    if is_held_back:
        app.echo(f"warning: {lock_file.held_back(app.stack, stack_lock)}")
    if is_held_back != stack_lock.is_held_back:
        app.save(replace(stack_lock, is_held_back=is_held_back))


def _check_lookups(stack: str, offers: Sequence[Offer]) -> None:
    """Raises OperationError if the lookup failed for an image that the user has asked for, or that
    runs with a digest. An image without a digest comes from no registry, and just stays."""
    problems = [
        offer.problem for offer in offers if offer.problem and (offer.is_asked or offer.has_digest)
    ]
    if not problems:
        return
    lines = list(dict.fromkeys(problems))
    to_hold = {
        offer.service: offer.runs
        for offer in offers
        if offer.problem in problems and not offer.is_asked
    }
    # Holding all services would leave nothing to update.
    if to_hold and len(to_hold) < len(offers):
        lines.append(how_to_hold(stack, to_hold))
    is_outage = all(offer.is_outage for offer in offers if offer.problem in problems)
    raise (RegistryOutageError if is_outage else OperationError)("\n".join(lines))


def _start_time(now: int, last_update: Update | None) -> int:
    """Returns the time that names an update's backups. It is after that of the last update, even
    if the computer's clock was set back."""
    if last_update is None:
        return now
    return max(now, last_update.began + 1)


def _rebuilt_offers(rebuilt: Versions, running: Mapping[str, RunningService]) -> list[Offer]:
    return [
        Offer(service=name, runs=running[name].image, target=version.reference(), is_asked=True)
        for name, version in rebuilt.items()
    ]


def _nothing_to_update(stack: str, offers: Sequence[Offer]) -> str:
    if any(offer.doubt for offer in offers):
        return f"{stack} has nothing to update, as far as cloudlet can tell"
    return f"{stack} has nothing to update"


def _health_checked(
    app: RunningLab, changing: Collection[str], with_image_check: Collection[str]
) -> list[str]:
    """Returns the ``changing`` services that can turn unhealthy. The images of those in
    ``with_image_check`` have a health check of their own."""
    names: list[str] = []
    for key, service in app.spec.services.items():
        name = f"{app.stack}_{key}"
        if name not in changing:
            continue
        if updating.can_turn_unhealthy(service, image_has_check=name in with_image_check):
            names.append(name)
    return names


def _offer_lines(app: RunningLab, offers: Sequence[Offer]) -> list[str]:
    return [
        *(f"{offer.service}: {' → '.join(offer.in_words())}" for offer in offers if offer.changes),
        *(
            f"{offer.service}: {offer.next_series} is "
            f"{'a new major version' if offer.next_is_major else 'the next series'}; "
            f"to get it, write it into {place_of_tags(app.stack)}, and update again"
            for offer in offers
            if offer.next_series
        ),
        *(
            f"{offer.service}: stacks.{app.stack}.hold keeps its version"
            for offer in offers
            if offer.is_held
        ),
        *remarks(offers),
    ]


def _confirm_risks(app: RunningLab, offers: Sequence[Offer], *, yes: bool) -> None:
    """Asks if an image that the user has not written may be a new major version."""
    lines = [
        f"The tag of {offer.target.partition('@')[0]} has no number, so this may be a new major "
        "version."
        for offer in offers
        if offer.may_cross_major
    ]
    if lines:
        app.confirm("\n".join(dict.fromkeys(lines)), yes=yes)


def _check_processors(app: RunningLab, nodes: Sequence[Node], changing: Versions) -> None:
    for key, service in app.spec.services.items():
        version = changing.get(f"{app.stack}_{key}")
        if version and (
            reason := architecture.incompatibility(
                version.image, version.platforms, service.placement, nodes
            )
        ):
            raise OperationError(f"stacks.{app.stack}: services.{key}: {reason}")
