"""A lab of the ninth release under today's code. The tests build on each other."""

import shutil

import pytest

from tests.support.lab import marker_stack, released, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import http, wait_for
from tests.support.lab.notes_lab import FROM_FILE, PHONE, TOKEN, configure, sql, variables, wiki

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("last-release")]

IMAGE = versioned_app.new_repository()
PORT = 8000
# That release ignores `restart: true`, and does not share a file with the folder above it.
PAIR = """
services:
  store:
    image: busybox:1
    command: sleep 100000
    init: true
    volumes: [./www:/www]
    networks: [{network}]
  {web}:
    image: busybox:1
    command: httpd -f -h /www
    init: true
    ports: ["{port}:80"]
    volumes: [./www/index.html:/www/index.html:ro]
    depends_on: {{store: {{condition: service_started, restart: true}}}}
    networks: [{network}]
networks:
  {network}: {{ipam: {{config: [{{subnet: 10.77.2.0/24}}]}}}}
"""


def write_pair(lab, web="web", network="back"):
    folder = lab.folder / "pair"
    (folder / "www").mkdir(parents=True, exist_ok=True)
    (folder / "www/index.html").write_text("hello")
    (folder / "compose.yml").write_text(PAIR.format(web=web, network=network, port=PORT))
    with marker_stack.editing(lab, "stacks") as stacks:
        stacks["pair"] = {"compose": str(folder / "compose.yml")}


def page_answers():
    return wait_for(lambda: http(PORT, "/") == (200, "hello"), 30)


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("ninth") / "code", released.NINTH)
    app.provide(tmp_path_factory.mktemp("image"))
    configure(lab, app.release(IMAGE, "1.0", 1))
    write_pair(lab)
    with released.at_work(code):
        lab.up().ok()
        app.rows("before")
        wiki(lab, "add/before")
        sql(lab, "create table notes as select 'kept' as text")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
        # That backup has stopped the only manager's Docker.
        lab.up().ok()
    assert app.rows("after") == ["before", "after"]
    wiki(lab, "add/after")
    assert sql(lab, "table notes") == ["kept"]
    assert page_answers()
    return lab


def test_an_upgrade_restarts_no_service_of_the_user_and_keeps_every_row(old):
    tasks = released.users_tasks(old)
    assert {name.partition(".")[0] for name in tasks} >= {"notes_web", "loose_db", "pair_web"}
    old.up().ok()
    old.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert released.users_tasks(old) == tasks
    assert (app.rows(), wiki(old)) == (["before", "after"], ["imported", "before", "after"])


def test_its_service_and_its_network_hand_over_to_renamed_ones(old):
    write_pair(old, web="site", network="inner")
    old.up().ok()
    assert page_answers()
    listed = "docker service ls --format '{{.Name}}'; docker network ls --format '{{.Name}}'"
    names = {name for name in old.on(PHONE, listed).split() if name.startswith("pair_")}
    assert names & {"pair_web", "pair_back", "pair_site", "pair_inner"} == {
        "pair_site",
        "pair_inner",
    }


def test_its_backup_comes_back_on_a_blank_phone(old):
    write_pair(old)
    old.lab("replace", PHONE).ok()
    shutil.rmtree(old.folder / "state" / ".pulumi")
    old.config.unlink()
    old.operations("restore", str(old.folder / "backup"), "--yes").ok()
    old.up().ok()
    assert (app.rows(), wiki(old)) == (["before"], ["imported", "before"])
    assert sql(old, "table notes") == ["kept"]
    assert variables(old) == [TOKEN, FROM_FILE]
    assert page_answers()
