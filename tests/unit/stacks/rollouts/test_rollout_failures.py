"""An update of a service that fails: told with its reason, and taken back to what ran before."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from components.compose.model import ENDLESS
from components.remote.ssh import PhoneError
from components.services import rollback
from components.services.readiness import health_checks
from components.services.specs import one_time
from components.stacks.rollouts import rollout
from components.state import state_edits
from tests.support.fake_manager import ACCESS, Manager, talking

pytestmark = pytest.mark.usefixtures("clock")


@pytest.fixture
def talk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    yield from talking(monkeypatch)


def spec(image: str) -> dict[str, Any]:
    return {
        "Name": "s",
        "TaskTemplate": {"ContainerSpec": {"Image": image}},
        "Mode": {"Replicated": {"Replicas": 1}},
    }


def service(state: str, **more: Any) -> dict[str, Any]:
    return {
        "ID": "id",
        "Spec": spec("web:2"),
        "Version": {"Index": 7},
        "UpdateStatus": {"State": state, "Message": "task 1 failed"} if state else None,
        **more,
    }


def failing(manager: Manager) -> Manager:
    """Its update is paused until it is rolled back. Then the old version runs."""

    def now(manager: Manager) -> dict[str, Any]:
        if rollbacks(manager):
            return service("rollback_completed", Spec=OLD)
        return service("paused", PreviousSpec=OLD)

    def tasks(manager: Manager) -> list[Any]:
        return [OLD_RUNS] if rollbacks(manager) else []

    manager.answers |= {"/services/s": now, "/services": lambda it: [now(it)], "/tasks": tasks}
    return manager


def update(digest: str, *, rolls_back: bool, **seen: Any) -> Any:
    """The service runs what is asked for already: an `up` before this one had sent it."""
    olds = {"service": "s", "replicas": 1, "spec_digest": "a", "start_seconds": 0, **ACCESS}
    olds |= {"spec": spec("web:1"), "parts": {}}
    news = olds | {"spec": spec("web:2"), "spec_digest": digest, "takes_back": rolls_back}
    return rollout.RolloutProvider().update("s", olds | seen, news)


def rollbacks(manager: Manager) -> list[tuple[str, Any, dict[str, Any]]]:
    return [sent for sent in manager.sent if "rollback" in sent[2]]


def test_an_update_that_fails_is_rolled_back_and_says_so(talk: Any) -> None:
    manager = talk(failing(Manager()))
    with pytest.raises(PhoneError) as caught:
        update("b", rolls_back=True)
    assert "the update was paused (task 1 failed)" in str(caught.value)
    assert "the old version runs again" in str(caught.value)
    assert [query["rollback"] for _, _, query in rollbacks(manager)] == ["previous"]


def test_an_update_is_not_rolled_back_because_the_manager_answers_too_late(talk: Any) -> None:
    def too_late(_manager: Manager) -> None:
        raise PhoneError("phone-1: Docker did not answer (timed out)")

    manager = talk(failing(Manager()))
    manager.answers["/tasks"] = too_late
    with pytest.raises(PhoneError, match="did not answer"):
        update("b", rolls_back=True)
    assert rollbacks(manager) == []


def test_an_update_that_has_failed_before_it_is_looked_at_is_still_rolled_back_to_what_ran(
    talk: Any,
) -> None:
    """Swarm keeps one spec to go back to: to order the same again puts the failed one there."""
    manager = talk(failing(Manager()))
    with pytest.raises(PhoneError, match="the old version runs again"):
        update("b", rolls_back=True)
    assert manager.sent == rollbacks(manager)


TASK = {
    "ID": "t",
    "DesiredState": "running",
    "Status": {"State": "running"},
    "Spec": spec("web:2")["TaskTemplate"],
}
FAILURE = {
    "ID": "t",
    "DesiredState": "shutdown",
    "Status": {"State": "failed", "Err": "task: non-zero exit (3)"},
    "Spec": {"ContainerSpec": {"Image": "web:2"}},
    "CreatedAt": "2026-01-01T00:00:00Z",
}


@pytest.mark.parametrize(("digest", "rolls_back"), [("b", False), ("a", True)])
def test_what_the_file_wants_paused_or_nobody_changed_is_not_rolled_back(
    talk: Any, digest: str, rolls_back: bool
) -> None:
    manager = talk(failing(Manager()))
    with pytest.raises(PhoneError, match="the update was paused"):
        update(digest, rolls_back=rolls_back)
    assert rollbacks(manager) == []


def test_what_was_rolled_back_is_sent_once_more_by_the_next_up(talk: Any) -> None:
    """As `docker stack deploy` does; a failure is taken back again."""
    before = service("rollback_completed") | {"Spec": spec("web:1")}

    def now(manager: Manager) -> dict[str, Any]:
        return service("completed") if manager.sent else before

    manager = talk(Manager(tasks=[TASK]))
    manager.answers |= {"/services/s": now, "/services": lambda it: [now(it)]}
    update("b", rolls_back=True)
    ((path, sent, query),) = manager.sent
    assert (path, query) == ("/services/id/update", {"version": 7})
    assert sent["TaskTemplate"]["ContainerSpec"]["Image"] == "web:2"


def read(manager: Manager, **state: Any) -> dict[str, Any]:
    props = {"service": "s", "replicas": 1, "spec_digest": "a", "spec": spec("web:2"), **ACCESS}
    outs = rollout.RolloutProvider().read("s", props | state).outs
    assert outs is not None
    return outs


def test_a_refresh_reports_drift_only_while_it_exists(talk: Any) -> None:
    manager = talk(Manager(services__s=service(""), services=[service("")], tasks=[]))
    seen = read(manager)
    assert "s: 0 of 1 tasks run; `up` waits" in seen["drift"]
    assert seen["spec_digest"] == "a"
    manager.answers["/tasks"] = [TASK]
    assert "drift" not in read(manager, **seen)


def test_a_refresh_does_not_blame_a_failure_from_which_the_service_had_recovered(talk: Any) -> None:
    tasks = [FAILURE | {"Slot": 1}]
    manager = talk(Manager(services__s=service(""), services=[service("")], tasks=tasks))
    assert "non-zero exit" in read(manager)["drift"]
    later = {"ID": "later", "CreatedAt": "2026-02-01T00:00:00Z", "Status": {"State": "shutdown"}}
    tasks.append(tasks[0] | later)
    assert "non-zero exit" not in read(manager)["drift"]


def test_a_service_that_was_rolled_back_to_what_the_state_knows_has_no_drift(talk: Any) -> None:
    back = service("rollback_completed")
    manager = talk(Manager(services__s=back, services=[back], tasks=[TASK]))
    assert "drift" not in read(manager)


def test_a_refresh_names_what_somebody_changed_and_up_sets_it_back(talk: Any) -> None:
    changed = service("") | {"Spec": spec("web:3")}

    def now(manager: Manager) -> dict[str, Any]:
        return service("") if manager.sent else changed

    manager = talk(Manager(tasks=[TASK]))
    manager.answers |= {"/services/s": now, "/services": lambda it: [now(it)]}
    seen = read(manager)
    assert seen["drift"] == (
        "s: somebody changed its image; `up` changes it back from web:3 to web:2, unless that "
        "version is older than the stack's data"
    )
    olds = seen | {"start_seconds": 0, "takes_back": True, "parts": {}}
    news = {key: value for key, value in olds.items() if key != "drift"}
    assert rollout.RolloutProvider().diff("s", olds, news).changes
    assert "drift" not in (rollout.RolloutProvider().update("s", olds, news).outs or {})
    assert manager.sent[0][1]["TaskTemplate"]["ContainerSpec"]["Image"] == "web:2"


ADVICE = [f"       advice {number}" for number in range(25)]


class Tailing(Manager):
    """Sends as many lines of the log as it is asked for."""

    def request(self, method: str, path: str, query: Any, *more: Any) -> bytes:
        if not path.endswith("/logs"):
            return super().request(method, path, query, *more)
        text = b"".join(self.log.splitlines(keepends=True)[-int(query["tail"]) :])
        return b"\1\0\0\0" + len(text).to_bytes(4, "big") + text


def test_the_line_with_the_error_is_printed_even_if_many_lines_follow_it(talk: Any) -> None:
    manager = talk(failing(Tailing()))
    manager.answers["/tasks"] = [FAILURE]
    manager.log = "\n".join(["starting", "Error: the data is of version 17", *ADVICE]).encode()
    with pytest.raises(PhoneError) as caught:
        update("b", rolls_back=False)
    assert "log:\n  Error: the data is of version 17\n  …\n" in str(caught.value)
    assert str(caught.value).endswith("advice 24")


OLD = spec("web:1") | {"Labels": {"com.docker.stack.namespace": "wiki"}}
OLD_RUNS = TASK | {"ID": "old", "Spec": OLD["TaskTemplate"]}
OLD_FAILS = FAILURE | {
    "ID": "old",
    "Spec": OLD["TaskTemplate"],
    "Status": {"State": "failed", "Err": "task: non-zero exit (7)"},
}


def rolling_back(talk: Any, state: str, *looks: list[Any]) -> str:
    """The lines about a rollback that ends in ``state``. ``looks`` are its tasks, one look after
    the other; the last one stays."""
    coming = iter(looks)

    def now(manager: Manager) -> dict[str, Any]:
        if not rollbacks(manager):
            manager.log = b"migration failed\n"
            return service("paused", PreviousSpec=OLD)
        manager.log = b"Error: the schema is too new\n"
        return service(state, Spec=OLD)

    def tasks(manager: Manager) -> list[Any]:
        return [FAILURE, *next(coming, looks[-1])] if rollbacks(manager) else [FAILURE]

    talk(Manager(services__s=now, services=lambda it: [now(it)], tasks=tasks, nodes=[]))
    with pytest.raises(PhoneError, match="the update was paused") as caught:
        update("b", rolls_back=True)
    return str(caught.value).partition("migration failed\n")[2]


def test_a_failed_rollback_is_reported_with_the_error_of_the_old_version(talk: Any) -> None:
    assert rolling_back(talk, "rollback_paused", [], [OLD_FAILS]).splitlines() == [
        "s: 0 of 1 tasks run; the old version does not start either; its last task failed: "
        "task: non-zero exit (7)",
        "the last lines of the log:",
        "  Error: the schema is too new",
        "data does not roll back, and the new version may have changed it; if you have a backup "
        "from before the update, `make restore FILE=<file> VOLUMES=wiki` brings the old data back",
    ]


def test_no_backup_is_advised_if_the_new_version_never_started(
    talk: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(FAILURE, "Status", {"State": "rejected", "Err": "No such image: web:2"})
    printed = rolling_back(talk, "rollback_paused", [], [OLD_FAILS])
    assert "the old version does not start either" in printed
    assert "make restore" not in printed


def test_an_old_version_that_runs_only_for_a_moment_does_not_count(talk: Any) -> None:
    printed = rolling_back(talk, "rollback_paused", [OLD_RUNS], [OLD_RUNS], [OLD_FAILS])
    assert "the old version does not start either" in printed


def test_an_old_version_that_starts_at_its_second_try_runs_again(talk: Any) -> None:
    printed = rolling_back(talk, "rollback_paused", [OLD_FAILS, OLD_RUNS | {"ID": "second"}])
    assert printed == "the old version runs again; `make up` tries it again"


def test_a_rollback_that_does_not_end_is_reported(
    talk: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rollback, "ROLLBACK_TIMEOUT_SECONDS", 0.0)
    printed = rolling_back(talk, "rollback_started", [OLD_RUNS | {"Status": {"State": "starting"}}])
    assert printed.startswith("s: 0 of 1 tasks run; Swarm is still rolling back to the old version")
    assert "data does not roll back" in printed


def test_up_after_a_restore_fails_if_an_unchanged_service_does_not_run(talk: Any) -> None:
    known = {"service": "s", "replicas": 1, "spec_digest": "a" * 16, "start_seconds": 0, **ACCESS}
    known |= {"spec": spec("web:2"), "parts": {}, "takes_back": True}
    job = known | {"job": "replicated-job"}
    kind = "pulumi-python:dynamic/cloudlet:Rollout"
    state = {"deployment": {"resources": [{"type": kind, "outputs": it} for it in (known, job)]}}
    server, same_job = (
        it["outputs"] for it in state_edits.with_services_to_await(state)["deployment"]["resources"]
    )
    provider = rollout.RolloutProvider()
    assert not provider.diff("s", same_job, job).changes
    assert provider.diff("s", server, known).changes

    manager = talk(failing(Manager()))
    with pytest.raises(PhoneError, match="the update was paused"):
        provider.update("s", server, known)
    assert rollbacks(manager) == []
    manager.answers |= {"/services/s": service(""), "/services": [service("")], "/tasks": [TASK]}
    manager.sent.clear()
    assert not provider.diff("s", provider.update("s", server, known).outs, known).changes
    assert manager.sent == []


def test_a_task_of_a_replaced_phone_has_not_ended_well() -> None:
    manager = Manager()
    manager.answers["/nodes"] = []
    assert not one_time.has_ended_well(manager, "task", "removed-node")


def test_up_runs_no_health_check_in_a_task_of_a_replaced_phone() -> None:
    check = {"Test": ["NONE", "CMD", "true"], "Retries": ENDLESS}
    task = {**TASK, "NodeID": "removed-node", "Spec": {"ContainerSpec": {"Healthcheck": check}}}
    manager = Manager()
    manager.answers |= {"/nodes": [], "/tasks": [task]}
    assert not health_checks.Prober().not_healthy(manager, "s")
    assert manager.sent == []
