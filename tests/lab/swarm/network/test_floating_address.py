"""An address that outlives the phone that has it."""

from __future__ import annotations

import pytest

from tests.lab.support.floating_address import ADDRESS, MANAGERS, PAGE, answers, holders
from tests.lab.support.harness import Lab, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def page(lab: Lab) -> Lab:
    """A page on the entry phone, whose address moves."""
    (lab.folder / "page.yml").write_text(PAGE)
    lab.configure(stacks={"page": {"file": str(lab.folder / "page.yml")}}, floatingAddress=ADDRESS)
    lab.up().ok()
    return lab


def test_one_manager_has_the_address_and_the_page_answers_there(page: Lab) -> None:
    assert wait_for(lambda: holders(page) == ["phone-1"], 60), holders(page)
    assert wait_for(lambda: answers(page), 30)
    page.pulumi("preview", "--expect-no-changes").ok()


def test_another_manager_serves_the_page_when_the_entry_phone_dies(page: Lab) -> None:
    page.lab("stop", "phone-1").ok()
    others = MANAGERS[1:]
    assert wait_for(lambda: len(holders(page, others)) == 1, 30)
    assert wait_for(lambda: answers(page), 30)
    page.lab("start", "phone-1").ok()
    assert wait_for(lambda: holders(page) == ["phone-1"], 300), holders(page)
    assert wait_for(lambda: answers(page), 30)


def test_a_stopped_keepalived_is_named_by_a_refresh_and_repaired(page: Lab) -> None:
    page.on("phone-1", "rc-service cloudlet-address stop")
    page.pulumi("refresh", "--yes", "--skip-preview").ok()
    planned = page.pulumi("preview").ok().output
    assert "phone-1: keepalived does not run; `make up` repairs it" in planned
    page.up().ok()
    assert "started" in page.on("phone-1", "rc-service cloudlet-address status 2>&1")


def test_no_phone_keeps_the_address_when_the_setting_is_gone(page: Lab) -> None:
    page.configure(stacks=page.value("stacks"))
    page.up().ok()
    assert holders(page) == []
    left = [phone for phone in MANAGERS if "keepalived" in page.on(phone, "ps -eo comm")]
    assert left == []
