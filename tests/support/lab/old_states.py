"""One small lab, in the states that the second to the fourth and the sixth release stored. The
seventh release's lab also has a job, a mirrored folder, open ports, and a stack with an Output.

``python -m tests.support.lab.old_states [STATE...]`` records them again, on a simulated phone.
"""

import shutil
import sys
import tempfile
from pathlib import Path

from tests.support.lab import released, small_swarm, upgraded_page
from tests.support.lab.harness import ROOT, Lab
from tests.support.lab.school import FOLDER, save_state

STORED = ROOT / "tests/upgrade/page"
RELEASES = {
    "second.json.xz": released.SECOND,
    "third.json.xz": released.THIRD,
    "fourth.json.xz": released.FOURTH,
    "sixth.json.xz": released.SIXTH,
}
SEVENTH, OWN_PROGRAM = "seventh.json.xz", ROOT / "tests/upgrade/seventh"


def record(state, release, temporary):
    code = released.unpack(temporary / "code", release)
    (temporary / "lab").mkdir()
    lab = Lab(temporary / "lab", 1)
    lab.lab_up("--blank")
    lab.configure()
    key = shutil.copy(ROOT / lab.value("ssh")["privateKeyFile"], lab.folder / "key")
    stacks, stored = {"page": {"file": str(lab.folder / "page.yml")}}, STORED
    if state == SEVENTH:
        stacks["notes"], stored = {"compose": str(lab.folder / "notes.yml")}, OWN_PROGRAM
        for folder in (lab.folder, code):
            shutil.copytree(stored, folder, dirs_exist_ok=True)
    for folder in (lab.folder, stored):
        (folder / "page.yml").write_text(upgraded_page.PAGE.lstrip())
    small_swarm.configure(
        lab,
        {"phone-1": "manager"},
        stacks=stacks,
        ssh={"user": "cloudlet", "privateKeyFile": str(key)},
    )
    with released.at_work(code):
        lab.up().ok()
    (stored / "lab.yaml").write_text(lab.config.read_text().replace(str(lab.folder), FOLDER))
    save_state(lab, stored / state)


if __name__ == "__main__":
    STORED.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as made:
        try:
            for name in sys.argv[1:] or (*RELEASES, SEVENTH):
                commit = (RELEASES | {SEVENTH: released.SEVENTH})[name]
                record(name, commit, Path(tempfile.mkdtemp(dir=made)))
        finally:
            Lab(Path(made)).lab("down", "--keep-images").ok()
