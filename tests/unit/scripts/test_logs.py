"""The script behind `logs`."""

import pytest

from components.remote import shell
from tests.support.fake_phone import calling


@pytest.mark.parametrize(("gone", "status"), [("old:gone", 0), ("gone", 1)])
def test_a_task_that_is_gone_hides_no_other_and_fails_only_if_it_should_run(phone, gone, status):
    phone.program("docker", '[ "$4" != gone ] && echo "$4"\n')
    done = phone.sh(calling(shell.text("logs.sh"), f"print_logs --tail=1 '{gone} old:a b'"))
    assert (done.stdout.split(), done.returncode) == (["a", "b"], status)
