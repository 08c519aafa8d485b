"""The staging recipe of docs/guides/builds.md, and the names of its builds."""

import json
import re
import subprocess

import pytest

from tests.support.lab import built_images
from tests.support.lab.git_commits import commit
from tests.support.lab.harness import ROOT
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = "phone-1"
PRODUCTION = "docs/guides/guestbook"
RECIPE = (ROOT / "docs/guides/builds.md").read_text().split("## Test a release in staging")[1]
COMPOSE = """
services:
  web:
    build: app
    init: true
    command: sleep 86400
    deploy: {update_config: {monitor: 1s}}
  db:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: "${GUESTBOOK_PASSWORD:?}"}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 1m}
    deploy: {update_config: {monitor: 1s}}
volumes: {data: {}}
"""
# No two builds of it are the same image, unless one comes from the other's cache.
DOCKERFILE = "FROM busybox:1\nCOPY . /app\nRUN cat /proc/sys/kernel/random/uuid >/built\n"


class Site:
    def __init__(self, lab, name):
        self.lab, self.folder = lab, lab.folder / name
        self.production, self.staging = name, f"{name}t"

    def git(self, line):
        return subprocess.check_output(line, shell=True, cwd=self.folder, text=True).strip()

    def copy(self, step):
        """Runs the recipe's lines that copy a folder, and commits."""
        lines = re.findall(r"(?m)^git (?:rm|read-tree) .*", RECIPE)
        self.git(" && ".join(lines[step]))
        return self.commit()

    def commit(self):
        commit(self.folder)
        return f"commit {self.git('git rev-parse HEAD')[:8]}"

    def in_db(self, stack, line, given=""):
        command = self.lab.command("exec", f"{stack}_db", "--", "sh", "-c", line)
        environment = self.lab.environment
        return subprocess.check_output(command, cwd=ROOT, env=environment, input=given, text=True)

    def image(self, stack):
        spec = json.loads(self.lab.on(PHONE, f"docker service inspect {stack}_web"))[0]["Spec"]
        return spec["TaskTemplate"]["ContainerSpec"]["Image"]

    def tasks(self):
        return self.lab.on(PHONE, f"docker ps -q -f name={self.production}_")


@pytest.fixture(scope="class")
def site(lab, own_stack):
    built_images.ensure_builder()
    made = Site(lab, own_stack.name)
    (app := made.folder / PRODUCTION / "app").mkdir(parents=True)
    (app.parent / "compose.yaml").write_text(COMPOSE)
    (app / "Dockerfile").write_text(DOCKERFILE)
    (made.folder / ".gitignore").write_text(".env\n")
    commit(made.folder)
    made.first = made.copy(slice(1))
    folders = {made.production: PRODUCTION, made.staging: "apps/staging"}
    for stack, folder in folders.items():
        (made.folder / folder / ".env").write_text(f"GUESTBOOK_PASSWORD=password-of-{stack}\n")
    stacks = {stack: {"compose": str(made.folder / folder)} for stack, folder in folders.items()}
    stacks[made.production]["buildsFrom"] = made.staging
    change_settings(lab, registry={"phone": PHONE}, stacks=stacks)
    lab.up().ok()
    return made


class TestStaging:
    def test_staging_gets_productions_rows_and_keeps_its_password(self, site):
        psql = "psql -U postgres -Atq"
        passwords = "select rolpassword from pg_authid where rolname = 'postgres'"
        site.in_db(site.production, psql, "create table a(t text); insert into a values ('real')")
        before = site.in_db(site.staging, psql, f"create table b(); {passwords}")
        dump, load = re.findall(r"SERVICE=\w+_db CMD='(.*?)'", RECIPE)
        site.in_db(site.staging, load, site.in_db(site.production, dump))
        asked = f"select t, to_regclass('b') from a; {passwords};"
        assert site.in_db(site.staging, psql, asked).split() == ["real|", before.strip()]
        assert before.strip()

    def test_a_release_in_staging_is_planned_by_name_and_leaves_production_alone(self, lab, site):
        (site.folder / "apps/staging/app/2.sql").write_text("alter table a add stars int")
        site.tested, tasks = site.commit(), site.tasks()
        plan = lab.operations("preview", "--markdown").ok().output
        assert f"`image` `{site.first}` → `{site.tested}`" in plan, plan
        assert "`changed files: 2.sql (new)`" in plan, plan
        assert f"`{site.production}`" not in plan, plan
        assert f"as {site.tested}" in lab.up().ok().output
        assert site.tasks() == tasks

    def test_production_runs_the_tested_image_and_staging_is_not_restarted(self, lab, site):
        tested = site.image(site.staging)
        site.copy(slice(1, None))
        output = lab.up().ok().output
        assert f"promoted {site.tested} from {site.staging}" in output, output
        assert "built for" not in output, output
        assert site.image(site.staging) == tested
        assert site.image(site.production) == tested.replace(site.staging, site.production)
        history = lab.operations("history").ok().output
        assert f"{site.production}_web {site.first} → {site.tested}" in history, history

    def test_production_refuses_files_that_staging_has_not_built(self, lab, site):
        (untested := site.folder / PRODUCTION / "app/3.sql").write_text("drop table a")
        tasks, refused = site.tasks(), lab.up()
        untested.unlink()
        assert refused.status, refused.output
        assert f"{site.staging} has no build of the files" in refused.output, refused.output
        assert "Traceback" not in refused.output
        assert site.tasks() == tasks
