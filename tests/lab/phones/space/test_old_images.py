"""Images that cloudlet brought go when no service needs them. Those of the owner stay."""

import subprocess

import pytest
import yaml

from cloudlet.simulator import registry
from tests.lab.support import built_images
from tests.lab.support.deployments import tiny_images
from tests.lab.support.harness import KINDS, NAME, PHONES, LabNames, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

ALL = PHONES[:3]
# With Docker's own image store, and with that of containerd.
WITH_OWNER = ("phone-1", "phone-2")
EVERYWHERE = {"mode": "global", "update_config": {"parallelism": 0, "monitor": "1s"}}
# A larger image comes through the computer.
LARGE = 21_000_000


@pytest.fixture(scope="module")
def images(lab):
    lab.lab("replace", "phone-2", "--kind", f"{KINDS['phone-2']},docker-29").ok()
    deploy(lab).ok()
    return tiny_images()


def deploy(lab, **stacks):
    for name, services in stacks.items():
        (lab.folder / f"{name}.yml").write_text(yaml.safe_dump({"services": services}))
    files = {name: {"file": str(lab.folder / f"{name}.yml")} for name in stacks}
    lab.configure(stacks=files or None, secrets=None)
    return lab.up()


def push(images, name, ballast=0, **environment):
    return images.push(name, {"VERSION": name, **environment}, ballast=ballast)


def versions(lab, phone, repository):
    """The tags under which the phone's images of this repository were pushed. An image that the
    computer has sent has no name."""
    shown = (
        "docker images -aq | xargs -r docker image inspect -f '{{range .Config.Env}}{{.}} {{end}}'"
    )
    words = lab.on(phone, shown).split()
    return {it.rpartition(":")[2] for it in words if it.startswith(f"VERSION={repository}:")}


def running(lab, phone, service):
    shown = "docker inspect -f '{{range .Config.Env}}{{.}} {{end}}'"
    return lab.on(phone, f"docker ps -q -f name={service} | xargs -r {shown}").split()


def test_ten_updates_leave_two_versions_and_the_owners_and_a_rollback_needs_no_registry(
    lab, images
):
    digests = {tag: push(images, f"space/web:{tag}") for tag in ("a", "b", *map(str, range(11)))}
    for phone in WITH_OWNER:
        for name in (":a", ":2", f"@{digests['b']}", f"@{digests['3']}"):
            lab.on(phone, f"docker pull -q space/web{name}")
    for number in range(11):
        deploy(lab, app={"web": {"image": f"space/web:{number}", "deploy": EVERYWHERE}}).ok()
        if number == 5:
            for phone in WITH_OWNER:
                lab.on(phone, f"docker tag space/web@{digests['5']} mine")
    for phone in ALL:
        owners = {"a", "b", "2", "3", "5"} if phone in WITH_OWNER else set()
        assert versions(lab, phone, "space/web") == {"9", "10", *owners}, phone
    lab.pulumi("preview", "--expect-no-changes").ok()

    subprocess.run(["docker", "stop", "-t", "1", f"cloudlet-{NAME}-registry"], check=True)
    try:
        lab.on("phone-1", "docker service rollback --detach app_web")
        assert wait_for(
            lambda: all("VERSION=space/web:9" in running(lab, it, "app_web") for it in ALL), 60
        )
    finally:
        subprocess.run(["docker", "start", f"cloudlet-{NAME}-registry"], check=True)
        registry.wait_until_ready(LabNames(name=NAME))


def test_a_failed_version_goes_with_the_next_update(lab, images):
    for tag, more in (("1", {}), ("bad", {"FAIL": "broken"}), ("2", {})):
        push(images, f"space/failing:{tag}", **more)
        done = deploy(lab, app={"web": {"image": f"space/failing:{tag}", "deploy": EVERYWHERE}})
        assert (done.status != 0) == bool(more), done.output
    assert [versions(lab, phone, "space/failing") for phone in ALL] == [{"1", "2"}] * 3


def test_an_image_stays_where_its_service_may_move_and_goes_with_the_service(lab, images):
    def kept(repository):
        return [phone for phone in ALL if versions(lab, phone, repository)]

    push(images, "space/sent:1", LARGE)
    for name in ("free", "pinned", "dropped"):
        push(images, f"space/{name}:1")
    both = {"image": "space/sent:1", "deploy": {"replicas": 2}}
    services = {
        name: {"image": f"space/{name}:1", "deploy": {"replicas": 3}}
        for name in ("free", "pinned", "dropped")
    }
    assert "downloaded once for 3 phones" in deploy(lab, a={"sent": both}, b=services).ok().output
    for phone in ALL:
        for name in services:
            shown = "{{.Spec.TaskTemplate.ContainerSpec.Image}}"
            image = lab.on("phone-1", f"docker service inspect -f '{shown}' b_{name}")
            lab.on(phone, f"docker pull -q {image}")
    assert kept("space/sent") == list(ALL)

    placement = {"constraints": ["node.labels.cloudlet.phone == phone-3"]}
    services["pinned"]["deploy"] = {"placement": placement}
    services["free"]["deploy"] = {"replicas": 1}
    deploy(lab, a={"sent": both}, b=services).ok()
    # Until this second change, a rollback would return to all phones.
    services["pinned"]["environment"] = {"CHANGED": "yes"}
    del services["dropped"]
    deploy(lab, b=services).ok()
    assert kept("space/free") == list(ALL)
    assert kept("space/pinned") == ["phone-3"]
    assert kept("space/dropped") == kept("space/sent") == kept("space/failing") == []


def test_old_builds_go_too_and_destroy_removes_no_image(lab, images, tmp_path):
    def builds(phone):
        shown = "docker images -aq | xargs docker image inspect -f '{{.Id}} {{.RepoDigests}}'"
        return {line for line in lab.on(phone, shown).splitlines() if "/page/web" in line}

    built_images.ensure_builder()
    page = built_images.Page(lab, tmp_path)
    for words in ("One", "Two", "Three"):
        page.greet(words)
        page.up(registry={"phone": "phone-1"}, secrets=None).ok()
    assert [len(builds(phone)) for phone in ALL] == [2] * 3
    lab.destroy().ok()
    lab.on("phone-1", "rc-service docker start; until docker info; do sleep 1; done")
    assert len(builds("phone-1")) == 2
