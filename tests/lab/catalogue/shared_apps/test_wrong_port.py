"""An edit of only a hostname's port succeeds only if the service listens there."""

import pytest

from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import PAGE_IN_VOLUME

pytestmark = pytest.mark.slow

ASK = "curl -fksS --resolve page-dev.local:443:127.0.0.1 https://page-dev.local/"


def test_a_wrong_port_fails_and_the_hostname_keeps_its_route(lab, own_stack, monkeypatch):
    page = f"{own_stack.name}_page"
    # A published port would come and go with the hostname's, and so restart the task.
    own_stack.write(PAGE_IN_VOLUME.replace('ports: ["8000:8000"]', ""))
    change_settings(lab, names={"page": f"{page}:8000"})
    lab.lab_up()
    make_authority(lab)
    lab.up().ok()
    tasks = lab.tasks()

    monkeypatch.setitem(lab.environment, "CLOUDLET_LISTEN_TIMEOUT", "5")
    change_settings(lab, names={"page": f"{page}:8001"})
    failed = lab.pulumi("up", "--yes")
    assert failed.status
    assert "did you mean port 8000" in failed.output
    assert (lab.on("phone-1", ASK), lab.tasks()) == ("hello\n", tasks)

    change_settings(lab, names={"page": f"{page}:8000"})
    lab.up().ok()
    lab.pulumi("preview", "--expect-no-changes").ok()
