"""Checks that rolling back an update's data is safe, and asks the user to confirm it."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime
from itertools import product

from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import homes
from components.base.durations import format_duration
from components.compose import StackSpec, storage
from components.images.versions import image_facts, image_lock
from components.images.versions.release_order import NO_FACTS, Order, compare, is_same_application
from components.images.versions.update_record import Update
from components.project.hints import hint
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import contrast, is_same_image
from components.storage.updates import data, folders, journal, services
from components.storage.updates.coverage import Coverage
from components.storage.volumes import advice
from components.storage.volumes.decision import decide

from . import installed, renames
from .running_lab import RunningLab, RunningStack
from .versions import Offer


def data_of(app: RunningLab) -> tuple[list[str], list[str]]:
    """Returns the stack's :func:`written_data`."""
    return written_data(app.stack, app.specs, app.unread_mounts())


def written_data(
    stack: str, specs: Mapping[str, StackSpec], unread: Collection[str] = ()
) -> tuple[list[str], list[str]]:
    """Returns two lists of the volumes and host paths that the Swarm stack may write: its own ones
    that have a primary phone, and those that have none or are shared with other stacks.
    ``unread`` has the mounts of the stacks that ``specs`` lacks."""
    own_services = specs[stack].services.values()
    others = [
        service for name in specs if name != stack for service in specs[name].services.values()
    ]
    written = {
        mount.source
        for service in own_services
        for mount in service.mounts
        if storage.is_written_data(mount)
    }
    # A service that is not pinned may have a different volume of this name on each phone.
    unpinned = {
        mount.source
        for one in own_services
        for mount in one.mounts
        if mount.source not in one.pinned_volumes
    }
    shared = {*unread, *(mount.source for service in others for mount in service.mounts)}
    return sorted(written - unpinned - shared), sorted(written & (unpinned | shared))


def with_present_names(app: RunningLab, update: Update) -> Update:
    """Returns the update with its services named as in the compose file. Raises OperationError if
    the lock file could not give each of them its old version."""
    images = installed.in_files(app)
    origins, followed = renames.origins(update, images), renames.followed(update, images)
    written = {f"{app.stack}_{key}": service for key, service in app.spec.services.items()}
    lost = {name for name in update.old if update.old[name] != update.new.get(name)}
    builds = _own_builds(app, update)
    lost -= {*origins.values(), *update.rebuilt, *builds}
    heirs = images.keys() - origins.keys()
    if not update.new:
        # A backup does not say which of its services have changed the data since.
        heirs = {name for name in heirs if {*written[name].pinned_volumes} & {*update.volumes}}
    if not heirs:
        # The others were removed. A service that is now built here takes no version from the lock.
        lost &= written.keys()
    pinned = app.own_lock().with_versions(app.spec, followed.old).images
    lost |= {
        name
        for name, old in followed.old.items()
        if image_lock.find(pinned, written[name].image) != old
    }
    if lost:
        raise OperationError(
            f"cloudlet cannot give {', '.join(sorted(lost))} the old version, because the compose "
            "file has changed; nothing was done. First give each service its former name and "
            f"image again, and run `{hint('up')}`"
        )
    # The lock file has only the times of builds, but the services need their images.
    rebuilt = {name: old for name, old in update.old.items() if name in update.rebuilt}
    old = {**rebuilt, **{name: update.old[name] for name in builds}, **followed.old}
    new = {**{name: update.new[name] for name in builds if name in update.new}, **followed.new}
    return replace(followed, old=old, new=new)


def _own_builds(app: RunningLab, update: Update) -> list[str]:
    """Returns the services whose old image is a build that `up` has made for them."""
    running = app.services()
    return [
        name
        for key, service in app.spec.services.items()
        if service.build and (name := f"{app.stack}_{key}") in update.old.keys() - update.rebuilt
        if name in running and is_same_application(running[name].image, update.old[name].image)
    ]


