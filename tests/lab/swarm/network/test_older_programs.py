"""An upgrade replaces the programs that an older release left on the phones."""

import pytest

from components.remote import shell
from tests.lab.support import released, small_swarm
from tests.lab.support.floating_address import ADDRESS, PAGE, holders
from tests.lab.support.harness import wait_for
from tests.lab.support.phones import runs

pytestmark = pytest.mark.slow

# With OpenRC, and with systemd.
MANAGERS = ("phone-1", "phone-3")
PROGRAMS = {
    "exchange-names": "exchange_names.sh",
    "watchdog": "watchdog.sh",
    "drain-phones": "drain_phones.sh",
    "limit-charging": "limit_charging.sh",
    "copies/copies.sh": "copies.sh",
}


def test_an_upgrade_replaces_the_programs_and_keeps_the_tasks_and_the_address(lab):
    def running():
        daemons = [lab.on(phone, "pidof keepalived dockerd") for phone in MANAGERS]
        return lab.tasks(), daemons, holders(lab, MANAGERS)

    if reason := released.missing():
        pytest.skip(reason)
    (lab.folder / "page.yml").write_text(PAGE)
    small_swarm.configure(
        lab,
        dict.fromkeys(MANAGERS, "manager"),
        stacks={"page": {"file": str(lab.folder / "page.yml")}},
        floatingAddress=ADDRESS,
        battery={"ceiling": 80},
        backup={"every": "6h"},
    )
    with released.at_work(released.unpack(lab.folder / "code", released.SECOND)):
        lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
        lab.up().ok()
    assert wait_for(lambda: holders(lab, MANAGERS) == ["phone-1"], 240)
    before = running()
    lab.up().ok()
    assert running() == before
    for phone in MANAGERS:
        for file, source in PROGRAMS.items():
            assert lab.on(phone, f"cat /var/lib/cloudlet/{file}") == f"{shell.program(source)}\n"
            assert runs(lab, phone, f"cloudlet-{file.partition('/')[0]}")
    lab.destroy().ok()
    for phone in MANAGERS:
        assert not lab.on(phone, "find /etc -name 'cloudlet-*'")
        assert "/var/lib/cloudlet" not in lab.on(phone, "ps ax -o args")
