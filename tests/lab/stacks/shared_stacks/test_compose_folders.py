"""Folders in the style of ``docker compose`` run as they come, and keep their data."""

import sqlite3
from contextlib import closing

import pytest

from tests.support.lab import compose_apps, compose_runs
from tests.support.lab.compose_runs import App, ends
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import ROOT, http
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_apps import migrating

pytestmark = pytest.mark.slow

PASSWORD = "plum-from-the-env-file"
FILES = {
    ".env": f"PASS={PASSWORD} # choose one\nTAG=1\nDATA=./data\n",
    "motto.conf": "first motto",
    "state.json": "",
    "site/index.html": "first page",
    "site/settings": "as shipped",
    "compose.yaml": """
services:
  web:
    image: busybox:${TAG}
    restart: unless-stopped
    init: true
    entrypoint: []
    command: httpd -f -p 80 -h /www
    environment: {PASS: "${PASS:-changeme}", SUBJECT: "Hi {{.Title}}"}
    ports: ["8000:80"]
    read_only: true
    tmpfs: [/tmp]
    mem_limit: 64m
    volumes:
      - ./site:/www
      - ./motto.conf:/etc/motto.conf:ro
      - ./state.json:/etc/state.json
      - ${DATA}:/data
      - /srv/uploads:/uploads
  store:
    image: busybox:1
    container_name: notes-store
    security_opt: [no-new-privileges]
    restart: always
    init: true
    env_file: .env
    command: httpd -f -p 8888 -h /files
    ports: ["127.0.0.1:8888:8888"]
    volumes: ["/srv/uploads:/files:ro"]
  once: {image: "busybox:1", command: "true", restart: "no", network_mode: none}
  watch: {image: "busybox:1", command: sleep 1d, init: true, network_mode: host}
  erase: {image: "busybox:1", command: rm -r /data, profiles: [tools]}
""",
}
SHARED_FILES = """
services:
  db:
    image: busybox:1
    init: true
    command: sh -c 'touch /s/ready; sleep 1d'
    volumes: ["/run/notes:/s"]
  web:
    image: busybox:1
    init: true
    command: sleep 1d
    volumes: ["/run/notes:/s", "./notes.db:/data/notes.db"]
"""


@pytest.fixture(scope="class")
def notes(lab, own_stack):
    """A usual folder, added with `add`. Its name is the stack's."""
    folder = lab.folder / own_stack.name
    (folder / "site").mkdir(parents=True)
    for name, text in FILES.items():
        (folder / name).write_text(text)
    lab.operations("add", str(folder)).ok()
    added = {"compose": str(folder.relative_to(ROOT)), "labSecrets": False}
    added["localFiles"] = [f"{added['compose']}/.env"]
    assert lab.value("stacks") == {folder.name: added}
    return folder


@pytest.fixture(scope="class")
def sqlite(lab, notes):
    """A folder with a SQLite file, whose services share a folder below /run."""
    (folder := lab.folder / f"{notes.name}-sqlite").mkdir()
    (folder / "compose.yaml").write_text(SHARED_FILES)
    with closing(sqlite3.connect(folder / "notes.db")) as database:
        database.execute("create table t(x)")
    change_settings(lab, stacks=lab.value("stacks") | {folder.name: {"compose": str(folder)}})
    return folder


@pytest.fixture(scope="class", autouse=True)
def first_up(lab, own_stack, notes, sqlite):
    apps = {"once": App({"task": ends("see run")}, []), "migrated": migrating(1)}
    compose_apps.add(own_stack, apps)
    return lab.up().ok()


def inside(lab, folder, service, command):
    find = f"docker ps -q -f label=com.docker.swarm.service.name={folder.name}_{service}"
    (phone,) = (phone for phone in lab.phones if lab.on(phone, find))
    return lab.on(phone, f"docker exec $({find}) sh -ec '{command}'").strip()


