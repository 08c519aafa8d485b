"""Services under ``compose:`` start, end and own their files as with ``docker compose up``."""

from __future__ import annotations

import io
import os
import tarfile
from dataclasses import replace
from pathlib import Path

import pytest

from components.compose import ComposeError, load
from components.compose.model import ENDLESS, IMAGE_CHECK
from components.compose.units import SECOND
from components.names import one_machine
from components.names.proxy import Route, behind_proxy
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.drift import changed_keys
from components.services.specs.fingerprints import spec_digest
from tests.support.compose_comparison import ours
from tests.unit.compose.translation.test_translation import app, mounts

CHECK = "healthcheck: {test: ready, interval: 5s, retries: 5}"
ROUTES = [Route(name="notes", service="app_web", port=3000, title="")]
DIGESTS = {"web": "d81a142d23cfa191", "db": "36cfb90fcdfc2d27", "dir-site": "52545e8093ddc3cf"}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def noted(spec, words):
    return [line.rpartition(": ")[2] for line in spec.notes if words in line]


def test_swarm_never_counts_a_service_as_unhealthy():
    spec = ours(app(CHECK))
    check = spec.services["web"].healthcheck
    assert (check.test, check.retries) == (("CMD-SHELL", "ready"), ENDLESS)
    assert check.start_period == 25 * SECOND
    assert spec.services["db"].healthcheck == IMAGE_CHECK


def test_a_check_that_is_switched_off_stays_off():
    spec = ours(app("depends_on: [db]", "healthcheck: {disable: true}"))
    assert spec.services["db"].healthcheck.test == ("NONE",)


@pytest.mark.parametrize(
    ("web", "db", "is_hidden"),
    [
        ("", CHECK, False),
        ("depends_on: {db: {condition: service_healthy}}, command: call db", CHECK, False),
        ("command: call dbs", CHECK, False),
        ("depends_on: [db]", CHECK, True),
        ("links: [db]", CHECK, True),
        ("environment: {URL: 'sql://me@db:5432'}", CHECK, True),
        ("", "container_name: sql, healthcheck: {test: [CMD, ping, sql]}", True),
        ("", f"command: serve --at db:80, {CHECK}", True),
        ("depends_on: [db]", f"scale: 2, {CHECK}", False),
        ("", "scale: 2, healthcheck: {test: ping db}", True),
    ],
)
def test_swarm_does_not_see_a_check_if_the_name_is_needed_before_it_passes(web, db, is_hidden):
    spec = ours(app(web, db))
    assert (spec.services["db"].healthcheck.test[0] == "NONE") == is_hidden
    assert noted(spec, "runs only during `up`") == ["db"] * is_hidden


def test_only_compose_lets_a_service_start_before_the_other_is_healthy():
    folder = app("depends_on: [db]")
    assert ours(folder).services["web"].depends_on_started == ("db",)
    text = (folder / "compose.yaml").read_text()
    spec = load(text, source="f", stack="app", variables={}, read=str)
    assert spec.services["web"].depends_on_started == ()


@pytest.mark.parametrize(
    ("web", "may_end"),
    [("", True), ("restart: always", False), ("ports: ['80:80']", True), (CHECK, False)],
)
def test_a_service_may_end_unless_its_file_shows_a_server(web, may_end):
    assert ours(app(web)).services["web"].may_end == may_end


@pytest.mark.parametrize("web", ["", "ports: ['80:3000']"])
def test_a_service_with_a_hostname_is_a_server(web):
    assert not behind_proxy({"app": ours(app(web))}, ROUTES)["app"].services["web"].may_end


def test_a_service_may_wait_for_the_end_of_one_that_always_restarts():
    waits = "depends_on: {db: {condition: service_completed_successfully}}"
    assert ours(app(waits, "restart: always")).services["db"].restart.condition == "on-failure"


def test_digests_of_services_that_need_no_correction_are_those_of_the_third_release():
    waits = "depends_on: {db: {condition: service_completed_successfully}}"
    folder = app(f"volumes: [./site:/s, ./a:/a], {waits}", files={"site/a": "a", "a": "a"})
    Path("site/a").chmod(0o664)
    spec = one_machine.adapted(ours(folder), ROUTES, "10.0.0.1")
    assert {key: spec_digest(each, []) for key, each in spec.services.items()} == DIGESTS


def test_the_times_for_an_images_check_do_not_restart_a_service_that_is_taken_over():
    around = ServiceReferences(
        stack="app", networks={"default": "n"}, secrets={}, configs={}, conceal=str
    )
    web = ours(app("")).services["web"]
    new, old = (service_spec(it, "web", [], around) for it in (web, replace(web, healthcheck=None)))
    assert new != old
    assert changed_keys(new, old) == []


def test_reservations_are_soft_and_the_plan_says_so():
    spec = ours(app("mem_reservation: 32g", "deploy: {resources: {reservations: {cpus: '9'}}}"))
    web, db = (each.resources for each in spec.services.values())
    assert (web.reserve_memory, db.reserve_nano_cpus) == (None, None)
    assert noted(spec, "soft limits") == ["web, db"]


def test_an_empty_folder_belongs_to_the_services_user():
    spec = ours(app("user: '33:34', volumes: [./data:/d]"))
    assert spec.services["dir-data"].command[-2:] == ("33:34", "755")
    assert spec.services["web"].mounts[0].volume_no_copy
    assert spec.services["web"].depends_on_started == ()


