"""An image comes from outside once for all phones."""

import pytest
import yaml

from tests.lab.support import built_images
from tests.lab.support.built_page import HOLDER
from tests.lab.support.deployments import tiny_images

pytestmark = pytest.mark.slow

MB = 1024 * 1024
LARGE = 50 * MB


@pytest.fixture(scope="class")
def elsewhere(lab):
    """Docker asks no cache for an image whose name has a registry, wherever that registry is."""
    return f"{lab.value('engine')['registryMirror'].removeprefix('http://')}/shop/large:2"


@pytest.fixture(scope="class")
def deployed(lab, own_stack, elsewhere):
    """The output of an `up` with three large images, and the bytes from outside and the cache."""
    tiny = tiny_images()
    for name in ("library/large:0", "library/large:1", "shop/large:2"):
        tiny.push(name, ballast=LARGE)
    services = {
        "everywhere": {"image": "large:0", "deploy": {"mode": "global"}},
        "single": {"image": "large:1"},
        "elsewhere": {"image": elsewhere, "deploy": {"mode": "global"}},
    }
    own_stack.write(yaml.safe_dump({"services": services}))
    outside, cache = built_images.sent_by_outside(), built_images.sent_by_cache(HOLDER)
    output = lab.up().ok().output
    outside = built_images.sent_by_outside() - outside
    cache = built_images.sent_by_cache(HOLDER) - cache
    print(f"3 images of {LARGE} bytes and a program: from outside {outside}, the cache {cache}")
    return output, outside, cache


class TestDownloads:
    def test_each_image_comes_from_outside_once(self, deployed):
        _, outside, _ = deployed
        # The rest is the program, and what is under way when the cache is told to begin.
        assert 3 * LARGE < outside < 3 * LARGE + 40 * MB

    def test_only_the_image_of_a_single_task_passes_through_the_cache(self, deployed):
        _, _, cache = deployed
        assert LARGE <= cache < LARGE + 10 * MB

    def test_an_image_of_another_registry_keeps_its_name(self, lab, own_stack, elsewhere, deployed):
        assert f"{elsewhere}: downloaded once for 3 phones" in deployed[0]
        shown = "docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}'"
        image = lab.on("phone-1", f"{shown} {own_stack.name}_elsewhere").strip()
        assert image.startswith(f"{elsewhere}@sha256:")
        assert int(lab.on("phone-2", f"docker image inspect -f '{{{{.Size}}}}' {image}")) > LARGE
        lab.pulumi("preview", "--expect-no-changes").ok()
