"""Ends a volume's interrupted update, whose rollback would undo a `restore` or `cp`."""

from collections.abc import Callable, Collection
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from components.project.hints import hint
from components.remote import host_cache
from components.remote.swarm_api import any_manager
from components.storage.updates import interrupted, journal, steps
from components.storage.updates.decision import Keep
from components.storage.updates.swarm_lab import Site


def end(lab: DeployedLab, volumes: Collection[str], echo: Callable[[str], None]) -> None:
    """Raises OperationError or PhoneError if a run still attends one of the updates."""
    if not lab.swarm_id:
        return
    site = _site(lab, echo)
    with site.manager() as manager:
        journals = journal.read_all(manager).values()
    for written in (one for one in journals if {*one.update.volumes} & {*volumes}):
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
        interrupted.abandon(site, written.stack)


def refuse_their_backups(lab: DeployedLab, copies: Collection[str]) -> None:
    """Raises OperationError if :func:`end` would delete one of these set-aside copies."""
    if not lab.swarm_id:
        return
    with _site(lab, print).manager() as manager:
        for stack, written in journal.read_all(manager).items():
            update = written.update
            used = {steps.copy_name(volume, update.began) for volume in update.volumes} & {*copies}
            if used and not isinstance(interrupted.action_for(manager, written), Keep):
                raise OperationError(
                    f"{min(used)} belongs to an update that has not ended; "
                    f"`{hint('update', app=stack, undo=True)}` puts it back, with the old version"
                )


def _site(lab: DeployedLab, echo: Callable[[str], None]) -> Site:
    # Only a task's own phone has its ports, and the results of its health check.
    host_cache.remember_all(lab.hosts)
    # A new role in the lab's file may not have been applied yet.
    hosts = sorted(lab.hosts.values(), key=lambda host: host not in lab.managers)
    return Site(hosts=lab.hosts, manager=partial(any_manager, hosts, lab.swarm_id), echo=echo)
