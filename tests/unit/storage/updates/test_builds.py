"""A new build on data gets a backup and can be taken back, in an imitated lab."""

from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import undo, update
from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update
from components.storage.updates.steps import Rollback
from components.storage.updates.swarm_lab import describe
from tests.support.imitated_lab import ImitatedLab
from tests.support.imitated_rollouts import LabWithRollouts

APP, DB = "acme/app", "acme/db"
START_FIRST = {"update_config": {"order": "start-first"}, "labels": {"cloudlet.one-writer": "no"}}


class Lab(ImitatedLab):
    """The built `web` writes a row into its own volume and into that of `db` after each change,
    while it runs. ``rows`` has those that it has acknowledged."""

    def __init__(self, folder, monkeypatch, **keys):
        super().__init__(folder, monkeypatch)
        for _ in range(5):
            self.releases.publish(APP)
            self.releases.publish(DB)
        web = {"build": ".", "image": APP, "volumes": ["data:/data"], "ports": ["8000:80"]}
        self.services = {
            "web": web | {"depends_on": ["db"], **keys},
            "db": {"image": f"{DB}:1.0.0", "volumes": ["db:/data"]},
        }
        self.stacks["x"] = {"services": self.services, "volumes": {"data": {}, "db": {}}}
        assert self.up() == 0
        self.rows, self.on_change = set(), self.serve
        self.serve()
        self.starts.clear()

    def serve(self):
        if {"x_web", "x_db"} <= self.tasks.keys() and not self.crashes("x_web"):
            self.rows.add(row := len(self.rows))
            self.data("x_data").rows.add(row)
            self.data("x_db").rows.add(row)

    def deploy(self, code):
        self.code = code
        self.said.clear()
        return self.up()

    def undo(self, **options):
        undo.undo(self.application("x"), yes=True, **options)

    @property
    def state(self):
        """The code that runs, and the schema of its data."""
        return self.releases.number(self.tasks["x_web"][0]), self.data("x_data").schema

    @property
    def has_all_rows(self):
        return self.data("x_data").rows == self.data("x_db").rows == self.rows

    @property
    def backups(self):
        """The schema of each pre-update backup of the application's volume."""
        copies = sorted(self.machines["b"].volumes.items()) + sorted(
            self.machines["a"].volumes.items()
        )
        return [it.schema for key, it in copies if "x_data" in key and "before" in it.purpose]


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


def test_a_build_that_migrates_and_crashes_returns_with_all_rows(lab):
    lab.broken = {(APP, 1)}
    assert (lab.deploy(1), lab.state, lab.has_all_rows) == (1, (0, 0), True)
    lab.starts.clear()
    assert (lab.deploy(0), lab.starts) == (0, [])


def test_a_good_build_gets_a_backup_and_restarts_no_other_service(lab):
    lab.services["proxy"] = {"image": f"{DB}:1.0.0", "depends_on": ["web"]}
    lab.up()
    revisions = dict(lab.revisions)
    assert (lab.deploy(1), lab.state, lab.backups, lab.has_all_rows) == (0, (1, 1), [0], True)
    assert [name for name in revisions if revisions[name] != lab.revisions[name]] == ["x_web"]


def test_a_service_that_waits_for_a_built_migration_takes_no_writes_during_it(lab):
    lab.services["setup"] = {"build": ".", "image": APP}
    done = {"setup": {"condition": "service_completed_successfully"}}
    lab.services["web"] = {"image": f"{DB}:1.0.0", "volumes": ["data:/data"], "depends_on": done}
    assert lab.up() == 0
    lab.broken = {(APP, 1)}
    lab.rows = {*lab.data("x_data").rows}
    assert (lab.deploy(1), lab.has_all_rows) == (1, True)


def test_reverted_code_deploys_as_a_new_build_and_keeps_the_backup_from_before_its_migration(lab):
    assert (lab.deploy(1), lab.deploy(0), lab.state, lab.backups) == (0, 0, (0, 1), [0, 1])
    assert (lab.deploy(2), lab.backups, lab.has_all_rows) == (0, [1], True)


def test_an_undo_holds_until_the_code_changes(lab):
    lab.deploy(1)
    lab.undo()
    assert (lab.state, lab.up(), lab.state) == ((0, 0), 0, (0, 0))
    with pytest.raises(OperationError, match="no update to undo"):
        lab.undo()
    assert (lab.deploy(2), lab.state) == (0, (2, 2))


