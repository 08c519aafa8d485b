"""A stack of two tasks that no upgrade of cloudlet may restart."""

from tests.support.lab import small_swarm
from tests.support.lab.harness import ROOT

# Without a volume, whose guard would restart the service once.
PAGE = """
services:
  page:
    image: busybox:1
    command: httpd -f -p 8000 -h /www
    init: true
    ports: ["8000:8000"]
    configs: [{source: page, target: /www/index.html}]
    secrets: [password]
  idle: {image: "busybox:1", command: sleep 86400, init: true, deploy: {mode: global}}
configs: {page: {content: hello}}
secrets: {password: {environment: POSTGRES_PASSWORD}}
"""


def configure(lab, phone, **other_stacks):
    (lab.folder / "page.yml").write_text(PAGE)
    ssh = {"user": "cloudlet", "privateKeyFile": str(ROOT / lab.value("ssh")["privateKeyFile"])}
    stacks = {"page": {"file": str(lab.folder / "page.yml")}, **other_stacks}
    small_swarm.configure(lab, {phone: "manager"}, stacks=stacks, ssh=ssh)


def containers(lab, phone):
    found = lab.on(phone, "docker inspect -f '{{.Id}} {{.State.StartedAt}}' $(docker ps -q)")
    assert len(found.splitlines()) == 2
    return sorted(found.splitlines())
