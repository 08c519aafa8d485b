"""Upgrades the phones while nobody watches, as `follow` does on request."""

from collections.abc import Callable

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import obstacles
from cloudlet.operations.volumes import mounted
from components.project.hints import hint
from components.remote.parallel import query_all
from components.remote.ssh import PhoneError

from . import packages, reboot, upgrade


class NotNowError(OperationError):
    """No phone was changed, and the same command may succeed later."""


def run(
    lab: DeployedLab,
    phone: str,
    echo: Callable[[str], None],
    *,
    seconds: float = reboot.TIMEOUT_SECONDS,
) -> list[str]:
    """Like :func:`upgrade.upgrade`, but begins only in a healthy lab, and asks nothing.

    Raises:
        NotNowError: the lab is locked, a phone or a service is down, or a phone cannot check.
        OperationError: a person must decide, or the upgrade has failed.
    """
    chosen = {phone: lab.host(phone)} if phone else lab.hosts
    if obstacle := obstacles.other_run(lab) or obstacles.no_manager(lab):
        raise NotNowError(obstacle)
    try:
        members = upgrade.members(lab)
        unfinished = [name for name in lab.hosts if upgrade.is_unfinished(lab, members[name])]
    except (OperationError, PhoneError) as error:
        raise NotNowError(str(error)) from None
    by_hand = f"Look at the lab with `{hint('status')}`, and run `{hint('upgrade')}` yourself"
    # The packages that have broken one phone would otherwise reach the others in the next run.
    if unfinished:
        raise OperationError(
            f"{', '.join(unfinished)} has an unfinished upgrade, or somebody has drained it, so "
            f"no phone is upgraded unattended. {by_hand}"
        )
    checks = query_all(packages.check, chosen)
    if failed := [str(answer) for answer in checks.values() if isinstance(answer, PhoneError)]:
        raise NotNowError("\n".join(failed))
    outdated = [
        name
        for name, found in checks.items()
        if not isinstance(found, PhoneError) and found.updates
    ]
    if not outdated:
        return []
    if lacking := upgrade.services_lacking_tasks(lab):
        raise NotNowError(
            f"{', '.join(sorted(lacking))} lacks tasks, so no phone is upgraded unattended. "
            f"{by_hand}"
        )
    if leaving := upgrade.unpinned_volumes(lab, mounted.find(lab), chosen):
        raise OperationError(
            f"the services with {mounted.describe_volumes(leaving)} may move to another phone, and "
            "find an empty volume there, so no phone is upgraded unattended. Write a placement "
            "constraint for them"
        )
    return upgrade.upgrade(lab, phone, echo, seconds=seconds, yes=True)
