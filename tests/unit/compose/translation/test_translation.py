"""What becomes of the parts of a file for ``docker compose`` that Swarm does not have."""

from __future__ import annotations

import io
import os
import sqlite3
import tarfile
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path

import pytest

from components.compose import ComposeError, StackSpec
from components.compose.folders.data_folders import key_of
from components.compose.storage import volumes_to_pin
from components.services.specs.fingerprints import content_name, spec_digest
from tests.support.compose_comparison import GOLDEN, ours


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def app(web: str, db: str = "", files: Mapping[str, str | bytes] = {}, top: str = "") -> Path:
    text = f"services:\n  web: {{image: web, {web}}}\n  db: {{image: postgres, {db}}}\n{top}"
    for name, content in {"compose.yaml": text, **files}.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content.encode() if isinstance(content, str) else content)
    return Path.cwd()


def mounts(spec: StackSpec, service: str = "web") -> dict[str, str]:
    return {mount.target: mount.source for mount in spec.services[service].mounts}


def sent(spec: StackSpec, key: str) -> list[str]:
    with tarfile.open(fileobj=io.BytesIO(spec.configs[key].data or b"")) as archive:
        return archive.getnames()


def test_data_folders_become_volumes_and_system_paths_stay_binds() -> None:
    assert mounts(ours(GOLDEN / "mounts")) == {
        "/data": "app_dir-data",
        "/logs": "app_dir-logs",
        "/notes": "app_root-srv-notes",
        "/music": "app_home-music",
        "/cache": "app_of-web-cache",
        "/etc/conf.d": "app_dir-conf-d_885d5e.release",
        "/files": "shared",
        "/etc/localtime": "/etc/localtime",
        "/tmp": "",
        "/run": "",
    }


def test_a_long_path_keeps_its_volumes_name_in_every_release() -> None:
    assert key_of("/mnt/docker-volumes/notes/database") == "root-notes-database_595089"


def test_different_folders_never_share_a_volume() -> None:
    paths = ["a/b", "a-b", "a_b", "A/b", "/a/b", "~/a/b", "../a/b", ".", "..", "ä", "ö"]
    paths += ["x" * 50, "x" * 51]
    assert len({key_of(path) for path in paths}) == len(paths)


def test_a_folder_keeps_its_volume_when_it_gets_content() -> None:
    before = ours(app("volumes: [./data:/d]", files={"data/.gitkeep": ""}))
    assert before.configs == {}
    assert mounts(ours(app("volumes: [./data:/d]", files={"data/a": "a"}))) == mounts(before)


def test_services_share_a_folder_even_through_its_parent() -> None:
    spec = ours(app("volumes: ['./data:/d:ro']", "volumes: [./x/../data/logs/:/logs]"))
    assert mounts(spec)["/d/logs"] == mounts(spec, "db")["/logs"]
    assert sent(spec, "dir-data") == ["logs"]


def test_volumes_from_shares_the_other_services_volumes() -> None:
    spec = ours(app("volumes_from: ['db:ro']", "volumes: [./data:/d, /e]"))
    assert mounts(spec) == mounts(spec, "db") == {"/d": "app_dir-data", "/e": "app_of-db-e"}
    assert all(mount.read_only for mount in spec.services["web"].mounts)


@pytest.mark.parametrize("mount", ["./conf/a:/a", "./conf/a:/a:rw", "./conf:/conf"])
def test_only_an_edit_rolls_the_service_that_mounts_a_file(mount: str) -> None:
    def digests(content: str, time: int) -> list[str]:
        folder = app(f"volumes: ['{mount}']", files={"conf/a": content})
        os.utime("conf/a", (time, time))
        spec = ours(folder)
        return [
            spec_digest(it, [content_name(spec.configs[one.source]) for one in it.configs])
            for it in (spec.services["web"], spec.services["db"])
        ]

    first, same, edited = digests("one", 1), digests("one", 2), digests("two", 2)
    assert first == same
    assert (edited[0] != first[0], edited[1]) == (True, first[1])


