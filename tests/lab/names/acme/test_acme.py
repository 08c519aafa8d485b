"""A certificate from an ACME authority, which the phones renew. With -s, it prints the figures."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from tests.support.lab.acme import AT, LONG, PEER, SECONDS, SHORT, Internet, settings
from tests.support.lab.harness import PHONES, Lab, command_lines, wait_for
from tests.support.lab.https import ADDRESS, Visitor, configure, make_authority

pytestmark = pytest.mark.slow

MANAGERS = PHONES[:3]
DOMAIN = "school.test"
WIKI, NOTES = f"https://wiki.{DOMAIN}/", f"https://notes.{DOMAIN}/"
TOKEN, WRONG_TOKEN, NEW_TOKEN = "right-7f3a$(id)'9c41d2", "wrong-51be08aa73", "renewed-c90e6d14"


def write(lab: Lab, pebble: int | None, token: str = TOKEN, **changes: Any) -> None:
    """The lab's file, with `acme` for this authority."""
    acme = None if pebble is None else settings(pebble)
    names = {"wiki": "wiki_web:80", "notes": "notes_web"}
    configure(lab, [*names], names=names, domain=DOMAIN, acme=acme, **changes)
    if acme:
        command = lab.command("secret", "set", "dnsToken")
        subprocess.run(command, input=token, text=True, env=lab.environment, check=True)


def served(lab: Lab, visitor: Visitor, phones: tuple[str, ...] = MANAGERS) -> set[str]:
    """The serial numbers of the phones' certificates; empty for one that the visitor refuses."""
    addresses = (lab.value("phones")[phone]["address"] for phone in phones)
    ask = f"wiki.{DOMAIN} 2>/dev/null"
    return {visitor.run(f"python3 - {address} {ask}", PEER).strip() for address in addresses}


def one_certificate(lab: Lab, visitor: Visitor, phones: tuple[str, ...] = MANAGERS) -> str:
    """The valid certificate that all these phones serve."""

    def agree() -> bool:
        seen[:] = served(lab, visitor, phones)
        return len(seen) == 1 and seen != [""]

    seen: list[str] = []
    assert wait_for(agree, 120), seen
    return seen[0]


def trust(visitor: Visitor, authority: int) -> None:
    visitor.trust(visitor.run(f"curl -sk --noproxy '*' https://{AT}:{15000 + authority}/roots/0"))


def warnings(lab: Lab) -> list[str]:
    problems = json.loads(lab.operations("status", "--json").output)["problems"]
    return [each["message"] for each in problems if each["kind"] == "certificate-expires"]


def files_with(lab: Lab, phone: str, text: str) -> list[str]:
    """Docker's data counts without its images."""
    docker = " ".join(f"/var/lib/docker/{each}" for each in ("containers", "swarm", "volumes"))
    places = f"/etc /run /tmp /home /root /var/log /var/lib/cloudlet* {docker}"
    return lab.on(phone, f"grep -rlsF -D skip --exclude-dir=docker {text} {places} || true").split()


@pytest.fixture(scope="module")
def internet(lab: Lab) -> Iterator[Internet]:
    write(lab, None)
    lab.lab_up()
    made = Internet()
    made.start(TOKEN)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def visitor(internet: Internet) -> Iterator[Visitor]:
    made = Visitor()
    made.arrive()
    made.run(f"echo nameserver {AT} >/etc/resolv.conf")
    yield made
    made.leave()


@pytest.fixture(scope="module")
def commands(lab: Lab) -> set[str]:
    """The command lines of the runs that had a token."""
    return set()


