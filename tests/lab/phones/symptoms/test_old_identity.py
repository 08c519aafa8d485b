"""A fault that Docker has before 29.9, and so on a Raspberry Pi with Debian."""

import pytest

from tests.support.lab import self_repair
from tests.support.lab.harness import DEBIANS_KINDS
from tests.support.lab.self_repair import daemons, heals, restarted

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def web(tmp_path_factory, removed_at_the_end):
    return self_repair.deploy_on(DEBIANS_KINDS, tmp_path_factory.mktemp("identity"))


@pytest.mark.parametrize("phone", ["phone-2", "phone-3"], ids=["openrc", "systemd"])
def test_a_docker_that_took_its_old_identity_for_a_successor_finds_all_names_again(web, phone):
    self_repair.await_calm(web)
    before = daemons(web)
    heals(web, self_repair.lose_own_identity(web, phone, frozen="phone-4"))
    assert restarted(web, before) == [phone]
