"""A lab of the first release, and one of the tenth, is refreshed, upgraded, destroyed and restored.

A refresh before the upgrade, and the deletion of an unchanged resource, load each provider by the
name that the release has stored. The tests of one release build on each other.
"""

import json
import shutil

import pytest
import yaml

from cloudlet.toolchain.versions import plugin_versions
from tests.support.lab import released, small_swarm
from tests.support.lab.harness import Lab, wait_for
from tests.support.lab.phones import docker_inventory

pytestmark = [pytest.mark.slow, pytest.mark.promise("old-states", "old-backups")]

PHONE = "phone-1"
IDLE = {"image": "busybox:1", "command": "sleep 1d", "stop_grace_period": "1s"}
SERVICES = {
    "named": IDLE | {"volumes": ["data:/data"]},
    "bare": IDLE | {"volumes": ["/data"]},
    "pair": IDLE | {"volumes": ["/data"], "deploy": {"replicas": 2}},
}


class OldLab(Lab):
    def __init__(self, folder, release):
        super().__init__(folder, 1)
        self.release, self.backup = release, str(folder / "backup")

    def write(self, services):
        file = self.folder / "notes.yml"
        file.write_text(yaml.safe_dump({"services": services, "volumes": {"data": {}}}))
        return {"notes": {"file": str(file)}}

    def run_in(self, service, line):
        listing = f"docker ps -q -f name=notes_{service}.1"
        assert wait_for(lambda: self.on(PHONE, f"{listing} || true").strip(), 90), service
        return self.on(PHONE, f"docker exec $({listing}) sh -c '{line}'").strip()

    def note(self, service):
        return self.run_in(service, "cat /data/note")

    def urns(self):
        resources = json.loads(self.export())["deployment"].get("resources", [])
        return {resource["urn"] for resource in resources}

    def docker_plugins(self):
        resources = json.loads(self.export())["deployment"]["resources"]
        providers = [one for one in resources if one["type"] == "pulumi:providers:docker"]
        return {provider["inputs"]["version"] for provider in providers}


@pytest.fixture(scope="module", params=[released.FIRST, released.TENTH], ids=["first", "tenth"])
def old(request, tmp_path_factory, removed_at_the_end):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("release") / "code", request.param)
    lab = OldLab(tmp_path_factory.mktemp("lab"), request.param)
    lab.lab_up("--blank")
    small_swarm.configure(lab, {PHONE: "manager"}, stacks=lab.write(SERVICES))
    with released.at_work(code):
        lab.up().ok()
        lab.run_in("named", "echo named >/data/note")
        lab.operations("backup", "--file", lab.backup, "--yes").ok()
        # That backup has stopped the only manager's Docker, and so has replaced the tasks.
        lab.up().ok()
    for service in ("bare", "pair"):
        lab.run_in(service, f"echo {service} >/data/note")
    return lab


def test_a_refresh_before_the_upgrade_keeps_each_resource(old):
    before = old.urns()
    old.pulumi("refresh", "--yes", "--skip-preview").ok()
    assert old.urns() == before
    assert old.docker_plugins() == {"5.1.0"}


def test_the_upgrade_loses_no_file(old):
    if old.release == released.FIRST:
        old.up().ok()
    else:
        # The plan names the restarts of `bare` and `pair`, whose volumes get names.
        tasks = {task for task in released.users_tasks(old) if "_named." in task}
        plan = old.operations("preview").ok().output
        print(plan)
        assert "provider" not in plan
        old.up().ok()
        assert tasks < {*released.users_tasks(old)}
    assert [*map(old.note, SERVICES)] == [*SERVICES]
    assert old.docker_plugins() == {plugin_versions()["docker"]}
    old.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_destroy_removes_the_swarm(old):
    old.destroy().ok()
    assert old.urns() == set()
    left = docker_inventory(old, PHONE)
    assert (left["swarm"], left["containers"]) == ("inactive\n", "")


def test_its_backup_comes_back_on_a_blank_phone(old):
    old.lab("replace", PHONE).ok()
    shutil.rmtree(old.folder / "state" / ".pulumi")
    if old.release == released.TENTH:
        old.config.unlink()
    old.operations("restore", old.backup, "--yes").ok()
    old.up().ok()
    # The first release's backups have no volumes.
    expected = "named" if old.release == released.TENTH else ""
    assert old.run_in("named", "cat /data/note 2>/dev/null || true") == expected
    old.pulumi("preview", "--expect-no-changes").ok()
