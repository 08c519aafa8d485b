"""A service that writes local data gets a guard, without a line in its file."""

from dataclasses import replace

import pytest

from components import compose
from components.compose.folders.data_folders import DataFolder, FolderRole
from components.dynamic import plan_words
from components.placement import diagnostics, writers
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, add_guards, place
from components.services.specs.fingerprints import spec_digest, spec_parts

VOLUMES = """
volumes:
  data:
  nas: {driver_opts: {type: nfs, device: ":/data"}}
  memory: {driver_opts: {type: tmpfs, device: tmpfs}}
  slot: {name: "data-{{.Task.Slot}}"}
  task: {name: "data-{{.Task.ID}}"}
"""


def stack(**services):
    lines = "".join(f"\n  {name}: {{image: db, {keys}}}" for name, keys in services.items())
    text = f"services:{lines}{VOLUMES}"
    return compose.load(text, source="s.yml", stack="s", variables={}, read=lambda path: path)


def warnings(spec):
    return diagnostics.warnings(spec, Ingress(), [Node(name="one", role="manager")])


def refusals(spec):
    return writers.refusals(place({"s": spec}, Ingress())["s"])


def ports(spec, reserved=()):
    services = add_guards({"s": spec}, reserved)["s"].services
    return {name: service.guard_port for name, service in services.items()}


DATA = "volumes: ['data:/d']"
# A different number would restart the service at an upgrade.
PORT = 63428


@pytest.mark.parametrize(
    "keys",
    [
        DATA,
        "volumes: ['/srv/notes:/d']",
        "volumes: ['/var/lib/mysql:/d']",
        f"{DATA}, ports: ['80:80']",
        f"{DATA}, deploy: {{mode: global}}",
        f"{DATA}, deploy: {{replicas: 0}}",
        f"{DATA}, deploy: {{replicas: 3, placement: {{max_replicas_per_node: 1}}}}",
    ],
)
def test_a_writer_of_local_data_gets_the_same_guard_in_every_release(keys):
    assert ports(stack(db=keys)) == {"db": PORT}
    assert refusals(stack(db=keys)) == []


@pytest.mark.parametrize(
    "keys",
    [
        "",
        "volumes: ['data:/d:ro', /scratch, 'nas:/n', 'memory:/m']",
        "volumes: ['/var/run/docker.sock:/s', '/:/host', '/var/lib/docker/volumes:/v']",
        f"{DATA}, deploy: {{replicas: 2, labels: {{cloudlet.one-writer: 'false'}}}}",
        f"{DATA}, deploy: {{labels: [cloudlet.one-writer=No]}}",
    ],
)
def test_other_services_stay_as_they_are(keys):
    spec = stack(db=keys)
    assert add_guards({"s": spec}) == {"s": spec}
    assert [*spec.warnings, *warnings(spec)] == []


def test_a_port_of_the_phone_is_guard_enough():
    spec = stack(db=f"{DATA}, ports: ['80:80']")
    placed = place({"s": spec}, Ingress(routing="host", entry_phone="one"))["s"]
    assert placed.services["db"].guard_port == 0


@pytest.mark.parametrize("data", ["data", "/srv/notes", "slot"])
def test_replicas_of_a_database_are_refused_until_a_label_consents(data):
    keys = f"volumes: ['{data}:/d'], deploy: {{replicas: 2"
    (line,) = refusals(stack(db=keys + "}"))
    assert line.startswith("stacks.s: services.db.deploy: with replicas: 2")
    assert "replicas: 1" in line.partition("Write")[2]

    allowed = stack(db=keys + ", labels: {cloudlet.one-writer: 'false'}}")
    assert refusals(allowed) == []
    assert ports(allowed) == {"db": 0}


@pytest.mark.parametrize("data", ["data", "/srv/notes", "slot"])
@pytest.mark.parametrize(
    "deploy",
    [
        "update_config: {order: start-first}",
        "rollback_config: {order: start-first}",
        "mode: global, update_config: {order: start-first}",
    ],
)
def test_a_writer_stops_first_and_gets_its_guard_unless_a_label_says_otherwise(data, deploy):
    def deployed(spec):
        db = add_guards({"s": spec})["s"].services["db"]
        return "start-first" in (db.update.order, db.rollback.order), db.guard_port, refusals(spec)

    keys = f"volumes: ['{data}:/d'], deploy: {{{deploy}"
    assert deployed(stack(db=keys + "}")) == (False, PORT, [])
    assert deployed(stack(db=keys + ", labels: {cloudlet.one-writer: 'false'}}")) == (True, 0, [])


