"""Offline and from the wheel: `search`, `add miniflux`, `up`, and a login in the lab dev.

The browser is in this computer's own network. It has no mDNS and no root certificate.
"""

import json
import re
import socket
import subprocess
from functools import partial

import pytest
import yaml

from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.needed import CADDY
from cloudlet.simulator.template_images import miniflux
from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.https import FILES, LAPTOP
from tests.support.lab.installing import wheel, with_our_packages

pytestmark = pytest.mark.slow

ON_THE_WORKER = """
services:
  web:
    image: busybox:1
    init: true
    command: httpd -f
    deploy: {placement: {constraints: [node.role == worker]}}
"""


@pytest.fixture(scope="module")
def docker():
    found = LocalDaemon(log=print).ensure()
    if found.of_lab("dev"):
        pytest.fail("this test needs the lab dev for itself; run `make down` first")
    return found


@pytest.fixture(scope="module")
def browse(docker, installed):
    # So that the lab asks no public registry for the originals of these stand-ins.
    image = build(print, docker, [LAPTOP, CADDY, *miniflux()], public=False)[LAPTOP.reference]

    def step(**what):
        options = ["--rm", "--interactive", "--init", "--network=host", "--shm-size=512m"]
        program = ["timeout", "120", "python3", "-", "--steps", json.dumps(what)]
        script = (FILES / "browse.py").read_bytes()
        return json.loads(docker.run("run", *options, image, *program, stdin=script))

    return step


@pytest.fixture(scope="module")
def installed(docker, tmp_path_factory):
    """A new folder whose lab dev is closed, and uses one phone."""
    scratch = tmp_path_factory.mktemp("installed")
    made = with_our_packages(scratch, "labs")
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(scratch)).ok()
    made.cloudlet("init").ok()
    for name in ("registry", "registry.json"):
        if (cached := ROOT / ".cloudlet" / "cache" / name).exists():
            subprocess.run(["cp", "-R", cached, made.folder / ".cloudlet" / "cache"], check=True)
    if (saved := ROOT / ".cloudlet" / "cache" / "images").exists():
        (made.folder / ".cloudlet" / "cache" / "images").symlink_to(saved)
    file = made.folder / "Pulumi.dev.yaml"
    written = yaml.safe_load(file.read_text())
    config = written["config"]
    config["cloudlet:phones"] = {"phone-1": config["cloudlet:phones"]["phone-1"]}
    del config["cloudlet:stacks"]
    file.write_text(yaml.safe_dump(written, sort_keys=False))
    try:
        said(made.cloudlet("lab", "up", "--closed", "--images-for=Pulumi.dev.yaml"))
        yield made
    finally:
        made.cloudlet("lab", "down", "--keep-images").ok()


@pytest.fixture(scope="module")
def cloudlet(installed):
    """Each request to the internet goes to a port on which nobody listens."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        proxy = f"https_proxy=http://127.0.0.1:{closed.getsockname()[1]}"
        yield partial(installed.run, "env", proxy, "no_proxy=", "cloudlet")


def said(done):
    print(done.output)
    return done.ok().output


@pytest.fixture(scope="module")
def printed(cloudlet, browse):
    assert re.search(r"^miniflux +\*", said(cloudlet("search", "rss")), re.MULTILINE)
    return said(cloudlet("add", "miniflux")) + said(cloudlet("up"))


def log_in(cloudlet, browse, printed, password=""):
    address = re.search(r"miniflux +(http\S+)", printed)[1]
    user, name = re.search(r"user (\w+); `cloudlet secret get ([^`]+)`", printed).groups()
    password = password or cloudlet("secret", "get", *name.split()).ok().output.strip()
    return browse(url=address, fields={"username": user, "password": password})


def test_the_computers_own_browser_logs_in_at_the_printed_address(cloudlet, browse, printed):
    assert log_in(cloudlet, browse, printed)["url"] == "http://miniflux.localhost:8480/unread"
    assert "Invalid username or password" in log_in(cloudlet, browse, printed, "wrong")["text"]


def test_the_database_keeps_its_data_in_the_templates_volume(printed):
    assert "an image declares as VOLUME" not in printed


def test_the_front_page_links_to_that_address(browse, printed):
    address = re.search(r"All applications +(http\S+)", printed)[1]
    page = browse(url=address, script="document.links[0].href")
    assert page["value"] == "http://miniflux.localhost:8480/"


def test_remove_and_add_leave_the_lab_as_it_was(cloudlet, printed):
    said(cloudlet("remove", "miniflux"))
    said(cloudlet("add", "apps/miniflux"))
    said(cloudlet("pulumi", "--", "preview", "--stack", "dev", "--expect-no-changes"))


def test_a_fifth_phone_starts_and_status_names_its_service_right_after_off(
    installed, cloudlet, printed
):
    (installed.folder / "idle.yml").write_text(ON_THE_WORKER)
    file = installed.folder / "Pulumi.dev.yaml"
    written = yaml.safe_load(file.read_text())
    fifth = {"address": "10.213.1.15", "ssh": {"host": "127.0.0.1", "port": 2205}}
    written["config"]["cloudlet:phones"]["phone-5"] = fifth
    written["config"]["cloudlet:stacks"]["idle"] = {"file": "idle.yml"}
    file.write_text(yaml.safe_dump(written, sort_keys=False))
    assert "started phone-5" in said(cloudlet("up"))
    said(cloudlet("off", "phone-5"))
    status = said(cloudlet("status"))
    assert re.search("^- idle_web .*phone-5", status, re.MULTILINE)
    assert "no answer, ready" not in status
    said(cloudlet("on", "phone-5"))
    assert wait_for(lambda: not cloudlet("status", "--check").status, 120)
