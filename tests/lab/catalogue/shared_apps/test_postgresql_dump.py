"""The manual's steps for a dump of PostgreSQL: for a new major version, and from another server.
The lab has only one version, so both volumes get the same image."""

import subprocess

import pytest
import yaml

from tests.support.lab.harness import ROOT, wait_for

pytestmark = pytest.mark.slow

QUICK = {"update_config": {"monitor": "1s"}}
WEB = {"image": "busybox:1", "command": "sleep 86400", "init": True, "depends_on": ["db"]}
DB = {
    "image": "postgres:14-alpine",
    "environment": {"POSTGRES_USER": "notes", "POSTGRES_PASSWORD": "of-the-test"},
    "healthcheck": {"test": "pg_isready -h 127.0.0.1 -U notes", "interval": "1s"},
    "deploy": QUICK,
}


def run_with(stack, volume, replicas, *, is_forced=False):
    services = {
        "web": WEB | {"restart": "always", "deploy": QUICK | {"replicas": replicas}},
        "db": DB | {"volumes": [f"{volume}:/var/lib/postgresql/data"]},
    }
    stack.write(yaml.safe_dump({"services": services, "volumes": {volume: {}}}), "compose")
    # The manual forces the two steps that change the volume.
    stack.lab.environment["CLOUDLET_FORCE"] = stack.name if is_forced else ""
    stack.lab.up().ok()


def in_db(stack, line, given=""):
    command = stack.lab.command("exec", f"{stack.name}_db", "--", "sh", "-c", line)
    environment = stack.lab.environment
    return subprocess.check_output(command, cwd=ROOT, env=environment, input=given, text=True)


def test_a_dump_brings_the_rows_into_a_new_volume_and_the_old_one_leads_back(lab, own_stack):
    psql, rows = "psql -U notes -v ON_ERROR_STOP=1 notes", "select * from notes order by 1"
    web = f"docker ps -q -f name={own_stack.name}_web"
    run_with(own_stack, "old", replicas=1)
    in_db(own_stack, psql, "create table notes(text text); insert into notes values ('Größe')")
    run_with(own_stack, "old", replicas=0)
    # As `docker stack deploy`, `up` does not wait for the end of a task that is no longer wanted.
    assert wait_for(lambda: not lab.on("phone-1", web), 15)
    dump = in_db(own_stack, "pg_dump -U notes notes")
    run_with(own_stack, "new", replicas=0, is_forced=True)
    in_db(own_stack, psql, dump)
    run_with(own_stack, "new", replicas=1)
    assert lab.on("phone-1", web)
    written = in_db(own_stack, f"{psql} -Atq", f"insert into notes values ('later'); {rows}")
    assert written.split() == ["Größe", "later"]
    run_with(own_stack, "old", replicas=1, is_forced=True)
    assert in_db(own_stack, f"{psql} -At", rows).split() == ["Größe"]


def test_a_dump_takes_the_place_of_another_servers_folder(lab, own_stack):
    folder = lab.folder / f"{own_stack.name}-db"
    folder.mkdir()
    # The server would not start on this file.
    (folder / "PG_VERSION").write_text("9.6\n")
    db = DB | {"volumes": [f"./{folder.name}:/var/lib/postgresql/data"]}
    own_stack.write(yaml.safe_dump({"services": {"db": db}}), "compose")
    assert "move the folder away, and import a dump" in lab.pulumi("preview").ok().output
    folder.rename(folder.with_suffix(".old"))
    lab.up().ok()
    psql = "psql -U notes -v ON_ERROR_STOP=1 notes"
    in_db(own_stack, psql, "create table notes(id int);\ncopy notes from stdin;\n1\n2\n3\n\\.\n")
    lab.up().ok()
    assert in_db(own_stack, f"{psql} -At", "select count(*) from notes").split() == ["3"]
