"""The programs of both shops, as plain containers. These tests need no phone."""

from __future__ import annotations

import json
import shutil
import time
import uuid
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.simulator.images import IMAGES, build
from cloudlet.simulator.images.catalogue import GOLANG, Image
from cloudlet.simulator.registry import mirror_name
from components.images.builds.builder import Buildah, BuildRequest, TunnelPorts
from load_test.shop import ask, is_original
from tests.support.lab import built_images, shops
from tests.support.lab.harness import wait_for
from tests.support.lab.shops import (
    ORIGINAL,
    OURS,
    PREFIX,
    PROGRAMS,
    START_SECONDS,
    Containers,
    Customer,
    docker,
)

pytestmark = pytest.mark.slow

PLATFORMS = ("linux/amd64", "linux/arm/v7", "linux/arm64")
# The original's tables, with their required columns, and an item that it made but never marked.
LEFT_BY_THE_ORIGINAL = """
CREATE SCHEMA "order";
CREATE TABLE "order".orders (id uuid PRIMARY KEY, order_source int NOT NULL,
    loyalty_member_id uuid NOT NULL, order_status int NOT NULL, updated timestamptz);
CREATE TABLE "order".line_items (id uuid PRIMARY KEY, item_type int NOT NULL, name text NOT NULL,
    price numeric NOT NULL, item_status int NOT NULL, is_barista_order bool NOT NULL, order_id uuid,
    created timestamptz NOT NULL DEFAULT now(), updated timestamptz);
CREATE SCHEMA kitchen;
CREATE TABLE kitchen.kitchen_orders (id uuid PRIMARY KEY, order_id uuid NOT NULL,
    item_type int NOT NULL, item_name text NOT NULL, time_up timestamptz NOT NULL);
INSERT INTO "order".orders VALUES ('{id}', 0, '{id}', 1);
INSERT INTO "order".line_items VALUES ('{id}', 6, 'CAKEPOP', 2.5, 1, false, '{id}');
INSERT INTO kitchen.kitchen_orders VALUES ('{id}', '{id}', 6, 'CAKEPOP', now());
"""


def local(name: str) -> str:
    """The lab's image for a public one, such as postgres."""
    images: list[Image] = [each for each in (*IMAGES, GOLANG) if f"/{name}:" in each.reference]
    (tag,) = build(print, images=images).values()
    return tag


def answers(url: str) -> bool:
    try:
        with ask(url):
            return True
    except OperationError:
        return False


@pytest.fixture(scope="module")
def built() -> Iterator[dict[str, str]]:
    """What `build:` makes of stacks/shop, by Go's word for the processor."""
    if shutil.which("buildah") is None:
        built_images.install("buildah")
    registry = docker("run", "--detach", "--publish=127.0.0.1::5000", local("registry"))
    images: dict[str, str] = {}
    try:
        host = docker("port", registry, "5000")
        assert wait_for(lambda: answers(f"http://{host}/v2/"), START_SECONDS)
        compiler = f"{host}/{mirror_name(GOLANG.reference)}"
        docker("tag", local("golang"), f"{compiler}-native")
        docker("push", "--quiet", f"{compiler}-native")
        docker("rmi", f"{compiler}-native")
        # With a list, the build fails if it asks for a compiler that would need emulation.
        docker("manifest", "create", "--insecure", compiler, f"{compiler}-native")
        docker("manifest", "push", "--insecure", "--purge", compiler)
        port = int(host.rpartition(":")[2])
        order = BuildRequest(
            folder=OURS.parent, dockerfile=OURS.with_name("Dockerfile"), platforms=PLATFORMS
        )
        Buildah().push(order, "shop:1", TunnelPorts(push=port, cache=port), print)
        listed = json.loads(docker("manifest", "inspect", "--insecure", f"{host}/shop:1"))
        for each in listed["manifests"]:
            image = docker("pull", "--quiet", f"{host}/shop@{each['digest']}")
            images[each["platform"]["architecture"]] = image
        yield images
    finally:
        docker("rm", "--force", "--volumes", registry)
        for image in images.values():
            docker("rmi", image)


