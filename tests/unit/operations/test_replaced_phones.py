"""The end of `up`, when a phone is no longer the one that cloudlet set up."""

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.lifecycle import after_up
from cloudlet.operations.recorded import RecordedState
from components.remote import logins
from components.remote.ssh import HostKeyError, UnreachableError
from tests.support.operations_samples import lab


def test_up_fails_for_a_replaced_phone_but_not_for_one_that_is_off(tmp_path, monkeypatch):
    errors = {
        "phone-1": UnreachableError("phone-1 does not answer"),
        "phone-2": HostKeyError("phone-2 shows a different host key", "new"),
    }

    def connect(host):
        raise errors[host.name]

    made = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    recorded = RecordedLab(**vars(made), recorded=RecordedState())
    monkeypatch.setattr(after_up.checked_lab, "read", lambda *_: recorded)
    monkeypatch.setattr(logins, "connect", connect)
    with pytest.raises(OperationError, match=r"^phone-2 shows a different host key$"):
        after_up.show(made.stack, recorded.recorded)
    errors["phone-2"] = errors["phone-1"]
    after_up.refuse_replaced_phones(recorded)
