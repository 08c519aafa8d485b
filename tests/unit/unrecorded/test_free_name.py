"""An object that has the name of a new one: deleted if it is cloudlet's and unused, or refused."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from components.compose.identifiers import EARLY_LABEL, MARK_LABEL, NAMESPACE_LABEL
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services import leftovers
from components.unrecorded import free_name
from tests.support.fake_manager import ACCESS


class Manager:
    """Has one object called ``shop_x`` of the stack ``shop``, and services on the network n1."""

    phone = "phone-1"

    def __init__(self, *, mark: str = "shop_x network", users: tuple[str, ...] = ()) -> None:
        self.there: dict[str, Any] = {
            "Id": "n1",
            "Name": "shop_x",
            "Labels": {NAMESPACE_LABEL: "shop", MARK_LABEL: mark},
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
    def run(manager: Manager, kind: str = "networks", *, is_recorded: bool = False) -> Manager:
        @contextmanager
        def manager_of(_access: Any) -> Iterator[Manager]:
            yield manager

        monkeypatch.setattr(free_name, "manager_of", manager_of)
        free_name._free(kind, "shop_x", "shop", ACCESS, is_recorded=is_recorded)
        return manager

    return run


def test_what_a_killed_up_left_goes_and_nobody_elses(remove: Any) -> None:
    assert remove(Manager()).deleted == ["/networks/n1"]
    theirs = Manager(mark="")
    with pytest.raises(PhoneError, match="a network shop_x that this stack did not make"):
        remove(theirs)
    assert theirs.deleted == []


def test_an_older_releases_object_that_the_state_has_needs_no_mark(remove: Any) -> None:
    assert remove(Manager(mark=""), is_recorded=True).deleted == ["/networks/n1"]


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


def test_services_that_were_started_early_stop_if_that_frees_the_network(
    remove: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def drain(manager: Manager, service: str) -> None:
        manager.users = tuple(name for name in manager.users if name != service)

    monkeypatch.setattr(leftovers.stopping, "drain", drain)
    assert remove(Manager(users=("early",))).deleted == ["/networks/n1"]
    with pytest.raises(PhoneError, match="early, web use it"):
        remove(Manager(users=("early", "web")))


def test_the_object_of_a_different_stack_stays(remove: Any) -> None:
    theirs = Manager()
    theirs.there["Labels"][NAMESPACE_LABEL] = "blog"
    with pytest.raises(PhoneError, match="leaves it alone"):
        remove(theirs)
    assert theirs.deleted == []


def test_a_network_is_made_again_only_when_the_phone_has_let_the_old_one_go(remove: Any) -> None:
    manager = Manager()
    manager.stopping = 1
    assert remove(manager).get("/networks") == []