@pytest.fixture(scope="module")
def ours(built: dict[str, str]) -> dict[str, str]:
    return dict.fromkeys(PROGRAMS, built[docker("version", "--format={{.Server.Arch}}")])


@pytest.fixture(scope="module")
def original() -> dict[str, str]:
    if not shops.ORIGINAL_IMAGES:
        pytest.skip("CLOUDLET_ORIGINAL_IMAGES names no images of the original go-coffee")
    return shops.original_images()


@pytest.fixture
def shop() -> Iterator[Containers]:
    """An empty database and an empty broker."""
    made = Containers()
    try:
        for name in ("postgres", "rabbitmq"):
            made.run(OURS, name, local(name))
        ready = "pg_isready --host=127.0.0.1 && exec 3<>/dev/tcp/rabbitmq/5672"
        assert wait_for(lambda: made.succeeds("postgres", "bash", "-c", ready), START_SECONDS)
        yield made
    finally:
        try:
            for name in made.started:
                print(name, made.log(name)[-1000:])
        finally:
            made.close()


def start(shop: Containers, file: Path, images: Mapping[str, str]) -> Customer:
    for name in PROGRAMS:
        shop.run(file, name, images[name])
    if file == ORIGINAL:
        # Its counter drops items until its kitchen has bound the queue.
        assert wait_for(lambda: "queue bound" in shop.log("kitchen"), START_SECONDS)
    return Customer(shop.address("proxy", 5000))


@pytest.mark.parametrize(("processor", "emulator"), [("arm", "arm"), ("arm64", "aarch64")])
def test_the_shop_built_for_a_phone_takes_an_order_and_makes_it(
    built: dict[str, str], shop: Containers, processor: str, emulator: str
) -> None:
    built_images.with_emulation(emulator)
    customer = start(shop, OURS, dict.fromkeys(PROGRAMS, built[processor]))
    assert customer.gets(customer.order(), customer.order(food=True))
    for name in PROGRAMS:
        assert f"built for {processor}\n" in shop.log(name)
        assert shop.succeeds(name, "/coffee", "healthcheck")
    assert not is_original(shop.address("web", 8888))


def test_our_shop_goes_on_with_the_tables_of_the_original(
    ours: dict[str, str], shop: Containers
) -> None:
    old = str(uuid.uuid4())
    assert shop.succeeds(
        "postgres", "psql", "-Upostgres", "-c", LEFT_BY_THE_ORIGINAL.format(id=old)
    )
    customer = start(shop, OURS, ours)
    assert customer.gets(old, customer.order(), customer.order(food=True))


@pytest.mark.parametrize(
    "files", [(ORIGINAL, OURS, ORIGINAL), (OURS, ORIGINAL, OURS)], ids=["original", "ours"]
)
def test_each_shop_keeps_the_orders_of_the_other_and_makes_those_that_wait(
    original: dict[str, str], ours: dict[str, str], shop: Containers, files: tuple[Path, ...]
) -> None:
    orders: list[str] = []
    for file in files:
        customer = start(shop, file, ours if file == OURS else original)
        orders += [customer.order(), customer.order(food=True)]
        assert customer.gets(*orders), file
        if file == OURS:
            assert customer.made()[-2:] == orders[-2:], "the page shows the end of the list"
        assert is_original(shop.address("web", 8888)) == (file == ORIGINAL)
        shop.remove("barista", "kitchen")
        orders += [customer.order(), customer.order(food=True)]


@pytest.mark.parametrize("name", ["counter", "product"])
def test_the_original_takes_orders_again_after_a_service_died_with_its_phone(
    original: dict[str, str], shop: Containers, name: str
) -> None:
    customer = start(shop, ORIGINAL, original)
    customer.order()
    # A dead phone closes no connection, and the new task has a different address.
    dead = f"{PREFIX}-dead"
    docker("rename", f"{PREFIX}-{name}", dead)
    shop.started ^= {name, "dead"}
    shop.run(ORIGINAL, name, original[name])
    docker("network", "disconnect", PREFIX, dead)
    died = time.monotonic()
    assert not customer.try_order()
    assert wait_for(customer.try_order, 120)
    print(f"open again after {time.monotonic() - died:.0f} s")
    assert customer.gets(customer.order())
