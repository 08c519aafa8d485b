"""The phones' own program that moves services away from a phone that is hot or nearly empty."""

from __future__ import annotations

import pytest

from components.remote import shell
from tests.support.fake_phone import DAEMON_JSON, FakePhone

PROGRAM = shell.program("drain_phones.sh")
BATTERY = "sys/class/power_supply/battery"
# The phone `me` leads; `nodes` has a line for each phone, and `needs` what service there needs.
_DOCKER = """
case $* in
info*) echo me ;;
*.Self*) cat "$STATE/role" ;;
"node ls -q") echo me two three ;;
"node ls -q --filter node.label=cloudlet.drained") awk '$4 { print $1 }' "$STATE/nodes" ;;
"node inspect"*) cat "$STATE/nodes" ;;
"node ls --filter"*) cat "$STATE/meet" ;;
"node ps"*) echo shop_web.1 ;;
"service inspect"*) cat "$STATE/needs" ;;
esac
"""
_WGET = """
case $* in
*gettable*) cat "$STATE/entries" ;;
*joinnetwork*) echo 'entries: 0, qlen: 0' >"$STATE/joined" ;;
*networkstats*) echo OK; cat "$STATE/joined" || echo 'entries: -1, qlen: -1' ;;
esac
"""
# In each pause of the program, the battery gets the next charge. After the last, the program ends.
_PAUSES = f"""
sleep() {{ :; }}
wait() {{
	set -- $charges
	[ $# -gt 0 ] || exit 0
	echo "$1" >/{BATTERY}/capacity
	shift
	charges=$*
}}
"""
WELL = "me ready active \ntwo ready active \nthree ready active \n"
DRAIN = "docker node update --availability drain --label-add cloudlet.drained=hot two"
BACK = "docker node update --availability active --label-rm cloudlet.drained two"


def looks(phone: FakePhone, *charges: int, celsius: int = 30) -> list[str]:
    """What the program asks for in one look at each charge."""
    phone.write(DAEMON_JSON, '{\n  "network-diagnostic-port": 7945\n}\n')
    phone.write(f"{BATTERY}/type", "Battery\n")
    phone.write(f"{BATTERY}/temp", f"{celsius}0\n")
    for name, text in (("role", "true Leader\n"), ("nodes", WELL), ("entries", ""), ("needs", "")):
        if not (phone.state / name).exists():
            (phone.state / name).write_text(text)
    phone.program("docker", _DOCKER)
    phone.program("wget", _WGET)
    pauses = f"charges='{' '.join(map(str, charges))}'{_PAUSES}"
    done = phone.sh(phone.text(pauses + PROGRAM), "10", "55")
    assert done.returncode == 0, done.stderr
    return [" ".join(call) for call in phone.calls()]


def told(asked: list[str]) -> list[str]:
    """What the phone told the others about itself, look after look."""
    return [
        line.partition("value=")[2].removesuffix("&unsafe")
        for line in asked
        if "createentry" in line
    ]


def updates(asked: list[str]) -> list[str]:
    return [line for line in asked if line.startswith("docker node update")]


@pytest.mark.parametrize(
    ("charges", "needs"),
    [
        ([50, 11, 10, 9, 8], ["none", "none", "none", "empty", "empty"]),
        # It comes back when it has charged well.
        ([50, 9, 29, 30], ["none", "empty", "empty", "none"]),
        # A gauge that always tells the same.
        ([0, 0, 0], ["none", "none", "none"]),
    ],
)
def test_a_phone_notifies_the_others_that_its_charge_falls_below_the_limit(
    phone: FakePhone, charges: list[int], needs: list[str]
) -> None:
    assert told(looks(phone, *charges)) == needs


def test_a_hot_phone_reports_it_until_it_has_cooled_down(phone: FakePhone) -> None:
    assert told(looks(phone, 50, celsius=55)) == ["none"]
    assert told(looks(phone, 50, celsius=56)) == ["hot"]


def test_a_phone_that_is_well_reports_it_for_a_while_only(phone: FakePhone) -> None:
    assert len(told(looks(phone, *[50] * 30))) == 20


def test_a_phone_joins_the_network_once_for_each_start_of_docker(phone):
    def joins():
        return sum("joinnetwork" in line for line in looks(phone, 50, 50, 50))

    assert (joins(), joins()) == (1, 0)
    (phone.state / "joined").unlink()
    assert joins() == 1


def test_a_phone_that_joins_the_swarm_anew_reports_under_its_new_id(phone, monkeypatch):
    monkeypatch.setitem(globals(), "_DOCKER", 'case $1 in info) cat "$STATE/id" ;; esac\n')
    (phone.state / "id").write_text("old")
    rejoin = f'[ "$1" != 51 ] || {{ rm {phone.state}/joined; echo new >{phone.state}/id; }}; shift'
    monkeypatch.setitem(globals(), "_PAUSES", _PAUSES.replace("shift", rejoin))
    keys = [line.split("&")[2] for line in looks(phone, 50, 50, 51) if "createentry" in line]
    assert keys == ["key=old", "key=old", "key=new"]


