"""Under `file:`, the data that the tenth release left in anonymous volumes and bind mounts."""

import re

import pytest
import yaml

from cloudlet.simulator.topology import SimulatedLab
from load_test.owner.releases import publish
from tests.support.lab import released, small_swarm
from tests.support.lab.harness import NAME
from tests.support.lab.versioned_app import new_repository

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

ROLES = dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager")
IDLE = {"image": "busybox:1", "init": True, "command": "sleep 1d"}
FOLDERS = "/srv/notes /srv/both"
# The files that each service has written.
FILES = {
    "store": ["/store/rows"],
    "bare": ["/data/rows"],
    "notes": ["/data/rows"],
    "both": ["/store/rows", "/data/rows"],
    "safe": ["/store/rows", "/data/rows"],
}


class App:
    def __init__(self, lab):
        self.lab, self.file, image = lab, lab.folder / "app.yml", f"{new_repository()}:1"
        publish(
            SimulatedLab(name=NAME), "library/busybox:1", image, {}, ["sleep", "1d"], ["/store"]
        )
        store = {"image": image, "init": True}
        self.services = {
            "store": store,
            "bare": IDLE | {"volumes": ["/data"]},
            "notes": IDLE | {"volumes": ["/srv/notes:/data"]},
            "both": store | {"volumes": ["/srv/both:/data"]},
            "plain": IDLE | {"volumes": ["/var/run/docker.sock:/var/run/docker.sock"]},
        }
        self.write()
        safe = {"services": {"safe": store | {"volumes": ["data:/data"]}}, "volumes": {"data": {}}}
        (file := lab.folder / "kept.yml").write_text(yaml.safe_dump(safe))
        self.stacks = {
            "app": {"file": str(self.file)},
            "kept": {"file": str(file), "failover": True, "failoverSize": "200m"},
        }

    def write(self, **keys):
        services = {name: service | keys for name, service in self.services.items()}
        self.file.write_text(yaml.safe_dump({"services": services}))

    def task(self, service):
        """Returns the phone and the container."""
        listed = {
            it: self.lab.on(it, f"docker ps -q -f name=_{service}[.]").strip() for it in ROLES
        }
        ((phone, container),) = ((it, listed[it]) for it in ROLES if listed[it])
        return phone, container

    def run(self, service, line):
        phone, container = self.task(service)
        return self.lab.on(phone, f"docker exec {container} sh -c '{line}'").strip()

    def assert_rows(self):
        for service, files in FILES.items():
            assert self.run(service, f"cat {' '.join(files)}").split() == [service] * len(files)


@pytest.fixture(scope="module")
def app(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("tenth") / "code", released.TENTH)
    small_swarm.configure(lab, ROLES, stacks={}, secrets=None)
    lab.lab_up()
    made = App(lab)
    small_swarm.configure(lab, ROLES, stacks=made.stacks, secrets=None)
    for phone in ROLES:
        lab.on(phone, f"mkdir -p {FOLDERS}")
    with released.at_work(code):
        lab.up().ok()
    for phone in ROLES:
        lab.on(phone, f"for folder in {FOLDERS}; do echo stale >$folder/rows; done")
    for service, files in FILES.items():
        made.run(service, "; ".join(f"echo {service} >{file}" for file in files))
    return made


def test_the_upgrade_keeps_all_rows_and_restarts_only_what_its_plan_names(lab, app):
    before = {service: app.task(service) for service in (*FILES, "plain")}
    plan = lab.pulumi("preview").ok().output
    print(plan, lab.operations("preview").output, lab.up().ok().output)

    app.assert_rows()
    after = {service: app.task(service) for service in (*FILES, "plain")}
    restarted = {it for it in before if before[it] != after[it]}
    assert restarted == {"store", "bare", "both", "safe"}
    assert {*re.findall(r"\b(?:app|kept)_(\w+): .*restarts", plan)} == restarted
    assert [phone for phone, _ in after.values()] == [phone for phone, _ in before.values()]
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_the_rows_outlive_an_edit_and_a_drain(lab, app):
    app.write(environment={"EDIT": "1"})
    lab.up().ok()
    app.assert_rows()

    phone, _ = app.task("notes")
    node = lab.on(phone, "docker info --format '{{.Swarm.NodeID}}'").strip()
    lab.on("phone-1", f"docker node update --availability drain {node}")
    lab.pulumi("up", "--yes", "--refresh").ok()
    assert app.task("notes")[0] == phone
    app.assert_rows()


def test_a_new_service_goes_to_the_phone_with_its_files(lab, app):
    lab.on("phone-1", "mkdir /srv/late")
    lab.on("phone-2", "mkdir /srv/late; echo ada >/srv/late/rows")
    app.services["late"] = IDLE | {"volumes": ["/srv/late:/data"]}
    app.services["later"] = app.services["store"] | {"volumes": ["/srv/late:/data"]}
    app.write(environment={"EDIT": "1"})
    lab.up().ok()
    assert [app.run(it, "cat /data/rows") for it in ("late", "later")] == ["ada", "ada"]
    lab.operations("status").ok()
