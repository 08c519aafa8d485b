"""HTTPS under a domain, with the lab's own authority and with certificates from an ACME authority.

names/acme has the faults of ACME, and the secrecy of its token.
"""

import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.lab.acme import AT, LONG, PEER, SECONDS, SHORT, Internet, settings
from tests.support.lab.harness import wait_for
from tests.support.lab.https import ADDRESS, NAMES
from tests.support.lab.public_lab import DOMAIN, MANAGERS, NOTES, WIKI, resolve, trust_the_lab
from tests.support.lab.pulumi_lab import replace
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

TOKEN = "right-7f3a9c41d2"
LIFE_SECONDS = 90
NAME_SERVER, RESOLVER = 53, 5353
# With this variable, lego waits for cloudlet's default of three minutes. deSEC needs 80 s.
DNS_DELAY = os.environ.get("CLOUDLET_DNS_DELAY")
PEERS_NAMES = PEER.replace("serialNumber", "subjectAltName")


@pytest.fixture(scope="class")
def internet(lab):
    # The phones keep their account and certificate, which a new authority does not know.
    for phone in MANAGERS:
        lab.on(phone, "rm -rf /var/lib/cloudlet-acme")
    lab.on("phone-1", "docker config ls -q -f name=cloudlet-acme | xargs -r docker config rm")
    made = Internet()
    made.start(TOKEN, SECONDS | {SHORT: LIFE_SECONDS})
    for authority in SECONDS:
        log = f"cat /{authority}.log || true"
        assert wait_for(lambda log=log: "Listening" in made.run(log), 60)
    yield made
    made.stop()


def use_acme(lab, acme):
    change_settings(lab, acme=acme, authority=None)
    command = lab.command("secret", "set", "dnsToken")
    subprocess.run(command, input=TOKEN, text=True, env=lab.environment, check=True)


def trust(visitor, authority):
    visitor.trust(visitor.run(f"curl -sk --noproxy '*' https://{AT}:{15000 + authority}/roots/0"))


def served(visitor):
    """The serial numbers of the managers' certificates; empty for one that the visitor refuses."""
    asks = (f"python3 - {NAMES.phone_named(it).address} wiki.{DOMAIN}" for it in MANAGERS)
    return {visitor.run(ask, PEER).strip() for ask in asks}


def has_record(internet, port):
    ask = f"busybox nslookup -type=txt _acme-challenge.{DOMAIN}. 127.0.0.1:{port} || true"
    answer = internet.run(ask)
    assert "timed out" not in answer
    return "text =" in answer


@pytest.mark.promise("domain")
def test_each_manager_serves_the_domains_applications_to_a_visitor_who_trusts_the_lab(visitor):
    resolve(visitor, ADDRESS)
    trust_the_lab(visitor)
    assert "<title>wiki<" in visitor.get(WIKI)
    assert "<title>notes<" in visitor.get(NOTES.replace("https", "http"), "--location")
    assert NOTES in visitor.get(f"https://lab.{DOMAIN}/")
    (serial,) = served(visitor)
    assert serial


@pytest.mark.promise("certificates")
class TestACertificateFromAnAuthority:
    def test_up_orders_it_and_restarts_no_task(self, lab, internet):
        tasks = lab.tasks()
        use_acme(lab, settings(SHORT))
        lab.up().ok()
        assert internet.orders(SHORT)
        assert lab.tasks() == tasks

    def test_replacing_its_resources_restarts_no_task(self, lab):
        tasks = lab.tasks()
        output = replace(lab, "**:Acme::**").ok().output
        assert {*re.findall(r":Acme (\S+)-acme replaced", output)} == {*MANAGERS}
        assert lab.tasks() == tasks

    def test_the_phones_renew_it_without_up_while_a_browser_uses_the_lab(self, internet, visitor):
        resolve(visitor, ADDRESS)
        trust(visitor, SHORT)
        first = served(visitor)
        assert "" not in first
        assert f"*.{DOMAIN}" in visitor.run(f"python3 - {ADDRESS} wiki.{DOMAIN}", PEERS_NAMES)
        with visitor.watching(WIKI, "a renewal") as answered:
            assert visitor.browse(NOTES) == [
                {
                    "url": NOTES,
                    "title": "Welcome to notes",
                    "heard": "notes heard hello",
                    "uploaded": True,
                }
            ]
            assert wait_for(lambda: not {*first, ""} & served(visitor), LIFE_SECONDS, pause=2)
        assert answered
        assert all(answered)
        assert internet.orders(SHORT) > 1


def test_a_certificate_arrives_although_its_record_comes_late_and_the_miss_is_cached(
    lab, internet, visitor
):
    acme = settings(LONG)
    del acme["environment"]["LEGO_DNS_PROPAGATION_DISABLE_ANS"]
    acme["environment"]["LEGO_DNS_RESOLVERS"] = f"{AT}:{RESOLVER}"
    if not DNS_DELAY:
        acme["environment"]["LEGO_DNS_PROPAGATION_WAIT"] = "12s"
    internet.run("cat >/delay", DNS_DELAY or "6")
    use_acme(lab, acme)
    with ThreadPoolExecutor() as pool:
        up = pool.submit(lab.up)
        assert wait_for(lambda: up.done() or internet.orders(LONG), lab.seconds)
        assert not has_record(internet, RESOLVER)
        assert wait_for(lambda: up.done() or has_record(internet, NAME_SERVER), 300)
        assert not up.done(), up.result().output
        assert not has_record(internet, RESOLVER)
        up.result().ok()
    trust(visitor, LONG)
    (serial,) = served(visitor)
    assert serial
    assert internet.orders(LONG) == 1
