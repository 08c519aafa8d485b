"""A manager's part in applications by name: the proxy's files, and one service for each name."""

from __future__ import annotations

import pytest

from tests.support.fake_phone import ADDRESS, FakePhone

SCRIPT = "names.sh"
PLACE = (ADDRESS, "192.168.8.250")
HOSTS = ("school.local", "wiki-school.local")
FILES = {
    "CADDYFILE": "one",
    "PAGE": "<p>$(reboot) 'a' \\n",
    "CERTIFICATE": "key",
    "ROOT": "root",
    "EXPIRES": "9",
}
FOLDER = "var/lib/cloudlet/names"
RUNNING_PROXY = 'case $1 in ps) echo 1b2c ;; exec) ! cat "$STATE/refusal" 2>/dev/null ;; esac\n'


@pytest.fixture(params=["openrc", "systemd"])
def manager(phone: FakePhone, request: pytest.FixtureRequest) -> FakePhone:
    for name in ("avahi-daemon", "avahi-publish"):
        phone.program(name, "")
    phone.program("docker", RUNNING_PROXY)
    phone.with_firewall()
    if request.param == "systemd":
        phone.with_systemd()
    return phone


def running(phone: FakePhone) -> set[str]:
    return {file.stem for file in phone.state.glob("*.on")}


def test_the_phone_has_the_files_and_announces_each_name(manager: FakePhone) -> None:
    manager.is_right_for_good(SCRIPT, "serve", *PLACE, *HOSTS, **FILES)
    assert manager.read(f"{FOLDER}/www/index.html") == FILES["PAGE"] + "\n"
    assert (manager.root / FOLDER / "proxy.pem").stat().st_mode & 0o077 == 0
    assert running(manager) == {"avahi-daemon", "cloudlet-name-school", "cloudlet-name-wiki-school"}
    assert (manager.state / "input").read_text().count("udp dport 5353 accept") == 1
    assert manager.succeeds(SCRIPT, "state", *PLACE, *HOSTS, **FILES) == ""


def test_a_changed_name_leaves_the_other_names_alone(manager: FakePhone) -> None:
    manager.succeeds(SCRIPT, "serve", *PLACE, *HOSTS, **FILES)
    printed = manager.succeeds(SCRIPT, "serve", *PLACE, HOSTS[0], "blog-school.local", **FILES)
    assert printed == "started cloudlet-name-blog-school\n"
    assert running(manager) == {"avahi-daemon", "cloudlet-name-school", "cloudlet-name-blog-school"}


def test_a_reload_that_failed_is_done_again_and_only_once(manager: FakePhone) -> None:
    (manager.state / "refusal").write_text("no memory\n")
    assert manager.fails(SCRIPT, "serve", *PLACE, **FILES).endswith("new files: no memory")
    (manager.state / "refusal").unlink()
    manager.calls()
    for _ in range(2):
        manager.succeeds(SCRIPT, "serve", *PLACE, **FILES)
    assert [call[:2] for call in manager.calls()].count(["docker", "exec"]) == 1


def test_an_owners_certificate_takes_the_root_off_the_page(manager: FakePhone) -> None:
    manager.succeeds(SCRIPT, "serve", *PLACE, *HOSTS, **FILES)
    manager.is_right_for_good(SCRIPT, "serve", *PLACE, **FILES | {"ROOT": ""})
    assert not (manager.root / FOLDER / "www/root.crt").exists()
    assert running(manager) == set()


@pytest.mark.parametrize("own_avahi", [False, True])
def test_the_phone_is_as_it_was_after_the_removal(manager: FakePhone, own_avahi: bool) -> None:
    if own_avahi:
        manager.write("etc/runlevels/default/avahi-daemon", "")
        for state in ("on", "enabled"):
            (manager.state / f"avahi-daemon.{state}").touch()
    before = manager.files()
    manager.succeeds(SCRIPT, "serve", *PLACE, *HOSTS, **FILES)
    manager.succeeds(SCRIPT, "remove")
    assert manager.files() == before


def test_a_new_front_page_closes_no_connection_of_the_proxy(manager: FakePhone) -> None:
    manager.succeeds(SCRIPT, "serve", *PLACE, **FILES)
    manager.calls()
    manager.succeeds(SCRIPT, "serve", *PLACE, **FILES | {"PAGE": "new"})
    assert manager.read(f"{FOLDER}/www/index.html") == "new\n"
    assert ["docker", "exec"] not in [call[:2] for call in manager.calls()]


def test_a_docker_that_fails_does_not_count_as_a_stopped_proxy(manager: FakePhone) -> None:
    manager.program("docker", "echo Docker is off >&2; exit 1")
    assert manager.fails(SCRIPT, "serve", *PLACE, **FILES).endswith("new files: Docker is off")


def test_stopping_and_starting_a_service_closes_no_connection(manager: FakePhone) -> None:
    manager.succeeds(SCRIPT, "serve", *PLACE, **FILES)
    manager.calls()
    for stopped in (["shop_web", "wiki_web"], ["wiki_web"], []):
        manager.succeeds(SCRIPT, "serve", *PLACE, **FILES, STOPPED=" ".join(stopped))
        assert sorted(file.name for file in (manager.root / FOLDER).glob("stopped/*")) == stopped
    assert ["docker", "exec"] not in [call[:2] for call in manager.calls()]


def test_a_phone_that_cannot_hide_the_proxys_restart_still_gets_its_files(
    manager: FakePhone,
) -> None:
    manager.program("nft", "exit 127")
    manager.succeeds(SCRIPT, "serve", *PLACE, **FILES)
    assert manager.read(f"{FOLDER}/Caddyfile") == "one\n"
    manager.succeeds(SCRIPT, "remove")
    assert not (manager.root / FOLDER).exists()


def test_the_rule_that_hides_the_proxys_restart_goes_with_the_proxy(manager: FakePhone) -> None:
    manager.succeeds(SCRIPT, "serve", *PLACE, **FILES)
    manager.succeeds(SCRIPT, "remove")
    assert "nft delete table ip cloudlet_names" in manager.asked()
