"""Images that stacks build: built here for the phones' processors, pushed, run, and changed."""

import re

import pytest

from tests.support.lab import built_images, built_page
from tests.support.lab.built_page import HOLDER, STACK, Page, registry_on
from tests.support.lab.deployments import tiny_images

pytestmark = pytest.mark.slow

REGISTRY = registry_on(HOLDER)
WITH_CALLER = """
services:
  web:
    build: {context: page, platforms: [linux/arm/v7, linux/amd64]}
    init: true
    deploy: {replicas: 2, update_config: {order: start-first}}
  caller:
    image: busybox:1
    init: true
    command: >-
      sh -c 'while :; do wget -q -T 3 -O - http://web:8080/ | grep -o "Good [a-z]* " || echo FAILED;
      sleep 0.2; done'
    depends_on: [web]
"""


@pytest.fixture(scope="class")
def page(lab):
    return Page(lab)


@pytest.fixture(scope="class")
def for_two(lab):
    """A page that is also built for 32-bit ARM, with a service that requests it all the time."""
    built_images.with_emulation()
    built_page.push_busybox_for_two_platforms()
    made = Page(lab, WITH_CALLER)
    text = made.dockerfile.read_text().replace("busybox:1", built_page.TWO_PLATFORMS)
    made.dockerfile.write_text(f"{text}RUN uname -m >/www/built-on\n")
    made.greet("Good morning")
    return made


@pytest.fixture(scope="class")
def first_up(lab, page, for_two):
    return lab.up().ok().output


@pytest.mark.promise("image-builds", "image-platforms")
class TestBuildsForThePhones:
    def test_an_image_for_other_processors_is_refused_before_anything_is_created(self, lab, page):
        tiny_images().push("shop/old:1", architecture="arm")
        page.write("services: {web: {image: 'shop/old:1'}}")
        done = lab.up()
        assert done.status != 0
        assert "Traceback" not in done.output
        assert "services.web: image shop/old:1 exists for linux/arm only" in done.output
        assert re.search(r"phone-1 \((x86_64|aarch64)\)", done.output)
        made = f"docker service ls -q; docker network ls -q -f name={page.name}_"
        assert lab.on("phone-1", made) == ""

    def test_a_preview_refuses_a_build_for_other_processors(self, lab, page):
        page.write(STACK.replace("{context: page}", "{context: page, platforms: [linux/arm/v7]}"))
        plan, name = lab.pulumi("preview").output, page.name
        assert f"error: stacks.{name}: services.web: image {name}-web is built for " in plan
        assert "is built for linux/arm/v7 only" in plan
        assert "add linux/amd64 to build.platforms, or remove platforms" in plan
        assert "Traceback" not in plan

    def test_a_preview_says_what_it_would_build_for_which_processors(self, lab, page):
        page.write(STACK)
        plan = lab.pulumi("preview").ok().output
        assert f"{page.name}: would build web for linux/amd64" in plan
        assert "building" not in plan

    def test_an_image_is_built_pushed_and_run_by_every_phone(self, lab, page, first_up):
        assert first_up.count(f"{page.name}: web: STEP 1/") <= 1, "status lines are repeated"
        assert f"{page.name}: web: built for linux/amd64 and in the registry after" in first_up
        name = rf"{REGISTRY}/{page.name}/web:build_[0-9a-f]{{12}}@sha256:[0-9a-f]{{64}}"
        assert re.fullmatch(name, page.image())
        for phone in lab.phones:
            served = page.says(phone)
            assert f"Hello from {phone}" in served
            assert "for <b>linux/amd64</b>, running on <b>x86_64</b>" in served
        assert [each["platform"]["architecture"] for each in page.manifests()] == ["amd64"]

    def test_one_image_has_a_build_for_each_of_its_processors(self, lab, for_two, first_up):
        assert "no phone of the lab has linux/arm/v7" in first_up
        builds = {
            (each["platform"]["architecture"], each["platform"].get("variant")): each["digest"]
            for each in for_two.manifests()
        }
        assert set(builds) == {("arm", "v7"), ("amd64", None)}
        for digest, processor, platform in (
            (builds["arm", "v7"], "armv7l", "linux/arm/v7"),
            (builds["amd64", None], "x86_64", "linux/amd64"),
        ):
            shown = lab.on(
                "phone-1",
                f"docker run --rm --platform {platform} {REGISTRY}/{for_two.name}/web@{digest} "
                "sh -c 'uname -m; cat /www/built-on; echo $BUILT_FOR'",
            )
            assert shown.split()[-3:] == [processor, processor, platform]

    def test_what_has_not_changed_is_neither_built_nor_pushed(self, lab, first_up):
        done = lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
        assert "building" not in done.output
        done = lab.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes").ok()
        assert "refreshing (" not in done.output, "unchanged resources have lines"

    def test_one_changed_line_reaches_every_phone(self, lab, page, for_two):
        page.greet("Good morning")
        for_two.greet("Good night")
        assert f"{page.name}: would build web for linux/amd64" in lab.pulumi("preview").ok().output
        lab.up().ok()
        for phone in lab.phones:
            assert f"Good morning from {phone}" in page.says(phone)

    def test_no_request_has_failed_while_the_new_build_was_rolled_out(self, lab, for_two):
        log = lab.on("phone-1", f"docker service logs --raw {for_two.name}_caller 2>&1")
        lines = [line.strip() for line in log.splitlines()]
        assert len(lines) > 50
        assert set(lines) == {"Good morning", "Good night"}

    def test_a_phone_cannot_push_into_the_registry(self, lab):
        post = "curl -s -m 5 -o /dev/null -w '%{http_code}' -X POST"
        uploads = f"http://{REGISTRY}/v2/x/blobs/uploads/"
        assert lab.on("phone-2", f"{post} {uploads}") == "405"
        assert lab.on("phone-2", f"{post} {uploads.replace(':5080', ':5081')} || true") == "000"
