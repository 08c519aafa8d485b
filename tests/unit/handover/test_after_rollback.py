"""An update's rollback undoes handovers that Pulumi's state has as finished."""

from copy import deepcopy

import pytest

from components.remote.ssh import PhoneError
from components.storage.volumes import anonymous_volumes
from tests.support.imitated_rollouts import LabWithRollouts

APP, OTHER = "acme/app", "acme/other"
THINGS = {"port": {"ports": ["8000:80"]}, "volume": {"volumes": ["moved:/data"]}}


class Lab(LabWithRollouts):
    """The services of x are rolled out in the order first, second, web. Release 1 of web fails."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        for image in (APP, APP, APP, OTHER):
            self.releases.publish(image)
        self.broken, self.on_change = {(APP, 1)}, self.check_writers

    def deploy(self, release, owner, thing):
        other = {"image": f"{OTHER}:1.0.0"}
        web = {"image": f"{APP}:1.{release}.0", "volumes": ["data:/data"]}
        services = {
            "first": other,
            "second": other | {"depends_on": ["first"]},
            "web": web | {"depends_on": ["second"]},
        }
        if owner:
            services[owner] = services[owner] | THINGS[thing]
        self.stacks["x"] = {"services": services, "volumes": {"data": {}, "moved": {}}}
        self.said.clear()
        status = self.up()
        self.data("x_data").rows.add("old")
        return status

    def check_writers(self):
        assert sum(volume == "x_moved" for _, volume in self.tasks.values()) < 2

    @property
    def owners(self):
        """The running services that have the port or the volume."""
        return [
            name
            for name, (_, volume) in self.tasks.items()
            if volume == "x_moved" or "8000" in str(self.swarm[name]["EndpointSpec"])
        ]


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


@pytest.mark.parametrize("thing", THINGS)
@pytest.mark.parametrize("release", [0, 2], ids=["without a trial", "in a trial"])
@pytest.mark.parametrize(("old", "new"), [("first", "second"), ("second", "first")])
def test_the_next_up_hands_over_again(lab, old, new, release, thing):
    assert lab.deploy(0, old, thing) == 0
    assert (lab.deploy(1, new, thing), lab.owners) == (1, [f"x_{old}"])
    assert (lab.deploy(release, new, thing), lab.owners) == (0, [f"x_{new}"]), lab.said
    assert len(lab.tasks) == 3


@pytest.mark.parametrize("thing", THINGS)
def test_the_next_up_takes_the_edit_back(lab, thing):
    assert (lab.deploy(0, "second", thing), lab.deploy(1, "first", thing)) == (0, 1)
    assert (lab.deploy(0, "second", thing), lab.owners) == (0, ["x_second"])


@pytest.mark.parametrize(("old", "new"), [("first", "second"), ("second", "first")])
def test_the_repeated_handover_checks_for_unnamed_data_before_it_stops(lab, monkeypatch, old, new):
    assert (lab.deploy(0, old, "port"), lab.deploy(1, new, "port")) == (0, 1)

    def refuse(_manager, _hosts, services, stacks):
        if f"x_{old}" in services and "x" in stacks:
            raise PhoneError("it has files in an anonymous volume")

    monkeypatch.setattr(anonymous_volumes, "refuse_stop", refuse)
    assert (lab.deploy(0, new, "port"), lab.owners) == (1, [f"x_{old}"])


def test_a_service_does_not_stop_first_for_a_port_that_nobody_takes(lab):
    assert (lab.deploy(0, "second", "port"), lab.deploy(1, "", "port")) == (0, 1)
    running = []
    lab.on_change = lambda: running.append("x_second" in lab.tasks)
    assert (lab.deploy(0, "", "port"), lab.owners) == (0, [])
    assert running
    assert all(running)


def test_a_rollback_ends_although_a_different_stack_has_taken_a_port_meanwhile(lab):
    assert lab.deploy(0, "second", "port") == 0
    heir = deepcopy(lab.swarm["x_second"]) | {"Name": "y_heir", "Labels": {}}

    def take_port():
        if not lab.swarm["x_second"]["EndpointSpec"].get("Ports"):
            lab.swarm["y_heir"] = heir

    lab.on_change = take_port
    assert (lab.deploy(1, "", "port"), lab.stage("x")) == (1, None), lab.said
    assert (lab.owners, len(lab.tasks)) == (["y_heir"], 4)
    assert "x_second starts without its port 8000, which y_heir has now" in "\n".join(lab.said)