def test_update_tries_an_undone_build_again(lab):
    lab.deploy(1)
    lab.undo()
    update.update(lab.application("x"), yes=True)
    assert (lab.state, lab.up(), lab.state) == ((1, 1), 0, (1, 1))


@pytest.mark.parametrize("is_deployed", [False, True], ids=["edited", "failed"])
def test_an_undo_deploys_no_half_finished_fix(lab, is_deployed):
    lab.deploy(1)
    lab.code, lab.broken = 2, {(APP, 2)}
    assert not is_deployed or lab.up() == 1
    lab.undo()
    assert lab.state == (0, 0)


def test_an_ended_pin_does_not_return_with_a_later_undo(lab):
    lab.deploy(1)
    lab.undo()
    lab.deploy(2)
    lab.services["db"]["image"] = f"{DB}:1.1.0"
    lab.up()
    lab.undo()
    assert lab.state == (2, 2)


def test_the_old_build_returns_to_todays_data_and_can_still_get_its_own(lab):
    lab.deploy(1)
    lab.undo(keeps_data=True)
    assert (lab.state, lab.has_all_rows, lab.backups) == ((0, 1), True, [0, 1])
    assert (lab.up(), lab.state) == (0, (0, 1))
    lab.undo()
    assert (lab.state, lab.up(), lab.state) == ((0, 0), 0, (0, 0))


def test_an_old_build_that_fails_on_todays_data_leaves_the_new_one(lab):
    lab.deploy(1)
    lab.broken = {(APP, 0)}
    with pytest.raises(OperationError, match="gives it its old data"):
        lab.undo(keeps_data=True)
    assert (lab.state, lab.has_all_rows, lab.up(), lab.state) == ((1, 1), True, 0, (1, 1))


def test_an_older_tag_returns_to_todays_data_without_a_label(lab):
    lab.services["db"]["image"] = f"{DB}:1.1.0"
    lab.up()
    lab.undo(keeps_data=True)
    assert (lab.up(), lab.releases.number(lab.tasks["x_db"][0]), lab.has_all_rows) == (0, 0, True)
    lab.undo()
    assert lab.data("x_db").schema == 0


def test_each_service_keeps_the_backup_of_its_last_update(lab):
    lab.deploy(1)
    for release in (1, 2, 3):
        lab.services["db"]["image"] = f"{DB}:1.{release}.0"
        assert lab.up() == 0
    assert lab.backups == [0, 1]
    lab.undo(service="web")
    assert (lab.state, lab.data("x_db").schema, lab.up()) == ((0, 0), 0, 0)


def test_start_first_keeps_serving_and_its_failure_takes_no_row_back(tmp_path, monkeypatch):
    lab = Lab(tmp_path, monkeypatch, deploy=START_FIRST)
    lab.on_change = lambda: lab.serve() or lab.tasks["x_web"]
    lab.broken = {(APP, 2)}
    assert (lab.deploy(1), lab.deploy(2), lab.state, lab.has_all_rows) == (0, 1, (1, 2), True)
    assert (lab.backups, lab.stage("x")) == ([0, 1], None)
    lab.on_change = lab.serve
    lab.undo()
    assert (lab.state, lab.up(), lab.state) == ((1, 1), 0, (1, 1))


@pytest.mark.parametrize("needs", ["web", "db"], ids=["front end", "worker"])
def test_a_build_that_crashes_beside_the_application_takes_none_of_its_rows_back(lab, needs):
    def build(stack, service, options):
        lab.code = int(service.name == "front" and bool(lab.broken))
        return ImitatedLab._build(lab, stack, service, options)

    for _ in range(2):
        lab.releases.publish("acme/front")
    lab.services["front"] = {"build": "front", "image": "acme/front", "depends_on": [needs]}
    lab._build = build
    assert lab.up() == 0
    lab.broken = {("acme/front", 1)}
    assert (lab.up(), lab.has_all_rows) == (1, True)


