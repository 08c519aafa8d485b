"""The command `update`: lists the available image updates, checks preconditions, and runs them."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import downtime
from cloudlet.program.stack_files import nodes_of
from cloudlet.toolchain.tables import table
from components.images import architecture, lock_file
from components.images.update_record import Stage, Update, Versions
from components.names import proxy
from components.project.hints import hint
from components.remote.swarm_api import any_manager
from components.services import updating
from components.volumes import anonymous_volumes, downgrade_inputs, stores

from . import data, installed, outages, rebuilding, rollback, services, steps, versions, watching
from .running_lab import RunningLab
from .services import RunningService
from .steps import UpdateOutcome, UpdateResult
from .versions import AutomaticLimits, Offer

COLUMNS = ("stack", "service", "runs", "newer", "next series")


def show(lab: DeployedLab, echo: Callable[[str], None]) -> int:
    """Prints the available updates. Returns the exit code: 1 if a registry did not answer."""
    if not lab.swarm_id:
        raise OperationError(recorded.not_up(lab.stack.name))
    specs, locks = lock.stacks_of(lab.configured), lock.load(lab.stack, lab.configured)
    with any_manager(lab.managers, lab.swarm_id) as manager:
        running = services.read(manager)
    offers_by_stack = {
        name: versions.offers(lab.configured, specs[name], locks.of(name), running)
        for name in specs
    }
    for line in listing(offers_by_stack):
        echo(line)
    for name, spec in specs.items():
        if any(service.build for service in spec.services.values()):
            echo(
                f"`{hint('update', app=name)}` rebuilds the images of {name} on fresh base images."
            )
    if mirror := lab.configured.engine.registry_mirror:
        echo(f"For Docker Hub, cloudlet asked the mirror {mirror} first. It may lack newer tags.")
    for name in offers_by_stack:
        if update := locks.own(name).update:
            echo(f"warning: {lock_file.unfinished(name, update)}")
    return int(
        any(
            _has_digest(offer) and offer.problem
            for offers in offers_by_stack.values()
            for offer in offers
        )
    )


def listing(offers_by_stack: Mapping[str, Sequence[Offer]]) -> list[str]:
    """Formats the available updates as a table, followed by the next steps. Does no I/O."""
    offers = [
        (stack, offer) for stack, stack_offers in offers_by_stack.items() for offer in stack_offers
    ]
    if not offers:
        return ["No service of the lab runs an image from a registry."]
    rows = [
        (stack, offer.service, offer.in_words()[0], _newer(offer), offer.next_series or "-")
        for stack, offer in offers
    ]
    lines = [
        *table([COLUMNS, *rows]),
        *dict.fromkeys(offer.problem for _, offer in offers if offer.problem),
    ]
    lines += _remarks(offer for _, offer in offers)
    if newer := [stack for stack, offer in offers if offer.changes]:
        lines.append(f"`{hint('update', app=newer[0])}` updates one stack, and can roll back.")
    if places := sorted({_place_of_tags(stack) for stack, offer in offers if offer.next_series}):
        lines.append(f"For the next series, first write its tag into {' or '.join(places)}.")
    return lines


def _place_of_tags(stack: str) -> str:
    return "cloudlet:proxyImage" if stack in proxy.STACKS else "the compose file"


def _newer(offer: Offer) -> str:
    if offer.changes:
        return offer.in_words()[1]
    return "?" if offer.problem or offer.doubt else "held" if offer.is_held else "-"


def _remarks(offers: Iterable[Offer]) -> list[str]:
    return [
        f"{offer.service}: {line}"
        for offer in offers
        for line in (
            offer.doubt and f"cannot tell whether a version is newer: {offer.doubt}",
            offer.remark,
        )
        if line
    ]


def _how_to_hold(stack: str, services: Collection[str]) -> str:
    keys = sorted(name.removeprefix(f"{stack}_") for name in services)
    which = keys[0] if len(keys) == 1 else f"one of {', '.join(keys)}"
    return (
        f"To update {stack} without {which}, write hold: [{keys[0]}] under stacks.{stack} in the "
        "lab's file."
    )


def update(app: RunningLab, *, yes: bool) -> None:
    """Updates the stack, or finishes its interrupted update.

    Raises:
        OperationError, PhoneError: the new version does not run.
    """
    if pending := app.own_lock().update:
        app.echo(f"the last update of {app.stack} has not ended, so this run resumes it")
        pending = rollback.with_present_names(app, pending)
        # The new version may have served for weeks since the interruption.
        ask = partial(rollback.confirm_resumed, app, yes=yes)
        if app.is_unattended and pending.stage is Stage.COPYING:
            # At this stage it has not started yet.
            report(app, app.run(pending), wanted=UpdateOutcome.UPDATED)
            return
        if pending.stage is Stage.RESTORING:
            ask(pending)
        wanted = UpdateOutcome.ROLLED_BACK if pending.is_undo else UpdateOutcome.UPDATED
        report(app, app.run(pending, ask), wanted=wanted)
    elif prepared := _prepare(app, yes=yes):
        report(app, app.run(prepared), wanted=UpdateOutcome.UPDATED)


def undo(app: RunningLab, *, yes: bool) -> None:
    """Rolls back the images and data of the stack's last update, after confirmation.

    Raises:
        OperationError, PhoneError: the old version does not run.
    """
    stack_lock = app.own_lock()
    last = stack_lock.update or installed.forgotten_update(app) or stack_lock.last_update
    restore = hint("restore", file="<file>", volumes=app.stack, images=True)
    if last is None:
        raise OperationError(f"{app.stack} has no update to undo; `{restore}` restores a backup")
    last = replace(rollback.with_present_names(app, last), is_undo=True)
    if last.stage in (Stage.TRYING, Stage.DONE):
        rollback.check_volumes(app, last)
        places = app.locate(last.volumes)
        if steps.sources(last, places) is None:
            names = ", ".join(steps.copy_name(volume, last.began) for volume in last.volumes)
            raise OperationError(
                f"the old data of {app.stack} is missing ({names}), and the old version must not "
                f"start on the new data; nothing was done. `{restore}` restores a backup"
            )
        rollback.check_users(app, last)
        data.check_room_for_rollback(app.lab, app.stack, last, places)
        if last.stage is Stage.DONE:
            _check_unnamed_data(app)
            last = from_what_runs(app, last)
        confirm(rollback.question(app, last), yes=yes)
    elif last.stage is Stage.COPYING and not last.copies:
        # An older release recorded the phones only when all copies were complete.
        with suppress(OperationError):
            last = replace(last, copies=app.locate(last.volumes).homes)
    lock.name_in_lab(app.lab.stack, app.lab.configured, app.echo)
    report(app, app.run(steps.undoing(last, app.now())), wanted=UpdateOutcome.ROLLED_BACK)


def from_what_runs(app: RunningLab, update: Update) -> Update:
    """Pulls the old images to undo ``update``, and returns it with the running ones as ``new``."""
    running = _services(app)
    state = recorded.read(app.lab.stack)
    known = [*update.new.values(), *state.versions.values()]
    now = {
        name: versions.locked(running[name].image, known) for name in update.old if name in running
    }
    # After `down`, no service exists.
    now = {**update.new, **{name: version for name, version in now.items() if version.digest}}
    _pull(app, {name: old for name, old in update.old.items() if old != now.get(name)}, running)
    pages = watching.answering_pages(app.lab, state, app.spec)
    return replace(update, new=now, pages=pages, serving=_serving(running), health_checked=())


def report(app: RunningLab, result: UpdateResult, *, wanted: UpdateOutcome) -> None:
    """Prints an update's result. Raises OperationError if its outcome differs from ``wanted``."""
    stack, ended = app.stack, result.update
    file = lock.name_of(app.lab.stack, app.lab.configured)
    changed = {
        version.name()
        for name, version in ended.versions.items()
        if ended.old[name] != ended.new.get(name)
    }
    runs = ", ".join(sorted(changed)) or "its version"
    logs = f"`{hint('ps')}` and `{hint('logs', service='<service>')}` show more"
    if result.outcome is UpdateOutcome.ROLLBACK_IMPOSSIBLE:
        raise OperationError(
            f"{result.fault}\nA pre-update backup is missing, so {stack} stays at {runs}. {logs}"
        )
    if result.outcome is UpdateOutcome.WRONG_VERSION:
        raise OperationError(
            f"{result.fault}\nThe rollback has failed, so {stack} stays at {runs}. {logs}"
        )
    if result.outcome is UpdateOutcome.UPDATED:
        for volume, phone in ended.copies.items():
            app.echo(stores.kept_as(steps.copy_name(volume, ended.began), phone))
        back = f" `{hint('update', app=stack, undo=True)}` rolls it back."
        text = f"{stack} runs {runs}.{back * (wanted is UpdateOutcome.UPDATED)} Commit {file}"
    elif result.fault:
        raise OperationError(
            f"{result.fault}\n{stack} has {runs} and its old data again, but is not healthy. {logs}"
        )
    else:
        text = (
            f"{stack} runs {runs} again{', with its old data' * bool(ended.volumes)}. Commit {file}"
        )
    if result.outcome is not wanted:
        if wanted is UpdateOutcome.UPDATED and ended.changed and stack not in proxy.STACKS:
            text += f"\n{_how_to_hold(stack, ended.changed)}"
        raise OperationError(
            f"The {'update' if wanted is UpdateOutcome.UPDATED else 'rollback'} has failed. {text}"
        )
    app.echo(text)


