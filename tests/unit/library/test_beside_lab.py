"""A ``Stack`` after ``deploy()`` gets hostnames and scheduled backups like a stack of the file."""

import asyncio
import json
from datetime import UTC, datetime
from pathlib import Path

import pulumi
import pytest
from pulumi.runtime.settings import SETTINGS

from cloudlet import Stack
from cloudlet.program import deploy
from components.names import certificates
from components.run import begin_run
from tests.support.recorder import Recorder, run

SHOP = """
services:
  web:
    image: web
    ports: ['80:8000']
    environment: {URL: $CLOUDLET_URL}
    volumes: ['data:/d']
    deploy: {labels: {cloudlet.page.80: The shop, cloudlet.backup.data: dump}}
volumes: {data}
"""
ON_HOST = "services: {web: {image: web, network_mode: host, ports: [8123]}}"
LAB = {
    "phones": {"one": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "user", "privateKeyFile": "key"},
    "names": {"shop": "shop_web"},
    "proxyNetwork": "perStack",
    "authority": certificates.new_authority("test", "local", datetime.now(UTC)),
    "backup": {"every": "1h"},
    "backupPassword": "first-password",
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shop.yml").write_text(SHOP)
    yield
    pulumi.runtime.set_all_config({}, [])
    # A refused program leaves Outputs behind, whose errors the next program would raise.
    loop = asyncio.get_event_loop()
    while tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True))
    SETTINGS.outputs.clear()
    SETTINGS.rpc_manager.clear()


def beside():
    Stack("shop", swarm=deploy().swarm, compose="shop.yml")


def resources(program, **more):
    config = {
        f"cloudlet:{key}": it if type(it) is str else json.dumps(it)
        for key, it in (LAB | more).items()
    }
    pulumi.runtime.set_all_config(config, [*config])
    begin_run()
    return {it.name: it.inputs for it in run(program)[0].made}


@pytest.mark.parametrize(
    ("text", "network", "names"),
    [
        (SHOP, "perStack", "shop-web-rollout one-names one-copies volumes"),
        (SHOP, "shared", "shop-web-rollout"),
        (ON_HOST, "shared", "shop-web-rollout one-names one-open-ports"),
    ],
    ids=["own network", "shared network", "phone's network"],
)
def test_both_places_of_a_stack_give_the_same_resources(text, network, names):
    Path("shop.yml").write_text(text)
    in_code = resources(beside, proxyNetwork=network)
    in_file = resources(deploy, proxyNetwork=network, stacks={"shop": {"compose": "shop.yml"}})
    for name in names.split():
        assert in_code[name] == in_file[name]
    proxy = "cloudlet-names-proxy-rollout"
    assert in_code[proxy]["spec"] == in_file[proxy]["spec"]


def test_a_service_with_an_underscore_shares_a_network_with_the_proxy():
    Path("shop.yml").write_text(SHOP.replace("web:", "my_web:"))
    made = resources(beside, names={"shop": "shop_my_web"})
    for name in ("shop-my_web", "cloudlet-names-proxy"):
        assert "cloudlet-names-shop_my" in str(made[f"{name}-rollout"]["spec"]["TaskTemplate"])


GUARDED = SHOP.replace("{labels: {", "{labels: {traefik.http.routers.a.middlewares: sso@file, ")
ROUTED = SHOP.replace("{labels: {", "{labels: {traefik.enable: 'true', ")
TRAEFIK = "services: {door: {image: traefik, command: [--entrypoints.a.http.middlewares=sso@file]}}"


@pytest.mark.parametrize(
    ("text", "more"),
    [(GUARDED, {}), (ROUTED, {"stacks": {"old": {"file": "old.yml"}}})],
    ids=["own label", "proxy in the lab's file"],
)
def test_a_stack_of_the_program_keeps_its_access_control_or_is_refused(text, more):
    Path("shop.yml").write_text(text)
    Path("old.yml").write_text(TRAEFIK)
    decided = {"shop": {"service": "shop_web", "login": False}}
    assert "shop-web-rollout" in resources(beside, names=decided, **more)

    def refused():
        with pytest.raises(pulumi.RunError, match=r"write login: true under names\.shop"):
            beside()

    with pytest.raises(pulumi.RunError, match="nothing was changed"):
        resources(refused, **more)


def test_a_hostname_that_no_stack_gets_is_refused_before_a_phone_changes(monkeypatch):
    made = []
    monkeypatch.setattr(Recorder, "outputs", lambda _, it: made.append(it.name) or {})
    with pytest.raises(pulumi.RunError, match=r"names\.b: .* shpo_web; did you mean shop_web"):
        resources(beside, names={"shop": "shop_web", "b": "shpo_web:80"})
    assert "one-contact" not in made


def test_requests_do_not_wait_for_a_service_of_the_program_without_replicas():
    Path("shop.yml").write_text(SHOP.replace("deploy: {", "deploy: {replicas: 0, "))
    assert resources(beside)["one-names"]["stopped"] == ["shop_web"]