def test_only_what_a_service_can_see_of_a_folder_is_sent(tmp_path: Path) -> None:
    files = {"src/a": "", "src/.git/x": "x", "src/modules/b": "b", "private/key": "k"}
    folder = app(f"volumes: [./src:/s, /s/modules, '{tmp_path}/private:/p']", files=files)
    Path("src/link").symlink_to("../private")
    spec = ours(folder)
    assert list(spec.configs) == ["dir-src"]
    assert sent(spec, "dir-src") == ["a", "link"]
    assert spec.services["web"].depends_on == ("dir-src",)


@pytest.mark.parametrize(
    "deploy",
    [
        "",
        "replicas: 2",
        "mode: global",
        "replicas: 2, placement: {max_replicas_per_node: 1}",
        "replicas: 2, placement: {max_replicas_per_node: 2}",
        "labels: [cloudlet.leaves-volume=yes]",
    ],
)
def test_a_folders_files_are_on_each_phone_that_may_run_the_service(deploy: str) -> None:
    spec = ours(app(f"volumes: [./www:/www], deploy: {{{deploy}}}", files={"www/a": "a"}))
    web, filler = spec.services["web"], spec.services["dir-www"]
    assert volumes_to_pin(filler) == volumes_to_pin(web)
    assert volumes_to_pin(web) or filler.mode == "global"


def test_a_file_can_ask_for_the_phones_own_folder() -> None:
    mount = "{type: bind, source: /mnt/card, target: /m, bind: {create_host_path: false}}"
    spec = ours(app(f"volumes: [{mount}, '/etc/timezone:/etc/timezone:ro']"))
    assert (mounts(spec), spec.warnings) == ({"/m": "/mnt/card"}, ())


def test_the_labs_values_win_for_a_database_and_its_client_alike() -> None:
    files = {".env": "PASS=mine\nTOKEN=\nMODE=a\n"}
    folder = app("env_file: .env", "environment: {P: $PASS, TOKEN: ''}", files)
    spec = ours(folder, {"PASS": "labs", "TOKEN": "for-the-shop"}, MODE="b")
    assert spec.services["web"].environment == {"PASS": "labs", "TOKEN": "", "MODE": "b"}
    assert spec.services["db"].environment == {"P": "labs", "TOKEN": ""}
    assert "stacks.app: variables that get the lab's secret of the same name: PASS" in spec.notes


def test_values_of_env_files_are_secret_only_where_they_are_inserted() -> None:
    files = {".env": "A=two words\n", "a.env": "B=a{{b\nC=postgres\nD=plum\n"}
    spec = ours(app("env_file: a.env, command: run $A", files=files))
    marks = {(it.key, it.entry) for it in spec.services["web"].secret_marks}
    assert marks == {("command", ""), *(("environment", name) for name in "BCD")}
    assert not spec.secret_values


def test_limits_names_and_harmless_keys_cause_no_warning() -> None:
    spec = ours(
        app(
            "mem_limit: 256m, cpus: 0.5, pids_limit: 50, scale: 2, restart: 'no', expose: [80],"
            "links: ['db:sql'], tmpfs: '/tmp:size=1k,mode=770', shm_size: 2k, pull_policy: always",
            "container_name: notes-db, deploy: {restart_policy: {condition: unless-stopped}}",
            top="name: x\nversion: 2\nnetworks: {default: {driver: bridge}}",
        )
    )
    web, limits = spec.services["web"], spec.services["web"].resources
    assert (limits.limit_memory, limits.limit_nano_cpus, limits.limit_pids) == (2**28, 5e8, 50)
    assert (web.replicas, web.restart.condition, web.depends_on) == (2, "none", ("db",))
    assert [(it.tmpfs_size, it.tmpfs_mode) for it in web.mounts] == [(1024, 0o770), (2048, None)]
    assert set(spec.services["db"].attachments[0].aliases) == {"sql", "notes-db", "db"}
    assert (spec.networks["default"].driver, spec.warnings) == ("overlay", ())


