"""Warnings and notes that people can read to their end."""

from dataclasses import replace

import pulumi
import pytest
import yaml

from components import compose
from components.base.repeats import merged
from components.dynamic import program_state
from components.stacks import notes
from components.stacks.placeholders import Placeholders
from tests.support.catalogue_samples import FileLab
from tests.support.file_trees import write

PHONES = {
    "a": {"address": "192.168.8.11", "role": "manager"},
    "b": {"address": "192.168.8.12", "role": "worker"},
}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock"


@pytest.fixture
def load(tmp_path):
    def stacks(services, files=None, **more):
        services = {key: {"image": "web:1", **it} for key, it in services.items()}
        text = yaml.safe_dump({"services": services, **more}).encode()
        write(tmp_path / "app", {"compose.yaml": text, **(files or {})})
        return FileLab.at(tmp_path, phones=PHONES, stacks={"app": {"compose": "app"}}).stacks()

    return stacks


def test_a_kind_of_warning_appears_once_with_all_its_places(load):
    services = {f"s{n}": {"volumes": [f"/srv/in{n}:/in", "/srv/a.conf:/a.conf"]} for n in range(20)}
    files, folders = load(services).warnings
    assert all(f"services.s{n}." in files and f"/srv/in{n}" in folders for n in range(20))
    assert len(f"{files} {folders}".split()) < 200


def test_each_place_keeps_its_whole_command(load):
    (line,) = load({"web": {"volumes": ["/srv/a:/a:ro", "/srv/b:/b:ro"]}}).warnings
    assert line.count(" cp ") == 2


def test_other_kinds_and_other_stacks_keep_their_own_warnings():
    lines = [
        "stacks.a: services.web: has no port, so nobody reaches it",
        "stacks.b: services.web: has no port, so nobody reaches it",
        "stacks.a: services.db: has two writers, which destroy its data soon",
        "a line without a place",
    ]
    assert merged(lines) == lines


def test_a_hidden_volume_name_comes_with_the_command_that_shows_it(load):
    found = load({"web": {"volumes": ["${UPLOADS}:/data"]}}, {".env": b"UPLOADS=/mnt/pictures7"})
    for lines in (found.warnings, found.specs["app"].notes):
        (line,) = (it for it in lines if "[secret]" in it)
        assert " volumes` shows it" in line
        assert "pictures7" not in line


def test_a_container_name_in_a_label_is_no_sign_of_a_scheduler(load):
    labels = ["traefik.http.routers.x.service=portainer"]
    found = load({"ui": {"container_name": "portainer", "volumes": [SOCKET], "labels": labels}})
    assert "finds no container" not in " ".join(found.warnings)


def test_the_plan_says_which_tasks_a_volume_holds_together(load):
    services = {
        "a": {"volumes": ["one:/d"]},
        "b": {"volumes": ["one:/d:ro"]},
        "c": {"volumes": ["./data:/d"], "deploy": {"replicas": 2}},
        "alone": {"volumes": ["./own:/d"]},
    }
    found = load(services, {"data/x": b"1", "own/x": b"1"}, volumes={"one": {}})
    first, second = sorted(it for it in found.specs["app"].notes if "on one phone" in it)
    assert "all replicas of app_c run on one phone, because of ./data" in first
    assert "app_a, app_b run on one phone, because of app_one" in second


def test_a_migration_has_one_note(load):
    web = {
        "restart": "always",
        "depends_on": {"job": {"condition": "service_completed_successfully"}},
    }
    (note,) = load({"job": {"restart": "no"}, "web": web}).specs["app"].notes
    assert "one-time services" in note


def test_notes_appear_only_when_they_have_changed(load, monkeypatch):
    spec, printed, inputs = load({"web": {}}).specs["app"], [], {}
    state = [{"type": "pulumi-python:dynamic/cloudlet:Compatibility", "inputs": inputs}]
    monkeypatch.setattr(program_state, "if_readable", lambda: state)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(pulumi, "info", printed.append)
    edited = replace(spec, services={"web": replace(spec.services["web"], replicas=2)})
    other = replace(edited, notes=("a different note",))
    for each, count in ((spec, 1), (spec, 1), (edited, 1), (other, 2), (other, 2)):
        inputs["noted"] = notes.print_if_new(each, Placeholders())
        assert len(printed) == count


@pytest.mark.parametrize(
    ("keys", "count"),
    [
        ({"ports": ["10000-11000:10000-11000/udp"]}, 1001),
        ({"ports": ["8000-8199:8000-8199", "9000-9199:9000-9199/udp"]}, 400),
        ({"ports": ["8000-8099:8000-8099"]}, 0),
        ({"ports": ["10000-11000:10000-11000/udp"], "network_mode": "host"}, 0),
    ],
)
def test_a_service_with_hundreds_of_published_ports_gets_a_warning(load, keys, count):
    lines = [line for line in load({"turn": keys}).warnings if "smaller range" in line]
    assert [f"services.turn.ports: publishes {count} ports" in line for line in lines] == (
        [True] if count else []
    )


def test_a_stack_file_gets_the_warning_of_many_ports_too():
    text = "services: {turn: {image: turn, ports: ['1000-1999:1000-1999']}}"
    spec = compose.load(text, source="app.yml", stack="app", variables={}, read=bytes)
    assert "publishes 1000 ports" in " ".join(spec.warnings)


def test_each_folder_that_may_be_only_read_has_a_whole_note_of_one_line(load):
    mounts = ["./conf:/conf", "./lua:/lua"]
    services = {"a": {"volumes": mounts}, "b": {"volumes": mounts}}
    files = {"conf/a.ini": b"1", "lua/a.lua": b"1"}
    advice = [note for note in load(services, files).specs["app"].notes if "role: release" in note]
    assert [("./conf" in note, "./lua" in note, "\n" in note) for note in advice] == [
        (True, False, False),
        (False, True, False),
    ]


@pytest.mark.parametrize(
    "mounts", [("./certs:/certs", "./certs:/certs:ro"), (".:/var/www", ".:/var/www")]
)
def test_no_note_proposes_to_make_a_written_folder_read_only(load, mounts):
    services = {name: {"volumes": [mount]} for name, mount in zip("ab", mounts, strict=True)}
    stacks = load(services, {"certs/site.pem": b"1", "index.php": b"1"})
    assert "role: release" not in " ".join(stacks.specs["app"].notes)


def test_advice_never_asks_to_type_a_hidden_name(load):
    services = {"web": {"volumes": ["${CONFIG}/web:/config"]}}
    (line,) = load(services, {".env": b"CONFIG=~/.jitsi-meet-cfg"}).warnings
    assert "jitsi" not in line
    assert "name: [secret]" not in line
    assert "x-cloudlet-import" in line
