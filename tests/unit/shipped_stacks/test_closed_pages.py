"""On real phones, a shipped stack publishes no login and no page of the owner's over plain HTTP."""

import json
import shutil

import pytest
import yaml

from cloudlet.operations.configuration import lab_file
from cloudlet.operations.lifecycle.summary import summary
from cloudlet.program import inputs, outputs, web_pages
from components.compose.model import services_by_name
from components.config.keys import SECRET_KEYS
from components.services.specs.fingerprints import spec_digest
from components.stacks.rollouts import rollout_restarts
from tests.support.compose_goldens import STACKS
from tests.unit.names.test_lab_names import SSH, preview  # noqa: F401  (a fixture)

# Pages that exist for visitors. They have no login, and show nothing about the lab's management.
FOR_VISITORS = {
    "go_coffee.yml": {5000, 8888},
    "shop/stack.yml": {5000, 8888},
    "hello/stack.yml": {8000},
}
FOR_THE_OWNER = {
    "go_coffee.yml": {15672},
    "shop/stack.yml": {15672},
    "portainer.yml": {9000},
    "monitoring.yml": {9091},
    "grafana.yml": {9091, 9190},
    "wiki/compose.yaml": {8000},
}
FILES = sorted(
    file.relative_to(STACKS).as_posix()
    for pattern in ("*.yml", "*/stack.yml", "*/compose.yaml")
    for file in STACKS.glob(pattern)
)
PASSWORDS = "POSTGRES RABBITMQ GRAFANA WIKI PORTAINER_ADMIN"
SECRETS = {f"{name}_PASSWORD": "long-enough-password" for name in PASSWORDS.split()} | {
    "PORTAINER_AGENT_SECRET": "long-enough-secret",
    "ALERTS_TO": "https://example.org/alerts",
    "TUNNEL_TOKEN": "eyJhidden-token",
    "TUNNEL_KEY": "-----BEGIN OPENSSH PRIVATE KEY-----\nhidden",
}
TUNNEL = {"TUNNEL_SERVER": "example.org", "TUNNEL_HOST_KEY": "ssh-ed25519 AAAA"}
OPEN = {"CLOUDLET_HTTP_BIND": "0.0.0.0"}
SIMULATED = {"network": "10.213.1", "entryAddress": "127.0.0.1"}


@pytest.fixture
def root(tmp_path):
    shutil.copytree(STACKS, tmp_path / "stacks")
    (tmp_path / "stacks/wiki/.env").write_text("WIKI_PORT=8000\n")
    return tmp_path


def read(root, file, variables=(), network="192.168.8", **changes):
    files = [f"stacks/{name}" for name in ["monitoring.yml"] * (file == "grafana.yml") + [file]]
    entry = {"compose": files[0]} if file.endswith("compose.yaml") else {"files": files}
    entry["variables"] = dict(variables) | (TUNNEL if file == "tunnel_ssh.yml" else {})
    phone = {"role": "manager", "labels": {"storage": "true", "database": "true"}}
    values = {
        "phones": {f"phone-{n}": phone | {"address": f"{network}.1{n}"} for n in (1, 2, 3)},
        "ssh": SSH,
        "registry": {"phone": "phone-1"},
        "backup": False,
        "stacks": {"app": entry},
        "secrets": SECRETS,
    } | changes
    texts = {
        f"cloudlet:{key}": value if isinstance(value, str) else json.dumps(value)
        for key, value in values.items()
    }
    encrypted = {f"cloudlet:{key}" for key in SECRET_KEYS}
    return inputs.read(texts, encrypted=encrypted, project="cloudlet", root=root)


def published(lab):
    services = lab.stacks["app"].services.values()
    return {port.published for service in services for port in service.host_ports or service.ports}


def pages(lab):
    return outputs.pages(lab.stacks.values(), lab.entry_address, lab.names and lab.names.pages)


