"""Docker on a phone: installed, told what it must wait for, and given no file that it refuses."""

from __future__ import annotations

import re
import stat
from pathlib import Path

import pytest

from tests.support.fake_phone import DAEMON_JSON, ENGINE, NETWORK, FakePhone, wait_for

CHANGES_DOCKER = {
    f"{words} docker" if words.startswith("systemctl") else f"rc-service docker {words}"
    for words in (
        "start",
        "stop",
        "restart",
        "systemctl start",
        "systemctl stop",
        "systemctl restart",
    )
}


def test_ip_vs_loads_at_each_boot_if_the_kernel_has_it(phone: FakePhone) -> None:
    file = phone.root / "etc/modules-load.d/cloudlet.conf"
    phone.succeeds(*ENGINE)
    assert not file.exists()
    phone.write("proc/net/ip_vs", "")
    phone.is_right_for_good(*ENGINE)
    assert file.read_text().splitlines()[-1] == "ip_vs"
    phone.succeeds("restore.sh", "phone-2", "cloudlet", "yes", "yes", "yes")
    assert not file.exists()


def test_the_tunnel_device_returns_at_each_boot(phone: FakePhone) -> None:
    phone.write("sys/module/tun/refcnt", "0")
    phone.is_right_for_good(*ENGINE)
    assert (phone.root / "etc/modules-load.d/cloudlet.conf").read_text().split()[-1] == "tun"


def test_docker_waits_for_the_wifi_at_boot_with_openrc(phone: FakePhone) -> None:
    phone.with_wifi()
    phone.write("etc/conf.d/docker", 'DOCKER_OPTS="--debug"\nrc_need="mine"\n')
    said = phone.is_right_for_good(*ENGINE)
    assert "Docker waits for the network at boot" in said
    settings = phone.read("etc/conf.d/docker")
    assert settings.startswith('DOCKER_OPTS="--debug"\nrc_need="mine"\n')
    assert 'rc_need="${rc_need-} wifi-online"' in settings
    service = phone.root / "etc/init.d/wifi-online"
    assert stat.S_IMODE(service.stat().st_mode) == 0o755


def test_systemd_refuses_the_requests_that_wait_for_a_failed_docker(phone: FakePhone) -> None:
    phone.with_systemd()
    phone.succeeds(*ENGINE)
    unit = "etc/systemd/system/docker.socket.d/10-cloudlet.conf"
    assert "[Socket]\nFlushPending=yes\n" in phone.read(unit)
    (phone.root / unit).unlink()
    assert unit in phone.succeeds("survey.sh", "cloudlet")
    phone.calls()
    phone.succeeds(*ENGINE)
    calls = [" ".join(call) for call in phone.calls()]
    assert calls.index("systemctl daemon-reload") < calls.index("docker info")


def test_docker_waits_for_the_wifi_at_boot_with_systemd(phone: FakePhone) -> None:
    phone.with_systemd()
    phone.with_wifi()
    phone.is_right_for_good(*ENGINE)
    unit = phone.read("etc/systemd/system/docker.service.d/10-cloudlet.conf")
    assert "After=network-online.target" in unit
    assert "StartLimitIntervalSec=0" in unit
    assert not (phone.root / "etc/systemd/system/system.slice.d").exists()
    assert not (phone.root / "etc/conf.d/docker").exists()


@pytest.mark.parametrize(
    ("manager", "calls"),
    [
        (
            ["apk"],
            [
                ["apk", "update", "--wait", "1800"],
                ["apk", "version", "-l", "<"],
                ["apk", "add", "--simulate", "docker", "docker-cli"],
                ["apk", "add", "--wait", "1800", "--no-interactive", "docker", "docker-cli"],
            ],
        ),
        (
            ["apt-get", "apt-cache"],
            [
                ["apt-get", "update", "-qq"],
                ["apt-get", "-o", "DPkg::Lock::Timeout=1800", "install", "-y", "-qq", "docker.io"],
                ["apt-get", "update", "-qq"],
                ["apt-get", "-o", "DPkg::Lock::Timeout=1800", "install", "-y", "-qq", "docker-cli"],
            ],
        ),
    ],
    ids=["apk", "apt"],
)
def test_docker_is_installed_where_it_is_missing_and_then_no_more(
    tmp_path: Path, manager: list[str], calls: list[list[str]]
) -> None:
    phone = FakePhone(tmp_path, "dash")
    phone.without_docker(*manager)
    phone.program("busybox", "true")
    assert "installing docker" in phone.is_right_for_good(*ENGINE)
    assert [call for call in phone.calls() if call[0] == manager[0]] == calls


