"""A lab of one phone gets a new router. The tests build on each other."""

import pytest

from tests.support.lab import new_router, small_swarm
from tests.support.lab.daily_stack import problems
from tests.support.lab.new_router import sql

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]


@pytest.fixture(scope="module")
def home(lab):
    new_router.start(lab, {"phone-1": "manager"}, {})
    sql(lab, "create table numbers as select generate_series(1, 1000) as n")
    create = "docker service create -qd --no-resolve-image --init"
    lab.on("phone-1", f"{create} --name mine busybox:1 sleep 1h")
    new_router.replace_router(lab)
    new_router.adopt(lab, "phone-1")
    return lab


def test_status_and_up_name_the_old_address(home):
    assert "`make take-over" in problems(home)["address-changed", ""]
    refused = home.up()
    assert refused.status
    assert "every manager has a new address" in refused.output


def test_status_still_names_it_after_the_step_that_ends_a_restore(home):
    address = new_router.new_address("phone-1")
    home.on("phone-1", f"docker swarm init --force-new-cluster --advertise-addr {address}")
    assert small_swarm.advertised(home, "phone-1") == address
    assert "`make take-over" in problems(home)["address-changed", ""]


def test_take_over_brings_back_every_row_and_the_name_with_its_root_certificate(home):
    done = home.operations("take-over", "--yes").ok()
    assert "- the service mine\n" in done.output
    assert sql(home, "select count(distinct n) from numbers") == "1000"
    new_router.assert_the_name_leads_to_the_page(home, new_router.new_address("phone-1"))
    assert ("address-changed", "") not in problems(home)


def test_one_more_phone_fails_with_the_cause_while_it_reaches_no_manager_and_then_joins(home):
    new_router.adopt(home, "phone-2")
    home.on("phone-2", small_swarm.MUTE)
    refused = home.up()
    print(f"the up with the failed join took {refused.seconds:.0f} s")
    manager = f"{new_router.new_address('phone-1')}:2377"
    assert (
        f"phone-2 cannot join the swarm, because it cannot connect to a manager at {manager}"
        in (refused.output)
    )
    home.on("phone-2", "nft delete table ip mute")
    home.up().ok()
    new_router.assert_all_are_members_at_their_new_addresses(home)
    assert problems(home) == {}
