"""What commands say about a lab whose phones do not exist. No test here starts a phone."""

from __future__ import annotations

import pytest

from tests.support.lab.harness import Lab
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.promise("mistakes")


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("drill-reboot", "phone-9"), "has no phone 'phone-9'; it has phone-1, phone-2"),
        (("recover", "phone-1", "--yes"), "ssh.privateKeyFile: "),
        (("backup",), "no manager can list the swarm's nodes"),
        (("restore", "README.md"), "README.md is not a backup: it is not encrypted with age"),
    ],
)
def test_what_cannot_be_done_is_one_sentence(
    empty: Lab, arguments: tuple[str, ...], sentence: str
) -> None:
    done = empty.operations(*arguments)
    assert done.status == 1
    assert sentence in done.output
    assert "Traceback" not in done.output


def test_a_preview_warns_of_four_managers_with_what_they_cost(empty: Lab) -> None:
    phones = empty.value("phones")
    change_settings(empty, phones={name: it | {"role": "manager"} for name, it in phones.items()})
    try:
        shown = empty.pulumi("preview").ok().output
    finally:
        change_settings(empty, phones=phones)
    assert "4 managers survive the loss of 1, and 3 do the same; choose 3" in shown
