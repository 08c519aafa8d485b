"""How long `status` waits for the list of services, and when it asks again."""

import threading
from types import SimpleNamespace

import pytest

from cloudlet.operations.monitoring import health, status, task_reports
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import running
from components.remote.ssh import PhoneError
from tests.support.swarm_answers import NOW, service, swarm, task

LAB = SimpleNamespace(
    hosts={},
    managers=[SimpleNamespace(name="phone-1")],
    pages={},
    recorded=RecordedState(),
    configured=SimpleNamespace(backup=None, declines_backup=True),
)


@pytest.fixture
def collect(monkeypatch):
    def collected(nodes, read_from):
        cluster = status.ClusterStatus(phones={}, nodes=nodes, no_nodes="")
        monkeypatch.setattr(status, "collect", lambda *_: cluster)
        monkeypatch.setattr(health.standbys, "collect", lambda _: {})
        monkeypatch.setattr(health.store, "read", lambda _: None)
        monkeypatch.setattr(running, "read_from", read_from)
        return health.collect(LAB)

    return collected


def test_a_busy_manager_has_as_long_for_the_services_as_a_busy_phone_for_its_survey(collect):
    def busy(_host, seconds):
        if seconds < status.SLOW_TIMEOUT_SECONDS:
            raise PhoneError("timed out")
        return running.NOTHING

    assert collect([], busy).running is running.NOTHING


@pytest.mark.parametrize(
    ("then", "lost"), [("failed", []), ("running", ["shop_db"]), ("no answer", ["shop_db"])]
)
def test_a_task_that_ends_during_the_check_has_not_lost_its_name(collect, monkeypatch, then, lost):
    web, db = service("shop_web"), service("shop_db")
    states = iter(["running", then])

    def read_from(*_):
        if (state := next(states)) == "no answer":
            raise PhoneError("timed out")
        return swarm([web, db], [task(web), task(db, 2, state)])

    def probe(_hosts, found):
        names = [query.split(",")[2] for query in task_reports.dns_queries(found, "id-phone-1")]
        unresolved = "name shop_db\n" if "shop_db" in names else ""
        return {"phone-1": task_reports.parse("phone-1", f"now {NOW:.0f}\n{unresolved}")}

    monkeypatch.setattr(task_reports, "collect", probe)
    seen = collect([], read_from)
    problems = task_reports.unresolved_services(seen.running, seen.answered)
    assert [problem.subject for problem in problems] == lost


def test_status_does_not_wait_for_the_services_if_no_manager_lists_the_nodes(collect):
    returned = threading.Event()

    def hanging(_host, seconds):
        returned.wait(seconds / 2)
        return running.NOTHING

    assert collect(None, hanging).running is None
    returned.set()
