"""The lab's coffee shop has every item made, whatever a phone's loss interrupts: else a drill would
count the shop's own mistakes."""

from __future__ import annotations

import subprocess
import uuid
from collections.abc import Iterator

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.simulator.images import build
from load_test.shop import Shop, ask
from tests.support.lab.harness import NAME, coffee, wait_for

pytestmark = pytest.mark.slow

PASSWORD = "plain"
IMAGES = {
    "postgres": "docker.io/library/postgres:14-alpine",
    "rabbitmq": "docker.io/library/rabbitmq:3.11-management-alpine",
    "product": "docker.io/juangonzalout/go-coffeeshop-product:latest",
    "counter": "docker.io/juangonzalout/go-coffeeshop-counter:latest",
}
PREFIX = f"cloudlet-shop-{NAME}"
# A broker needs minutes to start while other tests keep the computer busy.
START_SECONDS = 300


def docker(*arguments: str) -> str:
    return subprocess.run(
        ["docker", *arguments], check=True, capture_output=True, text=True
    ).stdout.strip()


class Containers:
    """Parts of the shop, each in a container that the others find by its name."""

    def __init__(self) -> None:
        self.images = build(print)
        self.started: list[str] = []

    def run(self, name: str, kind: str, port: int = 0, **environment: str) -> None:
        publish = [f"--publish=127.0.0.1::{port}"] if port else []
        variables = [f"--env={key}={value}" for key, value in environment.items()]
        own = [f"--name={PREFIX}-{name}", f"--network={PREFIX}", f"--network-alias={name}"]
        image = self.images[IMAGES[kind]]
        docker("run", "--detach", "--restart=always", *own, *publish, *variables, image)
        self.started.append(f"{PREFIX}-{name}")

    def broker(self, name: str) -> None:
        login = {"RABBITMQ_DEFAULT_USER": "coffee", "RABBITMQ_DEFAULT_PASS": PASSWORD}
        self.run(name, "rabbitmq", 15672, **login)

    def counter(self, name: str, *, broker: str) -> None:
        self.run(
            name,
            "counter",
            5002,
            PG_URL=f"postgres://postgres:{PASSWORD}@postgres:5432/postgres",
            RABBITMQ_URL=f"amqp://coffee:{PASSWORD}@{broker}:5672/",
        )

    def kill(self, name: str) -> None:
        docker("kill", f"{PREFIX}-{name}")

    def cut_off(self, name: str) -> None:
        docker("network", "disconnect", PREFIX, f"{PREFIX}-{name}")

    def takes_order(self, counter: str) -> bool:
        """Orders one coffee, and returns whether the counter confirmed the order."""
        order = coffee(str(uuid.uuid4()))
        try:
            with ask(f"{self._at(counter, 5002)}/orders", order, {"Order-Id": str(uuid.uuid4())}):
                return True
        except OperationError, subprocess.CalledProcessError:
            return False

    def waiting(self, broker: str) -> int:
        """The number of items that wait for a barista."""
        try:
            page = Shop(api="", broker=self._at(broker, 15672), login=f"coffee:{PASSWORD}")
            return page.depth().least
        except OperationError, subprocess.CalledProcessError:
            return 0

    def _at(self, name: str, port: int) -> str:
        # Each restart of a container gives its port a new number on this computer.
        return f"http://{docker('port', f'{PREFIX}-{name}', str(port))}"


@pytest.fixture
def shop() -> Iterator[Containers]:
    """A shop that has confirmed one order. Its counter and its broker are the old ones, because
    each test starts new ones."""
    made = Containers()
    docker("network", "create", PREFIX)
    try:
        made.run("postgres", "postgres", POSTGRES_PASSWORD=PASSWORD)
        made.run("product", "product")
        made.broker("old-broker")
        made.counter("old-counter", broker="old-broker")
        assert wait_for(lambda: made.takes_order("old-counter"), START_SECONDS)
        yield made
    finally:
        docker("rm", "--force", "--volumes", *made.started)
        docker("network", "rm", PREFIX)


def test_an_old_counter_and_its_broker_come_back_for_a_moment_and_take_no_item_along(
    shop: Containers,
) -> None:
    # Swarm starts both elsewhere, while the phone of the old ones is cut off.
    shop.broker("broker")
    shop.counter("counter", broker="broker")
    assert wait_for(lambda: shop.waiting("broker") == 1, START_SECONDS)
    assert shop.takes_order("old-counter")
    assert shop.takes_order("old-counter")
    shop.kill("old-counter")
    shop.kill("old-broker")
    assert wait_for(lambda: shop.waiting("broker") == 3, 60), shop.waiting("broker")


def test_a_counter_that_is_cut_off_while_it_sends_keeps_no_order_from_the_next_one(
    shop: Containers,
) -> None:
    assert wait_for(lambda: shop.waiting("old-broker") == 1, 60)
    shop.cut_off("old-broker")
    assert shop.takes_order("old-counter")
    shop.cut_off("old-counter")
    shop.broker("broker")
    shop.counter("counter", broker="broker")
    assert wait_for(lambda: shop.waiting("broker") == 2, START_SECONDS), shop.waiting("broker")
