"""A login in front of a private and of a public name, with the real Caddy."""

import base64
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.https import ADDRESS, container, make_authority
from tests.support.lab.public_lab import DOMAIN, HOSTNAMES, NOTES, PUBLIC, PUBLISHED
from tests.support.lab.rented_server import SERVER
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

WORKER = "phone-4"
PROBE = (Path(__file__).parent / "probe.py").read_text()
LOGINS = {
    "wiki": PUBLIC | {"login": True},
    "notes": {"service": "notes_web:80", "login": True},
}
PAGE_FAULT = f"""
from dataclasses import replace
from cloudlet.cli import prepare
from cloudlet.operations.monitoring.page_problems import probe_pages
print(probe_pages(replace(prepare.lab("dev"), pages={{"a": "{NOTES.rstrip("/")}"}}))["a"])
"""


def containers(lab):
    return {
        it for phone in lab.phones for it in lab.on(phone, "docker ps --format {{.Names}}").split()
    }


def restarted(lab, before):
    return {name.partition(".")[0] for name in before - containers(lab)}


def publishing(lab, visitor):
    """The phones at which the port beside the page of notes answers."""
    return [
        name
        for name, phone in lab.value("phones").items()
        if visitor.get(f"http://{phone['address']}:{PUBLISHED}/", "-o /dev/null -w %{http_code}")
        != "000"
    ]


def password(lab, name):
    return lab.operations("secret", "get", f"namePasswords.{name}").ok().output.strip()


def basic(pair):
    return f"Basic {base64.b64encode(pair.encode()).decode()}"


def statuses(visitor, address, name, authorization):
    return json.loads(visitor.run(f"python3 - {address} {name}.{DOMAIN} '{authorization}'", PROBE))


def requests_seen(lab):
    """The application writes a line for each request."""
    services = ("wiki_web", "wiki_api", "notes_web")
    return lab.on(WORKER, "; ".join(f"docker logs {container(it)} 2>&1" for it in services))


def headers_seen(visitor, name, options):
    host = f"{name}.{DOMAIN}"
    curl = f"curl -sk --noproxy '*' --resolve {host}:443:{ADDRESS} {options} https://{host}/headers"
    return {name.lower(): value for name, value in json.loads(visitor.run(curl))}


def page_fault(lab):
    """What `update` sees when it checks the page."""
    environment = lab.environment | {"PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
    words = [sys.executable, "-c", PAGE_FAULT]
    return subprocess.check_output(words, cwd=ROOT, env=environment, text=True).strip()


@pytest.mark.promise("name-login")
class TestALogin:
    def test_a_name_is_refused_without_its_old_login_until_its_owner_decides(self, lab):
        change_settings(lab, names=HOSTNAMES | {"wiki": PUBLIC})
        refused = lab.pulumi("preview")
        assert refused.status != 0
        assert "write login: true under names.wiki" in refused.output

    def test_it_restarts_only_the_public_proxy_and_a_service_whose_port_closes(self, lab, visitor):
        assert wait_for(lambda: publishing(lab, visitor), 60)
        before = containers(lab)
        change_settings(lab, names=HOSTNAMES | LOGINS)
        assert f"closes {PUBLISHED}/tcp of files" in lab.operations("preview").ok().output
        assert "creates the password of wiki" in lab.operations("preview", "--verbose").ok().output
        assert "namePasswords.wiki: is missing" in lab.pulumi("preview").ok().output
        make_authority(lab)
        lab.up().ok()
        assert restarted(lab, before) == {"cloudlet-public_proxy", "notes_files"}
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_the_stacks_other_port_is_closed_until_keep_port_lists_it(self, lab, visitor):
        assert not publishing(lab, visitor)
        kept = {"notes": LOGINS["notes"] | {"keepPort": [PUBLISHED]}}
        change_settings(lab, names=HOSTNAMES | LOGINS | kept)
        lab.up().ok()
        assert wait_for(lambda: publishing(lab, visitor), 60)

    @pytest.mark.parametrize(
        ("name", "address"),
        [("notes", ADDRESS), ("wiki", ADDRESS), ("wiki", SERVER)],
        ids=["private", "public_on_the_wifi", "public_from_outside"],
    )
    def test_no_request_reaches_the_service_without_the_password(self, lab, visitor, name, address):
        before, right = requests_seen(lab), password(lab, name)
        for wrong in (
            "",
            basic("admin:"),
            basic(f"Admin:{right}"),
            basic(f"admin:{right}x"),
            f"Bearer {right}",
        ):
            assert set(statuses(visitor, address, name, wrong).values()) == {401}
        assert requests_seen(lab) == before
        found = statuses(visitor, address, name, basic(f"admin:{right}"))
        assert found["GET /"] == found["GET /api"] == found["websocket /"] == 200
        assert 401 not in found.values()
        assert requests_seen(lab) != before

    def test_neither_the_password_nor_its_hash_is_in_the_state_or_the_labs_file(self, lab):
        text = lab.export() + lab.config.read_text()
        assert password(lab, "wiki") not in text
        assert "$2b$" not in text

    def test_a_service_gets_the_visitors_address_and_not_the_password(self, lab, visitor):
        forged = "-H 'X-Real-IP: 192.0.2.1' -H 'X_Real_IP: 192.0.2.1' -H 'X.Real.IP: 192.0.2.1'"
        seen = headers_seen(visitor, "notes", f"{forged} -u admin:{password(lab, 'notes')}")
        assert seen["x-real-ip"] == seen["x-forwarded-for"] != "192.0.2.1"
        assert not seen.keys() & {"authorization", "x_real_ip", "x.real.ip"}
        assert headers_seen(visitor, "other", "-u a:b")["authorization"] == basic("a:b")

    def test_a_changed_password_counts_after_up_without_a_restart(self, lab, visitor):
        old, before = password(lab, "notes"), containers(lab)
        command = lab.command("secret", "set", "namePasswords.notes")
        new = "neu: ü{$A}"
        subprocess.run(
            command, input=f"{new}\n".encode(), cwd=ROOT, env=lab.environment, check=True
        )
        lab.up().ok()
        assert statuses(visitor, ADDRESS, "notes", basic(f"admin:{old}"))["GET /"] == 401
        assert statuses(visitor, ADDRESS, "notes", basic(f"admin:{new}"))["GET /"] == 200
        assert not restarted(lab, before)

    def test_update_sees_a_dead_service_behind_the_login(self, lab):
        def runs():
            return lab.on(WORKER, "docker ps -q -f name=notes_web")

        assert not page_fault(lab)
        lab.on("phone-1", "docker service scale -d notes_web=0")
        assert wait_for(lambda: not runs(), 30)
        fault = page_fault(lab)
        lab.on("phone-1", "docker service scale -d notes_web=1")
        assert "reports the error 50" in fault
        assert wait_for(runs, 30)
