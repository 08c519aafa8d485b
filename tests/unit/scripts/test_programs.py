"""The small programs that cloudlet keeps running on a phone."""

from __future__ import annotations

import os
import signal
import stat
import subprocess
import sys

import pytest

from components.remote import shell
from tests.support.fake_phone import DAEMON_JSON, FakePhone, calling, wait_for

PROGRAM = shell.program("exchange_names.sh")
WATCHDOG = shell.program("watchdog.sh")
CHARGING = shell.program("limit_charging.sh")
MISSED = "memberlist: Refuting a dead message (from: 6d6ad5f5e8a1)"
STARTED = 'level=info msg="API listen on /var/run/docker.sock"'
IN_SWARM = 'level=info msg="Initializing Libnetwork Agent" advertise-addr=10.0.0.11'
FOUND = 'level=info msg="Node 6d6ad5f5e8a1/10.0.0.12, joined gossip cluster"'
SUSPECTS = [
    f'level=info msg="memberlist: Suspect {node} has failed, no acks received"'
    for node in ("6d6ad5f5e8a1", "3af1772b6636")
]
OTHER = 'level=info msg="NetworkDB stats phone-2(1) - netID:a leaving:false"'
_WGET = """
case $* in *clusterpeers*)
	printf '%s\\n' OK "total entries: 4" "0) a -> 10.0.0.11" "1) b -> 10.0.0.12" \\
		"2) c -> 10.0.0.13" "3) d -> 10.0.0.14" ;;
esac
"""
EXCHANGED = [
    "join?members=10.0.0.11,10.0.0.12,10.0.0.13,10.0.0.14",
    "leavenetwork?nid=cloudlet-names",
    "joinnetwork?nid=cloudlet-names",
]
# In the pause of 2 s, all lines of the log arrive. Loops that pause for 10 s end after two rounds.
_PAUSES = """
round=0
sleep() {
	case $1 in
	2) command sleep 0.5 ;;
	3 | 5) ;;
	10) [ "$((round += 1))" -le 2 ] ;;
	*) command sleep "$1" ;;
	esac
}
"""
_TWO_CHECKS = calling(PROGRAM, "keep_checking() { check_swarm; check_swarm; }\nmain")


def orders(phone: FakePhone, *log: str, wget: str = _WGET, program: str = _TWO_CHECKS) -> list[str]:
    """What the program orders of Docker while Docker's log gets these lines."""
    phone.write(DAEMON_JSON, '{\n  "log-driver": "local",\n  "network-diagnostic-port": 7945\n}\n')
    phone.write("run/empty", "")
    phone.program("wget", wget)
    phone.program("curl", "exit 7\n")
    phone.program("tail", "\n".join(["cat <<'END'", *log, "END", ""]))
    done = phone.sh(_PAUSES + phone.text(program))
    assert done.returncode == 0, done.stderr
    before = "http://127.0.0.1:7945/"
    asked = [call[-1].removeprefix(before) for call in phone.calls() if call[0] == "wget"]
    return [order for order in asked if order not in ("ready", "clusterpeers")]


def watchdog_orders(phone: FakePhone, *log: str, wget: str = _WGET) -> list[str]:
    """Only the log makes it check, and its loops end after two rounds."""
    text = calling(WATCHDOG, "restart_if_clock_was_behind & watch; keep_checking; wait")
    return orders(phone, *log, wget=wget, program=text)


def rounds(count: int, loop: str) -> str:
    """The watchdog with only this loop, whose pause ends it after so many rounds."""
    pause = f'round=0; sleep() {{ [ "$((round += 1))" -le {count} ]; }}'
    return calling(WATCHDOG, f"{pause}\n{loop}")


@pytest.mark.parametrize(
    "log",
    [
        [MISSED],
        [*SUSPECTS, MISSED, FOUND],
        [STARTED, FOUND, FOUND, FOUND, MISSED],
        [IN_SWARM, FOUND, FOUND, FOUND],
    ],
    ids=["away for a moment", "away for long", "rebooted", "new in the swarm"],
)
def test_a_phone_that_was_away_or_is_new_exchanges_lists_with_all_others_twice(
    phone: FakePhone, log: list[str]
) -> None:
    assert orders(phone, OTHER, *log, OTHER) == 3 * EXCHANGED


@pytest.mark.parametrize("log", [[], [FOUND], [SUSPECTS[0], SUSPECTS[0], MISSED, FOUND]])
def test_only_the_returning_phone_starts_the_exchange(phone: FakePhone, log: list[str]) -> None:
    """What is left is the exchange at the program's own start."""
    assert orders(phone, OTHER, *log, OTHER) == EXCHANGED


