"""A lab of the tenth release, whose phone takes the image's PIN over the wifi, is upgraded."""

import subprocess
from pathlib import Path

import pytest

from components.phones import admission, stock_pin
from tests.support.lab import released, small_swarm
from tests.support.lab.access import cable, logs_in, wifi
from tests.support.lab.harness import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("last-release")]

PHONE = "phone-1"


def test_one_up_closes_the_wifi_and_replaces_the_pin_as_its_plan_says(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path / "code", released.TENTH)
    lab.on(PHONE, f"echo cloudlet:{stock_pin.PUBLIC} | chpasswd")
    lab.configure(stacks=small_swarm.STACKS)
    command, typed = lab.command("secret", "set", "password"), stock_pin.PUBLIC.encode()
    subprocess.run(command, input=typed, cwd=ROOT, env=lab.environment, check=True)
    with released.at_work(code):
        lab.up().ok()
    assert "allowPasswords" not in lab.value("ssh")
    assert logs_in(wifi(lab, PHONE), password=stock_pin.PUBLIC)
    tasks = released.users_tasks(lab)

    plan = " ".join(lab.operations("preview").ok().output.split())
    assert admission.CLOSES in plan
    assert stock_pin.PLANNED in plan
    printed = lab.up().ok().output
    saved = Path(printed.partition(f"The PIN of {PHONE} is in ")[2].partition(", and in")[0])
    pin = saved.read_text().strip()
    saved.unlink()
    assert not logs_in(wifi(lab, PHONE), password=pin)
    with cable(lab, PHONE) as port:
        assert logs_in(port, password=pin)
        assert not logs_in(port, password=stock_pin.PUBLIC)
    assert released.users_tasks(lab) == tasks
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
