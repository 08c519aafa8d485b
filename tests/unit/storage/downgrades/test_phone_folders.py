"""The rule for a service's data also holds for the folders of a phone, and for network shares."""

from unittest.mock import Mock

import pytest

from components.compose.identifiers import FOLDERS_LABEL
from components.compose.storage import folders_constraint
from components.remote.ssh import UnreachableError
from components.services.specs import disk_marks
from components.stacks import data_warnings
from tests.support.imitated_lab import Data
from tests.unit.storage.downgrades.test_data_paths import APP, NFS, Lab, bind, tmpfs

OLD, NEW = "/srv/notes", "/srv/other"
FILES = {"sub/rows", "photo"}
CIRCUMSTANCES = pytest.mark.parametrize(
    ("keys", "is_down"),
    [({}, False), ({"service": "app"}, False), ({"replicas": 2}, False), ({}, True)],
    ids=["alone", "renamed", "replicas", "after down"],
)


def on(phone):
    return {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}}


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


def fill(lab, folder, files, written=1, phone="a"):
    lab.machines[phone].folders[folder] = Data(rows={*files}, written=written)


def start(lab, *, is_down=False, **keys):
    fill(lab, OLD, FILES, written=5)
    assert lab.deploy(bind(OLD), **keys) == 0
    if is_down:
        lab.down()


@CIRCUMSTANCES
@pytest.mark.parametrize(
    ("files", "written"),
    [(None, 0), ((), 0), ({"wiki.db"}, 9), ({"photo"}, 9), ({"notes/photo"}, 9), (FILES, 4)],
    ids=["missing", "empty", "unrelated", "half a copy", "one level deeper", "outdated"],
)
def test_a_folder_without_the_data_is_held_back_until_it_is_reverted_or_accepted(
    lab, files, written, keys, is_down
):
    start(lab, is_down=is_down)
    if files is not None:
        fill(lab, NEW, files, written)
    sent = dict(lab.swarm)
    assert [lab.deploy(bind(NEW), **keys) for _ in range(2)] == [1, 1]
    assert (lab.swarm, "leaves its data in the bind mount at /data" in lab.text) == (sent, True)
    # A path may have a secret.
    assert "/srv" not in lab.text
    accepted = lab.accepting()
    assert lab.deploy(bind(OLD)) == 0
    assert lab.deploy(bind("/srv/third"), **keys, **accepted) == 1
    assert lab.deploy(bind(NEW), **keys, **accepted) == 0
    assert lab.deploy(bind(NEW), **keys) == 0


@CIRCUMSTANCES
@pytest.mark.parametrize("step", ["copied", "moved", "never written", "spelt differently"])
def test_a_folder_that_has_the_data_deploys(lab, step, keys, is_down):
    start(lab, is_down=is_down)
    fill(lab, NEW, () if step == "never written" else FILES, written=5)
    if step == "moved":
        del lab.machines["a"].folders[OLD]
    elif step == "never written":
        fill(lab, OLD, ())
    assert lab.deploy(bind("/srv//notes/" if step == "spelt differently" else NEW), **keys) == 0


def inner(source):
    return bind(source) | {"target": "/data/sub"}


@CIRCUMSTANCES
@pytest.mark.parametrize(
    ("old", "new", "is_held"),
    [
        ([bind(OLD)], [], True),
        ([bind(OLD)], [tmpfs("/data")], True),
        ([bind(OLD)], [bind("/tmp")], True),
        ([bind(OLD)], ["nfs:/data"], True),
        ([bind(OLD)], [bind(OLD) | {"target": "/date"}], True),
        ([bind(OLD)], [bind(f"{OLD}/sub")], True),
        ([bind(OLD)], [bind(NEW) | {"read_only": True}], True),
        ([bind(OLD)], [bind(OLD), inner(NEW)], True),
        ([bind(NEW), inner(f"{OLD}/sub")], [bind(NEW)], True),
        ([bind(OLD)], [bind(OLD), inner(f"{OLD}/sub")], False),
        ([bind(OLD), inner(f"{OLD}/sub")], [bind(OLD)], False),
        ([bind(OLD)], [bind(OLD) | {"read_only": True}], False),
        ([bind(OLD) | {"read_only": True}], [bind(NEW) | {"read_only": True}], False),
    ],
)
def test_other_edits_of_a_bind_mount_deploy_only_if_the_files_stay_in_their_place(
    lab, old, new, is_held, keys, is_down
):
    for folder, files in {OLD: FILES, f"{OLD}/sub": {"rows"}, NEW: ()}.items():
        fill(lab, folder, files)
    assert lab.deploy(*old) == 0
    if is_down:
        lab.down()
    assert lab.deploy(*new, **keys) == is_held


