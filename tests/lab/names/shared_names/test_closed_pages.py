"""The shipped stacks' pages in a lab without a loopback address, as on real phones."""

import json
import subprocess
import sys

import pytest

from tests.lab.support.harness import ROOT, wait_for
from tests.lab.support.https import ADDRESS
from tests.lab.support.public_lab import DOMAIN, HOSTNAMES
from tests.lab.support.shared_lab import change_settings

pytestmark = pytest.mark.slow

PORTS = {"portainer_portainer": 9000, "go_coffee_rabbitmq": 15672, "monitoring_page": 9091}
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


class TestThePagesForTheOwner:
    def test_one_variable_opens_their_ports(self, lab, visitor):
        deploy(lab, {"CLOUDLET_HTTP_BIND": "0.0.0.0"})
        lab.lab_up()
        lab.up().ok()
        assert answering(lab, visitor) == {*PORTS.values()}

    def test_without_it_one_up_closes_them_and_the_plan_names_each_restart(self, lab, visitor):
        deploy(lab, {}, names=HOSTNAMES | {"portainer": "https://portainer_portainer:9443"})
        plan = lab.operations("preview").ok().output
        print(plan)
        lab.up().ok()
        assert [service for service in PORTS if service not in plan] == []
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
