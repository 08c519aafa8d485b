import pytest

from components.services.readiness.convergence import Progress
from components.services.readiness.explanation import explain


@pytest.mark.parametrize(
    ("error", "log", "advice"),
    [
        ("Range of CPUs is from 0.01 to 2.00", [], "write fewer cpus under the stack's limits"),
        ("non-zero exit (1)", ["fork failed: Resource temporarily unavailable"], "write more pids"),
    ],
)
def test_a_limit_that_cannot_work_is_named(error, log, advice):
    progress = Progress(running=0, desired=1, updating=False, failed={"task": error})
    assert advice in explain("notes_web", progress, log)


def test_a_phone_without_the_tunnel_device_gets_a_remedy():
    error = 'invalid mount config for type "bind": bind source path does not exist: /dev/net/tun'
    progress = Progress(running=0, desired=1, updating=False, failed={"task": error})
    assert "modprobe tun" in explain("vpn_client", progress, [])


@pytest.mark.parametrize(("failed", "is_named"), [({}, True), ({"task": "exit (1)"}, False)])
def test_a_pull_is_named_only_if_no_task_has_failed(failed, is_named):
    progress = Progress(running=0, desired=1, updating=False, preparing=1, failed=failed)
    assert ("still pulling" in explain("notes_web", progress, [])) is is_named
