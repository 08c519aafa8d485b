"""`up` puts back what a phone lacks: after somebody changed it, and after it was replaced."""

import pytest

from tests.support.lab import admins
from tests.support.lab.admins import service_processes, tasks
from tests.support.lab.copies import COPIES, COPIES_DIR, KEPT
from tests.support.lab.harness import LOOPBACK, wait_for
from tests.support.lab.https import ADDRESS
from tests.support.lab.phones import runs, snapshot, switch
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

# phone-2 has OpenRC. phone-3 has systemd and a firewall, and runs the service with the volume.
PASSWORD = "a-second-drawer"
NAME = f"page-{admins.STACK}"
SERVICES = [
    f"cloudlet-{name}"
    for name in ("copies", "address", f"name-{NAME}", "watchdog", "exchange-names")
]
FILES = [
    f"{COPIES_DIR}/copies.sh",
    f"{COPIES_DIR}/key",
    "/var/lib/cloudlet-copies/.ssh/authorized_keys",
    "/var/lib/cloudlet/floating-address/healthy",
    "/var/lib/cloudlet/keep-reserves",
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
ASK = f"""curl -fsS -o /tmp/root.crt http://127.0.0.1/root.crt &&
curl -fsS --cacert /tmp/root.crt --resolve {NAME}.local:443:127.0.0.1 https://{NAME}.local/"""


def stopped_services(lab):
    return [service for service in SERVICES if not runs(lab, "phone-2", service)]


def systems(lab):
    """Describes the phones that stay, without cloudlet's own folder, which `down` removes."""
    return {phone: snapshot(lab, phone) | {"record": ""} for phone in ("phone-1", "phone-3")}


class TestLabWithNamesCopiesAndAFloatingAddress:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def before(cls, lab, own_stack):
        """Switches the features on. Returns the lab's file and the systems as they were."""
        found = lab.config.read_bytes(), systems(lab)
        own_stack.write(PAGE)
        change_settings(
            lab,
            names={"page": f"{own_stack.name}_page"},
            floatingAddress=ADDRESS,
            entryAddress=None,
            backup={"every": "6h"},
        )
        lab.lab_up()
        lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", PASSWORD).ok()
        lab.operations("up").ok()
        return found

    def test_refresh_names_what_somebody_removed_or_stopped_and_up_puts_it_back(self, lab):
        untouched = service_processes(lab, "phone-1"), tasks(lab)
        for service in SERVICES:
            switch(lab, "phone-2", "stop", service)
        lab.on("phone-3", f"rm {' '.join(FILES)}")
        lab.on("phone-3", "systemctl --quiet disable cloudlet-watchdog")
        lab.pulumi("refresh", "--yes", "--skip-preview").ok()
        output = lab.up().ok().output
        expected = [
            "phone-2: the service cloudlet-copies does not run",
            "phone-2: keepalived does not run",
            f"phone-2: {NAME}.local is not announced",
            "the service cloudlet-watchdog does not run",
            "the service cloudlet-watchdog does not start at boot",
            *FILES,
        ]
        assert [words for words in expected if words not in output] == [], output
        assert stopped_services(lab) == []
        lab.on("phone-3", f"ls {' '.join(FILES)}")
        lab.on("phone-3", "systemctl is-enabled cloudlet-watchdog")
        assert (service_processes(lab, "phone-1"), tasks(lab)) == untouched

    def test_a_replaced_phone_gets_everything_without_a_refresh(self, lab):
        untouched = service_processes(lab, "phone-1")
        lab.lab("replace", "phone-2").ok()
        admins.record_blank(lab, "phone-2")
        lab.operations("adopt", "phone-2", "--cable", f"{LOOPBACK}:2202", "--yes").ok()
        lab.up().ok()
        assert stopped_services(lab) == []
        assert wait_for(lambda: lab.on("phone-2", f"{ASK} || true") == "hello\n", 90)
        # phone-3 must know the new host key for this.
        lab.on("phone-3", f"{COPIES} now")
        assert "shop_data" in lab.on("phone-2", f"ls {KEPT}")
        assert service_processes(lab, "phone-1") == untouched

    def test_a_refresh_then_finds_nothing_and_keeps_the_password_secret(self, lab):
        lab.pulumi("refresh", "--yes", "--skip-preview", "--expect-no-changes").ok()
        lab.pulumi("preview", "--expect-no-changes").ok()
        assert PASSWORD not in lab.export()

    def test_without_these_settings_the_phones_are_as_before(self, lab, before):
        configuration, phones = before
        lab.config.write_bytes(configuration)
        lab.up().ok()
        assert systems(lab) == phones