def test_a_wrong_token_fails_in_words_and_the_names_keep_what_they_had(
    lab: Lab, visitor: Visitor, commands: set[str]
) -> None:
    make_authority(lab)
    lab.up().ok()
    visitor.trust(visitor.run(f"curl -s --noproxy '*' http://{ADDRESS}/root.crt"))
    before, tasks = one_certificate(lab, visitor), lab.tasks()
    write(lab, LONG, WRONG_TOKEN)
    with command_lines(lab) as seen:
        failed = lab.up()
    commands |= seen
    print(failed.output)
    assert failed.status
    assert f"lego got no certificate for *.{DOMAIN}" in failed.output
    assert "the token [secret] is not valid" in failed.output
    assert "Check cloudlet:dnsToken" in failed.output
    assert "Traceback" not in failed.output
    assert (served(lab, visitor), lab.tasks()) == ({before}, tasks)
    assert [file for phone in PHONES for file in files_with(lab, phone, WRONG_TOKEN)] == []


def test_a_browser_that_trusts_only_the_authority_opens_two_applications(
    lab: Lab, internet: Internet, visitor: Visitor, commands: set[str]
) -> None:
    assert internet.orders(LONG) == 1
    tasks, ports = lab.tasks(), lab.on("phone-1", "nft list ruleset 2>/dev/null | grep -c dport; :")
    write(lab, LONG, authority=None)
    with command_lines(lab) as seen:
        lab.up().ok()
    commands |= seen
    assert (internet.orders(LONG), lab.tasks()) == (2, tasks)
    assert lab.on("phone-1", "nft list ruleset 2>/dev/null | grep -c dport; :") == ports
    assert visitor.browse(WIKI) == [{"error": "net::ERR_CERT_AUTHORITY_INVALID"}]
    trust(visitor, LONG)
    assert visitor.browse(WIKI, NOTES) == [
        {"url": url, "title": f"Welcome to {app}", "heard": f"{app} heard hello", "uploaded": True}
        for app, url in (("wiki", WIKI), ("notes", NOTES))
    ]
    one_certificate(lab, visitor)
    page = visitor.get(f"https://lab.{DOMAIN}/")
    assert WIKI in page
    assert "root.crt" not in page
    assert warnings(lab) == []


def test_the_token_is_in_no_log_command_line_report_or_state_and_on_no_worker(
    lab: Lab, commands: set[str]
) -> None:
    report = lab.folder / "report.txt"
    lab.operations("report", "--file", str(report)).ok()
    assert "lego got no certificate" in report.read_text()
    assert any("/lego" in line and "--accept-tos" in line for line in commands)
    texts = {str(file): file.read_text() for file in lab.folder.rglob("*") if file.is_file()}
    texts |= {"output": lab.output, "state": lab.export(), "commands": "\n".join(commands)}
    for part in ("9c41d2", WRONG_TOKEN, "PRIVATE KEY"):
        assert [name for name, text in texts.items() if part in text] == [], part
    for phone in MANAGERS:
        assert files_with(lab, phone, "9c41d2") == ["/var/lib/cloudlet/acme/settings"]
        assert lab.on(phone, "stat -c '%a %U' /var/lib/cloudlet/acme/settings") == "600 root\n"
    assert files_with(lab, "phone-4", "9c41d2") == []
    assert "acme" not in lab.on("phone-4", "ls /var/lib /var/lib/cloudlet")


def test_a_second_up_and_a_repair_order_no_certificate(
    lab: Lab, internet: Internet, visitor: Visitor
) -> None:
    before = internet.orders(LONG), one_certificate(lab, visitor)
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    lab.on("phone-2", "rc-service cloudlet-acme stop; rm -r /var/lib/cloudlet-acme")
    lab.pulumi("refresh", "--yes", "--skip-preview").ok()
    assert "phone-2: the service cloudlet-acme does not run" in lab.up().ok().output
    lab.on("phone-2", "rc-service cloudlet-acme status")
    assert (internet.orders(LONG), one_certificate(lab, visitor)) == before


def test_a_new_manager_gets_the_certificate_and_a_new_worker_loses_it(
    lab: Lab, internet: Internet, visitor: Visitor
) -> None:
    before = internet.orders(LONG), one_certificate(lab, visitor)
    phones = lab.value("phones")
    phones["phone-4"]["role"], phones["phone-3"]["role"] = "manager", "worker"
    write(lab, LONG, phones=phones)
    lab.up().ok()
    assert one_certificate(lab, visitor, ("phone-1", "phone-2", "phone-4")) == before[1]
    assert files_with(lab, "phone-3", "9c41d2") == []
    assert "acme" not in lab.on("phone-3", "ls /var/lib /var/lib/cloudlet")
    assert internet.orders(LONG) == before[0]