def _prepare(app: RunningLab, *, yes: bool) -> Update | None:
    """Plans an update, and pulls its images before any downtime. Returns None if there is no image
    to change."""
    lab, running = app.lab, _services(app)
    if not running:
        raise OperationError(f"{app.stack} does not run yet; `{hint('up')}` starts it")
    locks = lock.load(lab.stack, lab.configured).of(app.stack)
    limits = AutomaticLimits.at(app.now(), app.own_lock()) if app.is_unattended else None
    offers = versions.offers(lab.configured, app.spec, locks, running, limits)
    _check_lookups(app.stack, offers)
    if app.is_unattended:
        _record_held_back(app, offers)
    installed.confirm_update(app, {offer.service: offer.target for offer in offers}, yes=yes)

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
    installed.check_needed_stacks(app)
    if app.is_unattended:
        outages.check_trial(app, {offer.service: offer.target for offer in offers})

    state = recorded.read(lab.stack)
    known = [*rebuilt.values(), *locks.values(), *state.versions.values()]
    old = {
        offer.service: versions.locked(offer.runs, known) for offer in offers if _has_digest(offer)
    }
    changing = {
        offer.service: versions.resolved(offer.target, lab.configured, known)
        for offer in offers
        if offer.changes
    }
    _check_processors(app, state, changing)
    written, uncopied = data.written_data(app.stack, app.specs)
    volumes = _volumes_to_back_up(app, written)
    if cautions := _cautions(offers, uncopied):
        app.confirm("\n".join(cautions), yes=yes)

    with_image_check = _pull(app, changing, running)
    lock.name_in_lab(lab.stack, lab.configured, app.echo)
    return Update(
        stage=Stage.COPYING,
        began=began,
        is_unattended=app.is_unattended,
        rebuilt={name: stack_lock.rebuilt.get(name, 0) for name in rebuilt},
        old=old,
        new=old | changing,
        volumes=volumes,
        serving=_serving(running),
        pages=watching.answering_pages(lab, state, app.spec),
        health_checked=_health_checked(app, changing, with_image_check) if volumes else [],
    )


