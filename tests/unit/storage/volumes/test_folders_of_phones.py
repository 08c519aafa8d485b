"""A service that writes to a bind mount runs on the phone that has those files."""

from collections import Counter
from contextlib import nullcontext
from dataclasses import asdict, replace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import move
from components.placement.groups import VolumeGroup
from components.storage.volumes import choosing, folder_labels, in_swarm, inventory
from components.storage.volumes.folder_labels import FolderLabelsProvider
from components.storage.volumes.scan_model import HomeError, Inventory, VolumeScan

PATH = "/srv/plum-jam"
GROUP = VolumeGroup(stack="s", volumes={}, services={"s_db": []}, folders={PATH: True})
MISSING, EMPTY, FILLED = {}, {PATH: False}, {PATH: True}


def phone(name):
    settings = {"role": "worker", "labels": {"shelf": name}, "availability": "active"}
    return {"name": name, "host": {"host_key": f"key of {name}"}, **settings}


def scan(running="", **folders):
    """The phones a and b. One without ``folders`` does not answer."""
    return VolumeScan(
        nodes={name: inventory.node_of(phone(name)) for name in "ab"},
        inventories={
            name: Inventory(services=frozenset(["s_db"] if name == running else []))
            for name in folders
        },
        folders=folders,
    )


def props(group=GROUP, names="ab", secrets=()):
    return {"phones": [*map(phone, names)], "groups": [asdict(group)], "secrets": [*secrets]}


@pytest.fixture
def up(monkeypatch):
    """Returns a function that runs the provider on a scan; it returns the labelled phones."""
    labels, state = {}, {}
    monkeypatch.setattr(folder_labels, "manager_of", lambda _: nullcontext())
    monkeypatch.setattr(in_swarm, "label", lambda _, wanted, _prefix: labels.update(wanted))
    monkeypatch.setattr(inventory, "with_folders", lambda found, *_: found)

    def run(found, news=None):
        monkeypatch.setattr(inventory, "scan_lab", lambda *_: (found, {}))
        provider, news = FolderLabelsProvider(), news or props()
        state.update((provider.update("id", state, news) if state else provider.create(news)).outs)
        return labels["s_db"]

    return run


@pytest.mark.parametrize(
    "found",
    [
        scan(a=MISSING, b=EMPTY),
        scan(a=EMPTY, b=FILLED),
        scan(b=FILLED),
        scan("b", a=FILLED, b=FILLED),
        scan("b", b=EMPTY),
    ],
)
def test_it_stays_where_it_runs_or_else_goes_to_its_files(up, found):
    assert up(found) == ["b"]
    with_volume = replace(GROUP, volumes={"s_one": {}})
    assert choosing.best_phone(with_volume, {}, found, Counter()) == ["b"]


@pytest.mark.parametrize(
    ("found", "error"),
    [
        (scan(a=FILLED, b=FILLED), "a, b each have files in"),
        (scan(a=EMPTY), "b cannot be asked"),
        (scan(a=MISSING, b=MISSING), "Create it on one phone"),
    ],
)
def test_up_does_not_guess_the_phone_and_prints_no_secret(up, found, error):
    with pytest.raises(HomeError, match=error) as caught:
        up(found, props(secrets=["plum-jam"]))
    assert "plum-jam" not in str(caught.value)


def test_its_phone_stays_while_that_is_off(up):
    up(scan(a=EMPTY, b=FILLED))
    assert up(scan(a=FILLED)) == ["b"]


@pytest.mark.parametrize(
    ("former", "home"),
    [({"b": FILLED}, "b"), ({}, "b"), ({"b": EMPTY}, "a"), ({"b": MISSING}, "a")],
    ids=["has files", "does not answer", "is empty", "is gone"],
)
def test_a_new_folder_gets_a_new_phone_unless_the_service_would_leave_files(up, former, home):
    up(scan(a=EMPTY, b=FILLED))
    edited = props(replace(GROUP, folders={"/new": True}))
    assert up(scan("b", a={"/new": True}, **former), edited) == [home]


@pytest.mark.parametrize(
    "edited",
    [props(names="a"), props(replace(GROUP, services={"s_db": ["node.labels.shelf == a"]}))],
)
def test_no_edit_separates_it_from_its_files(up, edited):
    up(scan(a=EMPTY, b=FILLED))
    with pytest.raises(HomeError, match=f"b has the data of s_db in {PATH}"):
        up(scan("b", a=EMPTY, b=FILLED), edited)


def test_a_move_of_its_volume_waits_for_a_copy_of_the_folder():
    with pytest.raises(OperationError, match=f"Copy them to {PATH} on a"):
        move.check_folders(GROUP, "a", scan(a=EMPTY, b=FILLED))
    move.check_folders(GROUP, "a", scan(a=FILLED, b=FILLED))