def test_a_new_tag_does_not_hide_a_different_folder(lab):
    start(lab, **on("a"))
    fill(lab, NEW, ())
    assert (lab.deploy(bind(NEW), release=1, **on("a")), "leaves its" in lab.text) == (1, True)


def test_a_folder_that_has_vanished_does_not_count_as_empty(lab):
    start(lab)
    del lab.machines["a"].folders[OLD]
    fill(lab, NEW, ())
    assert lab.deploy(bind(NEW)) == 1


@pytest.mark.parametrize("files", [(), FILES])
def test_a_phone_that_does_not_answer_may_have_the_newest_data(lab, files):
    start(lab, **on("b"))
    fill(lab, OLD, files)
    lab.machines["b"].do_listing = Mock(side_effect=UnreachableError("b does not answer"))
    assert lab.deploy(bind(OLD), **on("a")) == 1


@pytest.mark.parametrize(("files", "is_held"), [((), True), (FILES, False)])
def test_a_service_whose_phone_has_left_the_lab_starts_only_on_files(lab, files, is_held):
    start(lab, **on("b"))
    fill(lab, OLD, files)
    lab.off.add("b")
    assert lab.deploy(bind(OLD), **on("a")) == is_held


def test_two_folders_do_not_swap_their_paths(lab):
    fill(lab, NEW, {"cache"})
    start(lab)
    assert lab.deploy(bind(OLD), bind(NEW) | {"target": "/cache"}) == 0
    assert lab.deploy(bind(NEW), bind(OLD) | {"target": "/cache"}) == 1


def test_a_renamed_stack_keeps_its_folder_and_gets_no_other(lab):
    start(lab)
    fill(lab, NEW, ())
    assert [lab.deploy(bind(it), stack="y") for it in (NEW, OLD)] == [1, 0]


@pytest.mark.parametrize("is_down", [False, True])
@pytest.mark.parametrize("before", [{}, on("a")], ids=["by its folder", "by its file"])
def test_a_service_moves_to_another_phone_only_with_its_folder(lab, before, is_down):
    start(lab, is_down=is_down, **before)
    fill(lab, OLD, (), phone="b")
    assert lab.deploy(bind(OLD), **on("b")) == 1
    fill(lab, OLD, FILES, written=5, phone="b")
    assert lab.deploy(bind(OLD), **on("b")) == 0
    fill(lab, OLD, FILES, written=6, phone="b")
    assert lab.deploy(bind(OLD), **on("a")) == 1


@pytest.mark.parametrize(
    ("files", "written"), [({"photo"}, 9), (FILES, 4)], ids=["half a copy", "outdated"]
)
def test_a_first_constraint_moves_no_service_to_a_bad_copy(lab, files, written):
    start(lab)
    fill(lab, OLD, files, written, phone="b")
    assert lab.deploy(bind(OLD), **on("b")) == 1


def pin_by_folders(lab, phone="a"):
    """Labels the phone, as `up` does for a service whose file names none."""
    node, wanted = lab.machines["a"]._node, lab._wanted

    def labelled(name):
        found = node(name)
        if name == phone:
            found["Spec"]["Labels"][f"{FOLDERS_LABEL}x_web"] = "true"
        return found

    def constrained(spec, service):
        sent = wanted(spec, service)
        if service.pinned_folders:
            sent["TaskTemplate"]["Placement"] = {"Constraints": [folders_constraint("x_web")]}
        return sent

    lab.machines["a"]._node, lab._wanted = labelled, constrained


def test_a_first_constraint_moves_no_service_to_the_files_of_another_stack(lab):
    pin_by_folders(lab)
    start(lab)
    fill(lab, OLD, {"of another stack"}, written=9, phone="b")
    assert (lab.deploy(bind(OLD), **on("b")), lab.deploy(bind(OLD), **on("a"))) == (1, 0)


def test_only_the_phone_of_an_unconstrained_service_needs_the_copy(lab):
    pin_by_folders(lab)
    start(lab)
    fill(lab, OLD, {"of another stack"}, written=9, phone="b")
    fill(lab, NEW, FILES, written=5)
    assert lab.deploy(bind(NEW)) == 0


