"""A lab with the open defaults of release 0.10.0 gets today's. It has no loopback address, so the
shipped stacks behave as on real phones."""

import json
import subprocess
import sys

import pytest

from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.https import ADDRESS, make_authority, reaches
from tests.support.lab.public_lab import DOMAIN, HOSTNAMES, NOTES
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PORTS = {"portainer_portainer": 9000, "go_coffee_rabbitmq": 15672, "monitoring_page": 9091}
PRIVATE = HOSTNAMES | {
    "wiki": HOSTNAMES["wiki"] | {"public": False},
    "notes": {"service": "notes_web:80", "login": True},
}
NAMED = {"wiki_web", "wiki_api", "notes_web", "other_web"}
BROKERS_CLIENTS = {"go_coffee_counter", "go_coffee_barista", "go_coffee_kitchen"}
QUEUES = """
from cloudlet.cli import prepare
from load_test.shop import open_shop
shop = open_shop(prepare.lab("dev"))
print(shop.broker, shop.depth())
"""


def deploy(lab, variables, **changes):
    own = {"monitoring": {"ALERTS_TO": "http://127.0.0.1:9/"}}
    shipped = {
        name: {"file": f"stacks/{name}.yml", "variables": own.get(name, {}) | variables}
        for name in ("portainer", "go_coffee", "monitoring")
    }
    change_settings(lab, stacks=lab.value("stacks") | shipped, **changes)


def answering(lab, visitor):
    """The pages' ports that answer a visitor at any of the lab's phones."""
    addresses = [phone["address"] for phone in lab.value("phones").values()]
    return {
        port
        for port in PORTS.values()
        for address in addresses
        if visitor.get(f"http://{address}:{port}/", "-o /dev/null -w %{http_code}") != "000"
    }


def containers(lab):
    listed = (lab.on(phone, "docker ps --format {{.Names}}") for phone in lab.phones)
    return {*" ".join(listed).split()}


class TestAnOpenLabCloses:
    def test_two_settings_keep_it_open(self, lab, visitor):
        deploy(lab, {"CLOUDLET_HTTP_BIND": "0.0.0.0"}, names=PRIVATE, proxyNetwork="shared")
        make_authority(lab)
        lab.lab_up()
        lab.up().ok()
        assert answering(lab, visitor) == {*PORTS.values()}
        assert reaches(lab, "other_web", "notes_web", 80)

    def test_without_them_one_up_restarts_only_what_the_plan_names(self, lab):
        names = PRIVATE | {"portainer": "https://portainer_portainer:9443"}
        deploy(lab, {}, names=names, proxyNetwork=None)
        before, printed = containers(lab), lab.operations("preview", "--json").ok().output
        lab.up().ok()
        restarted = {name.partition(".")[0] for name in before - containers(lab)}
        assert restarted == {*NAMED, *PORTS, *BROKERS_CLIENTS, "cloudlet-names_proxy"}
        items = json.JSONDecoder().raw_decode(printed, printed.index("{\n"))[0]["items"]
        assert {f"{item['stack']}_{item['name']}" for item in items if item["effects"]} == restarted

    def test_only_the_proxy_leads_to_a_service_with_a_login(self, lab, visitor):
        assert not reaches(lab, "other_web", "notes_web", 80)
        assert reaches(lab, "wiki_web", "wiki_api", 80)
        networks = lab.on("phone-1", "docker network ls --format {{.Name}}")
        assert "cloudlet-names" not in networks.split()
        password = lab.operations("secret", "get", "namePasswords.notes").ok().output.strip()
        options = f"--insecure --resolve notes.{DOMAIN}:443:{ADDRESS}"
        assert visitor.get(NOTES, f"{options} -w %{{http_code}}") == "401"
        assert "<title>notes<" in visitor.get(NOTES, f"{options} -u admin:{password}")

    def test_no_page_of_the_owner_answers_over_plain_http(self, lab, visitor):
        assert answering(lab, visitor) == set()
        assert lab.outputs()["closedPages"].keys() == {"RabbitMQ", "The last day"}

    def test_portainer_takes_its_login_over_https(self, lab, visitor):
        host = f"portainer.{DOMAIN}"
        assert lab.outputs()["pages"]["Portainer"] == f"https://{host}"
        password = lab.operations("secret", "get", "PORTAINER_ADMIN_PASSWORD").ok().output.strip()
        login = json.dumps({"username": "admin", "password": password})
        options = f"--insecure --resolve {host}:443:{ADDRESS} --json '{login}'"
        assert wait_for(lambda: "jwt" in visitor.get(f"https://{host}/api/auth", options), 30)

    def test_status_says_where_they_are_and_still_has_the_graphs(self, lab):
        file = lab.folder / "status.html"
        lab.operations("status", "--html", str(file)).ok()
        assert '<table class="graphs">' in file.read_text()
        assert "forward SERVICE=monitoring_page PORT=8080" in lab.operations("status").ok().output
        assert "cloudlet.page" not in lab.on("phone-1", "docker service inspect monitoring_page")

    def test_the_load_test_reads_the_queues_through_ssh(self, lab):
        environment = lab.environment | {"PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
        words = [sys.executable, "-c", QUEUES]
        printed = subprocess.check_output(words, cwd=ROOT, env=environment, text=True)
        assert printed.startswith("http://127.0.0.1:")
