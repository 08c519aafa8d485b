"""What `preview`, `up` and `status` make of a stack with failover."""

import json
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import Mock

import pulumi
import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover import standbys, switchover
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.volumes import homes, move
from cloudlet.program import inputs
from components.placement.groups import VolumeGroup, volume_groups
from components.remote.ssh import PhoneError
from components.storage.failover import standby
from components.storage.failover.failover_resources import FailoverProvider
from components.storage.volumes import in_swarm
from components.storage.volumes.scan_model import Copy, HomeError, Kind
from tests.support.keys import private_key
from tests.support.volume_scans import VOLUME, live, scan, snapshot

DATA = "volumes: ['one:/d']"
GROUP = VolumeGroup(stack="s", volumes={"s_one": {}}, services={"s_db": []}, failover=True)


@pytest.fixture
def read(tmp_path):
    def read(*services, managers=3, routing="mesh", other="image: web", **own):
        lines = "".join(f"  s{n}: {{image: db, {keys}}}\n" for n, keys in enumerate(services))
        (tmp_path / "s.yml").write_text(
            f"services:\n{lines}volumes: {{one: {{}}, two: {{}}}}\n"
            "networks: {outside: {external: true, name: host}}"
        )
        (tmp_path / "o.yml").write_text(
            f"services: {{web: {{{other}}}}}\nvolumes: {{s_one: {{external: true}}}}"
        )
        private_key(tmp_path / "id")
        phones = {
            f"p{n}": {"address": f"10.0.0.{n}", "role": "manager" if n <= managers else "worker"}
            for n in (1, 2, 3)
        }
        values = {
            "cloudlet:phones": json.dumps(phones),
            "cloudlet:ssh": json.dumps({"user": "me", "privateKeyFile": "id"}),
            "cloudlet:routing": routing,
            "cloudlet:stacks": json.dumps(
                {"s": {"file": "s.yml", **(own or {"failover": True})}, "o": {"file": "o.yml"}}
            ),
        }
        return inputs.read(values, encrypted=(), project="cloudlet", root=tmp_path)

    return read


def test_all_volumes_of_a_protected_stack_have_one_home(read):
    lab = read(DATA, "volumes: ['two:/d']")
    (group,) = volume_groups(lab.stacks.values(), protected=lab.storage.stores)
    assert (group.label, group.failover, lab.storage.stores) == ("s_one, s_two", True, {"s": 2048})


@pytest.mark.parametrize(
    ("service", "lab", "reason"),
    [
        (DATA, {"managers": 1}, "the lab has 1 of the 3 managers"),
        ("init: true", {}, "the stack has no volume to replicate"),
        ("volumes: ['/srv/x:/x']", {}, "the stack has no .* Keep its data in a named volume"),
        *(
            (f"{DATA}, deploy: {{placement: {{constraints: [{it}]}}}}", {}, f"s_s0 needs {it}, and")
            for it in ("node.hostname == p1", "node.id != x", "engine.labels.disk == ssd")
        ),
        (
            DATA + ", deploy: {placement: {constraints: [node.labels.cloudlet.phone == p1]}}",
            {},
            "no second phone may run s_s0, because s_s0 needs node.labels.cloudlet.phone == p1",
        ),
        (DATA + ", ports: ['80:80']", {"routing": "host"}, "no second phone .* give the service a"),
        ("volumes: ['one:/d', '/srv/x:/x']", {}, "s0 writes to /srv/x, which gets no standby"),
        (DATA + ", networks: [outside]", {}, "s0 is on the host's network"),
        (DATA, {"other": "image: web, volumes: ['s_one:/d']"}, "o_web also uses s_one"),
    ],
)
def test_the_preview_refuses_what_cannot_work(read, service, lab, reason):
    with pytest.raises(pulumi.RunError, match=f"stacks.s.failover: {reason}"):
        read(service, **lab)


def test_a_constraint_on_the_processor_is_no_obstacle(read):
    placed = ", deploy: {placement: {constraints: [node.platform.arch == aarch64]}}"
    assert read(DATA + placed).storage.stores == {"s": 2048}


def test_the_preview_refuses_a_store_that_is_too_small_for_btrfs(read):
    with pytest.raises(pulumi.RunError, match=r"stacks.s.failoverSize: .* write 100m or more"):
        read(DATA, failover=True, failoverSize="8 MB")


