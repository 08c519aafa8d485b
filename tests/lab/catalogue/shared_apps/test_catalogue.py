"""`add NAME`, `up`, and a visitor logs in by name with the password that `up` names."""

import json
import re

import pytest

from cloudlet.operations.lifecycle.summary import summary
from tests.support.lab import real_programs
from tests.support.lab.harness import wait_for
from tests.support.lab.https import CATALOGUE, Visitor, make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = "phone-1"
ROOT_CERTIFICATE = "curl -fsS http://127.0.0.1/root.crt"
VAULT = """
services:
  web: {image: "busybox:1", init: true, restart: always, command: sleep 1d, secrets: [key]}
secrets: {key: {environment: KEY}}
"""
NOSY = """
services:
  web:
    image: busybox:1
    init: true
    restart: always
    command: httpd -f
    ports: ["8000:80"]
    environment: {SEEN: "${ADMIN_PASSWORD:-}${KEY:-}"}
"""


def secret(lab, name):
    return lab.operations("secret", "get", name).ok().output.strip()


def up(lab):
    """Returns the last lines of `cloudlet up`."""
    make_authority(lab)
    lab.up().ok()
    return "\n".join(summary(lab.outputs(), "dev"))


def add_folder(lab, name, text):
    (lab.folder / name).mkdir()
    (lab.folder / name / "compose.yaml").write_text(text)
    lab.operations("add", str(lab.folder / name)).ok()


def spec_of(lab, service):
    return lab.on(PHONE, f"docker service inspect {service}")


def assert_in_no_file(lab, *passwords):
    files = [file.read_text() for file in (lab.folder / "apps").rglob("*") if file.is_file()]
    texts = json.dumps([files, lab.config.read_text(), lab.output, lab.export()])
    assert not [it for it in passwords if it in texts]


@pytest.mark.promise("catalogue")
class TestSeveralApplications:
    """Two applications from one template, whose page shows its password, and two folders."""

    @pytest.fixture(scope="class")
    @classmethod
    def greeters(cls, own_stack):
        return [f"{own_stack.name}-one", f"{own_stack.name}-two"]

    @pytest.fixture(scope="class")
    @classmethod
    def printed(cls, lab, own_stack, greeters, tmp_path_factory):
        real_programs.provide([], tmp_path_factory.mktemp("images"))
        change_settings(lab, catalogue=str(CATALOGUE))
        for name in greeters:
            lab.operations("add", "greeter", "--name", name).ok()
        lab.pulumi("config", "set", "--secret", "--path", "secrets.KEY", "of-the-vault").ok()
        add_folder(lab, f"{own_stack.name}-vault", VAULT)
        add_folder(lab, f"{own_stack.name}-nosy", NOSY)
        return up(lab)

    @pytest.fixture(scope="class")
    @classmethod
    def passwords(cls, lab, greeters, printed):
        return [secret(lab, f"{name}.ADMIN_PASSWORD") for name in greeters]

    def test_each_application_answers_by_https_with_its_own_password(
        self, lab, greeters, printed, passwords
    ):
        assert len(set(passwords)) == 2
        for name, password in zip(greeters, passwords, strict=True):
            host = re.search(rf"{name} +https://(\S+)", printed)[1]
            get = f"curl -fsS --cacert /tmp/root --resolve {host}:443:127.0.0.1 https://{host}/"
            page = lab.on(PHONE, f"{ROOT_CERTIFICATE} >/tmp/root && {get} && rm /tmp/root")
            assert page == f"https://{name}-dev.local {password}\n"

    def test_up_prints_the_port_of_an_application_without_a_name(self, own_stack, printed):
        assert re.search(rf"{own_stack.name}-nosy +http://[0-9.]+:8000", printed)

    def test_no_application_has_a_password_of_a_different_one(
        self, lab, own_stack, greeters, passwords
    ):
        spec = spec_of(lab, f"{own_stack.name}-nosy_web")
        assert '"SEEN="' in spec
        assert not [it for it in (*passwords, "of-the-vault") if it in spec]
        for name, theirs in zip(greeters, reversed(passwords), strict=True):
            spec = spec_of(lab, f"{name}_web")
            assert not [it for it in (theirs, "of-the-vault") if it in spec]

    def test_no_file_has_a_password(self, lab, passwords):
        assert_in_no_file(lab, *passwords)


class TestMiniflux:
    @pytest.fixture(scope="class")
    @classmethod
    def visitor(cls, lab):
        made = Visitor()
        made.arrive()
        yield made
        made.leave()

    @pytest.fixture(scope="class")
    @classmethod
    def log_in(cls, lab, own_stack, visitor, tmp_path_factory):
        """Returns a function that logs in as `up` has printed it, and returns the next page."""
        name = own_stack.name
        real_programs.provide(["miniflux"], tmp_path_factory.mktemp("images"))
        change_settings(lab, catalogue=str(CATALOGUE))
        assert "miniflux  *" in lab.operations("search", "rss").ok().output
        lab.operations("add", "miniflux", "--name", name).ok()
        printed = up(lab)
        visitor.trust(lab.on(PHONE, ROOT_CERTIFICATE))
        address = re.search(rf"{name} +(https://\S+)", printed)[1]
        user, key = re.search(rf"{name} +user (\w+); `make secret GET=(\S+)`", printed).groups()

        def log_in(password=""):
            assert wait_for(lambda: visitor.get(f"{address}/healthcheck") == "OK", 90)
            return visitor.browse("--log-in", address, user, password or secret(lab, key))[0]

        return log_in

    def test_the_database_has_its_own_password_which_is_in_no_file(self, lab, own_stack, log_in):
        password = secret(lab, f"{own_stack.name}.POSTGRES_PASSWORD")
        assert password in spec_of(lab, f"{own_stack.name}_db")
        assert "Invalid username or password" in log_in(password)["text"]
        assert_in_no_file(lab, password)

    def test_a_removed_application_comes_back_with_its_data(self, lab, own_stack, log_in):
        name = own_stack.name
        assert f"stay on the phones: {name}_data" in lab.operations("remove", name).ok().output
        lab.up().ok()
        assert f"{name}_" not in lab.on(PHONE, "docker service ls")
        lab.operations("add", "miniflux", "--name", name).ok()
        lab.up().ok()
        assert log_in()["url"] == f"https://{name}-dev.local/unread"
