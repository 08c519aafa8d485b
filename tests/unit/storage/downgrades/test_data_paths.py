"""No edit lets `up` succeed while a service misses its data, and harmless edits just deploy."""

from contextlib import suppress
from pathlib import Path, PurePosixPath

import pytest
import yaml

from cloudlet.operations.updates import undo
from components.storage.downgrades import image_records
from components.storage.folders.image_mounts import ImageMounts
from tests.support import imitated_lab
from tests.support.advised import advised
from tests.support.imitated_lab import ImitatedLab

APP = "acme/app"
NFS = {"driver_opts": {"type": "nfs", "o": "addr=127.0.0.1", "device": ":/files"}}


def subpath(folder, target="/data"):
    return {"type": "volume", "source": "data", "target": target, "volume": {"subpath": folder}}


def bind(source):
    return {
        "type": "bind",
        "source": source,
        "target": "/data",
        "bind": {"create_host_path": False},
    }


def tmpfs(target):
    return {"type": "tmpfs", "target": target}


class Lab(ImitatedLab):
    """Each release of the image declares the ``VOLUME`` paths in ``declared``."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        self.declared = {0: [], 1: []}
        for _ in self.declared:
            self.releases.publish(APP)
        told, place = self.releases.told, imitated_lab.place
        mounts = ImageMounts(query=lambda image: self.declared[int(image.split(".")[1])])

        def with_volumes(specs, ingress):
            return place({key: mounts.add(it, {}, Path()) for key, it in specs.items()}, ingress)

        self.releases.told = lambda it: told(it) | {"config": {"Volumes": self.declared[it]}}
        monkeypatch.setattr(imitated_lab, "place", with_volumes)
        # Only the records on the managers' disks have no volume.
        write = imitated_lab.Machine.do_write

        def with_stacks(machine, records):
            for name in (line.split()[0] for line in records.splitlines() if line[0] == "@"):
                machine.volumes.setdefault(name, imitated_lab.Data(rows={"record"}))
            write(machine, records)

        monkeypatch.setattr(imitated_lab.Machine, "do_write", with_stacks)

    def deploy(self, *mounts, release=0, service="web", stack="x", others=None, **deploy):
        web = {"image": f"{APP}:1.{release}.0", "volumes": [*mounts], "deploy": deploy}
        volumes = {"data": {}, "other": {}, "nfs": NFS}
        self.stacks = {stack: {"services": {service: web, **(others or {})}, "volumes": volumes}}
        self.said.clear()
        return self.up()

    def down(self):
        image_records.record_deployed(self.machines["a"], self.hosts)
        self.end_swarm()
        self.lose_state()

    def _wanted(self, spec, service):
        wanted = super()._wanted(spec, service)
        mounts = wanted["TaskTemplate"]["ContainerSpec"]["Mounts"]
        for sent, mount in zip(mounts, service.mounts, strict=True):
            driver = {"Options": mount.volume_driver_options}
            sent["VolumeOptions"] = {"Subpath": mount.volume_subpath, "DriverConfig": driver}
            sent["Type"] = mount.type
        return wanted

    def _mounts(self, service):
        return self.swarm[service]["TaskTemplate"]["ContainerSpec"]["Mounts"]

    def schedule(self):
        self.tasks = {}
        for name, spec in self.swarm.items():
            image = spec["TaskTemplate"]["ContainerSpec"]["Image"]
            volumes = (it["Source"] for it in self._mounts(name) if it["Source"] in self.labels)
            if spec["Mode"]["Replicated"]["Replicas"]:
                self.tasks[name] = image, next(volumes, "")
                self.machines["b"].images.add(image)

    def _place(self, path, service):
        """Returns the files of the volume that has this file, and the file's name among them."""
        above = (it for it in self._mounts(service) if Path(path).is_relative_to(it["Target"]))
        mount = max(above, key=lambda it: len(it["Target"]))
        inner = PurePosixPath(
            mount["VolumeOptions"]["Subpath"], Path(path).relative_to(mount["Target"])
        )
        return self.data(mount["Source"]).rows, str(inner)

    def create(self, path, service="x_web"):
        files, name = self._place(path, service)
        files.add(name)

    def finds(self, path, service="x_web"):
        with suppress(KeyError, ValueError):
            files, name = self._place(path, service)
            return name in files and service in self.tasks
        return False

    @property
    def text(self):
        return "\n".join(filter(None, self.said))

    def accepting(self):
        (label,) = advised(self.text, "write `` under `deploy.labels`")
        return {"labels": yaml.safe_load(label)}


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


