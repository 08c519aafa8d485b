"""Finds the registries that fail while a deployment needs them."""

from collections.abc import Iterable, Mapping

from cloudlet.operations.configuration import image_tags, lock
from cloudlet.operations.errors import RegistryOutageError
from cloudlet.operations.labs import DeployedLab
from components.compose import StackSpec
from components.remote.swarm_api import any_manager
from components.services import stack_order

from . import services, versions
from .running_lab import RunningLab


def check_trial(app: RunningLab, images: Mapping[str, str]) -> None:
    """Raises RegistryOutageError if the update's `up` would lack an image besides ``images``. The
    trial would then fail, and the new version would be blamed."""
    names = stack_order.arrange(app.specs).with_needs(app.stack)
    if outage := find(app.lab, (app.specs[name] for name in names), images):
        raise RegistryOutageError(outage)


def find(
    lab: DeployedLab, specs: Iterable[StackSpec], at_hand: Mapping[str, str] | None = None
) -> str:
    """Returns the errors of the registries that fail for an image which the stacks do not run yet.
    ``at_hand`` has, by service, the images that need no further lookup."""
    locks, configured = lock.load(lab.stack, lab.configured), lab.configured
    with any_manager(lab.managers, lab.swarm_id) as manager:
        present = {name: service.image for name, service in services.read(manager).items()}
    present.update(at_hand or {})
    needed = {
        versions.asked_for(
            service.image, locks.of(spec.name), present.get(f"{spec.name}_{key}", "")
        )
        for spec in specs
        for key, service in spec.services.items()
        if service.build is None
    }
    # Only a request that counts as a pull meets the rate limit.
    answers = image_tags.query_all(
        image_tags.resolve, sorted(needed - {""}), configured, configured.engine.registry_mirror
    )
    return "\n".join(
        str(answer) for answer in answers.values() if isinstance(answer, RegistryOutageError)
    )