def test_a_service_for_whose_end_others_wait_is_not_restarted() -> None:
    spec = ours(app("depends_on: {db: {condition: service_completed_successfully}}"))
    assert [it.restart.condition for it in spec.services.values()] == ["any", "none"]


def test_network_mode_gives_the_phones_network_or_a_closed_one() -> None:
    spec = ours(app("network_mode: host", "network_mode: none"))
    web, db = ([spec.networks[a.network] for a in it.attachments] for it in spec.services.values())
    assert [it.name for it in web] == ["host"]
    assert [(it.name, it.internal) for it in db] == [("app_db-alone", True)]


@pytest.mark.parametrize(
    ("web", "files", "reason"),
    [
        ("network_mode: 'service:db'", {}, "would bypass that container"),
        ("ports: ['10.0.0.1:80:80']", {}, "on one address only"),
        ("volumes: [./a:/a], deploy: {mode: global}", {"a/b.db-wal": "x"}, "on one phone"),
        ("volumes: [./a:/a]", {"a/b\nc": "x"}, "cannot be printed"),
        ("volumes: ['${DATA}/:/a']", {}, "variable DATA is not defined"),
        ("build: 'https://example.org/notes.git'", {}, "run `git clone`"),
        (
            "deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}",
            {},
            "no such GPU",
        ),
        ("extends: web", {}, "extend each other"),
        ("extends: dbb", {}, "no such service"),
        ("env_file: .env", {}, 'there is no file ".env"'),
        ("", {".env": 'A=1\n\nB="open'}, ".env: line 3: the quote is not closed"),
        ("", {".env": "A='it's'"}, ".env: line 1: has text after the closing quote"),
        ("", {".env": "A='it'\n's'"}, ".env: line 2: has no name"),
        ("", {"compose.override.yml": "include: [compose.override.yml]"}, "include each other"),
        ("mem_limit: much", {}, "compose.yaml: services.web.mem_limit: "),
        ("", {"compose.override.yml": "services: {db: {usr: a}}"}, "override.yml: services.db.usr"),
    ],
)
def test_a_refusal_is_one_line_with_its_cause(
    web: str, files: Mapping[str, str | bytes], reason: str
) -> None:
    with pytest.raises(ComposeError) as caught:
        ours(app(web, files=files))
    (line,) = caught.value.problems
    assert reason in line


def chain(length: int, link: str, end: str) -> dict[str, str]:
    """Returns files of which each names the next one in place of NEXT."""
    files = {f"{number}.yml": link.replace("NEXT", f"{number + 1}.yml") for number in range(length)}
    return files | {f"{length}.yml": end}


@pytest.mark.parametrize(
    ("web", "top", "files", "reason"),
    [
        ("", "include: [0.yml]", chain(40, "include: [NEXT]", "{}"), "more than 30 levels deep"),
        ("", "include: [0.yml]", chain(11, "include: [NEXT, NEXT]", "{}"), "more than 2000 files"),
        (
            "extends: {file: 0.yml, service: a}",
            "",
            chain(40, "services: {a: {extends: {file: NEXT, service: a}}}", "services: {a: {}}"),
            "more than 30 levels deep",
        ),
    ],
    ids=["deep includes", "many includes", "deep extends"],
)
def test_a_limit_is_not_called_a_cycle(
    web: str, top: str, files: Mapping[str, str], reason: str
) -> None:
    with pytest.raises(ComposeError) as caught:
        ours(app(web, files=files, top=top))
    assert all(reason in line and "cycle" not in line for line in caught.value.problems)


@pytest.mark.parametrize("path", [r".\html", r"C:\Users\me"])
def test_a_path_of_windows_does_not_become_an_empty_volume(path: str) -> None:
    with pytest.raises(ComposeError, match="is a path of Windows"):
        ours(app(f"volumes: ['{path}:/h']"))