@pytest.mark.parametrize("answers", [True, False])
def test_a_docker_that_answers_is_asked_to_open_its_port_and_one_that_starts_is_let_be(
    phone: FakePhone, *, answers: bool
) -> None:
    """The signal would end a Docker that does not handle it yet."""
    if answers:
        (phone.state / "docker.on").touch()
    with subprocess.Popen(["sleep", "60"]) as docker:
        phone.program("pidof", f"echo {docker.pid}\n")
        done = orders(phone, wget="case $* in *ready) exit 1 ;; esac\n")
        if not answers:
            assert docker.poll() is None
            docker.terminate()
        assert docker.wait(10) == -(signal.SIGHUP if answers else signal.SIGTERM)
    assert len(done) == (2 if answers else 0)


@pytest.mark.parametrize(
    ("state", "wanted"), [("down", ["createentry", "deleteentry"]), ("ready", [])]
)
def test_the_leader_lists_only_a_phone_that_registered_and_is_still_down(
    phone: FakePhone, state: str, wanted: list[str]
) -> None:
    phone.program("docker", f"echo {state}\n")
    line = 'level=info msg="worker abc was successfully registered" method="(*Dispatcher).register"'
    given = watchdog_orders(phone, line)
    assert [order.partition("?")[0] for order in given if "key=abc-" in order] == wanted


@pytest.mark.parametrize(
    ("own", "line", "wanted"),
    [
        *(("abc", line, ["stop", "start"]) for line in (IN_SWARM, MISSED, "agent: session failed")),
        ("xyz", MISSED, []),
        ("", MISSED, []),
    ],
)
def test_only_the_listed_phone_restarts_its_docker_and_only_once(
    phone: FakePhone, own: str, line: str, wanted: list[str]
) -> None:
    phone.program("docker", f"echo {own}\n")
    phone.program("logger", "")
    phone.write("asked", "")
    phone.program("rc-service", f"echo $2 >>{phone.root}/asked\n")
    listed = "case $* in *gettable*) echo '0) k:`abc-1000` -> v:`down` owner:`1f0c`' ;; esac\n"
    watchdog_orders(phone, line, wget=listed)
    assert phone.read("asked").split() == wanted


@pytest.mark.parametrize(
    ("file", "log", "reads"),
    [
        ("swarm/other", [IN_SWARM, FOUND], False),
        ("swarm/other", [IN_SWARM, MISSED], True),
        ("swarm/other", [IN_SWARM, STARTED, IN_SWARM], True),
        ("swarm/certificates/swarm-node.crt", [], True),
        ("not mounted", [], True),
    ],
    ids=["new", "new and away", "new and restarted", "a member", "unknown"],
)
def test_only_a_first_join_needs_no_list_of_stuck_phones(phone, file, log, reads) -> None:
    phone.write(f"var/lib/docker/{file}", "")
    text = calling(WATCHDOG, "set_first_marks; watch; keep_checking; wait")
    assert any("gettable" in order for order in orders(phone, *log, program=text)) == reads


def test_a_phone_that_is_alone_keeps_the_addresses_that_docker_retries(phone: FakePhone) -> None:
    alone = "case $* in *clusterpeers) echo '0) d -> 10.0.0.14' ;; esac\n"
    assert orders(phone, IN_SWARM, wget=alone) == 3 * EXCHANGED[1:]


@pytest.mark.parametrize(
    ("managers", "answer", "each_check"),
    [
        ("10.0.0.11:2377 10.0.0.12:2377", "OK", []),
        ("10.0.0.11:2377 10.0.0.111:2377", "OK", ["join?members=10.0.0.111", *EXCHANGED]),
        ("10.0.0.1:2377 10.0.0.2:2377", "FAIL", ["join?members=10.0.0.1,10.0.0.2"]),
    ],
    ids=["none", "one in a different group", "two that are off"],
)
def test_a_phone_joins_the_managers_that_it_misses(
    phone: FakePhone, managers: str, answer: str, each_check: list[str]
) -> None:
    phone.program("docker", f"echo active {managers}\n")
    wget = f"{_WGET}case $* in *members=*) echo {answer} ;; esac\n"
    assert orders(phone, wget=wget) == EXCHANGED + 2 * each_check


@pytest.mark.parametrize(
    ("error", "clock", "wanted"),
    [
        ("certificate (1 - abc) not valid before Mon", 6000, ["stop", "start"]),
        ("not yet valid: current time 1970-01-01 is before 2026-01-01", 6000, ["stop", "start"]),
        ("certificate (1 - abc) not valid before Mon", 10, []),
        ("certificate (1 - abc) not valid after Mon", 6000, []),
    ],
    ids=["own certificate", "root certificate", "clock still behind", "expired"],
)
def test_a_docker_that_started_in_the_past_restarts_once_when_the_clock_is_right(
    phone: FakePhone, error: str, clock: int, wanted: list[str]
) -> None:
    certificate = "swarm/certificates/swarm-node.crt"
    phone.write(certificate, "")
    os.utime(phone.root / certificate, (5000, 5000))
    (phone.state / "clock").write_text(str(clock))
    answers = f"*Error*) echo '{error}' ;; *RootDir*) echo {phone.root} ;; *) echo error ;;"
    phone.program("docker", f"case $* in {answers} esac\n")
    phone.program("logger", "")
    phone.write("asked", "")
    phone.program("rc-service", f"echo $2 >>{phone.root}/asked\n")
    watchdog_orders(phone, STARTED)
    assert phone.read("asked").split() == wanted


