"""The dev lab's stacks under mixed faults, and a judge that sees what is wrong."""

import os
import re
from pathlib import Path

import pytest

from cloudlet.operations.pulumi_cli import PulumiStack
from load_test.campaign_lab import CampaignLab
from tests.support.lab.harness import KINDS, NAME, PHONES, Lab, wait_for
from tests.support.lab.power import FAULTS

pytestmark = pytest.mark.slow

# These rounds have every kind of fault.
SEED = os.environ.get("CLOUDLET_SEED", "8")
ROUNDS = int(os.environ.get("CLOUDLET_ROUNDS", "6"))


@pytest.fixture(scope="module")
def phones(lab: Lab) -> Lab:
    if os.environ.get("CLOUDLET_LIGHT"):
        lab.configure(stacks=None, secrets=None)
    if kind := os.environ.get("CLOUDLET_KIND"):
        for phone in PHONES:
            lab.lab("replace", phone, "--kind", f"{KINDS[phone]},{kind}").ok()
    return lab


def test_the_lab_heals_from_each_round_and_is_as_its_file_says_afterwards(phones: Lab) -> None:
    before = phones.config.read_text()
    options = [f"--lab={NAME}", f"--seed={SEED}", f"--rounds={ROUNDS}"]
    printed = phones.operations("campaign", *options, seconds=900 + 300 * ROUNDS).ok().output
    print(printed)
    assert (
        len(re.findall(r"^  healthy after \d+ s; .* lost writes: 0$", printed, re.MULTILINE))
        == ROUNDS
    )
    folder = Path(printed.splitlines()[0].partition(" go to ")[2])
    assert (folder / "timeline.html").read_text().count("<svg") == ROUNDS
    assert phones.config.read_text() == before
    assert "campaign" not in phones.on("phone-1", "docker service ls")
    phones.pulumi("preview", "--expect-no-changes").ok()


def test_the_judge_sees_a_cut_off_phone_a_full_disk_and_a_lost_write(
    phones: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for key, value in phones.environment.items():
        monkeypatch.setenv(key, value)
    judged = CampaignLab(PulumiStack(name="dev", config_file=phones.config), FAULTS, tmp_path)
    judged.deploy()
    assert wait_for(lambda: not judged.problem(), 300), judged.problem()
    tasks = {phone: phones.on(phone, "docker ps -q -f name=campaign_database") for phone in PHONES}
    (home,) = (phone for phone in PHONES if tasks[phone])
    other = next(phone for phone in reversed(PHONES) if phone != home)

    assert judged.database.lost(judged.address) == set()
    gone = max(judged.database.acknowledged)
    delete = f"psql -U postgres -c 'delete from writes where number = {gone}'"
    phones.on(home, f"docker exec {tasks[home].strip()} {delete}")
    assert judged.database.lost(judged.address) == {gone}

    with FAULTS.disk(other):
        assert f"{other}: its disk has " in judged.problem()
    with FAULTS.deaf(other, home):
        assert "failed" in judged.problem()
