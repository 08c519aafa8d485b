"""What a phone needs and how it is kept true, on phones that differ as the field's do."""

from __future__ import annotations

import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from components.phones.docker_config import put_keys
from components.phones.survey import survey
from components.remote import shell
from components.remote.ssh import PhoneError
from tests.lab.support.asking import (
    WIFI_PASSWORD,
    changed,
    container,
    host_of,
    join,
    ready,
    rules_by_chain,
    whole,
)
from tests.lab.support.harness import KINDS, PHONES, Lab, Run, wait_for
from tests.lab.support.phones import switch


@pytest.fixture(scope="module")
def first_up(lab: Lab) -> Run:
    """The phones and their swarm, and no stack on them."""
    lab.configure(stacks=None, secrets=None)
    return lab.up()


@pytest.fixture(scope="module")
def phones(lab: Lab, first_up: Run) -> Lab:
    first_up.ok()
    return lab


def test_phones_are_made_ready_side_by_side(first_up: Run) -> None:
    lines = first_up.ok().output.splitlines()

    def at(phone: str, word: str) -> int:
        return next(i for i, line in enumerate(lines) if f"{phone}-contact {word}" in line)

    assert max(at(phone, "creating") for phone in PHONES) < min(
        at(phone, "created") for phone in PHONES
    )


@pytest.mark.parametrize("phone", PHONES)
def test_root_asks_for_no_password_and_the_password_is_on_no_phone(phones: Lab, phone: str) -> None:
    tool = "doas" if "doas" in KINDS[phone] else "sudo"
    assert phones.on(phone, f"su cloudlet -c '{tool} -n id -u'").strip() == "0"
    # Another test watches this computer for command lines with the password.
    assert phones.on(phone, "grep -rl 'my-secure-passwor[d]' /run /tmp /etc; true") == ""


@pytest.mark.parametrize("phone", [one for one in PHONES if "firewall" in KINDS[one]])
def test_containers_speak_with_the_network_where_a_firewall_drops_the_rest(
    phones: Lab, phone: str
) -> None:
    """Also before the first reboot, after which the rule of Docker's package is loaded."""
    mirror = phones.value("engine")["registryMirror"]
    told = phones.on(phone, f"docker run --rm busybox:1 wget -qO- -T 5 {mirror}/v2/ 2>&1")
    assert told.strip().endswith("{}")


@pytest.mark.parametrize("phone", [one for one in PHONES if "systemd" in KINDS[one]])
def test_a_phone_refuses_to_suspend(phones: Lab, phone: str) -> None:
    manager = "org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager"
    assert phones.on(phone, f"busctl call {manager} CanSuspend").split() == ["s", '"no"']


SCRIPTS = {
    "contact.sh": ["PHONE", "cloudlet", "NOW"],
    "engine.sh": ["cloudlet"],
    "network.sh": ["PHONE", "ADDRESS", "4789"],
    "clock.sh": ["NOW"],
    "preflight.sh": ["host"],
    "survey.sh": ["cloudlet"],
    "daemon_json.sh": ["PHONE", "read"],
    "root_rule.sh": ["TOOL", "cloudlet"],
    "boot_identity.sh": [],
    "wifi_address.sh": [],
    "name_servers.sh": [],
    "wifi.sh": ["join", "cloudlet", "", "ut-public"],
}


@pytest.mark.parametrize(
    "phone", [pytest.param(it, marks=() if it == "phone-3" else pytest.mark.slow) for it in PHONES]
)
def test_a_second_run_of_every_script_changes_nothing(phones: Lab, phone: str) -> None:
    """With the phone's own shell, and under BusyBox with all its own programs in front of those."""
    before = whole(phones, phone)
    key = phones.on(phone, "head -n 1 /home/cloudlet/.ssh/authorized_keys").strip()
    values = {
        "PHONE": phone,
        "ADDRESS": phones.value("phones")[phone]["address"],
        "TOOL": "doas" if "doas" in KINDS[phone] else "sudo",
    }
    secrets = {
        "contact.sh": {"PUBLIC_KEY": key},
        "wifi.sh": {"WIFI_PASSWORD": WIFI_PASSWORD, "SWITCH": ""},
        "daemon_json.sh": {"CONTENT": ""},
    }
    phones.on(phone, "mkdir -p /run/bb && busybox --install -s /run/bb")
    for path in ("/usr/sbin:/usr/bin:/sbin:/bin", "/run/bb:/usr/sbin:/usr/bin:/sbin:/bin"):
        command = [
            "docker",
            "exec",
            "-i",
            container(phone),
            "env",
            f"PATH={path}",
            "sh",
            "-s",
            "--",
        ]
        for script, arguments in SCRIPTS.items():
            given = [
                str(int(time.time())) if word == "NOW" else values.get(word, word)
                for word in arguments
            ]
            done = subprocess.run(
                [*command, *given],
                input=shell.script(script, secrets.get(script)),
                capture_output=True,
                text=True,
                timeout=60,
                check=False,
            )
            assert done.returncode == 0, f"{script}: {done.stderr}"
    assert whole(phones, phone) == before


