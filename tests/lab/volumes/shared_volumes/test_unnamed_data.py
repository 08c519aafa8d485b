"""The files in an image's VOLUME follow their service into a named volume on another phone."""

import pytest
import yaml

from tests.support.lab.https import container

pytestmark = pytest.mark.slow

DATA = "/var/lib/postgresql/data"


def stack_on(phone, labels=None):
    placement = {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}
    deploy = {"placement": placement, "labels": labels or {}}
    service = {"image": "postgres:14-alpine", "command": ["sleep", "1d"], "init": True}
    return yaml.safe_dump({"services": {"db": {**service, "deploy": deploy}}})


def test_they_move_with_the_edit_that_gives_the_service_a_volume(lab, own_stack):
    inside = f"docker exec -u postgres {container(f'{own_stack.name}_db')}"
    own_stack.write(stack_on("phone-1", {"cloudlet.leaves-volume": "yes"}))
    lab.up().ok()
    lab.on("phone-1", f"{inside} sh -c 'umask 077; echo ada >{DATA}/rows'")
    own_stack.write(stack_on("phone-2"))
    lab.up().ok()
    assert lab.on("phone-2", f"{inside} cat {DATA}/rows").split() == ["ada"]
