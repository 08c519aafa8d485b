"""A new `certificateExpiry` rotates the join tokens, from which the failover keys derive."""

from datetime import timedelta

import pytest
from cryptography import x509

from components.storage.backups import scheduled_backups
from tests.support.lab import marker_stack, small_swarm
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

CERTIFICATE = "/var/lib/docker/swarm/certificates/swarm-node.crt"


def hours_valid(lab, phone):
    own = x509.load_pem_x509_certificates(lab.on(phone, f"cat {CERTIFICATE}").encode())[0]
    # Swarm backdates a certificate by an hour.
    return (own.not_valid_after_utc - own.not_valid_before_utc) / timedelta(hours=1) - 1


def assert_applied(lab, hours):
    phones, outputs = [*lab.value("phones")], lab.outputs(secrets=True)
    assert {hours_valid(lab, phone) for phone in phones} == {hours}
    for role in ("worker", "manager"):
        token = small_swarm.ask(lab, f"docker swarm join-token -q {role}").strip()
        assert outputs[f"{role}JoinToken"] == token
    key = scheduled_backups.public_keys(outputs["managerJoinToken"], phones[:1]).split()[1]
    assert all(key in lab.on(phone, "cat /root/.ssh/authorized_keys") for phone in phones)
    lab.pulumi("preview", "--expect-no-changes").ok()


def test_a_new_expiry_reaches_each_phone_after_a_kill_and_restarts_no_task(lab):
    marker_stack.await_standby(lab)
    before = marker_stack.containers(lab)
    change_settings(lab, swarm={"certificateExpiry": "43800h"})
    lab.kill_up_when("renewing the phones' certificates", later=0.5)
    lab.up().ok()
    assert_applied(lab, 43800)
    assert marker_stack.containers(lab) == before