def test_a_survey_reports_what_a_phone_of_each_kind_has(phones: Lab) -> None:
    hosts = [host_of(phones, phone) for phone in PHONES]
    with ThreadPoolExecutor(len(hosts)) as pool:
        seen = list(pool.map(survey, hosts))
    assert {one.docker.state for one in seen} == {"running"}
    assert [one.firewall is not None for one in seen] == ["firewall" in KINDS[p] for p in PHONES]


@pytest.mark.slow
def test_drift_is_shown_in_words_and_only_that_is_repaired(
    phones: Lab,
) -> None:
    phones.lab("clock", "phone-1", "-7200").ok()
    phones.on("phone-1", "rm /etc/sudoers.d/zz-cloudlet-cloudlet")
    # As a Docker that was killed leaves it: no task of that network would run there again.
    phones.on("phone-1", "ip link add vx-001001-abcde type vxlan id 4097 dstport 4790")
    phones.on(
        "phone-2", "rm /etc/doas.d/zz-cloudlet-cloudlet.conf; rc-update delete docker default"
    )
    switch(phones, "phone-2", "stop", "docker")
    phones.on("phone-3", "nmcli connection modify cloudlet connection.autoconnect-priority 3")
    phones.on("phone-3", 'sed -i \'s/"5m"/"9m"/\' /etc/docker/daemon.json')
    # A firewall that starts anew flushes all rules, Docker's too. The watchdog would repair those.
    switch(phones, "phone-4", "stop", "cloudlet-watchdog")
    phones.on("phone-4", "rm /etc/nftables.d/60_cloudlet.nft; rc-service nftables restart 2>&1")
    shown = phones.pulumi("preview", "--refresh").ok()
    for line in (
        "phone-1: becoming root asks for a password",
        "phone-1: Docker is running, but cannot use overlay networks because of leftovers "
        "(vx-001001-abcde)",
        "phone-2: becoming root asks for a password",
        "phone-2: at boot, the phone does not start Docker",
        "phone-2: Docker is stopped",
        "phone-3: the wifi is cloudlet, priority 3, should be cloudlet, priority 100",
        'phone-3: daemon.json: log-opts is {"max-file": "2", "max-size": "9m"}, should be '
        '{"max-file": "2", "max-size": "5m"}',
        "phone-4: Docker is running, but without its firewall rules",
        "phone-4: the firewall keeps the swarm out",
        "phone-4: the service cloudlet-watchdog does not run",
    ):
        assert f"{line}; `make up` repairs it\n" in shown.output.partition("Diagnostics:")[2]
    behind = re.search(r"phone-1: the clock is (7[12]\d\d) s behind;", shown.output)
    assert behind, shown.output
    conditions = {f"{phone}-condition" for phone in PHONES}
    assert changed(shown) == {*conditions, "swarm-phone-2", "phone-4-programs"}
    phones.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert phones.on("phone-4", "iptables -w -t nat -n -L DOCKER")
    phones.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert all(wait_for(lambda p=p: ready(phones, p), 30) for p in PHONES)


def test_a_phone_that_is_off_is_reported_once_and_stays_in_the_state(phones: Lab) -> None:
    phones.lab("stop", "phone-4").ok()
    try:
        done = phones.pulumi("refresh", "--yes", "--skip-preview").ok()
        assert done.output.count("phone-4 does not answer") == 1
        phones.pulumi("preview", "--expect-no-changes").ok()
    finally:
        phones.lab("start", "phone-4").ok()


