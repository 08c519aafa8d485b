"""Images that stacks build: made here, put on a phone, run by all, changed, and what goes wrong."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.support import built_images
from tests.lab.support.built_images import HOLDER, PLACE, Page
from tests.lab.support.deployments import tiny_images
from tests.lab.support.harness import PHONES, Lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def page(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    """A swarm with a registry and no stack yet."""
    built_images.ensure_builder()
    made = Page(lab, tmp_path_factory.mktemp("images"))
    made.up(stacks={}).ok()
    yield made
    lab.lab_up()
    lab.destroy().ok()
    for phone in PHONES:
        assert "cloudlet-registry" not in lab.on(phone, "ls /var/lib/docker/volumes")
    lab.configure()


def test_a_preview_says_what_it_would_build_for_which_processors(page: Page) -> None:
    page.configure()
    told = page.lab.pulumi("preview").ok().output
    assert "page: would build web for linux/amd64" in told
    assert "building" not in told


def test_an_image_is_built_put_into_the_registry_and_run_by_every_phone(page: Page) -> None:
    told = page.up().ok().output
    assert told.count(": STEP 1/") <= 1, "what passes by is repeated at the end"
    assert "page: web: built for linux/amd64 and in the registry after" in told
    assert re.fullmatch(rf"{PLACE}/page/web:[0-9a-f]{{12}}@sha256:[0-9a-f]{{64}}", page.image())
    for phone in PHONES:
        assert f"Hello from {phone}" in page.says(phone)
        assert "for <b>linux/amd64</b>, running on <b>x86_64</b>" in page.says(phone)
    (build,) = page.manifests(page.image())["manifests"]
    assert build["platform"]["architecture"] == "amd64"


def test_what_has_not_changed_is_neither_built_nor_pushed(page: Page) -> None:
    done = page.lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
    assert "building" not in done.output
    told = page.lab.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes").ok().output
    assert "refreshing (" not in told, "what is as it was has lines"


def test_one_changed_line_reaches_every_phone(page: Page) -> None:
    page.greet("Good morning")
    assert "page: would build web for linux/amd64" in page.lab.pulumi("preview").ok().output
    done = page.up().ok()
    print(f"a changed line is on four phones after {done.seconds:.1f} s")
    for phone in PHONES:
        assert f"Good morning from {phone}" in page.says(phone)


def test_a_failing_build_ends_with_the_builders_last_lines_and_touches_nothing(
    page: Page,
) -> None:
    tasks = page.lab.tasks()
    dockerfile = page.folder / "page" / "Dockerfile"
    sound = dockerfile.read_text()
    dockerfile.write_text(sound + "RUN echo no beans left; false\n")
    done = page.up()
    dockerfile.write_text(sound)
    assert done.status != 0
    assert "stacks.page: services.web.build: " in done.output
    assert "no beans left" in done.output
    assert "The old version still runs. Correct this, then `make up` builds it." in done.output
    assert "Traceback" not in done.output
    assert page.lab.tasks() == tasks
    page.up().ok()


def test_a_secret_of_a_build_is_seen_by_its_step_and_by_nobody_else(page: Page) -> None:
    lines = ("first-line-of-the-key", "second-line-of-it")
    sound, dockerfile = page.text, page.folder / "page" / "Dockerfile"
    plain = dockerfile.read_text()
    page.text = sound.replace("{context: page}", "{context: page, secrets: [key]}")
    page.text += "secrets: {key: {environment: BUILD_KEY}}\n"
    step = "RUN --mount=type=secret,id=key"
    dockerfile.write_text(f"{plain}{step} wc -l </run/secrets/key >/www/lines\n")
    page.configure()
    name = "cloudlet:secrets.BUILD_KEY"
    page.lab.pulumi("config", "set", "--secret", "--path", name, "\n".join([*lines, ""])).ok()
    page.lab.up().ok()
    task = "$(docker ps -q -f label=com.docker.swarm.service.name=page_web | head -n 1)"
    assert page.lab.on("phone-2", f"docker exec {task} cat /www/lines").strip() == "2"
    told = page.lab.on("phone-2", f"docker history --no-trunc {page.image()}")
    told += page.lab.on("phone-1", "docker secret ls") + page.lab.export()
    dockerfile.write_text(f"{plain}{step} cat /run/secrets/key; false\n")
    failed = page.lab.up()
    page.text = sound
    dockerfile.write_text(plain)
    page.up().ok()
    assert failed.status != 0
    assert failed.output.count("[secret]") >= len(lines)
    assert "page_key" not in told
    for line in lines:
        assert line not in told + failed.output


def test_what_cannot_be_built_is_reported_by_a_preview_with_what_to_write(page: Page) -> None:
    sound = page.text
    page.text = sound.replace("{context: page}", "{context: page, platforms: [linux/arm/v7]}")
    page.configure()
    told = page.lab.pulumi("preview").output
    page.text = sound.replace("{context: page}", "{context: page, dockerfile: arm.Dockerfile}")
    page.configure()
    missing = page.lab.pulumi("preview").output
    page.text = sound.replace("{context: page}", "{context: page, target: nowhere}")
    page.configure()
    nowhere = page.lab.pulumi("preview").output
    page.text = sound
    page.configure()
    assert "error: stacks.page: services.web: image page-web is built for linux/arm/v7 only" in told
    assert "add linux/amd64 to build.platforms, or remove platforms" in told
    assert 'services.web.build: there is no file "arm.Dockerfile" in "page"; write this' in missing
    assert '"Dockerfile" in "page" has no stage "nowhere" for target' in nowhere
    assert "Traceback" not in told + missing + nowhere


def test_nobody_on_the_phones_network_can_put_an_image_into_the_registry(page: Page) -> None:
    begin = f"curl -s -o /dev/null -w '%{{http_code}}' -X POST http://{PLACE}/v2/x/blobs/uploads/"
    assert page.lab.on("phone-3", begin) == "405"
    push = begin.replace("5080", "5081").replace("-w", "-m 5 -w")
    assert page.lab.on("phone-3", f"{push} || true") == "000"


# Minutes


def test_a_registry_starts_with_its_phone_and_keeps_what_it_has(page: Page) -> None:
    page.lab.lab("reboot", HOLDER).ok()
    answers = f"curl -sf http://{PLACE}/v2/page/web/tags/list || true"
    assert wait_for(lambda: "page/web" in page.lab.on("phone-3", answers), 60)
    # The phone's task starts later than its registry.
    assert wait_for(lambda: _swarm_lists_new_task(page), 90)
    page.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def _swarm_lists_new_task(page: Page) -> bool:
    """At first, the managers still list the task from before the reboot."""
    label = '{{.Label "com.docker.swarm.task.id"}}'
    task = page.lab.on(HOLDER, f"docker ps -f name=page_web --format '{label}'").strip()
    state = f"docker inspect --type task -f '{{{{.Status.State}}}}' {task} || true"
    return bool(task) and page.lab.on("phone-3", state) == "running\n"


def test_a_registry_that_somebody_took_away_is_seen_and_made_anew_with_all_its_images(
    page: Page,
) -> None:
    page.lab.on(HOLDER, "docker rm -f cloudlet-registry; docker volume rm cloudlet-registry")
    told = page.lab.pulumi("preview", "--refresh").ok().output
    assert f"{HOLDER}: the lab's registry is missing; `make up` repairs it" in told
    page.lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
    assert page.manifests(page.image())
    page.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_full_phone_says_so(page: Page) -> None:
    volume = "/var/lib/docker/volumes/cloudlet-registry/_data"
    page.lab.on(HOLDER, f"mount -t tmpfs -o size=100k tmpfs {volume}")
    page.lab.on(HOLDER, "docker restart -t 1 cloudlet-registry")
    page.greet("Good day")
    (page.folder / "page" / "www" / "large").write_bytes(bytes(range(256)) * 4000)
    done = page.up()
    left = page.lab.on(HOLDER, f"find {volume} -path '*/_uploads/*' -type f")
    page.lab.on(HOLDER, f"docker stop -t 1 cloudlet-registry; umount {volume}")
    page.lab.on(HOLDER, "docker start cloudlet-registry")
    assert done.status != 0
    assert (
        f"{HOLDER} has only 0 MB left for Docker, so its registry cannot store the image"
        in done.output
    )
    assert left == "", "what was pushed in vain fills the phone"
    page.up().ok()


def test_a_registry_whose_phone_is_off_is_reported_and_moves_without_stopping_a_task(
    page: Page,
) -> None:
    page.lab.lab("stop", HOLDER).ok()
    others = [phone for phone in PHONES if phone != HOLDER]
    containers = "docker ps -q -f name=page_web"
    before = [page.lab.on(phone, containers) for phone in others]
    assert all(before)
    page.greet("Good evening")
    done = page.up()
    assert done.status != 0
    assert f"{HOLDER} does not answer" in done.output
    assert [page.lab.on(phone, containers) for phone in others] == before
    page.lab.lab("start", HOLDER).ok()
    dockers = page.lab.on("phone-1", "pidof dockerd")
    page.up(registry={"phone": "phone-3"}).ok()
    elsewhere = PLACE.replace(".14:", ".13:")
    assert page.lab.on("phone-1", "pidof dockerd") == dockers, "Docker was restarted"
    assert page.image().startswith(elsewhere)
    assert "cloudlet-registry" not in page.lab.on(HOLDER, "docker ps -a; docker volume ls")
    started = "docker ps -q -f name=page_web | wc -l"
    assert all(page.lab.on(phone, started).strip() == "1" for phone in PHONES)
    page.up().ok()


@pytest.mark.parametrize("stays", [True, False], ids=["in the file", "taken out of it"])
def test_a_registry_moves_off_a_dead_phone(page: Page, stays: bool) -> None:
    page.greet("Good afternoon")
    page.up().ok()
    lab, dead = page.lab, HOLDER
    rest = [phone for phone in PHONES if phone != dead]
    containers = "docker ps -q --no-trunc -f name=page_web"
    running = [lab.on(phone, containers) for phone in rest]
    lab.lab("stop", dead).ok()

    page.greet("Good luck")
    for told in (lab.pulumi("preview", "--refresh").ok(), page.up(), lab.operations("status")):
        assert f"{dead} does not answer" in told.output
        assert f"{dead} has the lab's registry. Running services continue" in told.output
        assert "write cloudlet:registry: {phone: " in told.output
        assert "Traceback" not in told.output
    assert running == [lab.on(phone, containers) for phone in rest], "a task was stopped"
    assert all("Good afternoon" in page.says(phone) for phone in rest)

    phones = lab.value("phones")
    kept = phones if stays else {phone: phones[phone] for phone in rest}
    moved = page.up(registry={"phone": "phone-3"}, phones=kept).ok().output
    assert page.image().startswith(PLACE.replace(".14:", ".13:"))
    assert page.manifests(page.image())
    assert [phone for phone in rest if "Good luck" not in page.says(phone)] == [], lab.on(
        "phone-1", "docker service ps page_web"
    )
    assert not any(f"{phone} does not answer" in moved for phone in rest)
    assert (
        f"The lab's old registry is still on {dead}, as the container and the volume "
        "cloudlet-registry"
    ) in moved
    assert ("When the phone is back, run `make refresh up`" in moved) == stays
    planned = lab.pulumi("preview").ok().output
    assert (f"{dead}-docker-config" in planned) == stays

    lab.lab("start", dead).ok()
    page.up(registry={"phone": "phone-3"}).ok()
    assert wait_for(lambda: "Good luck" in page.says(dead), 60)
    lab.pulumi("preview", "--expect-no-changes").ok()
    left = "docker ps -aq -f name=cloudlet-registry; docker volume ls -q -f name=cloudlet-registry"
    assert not lab.on(dead, left).strip()
    assert PLACE not in lab.on(dead, "cat /etc/docker/daemon.json")
    page.up().ok()


LARGE = 100 * 1024 * 1024


@pytest.mark.parametrize(("deploy", "by_cache"), [("mode: global", 0), ("replicas: 1", 1)])
def test_an_image_comes_from_outside_once_for_all_phones(
    page: Page, deploy: str, by_cache: int
) -> None:
    """This computer sends it to many phones. For a single one, it passes through the cache."""
    name = f"large:{by_cache}"
    tiny_images().push(f"library/{name}", ballast=LARGE)
    page.up().ok()
    file = page.folder / "large.yml"
    file.write_text(f"services: {{one: {{image: '{name}', deploy: {{{deploy}}}}}}}")
    stacks = page.lab.value("stacks") | {"large": {"file": str(file)}}
    outside, cache = built_images.sent_by_outside(), built_images.sent_by_cache(HOLDER)
    page.lab.configure(stacks=stacks, registry=built_images.REGISTRY)
    page.lab.up().ok()
    outside = built_images.sent_by_outside() - outside
    cache = built_images.sent_by_cache(HOLDER) - cache
    print(f"{LARGE} bytes and a program: from outside {outside}, from the cache {cache}")
    # What is on its way when the cache has been told to begin depends on the machine's speed.
    assert LARGE < outside < 1.3 * LARGE
    assert by_cache * LARGE <= cache < (by_cache + 0.1) * LARGE
    page.up().ok()


def test_an_image_of_another_registry_comes_from_there_once_for_all_phones(page: Page) -> None:
    lab = page.lab
    # Docker asks no cache for what is named like this, wherever the registry is.
    host = lab.value("engine")["registryMirror"].removeprefix("http://")
    tiny_images().push("shop/large:2", ballast=LARGE)
    page.up().ok()
    file = page.folder / "large.yml"
    file.write_text(
        f"services: {{one: {{image: '{host}/shop/large:2', deploy: {{mode: global}}}}}}"
    )
    stacks = lab.value("stacks") | {"large": {"file": str(file)}}
    outside = built_images.sent_by_outside()
    lab.configure(stacks=stacks, registry=built_images.REGISTRY)
    told = lab.up().ok().output
    outside = built_images.sent_by_outside() - outside
    assert f"{host}/shop/large:2: downloaded once for 4 phones" in told
    form = "{{.Spec.TaskTemplate.ContainerSpec.Image}}"
    image = lab.on("phone-1", f"docker service inspect -f '{form}' large_one").strip()
    assert image.startswith(f"{host}/shop/large:2@sha256:"), "the service keeps its own name"
    size = int(lab.on("phone-3", f"docker image inspect -f '{{{{.Size}}}}' {image}"))
    print(f"{size} bytes: from outside {outside / size:.2f} times")
    # The phones may have the program from an earlier image.
    assert LARGE < outside < 1.1 * size
    lab.pulumi("preview", "--expect-no-changes").ok()
    page.up().ok()


CALLER = """
  caller:
    image: busybox:1
    command: >-
      sh -c 'while :; do wget -q -T 3 -O - http://web:8080/ | grep -o "Good [a-z]* " || echo FAILED;
      sleep 0.2; done'
    depends_on: [web]
