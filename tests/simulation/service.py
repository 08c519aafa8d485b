"""The lab's one service, as Docker's API describes it."""

from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.storage import home_constraint

from .disk import STACK, VOLUME

TARGET = "/data"


def image_of(version):
    return f"app:1.{version}@sha256:{version}"


def version_of(image):
    return int(image.rpartition(":")[2])


def service_spec(name, version, replicas=1, labels=()):
    mount = {"Type": "volume", "Source": VOLUME, "Target": TARGET}
    return {
        "Name": name,
        "Labels": {NAMESPACE_LABEL: STACK, **dict(labels)},
        "Mode": {"Replicated": {"Replicas": replicas}},
        "TaskTemplate": {
            "ContainerSpec": {"Image": image_of(version), "Mounts": [mount]},
            "Placement": {"Constraints": [home_constraint(VOLUME)]},
        },
    }
