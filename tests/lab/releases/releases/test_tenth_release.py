"""A lab with the open defaults of the tenth release is upgraded with one `up`, and no edit.

It has no loopback address, so the shipped stacks behave as on real phones.
"""

import json

import pytest

from tests.support.lab import own_name, released, small_swarm, stranger
from tests.support.lab.access import cable, logs_in, wifi
from tests.support.lab.harness import NAME
from tests.support.lab.https import reaches

pytestmark = [pytest.mark.slow, pytest.mark.phones(2), pytest.mark.promise("last-release")]

ROLES = {"phone-1": "manager", "phone-2": "worker"}
ENTRY = stranger.NAMES.phone(1).address
PAGE = """
services:
  web: {image: "busybox:1", command: httpd -f -h /etc, init: true}
  idle:
    image: busybox:1
    command: sleep 1d
    init: true
    environment: [POSTGRES_PASSWORD]
"""
WATCHED = (80, 443, 2377, 5080, 5082, 7946, 8000, 9000)


def containers(lab):
    return {*" ".join(lab.on(phone, "docker ps --format {{.Names}}") for phone in ROLES).split()}


def page(lab, name):
    """Its .env has a password that the lab's secret of the same name has replaced."""
    (folder := lab.folder / name).mkdir()
    (folder / "compose.yml").write_text(PAGE)
    (folder / ".env").write_text("POSTGRES_PASSWORD=its-own-password\n")
    return {"compose": str(folder / "compose.yml")}


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("tenth") / "code", released.TENTH)
    own_name.give(lab, f"{NAME}-tenth")
    stacks = {name: page(lab, name) for name in ("blog", "notes")}
    stacks |= {"portainer": released.PORTAINER, "hello": {"file": "stacks/hello/stack.yml"}}
    small_swarm.configure(
        lab,
        ROLES,
        stacks=stacks,
        names={"blog": "blog_web:80", "notes": {"service": "notes_web:80", "login": True}},
        registry={"phone": "phone-1"},
        backup=False,
        entryAddress=None,
        proxyNetwork=None,
    )
    lab.lab_up()
    with released.at_work(code):
        lab.operations("up", "--yes").ok()
    return lab


def test_one_up_closes_the_lab_and_restarts_only_what_the_plan_names(old):
    with stranger.in_simulated_lab() as neighbour:
        assert neighbour.tcp(ENTRY, WATCHED) == [*WATCHED]
        assert reaches(old, "blog_web", "notes_web", 80)
        assert logs_in(wifi(old, "phone-2"))
        before, file = containers(old), old.config.read_text()
        print(old.operations("preview").ok().output)
        printed = old.operations("preview", "--json").ok().output
        print(old.operations("up", "--yes").ok().output)
        assert neighbour.tcp(ENTRY, WATCHED) == [80, 443, 8000]
    assert old.config.read_text() == file
    assert not reaches(old, "blog_web", "notes_web", 80)
    assert not logs_in(wifi(old, "phone-2"))
    with cable(old, "phone-2") as port:
        assert logs_in(port)
    restarted = {name.partition(".")[0] for name in before - containers(old)}
    assert restarted == {"blog_web", "notes_web", "portainer_portainer", "cloudlet-names_proxy"}
    items = json.JSONDecoder().raw_decode(printed, printed.index("{\n"))[0]["items"]
    assert {f"{item['stack']}_{item['name']}" for item in items if item["effects"]} == restarted
    old.pulumi("preview", "--refresh", "--expect-no-changes").ok()
