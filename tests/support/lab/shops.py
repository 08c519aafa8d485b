"""Both shops for tests: their images, their services as plain containers, and a customer."""

from __future__ import annotations

import json
import os
import subprocess
import uuid
from pathlib import Path

from cloudlet.operations.errors import OperationError
from components import compose
from load_test.accounting import MADE
from load_test.shop import ask
from tests.support.lab.harness import NAME, ROOT, coffee, wait_for

OURS = ROOT / "stacks" / "shop" / "stack.yml"
ORIGINAL = ROOT / "stacks" / "go_coffee.yml"
PROGRAMS = ("product", "barista", "kitchen", "counter", "proxy", "web")
# The name of go-coffee's images for this computer's processor, with {} in the place of the program.
ORIGINAL_IMAGES = os.environ.get("CLOUDLET_ORIGINAL_IMAGES", "")
START_SECONDS = 300
PREFIX = f"cloudlet-shops-{NAME}"


def docker(*arguments: str) -> str:
    done = subprocess.run(["docker", *arguments], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def original_images() -> dict[str, str]:
    """The images of the original programs, by service. Pulls those that this computer lacks."""
    assert "{}" in ORIGINAL_IMAGES, "CLOUDLET_ORIGINAL_IMAGES needs {} in the place of the program"
    images = {name: ORIGINAL_IMAGES.replace("{}", name) for name in PROGRAMS}
    for image in images.values():
        if not docker("images", "--quiet", image):
            docker("pull", "--quiet", image)
    return images


class Customer:
    """Orders at the shop whose API has this address."""

    def __init__(self, api: str) -> None:
        self.api = api

    def try_order(self, *, food: bool = False) -> str | None:
        """Orders one item. Returns the order's member, if the shop confirmed it."""
        member = str(uuid.uuid4())
        items = {"baristaItems": [], "kitchenItems": [{"itemType": 6}]} if food else {}
        try:
            with ask(f"{self.api}/v1/api/orders", coffee(member, **items), seconds=5):
                return member
        except OperationError:
            return None

    def order(self, *, food: bool = False) -> str:
        """Orders one item as soon as the shop is open."""
        member = None

        def confirmed() -> bool:
            nonlocal member
            member = self.try_order(food=food)
            return member is not None

        wait_for(confirmed, START_SECONDS)
        assert member, "the shop confirmed no order"
        return member

    def made(self) -> list[str]:
        """The members of the orders that list their one item as made."""
        with ask(f"{self.api}/v1/fulfillment-orders") as answer:
            orders = json.load(answer)["orders"]
        return [
            order["loyaltyMemberId"]
            for order in orders
            if [item.get("itemStatus") for item in order["lineItems"]] == [MADE]
        ]

    def gets(self, *members: str) -> bool:
        return wait_for(lambda: set(self.made()) >= set(members), 90)


class Containers:
    """Runs services of a stack file on this computer's Docker, with the file's settings."""

    def __init__(self) -> None:
        self.started: set[str] = set()
        docker("network", "create", PREFIX)

    def run(self, file: Path, name: str, image: str) -> None:
        """Starts a service, in the place of the one with this name."""
        variables = {"POSTGRES_PASSWORD": "x", "RABBITMQ_PASSWORD": "x", "ENTRY_ADDRESS": "x"}
        service = compose.load_files(
            [compose.ComposeFile(source=file.name, text=file.read_text())],
            stack="shop",
            variables=variables,
            read=lambda path: path,
            builds=True,
        ).services[name]
        self.remove(name)
        self.started.add(name)
        docker(
            *("run", "--detach", "--restart=always", f"--name={PREFIX}-{name}"),
            *(f"--network={PREFIX}", f"--network-alias={name}"),
            *(f"--env={key}={value}" for key, value in service.environment.items()),
            *(f"--sysctl={key}={value}" for key, value in service.sysctls.items()),
            *(f"--publish=127.0.0.1::{port.target}" for port in service.ports),
            *(image, *service.command),
        )

    def remove(self, *names: str) -> None:
        for name in self.started.intersection(names):
            docker("rm", "--force", "--volumes", f"{PREFIX}-{name}")
            self.started.remove(name)

    def close(self) -> None:
        self.remove(*self.started)
        docker("network", "rm", PREFIX)

    def succeeds(self, name: str, *command: str) -> bool:
        inside = ["docker", "exec", f"{PREFIX}-{name}", *command]
        return subprocess.run(inside, capture_output=True, check=False).returncode == 0

    def address(self, name: str, port: int) -> str:
        return f"http://{docker('port', f'{PREFIX}-{name}', str(port))}"

    def log(self, name: str) -> str:
        command = ["docker", "logs", f"{PREFIX}-{name}"]
        return subprocess.check_output(command, stderr=subprocess.STDOUT, text=True)
