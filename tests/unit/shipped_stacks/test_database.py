"""The replicas of the database find each other, and a blank phone never begins an empty one beside
them."""

from __future__ import annotations

import importlib.util
import itertools
import re
import shutil
import sys
from pathlib import Path
from typing import Any

import pytest

from components.compose import Build, load
from components.images.builds import build_context
from components.placement.constraints import Node
from components.placement.diagnostics import warnings
from components.placement.pipeline import Ingress

FOLDER = Path(__file__).parents[3] / "stacks" / "database"


def module(name: str) -> Any:
    """A program of the image, which is no package."""
    spec = importlib.util.spec_from_file_location(name, FOLDER / f"{name}.py")
    assert spec is not None
    assert spec.loader is not None
    made = importlib.util.module_from_spec(spec)
    sys.modules[name] = made
    spec.loader.exec_module(made)
    return made


cluster = module("cluster")
PHONES = ("phone-1", "phone-2", "phone-3")


def replica(name: str, state: str = "blank") -> Any:
    return cluster.Replica(name=name, address="10.0.0.1", state=state)


def test_of_three_blank_phones_just_one_begins_a_cluster() -> None:
    begun = [
        name
        for name in PHONES
        if isinstance(
            cluster.decide(name, blank=True, others=[replica(o) for o in PHONES if o != name]),
            cluster.Start,
        )
    ]
    assert begun == ["phone-1"]


def test_a_blank_phone_never_begins_one_where_another_has_data_or_too_few_answer() -> None:
    states = ("blank", "waiting", "member", "silent", None)
    for second, third in itertools.product(states, repeat=2):
        others = [
            replica(name, state)
            for name, state in (("phone-2", second), ("phone-3", third))
            if state is not None
        ]
        found = cluster.decide("phone-1", blank=True, others=others)
        assert isinstance(found, cluster.Start) == ((second, third) == ("blank", "blank"))
        if "member" in (second, third):
            assert found.state == "member", "it asks one of a cluster that works"


def test_a_phone_with_data_starts_whoever_is_there() -> None:
    found = cluster.decide("phone-2", blank=False, others=[])
    assert found == cluster.Start(state="existing", members="phone-2=http://phone-2:2380")


def test_two_phones_with_one_hostname_are_reported() -> None:
    others = [replica("phone-1"), replica("phone-2")]
    told = cluster.decide("phone-1", blank=True, others=others)
    assert told == "two phones have the hostname phone-1; give each phone its own"


@pytest.mark.parametrize(
    ("begun", "others", "may"),
    [
        pytest.param(False, (False, False), True, id="all three are empty"),
        pytest.param(False, (False, True), False, id="another has data, as after a restore"),
        pytest.param(False, (False,), False, id="one may have data and is not there yet"),
        pytest.param(True, (True,), True, id="there is a database to follow"),
    ],
)
def test_an_empty_database_begins_only_where_no_replica_has_data(
    begun: bool, others: tuple[bool, ...], may: bool
) -> None:
    replicas = [
        cluster.Replica(name=str(number), address="", state="member", database=database)
        for number, database in enumerate(others)
    ]
    assert cluster.may_begin(begun=begun, others=replicas) == may


class Etcd:
    """The members of a cluster, as etcd's own interface has them."""

    def __init__(self, *names: str) -> None:
        self.numbers = itertools.count(1)
        self.members: list[dict[str, Any]] = []
        for name in names:
            self.add(name)

    def add(self, name: str) -> None:
        number = str(next(self.numbers))
        self.members.append({"ID": number, "peerURLs": [f"http://{name}:2380"]})

    def ask(self, path: str, body: Any) -> Any:
        match path:
            case "cluster/member/remove":
                self.members = [each for each in self.members if each["ID"] != body["ID"]]
            case "cluster/member/add":
                assert body["isLearner"], "it would count before it has any data"
                self.add(body["peerURLs"][0].removeprefix("http://").removesuffix(":2380"))
        return {"members": self.members}


@pytest.mark.parametrize(
    ("members", "gone", "newcomer", "after"),
    [
        pytest.param(("a",), (), "b", "a b", id="the second joins the first"),
        pytest.param(("a", "b", "c"), (), "b", "a c b", id="a phone that was replaced"),
        pytest.param(("a", "b", "c"), ("b",), "d", "a c d", id="one instead of a lost phone"),
        pytest.param(("a", "b", "c"), (), "d", "a b c d", id="a fourth phone"),
    ],
)
def test_a_blank_phone_takes_its_place(
    monkeypatch: pytest.MonkeyPatch, members: Any, gone: Any, newcomer: str, after: str
) -> None:
    monkeypatch.setattr(cluster, "_etcd", Etcd(*members).ask)
    monkeypatch.setattr(cluster, "addresses", lambda name: [] if name in gone else ["10.0.0.1"])
    expected = ",".join(f"{name}=http://{name}:2380" for name in after.split())
    assert cluster.admit(newcomer) == expected


def test_a_preview_says_how_many_more_phones_need_the_label() -> None:
    spec = load(
        (FOLDER / "stack.yml").read_text("utf-8"),
        source="stack.yml",
        stack="shop",
        variables={"POSTGRES_PASSWORD": "x"},
        read=lambda name: (FOLDER / name).read_bytes(),
        builds=True,
    )

    def told(carriers: int) -> list[str]:
        labels = [{"database": "true"} if number < carriers else {} for number in range(4)]
        return warnings(
            spec,
            Ingress(),
            [Node(name=f"phone-{n}", role="manager", labels=each) for n, each in enumerate(labels)],
        )

    assert told(3) == []
    assert told(2) == [
        "stacks.shop: services.replicas: needs 3 phones with the label database=true, but the lab "
        'has 2 (phone-0, phone-1); write labels: {database: "true"} for 1 more phone'
    ]
    assert len(told(0)) == 1


def test_only_a_change_of_what_is_in_its_images_builds_them_again(tmp_path: Path) -> None:
    shutil.copytree(FOLDER, tmp_path / "database")

    def digest_after_a_change_of(name: str) -> str:
        with (tmp_path / "database" / name).open("a") as file:
            file.write("\n# changed")
        return build_context.find(Build(context="database"), tmp_path).digest

    before = build_context.find(Build(context="database"), tmp_path).digest
    assert digest_after_a_change_of("stack.yml") == before
    assert digest_after_a_change_of("cluster.pyc") == before
    copied = re.findall(r"^COPY (.+) \S+$", (FOLDER / "Dockerfile").read_text(), re.MULTILINE)
    files = [file.name for line in copied for word in line.split() for file in FOLDER.glob(word)]
    assert len(files) > 4
    digests = [digest_after_a_change_of(name) for name in [*files, "Dockerfile"]]
    assert len({before, *digests}) == len(files) + 2