def test_a_broken_daemon_json_is_reported_and_left_as_it_is(phones: Lab) -> None:
    before = phones.on("phone-4", "cat /etc/docker/daemon.json")
    phones.on("phone-4", "printf '{,}' >/etc/docker/daemon.json")
    done = phones.pulumi("up", "--refresh", "--yes", "--skip-preview")
    assert done.status != 0
    assert "phone-4: /etc/docker/daemon.json is not JSON" in done.output
    assert (
        "correct or remove the file on the phone, because cloudlet does not change such a file"
    ) in done.output
    assert "Traceback" not in done.output
    assert phones.on("phone-4", "cat /etc/docker/daemon.json") == "{,}"
    phones.on("phone-4", f"cat >/etc/docker/daemon.json <<'END'\n{before}END")
    phones.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()


@pytest.mark.parametrize("phone", PHONES)
def test_what_docker_refuses_never_gets_into_its_file(phones: Lab, phone: str) -> None:
    before = whole(phones, phone)
    with pytest.raises(
        PhoneError, match=f"^{phone}: Docker refuses .*: no-such-key. If Docker.s flags"
    ):
        put_keys(host_of(phones, phone), {"no-such-key": "1"})
    assert whole(phones, phone) == before, "and Docker ran on"


@pytest.mark.slow
@pytest.mark.parametrize("phone", PHONES[1:3])
def test_a_file_with_which_docker_does_not_run_goes_again(phones: Lab, phone: str) -> None:
    """It takes a minute: so long a Docker on a slow phone may need."""
    before = whole(phones, phone)
    with pytest.raises(
        PhoneError, match=rf"(?s)^{phone}: Docker did not start with the new .*/proc/no-such"
    ):
        put_keys(host_of(phones, phone), {"data-root": "/proc/no-such-place"})
    after = whole(phones, phone)
    assert after.pop("dockerd") != before.pop("dockerd")
    rules = rules_by_chain(before.pop("rules"))
    del after["rules"]
    assert after == before
    assert wait_for(lambda: ready(phones, phone), 30)
    # Docker writes the swarm's rules only when it is a member again.
    assert rules_by_chain(whole(phones, phone)["rules"]) == rules


BACK = "The phone is on wifi 'cloudlet'"


def test_a_wifi_that_fails_costs_no_connection_and_the_error_says_which_way(phones: Lab) -> None:
    before = whole(phones, "phone-2")
    with pytest.raises(PhoneError, match=r"^phone-2 could not join .* refuses the password"):
        join(phones, "phone-2", "cloudlet", "another-password")
    with pytest.raises(PhoneError, match=f"^phone-2 could not join .* no such network .* {BACK}"):
        join(phones, "phone-2", "no-such-network")
    assert whole(phones, "phone-2") == before


@pytest.mark.slow
@pytest.mark.parametrize("phone", ["phone-1", "phone-3"], ids=["OpenRC", "systemd"])
def test_a_phone_returns_to_a_wifi_that_refused_its_password_once(phones: Lab, phone: str) -> None:
    def is_on_wifi() -> bool:
        return "wlan0:connected" in phones.on(phone, "nmcli -t -f DEVICE,STATE device").split()

    phones.lab("air", phone, "remove", "cloudlet").ok()
    assert wait_for(lambda: not is_on_wifi(), 10)
    phones.lab("air", phone, "add", "cloudlet", "--password", "a-router-that-starts").ok()
    refused = "nmcli -g GENERAL.REASON device show wlan0"
    try:
        assert wait_for(lambda: "Secrets were required" in phones.on(phone, refused), 10)
    finally:
        phones.lab("air", phone, "add", "cloudlet", "--password", WIFI_PASSWORD).ok()
    assert wait_for(is_on_wifi, 45)
    assert wait_for(lambda: ready(phones, phone), 60)


@pytest.mark.slow
def test_a_wifi_without_a_gateway_is_rolled_back(phones: Lab) -> None:
    before = whole(phones, "phone-2")
    phones.lab("air", "phone-2", "add", "dead-end", "--password", WIFI_PASSWORD, "--no-route").ok()
    with pytest.raises(
        PhoneError, match=f"^phone-2 joined wifi 'dead-end' but got no gateway .* {BACK}"
    ):
        join(phones, "phone-2", "dead-end")
    phones.lab("air", "phone-2", "remove", "dead-end").ok()
    assert whole(phones, "phone-2") == before


