"""Three managers with a protected database and a floating address get a new router, which costs
them their majority. The tests build on each other."""

import pytest

from tests.support.lab import floating_address, new_router, protected_stack
from tests.support.lab.daily_stack import problems
from tests.support.lab.new_router import sql

pytestmark = pytest.mark.slow

MANAGERS = ("phone-1", "phone-2", "phone-3")


@pytest.fixture(scope="module")
def home(lab):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "5"
    new_router.start(
        lab,
        dict.fromkeys(MANAGERS, "manager"),
        {"failover": True, "failoverSize": "400m"},
        floatingAddress=floating_address.ADDRESS,
    )
    protected_stack.await_standby(lab)
    # The standby does not have these rows yet.
    sql(lab, "create table numbers as select generate_series(1, 1000) as n")
    new_router.replace_router(lab)
    for phone in MANAGERS:
        new_router.adopt(lab, phone)
    return lab


def test_status_advises_take_over_which_brings_back_every_row(home):
    assert "`make take-over" in problems(home)["address-changed", ""]
    home.operations("take-over", "--yes").ok()
    assert sql(home, "select count(distinct n) from numbers") == "1000"


def test_the_name_leads_to_the_new_floating_address_with_the_old_root_certificate(home):
    new_router.assert_the_name_leads_to_the_page(home, home.value("floatingAddress"))
    assert floating_address.holders(home) == []


def test_one_more_phone_joins_and_the_database_has_a_standby_again(home):
    new_router.adopt(home, "phone-4")
    home.up().ok()
    new_router.assert_all_are_members_at_their_new_addresses(home)
    protected_stack.await_standby(home)
    assert protected_stack.poll(lambda: not problems(home), 120), problems(home)
