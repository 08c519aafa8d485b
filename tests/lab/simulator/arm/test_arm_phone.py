"""One lab's life on a 32-bit ARM phone in QEMU."""

import urllib.request
from pathlib import Path

import pytest
import yaml

from cloudlet.simulator import topology
from cloudlet.simulator.images.compiling import context_with_go
from cloudlet.simulator.system import System
from cloudlet.simulator.virtual.phone import VirtualPhone
from cloudlet.simulator.virtual.place import CABLE_PORT, WEB_PORT
from tests.support.lab.built_images import ensure_builder
from tests.support.lab.harness import LOOPBACK, NAME, Lab, wait_for

pytestmark = pytest.mark.slow

COMMAND_TIMEOUT_SECONDS = 1800
ANSWER_TIMEOUT_SECONDS = 300
# On a busy computer, the emulated reboot takes longer than the drill's default of 180 s.
REBOOT_TIMEOUT_SECONDS = 600
STACK = "services: {web: {build: ., ports: ['8080:8080']}}"
on_phone = VirtualPhone(lab=topology.SimulatedLab(name=NAME), log=print).run


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """A lab whose only phone is the ARM phone, freshly flashed."""
    ensure_builder()
    lab = Lab(tmp_path_factory.mktemp("arm"))
    lab.seconds = COMMAND_TIMEOUT_SECONDS
    printed = lab.lab("virtual", "config", "--arch=armhf").ok().output
    own = yaml.safe_load(printed)["config"]
    settings = {key.removeprefix("cloudlet:"): value for key, value in own.items()}
    settings |= dict.fromkeys(("wifi", "wifiPassword", "entryAddress", "secrets", "routing"))
    with context_with_go(Path(__file__).with_name("greeter"), System()) as context:
        (context / "stack.yml").write_text(STACK)
        stacks = {"greeter": {"file": str(context / "stack.yml")}}
        lab.configure(**settings, stacks=stacks, registry={"phone": "phone-1"})
        lab.lab("virtual", "down").ok()
        try:
            lab.lab("virtual", "up", "--arch=armhf").ok()
            yield lab
        finally:
            lab.lab("virtual", "down").ok()


def greeting():
    """Returns the response at the service's published port, or "" if there is none."""
    try:
        with urllib.request.urlopen(f"http://{LOOPBACK}:{WEB_PORT}/", timeout=30) as response:
            return response.read().decode()
    except OSError:
        return ""


def expected_greeting():
    return f"linux/arm 32 {on_phone('cat /proc/sys/kernel/random/boot_id')}"


def test_an_arm_phone_is_adopted_over_its_cable(lab):
    assert on_phone("uname -m") == "armv7l\n"
    done = lab.operations("adopt", "phone-1", "--cable", f"{LOOPBACK}:{CABLE_PORT}").ok()
    assert "phone-1 is adopted" in done.output
    assert lab.value("phones")["phone-1"]["hostKey"].startswith("ssh-ed25519 ")


def test_up_builds_a_go_service_for_the_phone_and_publishes_it_in_the_mesh(lab):
    done = lab.up().ok()
    print(done.output)
    assert "greeter: web: built for linux/arm/v7 and in the registry" in done.output
    mode = "docker service inspect -f '{{(index .Endpoint.Ports 0).PublishMode}}' greeter_web"
    assert on_phone(mode) == "ingress\n"
    assert wait_for(greeting, ANSWER_TIMEOUT_SECONDS)
    assert greeting() == expected_greeting()


def test_the_service_answers_again_after_a_reboot_and_nothing_has_drifted(lab):
    before = expected_greeting()
    drill = lab.operations(
        "drill-reboot", "--yes", "phone-1", "--seconds", str(REBOOT_TIMEOUT_SECONDS)
    )
    print(drill.ok().output)
    assert wait_for(greeting, ANSWER_TIMEOUT_SECONDS)
    assert greeting() == expected_greeting() != before
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_down_leaves_the_phone_without_the_service_and_with_docker_off(lab):
    assert on_phone("pidof dockerd")
    print(lab.destroy().ok().output)
    assert greeting() == ""
    assert on_phone("pidof dockerd greeter; ls /etc/runlevels/default") == "sshd\n"
