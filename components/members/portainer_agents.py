"""Restarts Portainer's agent on a phone whose role has changed.

The agent reads the role only at its start. On a demoted phone, it then answers Portainer with "This
node is not a swarm manager": https://github.com/portainer/agent/issues/114
"""

from components.base.polling import wait_until
from components.compose.image_references import untagged
from components.dynamic import echo
from components.project.hints import hint
from components.remote.engine_api import REQUEST_TIMEOUT_SECONDS, Engine, engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import inspect_service
from components.remote.swarm_objects import TaskObject
from components.services.readiness.task_records import container_id
from components.services.stopping import GRACE_SECONDS

REPOSITORY = "portainer/agent"
# The timeout for the managers to see that the stopped task has ended.
REPORT_TIMEOUT_SECONDS = 15.0


def restart(manager: Engine, node_id: str, host: Host) -> None:
    """Stops Portainer's agent container on this phone only, so that Swarm starts a new task. The
    agent is found by its image, so this also works for a Portainer that cloudlet did not deploy."""

    def agents() -> dict[str, str]:
        tasks = manager.get("/tasks", filters={"node": [node_id]})
        running = filter(_is_running_agent, tasks)
        return {container_id(task): task.get("ServiceID", "") for task in running}

    for container, service_id in agents().items():
        service = inspect_service(manager, service_id)["Spec"]["Name"]
        try:
            with engine(host, REQUEST_TIMEOUT_SECONDS + GRACE_SECONDS) as phone:
                phone.post(f"/containers/{container}/stop")
        except PhoneError as error:
            again = hint("restart", service=service)
            echo(f"{error}\n{service} may not know the new role of {host.name}; run `{again}`")
            continue
        echo(f"{host.name}: restarted {service}, which reads the phone's role only at its start")
        wait_until(lambda stopped=container: stopped not in agents(), REPORT_TIMEOUT_SECONDS)


def _is_running_agent(task: TaskObject) -> bool:
    match task:
        case {"Status": {"State": "running"}, "Spec": {"ContainerSpec": {"Image": str(image)}}}:
            return f"/{untagged(image.partition('@')[0])}".endswith(f"/{REPOSITORY}")
        case _:
            return False
