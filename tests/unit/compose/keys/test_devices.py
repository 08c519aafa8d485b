"""The plan says truly which devices and companions work."""

import re
from pathlib import Path

import pytest

from components.compose.model import ENDLESS
from tests.support.home_lab import read, warned, web_of

TUN = "/dev/net/tun"
SOCKET = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']"


@pytest.mark.parametrize(
    "web",
    [
        f"devices: [{TUN}]",
        f"devices: ['{TUN}:rwm']",
        f"devices: ['{TUN}:{TUN}:rwm'], volumes: ['{TUN}:{TUN}']",
        f"devices: [{{source: {TUN}, target: {TUN}}}]",
    ],
)
def test_a_vpn_gets_the_tunnel_device(tmp_path, web):
    sandbox = {"sandbox": True, "allow": ["NET_ADMIN"]}
    lab = read(tmp_path, f"{web}, cap_add: [NET_ADMIN]", stack=sandbox)
    assert [(it.type, it.source, it.target) for it in web_of(lab).mounts] == [("bind", TUN, TUN)]
    assert "services.web" not in warned(lab)


@pytest.mark.parametrize("key", ["file", "compose"])
@pytest.mark.parametrize(
    ("web", "advice"),
    [
        ("devices: ['/dev/serial/by-id/usb-stick:/dev/ttyACM0']", "ser2net"),
        ("volumes: ['/dev/ttyUSB0:/dev/ttyUSB0']", "ser2net"),
        ("volumes: [{type: bind, source: /dev/dri/, target: /dev/dri}]", "hardware acceleration"),
        ("devices: [nvidia.com/gpu=all]", "hardware acceleration"),
        ("devices: [/dev/sda1]", "mount the file system"),
        ("volumes: ['/dev:/dev']", "docker run --device"),
        ("volumes: ['usb:/usb']", "docker run --device"),
        ("privileged: true", "gives the service no device"),
        (f"volumes: ['{TUN}:{TUN}']", "NET_ADMIN"),
    ],
)
def test_each_device_that_will_not_work_gets_its_own_advice(tmp_path, key, web, advice):
    usb = "volumes: {usb: {driver_opts: {type: none, o: bind, device: /dev/bus/usb}}}"
    assert advice in warned(read(tmp_path, web, usb, key=key))


def test_what_every_container_may_open_gets_no_warning(tmp_path):
    web = "volumes: ['/dev/shm:/dev/shm', '/dev/null:/etc/a.conf', '/dev/disk/:/dev/disk:ro']"
    assert "services.web" not in warned(read(tmp_path, web))


def test_a_stack_file_is_told_to_mount_the_tunnel_device(tmp_path):
    lab = read(tmp_path, f"devices: [{TUN}]", key="file")
    assert not web_of(lab).mounts
    assert f"write {TUN}:{TUN} under volumes" in warned(lab)


@pytest.mark.parametrize(
    ("companion", "advice"),
    [
        (f"image: cron, command: docker exec my-cloud tidy, {SOCKET}", "no container my-cloud"),
        (f"image: mcuadros/ofelia, {SOCKET}", "x-cloudlet-schedule"),
        (f"image: willfarrell/autoheal, {SOCKET}", "cloudlet.restart-unhealthy"),
        ("image: db, labels: {autoheal: 'true'}", "cloudlet.restart-unhealthy"),
    ],
)
def test_a_companion_that_cannot_work_gets_a_replacement(tmp_path, companion, advice):
    assert advice in warned(read(tmp_path, "container_name: my-cloud", f"  b: {{{companion}}}"))


@pytest.mark.parametrize(
    ("switch", "check"), [("yes", ("CMD-SHELL", 2)), ("no", ("NONE", ENDLESS))]
)
def test_swarm_restarts_an_unhealthy_service_on_request(tmp_path, switch, check):
    label = f"deploy: {{labels: {{cloudlet.restart-unhealthy: '{switch}'}}}}"
    client = "  client: {image: a, environment: {SERVER: web}}"
    web = web_of(read(tmp_path, f"healthcheck: {{test: ready, retries: 2}}, {label}", client))
    assert (web.healthcheck.test[0], web.healthcheck.retries) == check


@pytest.mark.parametrize(
    ("page", "start"), [("home-network.md", "# "), ("applications.md", "## Scheduled jobs")]
)
def test_the_manuals_files_get_no_warning(tmp_path, page, start):
    text = (Path(__file__).parents[4] / "docs/guides" / page).read_text(encoding="utf-8")
    files = re.findall(r"```yaml\nservices:\n(.*?)```", text.partition(start)[2], re.DOTALL)
    assert files
    for file in files:
        stack = {"variables": {"TS_AUTHKEY": "key"}}
        assert "services." not in warned(read(tmp_path, more=file, stack=stack))
