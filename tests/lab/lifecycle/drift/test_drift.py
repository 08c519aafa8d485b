"""`up` puts back what a phone lacks: after it was replaced, and after somebody changed it."""

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.copies import COPIES, COPIES_DIR, KEPT, SERVICE, VOLUME, write_stack
from tests.lab.support.harness import LOOPBACK, wait_for
from tests.lab.support.https import ADDRESS, make_authority
from tests.lab.support.phones import runs, switch

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# phone-2 has OpenRC. phone-3 has systemd and a firewall, and runs the service with the volume.
ROLES = dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager")
PASSWORD = "a-second-drawer"
SERVICES = [
    f"cloudlet-{name}"
    for name in ("copies", "address", "name-page-dev", "watchdog", "exchange-names")
]
FILES = [
    f"{COPIES_DIR}/copies.sh",
    f"{COPIES_DIR}/key",
    "/var/lib/cloudlet-copies/.ssh/authorized_keys",
    "/var/lib/cloudlet/floating-address/healthy",
    "/var/lib/cloudlet/keep-reserves",
]
FILES_OF_PHONE_3 = [
    "/etc/systemd/sleep.conf.d/90-cloudlet.conf",
    "/etc/nftables.d/61_cloudlet-address.nft",
    "/etc/nftables.d/62_cloudlet-names.nft",
]
PAGE = """
services:
  page:
    image: busybox:1
    command: sh -c 'mkdir -p /www && echo hello >/www/index.html && exec httpd -f -p 8000 -h /www'
    init: true
    ports: ["8000:8000"]
"""
ASK = """curl -fsS -o /tmp/root.crt http://127.0.0.1/root.crt &&
curl -fsS --cacert /tmp/root.crt --resolve page-dev.local:443:127.0.0.1 https://page-dev.local/"""


@pytest.fixture(scope="module")
def full(lab):
    """A lab with copies, names and a floating address."""
    (lab.folder / "page.yml").write_text(PAGE)
    stacks = write_stack(lab, {"pad": SERVICE}) | {"site": {"file": str(lab.folder / "page.yml")}}
    small_swarm.configure(
        lab,
        ROLES,
        stacks=stacks,
        names={"page": "site_page"},
        floatingAddress=ADDRESS,
        entryAddress=None,
        backup={"every": "6h"},
    )
    lab.lab_up()
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", PASSWORD).ok()
    make_authority(lab)
    lab.up().ok()
    return lab


def refresh(lab, *options):
    lab.pulumi("refresh", "--yes", "--skip-preview", *options).ok()


def assert_is_in_order(lab):
    refresh(lab, "--expect-no-changes")
    lab.pulumi("preview", "--expect-no-changes").ok()


def processes(lab, phone):
    """The process ids of the services, on a phone with OpenRC. A restart changes them."""
    return lab.on(phone, "grep -H . /run/openrc/options/cloudlet-*/child_pid")


def test_a_refresh_of_a_healthy_lab_finds_nothing_and_keeps_the_password_secret(full):
    assert_is_in_order(full)
    assert PASSWORD not in full.export()


def test_refresh_names_what_somebody_removed_or_stopped_and_up_puts_it_back(full):
    untouched, tasks = processes(full, "phone-1"), full.tasks()
    for service in SERVICES:
        switch(full, "phone-2", "stop", service)
    full.on("phone-3", f"rm {' '.join(FILES + FILES_OF_PHONE_3)}")
    full.on("phone-3", "systemctl --quiet disable cloudlet-watchdog")
    refresh(full)
    said = full.up().ok().output
    expected = [
        "phone-2: the service cloudlet-copies does not run",
        "phone-2: keepalived does not run",
        "phone-2: page-dev.local is not announced",
        "the service cloudlet-watchdog does not run",
        "the service cloudlet-watchdog does not start at boot",
        *FILES,
        *FILES_OF_PHONE_3,
    ]
    assert [words for words in expected if words not in said] == [], said
    assert [service for service in SERVICES if not runs(full, "phone-2", service)] == []
    full.on("phone-3", f"ls {' '.join(FILES + FILES_OF_PHONE_3)}")
    full.on("phone-3", "systemctl is-enabled cloudlet-watchdog")
    assert (processes(full, "phone-1"), full.tasks()) == (untouched, tasks)
    assert_is_in_order(full)


def test_a_replaced_phone_gets_everything_without_a_refresh(full):
    untouched = processes(full, "phone-1")
    full.lab("replace", "phone-2").ok()
    full.operations("adopt", "phone-2", "--cable", f"{LOOPBACK}:2202", "--yes").ok()
    full.up().ok()
    assert [service for service in SERVICES if not runs(full, "phone-2", service)] == []
    assert wait_for(lambda: full.on("phone-2", f"{ASK} || true") == "hello\n", 90)
    # phone-3 must know the new host key for this.
    full.on("phone-3", f"{COPIES} now")
    assert VOLUME in full.on("phone-2", f"ls {KEPT}")
    assert processes(full, "phone-1") == untouched
    assert_is_in_order(full)
