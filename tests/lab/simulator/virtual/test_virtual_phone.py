"""cloudlet on a phone with a kernel, a NetworkManager, a wifi and a reboot of its own.

In QEMU without hardware help it is some twenty times slower than this machine.
"""

from __future__ import annotations

import subprocess
import urllib.request
from collections.abc import Callable, Iterator

import pytest
import yaml

from cloudlet.simulator import topology
from cloudlet.simulator.virtual.phone import VirtualPhone
from cloudlet.simulator.virtual.place import (
    ADDRESS,
    CABLE_PORT,
    HTTP_PORT,
    HTTPS_PORT,
    WEB_PORT,
    WIFI_PORT,
)
from components.phones import wifi
from components.remote.ssh import Host, PhoneError
from tests.support.lab.access import logs_in
from tests.support.lab.harness import LOOPBACK, NAME, ROOT, Lab, wait_for
from tests.support.lab.https import make_authority

pytestmark = pytest.mark.slow

PATIENCE = 3600
CABLE = Host(
    name="phone-1",
    host=LOOPBACK,
    port=CABLE_PORT,
    user=topology.USER,
    key_file=str(ROOT / ".cloudlet" / "labs" / NAME / "id_ed25519"),
)


@pytest.fixture(scope="module")
def phone(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    """A lab whose only phone is the virtual one, as its owner has flashed it."""
    made = Lab(tmp_path_factory.mktemp("virtual"))
    made.seconds = PATIENCE
    made.lab("virtual", "down").ok()
    made.lab("virtual", "up").ok()
    own = yaml.safe_load(made.lab("virtual", "config").ok().output)["config"]
    made.configure(
        **{key.removeprefix("cloudlet:"): value for key, value in own.items()},
        entryAddress=None,
        secrets=None,
        stacks={"page": {"file": "tests/lab/simulator/virtual/page.yml"}},
    )
    yield made
    made.lab("virtual", "down").ok()


def who_answers() -> str:
    """The task that answers at the port that the mesh publishes; empty if none does."""
    try:
        with urllib.request.urlopen(f"http://{LOOPBACK}:{WEB_PORT}/", timeout=30) as answer:
            return answer.read().decode().strip()
    except OSError:
        return ""


def both_answer(ask: Callable[[], str] = who_answers) -> bool:
    return len({ask() for _ in range(6)} - {""}) == 2


def curl(*arguments: str) -> str:
    command = ["curl", "--silent", "--fail", "--noproxy", "*", "--max-time", "30", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def test_first_contact_over_the_cable_brings_it_to_the_labs_wifi(phone: Lab) -> None:
    done = phone.operations("adopt", "phone-1", "--cable", f"{LOOPBACK}:{CABLE_PORT}").ok()
    assert "phone-1 answers over wifi" in done.output
    assert phone.value("phones")["phone-1"]["address"] == ADDRESS


def test_the_mesh_answers_for_both_tasks(phone: Lab) -> None:
    phone.up().ok()
    assert wait_for(both_answer, 300)
    phone.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_the_password_logs_in_over_the_cable_and_not_over_the_wifi(phone: Lab) -> None:
    assert [logs_in(CABLE_PORT), logs_in(WIFI_PORT)] == [True, False]


def test_a_wifi_that_gives_no_address_is_reported_and_left(phone: Lab) -> None:
    phone.lab("virtual", "air", "no-dhcp", "on").ok()
    settings = wifi.Wifi(ssid="no-dhcp", password="").to_inputs()
    with pytest.raises(PhoneError, match=r"got no address; .* is on wifi 'cloudlet'"):
        wifi.join(CABLE, settings, "no-dhcp-password")
    phone.lab("virtual", "air", "no-dhcp", "off").ok()
    assert wait_for(both_answer, 300)


def test_it_returns_to_a_wifi_whose_handshake_broke(phone: Lab) -> None:
    machine = VirtualPhone(lab=topology.SimulatedLab(name=NAME), log=print)

    def restart_router(edit: str) -> None:
        machine.air("cloudlet", on=False)
        machine.run(f"sed -i '{edit}' /etc/air/networks")
        machine.air("cloudlet", on=True)

    since = machine.run("date +%s").strip()
    journal = f"journalctl --unit NetworkManager --since @{since}"
    restart_router("s/my-secure-password/not-&/")
    try:
        assert wait_for(lambda: "failed (reason 'no-secrets'" in machine.run(journal), 300)
    finally:
        restart_router("s/not-my-secure-password/my-secure-password/")
    assert wait_for(both_answer, 300)


def test_after_a_reboot_it_is_a_member_again_and_the_mesh_answers(phone: Lab) -> None:
    phone.operations("drill-reboot", "--yes", "phone-1", "--seconds", str(PATIENCE // 2)).ok()
    assert wait_for(both_answer, PATIENCE / 2)
    phone.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_name_leads_to_both_tasks_with_https_and_the_mesh_closes_their_port(phone: Lab) -> None:
    file = yaml.safe_load(phone.config.read_text())
    # With a domain, the phone needs no Avahi, which it could not download.
    file["config"] |= {"cloudlet:names": {"page": "page_web"}, "cloudlet:domain": "school.internal"}
    phone.config.write_text(yaml.safe_dump(file))
    make_authority(phone)
    phone.up().ok()
    root = phone.folder / "root.crt"
    root.write_text(curl(f"http://{LOOPBACK}:{HTTP_PORT}/root.crt"))
    visit = ["--cacert", str(root), "--connect-to", f"::{LOOPBACK}:{HTTPS_PORT}"]
    assert wait_for(lambda: both_answer(lambda: curl(*visit, "https://page.school.internal")), 300)
    assert who_answers() == ""
    phone.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_destroy_leaves_it_on_its_wifi_without_a_swarm(phone: Lab) -> None:
    phone.destroy().ok()
    assert who_answers() == ""
    assert [logs_in(CABLE_PORT), logs_in(WIFI_PORT)] == [True, False]
