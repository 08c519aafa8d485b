"""The README's commands from a clean clone, with internet and without root, in order."""

import json
import re
import shlex

import pytest

from tests.support.lab import users_computer
from tests.support.lab.harness import ROOT, coffee, wait_for
from tests.support.lab.orders import CUSTOMER

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

NO_BUSYBOX = ("library/busybox/", "missing")
FAULTS = (
    ("/pulumi-v3", "slow"),
    ("/pulumi-v3", "slow"),
    ("/pulumi-v3", "busy"),
    ("/pulumi-v3", "broken"),
    ("pulumi-resource-command", "broken"),
    ("pulumi-resource-docker", "busy"),
    ("library/debian/manifests", "slow"),
    ("library/postgres/manifests", "slow"),
    ("library/rabbitmq/manifests", "busy"),
    ("portainer/agent/blobs", "broken"),
    NO_BUSYBOX,
)


@pytest.fixture(scope="module")
def computer(lab):
    with users_computer.started() as started:
        lab.lab("down", "--keep-images").ok()
        started.configure_docker(containerd_store=True)
        for user in ("owner", "guest"):
            started.clone(user)
        yield started


@pytest.fixture(scope="module")
def first_up(computer):
    computer.set_faults(*FAULTS)
    return computer.type("make up").ok()


@pytest.mark.promise("first-run")
def test_make_up_ends_with_a_shop_that_takes_an_order(computer, first_up):
    assert "docker" not in computer.type("id").ok().output
    assert "io.containerd.snapshotter" in computer.as_root("docker info")
    shop = "curl -fsS --max-time 10 127.0.0.1:5000/v1"
    computer.type(f"{shop}/api/orders -d {shlex.quote(json.dumps(coffee(CUSTOMER)))}").ok()

    def fulfilled():
        orders = json.loads(computer.type(f"{shop}/fulfillment-orders").ok().output)["orders"]
        return [order["orderStatus"] for order in orders] == [2]

    assert wait_for(fulfilled, 30)


@pytest.mark.promise("first-run")
def test_slow_busy_and_broken_answers_cause_no_stand_in(computer, first_up):
    assert computer.faults_left() == [NO_BUSYBOX]
    assert re.findall(r"\w+ that could not be [^\r\n]*", first_up.output) == [
        "Images that could not be pulled: busybox:1"
    ]
    log = computer.type("cat .cloudlet/logs/dev.simulator.log").ok().output
    assert "each phone pulls" not in log
    assert "mmdebstrap" not in log


def test_the_catalogue_comes_from_github_after_a_broken_download(computer, first_up):
    computer.set_faults(("Dokploy", "broken"), ("Dokploy", "busy"), ("Dokploy", "slow"))
    assert "cannot read the catalogue" in computer.type("make search WORD=greeter").output
    assert "greeter" in computer.type("make search WORD=greeter").ok().output


def test_make_test_passes_with_its_lab(computer, first_up):
    assert "SKIPPED the test on" not in computer.type("CI=true make test").ok().output


@pytest.mark.promise("first-run")
def test_without_sudo_make_up_builds_nothing_and_names_preview(computer, first_up):
    refused = computer.type("make up", "guest")
    assert refused.status
    assert "`make preview`" in refused.output
    assert "building" not in refused.output.lower()


def test_without_sudo_the_documented_pip_install_and_pytest_pass(computer, first_up):
    page = (ROOT / "tests/README.md").read_text()
    (install,) = re.findall(r"^pip install .*", page, re.MULTILINE)
    fresh = "rm -rf .venv .cloudlet && python3.15 -m venv ~/fresh && export PATH=~/fresh/bin"
    computer.type(f"{fresh} && {install} && pytest -q", "guest").ok()


def test_a_new_lab_gets_the_original_of_a_stand_in(computer, first_up):
    computer.set_faults()
    # The mirror has only the images of the dev lab.
    start = ".venv/bin/python -m cloudlet lab up 1 --images-for Pulumi.dev.yaml"
    printed = computer.type(f"make down YES=1 && {start}").ok().output
    assert "registry: docker.io/library/busybox:1" in printed
    assert "cannot pull" not in printed


@pytest.mark.parametrize("containerd_store", [True, False], ids=["containerd", "classic"])
def test_an_empty_engine_gets_the_base_image_twenty_times(computer, first_up, containerd_store):
    computer.type(".venv/bin/python -m cloudlet lab down").ok()
    computer.configure_docker(containerd_store=containerd_store)
    printed = computer.type("PYTHONPATH=. .venv/bin/python /srv/first_pulls.py 20").ok().output
    assert printed.count("pulling the public image") == 20
    assert "cannot pull" not in printed
