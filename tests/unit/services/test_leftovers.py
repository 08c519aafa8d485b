"""What an `up` that was killed left in the swarm: taken away, or named with what uses it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from fake_manager import ACCESS

from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services import leftovers
from components.services.early_start import EARLY_LABEL
from components.services.leftovers import _remove


class Manager:
    """Has one object called ``shop_x`` of the stack ``shop``, and services on the network n1."""

    phone = "phone-1"

    def __init__(self, *, stack: str = "shop", users: tuple[str, ...] = ()) -> None:
        self.there: dict[str, Any] = {
            "Id": "n1",
            "Name": "shop_x",
            "Labels": {NAMESPACE_LABEL: stack},
        }
        self.users = users
        self.stopping = 0
        self.deleted: list[str] = []

    def get(self, path: str, **_query: Any) -> Any:
        if path != "/services":
            return [self.there] if not self.deleted or self.stopping else []
        networks = [{"Target": "n1"}]
        return [
            {
                "ID": name,
                "Spec": {
                    "Name": name,
                    "Labels": {EARLY_LABEL: "yes"} if name == "early" else {},
                    "TaskTemplate": {"Networks": networks},
                },
            }
            for name in self.users
        ] + [{"Spec": {"Name": "other", "TaskTemplate": {}}}]

    def delete(self, path: str) -> None:
        if self.users:
            raise EngineError("phone-1", 400, "it is in use")
        if self.deleted and self.stopping:
            self.stopping -= 1
            raise EngineError("phone-1", 500, "network n1 not found")
        self.deleted.append(path)


@pytest.fixture
def remove(monkeypatch: pytest.MonkeyPatch) -> Any:
    def run(manager: Manager, kind: str = "networks") -> Manager:
        @contextmanager
        def manager_of(_access: Any) -> Iterator[Manager]:
            yield manager

        monkeypatch.setattr(leftovers, "manager_of", manager_of)
        _remove(kind, "shop_x", "shop", ACCESS)
        return manager

    return run


def test_what_a_killed_up_left_goes_and_nobody_elses(remove: Any) -> None:
    assert remove(Manager()).deleted == ["/networks/n1"]
    assert remove(Manager(stack="theirs")).deleted == []


@pytest.mark.parametrize(
    ("users", "words"),
    [(("blog_web", "shop_web"), "blog_web, shop_web use"), (("web",), "web uses")],
)
def test_a_network_in_use_is_reported_with_the_services_that_use_it(
    remove: Any, users: tuple[str, ...], words: str
) -> None:
    with pytest.raises(PhoneError) as caught:
        remove(Manager(users=users))
    assert str(caught.value) == (
        f"the network shop_x exists already, and {words} it. Swarm cannot change a network. To "
        "change it, remove the stacks that use the network from cloudlet:stacks, run `make up`, "
        "and add these stacks again. To use the network without changes, write `external: true` "
        "for it "
        "in the stack shop. If somebody deployed this stack by hand, run `make take-over`"
    )


def test_a_secret_in_use_needs_another_name(remove: Any) -> None:
    with pytest.raises(
        PhoneError, match="Swarm cannot change a secret; write a different `name:` in"
    ):
        remove(Manager(users=("web",)), "secrets")


def test_services_that_a_killed_up_started_early_stop_if_that_frees_the_network(
    remove: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def drain(manager: Manager, service: str) -> None:
        manager.users = tuple(name for name in manager.users if name != service)

    monkeypatch.setattr(leftovers.stopping, "drain", drain)
    assert remove(Manager(users=("early",))).deleted == ["/networks/n1"]
    with pytest.raises(PhoneError, match="early, web use it"):
        remove(Manager(users=("early", "web")))


def test_a_network_is_made_again_only_when_the_phone_has_let_the_old_one_go(remove: Any) -> None:
    manager = Manager()
    manager.stopping = 1
    assert remove(manager).get("/networks") == []
