"""The shop under load while each of five phones is lost: nothing that was confirmed is lost."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.lab import built_images, small_swarm
from tests.support.lab.harness import NAME, ROOT, Lab, LabNames, own_configuration

pytestmark = pytest.mark.slow

PHONES = 5
DATABASE = ("phone-3", "phone-4", "phone-5")
ADDRESS = LabNames(name=NAME).phone(1).address.rpartition(".")[0] + ".200"


@pytest.fixture(scope="module")
def shop(lab: Lab) -> Iterator[Lab]:
    """Any phone may die: three have the database, and the shop's address belongs to none."""
    built_images.ensure_builder()
    phones = own_configuration(PHONES)["cloudlet:phones"]
    for name, phone in phones.items():
        phone["labels"] = {"database": "true"} if name in DATABASE else {}
    files = [ROOT / "stacks" / "database" / "stack.yml", ROOT / "stacks" / "shop" / "stack.yml"]
    variables = {"POSTGRES_HOST": "database", "PRODUCT_REPLICAS": "2", "COUNTER_REPLICAS": "2"}
    lab.configure(
        phones=phones,
        registry={"phone": "phone-1"},
        floatingAddress=ADDRESS,
        entryAddress=None,
        stacks={"go_coffee": {"files": list(map(str, files)), "variables": variables}},
    )
    lab.lab("up", str(PHONES), f"--images-for={lab.config}").ok()
    lab.up().ok()
    yield lab
    lab.destroy().ok()


def test_each_phone_lost_and_images_updated_lose_no_order(shop: Lab, tmp_path: Path) -> None:
    drill = ["drill", f"--lab={NAME}", f"--folder={tmp_path}"]
    done = shop.operations(*drill, seconds=7200)
    printed = done.output
    print(printed)
    assert done.status == 0, small_swarm.ask(shop, "docker stack ps --no-trunc go_coffee")
    head, _, *rows = (
        [cell.strip() for cell in line.strip("| \n").split("|")]
        for line in (tmp_path / "drill.md").read_text().splitlines()
    )
    table = {row[0]: dict(zip(head, row, strict=True)) for row in rows}
    for phone in range(1, PHONES + 1):
        for fault in ("killed", "cut off"):
            told = [what for what in table if f" phone-{phone}" in what and what.endswith(fault)]
            assert len(told) == 1, printed
    for row in table.values():
        assert int(row["orders confirmed"]) > 20
        assert row["orders lost"] == "0", printed
        assert row["items lost"].startswith("0"), printed
        assert row["served again after"] != "only after the repair", printed
    shop.pulumi("preview", "--refresh", "--expect-no-changes").ok()
