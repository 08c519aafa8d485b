"""Makes Pulumi repeat a step of the docker provider after a timeout, a lost leader or a lost reply.

The provider itself repeats nothing. Pulumi calls an error hook for a failed create only since
3.244: https://github.com/pulumi/pulumi/issues/23344. A destroy needs no hook, because it dissolves
the swarm instead of deleting these objects.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi

from components import dial
from components.base.errors import CloudletError
from components.base.hook_threads import in_thread
from components.compose.identifiers import NAMESPACE_LABEL
from components.dynamic import program_state
from components.project.hints import hint
from components.remote.engine_api import NAME_TAKEN, NO_LEADER, NOT_FOUND, NOT_MANAGER
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.state.records import Record, Saved
from components.state.stacks import DeployedService

from . import leftovers

# One outage can cost three attempts: the lost one, one through a connection to the old leader, and
# one that finds the first attempt's object.
MAX_ATTEMPTS = 6
_KINDS = {
    "Network": "networks",
    "Secret": "secrets",
    "ServiceConfig": "configs",
    "Service": "services",
}
_FROM_DAEMON = "Error response from daemon"
_NO_ANSWER = re.compile(
    r"error during connect|Cannot connect to the Docker daemon|timeout while waiting for state|"
    # The provider takes any error for a missing object when it reads a new one back.
    r"(nil state|non-empty ID for new state) during Create"
)
# The provider's words for no answer also precede these errors, which no wait ends: a refused login
# or Docker socket, a missing ssh, Python or Docker, and an ssh that is too old.
_CANNOT_CONNECT = re.compile(
    r"[Pp]ermission denied|Host key verification failed|(:|command|executable file) not found|"
    r"cannot (run|start) ssh|Bad configuration option"
)


def retry_hooks(name: str, access: Access) -> pulumi.ResourceHookBinding:
    """Registers the hooks for all services, networks, secrets and configs of a swarm. They belong
    to the swarm, because a removed stack registers no hook for its own deletion."""
    read_state = program_state.reader()

    async def before_update(args: pulumi.ResourceHookArgs) -> None:
        refuse_reset(args.urn, await in_thread(read_state))

    async def on_error(failure: pulumi.ErrorHookArgs) -> bool:
        given = failure.new_inputs or failure.old_inputs or {}
        inputs = {"name": given.get("name"), "labels": given.get("labels"), **access.to_inputs()}
        known = await pulumi.Output.from_input(inputs).future()
        if known is None:
            return False
        kind = _KINDS[failure.type.rpartition(":")[2]]
        try:
            return await in_thread(
                prepare_retry, failure.failed_operation, failure.errors, kind, known
            )
        except PhoneError as error:
            # An exception of the hook would hide the provider's own error.
            pulumi.log.warn(str(error))
            return False

    return pulumi.ResourceHookBinding(
        before_update=[pulumi.ResourceHook(f"{name}-docker-update", before_update)],
        on_error=[pulumi.ErrorHook(f"{name}-docker-retry", on_error)],
    )


def prepare_retry(
    operation: str, errors: Sequence[str], kind: str, props: Mapping[str, Any]
) -> bool:
    """Returns whether to repeat a step with these ``errors``, newest first, and waits for a leader.
    ``props`` has the object's name and labels, and the swarm's access.

    Raises:
        PhoneError: a retry is useless, for a reason that the provider's error does not show.
    """
    if operation == "delete" and NOT_FOUND.search(errors[0].partition(_FROM_DAEMON)[2]):
        # Only in the state of an older release does the provider delete more than networks.
        raise PhoneError(
            f"{props['name']} is deleted already, but Pulumi's state still has it. If the run ends "
            f"here, run `{hint('refresh')}`, and then `{hint('up')}`"
        )
    if len(errors) >= MAX_ATTEMPTS or not _is_temporary(errors[-1]):
        return False
    if _is_temporary(errors[0]):
        with manager_of(props):
            if dial.MAJORITY_LOST in errors[0]:
                # For some seconds, each connection would get that answer from the cache.
                dial.forget(props["swarm_id"])
            return True
    if operation == "create" and NAME_TAKEN.search(errors[0]):
        # An earlier attempt has made the object. The provider cannot adopt it.
        labels = {item["label"]: item["value"] for item in props["labels"] or ()}
        with manager_of(props) as manager:
            leftovers.clear(manager, kind, props["name"], labels.get(NAMESPACE_LABEL, ""))
        return True
    return False


def refuse_reset(urn: str, saved: Saved) -> None:
    """Raises CloudletError if Pulumi is about to complete a service that a rollout has deployed.

    If the provider cannot read a new service back, Pulumi 3.259 keeps that error in its state even
    after a successful retry: https://github.com/pulumi/pulumi/issues/24683. The next `up` would
    send the idle spec again, which stops the service. A refresh removes the error.
    """
    failed = [one.id for one in Record.all(saved) if one.creation_errors and one.urn == urn]
    for rollout in DeployedService.all(saved):
        if rollout.service_id in failed:
            raise CloudletError(
                f"{rollout.id} runs, but Pulumi's state still has an error from its creation. "
                f"Run `{hint('refresh')}`, and then `{hint('up')}`"
            )


def _is_temporary(error: str) -> bool:
    # That message has each manager's error, and the others may still elect a leader.
    if _CANNOT_CONNECT.search(error) and dial.MAJORITY_LOST not in error:
        return False
    return bool(NO_LEADER.search(error) or NOT_MANAGER in error or _NO_ANSWER.search(error))
