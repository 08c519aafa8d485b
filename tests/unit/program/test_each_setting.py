"""Each setting of the schema reaches the resources that are named for it here."""

import json
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cache
from pathlib import Path

import pulumi
import pytest

from cloudlet.program import deploy
from components.names import certificates
from components.run import begin_run
from tests.support.recorder import run
from tools import schema

NOW = datetime.now(UTC)
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
DIGEST = f"sha256:{'1' * 64}"
WEB = """
services:
  web: {image: web, ports: ['8080:80'], environment: {X: '${a:-}', AT: $ENTRY_ADDRESS}}
"""
FILES = {
    "web.yml": WEB,
    "other.yml": WEB.replace("image: web", "image: other"),
    "data.yml": "services: {web: {image: web, volumes: ['data:/d']}}\nvolumes: {data}",
    "root.yml": WEB.replace("web,", "web, volumes: ['/var/run/docker.sock:/d'],"),
    "built.yml": "services: {web: {build: .}}",
    "Dockerfile": "FROM scratch",
    "lock.yml": f"'web:latest': {{digest: '{DIGEST}', platforms: [linux/arm64]}}",
}
# In each map by name, the entry `a` stands for all.
LAB = {
    "phones": {"a": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "user", "privateKeyFile": "key"},
    "stacks": {"a": {"file": "web.yml"}},
}


def authority(suffix="local"):
    return certificates.new_authority("test", suffix, NOW)


def certificate():
    issued = certificates.issue(authority("org"), ["*.a.org", "*.b.org"], NOW)
    return issued.chain + issued.key


MANAGERS = {
    "phones.b": {"address": "10.0.0.2", "role": "manager"},
    "phones.c": {"address": "10.0.0.3", "role": "manager"},
}
WIFI = {"wifi.ssid": "home", "wifiPassword": "first-password"}
STATIC = WIFI | {"wifi.static.gateway": "10.0.0.254"}
NAMES = {"names.a.service": "a_web:80", "authority": cache(authority)}
DOMAIN = NAMES | {"domain": "a.org", "authority": None, "certificate": cache(certificate)}
PUBLIC = DOMAIN | {"proxyNetwork": "perStack"}
ACME = DOMAIN | {"certificate": None, "acme.provider": "duckdns", "dnsToken": "first-token"}
PASSWORD = NAMES | {"namePasswords.a": "first-password"}
REGISTRY = {"registry.phone": "a"}
LOGIN = {"logins": {"docker.io": {"username": "me", "password": "first-password"}}}
DATA = {"stacks.a.file": "data.yml"}
BACKUP = DATA | {"backup.every": "1h", "backupPassword": "first-password"}
ROOT = {"stacks.a.file": None, "stacks.a.compose": "root.yml"}

SERVICE, DAEMON, PROGRAMS = "a-web-rollout", "a-docker-config a-condition", "a-programs a-condition"
LOGINS = "roll-call a-contact a-engine a-condition swarm-a swarm-managers"
JOINING = "a-wifi a-wifi-joined a-condition"
# Stands in the place of the resources if cloudlet refuses the lab.
REFUSAL = "refusal"


@dataclass
class Change:
    """A new value, the resources whose inputs it changes, and the other settings that it needs."""

    value: object
    resources: str
    beside: dict = field(default_factory=dict)


