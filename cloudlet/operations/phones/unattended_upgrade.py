"""Upgrades the phones while nobody watches, as `follow` does on request."""

from collections.abc import Callable, Collection, Mapping

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import obstacles
from cloudlet.operations.monitoring.package_problems import OVERDUE_DAYS
from cloudlet.operations.volumes import mounted
from components.phones.survey import survey
from components.project.hints import hint
from components.remote.parallel import query_all
from components.remote.ssh import PhoneError

from . import packages, reboot, upgrade


class NotNowError(OperationError):
    """No upgrade has failed, and the same command may do the rest later."""


def run(
    lab: DeployedLab,
    phone: str,
    echo: Callable[[str], None],
    *,
    seconds: float = reboot.TIMEOUT_SECONDS,
) -> list[str]:
    """Like :func:`upgrade.upgrade`, but begins only in a healthy lab, and asks nothing.

    Raises:
        NotNowError: the lab is locked, or a phone or a service is down. Or a phone cannot check,
            and only the others were upgraded.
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
    # The packages that have broken one phone would otherwise reach the others in the next run.
    if unfinished:
        raise OperationError(
            f"{', '.join(unfinished)} has an unfinished upgrade, or somebody has drained it, so "
            f"no phone is upgraded unattended. {_by_hand()}"
        )
    checks = query_all(packages.check, chosen)
    failed = {name: found for name, found in checks.items() if isinstance(found, PhoneError)}
    checked = {
        name: [update.name for update in found.updates]
        for name, found in checks.items()
        if not isinstance(found, PhoneError)
    }
    done: list[str] = []
    if any(checked.values()):
        _require_safe_drain(lab, checked)
        done = upgrade.upgrade(lab, phone, echo, seconds=seconds, yes=True, checked=checked)
    if failed:
        raise _error_of_checks(lab, failed)
    return done


def _by_hand() -> str:
    return f"Look at the lab with `{hint('status')}`, and run `{hint('upgrade')}` yourself"


def _require_safe_drain(lab: DeployedLab, phones: Collection[str]) -> None:
    if lacking := upgrade.services_lacking_tasks(lab):
        raise NotNowError(
            f"{', '.join(sorted(lacking))} lacks tasks, so no phone is upgraded unattended. "
            f"{_by_hand()}"
        )
    if leaving := upgrade.unpinned_volumes(lab, mounted.find(lab), phones):
        raise OperationError(
            f"the services with {mounted.describe_volumes(leaving)} may move to another phone, and "
            "find an empty volume there, so no phone is upgraded unattended. Write a placement "
            "constraint for them"
        )


def _error_of_checks(lab: DeployedLab, failed: Mapping[str, PhoneError]) -> OperationError:
    """Returns the error for phones that cannot check. It is lasting once `status` reports it."""
    reasons = "\n".join(map(str, failed.values()))
    surveys = query_all(survey, {name: lab.host(name) for name in failed})
    overdue = [
        name
        for name, seen in surveys.items()
        if not isinstance(seen, PhoneError)
        and seen.packages
        and seen.packages.unchecked_days >= OVERDUE_DAYS
    ]
    if overdue:
        return OperationError(
            f"{reasons}\nNo check for updates has succeeded on {', '.join(overdue)} for "
            f"{OVERDUE_DAYS} days or more. {_by_hand()}"
        )
    return NotNowError(f"{reasons}\nSo this run has not upgraded {', '.join(failed)}.")
