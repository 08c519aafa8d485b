"""A manager with the stack `notes`, two workers of which one has a database, and scheduled copies.

phone-4 is no member. It is for scenarios that lose the only phone of a lab.
"""

import pytest

from tests.support.lab import copies, orders, small_swarm, volume_data
from tests.support.lab.harness import Lab
from tests.support.lab.lost_images import LostImages
from tests.support.lab.shared_lab import shared

SPARE = "phone-4"


def deploy(lab):
    pad = copies.SERVICE | {
        "deploy": copies.SERVICE["deploy"] | {"update_config": {"monitor": "1s"}}
    }
    everywhere = copies.SERVICE | {"volumes": [], "deploy": {"mode": "global"}}
    database = lab.folder / "db.yml"
    database.write_text(volume_data.stack_text({"postgres": orders.POSTGRES}))
    stacks = copies.write_stack(lab, {"pad": pad, "everywhere": everywhere})
    small_swarm.configure(
        lab,
        {copies.HOLDER: "manager", copies.KEEPER: "worker", orders.STORAGE: "worker"},
        stacks=stacks | {"db": {"file": str(database)}},
        backup={"every": "6h", "keep": 1},
    )
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", copies.PASSWORD).ok()
    lab.up().ok()
    orders.order(lab, 1)
    # Otherwise the first copies would begin in the middle of a scenario.
    copies.copy(lab, copies.BOTH)


lab = shared(deploy, phones=4)


@pytest.fixture(scope="class")
def small_lab(lab, tmp_path_factory):
    """A lab of the spare phone, which is blank, with a state of its own."""
    if lab.on(SPARE, "ls /var/lib/cloudlet 2>/dev/null || true"):
        lab.lab("replace", SPARE).ok()
    made = Lab(tmp_path_factory.mktemp("small"))
    made.phones = (SPARE,)
    return made


@pytest.fixture(scope="class")
def images(own_stack):
    made = LostImages(own_stack.name)
    yield made
    made.remove()
