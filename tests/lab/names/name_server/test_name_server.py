"""A service on port 53 beside a phone's own name server, and a stack's own names in its containers.

The lab begins with the fourth release, which had neither. The tests build on each other.
"""

import shutil
import subprocess

import pytest

from tests.support.lab import real_programs, released
from tests.support.lab.harness import ROOT, python_on, wait_for
from tests.support.lab.https import ADDRESS, NAMES, container, make_authority, phones_of

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

FOURTH = "773a54a"
ENTRY, NEIGHBOUR = (NAMES.phone(number).address for number in (1, 2))
DNSMASQ = real_programs.image_of("dnsmasq")
# Each server gives a different answer.
OF_SERVICE, OF_PHONE = "192.0.2.1", "192.0.2.2"
STACK = f"""
services:
  dns:
    image: {DNSMASQ}
    command: --address=/who.test/{OF_SERVICE}
    environment: [EDITION]
    ports: ["53:53/udp", "53:53/tcp"]
  web:
    image: busybox:1
    init: true
    command: httpd -f
    # Beside the proxy, behind the phone's firewall.
    deploy: {{placement: {{constraints: [node.role == manager]}}}}
    environment: [EDITION]
"""
TABLE = "nft list tables | grep cloudlet-dns || true"


def answers(phone, server):
    """What the server tells the phone, by UDP and by TCP."""
    commands = (python_on(phone, "ask_name_server.py", server, it) for it in ("udp", "tcp"))
    return {subprocess.check_output(each, text=True, timeout=60).strip() for each in commands}


def soon_answers(phone, server, expected):
    return wait_for(lambda: answers(phone, server) == {expected}, 40, pause=1)


def in_web(lab, command):
    return lab.on(phones_of(lab, "hole_web")[0], f"docker exec {container('hole_web')} {command}")


def change(lab, key, value):
    lab.pulumi("config", "set", "--path", f"cloudlet:{key}", value).ok()


@pytest.fixture(scope="module")
def old_tasks(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    lab.lab("replace", "phone-1", "--kind=nura").ok()
    # The old release cannot publish port 53 beside the phone's own server. `updated` starts one.
    lab.on("phone-1", "kill $(pidof dnsmasq)")
    real_programs.provide(["dnsmasq"], tmp_path_factory.mktemp("images"))
    (lab.folder / "hole.yml").write_text(STACK)
    ssh = lab.value("ssh")
    ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    stack = {"file": str(lab.folder / "hole.yml"), "variables": {"EDITION": "first"}}
    phones = lab.value("phones")
    phones["phone-2"]["role"] = "worker"
    lab.configure(
        ssh=ssh,
        phones=phones,
        secrets=None,
        stacks={"hole": stack},
        names={"hole": "hole_web:80"},
        # The release's default, so that the upgrade has no reason to restart hole_web.
        proxyNetwork="shared",
    )
    make_authority(lab)
    with released.at_work(released.unpack(tmp_path_factory.mktemp("fourth") / "code", FOURTH)):
        lab.up().ok()
    return released.users_tasks(lab)


def test_an_upgrade_restarts_no_task_and_the_name_server_goes_on(lab, old_tasks):
    lab.up().ok()
    assert wait_for(lambda: lab.on("phone-1", TABLE), 20)
    assert answers("phone-2", ENTRY) == {OF_SERVICE}
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert released.users_tasks(lab) == old_tasks


@pytest.fixture(scope="module")
def updated(lab, old_tasks):
    """Both services after an edit, and a name server on the phone's loopback, as NetworkManager
    starts it."""
    change(lab, "stacks.hole.variables.EDITION", "second")
    lab.up().ok()
    options = f"--bind-interfaces --listen-address=127.0.0.1 --address=/who.test/{OF_PHONE}"
    lab.on("phone-1", f"docker run --detach --name=own --network=host {DNSMASQ} {options}")
    assert soon_answers("phone-1", "127.0.0.1", OF_PHONE)


def test_the_phone_keeps_its_own_name_server_while_the_service_stops_and_starts(lab, updated):
    lab.on("phone-1", "docker service scale --detach hole_dns=0")
    assert soon_answers("phone-2", ENTRY, "")
    assert answers("phone-1", "127.0.0.1") == {OF_PHONE}
    lab.on("phone-1", "docker service scale --detach hole_dns=1")
    assert soon_answers("phone-2", ENTRY, OF_SERVICE)
    assert answers("phone-1", "127.0.0.1") == {OF_PHONE}


def test_the_wifi_and_the_phone_reach_the_service_at_port_53(lab, updated):
    assert answers("phone-2", ENTRY) == answers("phone-1", ENTRY) == {OF_SERVICE}
    assert f"from {NEIGHBOUR}" in lab.on("phone-1", f"docker logs {container('hole_dns')} 2>&1")


def test_the_service_answers_again_after_the_phone_has_lost_its_rules(lab, updated):
    lab.on("phone-1", "nft delete table ip cloudlet-dns")
    assert soon_answers("phone-2", ENTRY, OF_SERVICE)


def test_a_container_reaches_its_own_name_also_at_a_new_address(lab, updated):
    ask = """sh -c 'printf "GET / HTTP/1.0\\nHost: hole-dev.local\\n\\n" | nc hole-dev.local 80'"""
    assert "Location: https://hole-dev.local/" in in_web(lab, ask)
    change(lab, "floatingAddress", ADDRESS)
    lab.pulumi("config", "rm", "cloudlet:entryAddress").ok()
    assert "hole_web: the names of its stack lead to a different address" in lab.up().ok().output
    assert f"{ADDRESS}\thole-dev.local" in in_web(lab, "cat /etc/hosts")
    assert soon_answers("phone-2", ADDRESS, OF_SERVICE)
    assert "Location: https://hole-dev.local/" in in_web(lab, ask)


def test_the_mesh_of_an_older_service_takes_no_question_of_the_phone(lab, updated):
    """Without ip_vs, Docker writes no rules for the mesh. These have their form."""
    nat, chain = "iptables -w -t nat", "DOCKER-INGRESS"
    jump = f"OUTPUT -d 127.0.0.1 -m addrtype --dst-type LOCAL -j {chain}"
    lab.on("phone-1", f"{nat} -N {chain} && {nat} -I {jump}")
    for protocol in ("udp", "tcp"):
        lab.on("phone-1", f"{nat} -A {chain} -p {protocol} --dport 53 -j DNAT --to 127.0.0.1:9")
    assert answers("phone-1", "127.0.0.1") == {OF_PHONE}
    lab.on("phone-1", "systemctl stop cloudlet-share-dns-port")
    assert answers("phone-1", "127.0.0.1") == {""}
    lab.on("phone-1", f"{nat} -F {chain} && systemctl start cloudlet-share-dns-port")


def test_the_phones_drop_program_and_rules_with_the_last_name_server(lab, updated):
    (lab.folder / "hole.yml").write_text(STACK.replace('"53:53/udp", "53:53/tcp"', ""))
    lab.up().ok()
    for phone in lab.phones:
        assert lab.on(phone, TABLE) == ""
        assert "share-dns-port" not in lab.on(phone, "ls /var/lib/cloudlet")
