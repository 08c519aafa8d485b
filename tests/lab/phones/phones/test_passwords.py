"""No password opens a phone over the wifi in the whole life of a lab that says nothing about it.

The tests build on each other. phone-1 is adopted. phone-2 is not, and has the image's PIN.
"""

import itertools
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.lab.access import PASSWORD, cable, link, logs_in, port_for, wifi
from tests.support.lab.harness import LOOPBACK, NAME, ROOT, Lab, own_configuration

pytestmark = pytest.mark.slow

ADOPTED, STOCK = "phone-1", "phone-2"
KINDS = {ADOPTED: "doas", STOCK: "nura"}
PUBLIC = "147147"
KEY = ROOT / ".cloudlet" / "labs" / NAME / "id_ed25519"
SETTINGS = "/etc/ssh/sshd_config.d"
# postmarketOS asks for the password in both of SSH's ways. The owner has let root in, too.
OPEN = f"""set -e
printf '%s yes\\n' KbdInteractiveAuthentication PermitRootLogin >{SETTINGS}/50-postmarketos.conf
useradd --create-home guest
printf '%s:{PASSWORD}\\n' guest root | chpasswd
kill -HUP $(cat /run/sshd.pid)"""
_NETWORKS = (f"198.18.{number}" for number in itertools.count())


def configure(lab: Lab, **ssh: str) -> None:
    lab.configure(
        phones=own_configuration(len(KINDS))["cloudlet:phones"],
        ssh={"user": "cloudlet", "privateKeyFile": str(KEY), **ssh},
        stacks={},
        secrets=None,
    )
    command = lab.command("secret", "set", f"phonePasswords.{STOCK}")
    subprocess.run(command, input=PUBLIC.encode(), cwd=ROOT, env=lab.environment, check=True)


def neighbour_logs_in(lab: Lab, phone: str, **login: str) -> bool:
    """Each try comes from a new address, because sshd blocks one that fails often."""
    network = next(_NETWORKS)
    with link(lab, phone, "wlan1", network), port_for(phone, "wlan1", f"{network}.1") as port:
        return logs_in(port, **login)


def assert_closed(lab: Lab, phone: str, password: str = PASSWORD) -> None:
    assert not neighbour_logs_in(lab, phone, password=password)
    assert logs_in(wifi(lab, phone), KEY)
    with cable(lab, phone) as port:
        assert logs_in(port, password=password)


def pin(lab: Lab) -> str:
    return lab.on(STOCK, "cat /var/lib/cloudlet-pin").strip()


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    made = Lab(tmp_path_factory.mktemp("passwords"), len(KINDS))
    made.lab("down", "--keep-images").ok()
    made.lab("up", str(len(KINDS)), *(f"--kind={one}={kind}" for one, kind in KINDS.items())).ok()
    for phone in KINDS:
        made.on(phone, OPEN)
    made.on(STOCK, f"echo cloudlet:{PUBLIC} | chpasswd")
    configure(made)
    yield made
    made.lab("down", "--keep-images").ok()


def test_an_sshd_that_would_still_take_the_password_stops_adopt_before_the_wifi(lab: Lab) -> None:
    network = own_configuration(1)["cloudlet:phones"][ADOPTED]["address"].rpartition(".")[0]
    owners = f"Match Address {network}.0/24\\nAuthenticationMethods any\\n"
    lab.on(ADOPTED, f"printf '{owners}' >{SETTINGS}/05-owner.conf")
    refused = lab.operations("adopt", ADOPTED, "--cable", f"{LOOPBACK}:2201")
    lab.on(ADOPTED, f"rm {SETTINGS}/05-owner.conf; kill -HUP $(cat /run/sshd.pid)")
    assert refused.status == 1
    assert "sshd does not obey" in refused.output
    assert "joining wifi" not in refused.output
    for user in ("cloudlet", "root"):
        assert neighbour_logs_in(lab, ADOPTED, user=user)


def test_after_adopt_the_password_logs_in_over_the_cable_only(lab: Lab) -> None:
    with cable(lab, ADOPTED) as port:
        lab.operations("adopt", ADOPTED, "--cable", f"{LOOPBACK}:{port}").ok()
    assert not logs_in(wifi(lab, ADOPTED))
    assert_closed(lab, ADOPTED)


def test_root_is_closed_too_and_other_users_keep_their_logins(lab: Lab) -> None:
    assert not neighbour_logs_in(lab, ADOPTED, user="root")
    assert neighbour_logs_in(lab, ADOPTED, user="guest")


def test_up_closes_a_phone_that_was_never_adopted_and_says_where_its_new_pin_is(lab: Lab) -> None:
    printed = lab.up().ok().output
    (file,) = set(re.findall(rf"The PIN of {STOCK} is in (.+?), and", printed))
    assert Path(file).read_text().strip() == pin(lab) != PUBLIC
    assert pin(lab) not in printed
    Path(file).unlink()
    assert_closed(lab, ADOPTED)
    assert_closed(lab, STOCK, pin(lab))
    with cable(lab, STOCK) as port:
        assert not logs_in(port, password=PUBLIC)
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_after_down_the_password_is_closed_also_on_a_phone_that_had_no_rule(lab: Lab) -> None:
    lab.on(ADOPTED, f"rm {SETTINGS}/10-cloudlet.conf; kill -HUP $(cat /run/sshd.pid)")
    assert f"{SETTINGS}/10-cloudlet.conf" in lab.destroy().ok().output
    assert_closed(lab, ADOPTED)
    assert_closed(lab, STOCK, pin(lab))


def test_a_new_lab_that_allows_passwords_anywhere_opens_them_again(lab: Lab) -> None:
    before = pin(lab)
    configure(lab, allowPasswords="anywhere")
    lab.up().ok()
    assert neighbour_logs_in(lab, ADOPTED)
    assert neighbour_logs_in(lab, STOCK, password=before)


def test_the_plan_says_that_passwords_close_until_a_phone_that_was_off_is_closed(lab: Lab) -> None:
    closes = "password logins over the wifi close"
    configure(lab)
    assert closes in lab.operations("preview").ok().output
    lab.lab("stop", STOCK).ok()
    assert "still accepts its password over the wifi" in lab.up().ok().output
    assert_closed(lab, ADOPTED)
    lab.lab("start", STOCK).ok()
    assert closes in lab.operations("preview").ok().output
    lab.up().ok()
    assert_closed(lab, STOCK, pin(lab))
    lab.pulumi("preview", "--expect-no-changes").ok()
