"""One line of the lab's file chooses the shop.

Without CLOUDLET_ORIGINAL_IMAGES, stacks/go_coffee.yml runs the lab's stand-ins.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.docker import DockerCli
from tests.support.lab import built_images, shops
from tests.support.lab.harness import LOOPBACK, NAME, Lab, LabNames
from tests.support.lab.shops import ORIGINAL, OURS, PROGRAMS, Customer

pytestmark = pytest.mark.slow


def choose(lab: Lab, *files: Path) -> None:
    stacks = {"go_coffee": {"files": list(map(str, files))}}
    lab.configure(stacks=stacks, registry=built_images.REGISTRY)


@pytest.fixture
def original(lab: Lab, tmp_path: Path) -> list[Path]:
    """The files of the original shop, in a lab that can also build ours."""
    built_images.ensure_builder()
    choose(lab, OURS)
    lab.lab_up()
    files = [ORIGINAL]
    if shops.ORIGINAL_IMAGES:
        # The lab is closed, so its phones get the images from its own registry.
        images = {name: f"docker.io/tests/original-{name}:1" for name in PROGRAMS}
        public = {images[name]: image for name, image in shops.original_images().items()}
        registry.put(DockerCli(), LabNames(name=NAME), public, print)
        files.append(tmp_path / "images.yml")
        services = {name: {"image": image} for name, image in images.items()}
        files[-1].write_text(yaml.safe_dump({"services": services}))
    return files


def test_the_built_shop_takes_orders_and_each_switch_keeps_them(
    lab: Lab, original: list[Path]
) -> None:
    customer = Customer(f"http://{LOOPBACK}:5000")
    orders: list[str] = []
    stores: set[frozenset[str]] = set()
    for files in (original, [OURS], original):
        choose(lab, *files)
        print(lab.up().ok().output)
        orders += [customer.order(), customer.order(food=True)]
        assert customer.gets(*orders), files
        images = lab.on("phone-1", "docker service ls --format '{{.Image}}'")
        built = {name for name in PROGRAMS if f"{built_images.PLACE}/go_coffee/{name}:" in images}
        assert built == (set(PROGRAMS) if files == [OURS] else set())
        running = "docker service ps -q -f desired-state=running"
        tasks = lab.on("phone-1", f"{running} go_coffee_postgres go_coffee_rabbitmq")
        stores.add(frozenset(tasks.split()))
    assert len(stores) == 1, "a switch restarted the database or the broker"
