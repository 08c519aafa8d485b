"""A lab of release 0.11.0 gets WireGuard, and keeps it. The tests build on each other.

phone-1 has OpenRC and no firewall; phone-2 has systemd, postmarketOS's firewall and BusyBox.
The part `mesh` has the routing mesh, and the kernel's WireGuard.
"""

import itertools
import os
import signal
from functools import partial

import pytest

from tests.support.lab import released, small_swarm, wiretap
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import NAME, ROOT, Lab, LabNames, own_configuration, wait_for
from tests.support.lab.https import container, make_authority
from tests.support.lab.phones import switch
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.promise("encryption")]

ADDRESSES = {f"phone-{n}": LabNames(name=NAME).phone(n).address for n in (1, 2, 3, 4)}
FIRST = ADDRESSES["phone-1"]
ROLES = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
LINKS = "/var/lib/cloudlet/wireguard/links"
TEXTS = {b"query-text", b"web-password", b"own-password", b"eavesdrop", b"application/vnd"}
PAGES = ("web", "own")
ROWS = itertools.count(1)


@pytest.fixture(scope="module")
def lab(tmp_path_factory, removed_at_the_end):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("old") / "code", released.TWELFTH)
    made = Lab(tmp_path_factory.mktemp("lab"), 4)
    made.kinds = made.kinds | {"phone-2": made.kinds["phone-3"], "phone-3": "sudo"}
    small_swarm.configure(
        made,
        ROLES,
        stacks={"app": {"file": str(ROOT / "tests/lab/swarm/encryption/app.yml")}},
        domain="school.internal",
        names={"web": "app_web:8123", "own": "app_own-network:8123"},
        registry={"phone": "phone-1"},
        backup=False,
    )
    made.lab_up("--blank")
    make_authority(made)
    with released.at_work(code):
        made.up().ok()
    assert wait_for(lambda: sql(made, "create table rows (n int, note text)", "|| true"), 60)
    return made


def sql(lab, query, ending=""):
    client = container("app_client")
    return lab.on("phone-1", f'docker exec {client} psql -Atc "{query}" {ending}').strip()


def visit(lab, name, ending=""):
    url = f"--connect-to ::{FIRST}:443 https://{name}.school.internal/large"
    return lab.on("phone-1", f"curl -fsSk -m 20 -H 'Cookie: {name}-password' {url} {ending}")


def readable(lab):
    """Uses each path between phone-1 and phone-2, and returns the texts that a capture has."""
    row = next(ROWS)
    with wiretap.listening(partial(lab.on, "phone-1"), ADDRESSES.values()) as heard:
        sql(lab, f"insert into rows values ({row}, 'query-text')")
        for name in PAGES:
            assert visit(lab, name).count("eavesdrop") == 50_000
        # The phones' mirror is the registry's cache on phone-1.
        lab.on("phone-2", "docker pull busybox:1")
    assert sql(lab, "select count(distinct n) from rows") == str(row)
    assert len(heard) > 1_000_000
    return {text for text in TEXTS if text in heard}


def reached(lab, phone):
    """The number of phones from whose task this phone's gets a large reply."""
    script = """for task in $(nslookup -type=a tasks.peer. | grep -o '10\\.20\\.[0-9.]*'); do
        timeout 5 wget -qO- $task:8123/large | wc -c; done"""
    inside = f"docker exec -i {container('app_peer')} sh 2>/dev/null"
    return lab.on(phone, f"{inside} <<'END' || true\n{script}\nEND").split().count("500000")


def assert_connected(lab, *phones):
    def counts():
        return [reached(lab, phone) for phone in phones]

    assert wait_for(lambda: counts() == [len(phones)] * len(phones), 120, pause=2), counts()


def link_problems(lab):
    return {key for key in problems(lab) if key[0].startswith("link-")}


def public_key(lab, phone):
    return lab.on(phone, "wg show cloudlet-wg public-key").strip()


def test_a_capture_of_the_released_lab_has_each_text(lab):
    assert readable(lab) == TEXTS


def test_one_up_hides_each_text_although_a_phone_is_off_and_restarts_no_task(lab):
    small_swarm.switch_off(lab, "phone-3")
    tasks = [lab.on(phone, "docker ps -qf name=app_") for phone in ("phone-1", "phone-2")]
    assert "WireGuard" in lab.operations("preview").ok().output
    assert "It gets its encrypted links at the next" in lab.up().ok().output
    assert readable(lab) == set()
    assert [lab.on(phone, "docker ps -qf name=app_") for phone in ("phone-1", "phone-2")] == tasks


