"""Debian's Syncthing in its phone's own network, behind the firewall, and a laptop on the wifi."""

import subprocess

import pytest

from cloudlet.simulator.arguments import closed_dns
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from tests.support.lab import real_programs
from tests.support.lab.harness import NAME, wait_for
from tests.support.lab.https import ADDRESS, NAMES, container, make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = NAMES.phone(1).address
LAPTOP = f"cloudlet-{NAME}-laptop"
STACK = """
services:
  sync:
    image: packaged-syncthing:1
    command: --home=/phone
    restart: always
    network_mode: host
    ports: [8384, "22000:22000", 21027/udp]
    volumes: ["data:/data"]
  undeclared: &page {image: "busybox:1", command: httpd -f -p 8123, init: true, restart: always,
    network_mode: host}
  tv: {<<: *page, network_mode: bridge, ports: ["8096:8123"]}
  vpn: {<<: *page, network_mode: bridge, devices: [/dev/net/tun], cap_add: [NET_ADMIN]}
  ailing: {<<: *page, network_mode: bridge, deploy: {labels: {cloudlet.restart-unhealthy: "yes"}},
    healthcheck: {test: "test ! -e /ill", interval: 3s, retries: 1}}
volumes: {data: {}}
"""
BY_NAME = """curl -fsS -o /tmp/root.crt http://127.0.0.1/root.crt &&
curl -fsS --cacert /tmp/root.crt --resolve sync-dev.local:443:127.0.0.1 \
https://sync-dev.local/rest/noauth/health"""
RECEIVE = """timeout 3 python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 21027)); print(s.recv(9))' || true"""


def on_laptop(command):
    line = ["docker", "exec", LAPTOP, "bash", "-c", command]
    return subprocess.run(line, capture_output=True, text=True, timeout=60, check=False).stdout


def open_ports():
    probe = f'timeout 2 bash -c "</dev/tcp/{PHONE}/$port" && echo $port'
    return on_laptop(f"for port in 8096 8123 8384 22000; do {probe}; done").split()


def gets_udp(lab):
    on_laptop(f"for _ in {{1..8}}; do echo >/dev/udp/{PHONE}/21027; sleep .5; done &>/dev/null &")
    return bool(lab.on("phone-1", RECEIVE))


@pytest.fixture(scope="class")
def laptop(lab, tmp_path_factory):
    real_programs.provide(["syncthing"], tmp_path_factory.mktemp("phone"))
    docker = LocalDaemon(log=print).ensure()
    image = real_programs.context("syncthing", tmp_path_factory.mktemp("laptop"))
    tag = build(print, docker, [image], public=False)[image.reference]
    place = [f"--network={NAMES.network}", f"--ip={ADDRESS.removesuffix('200')}202"]
    names = [f"--name={LAPTOP}", f"--add-host=the-phone:{PHONE}", closed_dns(NAMES)]
    docker.run("run", "--detach", *place, *names, tag, "--home=/laptop")
    yield
    docker.run("rm", "--force", LAPTOP)


@pytest.mark.promise("home-network")
@pytest.mark.usefixtures("laptop")
class TestServicesInThePhonesOwnNetwork:
    def test_up_names_the_ports_and_opens_only_these(self, lab, own_stack):
        own_stack.write(STACK, "compose")
        tv = {"service": f"{own_stack.name}_tv", "keepPort": True}
        change_settings(lab, names={"sync": f"{own_stack.name}_sync:8384", "tv": tv})
        lab.lab_up()
        make_authority(lab)
        # A real phone's udev creates the device.
        lab.on("phone-1", "mkdir -p /dev/net; [ -c /dev/net/tun ] || mknod /dev/net/tun c 10 200")
        said = lab.up().ok().output
        assert "sync that open to the lab's network: 22000/tcp, 21027/udp" in said
        assert "services.undeclared: uses its phone's own network and declares no port" in said
        assert wait_for(lambda: open_ports() == ["8096", "22000"], 30), open_ports()
        assert gets_udp(lab)

    def test_the_hostname_leads_to_a_port_that_is_closed_to_the_wifi(self, lab):
        assert "OK" in lab.on("phone-1", BY_NAME)
        lab.operations("status", "--check").ok()

    def test_syncthing_exchanges_files_with_the_laptop(self, lab, own_stack):
        data = f"/var/lib/docker/volumes/{own_stack.name}_data/_data"
        on_laptop("echo photo >/data/from-laptop")
        lab.on("phone-1", f"echo notes >{data}/from-phone")
        assert wait_for(lambda: on_laptop("cat /data/from-*") == "photo\nnotes\n", 90)
        assert wait_for(lambda: lab.on("phone-1", f"cat {data}/from-*") == "photo\nnotes\n", 30)

    def test_a_vpn_can_create_its_interface(self, lab, own_stack):
        vpn = container(f"{own_stack.name}_vpn")
        assert "vpn0" in lab.on("phone-1", f"docker exec {vpn} tunctl -t vpn0")

    def test_a_service_that_asks_for_it_restarts_when_it_is_unhealthy(self, lab, own_stack):
        healthy = f"docker ps -q -f name={own_stack.name}_ailing -f health=healthy"
        old = lab.on("phone-1", healthy)
        lab.on("phone-1", f"docker exec {old.strip()} touch /ill")
        assert wait_for(lambda: lab.on("phone-1", healthy) not in ("", old), 60)

    def test_the_ports_are_open_after_a_reboot(self, lab):
        lab.lab("reboot", "phone-1").ok()
        assert wait_for(lambda: open_ports() == ["8096", "22000"], 120), open_ports()

    def test_the_ports_close_with_the_service(self, lab, own_stack):
        lab.operations("stop", own_stack.name, "--yes").ok()
        assert not gets_udp(lab)
        assert "22000" not in lab.on("phone-1", "nft list ruleset; cat /etc/nftables.d/*")
        lab.operations("status", "--check").ok()