def test_a_failed_installation_names_the_package_and_the_likely_cause(tmp_path: Path) -> None:
    phone = FakePhone(tmp_path, "dash")
    phone.without_docker()
    phone.program("apk", "echo 'ERROR: DNS lookup error' >&2; exit 1\n")
    assert phone.fails(*ENGINE).splitlines() == [
        "ERROR: DNS lookup error",
        "cannot install docker docker-cli; check that the phone reaches the internet, or install "
        "it by hand",
    ]


def test_a_phone_without_docker_and_a_way_to_install_it_is_reported(tmp_path: Path) -> None:
    phone = FakePhone(tmp_path, "dash")
    phone.without_docker()
    assert phone.fails(*ENGINE) == (
        "Docker is missing, and the phone has neither apk nor apt-get to install it; "
        "install Docker by hand"
    )


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_a_docker_that_does_not_start_is_an_error_with_its_last_log_lines(
    phone: FakePhone, init: str
) -> None:
    if init == "systemd":
        phone.with_systemd()
        phone.program("journalctl", "echo 'dockerd: no space left'\n")
    phone.write("var/log/docker.log", "dockerd: no space left\n")
    phone.write(DAEMON_JSON, '{"broken": 1}')
    assert phone.fails(*ENGINE) == (
        "Docker did not answer within 60 s. The last lines of its log: dockerd: no space left"
    )
    (phone.state / "docker.stuck").touch()
    assert (
        phone.fails(*ENGINE)
        == "Docker did not start. The last lines of its log: dockerd: no space left"
    )


def test_containers_are_spared_where_systemd_kills_for_memory_pressure(phone: FakePhone) -> None:
    """systemd-oomd goes by the parent of Docker's slice, too."""
    phone.with_systemd()
    (phone.state / "systemd-oomd.service.there").touch()
    phone.is_right_for_good(*ENGINE)
    for slice_ in ("system", "-"):
        text = phone.read(f"etc/systemd/system/{slice_}.slice.d/20-cloudlet.conf")
        assert "ManagedOOMMemoryPressure=auto" in text


@pytest.mark.parametrize("init", ["systemd", "elogind"])
def test_a_phone_never_sleeps_whatever_asks_for_it(phone: FakePhone, init: str) -> None:
    if init == "systemd":
        phone.with_systemd()
    else:
        phone.write("etc/elogind/logind.conf", "[Login]\nHandlePowerKey=ignore\n")
    assert "the phone stays awake\n" in phone.is_right_for_good(*ENGINE)
    text = phone.read(f"etc/{init}/sleep.conf.d/90-cloudlet.conf")
    assert "[Sleep]\nAllowSuspend=no\nAllowHibernation=no\n" in text


def test_containerd_is_found_where_its_unit_looks_in_the_wrong_folder(phone: FakePhone) -> None:
    phone.with_systemd()
    phone.program("containerd", "")
    unit = phone.state / "containerd.service.unit"
    unit.write_text("ExecStart={ path=/bin/sh ; argv[]=/bin/sh ; ignore_errors=no }\n")
    drop_in = phone.root / "etc/systemd/system/containerd.service.d/10-cloudlet.conf"
    phone.succeeds(*ENGINE)
    assert not drop_in.exists()
    unit.write_text("ExecStart={ path=/no/such/containerd ; argv[]=/no/such/containerd }\n")
    phone.is_right_for_good(*ENGINE)
    assert drop_in.read_text().endswith(f"\nExecStart=\nExecStart={phone.place_of('containerd')}\n")


def test_a_kernel_that_was_upgraded_is_named_where_docker_does_not_start(phone: FakePhone) -> None:
    phone.write("lib/modules/9.9.9-newer/modules.dep", "")
    phone.write(DAEMON_JSON, '{"broken": 1}')
    assert phone.fails(*ENGINE) == (
        "Docker did not answer within 60 s: the kernel was upgraded; reboot the phone"
    )


