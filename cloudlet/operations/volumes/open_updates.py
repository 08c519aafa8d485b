"""Ends a volume's interrupted update, whose rollback would undo a change of its data."""

from collections.abc import Callable, Collection
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from components.project.hints import hint
from components.remote import host_cache
from components.remote.swarm_api import any_manager
from components.storage.updates import interrupted, journal
from components.storage.updates.decision import Keep
from components.storage.updates.swarm_lab import Site
from components.storage.volumes.scan_model import MOVED


def end(
    lab: DeployedLab, volumes: Collection[str], echo: Callable[[str], None], *, insists: bool = True
) -> None:
    """An update that cannot end now is given up if the caller ``insists``, because new data may be
    its remedy. Raises CloudletError otherwise, and if a run still attends one of the updates."""
    if not lab.swarm_id:
        return
    site = _site(lab, echo)
    with site.manager() as manager:
        journals = journal.read_all(manager).values()
    for written in (one for one in journals if {*one.update.volumes} & {*volumes}):
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
        if insists:
            interrupted.abandon(site, written.stack)
        else:
            interrupted.settle(site, written.stack)


def refuse_their_copies(lab: DeployedLab, copies: Collection[str]) -> None:
    """Raises OperationError if :func:`end` may delete one of these set-aside copies."""
    if not lab.swarm_id:
        return
    volumes = {name.partition(MOVED)[0] for name in copies}
    with _site(lab, print).manager() as manager:
        for stack, written in journal.read_all(manager).items():
            is_meant = not volumes.isdisjoint(written.update.volumes)
            if is_meant and not isinstance(interrupted.action_for(manager, written), Keep):
                raise OperationError(
                    f"the update of {stack} has not ended, and its end may delete that copy. First "
                    f"run `{hint('up')}`, or `{hint('update', app=stack, undo=True)}` for the old "
                    "version with its data"
                )


def _site(lab: DeployedLab, echo: Callable[[str], None]) -> Site:
    # Only a task's own phone has its ports, and the results of its health check.
    host_cache.remember_all(lab.hosts)
    # A new role in the lab's file may not have been applied yet.
    hosts = sorted(lab.hosts.values(), key=lambda host: host not in lab.managers)
    return Site(hosts=lab.hosts, manager=partial(any_manager, hosts, lab.swarm_id), echo=echo)
