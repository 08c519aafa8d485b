"""Images that cloudlet brought go when no service needs them. Those of the owner stay."""

import subprocess

import pytest
import yaml

from cloudlet.simulator import registry
from tests.support.lab.built_page import HOLDER, Page
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import NAME, LabNames, wait_for
from tests.support.lab.shared_lab import OwnStack, change_settings

pytestmark = pytest.mark.slow

WITH_OWNER = ("phone-1", "phone-2")
# How the owner has come to use the first version of each service's image.
OWNED = ("by-tag", "by-digest", "renamed")
EVERYWHERE = {"mode": "global", "update_config": {"parallelism": 0, "monitor": "1s"}}
# A larger image comes through the computer.
LARGE = 21_000_000


class Updates:
    """Five stacks that go through three runs of `up` together. An image's repository is
    PREFIX/SERVICE, and its variable VERSION has its name."""

    def __init__(self, lab):
        self.lab = lab
        self.owned, self.failing, self.moving, self.sent = (OwnStack(lab) for _ in range(4))
        self.page = Page(lab)
        self.prefix = self.page.name
        self._tiny = tiny_images()

    def push(self, name, ballast=0, **environment):
        name = f"{self.prefix}/{name}"
        return self._tiny.push(name, {"VERSION": name, **environment}, ballast=ballast)

    def service(self, name, deploy=EVERYWHERE, **keys):
        return {"image": f"{self.prefix}/{name}", "deploy": deploy, **keys}

    def up(self, version, failing, moving):
        """Deploys a version of the owner's images and of the page, a tag of `failing`, and the
        services of `moving`."""
        write(self.owned, {name: self.service(f"{name}:{version}") for name in OWNED})
        # Swarm's default time to monitor, in which even a busy phone reports the failure.
        at_once = {"mode": "global", "update_config": {"parallelism": 0}}
        write(self.failing, {"web": self.service(f"failing:{failing}", at_once)})
        write(self.moving, moving)
        self.page.greet(f"Version {version}")
        return self.lab.pulumi("up", "--yes", "--skip-preview", "--continue-on-error")

    def versions(self, phone, name):
        """Returns the tags under which the phone's images of this service were pushed. An image
        that the computer has sent has no name."""
        shown = "docker image inspect -f '{{range .Config.Env}}{{.}} {{end}}'"
        words = self.lab.on(phone, f"docker images -aq | xargs -r {shown}").split()
        start = f"VERSION={self.prefix}/{name}:"
        return {word.removeprefix(start) for word in words if word.startswith(start)}

    def phones_with(self, name):
        return [phone for phone in self.lab.phones if self.versions(phone, name)]

    def builds(self, phone):
        shown = "docker images -aq | xargs docker image inspect -f '{{.Id}} {{.RepoDigests}}'"
        lines = self.lab.on(phone, shown).splitlines()
        return {line for line in lines if f":5080/{self.page.name}/web" in line}


def write(stack, services):
    stack.write(yaml.safe_dump({"services": services}))


@pytest.fixture(scope="class")
def updates(lab):
    return Updates(lab)


@pytest.fixture(scope="class")
def digests(lab, updates):
    """Pushes all images. The owner pulls some of them before cloudlet uses any."""
    names = [f"{name}:{tag}" for name in OWNED for tag in ("unused", 1, 2, 3)]
    names += ["failing:1", "failing:2", "free:1", "pinned:1", "dropped:1"]
    pushed = {name: updates.push(name) for name in names}
    updates.push("failing:bad", FAIL="broken")
    updates.push("sent:1", LARGE)
    for phone in WITH_OWNER:
        for tag in ("unused", 1):
            lab.on(phone, f"docker pull -q {updates.prefix}/by-tag:{tag}")
            lab.on(phone, f"docker pull -q {updates.prefix}/by-digest@{pushed[f'by-digest:{tag}']}")
    return pushed