CHANGES = {
    "phones.a.address": Change("10.0.0.9", f"a-network a-phones-only {LOGINS} {SERVICE}"),
    "phones.a.role": Change("worker", "swarm-a swarm-managers roll-call", MANAGERS),
    "phones.a.hostKey": Change(KEY, "roll-call a-contact"),
    "phones.a.labels.a": Change("x", "swarm-a volumes", DATA),
    "phones.a.availability": Change("drain", "swarm-a volumes", DATA | MANAGERS),
    "phones.a.ssh.host": Change("10.0.0.9", LOGINS),
    "phones.a.ssh.port": Change(2222, LOGINS),
    "phones.a.ssh.user": Change("me", LOGINS),
    "phones.a.wifi.ssid": Change("attic", JOINING, WIFI),
    "phones.a.graphicalInterface": Change(False, "a-graphical-interface"),
    "ssh.user": Change("me", LOGINS),
    "ssh.privateKeyFile": Change("other", "roll-call a-contact a-condition entry"),
    "ssh.allowPasswords": Change("anywhere", "a-contact a-condition"),
    "ssh.admins.a": Change(KEY, "a-contact a-condition"),
    "password": Change("147147", "roll-call a-contact a-condition"),
    "phonePasswords.a": Change("147147", "roll-call a-contact a-condition"),
    "wifi.ssid": Change("attic", JOINING, WIFI),
    "wifi.forget": Change(["old"], JOINING, WIFI),
    "wifi.static.gateway": Change("10.0.0.253", JOINING, STATIC),
    "wifi.static.prefix": Change(16, JOINING, STATIC),
    "wifi.static.dns": Change(["10.0.0.53"], JOINING, STATIC),
    "wifiPassword": Change("second-password", "a-wifi a-condition", WIFI),
    "stacks.a.file": Change("other.yml", SERVICE),
    "stacks.a.files": Change(
        ["web.yml", "other.yml"], SERVICE, {"stacks.a": {"files": ["web.yml"]}}
    ),
    "stacks.a.compose": Change("other.yml", SERVICE, ROOT),
    "stacks.a.variables.a": Change("x", SERVICE),
    "stacks.a.labSecrets": Change(False, SERVICE, {"secrets.a": "first-password"}),
    "stacks.a.localFiles": Change(["absent.env"], REFUSAL),
    "stacks.a.sandbox": Change(True, REFUSAL, ROOT),
    "stacks.a.allow": Change(["/var/run/docker.sock"], REFUSAL, ROOT | {"stacks.a.sandbox": True}),
    "stacks.a.limits.memory": Change("64M", SERVICE),
    "stacks.a.limits.cpus": Change(0.5, SERVICE),
    "stacks.a.limits.pids": Change(50, SERVICE),
    "stacks.a.buildsFrom": Change(
        "b", "a-web-build", REGISTRY | {"stacks.a.file": "built.yml", "stacks.b.file": "built.yml"}
    ),
    "stacks.a.stopped": Change(True, SERVICE),
    "stacks.a.failover": Change(True, "volumes volume-labels failover", DATA | MANAGERS),
    "stacks.a.failoverSize": Change(
        "7g", "failover", DATA | MANAGERS | {"stacks.a.failover": True}
    ),
    "lock": Change("lock.yml", f"images {SERVICE}"),
    "secrets.a": Change("first-password", SERVICE),
    "stackSecrets.a.a": Change("first-password", SERVICE),
    "timezone": Change("Europe/Berlin", SERVICE),
    "routing": Change("host", f"a-preflight {SERVICE}"),
    "entryAddress": Change("10.0.0.9", SERVICE),
    "floatingAddress": Change("10.0.0.9", f"a-floating-address a-names {SERVICE}", NAMES),
    "names.a.service": Change("a_web:81", f"a-names {SERVICE}", NAMES),
    "names.a.paths.a": Change("a_web:81", "a-names", NAMES),
    "names.a.public": Change(True, "a-names cloudlet-public-proxy-rollout", PUBLIC),
    "names.a.login": Change(True, "a-names", PASSWORD),
    "names.a.sticky": Change(True, "a-names", NAMES),
    "names.a.keepPort": Change(True, SERVICE, NAMES),
    "names.a.force": Change(True, REFUSAL, PUBLIC | ROOT | {"names.a.public": True}),
    "namePasswords.a": Change("second-password", "a-names", PASSWORD | {"names.a.login": True}),
    "proxyNetwork": Change("shared", f"cloudlet-names-proxy-rollout {SERVICE}", NAMES),
    "proxyImage": Change("caddy:2", "cloudlet-names-proxy-rollout", NAMES),
    "domain": Change("b.org", "a-names", DOMAIN),
    "authority": Change(authority, "a-names", NAMES),
    "certificate": Change(certificate, "a-names", DOMAIN),
    "acme.provider": Change("desec", "a-acme", ACME),
    "acme.tokenVariable": Change("OTHER_TOKEN", "a-acme", ACME),
    "acme.server": Change("https://ca.example.org/directory", "a-acme a-names", ACME),
    "acme.environment.a": Change("60", "a-acme", ACME),
    "dnsToken": Change("second-token", "a-acme", ACME),
    "engine.registryMirror": Change("http://10.0.0.9:5000", f"{DAEMON} images registry", REGISTRY),
    "engine.logMaxSize": Change("9m", DAEMON),
    "engine.logMaxFiles": Change(9, DAEMON),
    "engine.exchangeNames": Change(False, PROGRAMS),
    "engine.watchdog": Change(False, PROGRAMS),
    "engine.checkUpdates": Change(False, PROGRAMS),
    "battery.ceiling": Change(61, PROGRAMS),
    "battery.untriedSwitches": Change(True, ""),
    "battery.drainBelow": Change(21, PROGRAMS),
    "battery.drainAbove": Change(61, PROGRAMS),
    "registry.phone": Change("b", f"registry {DAEMON}", REGISTRY | MANAGERS),
    "registry.port": Change(6000, f"registry {DAEMON}", REGISTRY),
    "registry.cacheSize": Change("9g", "registry", REGISTRY),
    "logins.a.username": Change("you", f"images registry {SERVICE}", LOGIN | REGISTRY),
    "logins.a.password": Change("second-password", f"images registry {SERVICE}", LOGIN | REGISTRY),
    "backup.every": Change("2h", "a-copies", BACKUP),
    "backup.keep": Change(3, "a-copies", BACKUP),
    "backup.to": Change(["c"], "a-copies", BACKUP | MANAGERS),
    "backupPassword": Change("second-password", "a-copies", BACKUP),
    "swarm.addressPool": Change("10.30.0.0/16", "swarm-init"),
    "swarm.addressPoolMask": Change(25, "swarm-init"),
    "swarm.certificateExpiry": Change("99h", "swarm-init"),
    "swarm.heartbeat": Change("9s", "swarm-init"),
    "swarm.dataPathPort": Change(7789, "swarm-init a-network a-condition a-phones-only"),
    "swarm.encrypt": Change(False, "a-phones-only"),
    "swarm.admit": Change(["10.0.0.20"], "a-phones-only"),
    "tokenEpoch": Change(1, "swarm-init"),
    "cleanup": Change(["images"], "a-contact"),
    # Only the check of a running lab's volumes reads it.
    "stacks.a.imports": Change(["./data"], ""),
    # Only commands read these.
    "stacks.a.hold": Change(["web"], ""),
    "stacks.a.autoUpdate": Change(True, ""),
    "previousSecrets.a": Change("first-password", ""),
    "removedStacks.a": Change("{}", ""),
    "catalogue": Change("templates", ""),
}
# The entries of maps in which `a` is no valid name.
ENTRIES = {"logins": "docker.io", "paths": "/api", "previousSecrets": "a.1"}


