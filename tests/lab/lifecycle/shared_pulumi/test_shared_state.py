"""Two admins take turns with one state in PostgreSQL, as the manual says."""

import shutil

import pytest

from tests.support.lab import admins, pulumi_lab, released, state_server
from tests.support.lab.harness import ROOT
from tests.support.lab.pulumi_lab import STACK
from tests.support.lab.small_project import shell

pytestmark = pytest.mark.slow

OWN_PARTS = "docker ps -q -f name=cloudlet-registry; ls /etc/init.d /etc/systemd/system; true"


class Checkout(pulumi_lab.Clone):
    def __init__(self, lab, folder):
        released.lend_pulumi(folder)
        super().__init__(lab, folder)
        self.give_key()
        self.pull()

    def run(self, lines, **variables):
        passphrase = {"PULUMI_CONFIG_PASSPHRASE_FILE": str(ROOT / "lab/passphrase")}
        return shell(self.folder, lines, STACK=STACK, **passphrase, **variables)


@pytest.mark.promise("second-computer")
def test_two_checkouts_share_a_moved_state_and_the_old_one_removes_nothing(lab, tmp_path):
    anna, ben = Checkout(lab, tmp_path / "anna"), Checkout(lab, tmp_path / "ben")
    shutil.copytree(lab.folder / "state", anna.folder / ".cloudlet/state")
    others = admins.tasks(lab, "app_db blog_web")
    with state_server.running() as url:
        anna.run(state_server.recipe(url, STACK)).ok()
        for admin, version in ((ben, "2"), (anna, "1")):
            text = pulumi_lab.APP.replace('VERSION: "1"', f'VERSION: "{version}"')
            pulumi_lab.write_stack(lab, "app", text)
            admin.pull()
            output = admin.run("cloudlet up", PULUMI_BACKEND_URL=url).ok().output
            assert "taking over" not in output
            assert "rotate its secrets" in output
            assert admins.environment(lab, "app_web")["VERSION"] == version
        ben.run("cloudlet status --check", PULUMI_BACKEND_URL=url).ok()
        ben.run(f"cloudlet pulumi stack export -s {STACK} --file now", PULUMI_BACKEND_URL=url).ok()

    before = [lab.on(phone, OWN_PARTS) for phone in lab.phones]
    assert admins.OLD_STATE in lab.destroy().output
    assert [lab.on(phone, OWN_PARTS) for phone in lab.phones] == before
    assert admins.tasks(lab, "app_db blog_web") == others
    lab.pulumi("stack", "import", "--file", str(ben.folder / "now")).ok()
    pulumi_lab.assert_healthy(lab)
