"""The owner of a lab with monitoring, who gets its alerts."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Thread

import pytest

from tests.support.lab.harness import NAME, Lab, LabNames, firewall

FLASH = "/sys/block/mmcblk0/device/life_time"
BATTERY = "/sys/class/power_supply/battery"
# This computer's own address in the lab's network.
COMPUTER = LabNames(name=NAME).gateway


@dataclass(frozen=True, kw_only=True)
class Owner:
    """``told``: the alerts that came to ``address``, each with its phone or service. ``signs`` is
    one word for each life sign that came to ``outside``. With ``refuses``, life signs fail, and
    with ``refuses_tests``, test alerts. ``texts`` are the summaries of ``told``."""

    address: str
    told: set[tuple[str, str]] = field(default_factory=set)
    signs: list[str] = field(default_factory=list)
    texts: list[str] = field(default_factory=list)
    refuses: Event = field(default_factory=Event)
    refuses_tests: Event = field(default_factory=Event)

    @property
    def outside(self) -> str:
        return f"{self.address}life-signs"


@contextmanager
def webhook() -> Iterator[Owner]:
    """Needs a running lab, whose firewall it opens."""

    class Webhook(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            for alert in message["alerts"]:
                labels = alert["labels"]
                if self.path != "/":
                    owner.signs.append(labels["alertname"])
                    continue
                print(alert["status"], alert["annotations"]["summary"], flush=True)
                if alert["status"] == "resolved":
                    continue
                place = labels.get("phone") or labels.get("service") or labels["on"]
                owner.told.add((labels["alertname"], place))
                owner.texts.append(alert["annotations"]["summary"])
            is_refused = (self.path != "/" and owner.refuses.is_set()) or (
                message["receiver"] == "cloudlet-test" and owner.refuses_tests.is_set()
            )
            self.send_response(404 if is_refused else 200)
            self.end_headers()

        def log_message(self, format: str, *args: object) -> None:  # noqa: A002  (its name there)
            """A line for each request would hide what the messages say."""

    with ThreadingHTTPServer((COMPUTER, 0), Webhook) as server:
        firewall().allow(COMPUTER, server.server_port)
        owner = Owner(address=f"http://{COMPUTER}:{server.server_port}/")
        Thread(target=server.serve_forever, daemon=True).start()
        yield owner
        server.shutdown()


@pytest.fixture(scope="module")
def owner(lab: Lab) -> Iterator[Owner]:
    with webhook() as made:
        yield made