def entry(needs: str) -> str:
    return f"OK\ntotal entries: 1\n0) k:`two` -> v:`{needs}` owner:`1f0c5a`\n"


def test_the_leader_drains_a_hot_phone_and_brings_it_back(phone: FakePhone) -> None:
    phone.write("run/docker/swarm/control.sock", "")
    (phone.state / "entries").write_text(entry("hot"))
    assert updates(looks(phone, 50)) == [DRAIN]
    (phone.state / "nodes").write_text(WELL.replace("two ready active ", "two ready drain hot"))
    assert updates(looks(phone, 50)) == []
    (phone.state / "entries").write_text(entry("none"))
    assert updates(looks(phone, 50)) == [BACK]


@pytest.mark.parametrize(
    ("file", "text"),
    [
        pytest.param("role", "true Reachable\n", id="somebody else leads"),
        pytest.param("nodes", WELL.replace("three ready", "three down"), id="another one is off"),
        pytest.param(
            "nodes",
            WELL.replace("three ready active ", "three ready drain empty"),
            id="another one is drained",
        ),
        pytest.param("nodes", WELL.replace("two ready active", "two ready drain"), id="by hand"),
        pytest.param(
            "nodes",
            "me ready drain \ntwo ready active \nthree ready pause \n",
            id="too few would be left",
        ),
        pytest.param("needs", "\nvolume\n", id="it has data"),
        pytest.param("needs", "node.labels.storage == true\n", id="no other one will do"),
        pytest.param("needs", "node.hostname == two\n", id="it is meant"),
    ],
)
def test_a_hot_phone_stays_in_service_where_the_shop_would_close(
    phone: FakePhone, file: str, text: str
) -> None:
    (phone.state / "entries").write_text(entry("hot"))
    (phone.state / "meet").write_text("two Ready Active\nthree Ready Drain\n")
    (phone.state / file).write_text(text)
    assert updates(looks(phone, 50)) == []


def test_a_service_that_another_phone_may_run_keeps_no_phone_in_service(phone: FakePhone) -> None:
    (phone.state / "entries").write_text(entry("hot"))
    (phone.state / "needs").write_text("node.labels.storage == true\nnode.platform.os == linux\n")
    (phone.state / "meet").write_text("two Ready Active\nthree Ready Active\n")
    asked = looks(phone, 50)
    assert updates(asked) == [DRAIN]
    assert any("--filter node.label=storage=true" in line for line in asked)


@pytest.mark.parametrize(("movable", "expected"), [("shop_data other", [DRAIN]), ("other", [])])
def test_a_volume_with_a_standby_keeps_no_hot_phone_in_service(phone, movable, expected):
    needs = "\nvolume shop_data\nnode.labels.cloudlet.volume.shop_data == true\n"
    (phone.state / "entries").write_text(entry("hot"))
    (phone.state / "needs").write_text(needs)
    phone.write("var/lib/cloudlet-failover/failover.sh", f"echo {movable}\n")
    assert updates(looks(phone, 50)) == expected


@pytest.mark.parametrize("request_words", ["node ps", "service inspect"])
def test_a_phone_whose_services_are_unknown_is_not_drained(phone, monkeypatch, request_words):
    failing = f'case $* in "{request_words}"*) exit 1 ;; esac{_DOCKER}'
    monkeypatch.setitem(globals(), "_DOCKER", failing)
    (phone.state / "entries").write_text(entry("hot"))
    assert updates(looks(phone, 50)) == []


@pytest.mark.parametrize("first_answer", ["echo true Reachable", "exit 1"])
def test_a_new_leader_brings_a_phone_back_at_its_next_look(phone, monkeypatch, first_answer):
    """An election writes to Raft's log, but a failed request does not."""
    log = "var/lib/docker/swarm/raft/wal-v3-encrypted/0-0.wal"
    phone.write(log, "")
    (phone.state / "entries").write_text(entry("none"))
    (phone.state / "nodes").write_text(WELL.replace("two ready active ", "two ready drain hot"))
    first = f'case $* in *.Self*) [ -e "$STATE/leads" ] || {{ {first_answer}; exit; }} ;; esac'
    monkeypatch.setitem(globals(), "_DOCKER", first + _DOCKER)
    written = ":" if first_answer == "exit 1" else f"touch -t 203701010000 /{log}"
    elect = f'[ "$1" != 51 ] || {{ touch {phone.state}/leads; {written}; }}; shift'
    monkeypatch.setitem(globals(), "_PAUSES", _PAUSES.replace("shift", elect))
    assert updates(looks(phone, 50, 50, 51)) == [BACK]
