"""A replacement in a running lab: the real scripts on a fake phone, and a swarm in memory."""

import copy
import shutil
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from cloudlet.operations.backup import put_back
from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import homes, in_place, running_images
from components.compose.folders.data_folders import FolderRole
from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.services import holds
from components.services.readiness.waiting import ServiceFailedError
from components.state import state_edits
from components.storage.downgrades import image_history, image_records
from components.storage.downgrades.image_history import History, ImageOrigin, ImageRun
from components.storage.folders import folder_record
from components.storage.volumes import inventory, on_phones, replacing
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.replacing import VolumeReplacement
from components.storage.volumes.scan_model import MOVING, Inventory, VolumeScan
from tests.support.fake_phone import FakePhone
from tests.support.volume_phone import HOST, VOLUMES, listed, with_volumes

pytestmark = pytest.mark.integration

COPY = "data.moved-before"
UPDATED = ImageRun(image="app:1.2", origin=ImageOrigin.UPDATE, update=7)
GROUP = VolumeGroup(stack="app", volumes={"data": {}}, services={"app_web": []})


def service(name, mode):
    mounts = [{"Type": "volume", "Source": "data", "Target": "/data"}]
    task = {
        "ContainerSpec": {"Image": "app:1.1", "Mounts": mounts},
        "Placement": {"Constraints": []},
    }
    labels = {"com.docker.stack.namespace": "app"}
    return {"Name": name, "Labels": labels, "Mode": mode, "TaskTemplate": task}


def task(desired, state, policy=None):
    spec = {"RestartPolicy": policy or {"Condition": "none"}}
    return {"ID": "1", "Slot": 1, "DesiredState": desired, "Status": {"State": state}, "Spec": spec}


