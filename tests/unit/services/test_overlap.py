"""Which services start their new task before the old one stops."""

from contextlib import nullcontext

import pytest

from components.compose.identifiers import PHONE_LABEL
from components.remote.ssh import PhoneError
from components.services import overlap, rollback, task_memory
from components.services.specs.drift import changed_keys
from components.services.specs.fingerprints import spec_digest, spec_parts
from components.services.specs.update_order import starting_first
from components.stacks.rollouts.start_first import may_start_first
from tests.support.fake_manager import Manager
from tests.unit.names.test_lab_names import preview, read  # noqa: F401  (a fixture)

MB = 2**20
ORDERS = ("delay: 1s", "delay: 1s, order: stop-first")


def web(root, text, **settings):
    return read(root, text, "volumes: {data: {}}", **settings).stacks["wiki"].services["web"]


@pytest.mark.parametrize("routing", ["mesh", "host"])
@pytest.mark.parametrize(
    ("text", "starts_first"),
    [
        ("ports: ['80:80']", True),
        ("deploy: {replicas: 2, update_config: {delay: 1s}}", True),
        ("volumes: ['data:/data:ro', '/etc/localtime:/etc/localtime:ro'], tmpfs: /run", True),
        ("volumes: ['data:/data']", False),
        ("volumes: ['data:/data'], deploy: {labels: {cloudlet.one-writer: 'false'}}", False),
        ("volumes: ['/data']", False),
        ("volumes: ['/srv/photos:/photos:ro']", False),
        ("volumes: ['/var/run/docker.sock:/var/run/docker.sock']", False),
        ("deploy: {update_config: {order: stop-first}}", False),
        ("deploy: {labels: {cloudlet.one-task: 'true'}}", False),
        ("deploy: {placement: {max_replicas_per_node: 1}}", False),
        ("ports: [{target: 22, published: 2222, mode: host}]", False),
        ("deploy: {mode: replicated-job}", False),
        ("x-cloudlet-schedule: {cron: '0 3 * * *'}", False),
    ],
)
def test_only_a_service_that_can_run_twice_starts_first(tmp_path, routing, text, starts_first):
    assert may_start_first(web(tmp_path, text, routing=routing)) is starts_first


@pytest.mark.parametrize(("routing", "starts_first"), [("mesh", True), ("host", False)])
def test_a_second_port_is_an_obstacle_only_with_host_routing(tmp_path, routing, starts_first):
    assert may_start_first(web(tmp_path, "ports: ['2222:22']", routing=routing)) is starts_first


def test_a_service_without_a_hostname_or_in_the_phones_network_stops_first(tmp_path):
    assert not may_start_first(web(tmp_path, "ports: ['80:80']", names={}))
    on_host = {"names": {"wiki": "wiki_web:8123"}, "stacks": {"wiki": {"compose": "wiki.yml"}}}
    assert not may_start_first(web(tmp_path, "network_mode: host", **on_host))


def test_the_choice_of_the_order_is_in_no_digest(tmp_path):
    free, fixed = (web(tmp_path, f"deploy: {{update_config: {{{it}}}}}") for it in ORDERS)
    assert spec_digest(free, ()) == spec_digest(fixed, ())
    assert spec_parts(free, (), ()) == spec_parts(fixed, (), ())


def spec(image="web:2", reserved=0, **more):
    resources = {"Reservations": {"MemoryBytes": reserved * MB}} if reserved else {}
    template = {"ContainerSpec": {"Image": image}, "Resources": resources}
    return {"Name": "wiki_web", "Labels": {}, "TaskTemplate": template, **more}


@pytest.mark.parametrize("more", [{}, {"UpdateConfig": {"Parallelism": 2, "Order": "stop-first"}}])
def test_the_chosen_order_is_no_drift_but_one_that_somebody_has_set_is(more):
    chosen = starting_first(spec(**more))
    assert chosen["UpdateConfig"]["Parallelism"] == (2 if more else 1)
    assert changed_keys(spec(**more), chosen) == []
    assert changed_keys(spec(**more), chosen | {"Labels": {}}) == ["deploy.update_config"]


@pytest.fixture
def order(monkeypatch):
    """Returns the order of an update on a phone with 1200 MB, whose old task uses 300 MB."""

    def choose(available, new=None, *, state="running"):
        def run_script(_session, _script, container, **_options):
            if available is None:
                raise PhoneError("phone-1: no answer")
            sizes = {
                container: 300,
                "MemTotal": 1200,
                "ForContainers": 1000,
                "MemAvailable": available,
            }
            return "Welcome\n" + "".join(f"{name} {size * MB}\n" for name, size in sizes.items())

        monkeypatch.setattr(task_memory, "run_script", run_script)
        monkeypatch.setattr(overlap, "required_host", lambda *_: None)
        monkeypatch.setattr(task_memory.logins, "connect", nullcontext)
        new, said = new or spec(), []
        task = {"NodeID": "n", "Spec": new["TaskTemplate"], "DesiredState": "running"}
        description = {"Resources": {"MemoryBytes": 1200 * MB}}
        manager = Manager(
            tasks=[task | {"Status": {"State": state, "ContainerStatus": {"ContainerID": "c"}}}],
            nodes=[
                {
                    "ID": "n",
                    "Spec": {"Labels": {PHONE_LABEL: "phone-1"}},
                    "Description": description,
                }
            ],
        )
        sent = overlap.with_order(manager, new, spec("web:1"), said.append, restarts=False)
        return sent.get("UpdateConfig", {}).get("Order") or "".join(said).partition("because ")[2]

    return choose


@pytest.mark.parametrize(
    ("available", "reserved", "result"),
    [
        (500, 0, "start-first"),
        (499, 0, "phone-1 lacks the memory for both"),
        (900, 600, "start-first"),
        (900, 601, "phone-1 cannot reserve the resources of both"),
        (None, 0, "its use of memory is unknown (phone-1: no answer)"),
    ],
)
def test_the_new_task_starts_first_only_if_its_phone_has_room(order, available, reserved, result):
    assert order(available, spec(reserved=reserved)) == result


def test_parallel_updates_do_not_count_on_the_same_memory(order):
    assert [order(800) for _ in range(3)] == [
        *["start-first"] * 2,
        "phone-1 lacks the memory for both",
    ]


def test_no_phone_is_asked_if_no_running_task_is_replaced(order):
    assert order(None, spec("web:1", Labels={"a": "b"})) == order(None, state="failed") == ""


def test_a_paused_update_goes_on_in_the_order_of_the_file():
    paused = {
        "ID": "s",
        "Spec": starting_first(spec(Mode={"Replicated": {"Replicas": 1}})),
        "Version": {"Index": 1},
        "UpdateStatus": {"State": "paused"},
    }
    manager = Manager(services__wiki_web=paused, tasks=[])
    rollback.resume(manager, "wiki_web", as_seen=False, rolls_back=False)
    ((_, sent, _),) = manager.sent
    assert (sent["UpdateConfig"]["Order"], sent["Labels"]) == ("stop-first", {})
