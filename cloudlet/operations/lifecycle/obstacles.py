"""Finds what keeps a run from changing the lab for now, but may end without an edit."""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.pulumi_run import exports
from components.dynamic.lab_lock import LabBusyError
from components.remote.parallel import query_all
from components.remote.ssh import Host, UnreachableError, connect
from components.remote.swarm_api import NoManagerError, any_manager
from components.state.saved_state import UnreadableStateError

from . import take_over


def other_run(lab: DeployedLab) -> str:
    """Locks the lab. Returns the reason if somebody else is changing it.

    Raises:
        PhoneError: the lab has a change that this Pulumi state lacks.
    """
    try:
        lab.stack.refuse_running()
        take_over.refuse_old(lab.stack.read_state())
    except (OperationError, LabBusyError, UnreadableStateError) as error:
        return str(error)
    return ""


def no_manager(lab: DeployedLab) -> str:
    """Returns the reason if no manager of the swarm answers."""
    try:
        with any_manager(lab.managers, lab.swarm_id):
            return ""
    except NoManagerError as error:
        return str(error)


def after_failure(lab: DeployedLab) -> str:
    """Returns what may have made a run fail: another run, or a phone that does not answer."""

    def log_in(host: Host) -> None:
        with connect(host):
            pass

    # The run has changed the state.
    exports.forget()
    if obstacle := other_run(lab) or no_manager(lab):
        return obstacle
    answers = query_all(log_in, lab.hosts, take_over.PROBE_TIMEOUT_SECONDS).values()
    return "\n".join(str(answer) for answer in answers if isinstance(answer, UnreachableError))