@pytest.mark.parametrize(
    ("image", "folder", "keys", "is_refused"),
    [
        ("postgres:16", "/anywhere", "", True),
        ("valkey/valkey:8", "/data", "", True),
        ("acme/vectors:1", "/var/lib/postgresql/data", "", True),
        ("acme/rows:1", "/var/lib/mysql", "", True),
        ("acme/rows:1", "/pg", "environment: {PGDATA: /pg/main}, ", True),
        ("acme/app:1", "/data", "environment: {URL: 'sqlite:///data/app'}, ", True),
        ("acme/app:1", "/data", "environment: {FILE: /data/app.db}, ", True),
        ("acme/app:1", "/app/rows.sqlite3", "", True),
        ("acme/app:1", "/data", "environment: {HOST: shop.db, URL: 'postgres://db/app'}, ", False),
        ("acme/app:1", "/app/uploads", "", False),
        ("nginx:1", "/usr/share/nginx/html", "", False),
    ],
)
def test_replicas_are_refused_only_if_the_file_shows_a_database(image, folder, keys, is_refused):
    spec = server("s", "web", keys + "deploy: {replicas: 2}", folder=folder, image=image)
    assert bool(refusals(spec)) == is_refused


@pytest.mark.parametrize(
    "keys",
    [
        "volumes: ['data:/d:ro', /scratch, 'nas:/n', 'memory:/m'], deploy: {replicas: 2}",
        "volumes: ['/var/run/docker.sock:/s'], deploy: {update_config: {order: start-first}}",
        "volumes: ['task:/d'], deploy: {replicas: 2}",
        f"{DATA}, deploy: {{replicas: 0, update_config: {{order: start-first}}}}",
        f"{DATA}, deploy: {{update_config: {{order: start-first}}}}, "
        "ports: [{target: 80, published: 80, mode: host}]",
    ],
)
def test_tasks_that_share_no_written_data_are_not_refused(keys):
    assert refusals(stack(db=keys)) == []


def server(
    name, key, keys="", volume="data", folder="/var/lib/postgresql/data", image="postgres:16"
):
    defined = "{name: rows}" if name == "s" else "{name: rows, external: true}"
    service = f"{{image: '{image}', volumes: ['{volume}:{folder}'], {keys}}}"
    text = f"services: {{{key}: {service}}}\nvolumes: {{data: {defined}, own: {{}}}}"
    return compose.load(text, source="s.yml", stack=name, variables={}, read=lambda path: path)


@pytest.mark.parametrize("stack_name", ["s", "t"])
@pytest.mark.parametrize(
    ("second", "is_refused"),
    [
        ({}, True),
        ({"keys": "command: postgres -c fsync=on"}, True),
        ({"keys": "command: -c fsync=on"}, True),
        ({"keys": "command: pg_dumpall"}, False),
        ({"keys": "environment: {PGDATA: /var/lib/postgresql/data/two}"}, False),
        ({"keys": "deploy: {replicas: 0}"}, False),
        ({"keys": "deploy: {labels: {cloudlet.one-writer: 'false'}}"}, False),
        ({"volume": "own"}, False),
        ({"folder": "/backups"}, False),
    ],
)
def test_two_database_servers_on_one_volume_are_refused(stack_name, second, is_refused):
    first, other = server("s", "db"), server(stack_name, "copy", **second)
    if stack_name == "s":
        first = other = replace(first, services={**first.services, **other.services})
    placed = place({"s": first, stack_name: other}, Ingress())
    lines = writers.refusals(placed["s"], placed.values())
    assert any(f"and {stack_name}_copy would both run" in it for it in lines) == is_refused


def pgdata(path, **more):
    return {"keys": f"environment: {{PGDATA: '{path}'}}"} | more


PARENT = {"folder": "/var/lib/postgresql"}
MYSQL = {"image": "mysql:9", "folder": "/var/lib/mysql"}
VECTORS = {"image": "pgvector/pgvector:0.8.1-pg17"}
MONGO = {"image": "mongo:8", "folder": "/data/db"}


@pytest.mark.parametrize(
    ("one", "other", "is_refused"),
    [
        ({}, pgdata("/var/lib/postgresql/data"), True),
        ({}, pgdata(""), True),
        (pgdata("/var/lib/postgresql/data/a"), pgdata("/var/lib/postgresql/data/a/"), True),
        (pgdata("/data", folder="/data"), pgdata("/data", folder="/data"), True),
        (pgdata("/a/db", folder="/a"), pgdata("/b/./db", folder="/b/"), True),
        (pgdata("/a/one", folder="/a"), pgdata("/a/two", folder="/a"), False),
        (pgdata("/elsewhere"), pgdata("/elsewhere"), False),
        ({}, {"keys": "command: postgres -D /a", "folder": "/a"}, True),
        (
            PARENT | {"image": "postgres:18.1-alpine"},
            pgdata("/a/18/docker", folder="/a"),
            True,
        ),
        (PARENT | {"image": "postgres"}, PARENT | {"image": "postgres:18"}, True),
        (PARENT | {"image": "postgres:18"}, PARENT | {"image": "postgres:19"}, False),
        (MYSQL, MYSQL, True),
        (VECTORS, VECTORS, True),
        (VECTORS, {}, True),
        (VECTORS | PARENT, VECTORS | PARENT, True),
        (VECTORS, VECTORS | {"keys": "command: pg_dumpall"}, False),
        (MYSQL | {"image": "percona:8"}, MYSQL, True),
        ({"image": "app:1", "folder": "/data"}, {"image": "app:1", "folder": "/data"}, False),
        (MYSQL, MYSQL | {"keys": "command: --datadir=/a", "folder": "/a"}, True),
        (MYSQL, MYSQL | {"keys": "command: --datadir=/var/lib/mysql/two"}, False),
        (MONGO, MONGO | {"keys": "command: mongod --dbpath /a", "folder": "/a"}, True),
    ],
)
def test_servers_are_compared_by_their_folder_in_the_volume(one, other, is_refused):
    placed = place({"s": server("s", "db", **one), "t": server("t", "db", **other)}, Ingress())
    lines = writers.refusals(placed["s"], placed.values())
    assert any("would both run" in it for it in lines) == is_refused


