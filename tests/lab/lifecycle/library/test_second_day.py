"""The README's program is a whole lab: it grows, is refactored, and survives dead phones."""

import shlex
import shutil

import pytest

from tests.support import library_example
from tests.support.advised import advised
from tests.support.lab.harness import wait_for
from tests.support.lab.installing import ODD_NAME
from tests.support.lab.own_project import SECRET, Team, inside
from tests.support.lab.released import lend_pulumi

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

SITE = """
import pulumi


class Site(pulumi.ComponentResource):
    def __init__(self):
        super().__init__("team:index:Site", "site")

    def adopts(self, name):
        alias = pulumi.Alias(name=name, parent=pulumi.ROOT_STACK_RESOURCE)
        return pulumi.ResourceOptions(parent=self, aliases=[alias])
"""
REFACTORING = {
    "config = pulumi": "from components.site import Site\nsite = Site()\nconfig = pulumi",
    "Phone(name,": 'Phone(name.replace("phone", "pixel"), opts=site.adopts(name),',
    'Swarm("swarm",': 'Swarm("cluster", opts=site.adopts("swarm"),',
    'Stack("shop",': 'Stack("webshop", stack_name="shop", opts=site.adopts("shop"),',
}


class Shop(Team):
    def sql(self, text, phone="phone-1"):
        psql = f'PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U postgres -Atc "{text}"'
        return inside(self.lab, phone, "shop_db", f"sh -c {shlex.quote(psql)}").splitlines()

    def expect_rows(self, count, phone):
        assert wait_for(
            lambda: str(count) in self.sql("select count(*) from orders", phone), 90, pause=2
        )
        task = self.lab.on(phone, "docker ps -q -f name=shop_db")
        assert task
        return task


@pytest.fixture(scope="module")
def team(lab, environment, tmp_path_factory):
    made = Shop(lab, environment, tmp_path_factory.mktemp("team") / ODD_NAME)
    shutil.rmtree(made.folder)
    lend_pulumi(made.folder)
    library_example.write(made.folder)
    # Only the backup file may bring the rows back.
    program = made.folder / "__main__.py"
    program.write_text(program.read_text().replace("managers=m", "backup=False, managers=m"))
    made.pulumi(f"login {made.folder.parent.as_uri()}")
    made.create({}, dbPassword=SECRET)
    made.list_phones("phone-1")
    made.up()
    assert wait_for(lambda: "1" in made.sql("select 1"), 90, pause=2)
    made.sql("create table orders as select generate_series(1, 100)")
    return made


@pytest.mark.promise("plain-pulumi")
class TestSecondDay:
    def test_a_new_phone_joins(self, team):
        team.list_phones("phone-1", "phone-2")
        team.up()
        assert len(team.lab.on("phone-1", "docker node ls -q").split()) == 2

    def test_new_names_and_a_new_parent_restart_nothing(self, team):
        task, file = team.expect_rows(100, "phone-1"), team.folder / "__main__.py"
        (team.folder / "components/site.py").write_text(SITE)
        for old, new in REFACTORING.items():
            assert old in file.read_text()
            file.write_text(file.read_text().replace(old, new))
        team.up()
        assert team.expect_rows(100, "phone-1") == task

    def test_move_takes_every_row_along(self, team):
        team.run("cloudlet move shop_data pixel-2")
        team.expect_rows(100, "phone-2")
        team.sql("insert into orders select generate_series(101, 150)", "phone-2")
        team.run("cloudlet backup --file ../saved.age")

    def test_the_advice_for_a_dead_phone_brings_back_every_row(self, lab, team):
        lab.lab("kill", "phone-2").ok()
        team.list_phones("phone-1")
        refusal = team.attempt("pulumi up --yes").output
        (line,) = advised(refusal, "if you have a backup, ``", file="../saved.age")
        team.run(f"{line} --yes")
        team.up()
        team.expect_rows(150, "phone-1")
        assert "lab's file" not in refusal

    def test_the_daily_commands_find_the_lab(self, team):
        assert "pixel-1" in team.run("cloudlet status --check")
        assert "shop_db" in team.run("cloudlet ps")
        assert "ready to accept" in team.run("cloudlet logs shop_db --no-follow")
        assert "Linux" in team.run("cloudlet shell pixel-1 -- uname")
        assert "shop_data" in team.run("cloudlet volumes")
        team.run("cloudlet cp shop_data:/PG_VERSION version && test -s version")
        assert "delete the Stack" in team.attempt("cloudlet remove shop").output
        assert SECRET in team.run("cloudlet exec shop_db printenv POSTGRES_PASSWORD")

    def test_the_backup_alone_restores_the_program_on_blank_phones(self, lab, team):
        for phone in lab.phones:
            lab.lab("replace", phone).ok()
        shutil.rmtree(team.folder)
        shutil.rmtree(team.folder.parent / ".pulumi/stacks")
        lend_pulumi(team.folder)
        team.run("cloudlet restore ../saved.age --yes")
        team.up()
        team.expect_rows(150, "phone-2")
