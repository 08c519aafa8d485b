"""`alert-test` succeeds only if the destination takes the alert, and real ones can follow."""

import json
import shlex
from types import SimpleNamespace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import alert_test
from cloudlet.operations.recorded import RecordedState

LOG = (
    'level=WARN msg="Notify attempt failed, will retry later" receiver=cloudlet-test attempts=1 '
    'err="Post \\"https://ntfy.example/my-topic\\": connection refused" aggrGroup="{}"\n'
    'level=WARN msg="Notify attempt failed" receiver=outside err="a life sign has failed"\n'
)


class Alertmanager:
    """It has sent and failed before, and sends life signs all the time."""

    def __init__(self):
        self.receiver, self.active, self.log = "cloudlet-test", ["LabLives"], LOG
        self.total, self.failed, self.signs = 3, 2, 0
        self.outcome, self.posted = (1, 0), []

    def run(self, line):
        *_, last = words = shlex.split(line)
        if "logs" in words:
            return self.log
        if "--post-data" in words:
            self.posted += json.loads(words[-2])
            self.total, self.failed = self.total + self.outcome[0], self.failed + self.outcome[1]
            return ""
        if last.endswith("/alerts"):
            return json.dumps([{"labels": {"alertname": name}} for name in self.active])
        self.signs += 1
        counters = [
            ("total", self.receiver, self.total),
            ("failed_total", self.receiver, self.failed),
            ("total", "outside", self.signs),
        ]
        return "".join(
            f'alertmanager_notification_requests_{name}{{integration="webhook",'
            f'receiver_name="{receiver}"}} {count}\n'
            for name, receiver, count in counters
        )

    def send(self):
        told = []
        lab = SimpleNamespace(
            managers=[], hosts={"phone-1": None}, stack=SimpleNamespace(name="school")
        )
        lab.recorded = RecordedState()
        alert_test.send(lab, told.append)
        return told


@pytest.fixture
def alertmanager(monkeypatch, clock):
    made = Alertmanager()
    made.services = [SimpleNamespace(name="monitoring_alertmanager")]
    snapshot = SimpleNamespace(services=made.services, phone_of=lambda _: "phone-1")
    monkeypatch.setattr(alert_test.running, "ask_manager", lambda _: (None, snapshot))
    task = SimpleNamespace(container="abc")
    monkeypatch.setattr(alert_test.service_lookup, "task", lambda *_: task)
    monkeypatch.setattr(alert_test._Alertmanager, "_run", lambda _, line: made.run(line))
    return made


@pytest.mark.parametrize("outcome", [(1, 0), (2, 1)], ids=["at once", "at the second try"])
def test_each_test_is_a_new_alert_that_names_the_lab(alertmanager, outcome):
    alertmanager.outcome = outcome
    for _ in range(2):
        assert alertmanager.send() == ["The destination has accepted the test alert."]
    first, second = alertmanager.posted
    assert first["labels"] != second["labels"]
    assert "school" in first["annotations"]["summary"]


def test_a_wait_for_prometheus_is_announced(alertmanager, monkeypatch):
    def wait_until(is_heard, *_, **__):
        alertmanager.active = ["LabLives"]
        return is_heard()

    alertmanager.active = []
    monkeypatch.setattr(alert_test, "wait_until", wait_until)
    _, waiting, end = alertmanager.send()
    assert waiting.startswith("Waiting up to 150 s for Prometheus")
    assert end == "Prometheus is connected."


def test_a_refused_alert_fails_with_the_reason_but_not_the_secret_address(alertmanager):
    alertmanager.outcome = (1, 1)
    with pytest.raises(
        OperationError, match=r'alert: Post "<address>": connection refused\. Check'
    ):
        alertmanager.send()


def test_a_refusal_is_shown_without_its_body_which_may_quote_the_address(alertmanager):
    alertmanager.outcome = (1, 1)
    alertmanager.log = (
        'receiver=cloudlet-test err="unexpected status code 404: Cannot POST /hooks/my-token"\n'
    )
    with pytest.raises(OperationError, match=r"alert: unexpected status code 404\. Check"):
        alertmanager.send()


@pytest.mark.parametrize(
    ("changes", "words", "posts"),
    [
        ({"outcome": (0, 0), "log": ""}, "its destination does not answer", 1),
        ({"active": ["TestAlert"]}, "hears nothing from Prometheus", 1),
        ({"receiver": "somebody-elses"}, "has no route for a test alert", 0),
    ],
)
def test_a_lab_whose_alerts_would_not_arrive_fails(alertmanager, changes, words, posts):
    vars(alertmanager).update(changes)
    with pytest.raises(OperationError, match=words):
        alertmanager.send()
    assert len(alertmanager.posted) == posts


def test_a_lab_without_monitoring_is_told_how_to_get_it(alertmanager):
    alertmanager.services.clear()
    with pytest.raises(OperationError, match=r"stacks/monitoring\.yml.*secret SET=ALERTS_TO"):
        alertmanager.send()
