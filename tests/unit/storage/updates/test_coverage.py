"""Which data gets a backup before a new image, and which edits need none, in an imitated lab."""

from dataclasses import replace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import rollback, undo, update
from components.storage.updates.coverage import Coverage
from components.storage.updates.steps import UpdateError
from tests.unit.storage.updates.test_plain_up import APP, NEW, OLD, OTHER, Lab

ON_A = {"placement": {"constraints": ["node.labels.cloudlet.phone == a"]}}
NFS = {"driver_opts": {"type": "nfs", "o": "addr=192.0.2.1", "device": ":/files"}}


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


def bind(lab, release, stack="y", path="/srv/data", **deploy):
    mount = {"type": "bind", "source": path, "target": "/data", "bind": {"create_host_path": False}}
    web = {"image": f"{APP}:1.{release}.0", "volumes": [mount], "deploy": ON_A | deploy}
    lab.stacks[stack] = {"services": {"web": web}}
    lab.said.clear()
    return lab.up()


@pytest.mark.parametrize("path", ["/srv/data", "/mnt", "/media", "/run/media/usb"])
def test_a_bind_mount_returns_after_a_crash_and_after_an_undo(lab, path):
    bind(lab, 0, path=path)
    folder = lab.data(path)
    folder.rows.add("old")
    lab.breaks(1)
    assert (bind(lab, 1, path=path), folder.schema, folder.rows) == (1, 0, {"old"})
    assert (bind(lab, 2, path=path), folder.schema) == (0, 2)
    folder.rows.add("new")
    undo.undo(lab.application("y"), yes=True)
    assert (lab.up(), folder.schema, folder.rows) == (0, 0, {"old"})
    kept = [it.rows for it in lab.machines["a"].volumes.values() if "undone" in it.purpose]
    assert kept == [{"old", "new"}]


def test_an_undo_stops_nothing_if_the_newer_files_of_a_bind_mount_would_not_fit(lab):
    assert (bind(lab, 0), bind(lab, 1)) == (0, 0)
    lab.machines["a"].free = 1
    with pytest.raises(UpdateError, match="a has only"):
        undo.undo(lab.application("y"), yes=True)
    assert (lab.stage("y"), lab.data("/srv/data").schema) == (None, 1)


def test_a_rollback_names_no_copy_for_which_the_phone_had_no_room(lab, monkeypatch):
    def keep(volume, name, stack, purpose):
        if purpose != "failed-update":
            keep_any(volume, name, stack, purpose)

    keep_any = lab.machines["a"].do_keep
    monkeypatch.setattr(lab.machines["a"], "do_keep", keep)
    lab.breaks(1)
    assert (bind(lab, 0), bind(lab, 1), lab.data("/srv/data").schema) == (0, 1, 0)
    assert ("a has no room to keep them" in lab.text, "keeps them in" in lab.text) == (True, False)


def test_a_rollback_deletes_no_copy_only_because_the_phone_does_not_list_it(lab, monkeypatch):
    monkeypatch.setattr(lab.machines["a"], "do_kept", lambda: "")
    lab.breaks(1)
    assert (bind(lab, 0), bind(lab, 1)) == (0, 1)
    kept = [data.schema for data in lab.machines["a"].volumes.values() if "failed" in data.purpose]
    assert kept == [1]


def test_a_folder_that_another_stack_writes_holds_a_new_image_back(lab):
    assert (bind(lab, 0), bind(lab, 0, "z", "/srv/data/films")) == (0, 0)
    assert (bind(lab, 1), lab.data("/srv/data").schema) == (1, 0)
    assert "would take back what z_web writes there" in lab.text
    assert '"web:/data without backup"' in lab.text
    assert bind(lab, 1, labels={"cloudlet.accept": "web:/data without backup"}) == 0


def test_the_same_path_on_a_different_phone_holds_nothing_back(lab):
    on_b = {"constraints": ["node.labels.cloudlet.phone == b"]}
    assert (bind(lab, 0), bind(lab, 0, "z", placement=on_b), bind(lab, 1)) == (0, 0, 0)


def test_a_link_to_the_phones_own_files_gets_no_backup_and_both_commands_name_the_label(lab):
    bind(lab, 0)
    lab.machines["a"].real_paths["/srv/data"] = "/etc"
    with pytest.raises(OperationError, match='"web:/data without backup"'):
        update.update(lab.application("y"), yes=True)
    assert (bind(lab, 1), '"web:/data without backup"' in lab.text) == (1, True)


@pytest.mark.parametrize(
    ("edit", "reason"),
    [((0, "z", "/srv/data/films"), "what z_web writes"), ((1, "y", "/srv/new"), "has left a bind")],
)
def test_an_undo_leaves_a_folder_that_is_no_longer_only_the_stacks(lab, edit, reason):
    assert (bind(lab, 0), bind(lab, 1), bind(lab, *edit)) == (0, 0, 0)
    with pytest.raises(UpdateError, match=reason):
        undo.undo(lab.application("y"), yes=True)
    assert lab.data("/srv/data").schema == 1


