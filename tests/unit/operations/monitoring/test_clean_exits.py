"""`status` reports a service that keeps exiting with 0, which Docker does not log as a failure."""

from types import SimpleNamespace

import pytest

from cloudlet.operations.monitoring import health, task_reports
from cloudlet.operations.recorded import RecordedState
from components.compose.units import SECOND
from tests.support.operations_samples import lab as lab_of
from tests.support.swarm_answers import NOW, service, swarm, task, time

QUICK = (33, 20, 7)


@pytest.fixture
def problems(tmp_path):
    def of(db, exits, *report, second_replica=None):
        def replica(slot, exits):
            ended = (task(db, 2, "complete", desired="shutdown", ago=ago) for ago in exits)
            tasks = [*ended, task(db, 2, ago=6)]
            ids = (f"t{slot}-{ago}" for ago in (*exits, 6))
            return [it | {"ID": name, "Slot": slot} for it, name in zip(tasks, ids, strict=True)]

        tasks = replica(1, exits) + ([] if second_replica is None else replica(2, second_replica))
        seen = health.HealthReport(
            lab=lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"}),
            recorded=RecordedState(stacks={"shop_db": "shop"}),
            cluster=SimpleNamespace(out_of_service=(), phones={}, surveys={}),
            running=swarm([db], tasks),
            reports={"phone-2": task_reports.parse("phone-2", "\n".join([f"now {NOW}", *report]))},
            pages={},
            copied=[],
        )
        found = [*health._services(seen), *health._dns(seen)]
        return {it.kind: it.message for it in found if it.subject == "shop_db"}

    return of


def test_a_service_that_exits_with_0_every_few_seconds_keeps_restarting(problems):
    message = problems(service("shop_db"), QUICK)["service-restarts"]
    assert "3 tasks failed, the last one on phone-2 with: exit code 0" in message
    assert 'If it should run only once, write restart: "no"' in message


def test_no_reboot_is_advised_for_the_name_of_a_service_that_keeps_restarting(problems):
    assert [*problems(service("shop_db"), (), "name shop_db")] == ["name-lost"]
    assert [*problems(service("shop_db"), QUICK, "name shop_db")] == ["service-restarts"]


def test_a_worker_that_ends_itself_at_most_once_a_minute_is_no_problem(problems):
    assert problems(service("shop_db"), (129, 68, 7)) == {}


def test_each_replica_is_judged_by_its_own_exits(problems):
    db = service("shop_db", 2)
    assert [*problems(db, QUICK, second_replica=())] == ["service-restarts"]
    assert problems(db, (77, 7), second_replica=(110, 40)) == {}


def test_intended_exits_do_not_add_up_with_an_old_failure(problems):
    failed = f'time="{time(900)}" msg="fatal task error" error="exit (1)" service.id=id-shop_db'
    assert problems(service("shop_db"), (68, 7), failed) == {}


def test_the_runs_of_a_periodic_service_are_no_problem(problems):
    db = service("shop_db")
    db["Spec"]["TaskTemplate"]["RestartPolicy"]["Delay"] = 60 * SECOND
    assert problems(db, QUICK) == {}


@pytest.mark.parametrize(
    "cause", ["stopped t1-33", f'time="{time(60)}" level=info msg="API listen on /run/docker.sock"']
)
def test_a_task_that_failover_or_a_docker_restart_has_ended_does_not_count(problems, cause):
    assert problems(service("shop_db"), QUICK, cause) == {}