def test_unusual_modes_are_sent_and_private_files_are_named():
    folder = app("volumes: [./site:/s, './key:/k:ro']", files={"site/a": "a", "key": "k"})
    for path, mode in {"site": 0o777, "site/a": 0o600, "key": 0o640}.items():
        Path(path).chmod(mode)
    spec = ours(folder)
    with tarfile.open(fileobj=io.BytesIO(spec.configs["dir-site"].data)) as archive:
        assert {it.name: it.mode for it in archive} == {".": 0o777, "a": 0o600}
    (key,) = spec.services["web"].configs
    owner = "1000" if os.getuid() else "0"
    assert (key.mode, key.uid, key.gid) == (0o640, owner, owner)
    assert noted(spec, "only root and their owner") == ["./key, ./site/a"]


def test_the_plan_names_rw_for_a_file_that_compose_would_let_the_service_write():
    spec = ours(app("volumes: [./a:/a, './b:/b:ro']", files={"a": "a", "b": "b"}))
    assert noted(spec, "add :rw") == ["./a"]


@pytest.mark.parametrize(
    ("device", "volume"),
    [("${PWD}/data", "app_dir-data"), ("./data/", "app_dir-data"), ("$HOME/x", "app_home-x")],
)
def test_a_volume_that_binds_a_folder_is_that_folder(device, volume):
    top = f"volumes: {{data: {{driver_opts: {{type: none, o: bind, device: '{device}'}}}}}}"
    spec = ours(app("volumes: [data:/d]", top=top))
    assert mounts(spec) == {"/d": volume}
    assert spec.services["web"].mounts[0].volume_driver_options == {}


def test_a_volume_that_binds_a_folder_of_the_phone_keeps_its_name_with_a_warning():
    top = "volumes: {data: {driver_opts: {type: none, o: bind, device: /srv/data}}}"
    spec = ours(app("volumes: [data:/d]", top=top))
    assert mounts(spec) == {"/d": "app_data"}
    assert "only on a phone that has the folder" in spec.warnings[0]


def test_a_service_on_the_phones_network_cannot_call_a_closed_port():
    back = "ports: ['127.0.0.1:8080:80']"
    with pytest.raises(ComposeError, match=r"db\.ports\[0\].*remove network_mode from web"):
        ours(app("network_mode: host, command: proxy localhost:8080", back))
    assert "web cannot reach it" in ours(app("network_mode: host", back)).warnings[0]


def test_host_gateway_is_the_entry_phone_if_only_that_phone_has_the_ports():
    spec = ours(app("", "extra_hosts: ['host.docker.internal:host-gateway']"))
    hosts = [
        one_machine.adapted(spec, [], it).services["db"].extra_hosts for it in ("10.0.0.1", None)
    ]
    assert [each[0][1] for each in hosts] == ["10.0.0.1", "host-gateway"]


def test_a_named_service_listens_at_every_address_unless_its_file_chooses():
    def web(keys):
        return one_machine.adapted(ours(app(keys)), ROUTES, None).services["web"]

    assert web("").environment == {"HOSTNAME": "0.0.0.0"}
    assert web("").extra_hosts == ((web("").hostname, "0.0.0.0"),)
    assert web("environment: {HOSTNAME: a}").environment == {"HOSTNAME": "a"}
    assert web("scale: 2").hostname is None


def test_a_published_port_reaches_next_js_but_a_file_that_uses_the_variable_keeps_it():
    def environment(keys):
        spec = one_machine.adapted(ours(app(keys)), [], None)
        return spec.services["web"].environment

    assert environment("ports: ['80:80']") == {"HOSTNAME": "0.0.0.0"}
    assert environment("ports: ['80:80'], command: [sh, -c, 'echo $$HOSTNAME']") == {}
    assert environment("") == {}


@pytest.mark.parametrize(
    ("web", "db", "words"),
    [
        ("environment: {APP_URL: 'http://localhost:3000'}", "", "APP_URL leads to localhost"),
        ("healthcheck: {test: 'curl -k https://localhost:3000'}", "", "seems to speak HTTPS"),
        ("", "ports: ['81:80'], environment: {U: 'http://localhost:81/'}", "${ENTRY_ADDRESS}:81"),
        ("", "ports: ['81:80'], command: [sh, -c, 'serve $$(hostname -i)']", "listen at 0.0.0.0"),
        ("", "volumes: ['/var/run/docker.sock:/s']", "only the containers of"),
        ("", "labels: [traefik.http.routers.a.rule=a]", "app_db:PORT under cloudlet:names"),
        (
            "ports: ['81:80']",
            "network_mode: host, command: call localhost:81",
            "instead of localhost",
        ),
        ("extra_hosts: ['h:host-gateway']", "network_mode: host", "a different phone than"),
    ],
)
def test_the_plan_warns_of_a_file_that_expects_one_machine(web, db, words):
    (line,) = one_machine.warnings(ours(app(web, db)), ROUTES)
    assert words in line


def test_an_address_inside_the_container_is_no_warning():
    spec = ours(app("environment: {SEARCH: 'http://localhost:9200'}"))
    assert not [*one_machine.warnings(spec, ROUTES)]


@pytest.mark.parametrize(
    ("written", "advice"),
    [
        ("depends_on: db", 'write ["db"]'),
        ("extra_hosts: [nas: 10.0.0.1]", "write name=192.168.8.1, without a space"),
    ],
)
def test_a_miswritten_list_gets_one_error_with_the_right_form(written, advice):
    with pytest.raises(ComposeError) as refusal:
        ours(app(written))
    (line,) = str(refusal.value).splitlines()
    assert line.endswith(advice)
