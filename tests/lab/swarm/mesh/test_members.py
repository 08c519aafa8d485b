"""The mesh and the kernel's WireGuard follow the lab's phones. The tests build on each other."""

import time
from functools import partial

import pytest

from tests.support.lab import virtual_pair, wiretap
from tests.support.lab.harness import Lab, wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.virtual_pair import PHONES, on

pytestmark = pytest.mark.slow

STACK = """
services:
  web:
    image: busybox:1
    command: [sh, -c, "yes eavesdrop | head -c 500000 >/tmp/large; exec httpd -f -h /tmp"]
    ports: ["8080:80"]
    stop_grace_period: 1s
    deploy: {placement: {constraints: [node.role == manager]}}
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    made = Lab(tmp_path_factory.mktemp("members"))
    made.seconds = 1200
    (made.folder / "app.yml").write_text(STACK)
    made.configure(
        **virtual_pair.settings({"phone-1": "manager"}),
        swarm={"heartbeat": "15s"},
        stacks={"app": {"file": str(made.folder / "app.yml")}},
    )
    try:
        virtual_pair.start()
        made.up().ok()
        yield made
    finally:
        virtual_pair.end()


def assert_encrypted_mesh(lab):
    """The request enters the mesh at phone-2, which has no task."""
    addresses = [phone["address"] for phone in lab.value("phones").values()]
    visit = f"timeout 30 busybox wget -qO- http://{addresses[1]}:8080/large | wc -c"

    def answers():
        return on("phone-2", visit).strip() == "500000"

    assert wait_for(lambda: answers() or time.sleep(3), 300)
    with wiretap.listening(partial(on, "phone-1"), addresses) as heard:
        assert answers()
    assert len(heard) > 500_000
    assert b"eavesdrop" not in heard


def test_a_lab_of_one_phone_gets_wireguard_with_its_second(lab):
    assert "cloudlet-wg" not in on("phone-1", "ip link")
    change_settings(lab, phones=virtual_pair.settings()["phones"])
    lab.up().ok()
    assert_encrypted_mesh(lab)


def test_the_links_follow_a_new_router(lab):
    phones = lab.value("phones")
    for name, phone in phones.items():
        phone["address"] = phone["address"].replace("192.168.8.", "192.168.9.")
        on(name, f"ip address flush dev wlan0; ip address add {phone['address']}/24 dev wlan0")
    change_settings(lab, phones=phones)
    lab.operations("take-over", "--yes").ok()
    assert_encrypted_mesh(lab)


def test_no_key_stays_when_the_second_phone_is_removed(lab):
    change_settings(lab, phones={"phone-1": lab.value("phones")["phone-1"]})
    lab.up().ok()
    for phone in PHONES:
        left = on(phone, "ip link; nft list tables; ls /var/lib/cloudlet 2>&1; true")
        assert "cloudlet-wg" not in left
        assert "wireguard" not in left
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
