"""While all is well, a round of the phones' programs starts only the programs that it needs."""

from __future__ import annotations

import re
import shlex
from collections import Counter
from collections.abc import Callable

import pytest

from components.remote import shell
from tests.support.fake_phone import DAEMON_JSON, FakePhone, calling
from tests.support.watched_phone import WATCHDOG, restarts, running_daemons

BATTERY = "sys/class/power_supply/battery"
# Puts a function that logs the call in front of each program that a script names.
_LOGGING = """
logged() {{ echo "$@" | command head -n 1 >>{log}; command "$@"; }}
for word in {words}; do
	case $(command -v $word) in
	/*) eval "$word() {{ logged $word \\"\\$@\\"; }}" ;;
	esac
done
"""
# The program ends at the pause after its last round. Some programs pause with `sleep & wait`.
_ROUNDS = """
round=0
next_round() {{ [ "$((round += 1))" -le {count} ] || exit 0; }}
sleep() {{ next_round; }}
wait() {{ next_round; }}
"""
# The guard would take a round without a pause for a hang.
LIMIT = "guard() { :; }; main 80"
_WRAPPER = re.compile(r"timeout \d+ |busybox |nsenter \S+ ")


def logging_calls(phone: FakePhone, script: str) -> str:
    words = " ".join(set(re.findall(r"\b[a-z][a-z0-9]+\b", script)))
    return _LOGGING.format(words=words, log=phone.state / "programs")


def started_by_third_round(phone: FakePhone, run: Callable[[int], object]) -> Counter[str]:
    """Counts the programs but `sleep`. ``run`` runs so many rounds."""

    def started(rounds: int) -> Counter[str]:
        log = phone.state / "programs"
        log.write_text("")
        run(rounds)
        return Counter(_WRAPPER.sub("", line).split()[0] for line in log.read_text().splitlines())

    # The first run also leaves files that later runs find.
    started(1)
    return started(3) - started(2)


def started_by_loop(phone: FakePhone, script: str, loop: str) -> Counter[str]:
    def run(rounds: int) -> None:
        driver = f"{_ROUNDS.format(count=rounds)}{loop}"
        done = phone.sh(logging_calls(phone, script) + phone.text(calling(script, driver)))
        assert (done.returncode, done.stderr) == (0, "")

    return started_by_third_round(phone, run)


def test_a_check_asks_docker_once_and_pings_four_phones_and_one_task(phone: FakePhone) -> None:
    phone.write("run/openrc/started/docker", "")
    prelude = logging_calls(phone, WATCHDOG)
    with running_daemons(phone):
        started = started_by_third_round(
            phone, lambda checks: restarts(phone, seconds=20 * checks, prelude=prelude)
        )
    assert started == {"docker": 1, "iptables": 1, "ping": 5, "ip": 1}


def test_the_full_probe_asks_for_the_namespaces_of_unchanged_tasks_only_once(phone) -> None:
    faults = "[ $clock != 1040 ] || clock=1800"
    with running_daemons(phone):
        restarts(phone, seconds=800, faults=faults, version="29.9.3")
    calls = phone.calls()
    assert sum("nslookup" in call for call in calls) == 2
    assert sum(call[:2] == ["docker", "container"] for call in calls) == 1


@pytest.mark.parametrize("loop", ["keep_connections", "keep_checking", "keep_retrying_wifi"])
def test_the_watchdogs_other_loops_start_nothing(phone: FakePhone, loop: str) -> None:
    for file in ("proc/net/ip_vs", "run/docker/netns/lb_abc", "run/docker/netns/ingress_sbox"):
        phone.write(file, "")
    phone.write("proc/net/route", "Iface\tDestination\tGateway\nwlan0\t00000000\t0108A8C0\n")
    phone.program("nsenter", "")
    phone.program("nmcli", "echo wlan0:wifi:connected:uuid-1\n")
    assert started_by_loop(phone, WATCHDOG, loop) == {}