def test_the_phone_that_was_off_works_at_once_and_is_encrypted_after_a_killed_up_and_another(lab):
    lab.lab("start", "phone-3").ok()
    assert_connected(lab, *ROLES)
    assert link_problems(lab) == {("link-plain", "phone-3")}
    with lab.start(lab.pulumi_command("up", "--yes", "--skip-preview")) as process:
        begun = f"until grep -qs . {LINKS}; do sleep 0.01; done"
        waiting = f"timeout 30 sh -c '{begun}' && echo begun; true"
        assert wait_for(lambda: lab.on("phone-3", waiting), 300)
        os.killpg(process.pid, signal.SIGKILL)
    assert_connected(lab, *ROLES)
    lab.up().ok()
    assert link_problems(lab) == set()
    assert_connected(lab, *ROLES)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_no_private_key_is_in_the_state_or_readable_by_the_phones_user(lab):
    state = lab.pulumi("stack", "export", "--show-secrets").ok().output
    for phone in ROLES:
        assert lab.on(phone, "wg show cloudlet-wg private-key").strip() not in state + lab.output
        assert lab.on(phone, "stat -c %a /var/lib/cloudlet/wireguard").strip() == "700"


def test_the_links_return_without_up_after_power_cuts_and_a_wifi_drop(lab):
    for phone in ("phone-1", "phone-2"):
        lab.lab("kill", phone).ok()
    for phone in ("phone-1", "phone-2"):
        lab.lab("start", phone).ok()
    lab.lab("wifi", "phone-3", "off").ok()
    lab.lab("wifi", "phone-3", "on").ok()
    assert_connected(lab, *ROLES)
    assert wait_for(lambda: all(visit(lab, name, "|| true") for name in PAGES), 90)
    assert wait_for(lambda: sql(lab, "select 1", "|| true"), 90)
    assert readable(lab) == set()


def test_a_broken_link_is_named_and_repaired_and_sends_nothing_readable(lab):
    # That service would repair it.
    switch(lab, "phone-1", "stop", "cloudlet-phones-only")
    lab.on("phone-1", "ip rule delete priority 794")
    with wiretap.listening(partial(lab.on, "phone-1"), ADDRESSES.values()) as heard:
        assert reached(lab, "phone-1") == 1
    assert b"GET /large" not in heard
    assert link_problems(lab) == {("link-broken", "phone-1")}
    repair = lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert "WireGuard does not run" in repair.output
    assert_connected(lab, *ROLES)


def test_deleted_rules_return_without_up(lab):
    lab.on("phone-1", "nft delete table ip cloudlet-wireguard")
    assert wait_for(lambda: "cloudlet-wireguard" in lab.on("phone-1", "nft list tables"), 15)
    assert readable(lab) == set()


def test_a_new_phone_is_encrypted_and_the_one_that_it_replaces_loses_its_key(lab):
    removed = public_key(lab, "phone-3")
    phones = lab.value("phones")
    del phones["phone-3"]
    phones["phone-4"] = own_configuration(4)["cloudlet:phones"]["phone-4"]
    change_settings(lab, phones=phones)
    lab.up().ok()
    for phone in phones:
        peers = {public_key(lab, other) for other in phones if other != phone}
        assert {*lab.on(phone, "wg show cloudlet-wg peers").split()} == peers
        assert removed not in lab.on(phone, "cat /var/lib/cloudlet/wireguard/*")
    assert "cloudlet-w" not in lab.on("phone-3", "ip link; nft list tables; ls /etc/nftables.d")
    assert_connected(lab, *phones)
    assert link_problems(lab) == set()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_turning_it_off_removes_wireguard_and_the_same_capture_has_each_text(lab):
    change_settings(lab, swarm={"encrypt": False})
    lab.up().ok()
    assert readable(lab) == TEXTS
    left = "ip link; ip rule; nft list ruleset; ls /etc/nftables.d /var/lib/cloudlet"
    for phone in lab.value("phones"):
        assert "wireguard" not in lab.on(phone, left).lower()