@pytest.mark.parametrize(("files", "is_held"), [(FILES, False), ({"unrelated"}, True)])
@pytest.mark.parametrize("is_by_id_now", [False, True])
def test_a_node_id_names_a_phone_as_its_label_does(lab, files, is_held, is_by_id_now):
    by_id = {"placement": {"constraints": ["node.id == id-a"]}}
    start(lab, **by_id)
    fill(lab, NEW, files, written=9)
    assert lab.deploy(bind(NEW), **(by_id if is_by_id_now else on("a"))) == is_held


def test_a_constraint_for_the_folders_own_phone_may_come_and_go(lab):
    fill(lab, OLD, {"of another stack"}, written=9, phone="b")
    start(lab)
    assert (lab.deploy(bind(OLD), **on("a")), lab.deploy(bind(OLD))) == (0, 0)


@pytest.mark.parametrize(
    ("inner", "is_held"),
    [(tmpfs("/data/sub"), True), ("other:/data/sub", True), (tmpfs("/data/tmp"), False)],
)
def test_a_further_mount_may_hide_no_files_of_a_folder(lab, inner, is_held):
    start(lab)
    assert lab.deploy(bind(OLD), inner) == is_held


def test_a_volume_gives_way_to_a_folder_once_that_has_its_files(lab):
    assert lab.deploy("data:/data") == 0
    lab.create("/data/photo")
    fill(lab, NEW, (), phone="b")
    assert lab.deploy(bind(NEW)) == 1
    fill(lab, NEW, FILES, phone="b")
    assert lab.deploy(bind(NEW)) == 0


def device(path):
    return {"driver_opts": {"type": "none", "o": "bind", "device": path}}


def share(**options):
    return {"driver_opts": NFS["driver_opts"] | options}


@pytest.mark.parametrize(
    ("old", "new", "is_held"),
    [
        (device(OLD), device(NEW), True),
        (device(OLD), device(OLD), False),
        (NFS, share(device=":/other"), True),
        (NFS, share(o="addr=127.0.0.2"), False),
        (share(type="cifs", device="//nas/a"), share(type="cifs", device="//nas/b"), True),
        (share(type="cifs", device="//nas/a"), share(type="cifs", device="//nas.lan/a"), False),
        ({"name": "a-{{.Task.Slot}}"}, {"name": "b-{{.Task.Slot}}"}, True),
    ],
)
def test_a_renamed_volume_must_stand_for_the_same_files(lab, old, new, is_held):
    def deploy(name, definition):
        web = {"image": f"{APP}:1.0.0", "volumes": [f"{name}:/data"]}
        lab.stacks = {"x": {"services": {"web": web}, "volumes": {name: definition}}}
        return lab.up()

    fill(lab, OLD, FILES)
    fill(lab, NEW, ())
    assert (deploy("one", old), deploy("two", new)) == (0, is_held)


def test_the_marker_of_a_disk_is_no_data_of_the_service(lab):
    fill(lab, "/mnt/usb", FILES)
    assert lab.deploy(bind("/mnt/usb")) == 0
    lab.swarm["x_web"] = disk_marks.with_marks(lab.swarm["x_web"], ["/mnt/usb"])
    assert lab.deploy(bind("/mnt/usb")) == 0


@pytest.mark.parametrize(
    ("source", "is_data"),
    [
        *((it, True) for it in ("/mnt", "/media/", "/home", "/run/media/ada/usb")),
        *((it, False) for it in ("/etc", "/tmp", "/var/log", "/run/docker.sock")),
    ],
)
def test_only_a_folder_of_the_system_may_be_taken_away_unasked(lab, source, is_data):
    fill(lab, source, FILES)
    assert (lab.deploy(bind(source)), lab.deploy()) == (0, is_data)


@pytest.mark.parametrize(("new", "keys", "warns"), [(NEW, {}, True), (OLD, on("a"), False)])
def test_a_preview_warns_of_a_different_folder(lab, new, keys, warns):
    start(lab)
    fill(lab, NEW, FILES, written=5)
    old = lab.swarm["x_web"]
    assert lab.deploy(bind(new), **keys) == 0
    said = "\n".join(data_warnings.for_change(old, lab.swarm["x_web"], ""))
    assert ("unless you have copied" in said, bool(said), "/srv" in said) == (warns, warns, False)