def test_a_kernel_that_takes_no_rule_of_dockers_is_reported_before_docker_is_started(
    phone: FakePhone,
) -> None:
    (phone.state / "no_nft_compat").touch()
    assert phone.fails(*ENGINE).startswith(
        "the kernel refuses Docker's firewall rules (it lacks CONFIG_NFT_COMPAT"
    )
    assert ["rc-service", "docker", "start"] not in phone.calls()
    phone.write(DAEMON_JSON, '{"iptables": false}')
    phone.succeeds(*ENGINE)


def test_a_phone_without_a_wifi_waits_for_its_network_too(phone: FakePhone) -> None:
    phone.program("nmcli", 'case $* in *"device status"*) echo wlan0:wifi:unmanaged: ;; esac\n')
    phone.is_right_for_good(*ENGINE)
    assert "wifi-online" in phone.read("etc/conf.d/docker")
    assert (phone.state / "docker.enabled").exists()
    assert (phone.state / "docker.on").exists()
    assert (phone.state / "groups").read_text().strip() == "docker"


@pytest.mark.parametrize("was_there", [True, False])
@pytest.mark.parametrize("docker_runs", [True, False])
def test_what_docker_refuses_is_not_put_into_its_file(
    phone: FakePhone, was_there: bool, docker_runs: bool
) -> None:
    if docker_runs:
        phone.succeeds(*ENGINE)
    if was_there:
        phone.write(DAEMON_JSON, '{"debug": true}')
    before = phone.files()
    phone.calls()
    told = phone.fails("daemon_json.sh", "phone-2", "write", CONTENT='{"refused": 1}')
    assert told.startswith(
        f"Docker refuses cloudlet's settings for {phone.root}/{DAEMON_JSON}, so the file stays as "
        "it is: unable to configure: refused. If Docker's flags set one of these keys, too"
    )
    assert phone.files() == before
    assert not [call for call in phone.calls() if "restart" in call], "it ran on meanwhile"


def test_an_old_docker_that_cannot_check_a_file_gets_it_unchecked(phone: FakePhone) -> None:
    phone.program("dockerd", "echo 'unknown flag: --validate' >&2\nexit 125\n")
    phone.succeeds("daemon_json.sh", "phone-2", "write", CONTENT='{"debug": true}')
    assert phone.read(DAEMON_JSON) == '{"debug": true}'


def test_a_docker_that_does_not_run_yet_is_asked_with_the_flags_that_it_will_have(
    phone: FakePhone,
) -> None:
    phone.write("etc/conf.d/docker", 'DOCKER_OPTS="--debug --refused"\necho $UNSET\n')
    before = phone.files()
    told = phone.fails("daemon_json.sh", "phone-2", "write", CONTENT="{}")
    assert "so the file stays as it is: --refused. If Docker's flags" in told
    assert phone.files() == before


def test_what_docker_takes_up_by_itself_restarts_nothing(phone: FakePhone) -> None:
    phone.succeeds(*ENGINE)
    phone.calls()
    text = '{"registry-mirrors": ["http://10.0.0.1:5082"]}'
    phone.succeeds("daemon_json.sh", "phone-2", "reload", CONTENT=text)
    assert (phone.root / DAEMON_JSON).read_text() == text
    assert not [call for call in phone.calls() if "restart" in call]
    told = phone.fails("daemon_json.sh", "phone-2", "reload", CONTENT='{"refused": 1}')
    assert "so the file stays as it is" in told
    assert (phone.root / DAEMON_JSON).read_text() == text


@pytest.mark.parametrize("was_there", [True, False])
def test_a_file_with_which_docker_does_not_run_goes_and_the_one_before_comes_back(
    phone: FakePhone, was_there: bool
) -> None:
    phone.succeeds(*ENGINE)
    if was_there:
        phone.write(DAEMON_JSON, '{"debug": true}')
    phone.write("var/log/docker.log", "dockerd: no\n")
    before = phone.files()
    told = phone.fails("daemon_json.sh", "phone-2", "write", CONTENT='{"broken": 1}')
    assert told.startswith(
        f"Docker did not start with the new {phone.root}/{DAEMON_JSON}, so the old one is back. "
        "The last lines of its log: dockerd: no. "
    )
    assert phone.files() == before


