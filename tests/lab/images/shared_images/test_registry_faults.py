"""Builds that fail, and a registry that is full, removed, rebooted, or on a dead phone."""

import pytest

from tests.support.lab.built_page import HOLDER, STACK, Page, registry_on
from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import switch_off

pytestmark = pytest.mark.slow

KEY = ("first-line-of-the-key", "second-line-of-it")
WITH_KEY = "RUN --mount=type=secret,id=key"


@pytest.fixture(scope="class")
def with_secret(lab):
    text = STACK.replace("{context: page}", "{context: page, secrets: [key]}")
    made = Page(lab, f"{text}secrets: {{key: {{environment: BUILD_KEY}}}}\n")
    step = f"{WITH_KEY} wc -l </run/secrets/key >/www/lines\n"
    made.dockerfile.write_text(made.dockerfile.read_text() + step)
    name = "cloudlet:secrets.BUILD_KEY"
    lab.pulumi("config", "set", "--secret", "--path", name, "\n".join([*KEY, ""])).ok()
    lab.up().ok()
    return made


def swarm_lists_new_task(lab, page):
    """At first, the manager still lists the task from before the reboot."""
    label = '{{.Label "com.docker.swarm.task.id"}}'
    task = lab.on(HOLDER, f"docker ps -f name={page.name}_web --format '{label}'").strip()
    state = f"docker inspect --type task -f '{{{{.Status.State}}}}' {task} || true"
    return bool(task) and lab.on("phone-1", state) == "running\n"


class TestFailedBuildsAndRepairs:
    def test_a_secret_of_a_build_is_seen_by_its_step_and_by_nobody_else(self, lab, with_secret):
        (task,) = with_secret.containers("phone-2")
        assert lab.on("phone-2", f"docker exec {task} cat /www/lines").strip() == "2"
        visible = lab.on("phone-2", f"docker history --no-trunc {with_secret.image()}")
        visible += lab.on("phone-1", "docker secret ls") + lab.export()
        assert [it for it in (*KEY, f"{with_secret.name}_key") if it in visible] == []

    def test_a_failed_build_shows_its_last_lines_without_secrets(self, lab, with_secret):
        tasks, correct = lab.tasks(), with_secret.dockerfile.read_text()
        step = f"{WITH_KEY} cat /run/secrets/key; echo no beans left; false\n"
        with_secret.dockerfile.write_text(correct + step)
        done = lab.up()
        with_secret.dockerfile.write_text(correct)
        assert done.status != 0
        assert f"stacks.{with_secret.name}: services.web.build: " in done.output
        assert "no beans left" in done.output
        assert "The old version still runs. Correct this, then `make up` builds it." in done.output
        assert done.output.count("[secret]") >= len(KEY)
        assert [it for it in (*KEY, "Traceback") if it in done.output] == []
        assert lab.tasks() == tasks

    def test_a_full_phone_says_so(self, lab, with_secret):
        volume = "/var/lib/docker/volumes/cloudlet-registry/_data"
        lab.on(HOLDER, f"mount -t tmpfs -o size=100k tmpfs {volume}")
        lab.on(HOLDER, "docker restart -t 1 cloudlet-registry")
        with_secret.greet("Good day")
        (with_secret.folder / "www" / "large").write_bytes(bytes(range(256)) * 4000)
        done = lab.up()
        uploads = lab.on(HOLDER, f"find {volume} -path '*/_uploads/*' -type f")
        lab.on(HOLDER, f"docker stop -t 1 cloudlet-registry; umount {volume}")
        lab.on(HOLDER, "docker start cloudlet-registry")
        assert done.status != 0
        full = f"{HOLDER} has only 0 MB left for Docker, so its registry cannot store the image"
        assert full in done.output
        assert uploads == ""

    def test_the_next_up_builds_what_has_failed(self, lab, with_secret):
        lab.up().ok()
        assert "Good day" in with_secret.says(HOLDER)

    def test_a_removed_registry_is_reported_and_recreated_with_its_images(self, lab, with_secret):
        lab.on(HOLDER, "docker rm -f cloudlet-registry; docker volume rm cloudlet-registry")
        plan = lab.pulumi("preview", "--refresh").ok().output
        assert f"{HOLDER}: the lab's registry is missing; `make up` repairs it" in plan
        lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
        assert with_secret.manifests()

    def test_a_registry_starts_with_its_phone_and_keeps_its_images(self, lab, with_secret):
        lab.lab("reboot", HOLDER).ok()
        repository = f"{with_secret.name}/web"
        get = f"curl -sf -m 5 http://{registry_on(HOLDER)}/v2/{repository}/tags/list || true"
        assert wait_for(lambda: repository in lab.on("phone-2", get), 60)
        # The phone's task starts later than its registry.
        assert wait_for(lambda: swarm_lists_new_task(lab, with_secret), 90)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


