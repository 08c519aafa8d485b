"""A mirror and a release keep their files through the commands that stop or move their stack."""

import shutil

import pytest
import yaml

from tests.support.file_trees import write
from tests.support.lab import versioned_app
from tests.support.lab.failover_lab import PROTECTED
from tests.support.lab.marker_stack import await_standby, in_service, serving, until
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow


class Site:
    """``pages`` is a mirror. ``src`` begins as one, and becomes a release."""

    def __init__(self, lab, name):
        self.lab, self.name, self.folder = lab, name, lab.folder / name
        self.image = versioned_app.new_repository()
        versioned_app.release(self.image, "1.0", 1)
        self.describe({"x-cloudlet-role": "mirror"})
        stacks = lab.value("stacks") | {name: {"compose": str(self.folder), **PROTECTED}}
        change_settings(lab, stacks=stacks, lock=str(lab.folder / f"{name}.lock.yml"))

    def describe(self, role):
        src = {"type": "bind", "source": "./src", "target": "/src", "read_only": True} | role
        mounts = [src, "./pages:/data", "files:/files"]
        services = {"db": {"image": f"{self.image}:1.0", "volumes": mounts}}
        text = yaml.safe_dump({"services": services, "volumes": {"files": {}}})
        write(self.folder, {"compose.yaml": text.encode()})

    def deploy(self, code, page):
        write(self.folder, {"src/main.sh": code + b"\n", "pages/index.html": page + b"\n"})
        return self.lab.up().ok().output

    def shows(self):
        command = "echo $VERSION; cat /src/main.sh /data/index.html"
        return in_service(self.lab, command, self.name).split()


@pytest.fixture(scope="class")
def site(lab, own_stack):
    return Site(lab, own_stack.name)


class TestFoldersOfAProtectedStack:
    def test_a_mirror_becomes_a_release_when_its_owner_writes_that_role(self, lab, site):
        site.deploy(b"mirrored", b"saved")
        site.describe({"x-cloudlet-role": "release"})
        site.deploy(b"released", b"saved")
        assert site.shows() == ["1.0", "released", "saved"]
        assert "_dir-src.release" in in_service(lab, "cat /proc/self/mountinfo", site.name)

    def test_a_restored_page_outlasts_a_failover_and_a_reverted_edit(self, lab, site, tmp_path):
        file = str(tmp_path / "backup")
        lab.operations("backup", "--file", file, "--volumes", site.name, "--yes").ok()
        site.deploy(b"edited", b"mistake")
        lab.operations("restore", file, "--volumes", site.name, "--yes").ok()
        standby = await_standby(lab, site.name).standby
        lab.operations("failover", site.name).ok()
        until(lab, lambda: serving(lab, site.name) == [standby], stack=site.name)
        assert site.shows() == ["1.0", "edited", "saved"]
        assert "from a restore" in site.deploy(b"released", b"mistake")
        assert site.shows() == ["1.0", "released", "saved"]

    def test_a_failed_update_starts_the_old_version_with_both_folders(self, lab, site):
        versioned_app.release(site.image, "1.1", 2, dies_after=3)
        assert (
            "again, with its data from before"
            in versioned_app.update(lab, site.name, "--yes").output
        )
        assert site.shows() == ["1.0", "released", "saved"]

    def test_after_down_a_computer_without_the_release_fetches_it(self, lab, site):
        lab.destroy().ok()
        shutil.rmtree(site.folder / "src")
        refused = lab.up()
        assert refused.status
        source = next(it for it in refused.output.split() if "_dir-src.release:/" in it)
        lab.operations("cp", source.removeprefix("FROM="), str(site.folder / "src")).ok()
        lab.up().ok()
        assert site.shows() == ["1.0", "released", "saved"]
