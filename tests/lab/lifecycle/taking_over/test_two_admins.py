"""Two admins with a state each, and the questions before `up` and `down` remove something."""

from __future__ import annotations

import os
import pty
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.lab.support import deployments
from tests.lab.support.admins import Admin, environment, listed, web
from tests.lab.support.harness import NAME, PHONES, ROOT, SECONDS, Lab, Run, cloudlet
from tests.lab.support.phones import docker_inventory, snapshot

pytestmark = pytest.mark.slow

OLD_STATE = "your state does not know that change"
# It never gets healthy, so `up` waits.
STUCK = """
services:
  web:
    image: shop/plain:1
    healthcheck: {test: [CMD, /idle, unwell], start_period: 10m}
"""


@pytest.fixture(scope="module")
def anna(lab: Lab, as_found: object, tmp_path_factory: pytest.TempPathFactory) -> Admin:
    deployments.tiny_images().push("shop/plain:1")
    made = Admin(tmp_path_factory.mktemp("anna"))
    made.up(web(1)).ok()
    return made


@pytest.fixture(scope="module")
def ben(anna: Admin, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Admin]:
    """His lab is not called dev, so its phones count as real ones."""
    made = Admin(tmp_path_factory.mktemp("ben"))
    made.write(web(2))
    file = ROOT / f"Pulumi.{NAME}.yaml"
    shutil.copy(made.lab.config, file)
    yield made
    file.unlink()


def types(admin: Admin, *words: str, answer: str | None = None) -> Run:
    """A command for the lab with real phones; on a terminal if there is an ``answer``."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, f"{answer}\n".encode())
    done = subprocess.run(
        cloudlet(*words, "--stack", NAME),
        cwd=ROOT,
        env=admin.lab.environment | {"PULUMI_OPTION_CONFIG_FILE": str(admin.lab.config)},
        stdin=subprocess.DEVNULL if answer is None else terminal,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=SECONDS,
        check=False,
    )
    os.close(keyboard)
    os.close(terminal)
    return Run(status=done.returncode, output=done.stdout, seconds=0)


def test_a_copy_of_the_state_is_good_until_the_lab_changes(anna: Admin, tmp_path: Path) -> None:
    copy = Admin(tmp_path)
    shutil.copytree(anna.lab.folder / "state", tmp_path / "state", dirs_exist_ok=True)
    anna.lab.up().ok()
    copy.up(web(1)).ok()
    anna.up(web(3)).ok()
    refused = copy.up(web(4))
    assert refused.status
    assert OLD_STATE in refused.output
    assert environment(anna.lab, "shop_web") == "[VERSION=3]"
    assert copy.lab.outputs()["phones"].keys() == {*PHONES}, "`status` needs the host keys"


def test_a_second_admin_must_wait_and_a_killed_run_blocks_nobody(
    anna: Admin, tmp_path: Path
) -> None:
    other = Admin(tmp_path)
    anna.write(web(3) | {"stuck": STUCK})
    with anna.lab.running_up("stuck-web-rollout") as process:
        refused = other.up(web(4))
        os.killpg(process.pid, 9)
    assert refused.status
    assert "is changing this lab right now" in refused.output
    anna.up(web(3)).ok()
    assert listed(anna.lab, "service") == {"shop_web"}


def test_an_old_state_neither_undoes_nor_destroys_the_work_of_others(
    anna: Admin, ben: Admin
) -> None:
    types(ben, "up").ok()
    for refused in (anna.up(web(3)), anna.lab.destroy()):
        assert refused.status
        assert OLD_STATE in refused.output
        assert "make take-over" in refused.output
    assert environment(anna.lab, "shop_web") == "[VERSION=2]"
    assert len(anna.lab.tasks()) == 2


def test_take_over_replaces_an_old_state(anna: Admin, ben: Admin, tmp_path: Path) -> None:
    before = anna.lab.tasks()
    Admin(tmp_path).up(web(2)).ok()
    for words in (["up"], ["down"]):
        refused = types(ben, *words)
        assert refused.status
        assert OLD_STATE in refused.output
    assert "nothing was done" in types(ben, "take-over", answer="no").output
    said = types(ben, "take-over", "--yes").ok().output
    Path(said.partition("Your old state is in ")[2].splitlines()[0]).unlink()
    types(ben, "pulumi", "preview", "--expect-no-changes").ok()
    assert anna.lab.tasks() == before


def test_up_asks_before_it_removes_a_stack_or_a_phone(lab: Lab, ben: Admin) -> None:
    ben.write(web(5))
    assert "Type yes" not in types(ben, "up", answer="no").ok().output

    ben.write({}, phones={key: it for key, it in lab.value("phones").items() if key != "phone-4"})
    refused = types(ben, "up", answer="no")
    assert refused.status
    assert "- the stack shop: shop_web\n- the phone phone-4\n" in refused.output
    assert listed(lab, "service") == {"shop_web"}

    ben.write({})
    assert "- the stack shop" in types(ben, "up", answer="yes").ok().output
    assert listed(lab, "service") == set()


def test_down_asks_and_then_restores_phones_that_were_taken_over(
    lab: Lab, ben: Admin, as_found: dict[str, dict[str, str]]
) -> None:
    refused = types(ben, "down", answer="no")
    assert refused.status
    assert "- the phones phone-1, phone-2, phone-3, phone-4" in refused.output
    assert len(lab.on("phone-1", "docker node ls -q").split()) == 4
    assert "Type yes" not in types(ben, "down", "--yes", answer="no").ok().output
    assert not lab.on("phone-1", "ls /run/cloudlet-lock* 2>/dev/null || true")
    now = {phone: {**docker_inventory(lab, phone), **snapshot(lab, phone)} for phone in PHONES}
    assert now == as_found