@pytest.mark.parametrize("file", FILES)
def test_real_phones_publish_only_pages_for_visitors_and_list_the_others(root, file):
    lab = read(root, file)
    assert published(lab) == FOR_VISITORS.get(file, set())
    assert {int(url.rpartition(":")[2]) for url in pages(lab).values()} == published(lab)
    assert len(web_pages.closed(lab.stacks.values())) == len(FOR_THE_OWNER.get(file, ()))
    assert [line for line in lab.warnings if "cloudlet.page" in line] == []


@pytest.mark.parametrize("file", FOR_THE_OWNER)
@pytest.mark.parametrize("how", [{"variables": OPEN}, SIMULATED], ids=["variable", "simulated"])
def test_one_variable_or_a_simulated_lab_opens_the_owners_pages(root, file, how):
    lab = read(root, file, **how)
    assert published(lab) == FOR_THE_OWNER[file] | FOR_VISITORS.get(file, set())
    assert web_pages.closed(lab.stacks.values()) == {}


@pytest.mark.parametrize("sign", SIMULATED)
def test_real_phones_with_one_sign_of_a_simulated_lab_stay_closed(root, sign):
    assert published(read(root, "portainer.yml", **{sign: SIMULATED[sign]})) == set()


@pytest.mark.parametrize("file", ["portainer.yml", "go_coffee.yml", "grafana.yml"])
def test_a_lab_that_keeps_its_ports_restarts_nothing(root, file):
    def digests(lab):
        services = services_by_name(lab.stacks).items()
        return {name: spec_digest(service, []) for name, (_, service) in services}

    kept = digests(read(root, file, OPEN))
    for path in (root / "stacks").glob("*.yml"):
        path.write_text(path.read_text().replace("${CLOUDLET_HTTP_BIND:-127.0.0.1}:", ""))
    assert digests(read(root, file)) == kept


def test_the_up_that_closes_rabbitmq_restarts_the_programs_that_never_reconnect(root):
    before, spec = (read(root, "go_coffee.yml", given).stacks["app"] for given in (OPEN, {}))
    changed = {
        name
        for name, service in spec.services.items()
        if spec_digest(service, []) != spec_digest(before.services[name], [])
    }
    assert changed == {"rabbitmq"}
    assert {
        name
        for name, service in spec.services.items()
        if changed.intersection(rollout_restarts.dependencies(service, spec))
    } == {"barista", "counter", "kitchen"}


def test_a_new_lab_has_portainer_at_an_https_hostname(root):
    names = yaml.safe_load(lab_file.text(lab_file.Answers(), "school"))["config"]["cloudlet:names"]
    target = names["portainer"].replace("portainer_", "app_")
    lab = read(root, "portainer.yml", names={"portainer": target})
    assert pages(lab)["Portainer"] == "https://portainer-our-school.local"
    assert "https://app_portainer:9443" in lab.names.site.routes.values()
    assert published(lab) == set()
    assert web_pages.closed(lab.stacks.values()) == {}


@pytest.mark.parametrize(
    ("target", "warns"),
    [
        ("app_portainer:9443", True),
        ("https://app_portainer:9443", False),
        ("app_portainer:9000", False),
    ],
)
def test_an_https_port_without_https_gets_a_warning(root, target, warns):
    warnings = "\n".join(read(root, "portainer.yml", names={"portainer": target}).warnings)
    assert warnings.count("port 9443 seems to speak HTTPS") == warns


def test_a_hostname_without_a_port_finds_the_closed_one_of_a_compose_folder(root):
    lab = read(root, "wiki/compose.yaml", names={"wiki": "app_web"})
    assert pages(lab)["Wiki"] == "https://wiki-our-school.local"


def test_the_front_page_links_to_no_closed_page(root):
    page = read(root, "go_coffee.yml", names={"shop": "app_web"}).names.site.page
    assert "The shop" in page
    assert "15672" not in page


def test_up_says_how_to_open_a_closed_page_and_where_its_password_is(root):
    closed = web_pages.closed(read(root, "go_coffee.yml").stacks.values())
    text = "\n".join(summary({"closedPages": closed}, "school"))
    assert "RabbitMQ  make forward SERVICE=app_rabbitmq PORT=15672 STACK=school" in text
    assert "GET=RABBITMQ_PASSWORD" in text