def test_a_refused_stack_can_still_be_stopped():
    spec = stack(db=f"{DATA}, deploy: {{replicas: 2}}")
    assert (
        refusals(replace(spec, services={"db": replace(spec.services["db"], stopped=True)})) == []
    )


@pytest.mark.parametrize(
    ("role", "path", "is_refused"),
    [
        (FolderRole.IMPORT, "./data", True),
        (FolderRole.MIRROR, ".", True),
        (FolderRole.MIRROR, "./html", False),
    ],
)
def test_a_databases_replicas_may_share_a_folder_of_code_but_not_of_data(role, path, is_refused):
    folder = DataFolder(volume="s_data", path=path, role=role, may_be_release=True)
    spec = replace(stack(db=f"{DATA}, deploy: {{replicas: 2}}"), data_folders=(folder,))
    assert [f"write to {path} at" in line for line in refusals(spec)] == [True] * is_refused


def test_no_guard_takes_a_port_that_something_else_needs():
    many = {f"db{number}": DATA for number in range(300)}
    spec = stack(db=DATA, game=f"ports: ['{PORT}:1/udp']", **many)
    given = [port for port in ports(spec, [PORT + 1]).values() if port]
    assert len({*given} - {PORT, PORT + 1}) == 301


def test_an_upgrade_adds_the_guard_and_its_plan_names_the_restart():
    spec = stack(db=DATA)
    old, new = spec.services["db"], add_guards({"s": spec})["s"].services["db"]
    assert spec_digest(old, []) != spec_digest(new, [])
    (words,) = plan_words.service_changes(spec_parts(old, [], []), spec_parts(new, [], []))
    assert words.startswith("restarts once")


@pytest.mark.parametrize(
    ("target", "deploy", "is_refused"),
    [
        ("/var/lib/mysql", "replicas: 2", True),
        ("/var/lib/mysql", "replicas: 2, placement: {max_replicas_per_node: 1}", True),
        ("/var/lib/postgresql/data", "mode: global", True),
        ("/data/db", "mode: global, placement: {constraints: [node.role == worker]}", True),
        ("/data/db", "mode: global, placement: {constraints: [node.hostname != one]}", True),
        ("/data/db", "mode: global, placement: {constraints: [node.hostname == one]}", False),
        ("/var/lib/mysql", "replicas: 1", False),
        ("/var/lib/mysql:ro", "replicas: 2", False),
        ("/var/lib/mysql", "replicas: 2, labels: {cloudlet.one-writer: 'false'}", False),
        ("/uploads", "replicas: 2", False),
    ],
)
def test_several_servers_do_not_share_a_database_on_network_storage(target, deploy, is_refused):
    lines = refusals(stack(db=f"volumes: ['nas:{target}'], deploy: {{{deploy}}}"))
    assert ["would run the database in s_nas" in line for line in lines] == [True] * is_refused


@pytest.mark.parametrize(
    ("keys", "is_refused"),
    [
        ("environment: {PGDATA: '/pg/{{.Task.Slot}}'}", False),
        ("environment: {PGDATA: '/pg/{{ .Task.Slot }}/data'}", False),
        ("environment: {PGDATA: '/pg/{{.Service.Name}}'}", True),
        ("environment: {PGDATA: '/pg/{{.Task.Slot}}'}, command: [-D, /pg/all]", True),
        ("environment: {PGDATA: /pg/all}, command: [-D, '/pg/{{.Task.Slot}}']", True),
    ],
)
def test_replicas_may_each_have_their_own_database_on_network_storage(keys, is_refused):
    lines = refusals(stack(db=f"volumes: ['nas:/pg'], deploy: {{replicas: 2}}, {keys}"))
    assert ["would run the database in s_nas" in line for line in lines] == [True] * is_refused


@pytest.mark.parametrize(("deploy", "is_refused"), [("mode: global", False), ("replicas: 2", True)])
def test_a_database_for_each_phone_is_one_for_each_task_only_in_global_mode(deploy, is_refused):
    variables = "environment: {PGDATA: '/pg/{{.Node.Hostname}}'}"
    lines = refusals(stack(db=f"volumes: ['nas:/pg'], deploy: {{{deploy}}}, {variables}"))
    assert ["would run the database in s_nas" in line for line in lines] == [True] * is_refused