def restored(phone: FakePhone, *, ran_before: bool) -> set[str]:
    """What destroy orders of the phone's Docker, from the return of its old settings on."""
    phone.succeeds(*ENGINE)
    phone.write(DAEMON_JSON, '{"log-driver": "local"}')
    phone.calls()
    phone.succeeds("daemon_json.sh", "phone-2", "leave", CONTENT='{"debug": true}')
    assert (phone.root / DAEMON_JSON).read_text() == '{"debug": true}'
    assert not CHANGES_DOCKER & phone.asked()
    answer = "yes" if ran_before else "no"
    phone.succeeds("restore.sh", "phone-2", "cloudlet", answer, answer, "yes")
    return CHANGES_DOCKER & phone.asked()


def test_destroy_restarts_a_docker_that_ran_before_with_its_old_settings(phone: FakePhone) -> None:
    phone.write("var/lib/cloudlet/name", "phone-2")
    assert restored(phone, ran_before=True) == {"rc-service docker stop", "rc-service docker start"}


def test_destroy_only_stops_a_docker_that_was_off_before(phone: FakePhone) -> None:
    phone.write("var/lib/cloudlet/name", "phone-2")
    assert restored(phone, ran_before=False) == {"rc-service docker stop"}


def test_a_docker_that_is_still_starting_is_waited_for(phone: FakePhone) -> None:
    phone.write("run/openrc/starting/docker", "")
    starting = phone.root / "run/openrc/starting/docker"
    phone.program(
        "rc-service",
        f"""case $2 in
start) [ ! -e {starting} ] && touch "$STATE/docker.on" ;;
status) [ -e "$STATE/docker.on" ] ;;
esac
""",
    )
    phone.program("sleep", f"rm -f {starting}\n")
    assert "started Docker" in phone.succeeds(*ENGINE)


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_docker_starts_while_the_phone_joins_the_wifi(phone: FakePhone, init: str) -> None:
    if init == "systemd":
        phone.with_systemd()
    phone.succeeds("start_docker_early.sh")
    assert wait_for((phone.state / "docker.on").exists)
    phone.program("pidof", "echo 42\n")
    phone.calls()
    phone.succeeds("start_docker_early.sh")
    assert phone.asked() == {"pidof dockerd"}


def test_docker_is_restarted_where_somebody_flushed_its_rules(phone: FakePhone) -> None:
    phone.succeeds(*ENGINE)
    assert "docker_rules" not in phone.succeeds("survey.sh", "cloudlet")
    (phone.state / "flushed").touch()
    assert "docker=running\n" in (told := phone.succeeds("survey.sh", "cloudlet"))
    assert "docker_rules=gone\n" in told
    phone.calls()
    assert "restarted Docker, because its firewall rules were missing" in phone.succeeds(*ENGINE)
    assert CHANGES_DOCKER & phone.asked() == {"rc-service docker stop", "rc-service docker start"}


@pytest.mark.parametrize(
    ("swarm", "networks", "restarts"),
    [("inactive", "a1b2", True), ("inactive", "", False), ("active", "a1b2", False)],
)
def test_docker_is_restarted_only_if_it_has_networks_of_a_swarm_that_it_has_left(
    phone: FakePhone, swarm: str, networks: str, restarts: bool
) -> None:
    phone.succeeds(*ENGINE)
    answers = f"*LocalNodeState*) echo {swarm} ;; 'network ls'*scope=swarm) echo {networks} ;;"
    phone.program("docker", f"case $* in {answers} esac")
    phone.calls()
    phone.succeeds(*ENGINE)
    assert ("rc-service docker stop" in phone.asked()) == restarts


LEFT = "sys/class/net/vx-001001-a1b2c/mtu"