def _record_held_back(app: RunningLab, offers: Sequence[Offer]) -> None:
    """Names a failed version that this run skips, and lets `status` name it, too."""
    stack_lock, is_held_back = app.own_lock(), any(offer.has_failed for offer in offers)
    if is_held_back:
        app.echo(f"warning: {lock_file.held_back(app.stack, stack_lock)}")
    if is_held_back != stack_lock.is_held_back:
        app.save(replace(stack_lock, is_held_back=is_held_back))


def _has_digest(offer: Offer) -> bool:
    """Returns whether the service's running image is pinned by a digest."""
    return "@" in offer.runs


def _check_lookups(stack: str, offers: Sequence[Offer]) -> None:
    """Raises OperationError if the lookup failed for an image that the user has asked for, or that
    runs with a digest. An image without a digest comes from no registry, and just stays."""
    problems = [
        offer.problem
        for offer in offers
        if offer.problem and (offer.is_asked or _has_digest(offer))
    ]
    if not problems:
        return
    lines = list(dict.fromkeys(problems))
    to_hold = [
        offer.service for offer in offers if offer.problem in problems and not offer.is_asked
    ]
    # Holding all services would leave nothing to update.
    if to_hold and len(to_hold) < len(offers):
        lines.append(_how_to_hold(stack, to_hold))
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


