"""One phone's copy of the record of deployments."""

import pytest

from tests.support.fake_phone import FakePhone

RECORD = "var/lib/cloudlet/deployments"


@pytest.fixture(params=["busybox", "dash"])
def phone(request, tmp_path):
    return FakePhone(tmp_path, request.param)


def test_any_text_comes_back_unchanged_and_only_root_reads_it(phone):
    phone.write("var/lib/cloudlet/last-change", "5 a b anna@a\n")
    assert phone.succeeds("deployments.sh", "read") == ""
    text = '{"subject":"$(false) `false` it\'s \\n %s"}\n{}'
    phone.succeeds("deployments.sh", "write", RECORD=text)
    assert phone.succeeds("deployments.sh", "read").strip() == text
    assert (phone.root / RECORD).stat().st_mode & 0o777 == 0o600


def test_a_phone_that_is_in_no_lab_gets_no_record(phone):
    phone.fails("deployments.sh", "write", RECORD="{}")
    assert not (phone.root / RECORD).parent.exists()


def test_an_unreadable_record_is_not_an_empty_one(phone):
    (phone.root / RECORD).mkdir(parents=True)
    phone.fails("deployments.sh", "read")
