"""One small lab gets a new phone and newer packages, and then loses two of its three managers."""

import pytest

from tests.lab.support import newer_packages, small_swarm
from tests.lab.support.floating_address import ADDRESS, MANAGERS, PAGE, answers, holders
from tests.lab.support.harness import LOOPBACK, wait_for


@pytest.fixture(scope="module")
def page(lab):
    (lab.folder / "page.yml").write_text(PAGE)
    stacks = {"page": {"file": str(lab.folder / "page.yml")}}
    roles = dict.fromkeys(MANAGERS, "manager")
    small_swarm.configure(lab, roles, stacks=stacks, floatingAddress=ADDRESS)
    lab.operations("adopt", "phone-4", "--cable", f"{LOOPBACK}:2204").ok()
    lab.kill_up_when("Membership swarm-phone-2 creating")
    lab.up().ok()
    return lab


def test_the_up_after_a_killed_one_goes_on(page):
    assert "was killed: removing its lock" in page.output
    assert len(small_swarm.members(page)) == 4


def test_an_adopted_phone_is_in_the_labs_file_and_in_the_swarm(page):
    assert page.value("phones")["phone-4"]["hostKey"].startswith("ssh-ed25519 ")
    assert small_swarm.members(page)["phone-4"].startswith("worker active ready")


def test_an_upgraded_phone_has_the_newer_package_and_is_in_service_again(page):
    newer_packages.offer(page, "phone-4", "newer", "echo 2 >/etc/newer")
    page.operations("upgrade", "phone-4").ok()
    assert page.on("phone-4", "cat /etc/newer") == "2\n"
    assert small_swarm.members(page)["phone-4"].startswith("worker active ready")


def test_the_page_answers_at_the_floating_address_when_its_phone_dies(page):
    assert wait_for(lambda: holders(page) == ["phone-1"], 60), holders(page)
    page.lab("kill", "phone-1").ok()
    assert wait_for(lambda: len(holders(page, MANAGERS[1:])) == 1, 30)
    assert wait_for(lambda: answers(page), 30)


def test_the_last_manager_recovers_the_swarm_with_its_services(page):
    page.lab("kill", "phone-2").ok()
    ask = "docker service ls --format {{.Name}} || true"
    # A leader gives its list until it has missed the others.
    assert wait_for(lambda: not page.on("phone-3", ask), 60)
    page.operations("recover", "phone-3", "--yes").ok()
    assert page.on("phone-3", ask) == "page_page\n"