def _volumes_to_back_up(app: RunningLab, written: Sequence[str]) -> list[str]:
    """Returns those of the ``written`` volumes that have a primary phone. Raises an error if the
    stack cannot be safely stopped, or the volumes cannot be copied."""
    places = data.locate(app.lab, written)
    _check_unnamed_data(app)
    data.check_room(app.lab, app.stack, places)
    holders = {volume: [phone] for volume, phone in places.homes.items()}
    downtime.refuse_unmanaged(app.lab.hosts, holders)
    return sorted(places.homes)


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


def _check_unnamed_data(app: RunningLab) -> None:
    if any(service.as_compose for service in app.spec.services.values()):
        with app.manager() as manager:
            anonymous_volumes.refuse_stop(
                manager, app.lab.hosts, downgrade_inputs.declared([app.spec]), [app.stack]
            )


def _services(app: RunningLab) -> dict[str, RunningService]:
    with app.manager() as manager:
        return {
            name: service
            for name, service in services.read(manager).items()
            if service.stack == app.stack
        }


def _serving(running: Mapping[str, RunningService]) -> list[str]:
    return sorted(name for name, service in running.items() if service.is_serving)


def _offer_lines(app: RunningLab, offers: Sequence[Offer]) -> list[str]:
    return [
        *(f"{offer.service}: {' → '.join(offer.in_words())}" for offer in offers if offer.changes),
        *(
            f"{offer.service}: {offer.next_series} is "
            f"{'a new major version' if offer.next_is_major else 'the next series'}; "
            f"to get it, write it into {_place_of_tags(app.stack)}, and update again"
            for offer in offers
            if offer.next_series
        ),
        *(
            f"{offer.service}: stacks.{app.stack}.hold keeps its version"
            for offer in offers
            if offer.is_held
        ),
        *_remarks(offers),
    ]


def _cautions(offers: Sequence[Offer], uncopied: Collection[str]) -> list[str]:
    lines = [
        f"The tag of {offer.target.partition('@')[0]} has no number, so this may be a new major "
        "version."
        for offer in offers
        if offer.may_cross_major
    ]
    if uncopied:
        lines.append(
            f"cloudlet backs up only volumes that have one primary phone and one stack, so not "
            f"{', '.join(uncopied)}. After a rollback, the old version gets that data as "
            "the new version has left it."
        )
    return [*dict.fromkeys(lines)]


def _check_processors(app: RunningLab, state: recorded.RecordedState, changing: Versions) -> None:
    facts = state.outputs.get("phones", {})
    nodes = [
        replace(
            node, architecture=facts.get(node.name, {}).get("facts", {}).get("architecture", "")
        )
        for node in nodes_of(app.lab.configured)
    ]
    for key, service in app.spec.services.items():
        version = changing.get(f"{app.stack}_{key}")
        if version and (
            reason := architecture.incompatibility(
                version.image, version.platforms, service.placement, nodes
            )
        ):
            raise OperationError(f"stacks.{app.stack}: services.{key}: {reason}")


def _pull(app: RunningLab, wanted: Versions, running: Mapping[str, RunningService]) -> set[str]:
    """Pulls the images on the services' phones. Returns the services with a health check."""
    return {
        name
        for name, version in wanted.items()
        if name in running
        for phone in running[name].phones
        if phone in app.lab.hosts and services.pull(app.lab, app.stack, version, phone, app.echo)
    }