def test_the_preview_warns_of_a_size_without_failover(read):
    warning = "stacks.s.failoverSize has no effect alone"
    assert any(warning in line for line in read(DATA, failoverSize="8g").warnings)
    assert not any(warning in it for it in read(DATA, failover=False, failoverSize="8g").warnings)


@pytest.mark.parametrize(
    ("stack", "reason"),
    [
        ("notes", "no phone that answers protects notes"),
        ("ntoes", "the lab's file protects no stack ntoes; did you mean notes"),
        ("shop", "the lab's file protects no stack shop; write failover: true"),
        ("shopp", "the lab's file protects no stack shopp; did you mean shop"),
    ],
)
def test_failover_by_hand_says_why_it_finds_no_stack(monkeypatch, stack, reason):
    monkeypatch.setattr(standby.on_phones, "run", Mock(side_effect=PhoneError("a is off")))
    found = homes.Homes(groups=[], scan=scan(), hosts=dict.fromkeys("abc"), swarm_id="")
    monkeypatch.setattr(homes, "find_deployed_homes", lambda _lab: found)
    configured = Mock(stores={"notes": 2048}, stacks=["notes", "shop"])
    lab = DeployedLab(stack=Mock(), configured=configured, hosts={}, swarm_id="")
    with pytest.raises(OperationError, match=reason):
        switchover.fail_over(lab, stack, print, yes=True)


@pytest.mark.parametrize("removed", ["b", ""])
def test_failover_by_hand_leads_back_to_up_if_the_phones_were_faster(monkeypatch, removed):
    record = "2 a - b"
    copies = scan(live("a", is_open=True), silent="b", removed=removed, records={"a": record})
    found = homes.Homes(groups=[], scan=copies, hosts=dict.fromkeys("abc"), swarm_id="")
    protected = standby.Protected(stack="s", reports={"a": {"record": record, "volumes": VOLUME}})
    monkeypatch.setattr(homes, "find_deployed_homes", lambda _lab: found)
    monkeypatch.setattr(standby, "ask", lambda _hosts: {"s": protected})
    lab = DeployedLab(stack=Mock(), configured=Mock(), hosts={}, swarm_id="")
    with pytest.raises(OperationError, match=r"^a serves s") as refusal:
        switchover.fail_over(lab, "s", print, yes=True)
    assert (" up` can continue" in str(refusal.value)) == bool(removed)


def test_the_preview_warns_of_a_service_that_may_stay_stopped(read):
    lab = read(DATA + ", deploy: {restart_policy: {condition: on-failure}}")
    assert any("may keep it stopped" in line for line in lab.warnings)
    assert not any("may keep it stopped" in line for line in read(DATA).warnings)


def test_the_preview_refuses_32_bits_beside_64_unless_a_constraint_parts_them():
    kinds = {"a": "armv7l", "b": "aarch64", "c": "aarch64"}
    nodes = [
        {"name": name, "role": "manager", "labels": {"kind": kind}, "architecture": kind}
        for name, kind in kinds.items()
    ]

    def check(*constraints):
        FailoverProvider().check(
            {}, {"nodes": nodes, "stacks": {"s": {"constraints": constraints}}}
        )

    check("node.labels.kind == aarch64")
    with pytest.raises(PhoneError, match=r"stacks.s.failover: 32-bit phones \(a\) and 64-bit"):
        check()


def protected(record, lacking=(), **phones):
    usual = {"record": record, "volumes": "s_one", "role": "none", "lag": "20", "late": "300"}
    reports = {name: usual | {"data": "none"} | own for name, own in phones.items()}
    return {"s": standby.Protected(stack="s", reports=reports, without_btrfs=lacking)}


def test_up_refuses_a_kernel_without_btrfs_only_on_a_phone_that_fits(monkeypatch):
    monkeypatch.setattr(standby, "ask", lambda *_: protected("0 - - -", lacking=["c"]))
    elsewhere = VolumeGroup(
        stack="s", volumes={}, services={"s_db": ["node.role == worker"]}, failover=True
    )
    standby.check_kernels([elsewhere], scan(), dict.fromkeys("abc"))
    with pytest.raises(HomeError, match="the kernel of c lacks btrfs"):
        standby.check_kernels([GROUP], scan(), dict.fromkeys("abc"))


def messages(known, *nodes):
    return {it.kind: it.message for it in standbys.problems(known, nodes)}


