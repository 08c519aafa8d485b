"""Ends a volume's interrupted update, whose rollback would undo a change of its data."""

from collections.abc import Callable, Collection

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import take_over
from components.project.hints import hint
from components.storage.unfinished.decision import awaits_rollout
from components.storage.updates import data, interrupted, journal
from components.storage.updates.swarm_lab import Site


def end(
    lab: DeployedLab, volumes: Collection[str], echo: Callable[[str], None], *, insists: bool = True
) -> None:
    """An update that cannot end now is given up if the caller ``insists``, because new data may be
    its remedy. Raises CloudletError otherwise, and if a run still attends one of the updates."""
    if not lab.swarm_id:
        return
    site = Site(hosts=lab.hosts, manager=lab.manager, echo=echo)
    with site.manager() as manager:
        journals = journal.read_all(manager).values()
    for written in (one for one in journals if {*one.update.volumes} & {*volumes}):
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
        if insists:
            for name in interrupted.abandon(site, written.stack):
                echo(awaits_rollout(name))
        else:
            interrupted.settle(site, written.stack)


def refuse_their_copies(lab: DeployedLab, copies: Collection[str]) -> None:
    """Raises OperationError if :func:`end` may delete one of these set-aside copies."""
    if not lab.swarm_id:
        return
    with lab.manager() as manager:
        journals = journal.read_all(manager).values()
        endangered = {one.stack for one in journals if not interrupted.keeps_data(manager, one)}
    for copy in data.kept_copies(lab.hosts) if endangered else ():
        if copy.name in copies and copy.stack in endangered:
            raise OperationError(
                f"the update of {copy.stack} has not ended, and its end may delete {copy.name}. "
                f"First run `{hint('update', app=copy.stack, undo=True)}` for the old version with "
                f"its data, or `{hint('update', app=copy.stack, keep=True)}`"
            )
