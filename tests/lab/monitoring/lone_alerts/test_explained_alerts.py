"""A lab of one postmarketOS phone says what is wrong: with a page, a backup, and its system."""

import json

import pytest

from cloudlet.simulator import kinds
from tests.support.lab import copies
from tests.support.lab.advice import follow
from tests.support.lab.daily_stack import named
from tests.support.lab.harness import Lab, wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.monitoring import owner  # noqa: F401  (a fixture)
from tests.support.lab.newer_packages import offer
from tests.support.lab.watched_lab import MESSAGE_SECONDS, copy_stack

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE, VOLUME = "phone-1", "shop_files"
SITE = """
services:
  site:
    image: busybox:1
    command:
      - sh
      - -c
      - |
        mkdir /tmp/cgi-bin && cd /tmp/cgi-bin
        printf '%s\\n' '#!/bin/sh' '[ ! -e /tmp/broken ] || echo Status: 500 Broken' \\
          'echo Content-Type: text/plain' echo >index.cgi
        chmod +x index.cgi
        httpd -p 80 -h /tmp; trap exit TERM; sleep 9999999 & wait
    volumes: ["files:/files"]
    deploy:
      labels:
        cloudlet.backup.files: >-
          if [ -e /tmp/broken ]; then echo hunter2 >&2; false; else tar -C /files -c .; fi
volumes:
  files:
"""
OF_TESTS = {"TestAlert", "MessagesFail"}
IN_SITE = "docker exec $(docker ps -q -f name=_site) "
RECORD = "/var/lib/cloudlet/packages"
MONTH_AGO = "$(($(date +%s) - 31 * 86400))"
# Ends the hour that the program waits before it next looks.
LOOK_NOW = f"""
rm -f {RECORD}/state
for program in $(pgrep -f 'check-package[s]'); do
    for pause in $(pgrep -P "$program" -x sleep); do kill "$pause"; done
done
"""
STALE = "/var/lib/phone/stale-repository"
OLD_RELEASE = """
cp /etc/os-release /var/tmp/os-release
printf '%s\\n' ID=postmarketos VERSION_ID=v25.12 'PRETTY_NAME="pmOS v25.12"' >/etc/os-release
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory, removed_at_the_end):
    made = Lab(tmp_path_factory.mktemp("lab"), 1)
    made.kinds = {PHONE: str(kinds.parse("nura"))}
    (made.folder / "shop.yml").write_text(SITE)
    made.configure(
        stacks={
            "shop": {"file": str(made.folder / "shop.yml")},
            "monitoring": {"files": copy_stack(made.folder / "stack")},
        },
        names={"site": {"service": "shop_site:80", "login": True}},
        domain="example.org",
        backup={"every": "12h"},
        registry=None,
    )
    made.lab_up("--blank")
    return made


@pytest.fixture(scope="module")
def told(lab, owner):  # noqa: F811
    lab.pulumi(
        "config", "set", "--secret", "--path", "cloudlet:secrets.ALERTS_TO", owner.address
    ).ok()
    make_authority(lab)
    lab.up().ok()
    return owner


def pending(lab):
    (phone,) = json.loads(lab.operations("status", "--json").ok().output)["phones"]
    return phone["pendingUpdates"]


def test_a_test_alert_arrives_each_time(lab, told):
    for count in (1, 2):
        lab.operations("alert-test").ok()
        assert sum("This is a test" in text for text in told.texts) == count


def test_the_phone_finds_its_updates_by_itself_and_installs_none(lab, told):
    offer(lab, PHONE, "radio", "touch /var/tmp/radio")
    lab.on(PHONE, LOOK_NOW)
    assert wait_for(lambda: pending(lab) == 1, 60)
    lab.on(PHONE, "test ! -e /var/tmp/radio")


def test_the_owner_hears_each_cause_and_no_secret(lab, told):
    # The proxy starts last, for which the short timers do not wait.
    told.told.difference_update({("PageSilent", PHONE), ("ServiceDown", "cloudlet-names_proxy")})
    assert {alert for alert, _ in told.told} <= OF_TESTS
    lab.on(PHONE, f"{IN_SITE} touch /tmp/broken")
    copies.make_due(lab, PHONE, VOLUME, touch=False)
    lab.on(PHONE, f"sed -i 's/^[0-9]*/'{MONTH_AGO}/ {RECORD}/pending; {OLD_RELEASE}")
    lab.on(PHONE, f"sed -i 's/known=.*/known='{MONTH_AGO}/ {RECORD}/state; touch {STALE}")
    listed = lab.operations("upgrade", "--list")
    assert (listed.status, f"{PHONE}: unknown" in listed.output) == (1, True)
    of_phone = ("CopyFailed", "UpdatesPending", "UpdatesUnknown", "ReleaseEnded")
    wanted = {("PageFails", "shop_site"), *((alert, PHONE) for alert in of_phone)}
    print(copies.failure(lab, PHONE, VOLUME))
    assert wait_for(lambda: told.told >= wanted, MESSAGE_SECONDS), wanted - told.told
    texts = "\n".join(told.texts)
    assert "site.example.org answers with HTTP 500" in texts
    assert f"{VOLUME} has failed: its backup command has failed." in texts
    assert "hunter2" not in texts
    assert {alert for alert, _ in told.told - wanted} <= OF_TESTS


def test_status_sees_the_error_behind_the_login(lab, told):
    named(lab, "page-silent", "site", "reports the error 500")


def test_a_refused_test_alert_fails_with_the_reason(lab, told):
    told.refuses_tests.set()
    refused = lab.operations("alert-test")
    assert (refused.status, "404" in refused.output) == (1, True), refused.output
    assert told.address not in refused.output


def test_the_phone_asks_a_page_at_its_own_port(lab, told):
    measured = lab.on(PHONE, "docker exec $(docker ps -qf name=node-exp) cat /dev/shm/phone.prom")
    assert 'page="The last day",on="phone-1",service="monitoring_page"} 200' in measured, measured


def test_the_advice_for_an_old_system_works(lab, told):
    by_hand = {"DNS": lambda: lab.on(PHONE, f"rm {STALE}")}
    follow(lab, "packages-unknown", PHONE, "31 days", by_hand=by_hand)

    def upgrade_release():
        lab.on(PHONE, "cat /var/tmp/os-release >/etc/os-release")
        lab.operations("upgrade", "--list").ok()

    follow(lab, "release-ended", PHONE, "v25.12", by_hand={"upgrade the phone": upgrade_release})
    by_hand = {"installs": lambda: lab.operations("upgrade", "--unattended").ok()}
    follow(lab, "packages-outdated", PHONE, "for 31 days", by_hand=by_hand, commands=False)
    lab.on(PHONE, "test -e /var/tmp/radio")
    assert pending(lab) == 0
