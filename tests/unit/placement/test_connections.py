"""What the mesh changes, so that connections to databases stay open."""

import pytest
import yaml

from components import compose
from components.dynamic import plan_words
from components.placement.pipeline import Ingress, place
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.fingerprints import spec_digest, spec_parts

SYSCTLS = {"net.ipv4.tcp_keepalive_time": "30", "net.ipv4.tcp_retries2": "8"}
POSTGRES = {"image": "postgres:17"}
NETWORKS = {"front": {}, "phone": {"external": True, "name": "host"}}


def loaded(**services):
    file = compose.ComposeFile(
        source="app.yml", text=yaml.safe_dump({"services": services, "networks": NETWORKS})
    )
    return compose.load_files([file], stack="app", variables={}, read=lambda _: b"")


def placed(routing="mesh", **services):
    return place({"app": loaded(**services)}, Ingress(routing=routing))["app"].services


def sent(service):
    """Endpoint mode and sysctls, as Docker gets them."""
    networks = dict.fromkeys(("default", *NETWORKS), "id")
    around = ServiceReferences(stack="app", networks=networks, secrets={}, configs={}, conceal=str)
    spec = service_spec(service, service.image, [], around)
    return spec["EndpointSpec"]["Mode"], spec["TaskTemplate"]["ContainerSpec"].get("Sysctls")


@pytest.mark.parametrize(
    ("name", "image"),
    [
        ("store", "postgres:17-alpine"),
        ("store", "docker.io/bitnami/postgresql"),
        ("store", f"localhost:5000/redis:7@sha256:{'0' * 64}"),
        ("queue", "eclipse-mosquitto"),
        ("db", "my/own-image"),
    ],
)
def test_the_name_of_a_database_leads_to_its_task(name, image):
    assert sent(placed(**{name: {"image": image}})[name]) == ("dnsrr", SYSCTLS)


@pytest.mark.parametrize(
    "image", ["wordpress:fpm", "mongo-express", "postgrest/postgrest", "db/ui"]
)
def test_what_nginx_may_forward_to_keeps_its_virtual_ip(image):
    assert sent(placed(app={"image": image}, db=POSTGRES)["app"]) == ("vip", SYSCTLS)


@pytest.mark.parametrize(
    ("keys", "mode"),
    [
        ({"ports": ["5432:5432"]}, "vip"),
        ({"ports": [{"target": 5432, "published": 5432, "mode": "host"}]}, "dnsrr"),
        ({"deploy": {"replicas": 2}}, "vip"),
        ({"deploy": {"mode": "global"}}, "vip"),
        ({"deploy": {"replicas": 0}}, "dnsrr"),
    ],
)
def test_a_database_keeps_its_virtual_ip_if_swarm_needs_it(keys, mode):
    assert sent(placed(db=POSTGRES | keys)["db"]) == (mode, SYSCTLS)


@pytest.mark.parametrize(
    "services",
    [
        {"web": {"image": "web"}, "proxy": {"image": "nginx"}},
        {"web": {"image": "web"}, "db": POSTGRES | {"deploy": {"endpoint_mode": "vip"}}},
        {"web": {"image": "web"}, "db": POSTGRES | {"networks": ["phone"]}},
    ],
    ids=["no database", "the file decides", "the host's network"],
)
def test_a_stack_stays_as_it_is(services):
    assert placed(**services) == loaded(**services).services


@pytest.mark.parametrize(
    "keys",
    [
        {"networks": ["front"]},
        {"networks": ["phone"]},
        {"deploy": {"mode": "replicated-job"}},
        {"deploy": {"restart_policy": {"condition": "none"}}},
    ],
)
def test_a_service_that_keeps_no_connection_to_the_database_does_not_restart(keys):
    services = {"other": {"image": "other", **keys}, "db": POSTGRES}
    assert placed(**services)["other"] == loaded(**services).services["other"]


def test_an_awaited_migration_does_not_run_again():
    services = placed(
        db=POSTGRES,
        migrate={"image": "web", "deploy": {"restart_policy": {"condition": "on-failure"}}},
        web={
            "image": "web",
            "depends_on": {"migrate": {"condition": "service_completed_successfully"}},
        },
    )
    assert [sent(services[name])[1] for name in ("migrate", "web")] == [None, SYSCTLS]


def test_the_files_own_sysctls_win():
    own = {"net.ipv4.tcp_retries2": "6"}
    web = placed(web={"image": "web", "sysctls": own}, db=POSTGRES)["web"]
    assert sent(web) == ("vip", SYSCTLS | own)


def test_host_routing_adds_no_sysctls():
    assert sent(placed("host", db=POSTGRES)["db"]) == ("dnsrr", None)


def test_the_plan_says_that_a_running_service_restarts_once():
    services = {"web": {"image": "web"}, "db": POSTGRES}
    old, new = loaded(**services).services["web"], placed(**services)["web"]
    assert spec_digest(old, []) != spec_digest(new, [])
    assert spec_digest(old, []) != spec_digest(new, [])
    assert plan_words.service_changes(spec_parts(old, [], ()), spec_parts(new, [], ())) == [
        "restarts once to keep idle or interrupted database connections open"
    ]