ROWS = "/data/db/rows"
# The mounts before and after an edit that takes ROWS from the service.
HARMFUL = {
    "removed": (["data:/data"], []),
    "one of two removed": (["data:/data", "other:/cache"], ["other:/cache"]),
    "inner one removed": (["other:/data", "data:/data/db"], ["other:/data"]),
    "tmpfs": (["data:/data"], [tmpfs("/data")]),
    "tmpfs inside": (["data:/data"], ["data:/data", tmpfs("/data/db")]),
    "volume inside": (["data:/data"], ["data:/data", "other:/data/db"]),
    "new subpath": (["data:/data"], [subpath("db")]),
    "other subpath": ([subpath("one")], [subpath("two")]),
    "no subpath": ([subpath("one")], ["data:/data"]),
    "mistyped path": (["data:/data"], ["data:/date"]),
    "deeper path": (["data:/data"], ["data:/data/db"]),
    "mistyped volume": (["data:/data"], ["other:/data"]),
    "both mistyped": (["data:/data"], ["other:/date"]),
    "swapped": (["data:/data", "other:/cache"], ["data:/cache", "other:/data"]),
    "one of two paths": (["data:/data", "data:/copy"], ["data:/date", "data:/copy"]),
    "bare path": (["data:/data"], ["/data"]),
    "network share": (["data:/data"], ["nfs:/data"]),
}
HARMLESS = {
    "unchanged": (["data:/data"], ["data:/data"]),
    "other spelling": (["data:/data"], ["data:/data/"]),
    "read-only now": (["data:/data"], ["data:/data:ro"]),
    "added volume": (["data:/data"], ["data:/data", "other:/cache"]),
    "empty one removed": (["data:/data", "other:/cache"], ["data:/data"]),
    "empty one moved": (["data:/data", "other:/cache"], ["data:/data", "other:/tmp"]),
    "reader's mount removed": (["data:/data", "data:/copy:ro"], ["data:/data"]),
    "tmpfs on no files": (["data:/data"], ["data:/data", tmpfs("/data/tmp")]),
    "tmpfs removed": (["data:/data", tmpfs("/data/tmp")], ["data:/data"]),
    "same files again": (["data:/data"], ["data:/data", subpath("db", "/data/db")]),
}
CIRCUMSTANCES = pytest.mark.parametrize(
    ("keys", "is_down"),
    [
        ({}, False),
        ({"release": 1}, False),
        ({"service": "app"}, False),
        ({}, True),
        ({"service": "app", "release": 1}, True),
    ],
    ids=["alone", "new tag", "renamed", "after down", "all at once"],
)


def start(lab, mounts, *, is_down=False, rows=ROWS):
    assert lab.deploy(*mounts) == 0
    lab.create(rows)
    if is_down:
        lab.down()


@CIRCUMSTANCES
@pytest.mark.parametrize(("old", "new"), HARMFUL.values(), ids=HARMFUL)
def test_an_edit_that_takes_data_away_is_held_back_until_it_is_reverted_or_accepted(
    lab, old, new, keys, is_down
):
    start(lab, old, is_down=is_down)
    tasks = dict(lab.tasks)
    assert (lab.deploy(*new, **keys), lab.deploy(*new, **keys), lab.tasks) == (1, 1, tasks)
    assert "x_data" in lab.text
    accepted = lab.accepting()
    assert (lab.deploy(*old), lab.finds(ROWS)) == (0, True)

    if new == ["nfs:/data"]:
        # A new tag also needs that.
        accepted["labels"]["cloudlet.accept"] += ", nfs without backup"
    assert lab.deploy(*new, **keys, **accepted) == 0, lab.text
    assert not lab.finds(ROWS, f"x_{keys.get('service', 'web')}")
    assert lab.data("x_data").rows


@CIRCUMSTANCES
@pytest.mark.parametrize(("old", "new"), HARMLESS.values(), ids=HARMLESS)
def test_an_edit_that_leaves_the_data_in_its_place_deploys(lab, old, new, keys, is_down):
    start(lab, old, is_down=is_down)
    assert lab.deploy(*new, **keys) == 0
    assert lab.finds(ROWS, f"x_{keys.get('service', 'web')}")


