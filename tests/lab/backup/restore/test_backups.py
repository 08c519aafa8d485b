"""What stacks store is in a backup, and comes back: onto blank phones, and into a lab that runs."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import PHONES, ROOT, Lab, wait_for
from tests.lab.support.orders import DATABASE, order, orders

pytestmark = pytest.mark.slow

PORTAINER = "portainer_data"
STILL = "still_data"


@pytest.fixture(scope="module")
def shop(lab: Lab) -> Lab:
    """Both stacks, on three managers and a worker that has the database, and a service that never
    changes its volume."""
    lab.configure()
    stacks = {**lab.value("stacks"), "still": {"file": str(ROOT / small_swarm.STILL)}}
    lab.configure(stacks=stacks)
    lab.up().ok()
    return lab


def folder(volume: str) -> str:
    return f"$(docker volume inspect -f '{{{{.Mountpoint}}}}' {volume})"


def write(lab: Lab, phone: str, text: str) -> None:
    file = f"{folder(PORTAINER)}/note"
    lab.on(phone, f"printf %s '{text}' >{file} && chown 70:71 {file}")


def note(lab: Lab, phone: str) -> str:
    file = f"{folder(PORTAINER)}/note"
    return lab.on(phone, f"cat {file} && stat -c ' %u:%g' {file}").strip()


def fill(lab: Lab, phone: str) -> None:
    """Puts files of several kinds and owners into the volume that nobody changes."""
    lab.on(
        phone,
        f"""cd {folder(STILL)} && mkdir -p 'a b/c' && head -c 20000000 /dev/urandom >'a b/c/big' &&
        touch empty && ln -s empty link && chmod 640 empty && chown -R 70:71 'a b'""",
    )


def checksum(lab: Lab, phone: str) -> str:
    """Of all files of that volume, with their names, owners, modes and times."""
    return lab.on(phone, f"tar --sort=name -c -C {folder(STILL)} . | sha256sum")


def holder(lab: Lab) -> str:
    """The phone on which Portainer runs."""
    users = f"docker ps -q -f volume={PORTAINER}"
    return next(phone for phone in PHONES if lab.on(phone, users).strip())


def test_volumes_come_back_into_a_running_lab(shop: Lab, tmp_path: Path) -> None:
    file = tmp_path / "backup"
    order(5)
    before = orders(shop)
    assert before.startswith("5|")
    phone = holder(shop)
    write(shop, phone, "before")
    saved = shop.operations("backup", "--file", str(file), "--yes").ok().output
    assert f"saved {DATABASE} of phone-4: " in saved
    assert f"saved {PORTAINER} of {phone}: " in saved
    order(2)
    write(shop, holder(shop), "after")
    refused = shop.operations("restore", str(file), "--yes")
    assert refused.status == 1
    assert "the lab still runs" in refused.output
    assert orders(shop).startswith("7|")
    asked = shop.operations("restore", str(file), "--volumes", "go_coffee")
    assert asked.status == 1
    assert f"Newer data is set aside:\n- {DATABASE} on phone-4" in asked.output
    assert orders(shop).startswith("7|")
    shop.operations("restore", str(file), "--volumes", "go_coffee", "--yes").ok()
    assert orders(shop) == before
    assert note(shop, holder(shop)).startswith("after")
    order(1)
    assert wait_for(lambda: orders(shop).startswith("6|"), 60)
    shop.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_blank_phones_get_every_order_and_every_file_of_the_backup(
    shop: Lab, tmp_path: Path
) -> None:
    file = tmp_path / "backup"
    order(3)
    write(shop, holder(shop), "mine")
    fill(shop, "phone-4")
    before, files = orders(shop), checksum(shop, "phone-4")
    shop.operations("backup", "--file", str(file), "--yes").ok()
    for phone in PHONES:
        shop.lab("replace", phone).ok()
    shutil.rmtree(shop.folder / "state" / ".pulumi")
    restored = shop.operations("restore", str(file), "--yes").ok().output
    assert f"restored {DATABASE} on phone-4: " in restored
    shop.up().ok()
    assert wait_for(lambda: orders(shop) == before, 120), orders(shop)
    assert checksum(shop, "phone-4") == files
    assert note(shop, holder(shop)) == "mine 70:71"
    order(1)
