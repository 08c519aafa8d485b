"""Finds an update's services after they were renamed, or got companions. Does no I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from components.images.versions.release_order import is_same_application
from components.images.versions.update_record import Update, Versions
from components.storage.downgrades.image_history import is_same_image


def origins(update: Update, images: Mapping[str, str]) -> dict[str, str]:
    """Maps services, which now have ``images``, to the update's services whose versions apply.

    Three rules match them, the surest first. A service that no rule matches is left out.
    """
    # 1. The service has kept its name and its application.
    matched = {
        name: name
        for name, image in images.items()
        if name in update.old and _ran_application(update, name, image)
    }
    # 2. The service has exactly an image of the update: it was renamed, or is a new companion.
    for name in sorted(images):
        if name not in matched and (former := _former_user(update, images[name], matched.values())):
            matched[name] = former
    # 3. A service of the update that is still left passes its versions on to its likely heirs.
    for former in sorted(update.old):
        if former not in matched.values():
            unmatched = {name: image for name, image in images.items() if name not in matched}
            for heir in _heirs(update, former, unmatched):
                matched[heir] = former
    return matched


def _images_of(update: Update, service: str) -> list[str]:
    """Returns the service's images before and after the update."""
    return [side[service].reference() for side in (update.old, update.new) if service in side]


def _ran_application(update: Update, service: str, image: str) -> bool:
    return any(is_same_application(image, known) for known in _images_of(update, service))


def _former_user(update: Update, image: str, taken: Collection[str]) -> str | None:
    """Returns the update's first service with ``image``; if possible, one that is not ``taken``."""
    users = [
        service
        for service in update.old
        if any(is_same_image(image, known) for known in _images_of(update, service))
    ]
    for service in users:
        if service not in taken:
            return service
    return users[0] if users else None


def _heirs(update: Update, former: str, images: Mapping[str, str]) -> list[str]:
    """Returns the services among ``images`` that have replaced the update's service ``former``."""
    alike = [name for name, image in images.items() if _ran_application(update, former, image)]
    if not alike:
        # A service of the same name has got a different program since.
        return [former] if former in images else []
    if len({images[name] for name in alike}) > 1:
        # Nothing shows which of several versions is the heir.
        return []
    return alike


def followed(update: Update, images: Mapping[str, str]) -> Update:
    """Returns the update with the names of the services that now have ``images``."""
    former_names = origins(update, images)

    def versions(recorded: Versions) -> Versions:
        return {
            name: recorded[former] for name, former in former_names.items() if former in recorded
        }

    def names(recorded: Sequence[str]) -> list[str]:
        return sorted(
            {
                *recorded,
                *(
                    name
                    for name, former in former_names.items()
                    if former in recorded and former not in images
                ),
            }
        )

    return replace(
        update,
        old=versions(update.old),
        new=versions(update.new),
        serving=names(update.serving),
        health_checked=names(update.health_checked),
    )
