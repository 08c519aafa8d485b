"""A DNS provider as slow as deSEC, behind a resolver that caches "no such record"."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lab.support.acme import AT, LONG, Internet, settings
from tests.lab.support.harness import wait_for
from tests.lab.support.https import NAMES

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

DOMAIN, TOKEN = "school.test", "right-7f3a9c41d2"
DELAY_SECONDS = 80
NAME_SERVER, RESOLVER = 53, 5353
STACK = "services: {web: {image: 'busybox:1', init: true, command: httpd -f}}"
VISIT = f"""
import socket, ssl, urllib.request
anyone = urllib.request.HTTPSHandler(context=ssl._create_unverified_context())
root = urllib.request.build_opener(urllib.request.ProxyHandler({{}}), anyone).open(
    "https://127.0.0.1:{15000 + LONG}/roots/0").read().decode()
with socket.create_connection(("{NAMES.phone(1).address}", 443), 5) as plain:
    secure = ssl.create_default_context(cadata=root).wrap_socket(plain, server_hostname="wiki.{DOMAIN}")
    print(secure.getpeercert()["subjectAltName"])
"""  # noqa: E501


@pytest.fixture(scope="module")
def internet(lab):
    acme = settings(LONG)
    # As a user writes it: nothing tells lego how to wait.
    del acme["environment"]["LEGO_DNS_PROPAGATION_DISABLE_ANS"]
    acme["environment"]["LEGO_DNS_RESOLVERS"] = f"{AT}:{RESOLVER}"
    (lab.folder / "wiki.yml").write_text(STACK)
    stacks = {"wiki": {"file": str(lab.folder / "wiki.yml")}}
    lab.configure(stacks=stacks, names={"wiki": "wiki_web:80"}, domain=DOMAIN, acme=acme)
    command = lab.command("secret", "set", "dnsToken")
    subprocess.run(command, input=TOKEN, text=True, env=lab.environment, check=True)
    lab.lab_up()
    made = Internet()
    made.start(TOKEN)
    made.run("cat >/delay", str(DELAY_SECONDS))
    assert wait_for(lambda: "Listening" in made.run(f"cat /{LONG}.log || true"), 60)
    yield made
    made.stop()


def has_record(internet, port):
    ask = f"busybox nslookup -type=txt _acme-challenge.{DOMAIN}. 127.0.0.1:{port} || true"
    answer = internet.run(ask)
    assert "timed out" not in answer
    return "text =" in answer


def test_a_certificate_arrives_although_its_record_comes_late_and_the_miss_is_cached(lab, internet):
    with ThreadPoolExecutor() as pool:
        up = pool.submit(lab.up)
        assert wait_for(lambda: up.done() or internet.orders(LONG), lab.seconds, pause=2)
        ordered = time.monotonic()
        assert not has_record(internet, RESOLVER)
        assert wait_for(lambda: up.done() or has_record(internet, NAME_SERVER), 300, pause=2)
        published = time.monotonic()
        assert not up.done(), up.result().output
        assert not has_record(internet, RESOLVER)
        up.result().ok()
    waited = time.monotonic() - ordered
    print(f"\nthe record after {published - ordered:.0f} s, the end of `up` after {waited:.0f} s")
    assert f"*.{DOMAIN}" in internet.run("python3 -", VISIT)
    assert internet.orders(LONG) == 1