@pytest.mark.parametrize("phone", "abc")
def test_status_names_each_phone_whose_program_does_not_run(phone):
    phones = {name: {"looping": "no" if name == phone else "yes"} for name in "abc"}
    message = messages(protected("2 a b -", **phones))["failover-broken"]
    assert f"cloudlet-failover does not run on {phone}; `make refresh up`" in message


def test_status_does_not_call_a_home_without_the_program_silent():
    known = {"s": replace(protected("2 a b -", b={})["s"], without_program=["a"])}
    (message,) = messages(known).values()
    assert "cloudlet-failover is missing on a; `make refresh up`" in message


def test_status_names_a_fence_that_cannot_be_set():
    known = protected("2 a b -", a={"fence.error": "Not supported"})
    assert "a cannot set the fence" in messages(known)["failover-broken"]


@pytest.mark.parametrize(
    ("state", "availability", "is_fit"),
    [("ready", "active", True), ("ready", "pause", False), ("down", "active", False)],
)
def test_status_names_a_standby_on_which_swarm_starts_no_task(state, availability, is_fit):
    same = {"id": "b", "phone": "b", "hostname": "b", "role": "worker"}
    node = SwarmNode(
        **same, state=state, availability=availability, leader=False, reachable=True, index=1
    )
    found = messages(protected("2 a b -", a={}, b={}), node)
    assert ("standby b, which cannot take over" in found.get("standby-late", "")) != is_fit


def test_status_says_why_a_home_stops_when_the_majority_is_lost():
    message = messages(protected("2 a b -", a={"open": "no"}))["standby-late"]
    assert "reaches neither its standby b nor a quorum" in message
    assert "make recover" in message


@pytest.mark.parametrize(
    ("record", "home", "expected"),
    [
        ("2 a b -", {"used": "84"}, None),
        ("2 a b -", {"used": "85"}, ("store-full", "raise stacks.s.failoverSize")),
        ("2 a b -", {"lag": "150", "transfer.error": "No space"}, ("standby-late", "(No space)")),
        ("2 a - b", {}, ("standby-late", "s has no standby")),
        ("2 c a -", {}, ("standby-late", "c, which does not answer")),
        ("0 - - -", {}, ("standby-late", "is not protected yet")),
    ],
)
def test_status_reports_a_late_standby_and_a_full_store(record, home, expected):
    found = list(standbys.problems(protected(record, a=home)))
    assert [(it.kind, expected[1] in it.message) for it in found] == (
        [(expected[0], True)] if expected else []
    )


def test_the_table_has_the_age_of_the_standby_and_the_writes_of_both_phones():
    known = protected(
        "2 a b -",
        a={"role": "home", "used": "12", "written": "1460000000"},
        b={"role": "standby", "used": "9", "written": "0"},
    )
    assert [" ".join(line.split()) for line in standbys.report(known)[1:]] == [
        "s a home - 12 % full 1460 MB",
        "s b standby 20 s 9 % full 0 MB",
    ]
    assert [dict(zip(standbys.KEYS, row, strict=True)) for row in standbys.rows(known)][1] == {
        "stack": "s",
        "phone": "b",
        "role": "standby",
        "ageSeconds": 20,
        "usedPercent": 9,
        "writtenMBPerDay": 0,
    }


@pytest.mark.parametrize("target", "abc")
def test_move_without_a_copy_refuses_a_protected_volume_even_for_a_silent_phone(
    monkeypatch, target
):
    seen = scan(live("a", is_open=True), snapshot("b"), agreed="2 a b -", silent="c")
    found = homes.Homes(groups=[GROUP], scan=seen, hosts={}, swarm_id="")
    monkeypatch.setattr(homes, "find_homes", lambda _lab: found)
    monkeypatch.setattr(move.homes, "exclusive", lambda *_: nullcontext())
    with pytest.raises(OperationError, match="only its standby has data"):
        move.move(Mock(swarm_id="x"), VOLUME, target, print, copy=False, yes=True)


