"""Makes one manager the swarm's only manager, using its Raft data (``--force-new-cluster``)."""

from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from components.base.polling import poll
from components.remote.engine_api import EngineError, engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import LISTEN, cluster_id, nodes_by_id, swarm_state

# Docker restarts its part of the swarm and elects itself; a phone's storage is slow.
TIMEOUT_SECONDS = 90.0


def force_new_cluster(lab: DeployedLab, host: Host) -> str:
    """Makes ``host`` the swarm's only manager, and returns the swarm's id, which does not change.

    The other managers come back as workers, with their old node ids. It is safe to repeat this.

    Raises:
        OperationError: ``host`` does not lead the swarm in time.
    """
    swarm = lab.configured.swarm
    request: dict[str, Any] = {
        "ForceNewCluster": True,
        "ListenAddr": LISTEN,
        "AdvertiseAddr": lab.configured.phones[host.name].address,
        # Docker does not keep these settings with the swarm, so they must be given again.
        "DefaultAddrPool": [swarm.address_pool],
        "SubnetSize": swarm.address_pool_mask,
        "DataPathPort": swarm.data_path_port,
    }
    _wait_until_manager(host)
    with engine(host, TIMEOUT_SECONDS) as client:
        client.post("/swarm/init", request)
    return _wait_until_leader(host)


def _wait_until_manager(host: Host) -> None:
    """Waits until the node is a manager: Docker hangs if it gets ``swarm init`` while it starts."""
    state: dict[str, Any] = {}
    for _ in poll(TIMEOUT_SECONDS, every=0.5):
        with engine(host) as client:
            state = swarm_state(client)
        if state["ControlAvailable"]:
            return
    error = f" ({state['Error']})" if state.get("Error") else ""
    raise OperationError(
        f"{host.name} did not become a manager; its swarm state is {state['LocalNodeState']}{error}"
    )


def _wait_until_leader(host: Host) -> str:
    reason = "the swarm has no leader yet"
    for _ in poll(TIMEOUT_SECONDS, every=0.5):
        try:
            with engine(host) as client:
                nodes_by_id(client)
                if swarm_id := cluster_id(swarm_state(client)):
                    return swarm_id
        except PhoneError as error:
            reason = error.reason if isinstance(error, EngineError) else str(error)
    raise OperationError(f"{host.name} did not restore the swarm: {reason}")
