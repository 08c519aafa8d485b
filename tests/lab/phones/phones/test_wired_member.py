"""A Debian machine on a cable, with its own user and password, in a lab of phones."""

import json
import subprocess

import pytest

from tests.support.lab import small_swarm
from tests.support.lab.harness import NAME, ROOT, Lab, LabNames, wait_for
from tests.support.lab.phones import runs

pytestmark = pytest.mark.slow

PHONE, WIRED = "phone-1", "phone-2"
PAGE = """
services:
  page:
    image: busybox:1
    command: httpd -f -p 8000 -h /www
    init: true
    deploy: {mode: global}
    configs: [{source: page, target: /www/index.html}]
configs: {page: {content: %s}}
"""


def configure(lab, roles, text):
    (lab.folder / "page.yml").write_text(PAGE % text)
    stacks = {"page": {"file": str(lab.folder / "page.yml")}}
    small_swarm.configure(lab, roles)
    phones = lab.value("phones")
    phones[WIRED] |= {"wifi": False, "ssh": {**phones[WIRED]["ssh"], "user": "pi"}}
    lab.configure(phones=phones, stacks=stacks, secrets=None)
    command = lab.command("secret", "set", f"phonePasswords.{WIRED}")
    subprocess.run(command, input=b"raspberry", cwd=ROOT, env=lab.environment, check=True)


def page_of(lab, asked, by):
    """The page of the task on one machine, as the task on another one gets it."""
    task = "$(docker ps -q -f name=page_page)"
    address = lab.on(asked, f"docker exec {task} hostname -i").split()[0]
    return lab.on(by, f"docker exec {task} wget -qO- -T 10 http://{address}:8000/")


@pytest.fixture(scope="module")
def mixed(tmp_path_factory, removed_at_the_end):
    lab = Lab(tmp_path_factory.mktemp("lab"), 2)
    configure(lab, {PHONE: "worker", WIRED: "manager"}, "one")
    kinds = (f"--kind={PHONE}=doas,firewall", f"--kind={WIRED}=wired,firewall")
    lab.lab("up", "2", *kinds, f"--images-for={lab.config}", "--blank").ok()
    assert lab.on(WIRED, "for it in nmcli dockerd busybox; do command -v $it; done; true") == ""
    assert lab.on(WIRED, "id cloudlet 2>&-; find /sys/class/power_supply/ -mindepth 1; true") == ""
    lab.up().ok()
    return lab


def test_a_wired_manager_runs_tasks_that_phones_reach(mixed):
    assert small_swarm.members(mixed)[WIRED].startswith("manager active ready")
    assert [page_of(mixed, WIRED, by=PHONE), page_of(mixed, PHONE, by=WIRED)] == ["one", "one"]
    assert 'iifname "eth0"' in mixed.on(WIRED, "cat /etc/nftables.d/60_cloudlet.nft")
    assert "StartLimitIntervalSec=0" in mixed.on(WIRED, "systemctl cat docker")
    assert mixed.on(WIRED, "command -v busybox")
    assert "raspberry" not in mixed.export() + mixed.output
    mixed.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_commands_log_in_as_each_machines_own_user(mixed):
    for phone, user in ((PHONE, "cloudlet"), (WIRED, "pi")):
        assert mixed.operations("shell", phone, "--", "id", "-un").ok().output.split()[-1] == user
    printed = mixed.operations("status", "--json").ok().output
    assert json.loads(printed[printed.index("{") :])["problems"] == []
    cable = f"{LabNames(name=NAME).loopback}:2202"
    assert "joining wifi" not in mixed.operations("adopt", WIRED, "--cable", cable).ok().output


def test_a_wired_manager_is_back_after_a_reboot(mixed):
    mixed.lab("reboot", WIRED).ok()
    ready = "docker node ls --format '{{.Status}}' 2>&- | grep -c Ready || true"
    assert wait_for(lambda: mixed.on(WIRED, ready).strip() == "2", 120)


def test_the_docker_provider_follows_the_role_to_a_different_user(mixed):
    configure(mixed, {PHONE: "manager", WIRED: "worker"}, "two")
    mixed.up().ok()
    assert page_of(mixed, WIRED, by=PHONE) == "two"


def test_the_lab_goes_down_and_leaves_none_of_its_settings(mixed):
    assert "still has its place" not in mixed.destroy().ok().output
    assert not runs(mixed, WIRED, "docker")
    left = mixed.on(WIRED, "find /etc /var/lib /run -maxdepth 4 -name '*cloudlet*'").split()
    assert {path for path in left if not path.startswith("/run/")} == {
        "/etc/sudoers.d/zz-cloudlet-pi",
        "/etc/ssh/sshd_config.d/10-cloudlet.conf",
    }
    assert "/run/cloudlet-steps" not in left
    assert "docker" not in mixed.on(WIRED, "id -nG pi").split()