def test_a_folder_without_backup_is_not_rolled_back_with_the_folder_around_it(lab):
    bind(lab, 0, labels={"cloudlet.accept": "web:/photos without backup"})
    web = lab.stacks["y"]["services"]["web"]
    web["volumes"].append(web["volumes"][0] | {"source": "/srv/data/photos", "target": "/photos"})
    coverage = Coverage.of(lab.application("y").spec)
    assert (coverage.names, [*coverage.lacking]) == ([], ["web:/data"])


def test_network_storage_holds_a_new_image_back_until_one_label_accepts_it_for_good(lab):
    def deploy(release, **keys):
        lab.write(release, **keys)
        lab.stacks["x"]["services"]["sync"] = {
            "image": f"{OTHER}:1.0.0",
            "volumes": ["share:/share"],
        }
        lab.stacks["x"]["volumes"]["share"] = NFS
        return lab.up()

    def wanted(spec, service):
        """No imitated phone has the share."""
        return Lab._wanted(
            lab, spec, replace(service, mounts=()) if service.name == "sync" else service
        )

    lab._wanted = wanted
    lab.releases.publish(OTHER)
    assert (deploy(0), deploy(1), lab.up(force="x"), lab.state) == (0, 1, 1, OLD)
    accepted = lab.accepting()
    assert (deploy(1, **accepted), lab.state) == (0, NEW)
    assert (deploy(2, **accepted), lab.copies) == (0, [("before-update", 1, {"old"})])


def test_an_images_volume_on_several_phones_holds_only_its_own_services_image_back(lab):
    def deploy(release, of_agent):
        lab.write(release)
        lab.stacks["x"]["services"]["agent"] = {
            "image": f"{OTHER}:1.{of_agent}.0",
            "volumes": ["of-agent-data:/data"],
            "deploy": {"mode": "global"},
        }
        lab.stacks["x"]["volumes"]["of-agent-data"] = {}
        return lab.up()

    def wanted(spec, service):
        """The imitated phones have only pinned volumes."""
        return Lab._wanted(
            lab, spec, replace(service, mounts=()) if service.name == "agent" else service
        )

    lab._wanted = wanted
    for _ in range(2):
        lab.releases.publish(OTHER)
    assert (deploy(0, 0), deploy(1, 0), lab.state) == (0, 0, NEW)
    assert lab.copies[-1] == ("before-update", 0, {"old"})
    assert (deploy(1, 1), '"of-agent-data without backup"' in lab.text) == (1, True)


def test_a_volume_that_never_fits_needs_only_one_label(lab):
    lab.machines["b"].free = 1
    assert (lab.deploy(1), '"data without backup"' in lab.text) == (1, True)
    label = {"labels": {"cloudlet.accept": "data without backup"}}
    assert [lab.deploy(release, deploy=label) for release in (1, 2)] == [0, 0]
    assert (lab.deploy(1, deploy=label), "older version" in lab.text) == (1, True)


@pytest.mark.parametrize(
    ("image", "volumes", "is_harmless"),
    [
        ("acme/nginx", [], True),
        ("acme/redis", [], True),
        ("acme/redis", ["cache:/data"], False),
        # It may migrate the database of another service.
        ("acme/wiki", [], False),
    ],
)
def test_only_a_proxy_or_cache_without_data_changes_its_tag_freely(
    lab, image, volumes, is_harmless
):
    def deploy(release):
        side = {"image": f"{image}:1.{release}.0", "volumes": volumes}
        lab.stacks["x"]["services"]["side"] = side
        lab.stacks["x"]["volumes"]["cache"] = {}
        return lab.up()

    for _ in range(2):
        lab.releases.publish(image)
    assert (deploy(0), deploy(1)) == (0, 0)
    assert (not lab.copies, not lab.starts, deploy(0) == 0) == (is_harmless,) * 3


def test_an_undo_after_a_new_proxy_leaves_the_data_and_the_applications_backup(lab):
    for _ in range(2):
        lab.releases.publish("acme/nginx")
    lab.deploy(1)
    for release in (0, 1):
        lab.time += 600
        lab.stacks["x"]["services"]["side"] = {"image": f"acme/nginx:1.{release}.0"}
        lab.up()
    lab.command(undo.undo)
    assert (lab.releases.number(lab.tasks["x_side"][0]), lab.state) == (0, NEW)
    lab.starts = []
    undo.undo(lab.application("x"), yes=True, service="x_web")
    assert lab.state == OLD


def test_a_volume_stays_shared_while_the_file_of_its_other_stack_is_invalid(lab):
    lab.releases.publish(OTHER)
    reader = {"image": f"{OTHER}:1.0.0", "volumes": ["same:/data:ro"]}
    same = {"external": True, "name": "x_data"}
    lab.stacks["y"] = {"services": {"web": reader}, "volumes": {"same": same}}
    assert lab.up() == 0
    app = lab.application("x")
    alone = replace(app, specs={"x": app.spec})
    assert rollback.data_of(alone) == rollback.data_of(app) == ([], ["x_data"])
