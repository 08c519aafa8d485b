"""After a new router, nothing pretends that the old swarm works, and `take-over` ends it."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import phone_problems
from cloudlet.operations.monitoring.status import ClusterStatus
from cloudlet.operations.phones import adopt
from cloudlet.operations.swarm import moved
from components.members import addresses, joining, reaching
from components.members.swarm_init import SwarmInitProvider, SwarmSettings
from components.phones.survey import LocalNode, parse
from components.remote.engine_api import NoLeaderError
from components.remote.ssh import PhoneError, UnreachableError
from tests.support.fake_swarm import SWARM, Node, Swarm
from tests.support.membership_samples import PROVIDER, host, props, three_managers
from tests.support.operations_samples import lab, manager, node, phone, seen

pytestmark = pytest.mark.usefixtures("clock")

OLD = "10.9.9.9"
TAKE_OVER = "`make take-over` makes a new swarm"


def member(name, advertised, *, is_manager=True, has=None):
    own = LocalNode(state="active", node_id=f"id-{name}", address=advertised, is_manager=is_manager)
    return seen(name, swarm=own, addresses=has or ("172.18.0.1", phone(name).address))


def problems(roles, surveys, nodes=None):
    phones = {name: phone(name, role) for name, role in roles.items()}
    cluster = ClusterStatus(phones=surveys, nodes=nodes, no_nodes="" if nodes else "no leader")
    return [*phone_problems.problems(phones, cluster)]


def test_the_survey_has_the_phones_addresses_and_role(phone):
    printed = phone.succeeds("survey.sh", "cloudlet") + "swarm_manager=true\n"
    found = parse(printed, asked_at=0, answered_at=0)
    assert (found.addresses, found.swarm.is_manager) == (("192.168.8.12",), True)


@pytest.mark.parametrize("nodes", [[manager("phone-1")], None], ids=["leads", "no leader"])
def test_status_names_the_old_address_of_the_managers_and_no_other_remedy(nodes):
    (problem,) = problems({"phone-1": "manager"}, {"phone-1": member("phone-1", OLD)}, nodes)
    assert problem.kind == "address-changed"
    assert f"still advertises phone-1 at {OLD}" in problem.message
    assert TAKE_OVER in problem.message


def test_a_single_phone_with_a_new_address_only_joins_again():
    surveys = {
        "phone-1": member("phone-1", "192.168.8.11"),
        "phone-2": member("phone-2", OLD, is_manager=False),
        "phone-3": member("phone-3", "192.168.8.13", is_manager=False, has=("192.168.8.77",)),
    }
    roles = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
    nodes = [manager("phone-1"), node("phone-2"), node("phone-3")]
    rejoins, stale_file = problems(roles, surveys, nodes)
    assert rejoins.message == (
        f"Swarm advertises phone-2 at {OLD}, which the phone no longer has; with `make refresh up` "
        "it joins again"
    )
    assert "write its new address into phones.phone-3.address" in stale_file.message


@pytest.mark.parametrize(
    "second",
    [
        member("phone-2", "192.168.8.12"),
        member("phone-2", "192.168.8.12", has=("172.16.42.1",)),
        member("phone-2", OLD, has=(OLD, "192.168.8.12")),
        UnreachableError("phone-2 does not answer"),
    ],
    ids=["stays", "wifi is off", "two addresses", "off"],
)
def test_a_swarm_has_not_moved_while_a_manager_may_have_its_address(second):
    configured = {name: phone(name).address for name in ("phone-1", "phone-2")}
    surveys = {"phone-1": member("phone-1", OLD), "phone-2": second}
    assert addresses.moved_managers(surveys, configured) == {}


@pytest.fixture
def alone(monkeypatch):
    """The only manager m1 advertises its old address."""
    swarm = Swarm(a=Node(hostname="m1", role="manager", address=OLD))
    swarm.patch(monkeypatch)
    survey = member("phone-1", OLD, has=("10.0.1.1",))
    monkeypatch.setattr(addresses, "survey", lambda _host: survey)
    return swarm


def only_manager(address):
    return {"managers": [{**host("m1"), "address": address}], "leaders": ["m1"]}


def test_up_stops_instead_of_keeping_or_taking_over_such_a_swarm(alone):
    more = {"settings": SwarmSettings().to_inputs(), "token_epoch": 0}
    old, new = only_manager(OLD) | more, only_manager("10.0.1.1") | more
    with pytest.raises(PhoneError, match=TAKE_OVER):
        SwarmInitProvider().update(SWARM, old, new)
    with pytest.raises(PhoneError, match=TAKE_OVER):
        SwarmInitProvider().create(new)
    assert alone.log == []


@pytest.mark.parametrize(("name", "role"), [("m1", "manager"), ("w2", "worker")])
def test_no_phone_joins_at_the_old_address(alone, name, role):
    with pytest.raises(PhoneError, match=TAKE_OVER):
        PROVIDER.create(props(name, role, **only_manager("10.0.1.1")))
    assert alone.log == []


@pytest.mark.parametrize("answers", ["with an error", "not in time"])
def test_a_phone_that_reaches_no_manager_fails_once_with_the_cause(monkeypatch, answers):
    three_managers(monkeypatch)
    requests = []

    def request(_phone, body):
        requests.append(body)
        if answers == "with an error":
            raise NoLeaderError("w2", 503, "code = Unavailable desc = no route to host")
        return False

    monkeypatch.setattr(joining, "_request_join", request)
    monkeypatch.setattr(reaching, "connects", lambda *_: False)
    monkeypatch.setattr(reaching, "RETRY_TIMEOUT_SECONDS", 0)
    with pytest.raises(PhoneError, match=r"w2 cannot join .* connect to a manager at m1:2377, m2"):
        PROVIDER.create(props("w2"))
    assert len(requests) == 1


NO_ALPN = (
    'code = Unavailable desc = connection error: desc = "transport: authentication handshake '
    "failed: credentials: cannot check peer: missing selected ALPN property. If you upgraded"
)


@pytest.fixture
def scripts(monkeypatch):
    ran = []
    three_managers(monkeypatch)
    monkeypatch.setattr(joining, "connect", lambda _: nullcontext())
    monkeypatch.setattr(joining, "run_script", lambda _, name: ran.append(name))
    monkeypatch.setattr(reaching, "connects", lambda *_: True)
    return ran


def test_a_docker_that_refuses_an_old_manager_restarts_and_joins(monkeypatch, scripts):
    accepted = joining._request_join

    def request(phone, body):
        if not scripts:
            raise NoLeaderError("w2", 503, NO_ALPN)
        return accepted(phone, body)

    monkeypatch.setattr(joining, "_request_join", request)
    PROVIDER.create(props("w2"))
    assert scripts == ["restart_docker.sh"]


@pytest.mark.parametrize("is_in_background", [False, True])
def test_a_docker_that_keeps_refusing_an_old_manager_is_not_called_leaderless(
    monkeypatch, scripts, is_in_background
):
    def request(_phone, _body):
        if not is_in_background:
            raise NoLeaderError("w2", 503, NO_ALPN)
        failed = {"LocalNodeState": "error", "NodeID": "", "Error": NO_ALPN}
        monkeypatch.setattr(joining, "swarm_state", lambda _: failed)
        monkeypatch.setattr(joining, "_refuse_moved_swarm", lambda *_: None)
        monkeypatch.setattr(joining, "_leave_old_swarm", lambda *_: None)
        return False

    monkeypatch.setattr(joining, "_request_join", request)
    with pytest.raises(PhoneError, match=r"w2 cannot join .* older than 28\. Upgrade Docker"):
        PROVIDER.create(props("w2"))
    assert len(scripts) == 1


def test_the_managers_leave_last_so_that_a_second_run_still_finds_the_moved_swarm(
    monkeypatch, tmp_path
):
    made = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"})
    surveys = {
        "phone-1": member("phone-1", OLD),
        "phone-2": member("phone-2", "10.9.9.8", is_manager=False),
        "phone-3": replace(
            seen("phone-3"), swarm=LocalNode(state="inactive", node_id="", address="")
        ),
    }
    steps, broken = [], {"phone-2"}

    def engine(host, _seconds):
        if host.name in broken:
            raise UnreachableError(f"{host.name} does not answer")
        return nullcontext(SimpleNamespace(post=lambda path, force: steps.append(host.name + path)))

    def no_leader(*_):
        raise OperationError("no manager answers")

    monkeypatch.setattr(addresses, "survey", lambda host: surveys[host.name])
    monkeypatch.setattr(moved.running, "ask_manager", no_leader)
    monkeypatch.setattr(moved, "engine", engine)
    monkeypatch.setattr(moved, "stop_containers", lambda *_: steps.append("stop"))
    swarm = moved.find(made)
    assert "Stacks that somebody made in Portainer do not come back" in swarm.question()
    with pytest.raises(OperationError, match="run `make take-over` again"):
        moved.end(made, swarm, print)
    broken.clear()
    moved.end(made, swarm, print)
    assert steps == ["stop", "stop", "phone-2/swarm/leave", "phone-1/swarm/leave"]


def test_a_manager_restored_at_a_new_address_is_reported_works_alone_and_takes_no_phone(
    monkeypatch,
):
    address = phone("phone-1").address
    survey = member("phone-1", address)
    survey = replace(survey, swarm=replace(survey.swarm, raft_address=OLD))
    (problem,) = problems({"phone-1": "manager"}, {"phone-1": survey}, [manager("phone-1")])
    assert TAKE_OVER in problem.message
    monkeypatch.setattr(addresses, "survey", lambda _host: survey)
    hosts = {address: SimpleNamespace(name="phone-1")}
    addresses.refuse_moved_swarm(hosts)
    with pytest.raises(PhoneError, match=TAKE_OVER):
        addresses.refuse_moved_swarm(hosts, for_join=True)


@pytest.mark.parametrize(
    ("now", "commands"),
    [
        ({"a": OLD, "b": OLD, "c": "new"}, ["up"]),
        ({"a": "new", "b": OLD}, ["take-over", "up"]),
        ({"a": "new", "b": "new"}, ["take-over"]),
    ],
)
def test_adopt_advises_take_over_when_managers_have_new_addresses(now, commands):
    inputs = ({"phone": {"name": it}, "address": OLD, "role": "manager"} for it in "ab")
    resources = [
        {"type": "pulumi-python:dynamic/cloudlet:Membership", "inputs": it} for it in inputs
    ]
    advice = adopt.advise(
        SimpleNamespace(name="lab"), {"deployment": {"resources": resources}}, now
    )
    assert [it.split()[1] for it in advice.split("`")[1::2]] == commands