"""


def test_one_image_for_several_processors_rolls_without_a_failed_request(page: Page) -> None:
    built_images.with_emulation()
    built_images.push_busybox_for_arm_too()
    dockerfile = page.folder / "page" / "Dockerfile"
    dockerfile.write_text(dockerfile.read_text() + "RUN uname -m >/www/built-on\n")
    page.text = page.text.replace(
        "{context: page}", "{context: page, platforms: [linux/arm/v7, linux/amd64]}"
    ).replace(
        "{mode: global, update_config: {parallelism: 0, monitor: 1s}}",
        "{replicas: 2, update_config: {order: start-first}}",
    )
    page.text += CALLER
    page.greet("Good morning")
    told = page.up().ok().output
    assert "no phone of the lab has linux/arm/v7" in told
    builds = {
        (each["platform"]["architecture"], each["platform"].get("variant")): each["digest"]
        for each in page.manifests(page.image())["manifests"]
    }
    # In whichever order the builder was done with them.
    assert set(builds) == {("arm", "v7"), ("amd64", None)}
    for digest, processor, platform in (
        (builds["arm", "v7"], "armv7l", "linux/arm/v7"),
        (builds["amd64", None], "x86_64", "linux/amd64"),
    ):
        shown = page.lab.on(
            "phone-3",
            f"docker run --rm --platform {platform} {PLACE}/page/web@{digest} "
            "sh -c 'uname -m; cat /www/built-on; echo $BUILT_FOR'",
        )
        assert shown.split()[-3:] == [processor, processor, platform]
    page.greet("Good night")
    page.up().ok()
    lines = page.lab.on("phone-1", "docker service logs --raw page_caller 2>&1").splitlines()
    assert len(lines) > 50
    assert {line.strip() for line in lines} == {"Good morning", "Good night"}