@pytest.mark.parametrize(
    ("device", "retries"),
    [
        ("wlan0:wifi:disconnected:", True),
        ("wlan0:wifi:connected:uuid-1", False),
        ("wlan0:wifi:connecting (configuring):uuid-1", False),
        ("wlan0:wifi:unmanaged:", False),
        ("eth0:ethernet:disconnected:", False),
    ],
)
def test_only_a_phone_on_no_wifi_makes_networkmanager_try_again(
    phone: FakePhone, device: str, retries: bool
) -> None:
    phone.program("nmcli", f"echo '{device}'\n")
    done = phone.sh(phone.text(rounds(1, "keep_retrying_wifi")))
    assert done.stdout + done.stderr == "", "the real nmcli prints the wifi's password"
    assert (["nmcli", "agent", "secret"] in phone.calls()) == retries


def test_a_route_on_the_cable_does_not_hide_that_the_wifi_is_gone(phone: FakePhone) -> None:
    phone.write("proc/net/route", "usb0\t00000000\t022A10AC\nwlan0\t0008A8C0\t00000000\n")
    phone.with_wifi()
    phone.sh(phone.text(rounds(3, "keep_retrying_wifi")))
    assert phone.calls().count(["nmcli", "agent", "secret"]) == 3


@pytest.mark.parametrize(("fails", "times"), [(False, 1), (True, 3)])
def test_each_load_balancer_is_set_to_continue_connections_until_that_works(
    phone: FakePhone, fails: bool, times: int
) -> None:
    for file in ("proc/net/ip_vs", "run/docker/netns/lb_abc", "run/docker/netns/1-abc", "asked"):
        phone.write(file, "")
    phone.program(
        "nsenter", f"case $4 in *sloppy*) echo $1 >>{phone.root}/asked; exit {int(fails)} ;; esac\n"
    )
    phone.sh(phone.text(rounds(3, "keep_connections")))
    assert phone.read("asked").split() == [f"-n{phone.root}/run/docker/netns/lb_abc"] * times


@pytest.mark.parametrize("year", [2001, 2037], ids=["clock set back", "later"])
def test_a_load_balancer_that_docker_makes_anew_is_set_again(phone: FakePhone, year: int) -> None:
    for file in ("proc/net/ip_vs", "run/docker/netns/lb_abc"):
        phone.write(file, "")
    phone.program("nsenter", "")
    anew = f"[ $round != 3 ] || touch -t {year}01010000 /run/docker/netns/lb_abc"
    driver = f"round=0; sleep() {{ round=$((round + 1)); {anew}; [ $round -le 5 ]; }}"
    phone.sh(phone.text(calling(WATCHDOG, f"{driver}\nkeep_connections")))
    assert sum("sloppy_tcp" in call for call in map(" ".join, phone.calls())) == 2


@pytest.mark.parametrize("text", [PROGRAM, WATCHDOG], ids=["names", "watchdog"])
def test_a_program_that_is_stopped_leaves_nothing_running(phone: FakePhone, text: str) -> None:
    reads = phone.state / "reads"
    phone.program("tail", f"touch {reads}\nexec sleep 60\n")
    with phone.started(phone.text(text)) as program:
        assert wait_for(reads.exists)
        program.terminate()
        assert program.wait(10) == 0
    assert wait_for(lambda: not is_there(program.pid))


def is_there(group: int) -> bool:
    """Whether a process of the group still runs."""
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return False
    return True


BATTERY = "sys/class/power_supply/battery"
TEXTS = {
    "EXCHANGE_NAMES": PROGRAM,
    "LIMIT_CHARGING": CHARGING,
    "DRAIN_PHONES": shell.program("drain_phones.sh"),
    "WATCHDOG": WATCHDOG,
}


@pytest.fixture
def _switch(phone: FakePhone) -> None:
    phone.write(f"{BATTERY}/type", "Battery\n")
    phone.write(f"{BATTERY}/charge_control_end_threshold", "100\n")