@pytest.mark.parametrize("how", ["start", "restart", "runs"])
def test_what_a_restart_left_of_an_overlay_network_goes_and_tasks_can_run_again(
    phone: FakePhone, how: str
) -> None:
    """Docker looks for it in its own places only: "error creating vxlan interface: file exists"."""
    if how != "start":
        phone.succeeds(*ENGINE)
    phone.write(LEFT, "1450")
    phone.write("sys/class/net/wlan0/mtu", "1500")
    told = phone.succeeds("survey.sh", "cloudlet")
    assert "docker_links_left=vx-001001-a1b2c\n" in told
    phone.calls()
    if how == "restart":
        phone.succeeds("daemon_json.sh", "phone-2", "write", CONTENT="{}")
    else:
        phone.succeeds(*ENGINE)
    assert [file.name for file in (phone.root / "sys/class/net").iterdir()] == ["wlan0"]
    assert "docker_links_left" not in phone.succeeds("survey.sh", "cloudlet")
    if how == "runs":
        assert not CHANGES_DOCKER & phone.asked(), "its tasks run on"


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_docker_can_make_its_networks_after_any_restart(phone: FakePhone, init: str) -> None:
    """Its init system clears what the last one left, before it starts the next."""
    if init == "systemd":
        phone.with_systemd()
    phone.with_wifi()
    phone.is_right_for_good(*ENGINE)
    if init == "systemd":
        unit = phone.read("etc/systemd/system/docker.service.d/10-cloudlet.conf")
        command = re.search(r"^ExecStartPre=-/bin/sh -c '(.*)'$", unit, re.MULTILINE)
        assert command
        before_start = command[1].replace("$$", "$")
    else:
        before_start = phone.read("etc/conf.d/docker")
    phone.write(LEFT, "1450")
    phone.program("pidof", "true")
    if init == "openrc":
        assert phone.sh(before_start).returncode == 0
        assert (phone.root / LEFT).exists(), "while Docker runs, each is there for a moment"
    phone.program("pidof", "false")
    phone.sh(before_start)
    assert not (phone.root / LEFT).exists()


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_a_lab_of_an_older_release_gets_what_is_new_without_a_restart_of_docker(
    phone: FakePhone, init: str
) -> None:
    """Another text of a step has it run once on every phone at the next `up`."""
    if init == "systemd":
        phone.with_systemd()
        (phone.state / "systemd-oomd.service.there").touch()
    else:
        phone.write("etc/elogind/logind.conf", "")
    phone.with_wifi()
    phone.with_firewall()
    for step in (ENGINE, NETWORK):
        phone.succeeds(*step)
    for new in (*phone.root.rglob("sleep.conf.d/*"), *phone.root.rglob("-.slice.d/*")):
        new.unlink()
    rules = phone.state / "forward"
    rules.write_text(rules.read_text().split('iifname "docker*')[0])
    before = phone.files()
    phone.calls()
    for step in (("preflight.sh", "mesh"), ENGINE, NETWORK):
        phone.succeeds(*step)
    assert phone.files() != before
    assert not CHANGES_DOCKER & phone.asked()


def test_a_docker_that_makes_no_rules_lacks_none(phone: FakePhone) -> None:
    phone.write(DAEMON_JSON, '{"iptables": false}')
    (phone.state / "flushed").touch()
    phone.succeeds(*ENGINE)
    assert "docker_rules" not in phone.succeeds("survey.sh", "cloudlet")


def test_busybox_is_installed_where_it_is_missing_and_a_failure_stops_nothing(tmp_path):
    phone = FakePhone(tmp_path, "dash")
    phone.with_few_programs()
    phone.program("apk", "false")
    assert "without BusyBox" in phone.succeeds(*ENGINE)
    assert [call[-1] for call in phone.calls() if "--no-interactive" in call] == ["busybox"]
    assert (phone.state / "docker.on").exists()


@pytest.mark.parametrize("has_systemd", [False, True])
def test_a_new_docker_may_join_through_a_manager_without_alpn(phone, has_systemd) -> None:
    if has_systemd:
        phone.with_systemd()
        file, words = "etc/systemd/system/docker.service.d/10-cloudlet.conf", "Environment="
    else:
        file, words = "etc/conf.d/docker", "export "
    phone.is_right_for_good(*ENGINE)
    assert f"\n{words}GRPC_ENFORCE_ALPN_ENABLED=false\n" in phone.read(file)


@pytest.mark.parametrize(("rule", "count"), [('iifname "docker*"', 1), ("udp dport 53", 0)])
def test_tasks_reach_their_own_phone_now_if_they_would_after_the_next_boot(phone, rule, count):
    phone.with_firewall()
    rules = (
        f'table inet filter {{\n\tchain input {{\n\t\t{rule} accept comment "Docker"\n\t}}\n}}\n'
    )
    phone.write("etc/nftables.d/51_docker.nft", rules)
    phone.is_right_for_good(*ENGINE)
    assert (phone.state / "input").read_text().count('comment "Docker"') == count