@pytest.mark.slow
def test_a_phone_that_cannot_be_reached_on_its_new_wifi_goes_back_by_itself(phones: Lab) -> None:
    """SSH is closed for as long as the new profile is the active one."""
    phones.lab("air", "phone-2", "add", "island", "--password", WIFI_PASSWORD).ok()
    closed = "iptables -{} INPUT -p tcp --dport 22 -j DROP 2>/dev/null"
    # The first rule makes a chain, which stays.
    phones.on("phone-2", f"{closed.format('A')}; {closed.format('D')}")
    before = whole(phones, "phone-2")
    watcher = subprocess.Popen(
        [
            *("docker", "exec", container("phone-2"), "sh", "-c"),
            "while sleep 0.1 && [ ! -e /run/open-again ]; do "
            "if nmcli -t -f NAME connection show --active | grep -q candidate; "
            f"then {closed.format('C')} || {closed.format('A')}; else {closed.format('D')}; fi; "
            "done",
        ]
    )
    try:
        with pytest.raises(PhoneError, match="joined wifi 'island', but cloudlet could not reach"):
            join(phones, "phone-2", "island")
    finally:
        phones.on("phone-2", "touch /run/open-again")
        watcher.wait(timeout=20)
        phones.on("phone-2", f"rm /run/open-again; {closed.format('D')} || true")
        phones.lab("air", "phone-2", "remove", "island").ok()
    assert whole(phones, "phone-2") == before


@pytest.mark.slow
def test_an_up_with_a_wrong_wifi_password_leaves_every_phone_on_its_wifi(phones: Lab) -> None:
    wrong = "coffee-for-everyone"
    phones.configure()
    portainer = phones.value("secrets")["PORTAINER_ADMIN_PASSWORD"]
    phones.configure(stacks=None, secrets=None, wifiPassword=portainer)
    done = phones.up()
    phones.configure(stacks=None, secrets=None)
    assert done.status != 0
    assert "could not join wifi 'cloudlet': it refuses the password" in done.output
    assert wrong not in done.output
    assert "Traceback" not in done.output
    for phone in PHONES:
        active = phones.on(phone, "nmcli -t -f NAME,DEVICE connection show --active")
        assert "cloudlet:wlan0" in active.splitlines()
    phones.up().ok()
    phones.pulumi("preview", "--refresh", "--expect-no-changes").ok()


@pytest.mark.slow
def test_phones_of_every_kind_are_back_in_the_swarm_within_60_s_of_a_reboot(phones: Lab) -> None:
    rebooted = PHONES[1:]
    assert all(wait_for(lambda p=p: ready(phones, p), 30) for p in rebooted)
    started = time.monotonic()
    with ThreadPoolExecutor(len(rebooted)) as pool:
        for done in pool.map(lambda phone: phones.lab("reboot", phone), rebooted):
            done.ok()
    for phone in rebooted:
        left = 60 - (time.monotonic() - started)
        assert wait_for(lambda p=phone: ready(phones, p), left), phone
    phones.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_fifth_phone_touches_none_of_the_four_nor_do_host_keys_that_are_written_down(
    phones: Lab,
) -> None:
    shown = phones.outputs()["phones"]
    four = {
        name: {**phone, "hostKey": shown[name]["hostKey"]}
        for name, phone in phones.value("phones").items()
    }
    fifth = {
        "address": four["phone-4"]["address"].rpartition(".")[0] + ".15",
        "ssh": {**four["phone-4"]["ssh"], "port": 2205},
    }
    phones.configure(stacks=None, secrets=None, phones={**four, "phone-5": fifth})
    done = phones.pulumi("preview").ok()
    phones.configure(stacks=None, secrets=None)
    touched = changed(done)
    assert "phone-5-engine" in touched
    assert not {name for name in touched if any(phone in name for phone in PHONES)}


@pytest.mark.slow
def test_a_replaced_phone_is_refused_until_its_owner_says_that_it_is_another(phones: Lab) -> None:
    phones.lab("replace", "phone-4").ok()
    done = phones.pulumi("preview", "--refresh").ok()
    assert "shows a different host key than at first contact" in done.output
    assert "run `make adopt PHONE=phone-4 USB=" in done.output
    rest = phones.value("phones")
    del rest["phone-4"]
    phones.configure(stacks=None, secrets=None, phones=rest)
    phones.up().ok()
    phones.configure(stacks=None, secrets=None)
    phones.up().ok()
    assert wait_for(lambda: ready(phones, "phone-4"), 30)
