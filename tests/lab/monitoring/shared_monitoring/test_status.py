"""`status --check` gives no false alarm, and sees a service that runs only now and then."""

import os
import re

import pytest
import yaml

from tests.support.lab.daily_stack import SERVICES, end_of_up, named, problems
from tests.support.lab.harness import wait_for
from tests.support.lab.self_repair import service

pytestmark = pytest.mark.slow

RUNS = int(os.environ.get("CLOUDLET_STATUS_RUNS", "3"))


class TestAStackWithAPageAVolumeAndAJob:
    def test_each_status_passes_from_the_end_of_up(self, lab, own_stack):
        services = SERVICES | {"loop": service("phone-3")}
        own_stack.write(yaml.safe_dump({"services": services, "volumes": {"data": {}}}))
        lab.up().ok()
        assert not re.search("warning|error:", end_of_up(lab))
        for _ in range(RUNS):
            first = lab.operations("status", "--check").ok().output.splitlines()[0]
            assert first == "The lab dev is healthy: 4 phones, 12 services, 1 page."

    def test_a_service_that_keeps_restarting_is_named_even_while_it_runs(self, lab, own_stack):
        """On the phone with systemd, whose Docker logs to the journal."""
        name = f"{own_stack.name}_loop"
        failing = "--restart-delay 1s --args 'sh -c \"sleep 6; exit 7\"'"
        lab.on("phone-1", f"docker service update -d --no-resolve-image {failing} {name}")
        named(lab, "service-restarts", name, "on phone-3 with: task: non-zero exit (7)")
        assert wait_for(lambda: lab.on("phone-3", f"docker ps -q -f name={name}"), 30)
        assert ("service-restarts", name) in problems(lab)