@pytest.mark.parametrize(
    ("role", "expected"),
    [
        ("", {"wget": 2}),
        ("Reachable", {"wget": 2, "sed": 1, "stat": 1}),
        ("Leader", {"wget": 4, "sed": 1, "stat": 1}),
    ],
    ids=["worker", "manager", "leader"],
)
def test_a_look_for_phones_to_drain_needs_no_docker_command(phone, role, expected) -> None:
    phone.write(DAEMON_JSON, '{"network-diagnostic-port": 7945}')
    phone.write(f"run/docker/swarm/{'control.sock' if role else 'other'}", "")
    phone.write("var/lib/docker/swarm/raft/wal-v3-encrypted/0-0.wal", "")
    for file, text in (("type", "Battery"), ("capacity", "87"), ("temp", "296")):
        phone.write(f"{BATTERY}/{file}", f"{text}\n")
    phone.program("docker", f"case $* in info*) echo me ;; *.Self*) echo true {role} ;; esac\n")
    phone.program("wget", "echo OK; echo 'entries: 1, qlen: 0'; echo '0) k:`me` -> v:`none`'\n")
    assert started_by_loop(phone, shell.program("drain_phones.sh"), "main 10 55") == expected


@pytest.mark.parametrize(
    ("file", "text"),
    [("charge_control_end_threshold", "80"), ("charge_behaviour", "[auto] inhibit-charge")],
)
def test_a_look_at_a_charging_battery_starts_nothing(
    phone: FakePhone, file: str, text: str
) -> None:
    for name, value in (("type", "Battery"), ("capacity", "60"), (file, text)):
        phone.write(f"{BATTERY}/{name}", f"{value}\n")
    for folder in ("run", "var/lib/cloudlet"):
        phone.write(f"{folder}/other", "")
    assert started_by_loop(phone, shell.program("limit_charging.sh"), LIMIT) == {}


def test_a_look_at_a_stopped_charger_starts_nothing(phone: FakePhone) -> None:
    for name, value in (("type", "Battery"), ("capacity", "85"), ("status", "Discharging")):
        phone.write(f"{BATTERY}/{name}", f"{value}\n")
    phone.write(switch := f"{BATTERY}/../pm660-charger/status", "Charging\n")
    phone.write("run/other", "")
    phone.write("proc/sys/kernel/osrelease", "7.1\n")
    phone.write("var/lib/cloudlet/limit-charging.proof", "proven 0 none unknown 7.1\n")
    assert started_by_loop(phone, shell.program("limit_charging.sh"), LIMIT) == {}
    assert phone.read(switch) == "0\n"


def test_a_minute_with_whole_reserves_only_looks_for_restarted_daemons(phone: FakePhone) -> None:
    phone.write(DAEMON_JSON, "{}")
    phone.write("sys/fs/cgroup/docker/memory.stat", "anon 0\n")
    phone.program("fallocate", 'echo blocks >"$3"\n')
    (phone.state / "docker.on").touch()
    minutes = "sleep() { :; }; wait() { [ $((pauses += 1)) != 12 ] || { pauses=0; next_round; }; }"
    with running_daemons(phone):
        started = started_by_loop(phone, shell.program("keep_reserves.sh"), f"{minutes}; main")
    assert started == {"pidof": 1}


@pytest.mark.parametrize(
    ("program", "noticed"),
    [("watchdog.sh", "watchdog.join"), ("exchange_names.sh", "exchange-names.busy")],
)
def test_thirty_phones_that_join_at_once_start_no_more_programs_than_one(phone, program, noticed):
    script = shell.program(program)
    phone.write("run/empty", "")

    def started(phones: int) -> list[str]:
        lines = [
            f"Node {number}/10.0.0.{number}, joined gossip cluster" for number in range(phones)
        ]
        # A look that never ends stands for its pause, in which the other lines arrive.
        driver = f"docker_log() {{ printf '%s\\n' {shlex.join(lines)}; }}; sleep() {{ exit; }}"
        for mark in (phone.root / "run").glob("cloudlet-*"):
            mark.rmdir() if mark.is_dir() else mark.unlink()
        log = phone.state / "programs"
        log.write_text("")
        text = calling(script, f"{driver}; watch | cat")
        done = phone.sh(logging_calls(phone, script) + phone.text(text))
        assert (done.returncode, done.stderr) == (0, "")
        assert (phone.root / f"run/cloudlet-{noticed}").exists()
        return sorted(log.read_text().splitlines())

    assert started(30) == started(1)