@pytest.fixture(scope="class")
def page(lab):
    made = Page(lab)
    lab.up().ok()
    return made


def move_off(lab, page, dead, new, *, stays):
    """Moves the registry while its phone is off. The phone ``stays`` in the lab's file, or not."""
    phones = lab.value("phones")
    others = {name: phone for name, phone in phones.items() if name != dead}
    page.greet(f"Goodbye {dead}")
    change_settings(lab, registry={"phone": new}, phones=phones if stays else others)
    moved = lab.up().ok().output
    assert page.image().startswith(registry_on(new))
    assert page.manifests()
    assert [phone for phone in others if f"Goodbye {dead}" not in page.says(phone)] == []
    assert not any(f"{phone} does not answer" in moved for phone in others)
    assert (
        f"The lab's old registry is still on {dead}, as the container and the volume "
        "cloudlet-registry"
    ) in moved
    assert ("When the phone is back, run `make refresh up`" in moved) == stays
    assert (f"{dead}-docker-config" in lab.pulumi("preview").ok().output) == stays
    change_settings(lab, phones=phones)


def bring_back(lab, page, phone):
    lab.lab("start", phone).ok()
    lab.up().ok()
    assert wait_for(lambda: f"Goodbye {phone}" in page.says(phone), 60)
    lab.pulumi("preview", "--expect-no-changes").ok()
    assert not has_registry(lab, phone)
    assert registry_on(phone) not in lab.on(phone, "cat /etc/docker/daemon.json")


def has_registry(lab, phone):
    return "cloudlet-registry" in lab.on(phone, "docker ps -a; docker volume ls")


class TestTheRegistryMoves:
    def test_a_registry_whose_phone_is_off_is_reported_and_stops_no_task(self, lab, page):
        before = {phone: page.containers(phone) for phone in lab.phones if phone != HOLDER}
        assert all(before.values())
        lab.lab("stop", HOLDER).ok()
        page.greet("Good luck")
        plan, up = lab.pulumi("preview", "--refresh").ok(), lab.up()
        assert up.status != 0
        for run in (plan, up, lab.operations("status")):
            assert f"{HOLDER} does not answer" in run.output
            assert f"{HOLDER} has the lab's registry. Running services continue" in run.output
            assert "write cloudlet:registry: {phone: " in run.output
            assert "Traceback" not in run.output
        assert {phone: page.containers(phone) for phone in before} == before
        assert all("Hello" in page.says(phone) for phone in before)

    def test_it_moves_off_that_phone(self, lab, page):
        move_off(lab, page, HOLDER, "phone-2", stays=True)

    def test_the_phone_comes_back_without_the_old_registry(self, lab, page):
        bring_back(lab, page, HOLDER)

    def test_it_moves_off_a_dead_phone_that_is_taken_out_of_the_file(self, lab, page):
        switch_off(lab, "phone-2")
        move_off(lab, page, "phone-2", "phone-1", stays=False)

    def test_that_phone_joins_again_without_the_old_registry(self, lab, page):
        bring_back(lab, page, "phone-2")

    def test_it_moves_off_a_running_phone_without_a_restart_of_docker(self, lab, page):
        before = [lab.on(phone, "pidof dockerd") for phone in lab.phones]
        change_settings(lab, registry={"phone": HOLDER})
        lab.up().ok()
        assert [lab.on(phone, "pidof dockerd") for phone in lab.phones] == before
        assert page.image().startswith(registry_on(HOLDER))
        assert not has_registry(lab, "phone-1")
        assert [len(page.containers(phone)) for phone in lab.phones] == [1, 1, 1]