class TestComposeFolders:
    def test_a_service_gets_its_password_files_and_folders(self, lab, notes, first_up):
        assert "${DATA} is [secret]" in first_up.output
        assert http(8000, "/") == (200, "first page")
        variables = inside(lab, notes, "web", "echo $PASS $SUBJECT >/tmp/a; cat /tmp/a")
        assert variables == PASSWORD + " Hi {{.Title}}"
        assert inside(lab, notes, "web", "cat /etc/motto.conf") == "first motto"
        assert "wlan0" in inside(lab, notes, "watch", "cat /proc/net/dev")
        assert f"{notes.name}_erase" not in lab.on("phone-1", "docker service ls")

    def test_a_shared_folder_and_a_closed_port_serve_only_the_application(self, lab, notes):
        get = "echo shared >/uploads/a; wget -qO- http://notes-store:8888/a"
        assert inside(lab, notes, "web", get) == "shared"
        shown = "docker service inspect -f '{{json .Endpoint}}'"
        assert "8888" not in lab.on("phone-1", f"{shown} {notes.name}_store")
        # The phone's firewall drops what Docker has not published.
        with pytest.raises(OSError, match="timed out"):
            http(8888, "/a")

    def test_only_the_service_that_says_so_gains_no_privileges(self, lab, notes):
        flag = "grep NoNewPrivs /proc/1/status | cut -f 2"
        assert [inside(lab, notes, name, flag) for name in ("store", "web")] == ["1", "0"]

    def test_services_share_a_folder_below_run_and_get_the_sqlite_file(self, lab, sqlite):
        assert inside(lab, sqlite, "web", "ls /s; head -c 6 /data/notes.db") == "ready\nSQLite"

    def test_an_edit_rolls_its_service_and_keeps_what_the_service_wrote(self, lab, notes, sqlite):
        written = "/data/note /www/settings /etc/state.json"
        inside(lab, notes, "web", f"echo mine | tee {written}")
        inside(lab, sqlite, "web", "printf mine >>/data/notes.db")
        store, with_sqlite = (
            tasks_of(lab, f"{notes.name}_store"),
            tasks_of(lab, f"{sqlite.name}_web"),
        )
        edited = SHARED_FILES.replace("command: sleep 1d", "command: sleep 2d")
        (sqlite / "compose.yaml").write_text(edited)
        for edits in (["motto.conf"], ["site/index.html", "site/settings"]):
            web = tasks_of(lab, f"{notes.name}_web")
            for name in edits:
                (notes / name).write_text("edited")
            lab.up().ok()
            assert tasks_of(lab, f"{notes.name}_web") != web
        assert http(8000, "/") == (200, "edited")
        assert inside(lab, notes, "web", "cat /etc/motto.conf") == "edited"
        assert inside(lab, notes, "web", f"cat {written}").split() == ["mine"] * 3
        assert tasks_of(lab, f"{notes.name}_store") == store
        assert tasks_of(lab, f"{sqlite.name}_web") != with_sqlite
        assert inside(lab, sqlite, "web", "tail -c 4 /data/notes.db") == "mine"

    def test_nothing_changes_by_itself_and_no_password_is_plain(self, lab):
        shown = ("--diff", "--show-sames", "--expect-no-changes")
        lab.pulumi("up", "--yes", "--skip-preview", "--refresh", *shown).ok()
        lab.pulumi("preview", *shown).ok()
        assert PASSWORD not in lab.export() + lab.output

    def test_a_service_without_restart_that_ends_at_once_runs_once(self, lab, notes, first_up):
        assert f"{notes.name}-once_task: has completed" in first_up.output
        assert compose_runs.seen(lab)["once"] == ["run"]
        assert "once_task" not in lab.operations("status").ok().output
        assert " done " in lab.operations("ps", f"{notes.name}-once_task").ok().output

    def test_a_restore_restarts_the_server_and_not_the_migration(self, lab, notes):
        file, stack = str(lab.folder / f"{notes.name}.age"), f"{notes.name}-migrated"
        lab.operations("backup", "--file", file, "--yes").ok()
        lab.up().ok()
        restored = lab.operations("restore", file, "--volumes", stack, "--yes").ok()
        assert f"restarting {stack}_web" in restored.output
        assert compose_runs.seen(lab)["migrated"].count("migrate 1") == 1