@pytest.mark.parametrize(
    ("mount", "words"), [("./data:/d:U", "write ro"), ("./htlm:/h:ro", "correct the path")]
)
def test_a_misspelt_mount_is_a_warning(mount: str, words: str) -> None:
    (line,) = ours(app(f"volumes: ['{mount}']")).warnings
    assert words in line


def test_a_service_whose_name_swarm_refuses_is_found_by_that_name() -> None:
    top = "  notes.db: {image: db, networks: [back.end]}\nnetworks: {back.end: {}}"
    spec = ours(app("depends_on: [notes.db]", top=top))
    assert spec.services["web"].depends_on == ("notes-db",)
    assert spec.services["notes-db"].attachments[0].aliases == ("notes.db", "notes-db")
    assert spec.networks["back.end"].name == "app_back-end"


@pytest.mark.parametrize("name", ["_sql", "sql-", "a.b.c", "x" * 70])
def test_every_name_that_compose_takes_is_taken(name: str) -> None:
    spec = ours(app(f"links: [{name}]", top=f"  {name}: {{image: db, network_mode: bridge}}"))
    (key,) = spec.services["web"].depends_on
    assert name in spec.services[key].attachments[0].aliases


def test_a_renamed_service_does_not_replace_a_different_one() -> None:
    with pytest.raises(ComposeError, match="cloudlet needs this name"):
        ours(app("", top="  a.b: {image: x}\n  a-b: {image: y}"))


def test_groups_and_a_protocol_in_capitals_are_taken() -> None:
    web = "group_add: ['44', 5, audio], ports: [{target: 53, protocol: UDP}], runtime: runc"
    web = ours(app(web)).services["web"]
    assert (web.group_add, web.ports[0].protocol) == (("44", "5", "audio"), "udp")


@pytest.mark.parametrize(
    ("mount", "kind"),
    [
        ("/run/notes:/s", "volume"),
        ("/var/run/notes:/s", "volume"),
        ("/run/notes:/s:ro", "bind"),
        ("/run/dbus:/run/dbus", "bind"),
        ("/var/run/docker.sock:/s", "bind"),
        ("{type: bind, source: /run/notes, target: /s, bind: {create_host_path: false}}", "bind"),
    ],
)
def test_a_folder_below_run_that_services_share_is_one_volume(mount: str, kind: str) -> None:
    spec = ours(app(f"volumes: [{mount}]", f"volumes: [{mount}]"))
    ((first,), (second,)) = (each.mounts for each in spec.services.values())
    assert (first.type, first.source) == (kind, second.source)


@pytest.mark.parametrize(("text", "warns"), [("A=1\rB=2\r", True), ("A=1\r\nB=2\r\n", False)])
def test_an_env_file_with_the_line_ends_of_an_old_mac_gets_a_warning(text, warns) -> None:
    Path(".env").write_bytes(text.encode())
    spec = ours(app("environment: [A]"))
    assert any("line ends of an old Mac" in line for line in spec.warnings) == warns


def test_a_folder_below_run_of_one_service_stays_the_phones_with_a_warning() -> None:
    spec = ours(app("volumes: ['/run/notes:/s']"))
    assert any("only on a phone that has /run/notes" in line for line in spec.warnings)
    assert [each.type for each in spec.services["web"].mounts] == ["bind"]


@pytest.mark.parametrize(("mode", "writable"), [("", True), (":rw", True), (":ro", False)])
def test_a_service_can_write_into_a_sqlite_file(mode: str, writable: bool) -> None:
    with closing(sqlite3.connect("notes.db")) as database:
        database.execute("create table t(x)")
    web = ours(app(f"volumes: ['./notes.db:/data/notes.db{mode}']")).services["web"]
    written = [it.target for it in web.mounts if it.type == "volume" and not it.read_only]
    assert (written, len(web.configs)) == ((["/data/notes.db"], 0) if writable else ([], 1))
