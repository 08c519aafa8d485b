"""The stack `monitoring` in a shared lab, beside a small stack that it watches."""

import json
import os
import re
import shutil
from contextlib import contextmanager

from tests.support.lab.harness import PHONES, ROOT
from tests.support.lab.monitoring import FLASH
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import STILL

# With this variable, the stack has its usual timers. tests/unit/monitoring always checks those.
CALM_SECONDS = int(os.environ.get("CLOUDLET_CALM_SECONDS", "0"))
# How long a minute of the stack's timers lasts.
MINUTE = 60 if CALM_SECONDS else 6
# A rule waits for up to five minutes before it believes what it sees.
MESSAGE_SECONDS = 720 if CALM_SECONDS else 120
HOURLY = """
services:
  hourly:
    image: busybox:1
    command: "true"
    deploy:
      restart_policy: {delay: 1h}
      placement: {constraints: [node.labels.cloudlet.phone == phone-1]}
"""
_RESEND_DELAY = f"--rules.alert.resend-delay={MINUTE}s"
_SHORT_TIMERS = (
    ("prometheus.yml", r"_interval: 30s", "_interval: 5s"),
    ("measure.sh", r"sleep 60", f"sleep {MINUTE}"),
    ("rules.yml", r"(?<=for: )\dm|(?<=\[)5m", lambda it: f"{int(it[0][0]) * MINUTE}s"),
    ("alertmanager.sh", r"1m, repeat_interval: 4m", "5s, repeat_interval: 10s"),
    ("alertmanager.sh", r"\nroute:\n", "\nroute:\n  group_wait: 1s\n  group_interval: 5s\n"),
    # Prometheus may raise its first alert before it has found Alertmanager.
    ("../monitoring.yml", r"( +- )--config.file=/etc/prom", rf"\1{_RESEND_DELAY}\n\g<0>"),
)


def copy_stack(folder):
    """Returns the files of the stack `monitoring`, with short timers."""
    configs = shutil.copytree(ROOT / "stacks/monitoring", folder / "monitoring")
    stack = shutil.copy(ROOT / "stacks/monitoring.yml", folder)
    for name, usual, short in () if CALM_SECONDS else _SHORT_TIMERS:
        text, count = re.subn(usual, short, (configs / name).read_text())
        assert count, usual
        (configs / name).write_text(text)
    # The worst case for memory: all services on one manager.
    placed = {"deploy": {"placement": {"constraints": ["node.labels.cloudlet.phone == phone-1"]}}}
    together = folder / "together.yml"
    together.write_text(json.dumps({"services": {"prometheus": placed, "alertmanager": placed}}))
    return [str(stack), str(together)]


@contextmanager
def watching(lab, name, owner):
    """Replaces the lab's stacks by NAME, which is still.yml and HOURLY, and NAME_monitoring."""
    hourly = lab.folder / "hourly.yml"
    hourly.write_text(HOURLY)
    stacks = {
        name: {"files": [STILL, str(hourly)]},
        f"{name}_monitoring": {"files": copy_stack(lab.folder / name)},
    }
    change_settings(lab, stacks=stacks, backup={"every": "12h"})
    for key, value in (("ALERTS_TO", owner.address), ("LIFE_SIGNS_TO", owner.outside)):
        lab.pulumi("config", "set", "--secret", "--path", f"cloudlet:secrets.{key}", value).ok()
    lab.lab_up()
    lab.on("phone-1", f"mount -t tmpfs none /sys/block && mkdir -p {FLASH.rpartition('/')[0]}")
    try:
        lab.on("phone-1", f"echo 0x02 0x01 >{FLASH}")
        lab.up().ok()
        yield lab
        # Else the cleanup's shorter period would start copies of volumes while their services go.
        lab.on("phone-1", f"docker service scale -d {name}_keeper=0 {name}_monitoring_prometheus=0")
    finally:
        lab.on("phone-1", "umount /sys/block")


def holder(lab, service):
    """The phone that runs this service of the stack `monitoring`."""
    ask = f"docker ps -q -f name=monitoring_{service}"
    return next(phone for phone in PHONES if lab.on(phone, ask).strip())
