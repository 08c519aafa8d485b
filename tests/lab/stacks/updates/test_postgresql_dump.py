"""The manual's steps for a new major version of PostgreSQL. The lab has only one version, so both
volumes get the same image."""

import subprocess

import pytest
import yaml

from tests.lab.support import small_swarm
from tests.lab.support.harness import ROOT, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

WEB = {"image": "busybox:1", "command": "sleep 86400", "init": True, "depends_on": ["db"]}
DB = {
    "image": "postgres:14-alpine",
    "environment": {"POSTGRES_USER": "notes", "POSTGRES_PASSWORD": "of-the-test"},
    "healthcheck": {"test": "pg_isready -h 127.0.0.1 -U notes", "interval": "2s"},
}


def run_with(lab, volume, **web):
    services = {"web": WEB | web, "db": DB | {"volumes": [f"{volume}:/var/lib/postgresql/data"]}}
    file = lab.folder / "compose.yaml"
    file.write_text(yaml.safe_dump({"services": services, "volumes": {volume: {}}}))
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks={"notes": {"compose": str(file)}})
    lab.up().ok()


def in_db(lab, line, given=""):
    command = lab.command("exec", "notes_db", "--", "sh", "-c", line)
    return subprocess.check_output(command, cwd=ROOT, env=lab.environment, input=given, text=True)


def test_a_dump_brings_the_rows_into_a_new_volume_and_the_old_one_leads_back(lab):
    psql, rows = "psql -U notes -v ON_ERROR_STOP=1 notes", "select * from notes order by 1"
    run_with(lab, "old")
    in_db(lab, psql, "create table notes(text text); insert into notes values ('Größe')")
    run_with(lab, "old", deploy={"replicas": 0})
    # As `docker stack deploy`, `up` does not wait for the end of a task that is no longer wanted.
    assert wait_for(lambda: not lab.on("phone-1", "docker ps -q -f name=notes_web"), 15)
    dump = in_db(lab, "pg_dump -U notes notes")
    run_with(lab, "new", deploy={"replicas": 0})
    in_db(lab, psql, dump)
    run_with(lab, "new")
    assert lab.on("phone-1", "docker ps -q -f name=notes_web")
    in_db(lab, psql, "insert into notes values ('later')")
    assert in_db(lab, f"{psql} -At", rows).split() == ["Größe", "later"]
    run_with(lab, "old")
    assert in_db(lab, f"{psql} -At", rows).split() == ["Größe"]