def test_one_held_edit_after_down_does_not_let_the_next_one_through(lab):
    start(lab, ["data:/data"], is_down=True)
    edits = [new for old, new in HARMFUL.values() if old == ["data:/data"]]
    assert {lab.deploy(*new) for new in (*edits, *edits)} == {1}


@pytest.mark.parametrize("new", [[], ["data:/date"], ["other:/data"], [subpath("db")]])
def test_an_accepted_edit_needs_its_label_only_once(lab, new):
    start(lab, ["data:/data"])
    lab.deploy(*new)
    assert lab.deploy(*new, **lab.accepting()) == 0
    if "x_other" in lab.labels:
        lab.create(ROWS)
    assert lab.deploy(*new) == 0
    lab.down()
    assert lab.deploy(*new) == 0


def test_an_accepted_removal_is_remembered_without_a_down(lab):
    start(lab, ["data:/data"], is_down=True)
    lab.deploy()
    assert lab.deploy(**lab.accepting()) == 0
    lab.end_swarm()
    assert lab.deploy() == 0


def test_a_return_to_an_earlier_volume_is_held_back_also_after_down(lab):
    start(lab, ["data:/data"])
    lab.deploy("other:/data")
    lab.deploy("other:/data", **lab.accepting())
    lab.create(ROWS)
    lab.down()
    assert (lab.deploy("data:/data"), "its earlier data in x_data" in lab.text) == (1, True)


def test_a_renamed_stack_with_a_new_path_is_held_back(lab):
    start(lab, ["data:/data"])
    assert (lab.deploy("data:/date", stack="y"), "x_data" in lab.text) == (1, True)


def test_one_of_two_similar_stacks_may_be_removed_after_down(lab):
    lab.deploy("data:/data", "other:/more", stack="y")
    second = lab.stacks
    lab.deploy("data:/data")
    lab.stacks |= second
    assert lab.up() == 0
    lab.create("/more/rows", "y_web")
    lab.down()
    assert lab.deploy("data:/data") == 0


@pytest.mark.parametrize("is_down", [False, True])
def test_a_network_share_counts_as_data(lab, is_down):
    assert lab.deploy("nfs:/data") == 0
    if is_down:
        lab.down()
    assert [lab.deploy(*new) for new in ([], ["nfs:/date"], ["nfs:/data"])] == [1, 1, 0]


@pytest.mark.parametrize("is_down", [False, True])
@pytest.mark.parametrize("replicas", [1, 2])
def test_an_unset_variable_does_not_turn_a_bind_mount_into_an_empty_volume(lab, replicas, is_down):
    """Both mounts have the source `${VOLUME_PATH}data`."""
    assert lab.deploy(bind("/mnt/data"), replicas=replicas) == 0
    if is_down:
        lab.down()
    assert [lab.deploy("data:/data", replicas=replicas) for _ in range(2)] == [1, 1]
    assert "leaves its data in the bind mount" in lab.text
    assert lab.deploy(bind("/mnt/data"), replicas=replicas) == 0


@pytest.mark.parametrize("old", [bind("/mnt/data"), "nfs:/data"], ids=["bind", "nfs"])
@pytest.mark.parametrize("new", ["data:/data", "data:/cache"])
def test_the_unpinned_data_of_a_removed_stack_holds_no_later_stack_back(lab, old, new):
    assert lab.deploy(old) == 0
    lab.stacks = {}
    assert lab.up() == 0
    assert lab.deploy(new, stack="y") == 0


@pytest.mark.parametrize("is_down", [False, True])
def test_a_service_with_data_may_be_removed_and_a_similar_one_added_later(lab, is_down):
    tool = {"image": f"{APP}:1.0.0", "volumes": ["data:/in", "other:/out"]}
    assert lab.deploy("data:/data", others={"tool": tool}) == 0
    lab.create(ROWS)
    lab.create("/out/dump", "x_tool")
    if is_down:
        lab.down()
    assert lab.deploy("data:/data") == 0
    assert lab.deploy("data:/data", others={"cron": tool | {"volumes": []}}) == 0


PARENT, OLD_FOLDER = "/var/lib/postgresql", "/var/lib/postgresql/data"