def check_users(app: RunningStack, update: Update) -> None:
    """Raises OperationError if a container that the rollback does not cover would block it, or
    would migrate the old data again; or if another stack's update would bring newer data back."""
    places = data.locate(app.lab.hosts, app.manager, update.volumes)
    data.check_stop(app.lab.hosts, app.manager, app.stack, places.homes)
    with app.manager() as manager:
        folders.check_rollback(manager, app.lab.hosts, app.stack, places.homes)
        deployed = image_records.view_of(manager).deployed
        unfinished = journal.read_all(manager)
    for stack, written in unfinished.items():
        if stack != app.stack and {*written.update.volumes} & {*update.volumes}:
            raise OperationError(
                f"the update of {stack}, which has the same data, has not ended; nothing was done. "
                f"`{hint('up')}` ends it"
            )
    covered = renames.origins(
        update,
        {service.service: service.image for service in deployed if service.stack == app.stack},
    )
    writing = (
        service
        for service in deployed
        if service.service not in covered and service.mounts.keys() & places.homes
    )
    for writer, old in product(
        writing, sorted({version.reference() for version in update.old.values()})
    ):
        if not is_same_application(writer.image, old):
            continue
        if (order := compare(writer.image, old)) is Order.UNKNOWN:
            facts = image_facts.look_up([writer.image, old], app.lab.hosts, app.registries)
            order = compare(
                writer.image, old, facts.get(writer.image, NO_FACTS), facts.get(old, NO_FACTS)
            )
        newer, older = contrast(writer.image, old)
        if order is Order.NEWER:
            raise OperationError(
                f"{writer.service} runs {newer}, and would migrate the data of {older} again; "
                "nothing was done. Remove that service until after the rollback, and run "
                f"`{hint('up')}`"
            )
        if order is Order.UNKNOWN:
            app.echo(
                f"warning: {writer.service} gets the data of {older}, too, and cloudlet cannot "
                f"tell whether its {newer} is newer"
            )


def check_volumes(app: RunningLab, update: Update) -> None:
    """Raises OperationError if the stack's volumes have changed so that a rollback is unsafe."""
    written = {*data_of(app)[0]} & {*Coverage.of(app.spec).volumes}
    if change := changed_volumes(app.spec, update, written, installed.in_files(app)):
        raise OperationError(
            f"{change}, so the old version would not get its old data. First write the images and "
            f"volumes of that update into the compose file again, and run `{hint('up')}`"
        )


def changed_volumes(
    spec: StackSpec, update: Update, written: Collection[str], images: Mapping[str, str]
) -> str:
    """Describes the compose file edit that prevents the rollback, or returns "". Does no I/O."""
    mounted = {mount.source for service in spec.services.values() for mount in service.mounts}
    if left := sorted({*_named_volumes(update)} - mounted):
        return f"{spec.name} has left {', '.join(left)} since its update"
    for key, service in spec.services.items():
        name = f"{spec.name}_{key}"
        added = sorted({*storage.writable_sources(service)} & {*written} - {*update.volumes})
        if not added or name not in update.old or name not in images:
            continue
        known = (
            versions[name].reference() for versions in (update.old, update.new) if name in versions
        )
        if not any(is_same_image(images[name], image) for image in known):
            return f"{name} has got a different image and {', '.join(added)} since its update"
    return ""


def _named_volumes(update: Update) -> list[str]:
    return [name for name in update.volumes if not folders.is_folder(name)]


def uncopied_data(app: RunningLab, update: Update) -> set[str]:
    """Returns the volumes and host paths that the stack may write, and that a rollback leaves."""
    own, others = data_of(app)
    has_folders = any(map(folders.is_folder, update.volumes))
    copied = [folder.path for folder in Coverage.of(app.spec).folders] if has_folders else []
    return {*own, *others} - {*update.volumes, *copied}


def question(app: RunningStack, last: Update, written: Collection[str]) -> str:
    """Returns the prompt that lists what a rollback changes, and which ``written`` data stays."""
    day = datetime.fromtimestamp(last.began).astimezone().strftime("%Y-%m-%d %H:%M")
    ago = format_duration(max(app.now() - last.began, 0))
    lines = [f"This rolls {app.stack} back to {day}, {ago} ago:"]
    for name, old in last.old.items():
        if name in last.new and last.new[name] != old and name not in last.rebuilt:
            offer = Offer(service=name, runs=last.new[name].reference(), target=old.reference())
            lines.append(f"- {name}: {' → '.join(offer.in_words())}")
    lines += [
        f"- {name}: its earlier build, unless you have edited its files" for name in last.rebuilt
    ]
    if last.volumes:
        named = _named_volumes(last)
        scan = homes.find_deployed_homes(app.lab, measured=named).scan
        lines.append(f"All writes since then are set aside, and {app.stack} no longer sees them:")
        if len(named) < len(last.volumes):
            lines.append("- the files of its bind mounts")
        for volume in named:
            best = decide(volume, scan).best
            lines.append(f"- {volume}: {advice.describe(best) if best else 'its present data'}")
        with app.manager() as manager:
            members = services.members(manager, app.stack, last.volumes)
        if users := sorted(members.keys() - app.services().keys()):
            lines.append(f"This also restarts {', '.join(users)} with the old data.")
    if uncopied := sorted({*written} - {*last.volumes}):
        lines.append(f"The old version gets {', '.join(uncopied)} as the new version has left it.")
    return "\n".join(lines)
