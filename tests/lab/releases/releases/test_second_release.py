"""A lab of the second release under today's code: in a checkout, and in a folder of its own."""

import subprocess
import sys

import pytest

from components.remote import shell
from tests.support.lab import floating_address, released, small_swarm, upgraded_page
from tests.support.lab.floating_address import ADDRESS, holders
from tests.support.lab.harness import NAME, http, wait_for
from tests.support.lab.installing import wheel, with_our_packages
from tests.support.lab.phones import runs
from tests.support.lab.upgraded_page import configure, containers

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# With OpenRC, and with systemd.
MANAGERS = ("phone-1", "phone-3")
PROGRAMS = {
    "exchange-names": "exchange_names.sh",
    "watchdog": "watchdog.sh",
    "drain-phones": "drain_phones.sh",
    "limit-charging": "limit_charging.sh",
    "copies/copies.sh": "copies.sh",
}
STARTED = "docker ps -q | xargs -r docker inspect -f '{{.Id}} {{.State.StartedAt}}' | sort"


@pytest.fixture(scope="module")
def code(tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    return released.unpack(tmp_path_factory.mktemp("second") / "code", released.SECOND)


def test_an_upgrade_replaces_the_programs_and_keeps_the_tasks_and_the_address(lab, code):
    def running():
        phones = [lab.on(phone, f"pidof keepalived dockerd; {STARTED}") for phone in MANAGERS]
        return lab.tasks(), phones, holders(lab, MANAGERS)

    stacks = {}
    for name, text in {"page": upgraded_page.PAGE, "floating": floating_address.PAGE}.items():
        (lab.folder / f"{name}.yml").write_text(text)
        stacks[name] = {"file": str(lab.folder / f"{name}.yml")}
    small_swarm.configure(
        lab,
        dict.fromkeys(MANAGERS, "manager"),
        stacks=stacks,
        floatingAddress=ADDRESS,
        battery={"ceiling": 80},
        backup={"every": "6h"},
    )
    for phone in MANAGERS:
        lab.on(phone, "echo 100 >/sys/class/power_supply/battery/charge_control_end_threshold")
    with released.at_work(code):
        lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
        lab.up().ok()
    assert wait_for(lambda: holders(lab, MANAGERS) == ["phone-1"], 240)
    before = running()
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert running() == before
    for phone in MANAGERS:
        for file, source in PROGRAMS.items():
            assert lab.on(phone, f"cat /var/lib/cloudlet/{file}") == f"{shell.program(source)}\n"
            assert runs(lab, phone, f"cloudlet-{file.partition('/')[0]}")
    lab.destroy().ok()
    for phone in MANAGERS:
        assert not lab.on(phone, "find /etc -name 'cloudlet-*'")
        assert "/var/lib/cloudlet" not in lab.on(phone, "ps ax -o args")


def test_pip_upgrades_the_folder_of_a_lab_and_no_task_restarts(lab, code, tmp_path):
    # The second release cannot open its state in a folder with an odd name.
    made = with_our_packages(tmp_path, "lab")
    pip = ["-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", tmp_path / "old", code]
    subprocess.run([sys.executable, *pip], check=True)
    install = ("python", "-m", "pip", "install", "--no-deps", "--no-index", "--force-reinstall")
    made.run(*install, str(*(tmp_path / "old").glob("*.whl"))).ok()
    made.cloudlet("init").ok()
    configure(lab, "phone-1")
    # That release refuses this line, and one phone makes no backups without it.
    text = lab.config.read_text().replace("  cloudlet:backup: false\n", "")
    (made.folder / f"Pulumi.{NAME}.yaml").write_text(text)
    # With Pulumi's official language host, that release's wheel does not find its own packages.
    (parts,) = made.environment.glob("lib/*/site-packages/cloudlet/parts")
    made.run("env", f"PYTHONPATH={parts}", "cloudlet", "up", "--stack", NAME).ok()
    before = containers(lab, "phone-1")

    made.run(*install, wheel(tmp_path)).ok()
    by_hand = f'eval "$(cloudlet env --stack {NAME})" && pulumi preview --stack {NAME}'
    made.run("sh", "-c", by_hand).ok()
    made.cloudlet("up", "--stack", NAME).ok()
    made.run("sh", "-c", f"{by_hand} --expect-no-changes").ok()
    assert containers(lab, "phone-1") == before
    assert http(8000, "/") == (200, "hello")
    made.cloudlet("down", "--stack", NAME).ok()
    assert "dockerd" not in lab.on("phone-1", "cat /proc/[0-9]*/comm || true")
