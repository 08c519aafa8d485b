"""What runs after a handover, on a manager that refuses a taken port as the routing mesh does."""

from contextlib import nullcontext, suppress
from copy import deepcopy
from types import SimpleNamespace

import pytest

from components.compose import Network
from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.storage import home_constraint
from components.handover import networks, predecessors, services, unfinished
from components.handover.services import ServiceHandover
from components.remote import host_cache
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import update_spec
from components.services import holds, resuming, stopping
from components.services.readiness.convergence import is_kept_ended
from components.services.readiness.waiting import ServiceFailedError
from components.services.sending import wants_tasks
from components.services.stopping import await_no_tasks
from components.stacks.compatibility import CompatibilityProvider
from components.storage.downgrades import downgrade_inputs, image_records
from components.storage.downgrades.image_history import History, ImageRun
from components.storage.downgrades.image_records import SwarmView
from components.storage.downgrades.version_model import VolumeState
from components.storage.updates.services import _withdrawn


def spec(name, *ports, network="back-id", mode=None):
    published = [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": port} for port in ports]
    return {
        "Name": name,
        "Labels": {},
        "Mode": mode or {"Replicated": {"Replicas": 2}},
        "TaskTemplate": {
            "Networks": [{"Target": network, "Aliases": [name]}],
            "Placement": {"Constraints": []},
        },
        "EndpointSpec": {"Ports": published} if published else {},
    }


def ports_of(service_spec):
    return {port["PublishedPort"] for port in service_spec["EndpointSpec"].get("Ports", ())}


class Mesh:
    def __init__(self):
        self.specs, self.waiting, self.tasks = {}, "", 0
        self.statuses, self.stopping = {}, set()
        pools = {"Config": [{"Subnet": "10.77.1.0/24"}]}
        self.networks = [
            {"Id": "back-id", "Name": "back", "Scope": "swarm", "IPAM": pools}
            | {"Labels": {NAMESPACE_LABEL: "s"}}
        ]

    def add(self, *specs):
        self.specs |= {added["Name"]: deepcopy(added) for added in specs}

    def running(self):
        return {name: ports_of(own) for name, own in self.specs.items() if wants_tasks(own)}

    def task(self, name):
        status = self.statuses.get(name, {"State": "running"})
        is_wanted = status["State"] != "complete" and name not in self.stopping
        return {
            "ID": name,
            "NodeID": "node",
            "Spec": deepcopy(self.specs[name]["TaskTemplate"]),
            "Status": status,
            "DesiredState": "running" if is_wanted else "shutdown",
        }

    def get(self, path, filters=None):
        kind, _, name = path[1:].partition("/")
        if kind == "tasks":
            name = filters["service"][0]
            return [self.task(name)] if name in self.running() or name in self.stopping else []
        if kind == "nodes":
            return [{"ID": "node", "Status": {"State": "ready"}}]
        if kind == "networks":
            return deepcopy(self.networks)
        if not name:
            return [self.get(f"/services/{known}") for known in self.specs]
        if name not in self.specs:
            raise EngineError("phone-1", 404, "not found")
        return {"Version": {"Index": 1}, "Spec": deepcopy(self.specs[name])}

    def post(self, _path, body, **_query):
        others = (ports_of(own) for name, own in self.specs.items() if name != body["Name"])
        if any(ports_of(body) & taken for taken in others):
            raise EngineError("phone-1", 400, "port is already in use")
        self.add(body)

    def delete(self, path):
        docker_id = path.rpartition("/")[2]
        if any(docker_id in str(own["TaskTemplate"]) for own in self.specs.values()):
            raise EngineError("phone-1", 400, "network is in use")
        self.networks = [network for network in self.networks if network["Id"] != docker_id]


@pytest.fixture
def mesh(monkeypatch, clock):
    made = Mesh()
    monkeypatch.setattr(predecessors, "opened_ports", lambda *_: None)
    monkeypatch.setattr(predecessors, "wait_converged", lambda *_, **__: None)
    for wait in ("await_no_tasks", "await_no_containers"):
        monkeypatch.setattr(predecessors.stopping, wait, lambda *_: None)
    monkeypatch.setattr(services, "update_service", lambda _, __, new, ___: made.post("", new))
    monkeypatch.setattr(
        services,
        "progress_of",
        lambda *_: SimpleNamespace(waiting=made.waiting, running=made.tasks),
    )
    monkeypatch.setattr(networks, "manager_of", lambda _: nullcontext(made))
    monkeypatch.setattr(unfinished, "manager_of", lambda _: nullcontext(made))
    monkeypatch.setattr(unfinished, "progress_of", services.progress_of)
    return made


@pytest.fixture
def end_run(capsys):
    """Ends a run in which Pulumi has checked a stack, and returns what the run says last."""

    def end(*suspects):
        watch = {"access": {"swarm_id": "swarm"}, "services": [*suspects]}
        inputs = {"stack": "s", "services": {}, "nodes": [], unfinished.WATCH: watch}
        assert unfinished.WATCH not in CompatibilityProvider().check({}, inputs).inputs
        capsys.readouterr()
        unfinished.end()
        return capsys.readouterr().out

    return end


def roll_out(mesh, new, *, fails=False, lacks_room=False, **props):
    """Returns the error's text, if any."""
    name = new["Name"]
    mesh.specs.setdefault(name, spec(name, mode={"Replicated": {"Replicas": 0}}))
    handover = ServiceHandover(mesh, name, props)
    try:
        with handover.undone_on_failure(is_wanted=True):
            handover.stop_predecessors()
            with handover.own_turn(new["TaskTemplate"].get("ContainerSpec", {}).get("Image", "")):
                resuming.with_free_ports(lambda: mesh.post("", new))
            handover.keeps_new_spec = True
            if lacks_room:
                handover.make_room()
            if fails:
                raise PhoneError("crashed")
    except PhoneError as error:
        return str(error)
    return ""


@pytest.mark.parametrize("mode", [None, {"Global": {}}])
def test_a_failed_successor_gives_everything_back_and_may_try_again(mesh, mode):
    olds = [spec("one", 1, mode=mode), spec("two", 2)]
    mesh.add(*olds)
    for _ in range(2):
        error = roll_out(mesh, spec("new", 1, 2), stops=["one", "two"], fails=True)
        assert "the old one runs again" in error
        assert "the old two runs again" in error
        assert "stays stopped" not in error
        assert [mesh.specs["one"], mesh.specs["two"]] == olds
        assert "new" not in mesh.running()
    assert roll_out(mesh, spec("new", 1, 2), stops=["one", "two"]) == ""
    assert mesh.running() == {"new": {1, 2}}


def test_an_unrelated_failure_does_not_blame_an_edit_that_has_succeeded(mesh, end_run):
    mesh.add(spec("old", 1))
    roll_out(mesh, spec("good", 1), stops=["old"])
    roll_out(mesh, spec("bad", 2), fails=True)
    assert "it has handed over to good; run `make up`" in end_run()


def test_a_service_stays_stopped_while_another_successor_has_its_port(mesh, end_run):
    mesh.add(spec("old", 1, 2))
    roll_out(mesh, spec("good", 1), stops=["old"])
    roll_out(mesh, spec("bad", 2), stops=["old"], fails=True)
    assert "the old old stays stopped: it has handed over to good; correct" in end_run()
    assert mesh.running() == {"good": {1}}


def test_two_services_swap_their_ports(mesh):
    mesh.add(spec("one", 1), spec("two", 2))
    assert roll_out(mesh, spec("one", 2), stops=["two"], stops_first=True) == ""
    assert roll_out(mesh, spec("two", 1), stops=["one"], stops_first=True) == ""
    assert mesh.running() == {"one": {2}, "two": {1}}


def test_a_swap_whose_first_half_fails_is_undone(mesh):
    mesh.add(spec("one", 1), spec("two", 2))
    roll_out(mesh, spec("one", 2), stops=["two"], stops_first=True, fails=True)
    assert mesh.specs == {"one": spec("one", 1), "two": spec("two", 2)}


@pytest.mark.parametrize("lacks_room", [False, True])
def test_a_reservation_is_given_up_only_if_swarm_lacks_room(mesh, lacks_room):
    mesh.add(spec("old"))
    roll_out(mesh, spec("new"), may_stop=["old"], lacks_room=lacks_room)
    assert ("old" in mesh.running()) is not lacks_room


def test_a_predecessor_that_is_gone_is_no_failure(mesh):
    assert roll_out(mesh, spec("new", 1), stops=["old"]) == ""


def test_a_completed_service_does_not_run_again(mesh):
    mesh.add(spec("old", 1, mode={"Replicated": {"Replicas": 0}}))
    assert roll_out(mesh, spec("new", 1), stops=["old"], fails=True) == "crashed"
    assert "old" not in mesh.running()


def clear(mesh, services_of_lab):
    lab = networks.Lab(
        access={},
        hosts={},
        removed={"back-id"},
        services=services_of_lab,
        staying=(),
        guarded_stacks=(),
    )
    networks.clear_for(Network(name="inner", subnets=("10.77.0.0/16",)), lab)
    mesh.networks.append({"Id": "inner-id", "Name": "inner", "Scope": "swarm"})


def test_after_a_networks_handover_a_failure_starts_its_services_in_the_new_one(mesh):
    mesh.add(spec("web", 1), spec("waiting"))
    clear(mesh, {"web", "waiting"})
    assert mesh.running() == {}
    roll_out(mesh, spec("web", 5, network="inner-id"), fails=True)
    assert mesh.specs == {
        "web": spec("web", 1, network="inner-id"),
        "waiting": spec("waiting", network="inner-id"),
    }


def test_a_network_that_a_foreign_service_uses_is_refused_before_any_change(mesh):
    mesh.add(spec("web", 1), spec("by-hand"))
    before = deepcopy(mesh.specs)
    with pytest.raises(PhoneError, match="but by-hand uses it"):
        clear(mesh, {"web"})
    assert mesh.specs == before


def test_services_run_again_if_their_network_cannot_be_deleted(mesh, monkeypatch):
    mesh.add(spec("web", 1))
    monkeypatch.setattr(networks.leftovers, "try_delete", lambda *_: False)
    with suppress(PhoneError):
        clear(mesh, {"web"})
    assert (mesh.specs, len(mesh.networks)) == ({"web": spec("web", 1)}, 1)


def with_volume(service_spec):
    service_spec["TaskTemplate"]["Placement"]["Constraints"] = [home_constraint("data")]
    service_spec["TaskTemplate"]["ContainerSpec"] = {"Mounts": [{"Source": "data"}]}
    return service_spec


@pytest.mark.parametrize("props", [{}, {"stops": ["db"], "volumes": ["data"]}])
def test_a_successor_that_is_rolled_back_onto_the_volume_keeps_it_alone(mesh, props):
    mesh.add(with_volume(spec("db")))
    roll_out(mesh, with_volume(spec("pg")), stops=["db"], volumes=["data"])
    with suppress(PhoneError):
        handover = ServiceHandover(mesh, "pg", props)
        with handover.undone_on_failure(is_wanted=True):
            handover.stop_predecessors()
            raise PhoneError("the old version runs again")
    assert [*mesh.running()] == ["pg"]


OLD, NEW = "acme/app:1.0.0", "acme/app:2.0.0"
REJECTED = {"State": "rejected", "Err": "No such image"}


def versioned(name, image, *ports, mounts=True):
    made = with_volume(spec(name, *ports)) if mounts else spec(name, *ports)
    made["Labels"][NAMESPACE_LABEL] = "s"
    volumes = [{"Type": "volume", "Source": "data", "Target": "/data"}] * mounts
    made["TaskTemplate"]["ContainerSpec"] = {"Image": image, "Mounts": volumes}
    return made


@pytest.fixture
def histories(mesh, monkeypatch):
    """Sets the images that each service has in the volume's history. Without any, it is unread."""

    def view_of(_manager):
        deployed = downgrade_inputs.deployed(mesh.specs.values())
        return SwarmView(homes={"data": ["b"]}, deployed=deployed)

    def write(target="/data", **images):
        record = {
            name: History(runs=tuple(ImageRun(image=it) for it in runs), target=target)
            for name, runs in images.items()
        }
        monkeypatch.setattr(image_records, "read", lambda _: {"data": VolumeState(record=record)})

    monkeypatch.setattr(image_records, "view_of", view_of)
    monkeypatch.setattr(image_records, "read", lambda _: {})
    monkeypatch.setattr(image_records.image_facts, "look_up", lambda *_: {})
    monkeypatch.setattr(host_cache, "all_hosts", lambda _: {"b": "b"})
    return write


def replace_old(mesh, image, **more):
    return roll_out(mesh, versioned("new", image), stops=["old"], volumes=["data"], **more)


@pytest.mark.parametrize("is_readable", [False, True])
@pytest.mark.parametrize(
    ("image", "has_run", "returns"), [(OLD, True, True), (NEW, False, True), (NEW, True, False)]
)
def test_a_predecessor_returns_unless_a_newer_image_has_run(
    mesh, histories, end_run, is_readable, image, has_run, returns
):
    mesh.add(versioned("old", OLD))
    if is_readable:
        histories(new=[OLD, image])
    if not has_run:
        mesh.statuses["new"] = REJECTED
    replace_old(mesh, image, fails=True)
    said = end_run()
    assert [*mesh.running()] == ["old"] * returns
    assert returns or ("the old old stays stopped" in said and "run `make up`" in said)


def test_a_successor_that_has_run_earlier_counts_although_it_does_not_start_now(mesh, histories):
    mesh.add(versioned("old", OLD))
    histories(new=[OLD, NEW])
    replace_old(mesh, NEW, fails=True)
    mesh.statuses["new"] = REJECTED
    assert f"{NEW} may have migrated" in replace_old(mesh, NEW, fails=True)
    assert not mesh.running()


@pytest.mark.parametrize("own", [{}, {"old": [OLD]}])
def test_a_sibling_with_the_newer_image_does_not_hide_that_image(mesh, histories, own):
    mesh.add(versioned("old", OLD), versioned("sibling", NEW))
    histories(new=[OLD, NEW], sibling=[NEW], **own)
    assert f"{NEW} may have migrated" in replace_old(mesh, NEW, fails=True)
    assert [*mesh.running()] == ["sibling"]


def test_a_predecessor_returns_after_a_different_application(mesh, histories):
    mesh.add(versioned("old", OLD))
    histories(old=[OLD], new=["acme/other:3.0.0"])
    assert "the old old runs again" in replace_old(mesh, "acme/other:3.0.0", fails=True)


@pytest.mark.parametrize(
    ("old", "new", "returns"),
    [(OLD, NEW, False), (f"acme/app:build_{'a' * 12}", f"acme/app:build_{'b' * 12}", True)],
)
def test_only_a_build_returns_to_a_database_that_its_successor_may_have_migrated(
    mesh, histories, old, new, returns
):
    mesh.add(versioned("db", "acme/db:1.0.0"), versioned("old", old, 1, mounts=False))
    histories("", new=[old, new])
    roll_out(mesh, versioned("new", new, 1, mounts=False), stops=["old"], fails=True)
    assert ("old" in mesh.running()) == returns


@pytest.mark.parametrize("running_tasks", [0, 1])
def test_a_successor_whose_tasks_all_wait_since_an_earlier_up_gets_new_ones(mesh, running_tasks):
    mesh.add(spec("old"), spec("new"))
    mesh.waiting, mesh.tasks = "insufficient resources", running_tasks
    with ServiceHandover(mesh, "new", {"may_stop": ["old"]}).own_turn() as running:
        assert wants_tasks(running["Spec"]) == bool(running_tasks)


def test_a_service_keeps_its_replicas_if_further_ones_find_no_room(mesh):
    mesh.add(spec("old"), spec("web"))
    scaled = spec("web", mode={"Replicated": {"Replicas": 9}})
    roll_out(mesh, scaled, may_stop=["old"], lacks_room=True, fails=True)
    assert mesh.specs == {"old": spec("old"), "web": spec("web")}


def test_a_service_keeps_its_ports_until_its_tasks_have_ended(mesh, monkeypatch):
    mesh.add(spec("old", 1))
    ports = []
    monkeypatch.setattr(
        predecessors.stopping,
        "await_no_tasks",
        lambda *_: ports.append(ports_of(mesh.specs["old"])),
    )
    predecessors.stop(mesh, "old", ["new"])
    assert (ports, ports_of(mesh.specs["old"])) == ([{1}], set())


LEAVES = {"leaves": {"back-id": ["back", "inner"]}}


@pytest.mark.parametrize("network", ["back-id", "other-id"])
def test_a_service_stops_before_its_rollout_only_if_it_is_in_a_network_that_is_deleted(
    mesh, network
):
    mesh.add(spec("web", 1, network=network))
    with ServiceHandover(mesh, "web", LEAVES).own_turn() as running:
        assert wants_tasks(running["Spec"]) == (network == "other-id")


def test_a_service_that_fails_to_leave_a_deleted_network_runs_again_in_its_successor(mesh):
    mesh.add(spec("web", 1))
    handover = ServiceHandover(mesh, "web", LEAVES)
    with suppress(PhoneError), handover.undone_on_failure(is_wanted=True):
        with handover.own_turn():
            mesh.post("", spec("web", 1, network="other-id"))
        clear(mesh, {"web"})
        raise PhoneError("crashed")
    assert mesh.specs == {"web": spec("web", 1, network="inner-id")}


def starts_during_the_stop(mesh, monkeypatch, start):
    """Calls ``start`` once the service is stopped, as a rollout in a different process would."""
    get = mesh.get

    def answer(path, filters=None):
        if path == "/nodes":
            return [{"ID": "node", "Status": {"State": "ready"}}]
        if path != "/tasks":
            return get(path, filters)
        if not mesh.running():
            start()
        return [mesh.task("web")]

    monkeypatch.setattr(mesh, "get", answer)
    monkeypatch.setattr(predecessors.stopping, "await_no_tasks", await_no_tasks)


def test_a_network_is_deleted_if_its_service_leaves_it_during_the_stop(mesh, monkeypatch):
    mesh.add(spec("web", 1))
    moved = spec("web", 1, network="other-id")
    starts_during_the_stop(mesh, monkeypatch, lambda: mesh.add(moved))
    clear(mesh, {"web"})
    assert (mesh.specs, [network["Name"] for network in mesh.networks]) == (
        {"web": moved},
        ["inner"],
    )


def test_a_networks_handover_says_so_if_another_failure_starts_its_service(mesh, monkeypatch):
    mesh.add(spec("web", 1))
    starts_during_the_stop(mesh, monkeypatch, lambda: resuming.resume(mesh, "web"))
    with pytest.raises(PhoneError, match="web uses it again after a different failure"):
        clear(mesh, {"web"})
    assert mesh.specs == {"web": spec("web", 1)}


IDLE = {"Replicated": {"Replicas": 0}}


def test_a_networks_services_run_again_if_the_run_ends_before_their_rollouts(mesh, end_run):
    mesh.add(spec("web", 1), spec("db"))
    clear(mesh, {"web", "db"})
    said = end_run()
    assert mesh.specs == {
        "web": spec("web", 1, network="inner-id"),
        "db": spec("db", network="inner-id"),
    }
    assert "the old web starts again" in said
    assert "the old db starts again" in said


@pytest.mark.parametrize("successors", [[], [spec("new", mode=IDLE)]])
def test_a_predecessor_runs_again_if_its_successor_never_got_its_spec(mesh, end_run, successors):
    mesh.add(with_volume(spec("old", 1)), *successors)
    predecessors.stop(mesh, "old", ["new"])
    assert "the old old starts again" in end_run()
    assert mesh.specs["old"] == with_volume(spec("old", 1))


@pytest.mark.parametrize("is_stopped", [False, True])
def test_a_predecessor_never_starts_on_the_volume_of_its_successor(mesh, end_run, is_stopped):
    mesh.add(with_volume(spec("db")))
    roll_out(mesh, with_volume(spec("pg")), stops=["db"], volumes=["data"])
    if is_stopped:
        predecessors.stop(mesh, "pg", ())
    assert "the old db stays stopped: it has handed over to pg" in end_run()
    assert [*mesh.running()] == ["pg"]


def test_a_service_does_not_start_beside_its_own_stopping_task(mesh, end_run):
    mesh.add(with_volume(spec("db")))
    predecessors.stop(mesh, "db", ())
    mesh.stopping.add("db")
    assert "the old db stays stopped" in end_run()
    assert not mesh.running()


def test_an_old_version_does_not_return_after_its_data_has_moved(mesh, end_run):
    mesh.add(spec("db"))
    handover = ServiceHandover(mesh, "db", {"stops_first": True})
    with suppress(PhoneError), handover.undone_on_failure(is_wanted=True), handover.own_turn():
        handover.make_final()
        raise PhoneError("no answer")
    assert "the old db stays stopped: its data has moved" in end_run()
    assert not mesh.running()


def test_nothing_starts_while_a_rollout_may_still_start_the_successor(mesh, end_run):
    mesh.add(spec("old", 1), spec("new", mode=IDLE))
    handover = ServiceHandover(mesh, "new", {"stops": ["old"]})
    with handover.undone_on_failure(is_wanted=True):
        handover.stop_predecessors()
        assert "the old old stays stopped" in end_run()
    assert not mesh.running()


def test_a_failed_successor_does_not_take_the_port_at_the_end_of_the_run(mesh, end_run):
    mesh.add(spec("old", 1))
    roll_out(mesh, spec("new", 1), stops=["old"], fails=True)
    assert (end_run(), mesh.running()) == ("", {"old": {1}})


def test_the_run_names_a_service_whose_network_is_gone(mesh, end_run):
    mesh.add(spec("web", 1))
    clear(mesh, {"web"})
    mesh.networks.clear()
    assert "the old web stays stopped: the network inner does not exist yet; correct" in end_run()


def test_the_run_names_a_service_whose_phone_is_off(mesh, end_run):
    mesh.add(spec("web", 1))
    clear(mesh, {"web"})
    mesh.waiting = "no suitable node"
    assert "the old web cannot start again yet: no suitable node" in end_run()


def test_the_run_names_what_may_be_stopped_if_no_manager_answers(mesh, end_run, monkeypatch):
    def refuse(_access):
        raise PhoneError("phone-1 is off")

    monkeypatch.setattr(unfinished, "manager_of", refuse)
    assert "may have left db, web stopped: phone-1 is off" in end_run("web", "db")


@pytest.mark.parametrize(
    ("status", "has_run"),
    [
        ({"State": "pending"}, False),
        ({"State": "rejected", "Err": "No such image"}, False),
        ({"State": "failed", "Err": "starting container failed: no such file"}, False),
        ({"State": "failed", "Err": "task: non-zero exit (1)"}, True),
        ({"State": "running"}, True),
    ],
)
def test_a_backup_is_advised_only_if_the_successor_has_run(mesh, monkeypatch, status, has_run):
    def fail(*_, **__):
        raise ServiceFailedError("phone-1 is down")

    monkeypatch.setattr(predecessors, "wait_converged", fail)
    mesh.add(with_volume(spec("db")))
    mesh.statuses["pg"] = status
    error = roll_out(mesh, with_volume(spec("pg")), stops=["db"], volumes=["data"], fails=True)
    assert "the old db does not start either" in error
    assert ("make restore" in error) == has_run


def test_no_backup_is_advised_if_only_the_network_was_new(mesh, monkeypatch):
    def fail(*_, **__):
        raise ServiceFailedError("phone-1 is down")

    monkeypatch.setattr(predecessors, "wait_converged", fail)
    mesh.add(with_volume(spec("db")))
    clear(mesh, {"db"})
    error = roll_out(mesh, with_volume(spec("db", network="inner-id")), fails=True)
    assert "the old db does not start either" in error
    assert "make restore" not in error


def test_a_completed_migration_still_counts_as_completed_after_a_failed_handover(mesh):
    migration = spec("migrate", mode={"Replicated": {"Replicas": 1}})
    migration["TaskTemplate"]["RestartPolicy"] = {"Condition": "on-failure"}
    mesh.add(migration, spec("web"))
    mesh.statuses["migrate"] = {"State": "complete"}
    clear(mesh, {"web", "migrate"})
    roll_out(mesh, spec("web", network="inner-id"), fails=True)
    assert is_kept_ended(mesh.get("/services/migrate"))


def with_clock(service_spec):
    mounts = [{"Type": "bind", "Source": "/etc/localtime"}]
    service_spec["TaskTemplate"]["ContainerSpec"] = {"Image": "x:1", "Mounts": mounts}
    return service_spec


@pytest.mark.parametrize("ports", [(1,), ()])
def test_a_predecessor_runs_again_if_a_trial_has_withdrawn_its_successor(mesh, end_run, ports):
    mesh.add(with_clock(spec("old", *ports)))
    roll_out(mesh, with_clock(spec("new", *ports)), stops=["old"])
    mesh.specs["new"] = _withdrawn(mesh.specs["new"])
    assert "the old old starts again" in end_run()
    assert mesh.running() == {"old": {*ports}}


@pytest.mark.parametrize("shared", [with_clock, with_volume])
@pytest.mark.parametrize("is_reverted", [False, True])
def test_a_predecessor_runs_again_beside_its_successors_old_spec(
    mesh, end_run, shared, is_reverted
):
    mesh.add(shared(spec("old", 1)), shared(spec("new", 2)))
    if is_reverted:
        roll_out(mesh, shared(spec("new", 1)), stops=["old"])
        mesh.add(shared(spec("new", 2)))
    else:
        predecessors.stop(mesh, "old", ["new"])
    assert "the old old starts again" in end_run()
    assert mesh.running() == {"old": {1}, "new": {2}}


@pytest.mark.parametrize("props", [{"may_stop": ["old"], "lacks_room": True}, {"stops": ["old"]}])
def test_a_successor_keeps_its_room_or_its_port_in_the_phones_network(mesh, end_run, props):
    mesh.add(spec("old", 1))
    roll_out(mesh, spec("new"), **props)
    assert "it has handed over to new" in end_run()
    assert [*mesh.running()] == ["new"]


@pytest.mark.parametrize(
    ("successor", "resumes"),
    [
        (spec("new", mode=IDLE), True),
        (spec("new"), False),
        (with_volume(spec("new", mode=IDLE)), False),
    ],
)
def test_the_record_of_release_0_10_is_read(mesh, histories, end_run, successor, resumes):
    histories(old=[OLD])
    old = versioned("old", OLD) | {"Mode": deepcopy(IDLE)}
    old["Labels"] |= {
        "cloudlet.stopped-for-handover": "2",
        "cloudlet.handover": '{"successors": ["new"], "was_running": true, "listened": [80]}',
    }
    mesh.add(old, successor)
    end_run()
    assert ("old" in mesh.running()) == resumes


def test_a_failure_does_not_start_a_service_whose_successor_is_about_to_come(mesh):
    mesh.add(spec("old", 1), spec("new", mode=IDLE))
    handover = ServiceHandover(mesh, "new", {"stops": ["old"]})
    with handover.undone_on_failure(is_wanted=True):
        handover.stop_predecessors()
        roll_out(mesh, spec("other"), fails=True)
        assert "old" not in mesh.running()


def test_a_failed_predecessor_does_not_return_to_the_volume_that_it_has_left(mesh, end_run):
    mesh.add(with_volume(spec("db")))
    handover = ServiceHandover(mesh, "db", {"stops_first": True})
    with suppress(PhoneError), handover.undone_on_failure(is_wanted=True):
        with handover.own_turn():
            mesh.add(spec("db"))
        roll_out(mesh, with_volume(spec("pg")), stops=["db"], volumes=["data"])
        raise PhoneError("crashed")
    assert "it has handed over to pg" in end_run()
    assert [*mesh.running()] == ["pg"]


def test_a_removed_service_does_not_start_again_once_it_is_drained(mesh, end_run, monkeypatch):
    monkeypatch.setattr(stopping, "_stop_tasks", lambda *_: None)
    mesh.add(spec("gone", 1))
    clear(mesh, {"gone"})
    stopping.drain(mesh, "gone")
    assert (end_run(), mesh.running(), mesh.specs["gone"]["Labels"]) == ("", {}, {})


@pytest.mark.parametrize("name", ["db", "pg"])
def test_nothing_resumes_an_old_version_after_its_data_has_moved(mesh, monkeypatch, name):
    mesh.add(spec("db"), spec("pg", mode=IDLE))
    props = {"stops_first": True} if name == "db" else {"stops": ["db"]}
    handover = ServiceHandover(mesh, name, props)
    with suppress(PhoneError), handover.undone_on_failure(is_wanted=True):
        handover.stop_predecessors()
        with handover.own_turn():
            handover.make_final()
            raise PhoneError("no answer")
    roll_out(mesh, spec("web", network="other-id"), fails=True)
    networks._resume(mesh, ["db"])
    later_run = unfinished._Run()
    monkeypatch.setattr(unfinished, "shared", lambda _: later_run)
    unfinished.watch({"swarm_id": "swarm"}, ())
    unfinished.end()
    assert "db" not in mesh.running()


def test_a_predecessor_does_not_start_on_the_data_of_a_successor_that_is_gone(
    mesh, histories, end_run
):
    mesh.add(versioned("old", OLD))
    histories(new=[OLD, NEW])
    replace_old(mesh, NEW)
    del mesh.specs["new"]
    assert f"the old old stays stopped: old has {OLD}, but {NEW} may have migrated" in end_run()
    assert not mesh.running()


@pytest.mark.parametrize("by_rollout", [False, True])
@pytest.mark.parametrize("hold", [holds.Hold.UPDATE, holds.Hold.NEWER_DATA, holds.Hold.MOVE])
def test_a_service_that_something_else_holds_is_named_as_stopped(mesh, end_run, hold, by_rollout):
    mesh.add(spec("db"))
    predecessors.stop(mesh, "db", ())
    update_spec(mesh, "/services/db", lambda own: holds.begin(own, hold))
    said = roll_out(mesh, spec("web"), fails=True) if by_rollout else end_run()
    assert "the old db stays stopped" in said
    assert holds.of(mesh.specs["db"]) == [hold]


def test_a_predecessor_that_a_trial_has_stopped_first_runs_again(mesh, end_run):
    mesh.add(spec("db"))
    holds.begin(mesh.specs["db"], holds.Hold.UPDATE)
    predecessors.stop(mesh, "db", ["pg"])
    holds.end(mesh.specs["db"], holds.Hold.UPDATE)
    assert "the old db starts again" in end_run()
    assert mesh.specs == {"db": spec("db")}


def test_unreadable_tasks_do_not_prevent_a_rollback(mesh, monkeypatch):
    def refuse(*_, **__):
        raise PhoneError("no answer")

    mesh.add(spec("web"))
    handover = ServiceHandover(mesh, "web", None)
    with handover.own_turn():
        monkeypatch.setattr(mesh, "get", refuse)
    assert not handover.has_new_version_run()


def test_a_run_that_deploys_only_the_successor_asks_for_no_correction(mesh, end_run):
    mesh.add(spec("old", 1))
    roll_out(mesh, spec("new", 1), stops=["old"])
    assert end_run().endswith("it has handed over to new; run `make up`\n")


@pytest.mark.parametrize("by_rollout", [False, True])
def test_a_completed_job_that_stays_stopped_is_named(mesh, end_run, by_rollout):
    mesh.add(spec("job", mode={"ReplicatedJob": {}}))
    mesh.statuses["job"] = {"State": "complete"}
    clear(mesh, {"job"})
    said = roll_out(mesh, spec("web", network="inner-id"), fails=True) if by_rollout else end_run()
    assert "the old job stays stopped" in said
