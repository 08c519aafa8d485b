"""An image comes from outside once for all phones."""

import subprocess

import pytest
import yaml

from components.images.registry_container import CONTAINER
from tests.support import registry_3
from tests.support.lab import built_images
from tests.support.lab.built_page import HOLDER
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import NAME, wait_for

pytestmark = pytest.mark.slow

MB = 1024 * 1024
LARGE = 50 * MB
CACHE_PORT = 5082


@pytest.fixture(scope="class")
def elsewhere(lab):
    """Docker asks no cache for an image whose name has a registry, wherever that registry is."""
    return f"{lab.value('engine')['registryMirror'].removeprefix('http://')}/shop/large:2"


@pytest.fixture(scope="class")
def real_registry(lab, tmp_path_factory):
    """The simulator's Registry 2 downloads a missing layer twice: for its client and to keep it."""
    program, place = registry_3.build(tmp_path_factory.mktemp("go")), "/usr/local/bin/registry"
    on_holder = ["docker", "exec", "-i", f"cloudlet-{NAME}-{HOLDER}"]
    install = ["docker", "exec", "-i", CONTAINER, "install", "/dev/stdin", place]
    subprocess.run([*on_holder, *install], input=program.read_bytes(), check=True)
    restart_registry(lab)
    yield
    lab.on(HOLDER, f"docker exec {CONTAINER} rm {place}")
    restart_registry(lab)


def restart_registry(lab):
    lab.on(HOLDER, f"docker restart {CONTAINER}")
    ask = f"curl -s http://127.0.0.1:{CACHE_PORT}/v2/ || true"
    assert wait_for(lambda: lab.on(HOLDER, ask).strip() == "{}", 30)


@pytest.fixture(scope="class")
def deployed(lab, own_stack, elsewhere, real_registry):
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
        # The rest is the program, which this computer and the cache both download.
        assert 3 * LARGE < outside < 3 * LARGE + 20 * MB

    def test_only_the_image_of_a_single_task_passes_through_the_cache(self, deployed):
        _, _, cache = deployed
        # The cache sends it twice: to its own phone, which fills it, and to the task's phone.
        assert LARGE <= cache / 2 < LARGE + 10 * MB

    def test_an_image_of_another_registry_keeps_its_name(self, lab, own_stack, elsewhere, deployed):
        assert f"{elsewhere}: downloaded once for 3 phones" in deployed[0]
        shown = "docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}'"
        image = lab.on("phone-1", f"{shown} {own_stack.name}_elsewhere").strip()
        assert image.startswith(f"{elsewhere}@sha256:")
        assert int(lab.on("phone-2", f"docker image inspect -f '{{{{.Size}}}}' {image}")) > LARGE
        lab.pulumi("preview", "--expect-no-changes").ok()