def settings(node, whole):
    """Yields the path of each single value below a node of the schema."""
    if "$ref" in node:
        node = whole["$defs"][node["$ref"].rpartition("/")[2]]
    for each in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
        yield from settings(each, whole)
    by_name = (node.get("additionalProperties"), *node.get("patternProperties", {}).values())
    for key, inner in (*node.get("properties", {}).items(), *(("a", it) for it in by_name)):
        if isinstance(inner, dict) and key != "secure":
            yield from [f"{key}.{it}" for it in settings(inner, whole)] or [key]


def all_settings():
    whole = schema.schema()
    paths = settings(whole["properties"]["config"], whole)
    return sorted({it.removeprefix("cloudlet:") for it in paths if it.startswith("cloudlet:")})


def resources(values):
    lab = deepcopy(LAB)
    for path, value in values.items():
        keys = path.split(".")
        *above, last = (
            ENTRIES.get(parent, key) for parent, key in zip(["", *keys], keys, strict=False)
        )
        place = lab
        for key in above:
            place = place.setdefault(key, {})
        # A key takes long to generate, so the tables have functions.
        place[last] = value() if callable(value) else deepcopy(value)
        if value is None:
            del place[last]
    config = {
        f"cloudlet:{key}": it if type(it) is str else json.dumps(it) for key, it in lab.items()
    }
    pulumi.runtime.set_all_config(config, [*config])
    begin_run()
    try:
        return {it.name: it.inputs for it in run(deploy)[0].made}
    except pulumi.RunError as error:
        return {REFUSAL: str(error)}
    finally:
        pulumi.runtime.set_all_config({}, [])


def test_each_setting_has_an_entry():
    assert {*CHANGES} == {*all_settings()}


@pytest.fixture(scope="module")
def unchanged():
    """The resources before a change, by the other settings."""
    return {}


@pytest.mark.integration
@pytest.mark.parametrize("path", all_settings())
def test_a_changed_setting_changes_its_resources(path, unchanged, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).write_text(text)
    change = CHANGES[path]
    if (key := repr(change.beside)) not in unchanged:
        unchanged[key] = resources(change.beside)
    before, after = unchanged[key], resources(change.beside | {path: change.value})
    refusals = [it[REFUSAL] for it in (before, after) if REFUSAL in it]
    assert len(refusals) == (change.resources == REFUSAL), refusals
    changed = {name for name in before | after if before.get(name) != after.get(name)}
    expected = {*change.resources.split()}
    assert changed >= expected if expected else not changed, " ".join(sorted(changed))
