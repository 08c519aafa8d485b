"""A manager orders a certificate only without a valid one, shares it, and respects the limits."""

from __future__ import annotations

import shutil
from datetime import UTC, datetime
from functools import cache
from itertools import pairwise

import pytest

from components.names import certificates
from components.remote import shell
from tests.support.fake_phone import FakePhone

SCRIPT = "programs/renew_certificate.sh"
ID = "cloudlet-acme-1"
TOKEN = "to'ken*$(x)"
SETTINGS = {"ID": ID, "DOMAIN": "a.test", "SERVER": "https://ca.test", "PROVIDER": "duckdns"}
SETTINGS |= {"TOKEN_VARIABLE": "DUCKDNS_TOKEN", "ENVIRONMENT": "", "TOKEN": TOKEN}
GIVEN = {"SETTINGS": shell.assignments(SETTINGS).rstrip(), "PROGRAM": "the program"}
NOW = datetime.now(UTC)
PEM = f"var/lib/cloudlet/names/{ID}.pem"
OWN = ("root/var", "root/run", "root/etc")
DOCKER = """
root=${STATE%/*}/root
case "$1 ${2-}" in
'config ls') ls "$STATE/configs" ;;
'config create') cp "$4" "$STATE/configs/$3" ;;
'config inspect') echo "\\"$(base64 <"$STATE/configs/$5" | tr -d '\\n')\\"" ;;
'config rm') rm "$STATE/configs/$3" ;;
'node inspect') cat "$STATE/leads" ;;
'info -f') cat "$STATE/role" ;;
'ps -aq') ls "$STATE/containers" | grep "${4#name=}" ;;
'rm -f') rm "$STATE/containers/$3" ;;
run*)
	cat "$STATE/slept" >>"$STATE/runs"
	token=$(cat "$root"/run/cloudlet-acme.*/token)
	[ ! -e "$STATE/refuses" ] || { echo "level=ERROR msg=Error error=KO $token&b=$token"; exit 1; }
	mkdir -p "$root/var/lib/cloudlet-acme/cloudlet-acme-1/certificates"
	cp "$STATE/issued" "$root/var/lib/cloudlet-acme/cloudlet-acme-1/certificates/proxy.pem" ;;
esac
"""
# The loop ends after the seconds in the file `until`.
SLEEP = """
read -r slept <"$STATE/slept"; read -r until <"$STATE/until"
echo $((slept + $1)) >"$STATE/slept"; [ "$slept" -lt "$until" ]
"""


@cache
def issued():
    return certificates.issue(certificates.new_authority("a", "test", NOW), ["x.a.test"], NOW)


@pytest.fixture
def manager(phone: FakePhone) -> FakePhone:
    phone.program("docker", DOCKER)
    phone.program("sync", "")
    phone.place_of("date").unlink()
    for folder in ("configs", "containers"):
        (phone.state / folder).mkdir()
    files = {"issued": issued().chain + issued().key, "slept": "0\n", "runs": "", "leads": "true"}
    for name, text in files.items():
        (phone.state / name).write_text(text)
    return phone


def runs(phone: FakePhone) -> list[int]:
    """When lego ran, in seconds."""
    return [*map(int, (phone.state / "runs").read_text().split())]


def loop(phone: FakePhone, seconds: int) -> None:
    phone.program("sleep", SLEEP)
    (phone.state / "until").write_text(f"{seconds}\n")
    (phone.state / "runs").write_text("")
    phone.succeeds(SCRIPT, "loop")


def test_the_first_manager_orders_once_and_reads_the_dates_without_openssl(manager) -> None:
    for _ in range(2):
        manager.succeeds(SCRIPT, "serve", **GIVEN)
    assert len(runs(manager)) == 1
    assert manager.read(PEM) == issued().chain + issued().key
    life = (certificates.BACKDATED + 2 * certificates.YEAR).total_seconds()
    validity = manager.read("var/lib/cloudlet/acme/validity")
    assert validity == f"{issued().expires.timestamp():.0f} {life:.0f}\n"
    assert manager.succeeds(SCRIPT, "state", **GIVEN) == ""
    assert not any("ken*" in line for line in manager.asked())


@pytest.mark.parametrize("lost", ["root/var/lib", "state/configs"])
def test_a_blank_manager_or_a_new_swarm_orders_nothing(manager: FakePhone, lost: str) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    shutil.rmtree(manager.root.parent / lost)
    (manager.root.parent / lost).mkdir()
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    assert len(runs(manager)) == len([*(manager.state / "configs").iterdir()]) == 1
    assert manager.read(PEM) == issued().chain + issued().key


def test_an_expired_certificate_is_replaced_on_the_phone_and_in_the_swarm(manager) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    for folder in (manager.state / "configs", manager.root / "var/lib/cloudlet-acme"):
        next(folder.glob(f"{ID}-*")).rename(folder / f"{ID}-1000000000-1000000900")
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    assert len(runs(manager)) == 2
    assert [*manager.root.parent.rglob("*-1000000900")] == []


def test_a_failed_order_installs_nothing_and_its_error_has_no_token(manager: FakePhone) -> None:
    (manager.state / "refuses").touch()
    assert "for *.a.test: KO [secret]&b=[secret]. " in manager.fails(SCRIPT, "serve", **GIVEN)
    assert [name for name in manager.files() if name.startswith(OWN)] == []


def test_the_leader_fails_at_most_five_times_an_hour_and_keeps_the_certificate(manager) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    (manager.state / "refuses").touch()
    loop(manager, 2400)
    assert [after - before for before, after in pairwise(runs(manager))] == [300, 600, 1200]
    assert manager.read(PEM) == issued().chain + issued().key
    assert manager.read("var/lib/cloudlet/acme/error") == "KO [secret]&b=[secret]\n"


@pytest.mark.parametrize(("leads", "asks"), [("true", 1), ("false", 0)])
def test_only_the_leader_asks_the_authority_and_seldom(manager, leads: str, asks: int) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    (manager.state / "leads").write_text(leads)
    loop(manager, 400)
    assert len(runs(manager)) == asks


@pytest.mark.parametrize(("role", "keeps"), [("active true", True), ("active false", False)])
def test_removal_takes_the_token_and_from_a_worker_also_the_key(manager, role, keeps) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    (manager.state / "role").write_text(role)
    manager.succeeds(SCRIPT, "remove")
    left = {name: text for name, (_, text) in manager.files().items() if name.startswith(OWN)}
    assert not any("ken*" in text for text in left.values())
    assert bool(left) == keeps


@pytest.mark.parametrize(
    ("state", "renews", "keeps"),
    [("inactive", False, False), ("inactive", True, True), ("active", False, True)],
)
def test_a_manager_that_has_left_for_good_loses_the_keys(manager, state, renews, keeps) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    (manager.state / "role").write_text("active true")
    if not renews:
        manager.succeeds(SCRIPT, "remove")
    (manager.state / "role").write_text(state)
    manager.succeeds("certificate_keys.sh")
    assert any(name.startswith(OWN) for name in manager.files()) == keeps


@pytest.mark.parametrize("end", [lambda it: it.succeeds(SCRIPT, "remove"), lambda it: loop(it, 0)])
def test_a_removal_or_a_restart_ends_an_order_that_is_under_way(manager, end) -> None:
    manager.succeeds(SCRIPT, "serve", **GIVEN)
    (manager.state / "role").write_text("active true")
    containers = manager.state / "containers"
    for name in (ID, "cloudlet-acme-of-an-earlier-domain", "shop_web.1"):
        (containers / name).touch()
    end(manager)
    assert [it.name for it in containers.iterdir()] == ["shop_web.1"]