def test_a_build_without_data_is_taken_back_too(lab):
    lab.stacks["x"] = {"services": {"page": {"build": ".", "image": APP}}}
    lab.on_change = lambda: None
    assert (lab.up(force="x"), lab.deploy(1)) == (0, 0)
    lab.undo()
    assert (lab.up(), lab.releases.number(lab.tasks["x_page"][0])) == (0, 0)
    with pytest.raises(OperationError, match="no update to undo"):
        lab.undo()


@pytest.mark.parametrize("keys", [{}, {"deploy": START_FIRST}], ids=["stop-first", "start-first"])
@pytest.mark.parametrize("is_broken", [False, True])
def test_no_kill_costs_a_row_or_leaves_a_service_stopped(tmp_path, monkeypatch, keys, is_broken):
    for step in count():
        with monkeypatch.context() as patch:
            lab, changes = Lab(tmp_path, patch, **keys), count()
            lab.broken = {(APP, 1)} if is_broken else set()
            if not lab.kill(lambda: lab.deploy(1), lambda: lab.serve() or next(changes) == step):  # noqa: B023
                assert step > 4
                return
            assert (lab.up(), lab.stage("x"), lab.has_all_rows) == (is_broken, None, True), step
            assert sorted(lab.tasks) == ["x_db", "x_web"]


def test_an_undo_whose_up_is_refused_does_not_call_the_stack_deployed(lab):
    lab.stacks["x"] = {"services": {"page": {"build": ".", "image": APP}}}
    lab.on_change = lambda: None
    assert (lab.up(force="x"), lab.deploy(1)) == (0, 0)
    said = []
    with pytest.raises(OperationError, match="does not run"):
        undo.undo(replace(lab.application("x"), deploy=lambda _: 1, echo=said.append), yes=True)
    assert not [line for line in said if "is deployed" in line]


def test_a_rollback_names_a_build_after_its_commit():
    build = Locked.of(f"192.168.8.11:5080/x/web:commit_3f2a9c1d_{'0' * 12}@sha256:1")
    old = {"x_web": build, "x_db": Locked.of("db:1@sha256:2")}
    back = Rollback(update=Update(stage=Stage.DONE, began=1, old=old, new={}))
    assert describe("x", back) == "x runs commit 3f2a9c1d, db:1 again"


@pytest.fixture(params=[ImitatedLab, LabWithRollouts])
def stateless(request, tmp_path, monkeypatch):
    """The services `a` and `b` have no data. ``deploy`` gives them releases."""
    lab = request.param(tmp_path, monkeypatch)
    for _ in range(3):
        lab.releases.publish(APP)
        lab.releases.publish(DB)

    def deploy(a, b, **keys):
        services = {"a": {"image": f"{APP}:1.{a}.0", **keys}, "b": {"image": f"{DB}:1.{b}.0"}}
        lab.stacks["x"] = {"services": services}
        assert lab.up() == 0

    def undone(**options):
        undo.undo(lab.application("x"), yes=True, **options)
        return [
            lab.releases.number(lab.swarm[it]["TaskTemplate"]["ContainerSpec"]["Image"])
            for it in ("x_a", "x_b")
        ]

    deploy(0, 0)
    return SimpleNamespace(lab=lab, deploy=deploy, undone=undone)


def test_an_undo_takes_back_one_run_however_soon_it_followed_another(stateless):
    stateless.deploy(1, 0)
    stateless.deploy(1, 1)
    assert stateless.undone() == [1, 0]
    with pytest.raises(OperationError, match="no update to undo"):
        stateless.undone()
    assert stateless.undone(service="a") == [0, 0]


def test_an_undo_takes_back_all_of_a_slow_run(stateless):
    stateless.lab.on_change = lambda: setattr(stateless.lab, "time", stateless.lab.time + 3600)
    stateless.deploy(1, 1)
    assert stateless.undone() == [0, 0]


def test_a_later_edit_hides_no_image_from_an_undo(stateless):
    stateless.deploy(1, 1)
    stateless.deploy(1, 1, deploy={"replicas": 2})
    assert stateless.undone() == [0, 0]


def test_an_undo_leaves_an_image_that_somebody_has_set_by_hand(stateless):
    stateless.deploy(1, 0)
    container = stateless.lab.swarm["x_a"]["TaskTemplate"]["ContainerSpec"]
    container["Image"] = stateless.lab.releases.resolve(f"{APP}:1.2.0")
    with pytest.raises(OperationError, match="no update to undo"):
        stateless.undone()
