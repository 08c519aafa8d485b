"""`add miniflux`, `up`, and a visitor logs in by name with the password that `up` names."""

import json
import re

import pytest

from cloudlet.operations.lifecycle.summary import summary
from tests.lab.support import real_programs
from tests.lab.support.harness import wait_for
from tests.lab.support.https import CATALOGUE, Visitor, make_authority

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

VAULT = """
services: {web: {image: "busybox:1", init: true, command: sleep 1d, secrets: [key]}}
secrets: {key: {environment: KEY}}
"""
NOSY = """
services:
  web:
    image: busybox:1
    init: true
    command: sleep 1d
    ports: ["8000:80"]
    environment: {SEEN: "${POSTGRES_PASSWORD}${ADMIN_PASSWORD}${KEY}"}
"""


@pytest.fixture(scope="module")
def visitor(lab, tmp_path_factory):
    real_programs.provide(["miniflux"], tmp_path_factory.mktemp("images"))
    made = Visitor()
    made.arrive()
    yield made
    made.leave()


@pytest.fixture(scope="module")
def printed(lab, visitor):
    """The last lines of `up`, in a lab with two feed readers and two folders."""
    lab.configure(stacks=None, secrets=None, catalogue=str(CATALOGUE))
    assert "miniflux  *" in lab.operations("search", "rss").ok().output
    for words in (["miniflux"], ["miniflux", "--name", "news"]):
        print(lab.operations("add", *words).ok().output)
    lab.pulumi("config", "set", "--secret", "--path", "secrets.KEY", "of-the-vault").ok()
    for name, text in (("vault", VAULT), ("nosy", NOSY)):
        (lab.folder / name).mkdir()
        (lab.folder / name / "compose.yaml").write_text(text)
    lab.operations("add", str(lab.folder / "vault")).ok()
    make_authority(lab)
    print(lab.operations("add", str(lab.folder / "nosy")).ok().output)
    lab.up().ok()
    lines = "\n".join(summary(lab.outputs(), "dev"))
    print(lines)
    visitor.trust(lab.on("phone-1", "curl -fsS http://127.0.0.1/root.crt"))
    return lines


def secret(lab, name):
    return lab.operations("secret", "get", name).ok().output.strip()


def log_in(lab, visitor, printed, password=""):
    address = re.search(r"miniflux +(https://\S+)", printed)[1]
    user, name = re.search(r"miniflux +user (\w+); `make secret GET=(\S+)`", printed).groups()
    assert wait_for(lambda: visitor.get(f"{address}/healthcheck") == "OK", 90)
    return visitor.browse("--log-in", address, user, password or secret(lab, name))[0]


def test_a_visitor_logs_in_by_name_with_the_printed_password(lab, visitor, printed):
    assert log_in(lab, visitor, printed)["url"] == "https://miniflux-dev.local/unread"
    theirs = secret(lab, "news.ADMIN_PASSWORD")
    assert "Invalid username or password" in log_in(lab, visitor, printed, theirs)["text"]
    assert re.search(r"nosy +http://[0-9.]+:8000", printed)


def test_no_application_has_a_password_of_a_different_one(lab, printed):
    first, second = (secret(lab, f"{name}.POSTGRES_PASSWORD") for name in ("miniflux", "news"))
    assert first != second
    for service, has in (("miniflux_db", first), ("news_db", second), ("nosy_web", None)):
        spec = lab.on("phone-1", f"docker service inspect {service}")
        assert [it for it in (first, second, "of-the-vault") if it in spec] == [has] * bool(has)
    files = [file.read_text() for file in (lab.folder / "apps").rglob("*") if file.is_file()]
    assert first not in json.dumps([files, lab.config.read_text(), lab.output, lab.export()])


def test_up_refuses_the_swarm_secret_of_a_different_application(lab, printed):
    name = lab.on("phone-1", "docker secret ls --format '{{.Name}}'").strip()
    file = lab.folder / "nosy" / "compose.yaml"
    file.write_text(f"{NOSY}    secrets: [{name}]\nsecrets: {{{name}: {{external: true}}}}\n")
    done = lab.up()
    file.write_text(NOSY)
    assert done.status != 0
    assert "belongs to the stack vault" in done.output


def test_a_removed_application_comes_back_with_its_data(lab, visitor, printed):
    assert "stay on the phones: miniflux_data" in lab.operations("remove", "miniflux").ok().output
    lab.up().ok()
    assert "miniflux_" not in lab.on("phone-1", "docker service ls")
    lab.operations("add", "miniflux").ok()
    lab.up().ok()
    assert log_in(lab, visitor, printed)["url"] == "https://miniflux-dev.local/unread"
