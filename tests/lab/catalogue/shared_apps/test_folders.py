"""A large website, a crontab of root, and images that keep their data in a VOLUME."""

import os
import shutil

import pytest
import yaml

from bench.site import write_site
from cloudlet.simulator.topology import SimulatedLab
from components.compose.identifiers import LEAVES_VOLUME_LABEL
from load_test.owner.releases import publish
from tests.support.file_trees import write
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import NAME, wait_for
from tests.support.lab.https import container
from tests.support.lab.versioned_app import new_repository

pytestmark = pytest.mark.slow

PHONE, DATA = "phone-1", "/var/lib/store/data"


class Apps:
    """The stack ``older`` begins as a stack file, whose VOLUME has no name, as in old releases."""

    def __init__(self, lab, name):
        self.lab, self.new, self.older, self.folder = lab, name, f"{name}old", lab.folder / name
        image = f"{new_repository()}:1"
        publish(SimulatedLab(name=NAME), "library/busybox:1", image, {}, ["sleep", "1d"], [DATA])
        self.store = {"image": image, "init": True}
        mounts = ["./public:/www:ro", "./crontabs:/etc/crontabs:ro", "./store:/var/lib/store"]
        self.describe("compose.yaml", volumes=mounts)
        self.describe("older.yaml", deploy={"labels": {LEAVES_VOLUME_LABEL: "true"}})
        write_site(self.folder / "public")
        write(self.folder, {"crontabs/root": b"* * * * * true\n", "public/old.html": b"old"})
        self.configure("file")

    def describe(self, file, **keys):
        write(
            self.folder, {file: yaml.safe_dump({"services": {"web": self.store | keys}}).encode()}
        )

    def configure(self, key):
        stacks = {
            self.new: {"compose": str(self.folder)},
            self.older: {key: str(self.folder / "older.yaml")},
        }
        self.lab.configure(stacks=stacks, secrets=None)

    def run(self, stack, line):
        return self.lab.on(PHONE, f"docker exec {container(f'{stack}_web')} sh -c '{line}'; true")

    def rows(self):
        return [self.run(it, f"cat {DATA}/rows").strip() for it in (self.new, self.older)]


@pytest.fixture(scope="class")
def apps(lab, own_stack):
    made = Apps(lab, own_stack.name)
    assert "mirrored ./public" in lab.up().ok().output
    for stack in (made.new, made.older):
        made.run(stack, f"echo ada >{DATA}/rows; sync")
    yield made
    shutil.rmtree(made.folder / "public", ignore_errors=True)


@pytest.mark.promise("folders")
class TestFolders:
    def test_the_first_up_is_complete_and_roots_files_stay_roots(self, lab, apps):
        lab.pulumi("preview", "--expect-no-changes").ok()
        owners = apps.run(apps.new, "stat -c %u /etc/crontabs/root /www/index.html").split()
        assert owners == ["1000" if os.getuid() else "0"] * 2

    def test_unnamed_data_is_reported_and_no_command_deletes_it(self, lab, apps):
        # An old release needed no label to leave the volume without a name.
        lab.on(PHONE, f"docker service update -d --label-rm {LEAVES_VOLUME_LABEL} {apps.older}_web")
        apps.describe("older.yaml")
        apps.configure("compose")
        assert ("data-unnamed", f"{apps.older}_web") in problems(lab)
        done = lab.operations("restart", apps.older)
        assert done.status
        assert f"Add `- {DATA}`" in " ".join(done.output.split())

    def test_an_edit_sends_one_page_and_the_advice_moves_the_data(self, lab, apps):
        apps.describe("older.yaml", volumes=[DATA])
        write(apps.folder, {"public/index.html": b"edited"})
        (apps.folder / "public/old.html").unlink()
        assert "1 sent (6 bytes), 1 removed" in lab.up().ok().output
        assert apps.run(apps.new, "cat /www/*.html") == "edited"
        assert apps.rows() == ["ada", "ada"]
        assert "cloudlet-keeps" not in lab.on(PHONE, "docker ps -a")
        lab.operations("status", "--check").ok()

    def test_a_computer_without_the_site_changes_nothing(self, lab, apps):
        shutil.rmtree(apps.folder / "public")
        lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
        assert apps.run(apps.new, "cat /www/index.html") == "edited"

    def test_the_rows_outlive_a_reboot(self, lab, apps):
        lab.lab("reboot", PHONE).ok()
        assert wait_for(lambda: apps.rows() == ["ada", "ada"], 180)
