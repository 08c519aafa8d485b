"""With `routing: host`, a name leads to a task. The part `mesh` has the same cases for the mesh."""

import subprocess
import time
from pathlib import Path

import pytest
import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from tests.support.lab import members_lab
from tests.support.lab.asking import container
from tests.support.lab.harness import NAME, LabNames, wait_for
from tests.support.lab.power import FAULTS

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("unused_ports")]

NGINX = DebianImage(reference="docker.io/library/proxy:1", folder=Path(__file__).with_name("nginx"))


def on(phone, **keys):
    there = {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}}
    return {"image": "busybox:1", "init": True, "deploy": there, **keys}


SERVICES = {
    "echo": on("phone-4", command="sh -c 'while :; do nc -l -p 7000 -e cat; done'"),
    "client": on("phone-1", command="sleep 86400"),
    "web": on("phone-2", command="sh -c 'hostname >/tmp/index.html && exec httpd -f -h /tmp'"),
    "nginx": on("phone-1", image="proxy:1", ports=["8000:80"], depends_on=["web"]),
}


def deploy(lab, services):
    # nginx.conf has the stack's name. With this heartbeat, no task moves during a short cut.
    file = lab.folder / "app.yml"
    file.write_text(yaml.safe_dump({"services": services}))
    stacks = lab.value("stacks") | {"app": {"file": str(file)}}
    members_lab.configure(lab, stacks=stacks, swarm={"heartbeat": "15s"})
    lab.up().ok()


def through_nginx(lab, path):
    """From another phone, as a visitor on the wifi."""
    url = f"http://{lab.value('phones')['phone-1']['address']}:8000/{path}"
    return lab.on("phone-2", f"timeout 5 busybox wget -q -O - {url} || true").strip()


class TestHostRouting:
    @pytest.fixture(scope="class")
    @classmethod
    def app(cls, lab):
        docker = LocalDaemon(log=print).ensure()
        images = build(print, docker, [NGINX], public=False)
        registry.put(docker, LabNames(name=NAME), images, print)
        deploy(lab, SERVICES)
        return lab

    def test_a_connection_outlives_a_cut_of_ten_seconds(self, app):
        client = app.on("phone-1", "docker ps -q -f name=app_client").strip()
        in_client = f"docker exec {client} sh -c"
        assert wait_for(lambda: app.on("phone-1", f"{in_client} 'id | nc echo 7000' || true"), 60)
        talk = f"{in_client} '(echo before; sleep 12; echo after) | nc echo 7000'"
        command = ["docker", "exec", container("phone-1"), "sh", "-c", talk]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as session:
            assert session.stdout.readline() == "before\n"
            with FAULTS.wifi("phone-4"):
                time.sleep(10)
            assert session.wait(120) == 0
            assert session.stdout.read() == "after\n"

    def test_nginx_reaches_a_replaced_task_only_with_a_resolver_or_after_its_restart(self, app):
        assert wait_for(lambda: through_nginx(app, "once"), 60)
        old = through_nginx(app, "once")
        app.operations("restart", "app_web").ok()
        assert wait_for(lambda: through_nginx(app, "resolver") not in ("", old), 60)
        assert through_nginx(app, "once") == ""
        app.operations("restart", "app_nginx").ok()
        assert wait_for(lambda: through_nginx(app, "once") not in ("", old), 60)

    def test_a_first_port_opens_although_the_task_runs_on_the_entry_phone_already(self, app):
        deploy(app, SERVICES | {"client": SERVICES["client"] | {"ports": ["8888:80"]}})
        ports = app.on("phone-1", "docker ps -f name=app_client --format '{{.Ports}}'")
        assert ":8888->80" in ports

    def test_the_phone_makes_dockers_firewall_rules_again(self, app):
        app.on("phone-1", "nft -f /etc/nftables.nft; iptables -w -t nat -F; iptables -w -t nat -X")
        rules = "iptables -w -t nat -S DOCKER 2>/dev/null || true"
        assert app.on("phone-1", rules) == ""
        assert wait_for(lambda: "8000" in app.on("phone-1", rules), 120)
        assert wait_for(lambda: through_nginx(app, "resolver"), 60)
        members_lab.assert_whole(app)