@pytest.mark.usefixtures("_switch")
@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_the_programs_are_there_as_written_run_at_boot_and_go_again(
    phone: FakePhone, init: str
) -> None:
    if init == "systemd":
        phone.with_systemd()
    before = phone.files()
    said = phone.is_right_for_good("programs.sh", "80", "10", "55", **TEXTS)
    names = ("exchange-names", "watchdog", "limit-charging", "drain-phones")
    assert said == "".join(f"started cloudlet-{name}\n" for name in names)
    for name in names:
        program = phone.root / "var/lib/cloudlet" / name
        assert program.read_text().startswith("#!/bin/sh\n# Made by cloudlet.")
        assert stat.S_IMODE(program.stat().st_mode) == 0o755
        assert (phone.state / f"cloudlet-{name}.enabled").exists()
        assert (phone.state / f"cloudlet-{name}.on").exists()
    phone.is_right_for_good("programs.sh", "100", "0", "100")
    assert phone.files() == before


@pytest.mark.usefixtures("_switch")
def test_a_phone_that_leaves_the_lab_keeps_no_program(phone: FakePhone) -> None:
    before = phone.files()
    phone.program("nft", "exit 1\n")
    phone.succeeds("programs.sh", "80", "10", "55", SHARE_DNS_PORT="sleep 1", **TEXTS)
    phone.succeeds("restore.sh", "phone-1", "cloudlet", "yes", "yes", "yes")
    assert phone.files() == before


@pytest.mark.usefixtures("_switch")
def test_a_new_ceiling_restarts_only_the_program_for_charging(phone: FakePhone) -> None:
    phone.succeeds("programs.sh", "80", "10", "55", **TEXTS)
    assert (
        phone.succeeds("programs.sh", "70", "10", "55", **TEXTS)
        == "started cloudlet-limit-charging\n"
    )


@pytest.mark.usefixtures("_switch")
@pytest.mark.parametrize("cause", ["ceiling 100", "missing switch"])
def test_the_verdict_on_a_switch_stays_until_the_phone_leaves_the_lab(phone, cause) -> None:
    proof = "var/lib/cloudlet/limit-charging.proof"
    phone.succeeds("programs.sh", "80", "0", "100", LIMIT_CHARGING=CHARGING)
    phone.write(proof, "weak 0 none boot kernel\n")
    if cause == "ceiling 100":
        phone.succeeds("programs.sh", "100", "0", "100")
    else:
        (phone.root / BATTERY / "charge_control_end_threshold").unlink()
        phone.succeeds("programs.sh", "80", "0", "100", LIMIT_CHARGING=CHARGING)
    assert phone.read(proof).startswith("weak")
    phone.succeeds("restore.sh", "phone-1", "cloudlet", "yes", "yes", "yes")
    assert not (phone.root / proof).exists()


# As openrc-run after it has missed its child's end: it waits on a pipe of its own.
_STUCK_OPENRC = "import os, sys; sys.exit(any(os.read(os.pipe()[0], 4)))"


def test_a_step_goes_on_if_openrc_misses_the_end_of_its_script(phone: FakePhone) -> None:
    stuck = f'echo $$ >"$STATE/pid"; exec {sys.executable} -c "{_STUCK_OPENRC}"\n'
    phone.program("rc-service", stuck)
    phone.program("pidof", 'cat "$STATE/pid" || true\n')
    script = "sleep() { command sleep 0.2; }\n" + shell.needed_parts(
        shell.text("lib.sh"), "service_do"
    )
    done = phone.sh(phone.text(script) + "service_do start docker && echo started\n")
    assert done.stdout == "started\n", done.stderr


def test_the_program_for_port_53_brings_nft_without_the_packages_firewall(phone: FakePhone) -> None:
    phone.with_few_programs()
    phone.program("apk", 'echo "$*" >"$STATE/added"; rc-update add nftables\n')
    phone.succeeds("programs.sh", "100", "0", "100", SHARE_DNS_PORT="sleep 1", DNS_PORT="20053")
    assert (phone.state / "added").read_text().endswith(" nftables\n")
    assert not (phone.state / "nftables.enabled").exists()
    assert "share-dns-port 20053" in phone.read("etc/init.d/cloudlet-share-dns-port")


@pytest.mark.parametrize(
    "call",
    [
        ("programs.sh", "100", "0", "100"),
        ("restore.sh", "phone-1", "cloudlet", "yes", "yes", "yes"),
    ],
)
def test_the_rules_for_port_53_go_even_if_their_program_was_killed(phone: FakePhone, call) -> None:
    phone.program("nft", '[ "$*" = "delete table ip cloudlet-dns" ] && rm "$STATE/rules"\n')
    (phone.state / "rules").touch()
    phone.succeeds("programs.sh", "100", "0", "100", SHARE_DNS_PORT="sleep 1")
    assert (phone.state / "rules").exists()
    phone.succeeds(*call)
    assert not (phone.state / "rules").exists()