class Lab:
    """Pulumi's state and a manager. ``app_migrate`` has done its work."""

    # No update is open.
    swarm_id = ""

    def __init__(self, phone):
        self.phone, self.stack, self.groups = phone, self, [GROUP]
        outputs = {"homes": {"data": [HOST.name]}, "generations": {"data": 100}}
        self.state = {
            "deployment": {
                "resources": [
                    {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": outputs}
                ]
            }
        }
        self.services = {
            "app_web": service("app_web", {"Replicated": {"Replicas": 2}}),
            "app_agent": service("app_agent", {"Global": {}}),
            "app_migrate": service("app_migrate", {"Replicated": {"Replicas": 1}}),
        }
        self.updated, self.awaited, self.failed = [], [], {}
        self.configured = SimpleNamespace(all_stacks=())

    def read_state(self):
        return self.state

    def replace_state(self, state):
        self.state = state

    def get(self, path, filters=None):
        if path == "/tasks":
            (name,) = filters["service"]
            if name in self.failed and not holds.of(self.services[name]):
                return [task("shutdown", "failed", self.failed[name])]
            has_ended = name == "app_migrate" or holds.of(self.services[name])
            return [task("shutdown", "complete") if has_ended else task("running", "running")]
        found = {
            f"/services/{name}": {"Spec": copy.deepcopy(spec), "Version": {"Index": 1}}
            for name, spec in self.services.items()
        }
        return {**found, "/services": [*found.values()], "/nodes": []}[path]

    def post(self, _path, spec, **_):
        self.services[spec["Name"]] = spec
        self.updated.append((spec["Name"], self.rows()))

    def find(self):
        scan = VolumeScan(
            nodes={HOST.name: Node(name=HOST.name, role="manager")},
            inventories={HOST.name: Inventory(copies=[*listed(self.phone).values()])},
            stored=inventory.stored_homes(homes.stored_outputs(self.state), {}),
        )
        return homes.Homes(groups=self.groups, scan=scan, hosts={HOST.name: HOST}, swarm_id="ours")

    def rows(self, volume="data"):
        file = self.phone.root / VOLUMES / volume / "_data/rows"
        return file.read_text() if file.exists() else None

    def record(self, volume, *runs):
        text = image_history.dump({"app_web": History(runs=runs)})
        self.phone.write(f"{VOLUMES}/{volume}/cloudlet.images", text)

    def put_back(self, names=COPY):
        put_back.put_back(self, names, "", print, yes=True)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    phone = with_volumes(FakePhone(tmp_path, "busybox"), monkeypatch)
    phone.write(f"{VOLUMES}/data/_data/rows", "present")
    phone.write(f"{VOLUMES}/data/cloudlet.generation", "100")
    phone.write(f"{VOLUMES}/{COPY}/_data/rows", "earlier")
    made = Lab(phone)
    monkeypatch.setattr(homes, "find_deployed_homes", Lab.find)
    monkeypatch.setattr(homes, "locked", lambda *_: nullcontext())
    monkeypatch.setattr(homes, "any_manager", lambda *_: nullcontext(made))
    monkeypatch.setattr(inventory, "with_ages", lambda scan, *_: scan)
    monkeypatch.setattr(on_phones, "users", lambda _: {})
    monkeypatch.setattr(on_phones, "unmanaged_users", lambda *_: [])
    monkeypatch.setattr(on_phones, "stack_of", lambda *_: "app")
    monkeypatch.setattr(
        in_place, "wait_restarted", lambda _, name, _phones, **__: made.awaited.append(name)
    )
    return made


def fail(error, *_, **__):
    raise error


def test_a_copy_that_does_not_fit_stops_no_service(lab):
    (lab.phone.root / VOLUMES / COPY / "_data/film").write_bytes(b"x" * 2 * 1024**2)
    free = f'[ "$1" != -f ] || exec echo {101 * 1024**2}'
    lab.phone.program("stat", f'{free}\nPATH=${{PATH#*:}} exec stat "$@"')
    with pytest.raises(OperationError, match="but the data needs"):
        lab.put_back()
    assert lab.updated == []


def test_services_stop_on_the_old_data_and_start_unchanged_on_the_new(lab):
    before = copy.deepcopy(lab.services)
    lab.put_back()
    assert lab.updated == [
        *(("app_web", "present"), ("app_agent", "present")),
        *(("app_agent", "earlier"), ("app_web", "earlier")),
    ]
    assert (lab.services, lab.awaited) == (before, ["app_agent", "app_web"])
    assert sorted(map(lab.rows, listed(lab.phone))) == ["earlier", "earlier", "present"]


def test_files_change_in_place_only_while_the_services_are_stopped(lab):
    def write(text):
        lab.phone.write(f"{VOLUMES}/data/_data/rows", text)

    def cut():
        write("half")
        raise OperationError("the connection broke")

    before = copy.deepcopy((lab.services, lab.state))
    with pytest.raises(OperationError, match=r"Run the same command again.* `make refresh up`"):
        in_place.change_files(lab, "data", HOST, print, cut)
    assert lab.updated == [("app_web", "present"), ("app_agent", "present")]
    in_place.change_files(lab, "data", HOST, print, lambda: write("new"))
    assert lab.updated[-2:] == [("app_agent", "new"), ("app_web", "new")]
    assert (lab.services, lab.state) == before


@pytest.mark.parametrize("moved", ["data", "other"])
def test_a_change_of_files_does_not_start_services_on_the_phone_that_a_killed_move_has_left(
    lab, moved
):
    lab.groups = [replace(GROUP, volumes={"data": {}, "other": {}})]
    lab.phone.write(f"{VOLUMES}/other/_data/rows", "present")
    lab.phone.write(f"{VOLUMES}/{moved}/cloudlet.generation", "101")
    lab.state = state_edits.end_move(lab.state, [moved], "phone-2", 100)
    holds.begin(lab.services["app_web"], hold=holds.Hold.MOVE)
    with pytest.raises(OperationError, match=f"a move of {moved} has not ended"):
        in_place.change_files(lab, "data", HOST, print, lambda: None)
    assert lab.updated == []


def test_a_volume_that_was_deleted_and_restored_serves_when_its_stack_returns(lab):
    shutil.rmtree(lab.phone.root / VOLUMES / "data")
    lab.groups, lab.services = [], {}
    lab.state = state_edits.without_volume(lab.state, "data", on_phones.next_generation())
    lab.put_back()
    scan = lab.find().scan
    assert decide("data", scan, GROUP).outcome is DataState.SERVES
    assert scan.stored.homes == {"data": [HOST.name]}


@pytest.mark.parametrize(
    ("module", "step"), [(replacing, "_commit"), (in_place.downtime, "resume")], ids=["old", "new"]
)
def test_a_deleted_volume_does_not_start_empty_after_an_interrupted_restore(
    lab, monkeypatch, module, step
):
    shutil.rmtree(lab.phone.root / VOLUMES / "data")
    lab.groups, lab.services = [], {}
    lab.state = state_edits.without_volume(lab.state, "data", on_phones.next_generation())
    with monkeypatch.context() as patch:
        patch.setattr(module, step, partial(fail, KeyboardInterrupt()))
        with pytest.raises(KeyboardInterrupt):
            lab.put_back()
    off = replace(lab.find().scan, inventories={}, silent=[HOST.name])
    assert decide("data", off, GROUP).outcome is DataState.WAITS
    lab.put_back()
    assert decide("data", lab.find().scan, GROUP).outcome is DataState.SERVES
    assert lab.rows() == "earlier"


@pytest.mark.parametrize("name", ["app_web", "app_agent"])
def test_a_service_that_swarm_has_given_up_starts_on_the_restored_data(lab, name):
    lab.failed[name] = {"Condition": "on-failure", "MaxAttempts": 2}
    lab.put_back()
    assert (name, "earlier") in lab.updated
    assert name in lab.awaited


def test_a_failed_service_that_never_restarts_is_named_and_does_not_run_again(lab, capsys):
    lab.failed["app_migrate"] = {"Condition": "none"}
    lab.put_back()
    assert "app_migrate" not in dict(lab.updated)
    assert "`make restart SERVICE=app_migrate`" in capsys.readouterr().out


def test_a_volume_of_which_each_phone_has_its_own_keeps_its_generation(lab):
    lab.groups = []
    lab.put_back()
    assert (lab.rows(), listed(lab.phone)["data"].generation) == ("earlier", 100)


def test_after_an_interruption_the_same_command_starts_the_services(lab, monkeypatch, capsys):
    before = copy.deepcopy(lab.services)
    with monkeypatch.context() as patch:
        patch.setattr(in_place.downtime, "resume", partial(fail, KeyboardInterrupt()))
        with pytest.raises(KeyboardInterrupt):
            lab.put_back()
    assert "may be stopped. Run the same command again" in capsys.readouterr().out
    assert homes.stored_outputs(lab.state)[MOVING] == ["data"]
    lab.put_back()
    assert lab.services == before
    assert MOVING not in homes.stored_outputs(lab.state)


def test_the_newer_data_stays_listed_if_a_service_does_not_start(lab, monkeypatch):
    monkeypatch.setattr(in_place, "wait_restarted", partial(fail, ServiceFailedError("it dies")))
    with pytest.raises(OperationError, match="it dies\nThe service does not start"):
        lab.put_back()
    assert "present" in map(lab.rows, listed(lab.phone))


def test_data_of_a_later_version_is_refused_before_a_service_stops(lab):
    lab.record(COPY, ImageRun(image="app:1.1"), UPDATED)
    with pytest.raises(OperationError, match=r"app_web has app:1\.1, but app:1\.2 may have"):
        lab.put_back()
    assert (lab.rows(), lab.updated) == ("present", [])


def test_data_of_a_later_tag_from_the_users_own_files_comes_back_after_a_question(lab, capsys):
    lab.record(COPY, ImageRun(image="app:1.1"), ImageRun(image="app:1.2"))
    lab.put_back()
    assert "app:1.2 may have migrated this copy of data\nYes" in capsys.readouterr().out
    assert lab.rows() == "earlier"


def test_the_question_of_a_move_without_a_copy_names_a_later_version_in_a_plain_volume(lab):
    lab.record("data", UPDATED)
    (line,) = running_images.warnings(lab.find(), [listed(lab.phone)["data"]])
    assert "app:1.2 may have migrated" in line


def test_older_data_learns_which_version_starts_on_it_and_who_installed_that(lab):
    old, new = (
        ImageRun(image="app:1.0"),
        ImageRun(image="app:1.1", origin=ImageOrigin.UPDATE, update=7),
    )
    lab.record(COPY, old)
    lab.record("data", new)
    lab.put_back()
    assert image_records.read(HOST)["data"].record["app_web"].runs == (old, new)


def test_a_restored_folder_keeps_its_role(lab):
    imported = folder_record.FolderRecord(role=FolderRole.IMPORT, sources=("first",))
    lab.record("data", ImageRun(image="app:1.1"))
    image_records.write_folder(HOST, COPY, imported)
    lab.put_back()
    assert folder_record.parse(image_records.read_text(HOST, "data")) == imported


@pytest.mark.parametrize(
    ("names", "words"),
    [
        ("data.moved-befor", f"did you mean {COPY}"),
        (f"{COPY} app", "app is not a set-aside copy"),
        (f"{COPY},data.moved-other", "two copies of data"),
    ],
)
def test_a_wrong_name_is_explained(lab, names, words):
    lab.phone.write(f"{VOLUMES}/data.moved-other/_data/rows", "")
    with pytest.raises(OperationError, match=words):
        lab.put_back(names)


def test_nothing_is_written_on_a_phone_that_stopped_being_the_home_during_the_question(lab):
    former = VolumeReplacement(volume="data", stack="app", host=replace(HOST, name="phone-2"))
    with pytest.raises(OperationError, match="phone-2 no longer serves data"):
        in_place.replace_contents(lab, [former], pytest.fail, print)


def test_data_of_a_later_version_is_also_refused_for_a_lost_volume(lab):
    shutil.rmtree(lab.phone.root / VOLUMES / "data")
    lab.record(COPY, UPDATED)
    with pytest.raises(OperationError, match=r"(?s)app:1\.2 may have.*NO_COPY=1"):
        lab.put_back()
    assert [*listed(lab.phone)] == [COPY]


def test_a_container_outside_the_swarm_is_refused_before_a_service_stops(lab, monkeypatch):
    monkeypatch.setattr(on_phones, "unmanaged_users", lambda *_: ["mine"])
    with pytest.raises(OperationError, match="data is still in use by mine"):
        lab.put_back()
    assert (lab.updated, lab.rows()) == ([], "present")