@pytest.fixture
def wait(monkeypatch):
    """Waits until ``a`` serves. ``facts`` makes its report from the seconds that have passed."""
    clock = Mock(now=0)
    monkeypatch.setattr(standby.clock, "now", lambda: clock.now)
    monkeypatch.setattr(
        standby.clock, "sleep", lambda it: setattr(clock, "now", clock.now + 10 * it)
    )
    monkeypatch.setattr(standby.on_phones, "run", Mock())

    def wait(facts):
        monkeypatch.setattr(
            standby, "ask", lambda *_: protected("2 a - -", a=facts(clock.now), b={})
        )
        standby.wait({"a": "a", "b": "b"}, "s", lambda now: now.fact("a", "open") == "yes")

    return wait


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        (lambda _: {"looping": "no"}, "cloudlet-failover had stopped or hung"),
        (lambda _: {"looping": "yes", "work": "7"}, "cloudlet-failover ran. Its log is empty"),
        (lambda seconds: {"log": "no leader" if seconds == 50 else ""}, "Its log ends: no leader"),
    ],
)
def test_a_wait_without_progress_fails_with_the_reason_and_restarts_the_loop(wait, facts, reason):
    with pytest.raises(PhoneError, match=f"a: no progress with s for 300 s.*{reason}"):
        wait(facts)
    assert standby.clock.now() < 330
    standby.on_phones.run.assert_called_once_with("a", standby.SETUP, "start")


def test_a_loop_that_does_not_start_again_hides_no_reason(wait):
    standby.on_phones.run.side_effect = PhoneError("a: the service did not start")
    with pytest.raises(PhoneError, match=r"(?s)no leader.*the service did not start"):
        wait(lambda _: {"log": "no leader"})


def test_a_transfer_that_progresses_may_take_long(wait):
    wait(lambda seconds: {"work": str(seconds // 200), "open": "yes" if seconds > 3000 else "no"})
    standby.on_phones.run.assert_not_called()


def test_down_switches_failover_off_although_the_phones_just_choose_a_standby(monkeypatch):
    switch_off = Mock(side_effect=[in_swarm.RecordChangedError(), None])
    monkeypatch.setattr("components.storage.failover.switching.switch_off", switch_off)
    monkeypatch.setattr("components.storage.failover.switching.rescue", rescue := Mock())
    monkeypatch.setattr(standby, "ask", lambda *_: protected("2 a - b", a={}))
    FailoverProvider().delete("", {"phones": {}})
    assert (switch_off.call_count, rescue.call_count) == (2, 0)


def test_a_hand_over_that_the_home_has_given_up_fails_at_once():
    def seen(record, **facts):
        return switchover.has_handed_over("b", protected(record, a=facts, b={})["s"])

    assert not seen("2 a b -", open="yes", wanted="b")
    assert not seen("2 a b -", open="no", wanted="")
    assert seen("3 b a -", open="no", wanted="")
    with pytest.raises(PhoneError, match="a did not hand s over"):
        seen("3 a - b", open="yes", wanted="")


def test_failover_to_an_old_snapshot_first_names_a_newer_scheduled_backup(monkeypatch):
    copies = scan(snapshot("b", written=1000), agreed="3 a - b", silent="a")
    found = homes.Homes(groups=[], scan=copies, hosts=dict.fromkeys("abc"), swarm_id="")
    protected = standby.Protected(stack="s", reports={"b": {"volumes": VOLUME}})
    newer = Copy(volume=VOLUME, phone="c", kind=Kind.SCHEDULED, written=9000)
    monkeypatch.setattr(homes, "find_deployed_homes", lambda _lab: found)
    monkeypatch.setattr(standby, "ask", lambda _hosts: {"s": protected})
    monkeypatch.setattr(switchover.inventory, "with_ages", lambda it, *_: it)
    monkeypatch.setattr(switchover.inventory, "newest_scheduled", Mock(return_value=newer))
    for name in ("_check_target", "_take_over", "confirm"):
        monkeypatch.setattr(switchover, name, Mock())
    lab = DeployedLab(
        stack=Mock(), configured=Mock(backup=Mock(password=None)), hosts={}, swarm_id=""
    )
    switchover.fail_over(lab, "s", print, yes=True)
    assert (
        f"which stays: {switchover.advice.describe(newer)}" in switchover.confirm.call_args.args[0]
    )


@pytest.mark.parametrize(
    ("answering", "advice"),
    [
        ("", "no phone reports it; switch a, b on"),
        ("a", "switch b on"),
        ("ab", "not protected yet"),
    ],
)
def test_status_does_not_take_silent_phones_for_an_unprotected_stack(
    monkeypatch, answering, advice
):
    def run(host, *_):
        if host not in answering:
            raise PhoneError("does not answer")
        return "btrfs"

    monkeypatch.setattr(standby.on_phones, "run", run)
    found = standby.ask({"a": "a", "b": "b"}, ["s"])
    assert advice in messages(found)["standby-late"]
    with pytest.raises(OperationError, match="no phone that answers protects s"):
        switchover.hand_over(Mock(), found["s"], "b", print)