class TestOldImages:
    def test_a_large_image_reaches_each_phone_where_its_service_may_run(
        self, lab, updates, digests
    ):
        write(updates.sent, {"sent": updates.service("sent:1", {"replicas": 2})})
        names = ("free", "pinned", "dropped")
        moving = {name: updates.service(f"{name}:1", {"replicas": 1}) for name in names}
        assert "downloaded once for 3 phones" in updates.up(1, 1, moving).ok().output
        assert updates.phones_with("sent") == list(lab.phones)
        for phone in lab.phones:
            for name in names:
                lab.on(phone, f"docker pull -q {updates.prefix}/{name}@{digests[f'{name}:1']}")
        for phone in WITH_OWNER:
            lab.on(phone, f"docker tag {updates.prefix}/renamed@{digests['renamed:1']} mine")

    def test_a_failed_version_goes_with_the_next_update(self, lab, updates):
        on_one = {"placement": {"constraints": ["node.labels.cloudlet.phone == phone-3"]}}
        moving = {
            name: updates.service(f"{name}:1", {"replicas": 1}) for name in ("free", "dropped")
        }
        moving["pinned"] = updates.service("pinned:1", on_one)
        assert updates.up(2, "bad", moving).status != 0
        # Until this second change, a rollback would return to all phones.
        moving["pinned"]["environment"] = {"CHANGED": "yes"}
        del moving["dropped"]
        stacks = lab.value("stacks")
        del stacks[updates.sent.name]
        change_settings(lab, stacks=stacks)
        updates.up(3, 2, moving).ok()
        assert [updates.versions(phone, "failing") for phone in lab.phones] == [{"1", "2"}] * 3

    @pytest.mark.parametrize("name", OWNED)
    def test_updates_leave_two_versions_and_those_of_the_owner(self, updates, name):
        owners = {"1"} if name == "renamed" else {"unused", "1"}
        for phone in WITH_OWNER:
            assert updates.versions(phone, name) == {"2", "3", *owners}, phone
        assert updates.versions("phone-3", name) == {"2", "3"}

    def test_an_image_stays_where_its_service_may_move_and_goes_with_it(self, lab, updates):
        assert updates.phones_with("free") == list(lab.phones)
        assert updates.phones_with("pinned") == ["phone-3"]
        assert updates.phones_with("dropped") == updates.phones_with("sent") == []

    def test_old_builds_go_too(self, lab, updates):
        assert [len(updates.builds(phone)) for phone in lab.phones] == [2] * 3

    def test_nothing_is_left_to_change(self, lab):
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_a_rollback_needs_no_registry(self, lab, updates):
        service = f"{updates.owned.name}_by-tag"
        shown = "docker inspect -f '{{range .Config.Env}}{{.}} {{end}}'"
        running = f"docker ps -q -f name={service} | xargs -r {shown}"
        old = f"VERSION={updates.prefix}/by-tag:2"
        lab.on(HOLDER, "docker stop -t 1 cloudlet-registry")
        subprocess.run(["docker", "stop", "-t", "1", f"cloudlet-{NAME}-registry"], check=True)
        try:
            lab.on("phone-1", f"docker service rollback --detach {service}")
            assert wait_for(lambda: all(old in lab.on(it, running) for it in lab.phones), 60)
        finally:
            subprocess.run(["docker", "start", f"cloudlet-{NAME}-registry"], check=True)
            registry.wait_until_ready(LabNames(name=NAME))
            lab.on(HOLDER, "docker start cloudlet-registry")

    def test_destroy_removes_the_registry_and_no_image(self, lab, updates):
        lab.destroy().ok()
        for phone in lab.phones:
            assert "cloudlet-registry" not in lab.on(phone, "ls /var/lib/docker/volumes")
        lab.on("phone-1", "rc-service docker start; until docker info; do sleep 1; done")
        builds = updates.builds("phone-1")
        lab.on("phone-1", "rc-service docker stop")
        assert len(builds) == 2