def test_down_and_up_and_a_take_over_order_no_certificate(
    lab: Lab, internet: Internet, visitor: Visitor
) -> None:
    before = internet.orders(LONG), one_certificate(lab, visitor, MANAGERS[:2])
    lab.destroy().ok()
    assert [file for phone in PHONES for file in files_with(lab, phone, "9c41d2")] == []
    write(lab, LONG)
    lab.up().ok()
    assert (internet.orders(LONG), one_certificate(lab, visitor)) == before
    # As `take-over` does; its `up` would start the simulated lab dev.
    lab.pulumi("stack", "rm", "--force", "--yes", "--preserve-config").ok()
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert (internet.orders(LONG), one_certificate(lab, visitor)) == before


def test_the_phones_renew_twice_without_up_once_while_the_leader_is_off(
    lab: Lab, internet: Internet, visitor: Visitor
) -> None:
    write(lab, SHORT)
    lab.up().ok()
    trust(visitor, SHORT)
    first = one_certificate(lab, visitor)
    leads = "docker node inspect -f '{{.ManagerStatus.Leader}}' self"
    (leader,) = (phone for phone in MANAGERS if "true" in lab.on(phone, leads))
    others = tuple(phone for phone in MANAGERS if phone != leader)
    # How long the floating address needs to leave a dead phone is no matter of the certificate.
    with visitor.watching(WIKI, "the first renewal") as answered:
        assert wait_for(lambda: first not in served(lab, visitor), SECONDS[SHORT])
    assert answered
    assert all(answered)
    lab.lab("kill", leader).ok()
    assert wait_for(lambda: "<form" in visitor.get(WIKI), 30)
    with visitor.watching(WIKI, "a renewal while the leader is off") as answered:
        second, orders = served(lab, visitor, others), internet.orders(SHORT)
        assert wait_for(lambda: not second & served(lab, visitor, others), SECONDS[SHORT])
    assert answered
    assert all(answered)
    assert internet.orders(SHORT) > orders
    lab.lab("start", leader).ok()
    one_certificate(lab, visitor)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_while_the_authority_is_down_the_certificate_stays_and_status_warns(
    lab: Lab, internet: Internet, visitor: Visitor
) -> None:
    old = one_certificate(lab, visitor)
    assert wait_for(lambda: old not in served(lab, visitor), SECONDS[SHORT])
    internet.run("touch /down")
    before = one_certificate(lab, visitor)
    expires, life = map(int, lab.on("phone-1", "cat /var/lib/cloudlet/acme/validity").split())
    assert warnings(lab) == []
    write(lab, SHORT, NEW_TOKEN)
    internet.accept(NEW_TOKEN)
    lab.up().ok()
    time.sleep(max(expires - life / 4 - time.time(), 0))
    assert served(lab, visitor) == {before}
    warned = warnings(lab)
    print(*warned, sep="\n")
    assert len(warned) == len(MANAGERS)
    assert any("lego failed" in each and AT in each for each in warned)
    internet.run("rm /down")
    assert wait_for(lambda: not {before, ""} & served(lab, visitor), SECONDS[SHORT])
    assert warnings(lab) == []


def test_without_acme_the_lab_signs_again_and_no_phone_has_the_token(
    lab: Lab, visitor: Visitor
) -> None:
    write(lab, None)
    make_authority(lab)
    lab.up().ok()
    assert "cloudlet:authority" in yaml.safe_load(lab.config.read_text())["config"]
    visitor.trust(visitor.run(f"curl -s --noproxy '*' http://{ADDRESS}/root.crt"))
    one_certificate(lab, visitor)
    assert [file for phone in PHONES for file in files_with(lab, phone, NEW_TOKEN)] == []
    assert [phone for phone in PHONES if "renew_cert" in lab.on(phone, "ps -eo args")] == []
