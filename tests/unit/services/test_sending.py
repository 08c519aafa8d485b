"""What Swarm gets when a service is updated."""

import pytest

from components.compose.identifiers import NOWHERE
from components.services.sending import update_service
from tests.support.fake_manager import Manager

HOST_PORT = {"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 8000, "PublishMode": "host"}
MESH_PORT = HOST_PORT | {"PublishMode": "ingress"}
VOLUME = {"Type": "volume", "Source": "app_data", "Target": "/data"}
ON_ENTRY = ["node.labels.cloudlet.phone == phone-1"]


def spec(ports=(), constraints=(), replicas=1, mounts=()):
    container = {"Image": "web:1", "Mounts": [*mounts]}
    return {
        "Name": "app_web",
        "Mode": {"Replicated": {"Replicas": replicas}},
        "TaskTemplate": {"ContainerSpec": container, "Placement": {"Constraints": [*constraints]}},
        "EndpointSpec": {"Ports": [*ports]},
    }


def forces_a_restart(old, new):
    old["TaskTemplate"]["ForceUpdate"] = 3
    manager = Manager(services__app_web={"ID": "id", "Version": {"Index": 1}, "Spec": old})
    update_service(manager, "app_web", new, "")
    ((_, sent, _),) = manager.sent
    return sent["TaskTemplate"]["ForceUpdate"] != 3


@pytest.mark.parametrize(
    ("old", "new"),
    [(spec(), spec([HOST_PORT], ON_ENTRY)), (spec([HOST_PORT], ON_ENTRY), spec())],
    ids=["added", "removed"],
)
def test_a_host_port_takes_effect_although_the_task_may_stay_on_its_phone(old, new):
    assert forces_a_restart(old, new)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (spec([HOST_PORT], ON_ENTRY), spec([HOST_PORT], ON_ENTRY)),
        (spec([HOST_PORT]), spec([HOST_PORT], ON_ENTRY)),
        (spec(), spec([MESH_PORT], ON_ENTRY)),
        (spec(), spec([HOST_PORT])),
        (spec([MESH_PORT]), spec([MESH_PORT], replicas=2)),
    ],
    ids=["nothing", "constraint", "mesh port", "port alone", "replicas"],
)
def test_swarm_alone_decides_about_every_other_change(old, new):
    assert not forces_a_restart(old, new)


@pytest.mark.parametrize(
    "old",
    [spec(replicas=0), spec(constraints=[NOWHERE]), spec(mounts=[VOLUME])],
    ids=["new service", "new global service", "other mounts"],
)
def test_the_spec_is_dockers_if_no_task_could_stay(old):
    assert not forces_a_restart(old, spec([HOST_PORT], ON_ENTRY))