@pytest.mark.parametrize("is_down", [False, True])
@pytest.mark.parametrize("is_pruned", [False, True])
@pytest.mark.parametrize(
    ("mounts", "declared"),
    [
        ([], []),
        ([], [PARENT]),
        ([f"data:{PARENT}"], [PARENT]),
        ([f"data:{OLD_FOLDER}"], [PARENT]),
        ([f"data:{OLD_FOLDER}"], ["/store"]),
    ],
    ids=["dropped", "moved", "under a mount", "above a mount", "beside a mount"],
)
def test_an_image_that_drops_or_moves_its_volume_is_held_back(
    lab, mounts, declared, is_pruned, is_down
):
    lab.declared = {0: [OLD_FOLDER], 1: declared}
    start(lab, mounts, is_down=is_down, rows=f"{OLD_FOLDER}/rows")
    if is_pruned:
        lab.machines["b"].images.clear()
    assert (lab.deploy(*mounts, release=1), lab.deploy(*mounts, release=1)) == (1, 1)
    assert OLD_FOLDER in lab.text
    accepted = lab.accepting()
    assert (lab.deploy(*mounts), lab.finds(f"{OLD_FOLDER}/rows")) == (0, True)
    assert lab.deploy(*mounts, release=1, **accepted) == 0


@pytest.mark.parametrize(
    ("old", "new"),
    [(["/data"], []), (["/data"], ["/data", "/cache"]), ([], ["/cache"]), (["/tmp"], ["/cache"])],
)
def test_an_image_may_change_the_volumes_that_do_not_concern_the_data(lab, old, new):
    lab.declared = {0: old, 1: new}
    start(lab, ["data:/data"])
    assert (lab.deploy("data:/data", release=1), lab.finds(ROWS)) == (0, True)


@pytest.mark.parametrize("is_down", [False, True])
def test_replicas_come_and_go_without_taking_the_volume_of_an_image_away(lab, is_down):
    lab.declared = {0: ["/data"], 1: ["/data"]}
    start(lab, [])
    for keys in ({"replicas": 3}, {"replicas": 3, "release": 1}, {"replicas": 2, "release": 1}):
        assert (lab.deploy(**keys), lab.finds(ROWS)) == (0, True)
        for slot in (2, 3):
            lab.machines["b"].volumes[f"x_of-web-data.slot-{slot}"].rows.add("upload")
        if is_down:
            lab.down()
    assert (lab.deploy(release=1), lab.finds(ROWS)) == (0, True)


def test_a_tmpfs_hides_no_files_that_only_the_second_replica_has(lab):
    lab.declared[0] = ["/data"]
    assert lab.deploy(replicas=2) == 0
    lab.data("x_of-web-data.slot-2").rows.add("upload")
    assert lab.deploy(tmpfs("/data"), replicas=2) == 1


def test_an_update_whose_image_has_added_a_volume_can_be_undone(lab):
    lab.declared[1] = ["/cache"]
    start(lab, ["data:/data"])
    assert lab.deploy("data:/data", release=1) == 0
    lab.create("/cache/page")
    assert lab.deploy("data:/data") == 1
    undo.undo(lab.application("x"), yes=True)
    assert (lab.releases.number(lab.tasks["x_web"][0]), lab.finds(ROWS)) == (0, True)


@pytest.mark.parametrize(
    ("file", "is_held"),
    [
        ("pg/PG_VERSION", True),
        ("dump.rdb", True),
        ("db.sqlite3", True),
        ("uploads/photo.jpg", False),
        ("static/site.css", False),
    ],
)
def test_replicas_share_a_volume_unless_it_has_a_database(lab, file, is_held):
    start(lab, ["data:/data"], rows=f"/data/{file}")
    assert lab.deploy("data:/data", replicas=2) == is_held
    assert (Path(file).name in lab.text) == is_held
    assert lab.deploy("data:/data", replicas=2, labels={"cloudlet.one-writer": "false"}) == 0


@pytest.mark.parametrize(
    ("file", "keys", "is_held"),
    [
        ("PG_VERSION", {}, True),
        ("PG_VERSION", {"command": "backup"}, False),
        ("app.db", {}, False),
        ("photo.jpg", {}, False),
    ],
)
def test_two_services_never_run_one_program_on_the_files_of_a_server(lab, file, keys, is_held):
    start(lab, ["data:/data"], rows=f"/data/{file}")
    second = {"image": f"{APP}:1.0.0", "volumes": ["data:/data"], **keys}
    assert lab.deploy("data:/data", others={"second": second}) == is_held
