"""`status` names each service, name and page that does not work, and nothing that does."""

from __future__ import annotations

import socket
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import pytest

from cloudlet.operations.monitoring import page_problems, task_reports
from cloudlet.operations.monitoring.service_problems import TaskFailure, of_services, of_stacks
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import ps
from cloudlet.operations.services.running import SwarmSnapshot
from components.services import held_spec, holds
from tests.support.operations_samples import lab as lab_of
from tests.support.swarm_answers import NOW, service, swarm, task, time

WEB, DB = service("shop_web"), service("shop_db")
EXIT = "task: non-zero exit (1)"


def named(found: SwarmSnapshot, failed: Any = (), **recorded: Any) -> list[str]:
    failures = [
        TaskFailure(service_id="id-shop_web", phone="phone-2", at=NOW - ago, ago=ago, error=EXIT)
        for ago in failed
    ]
    problems = of_services(found, RecordedState(**recorded), failures)
    return [f"{it.kind}: {it.message}" for it in problems]


def test_services_that_run_have_ended_well_or_should_have_no_task_are_no_problem() -> None:
    once, none = service("shop_migrate", restart="on-failure"), service("shop_spare", 0)
    found = swarm([WEB, once, none], [task(WEB), task(once, 1, "complete", desired="shutdown")])
    assert named(found, stacks={"shop_web": "shop"}, replicas={"shop_spare": 0}) == []


def test_a_removed_service_is_named_with_the_command_that_makes_it_again() -> None:
    assert named(swarm([], []), stacks={"shop_web": "shop"}) == [
        "service-missing: shop_web is missing in the swarm; `make refresh up` recreates it"
    ]


def test_a_stack_that_no_up_has_reached_is_named() -> None:
    (problem,) = of_stacks(["shop", "wiki"], swarm([WEB], [task(WEB)]), RecordedState())
    assert (problem.kind, problem.subject) == ("stack-missing", "wiki")


def test_a_service_that_somebody_scaled_down_is_named() -> None:
    (line,) = named(swarm([service("shop_web", 0)], []), replicas={"shop_web": 2})
    assert line.startswith("service-scaled-down: shop_web was scaled down from 2 to 0 tasks")


def test_a_service_that_up_scaled_down_because_it_completed_is_done_and_no_problem() -> None:
    once = service("shop_once", 0)
    once["Spec"]["Labels"]["cloudlet.ended"] = "yes"
    assert named(swarm([once], []), replicas={"shop_once": 1}) == []
    assert ps.records(swarm([once], []), RecordedState())[0]["state"] == "done"


VOLUME = {"Type": "volume", "Source": "shop_data", "Target": "/data"}
PORT_IN_USE = "no suitable node (host-mode port already in use on 1 node)"


def second_task_waits(mount: dict[str, Any], port: int, error: str) -> SwarmSnapshot:
    published = {"Protocol": "udp", "TargetPort": port, "PublishedPort": port}
    endpoint = {"Ports": [published | {"PublishMode": "host"}]}
    db = service("shop_db", 2, EndpointSpec=endpoint) | {"Endpoint": endpoint}
    db["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [mount]
    return swarm([db], [task(db), task(db, 2, "pending", error=error)])


@pytest.mark.parametrize(
    ("mount", "port"),
    [(VOLUME, 65382), (VOLUME, 53), (VOLUME | {"Type": "bind", "Source": "/srv"}, 65382)],
    ids=["guard", "own port", "guarded folder"],
)
def test_status_explains_why_a_service_with_a_volume_does_not_scale_up(mount, port) -> None:
    (line,) = named(second_task_waits(mount, port, PORT_IN_USE), replicas={"shop_db": 1})
    assert line == (
        "service-lacks-tasks: shop_db runs 1 of 2 tasks: somebody scaled it up from 1, but a "
        "volume has only one writer; `make refresh up` scales it back"
    )


@pytest.mark.parametrize(
    ("mount", "error", "replicas"),
    [
        (VOLUME, PORT_IN_USE, {"shop_db": 2}),
        (VOLUME, PORT_IN_USE, {}),
        (VOLUME | {"ReadOnly": True}, PORT_IN_USE, {"shop_db": 1}),
        (VOLUME, "no suitable node (1 node not available for new tasks)", {"shop_db": 1}),
    ],
    ids=["not scaled", "foreign", "read-only", "phone is down"],
)
def test_the_volume_is_not_blamed_if_a_task_waits_for_another_reason(mount, error, replicas):
    (line,) = named(second_task_waits(mount, 53, error), replicas=replicas)
    assert "no phone can take a task" in line


def test_a_task_without_a_phone_has_the_schedulers_reason() -> None:
    (line,) = named(swarm([WEB], [task(WEB, 1, "pending", error="no suitable node")]))
    assert "shop_web runs 0 of 1 tasks: no phone can take a task: no suitable node" in line


@pytest.mark.parametrize("error", ["", "no suitable node"])
@pytest.mark.parametrize("state", ["down", "ready"])
def test_a_database_that_waits_for_its_phone_names_the_phone(error, state) -> None:
    database, label = service("shop_db"), "cloudlet.volume.shop_data"
    template = database["Spec"]["TaskTemplate"]
    template["Placement"] = {"Constraints": [f"node.labels.{label} == true"]}
    template["ContainerSpec"]["Mounts"] = [{"Type": "volume", "Source": "shop_data"}]
    waiting = task(database, 1, "pending", error=error) | {"NodeID": ""}
    (line,) = named(swarm([database], [waiting], state=state, labels={label: "true"}))
    assert ("its data is on phone-2, which is down" in line) is (state == "down")


def test_a_task_on_a_phone_that_is_down_does_not_count() -> None:
    (line,) = named(swarm([WEB], [task(WEB, 2)], state="down"))
    assert line.startswith("service-lacks-tasks: shop_web runs 0 of 1 tasks")


@pytest.mark.parametrize(("state", "error"), [("failed", EXIT), ("shutdown", "")])
def test_a_task_that_swarm_has_given_up_gets_the_command_that_restarts_it(state, error) -> None:
    once = service("shop_once", restart="none")
    (line,) = named(swarm([once], [task(once, 1, state, desired="shutdown", error=error)]))
    assert line.endswith("does not start it again, but `make restart SERVICE=shop_once` does")


def test_the_last_error_comes_from_the_phone_after_swarm_has_forgotten_the_task() -> None:
    (line,) = named(swarm([WEB], [task(WEB, 1, "ready", desired="ready")]), [2])
    assert f"its last task failed with: {EXIT}; `make logs SERVICE=shop_web`" in line


@pytest.mark.parametrize("failed", [[2], [130, 70, 10]])
def test_after_a_failed_rollback_the_advice_is_to_restore_the_data(failed) -> None:
    web = {**WEB, "UpdateStatus": {"State": "rollback_paused"}}
    (line,) = named(swarm([web], [task(web, 1, "ready", desired="ready")]), failed)
    assert "the old version did not start either" in line
    assert "`make restore FILE=<file> VOLUMES=shop`" in line
    assert "refresh" not in line


@pytest.mark.parametrize(
    ("state", "failed"), [("ready", [2]), ("running", [130, 70, 10]), ("running", [8])]
)
def test_an_old_version_that_crashes_after_its_rollback_gets_that_advice_too(state, failed) -> None:
    web = {**WEB, "UpdateStatus": {"State": "rollback_completed"}}
    web["UpdatedAt"] = time(failed[0] + 10)
    (line,) = named(swarm([web], [task(web, 1, state, desired=state)]), failed)
    assert "`make restore FILE=<file> VOLUMES=shop`" in line
    assert "refresh" not in line


@pytest.mark.parametrize(("changed", "failed"), [(20, []), (100, [90]), (3000, [8])])
def test_an_old_version_that_has_run_for_long_enough_is_no_problem(changed, failed) -> None:
    web = {**WEB, "UpdateStatus": {"State": "rollback_completed"}, "UpdatedAt": time(changed)}
    assert named(swarm([web], [task(web)]), failed) == []


@pytest.mark.parametrize(("state", "failed"), [("ready", [2]), ("running", [130, 70, 10])])
def test_a_crash_weeks_after_a_rollback_is_no_reason_to_restore(state, failed) -> None:
    web = {**WEB, "UpdateStatus": {"State": "rollback_completed"}, "UpdatedAt": time(20 * 86400)}
    (line,) = named(swarm([web], [task(web, 1, state, desired=state)]), failed)
    assert "Remove the cause" in line
    assert "restore" not in line


def test_a_task_that_swarm_has_not_allocated_is_not_blamed_on_its_program() -> None:
    (line,) = named(swarm([WEB], [task(WEB, 1, "new")]))
    assert "Swarm has not allocated" in line
    assert "logs" not in line


def test_a_service_that_swarm_has_given_up_names_restart() -> None:
    once = service("shop_web", restart="none")
    (line,) = named(swarm([once], [task(once, 1, "failed", desired="shutdown", error=EXIT)]))
    assert EXIT in line
    assert "`make restart SERVICE=shop_web`" in line


@pytest.mark.parametrize(
    ("replicas", "failed", "restarts"),
    [
        (1, [130, 70, 10], True),
        (2, [70, 70, 40, 40, 10, 10], True),
        (1, [70, 10], False),
        pytest.param(1, [42, 36, 30], False, id="it waited for its database"),
        pytest.param(1, [906, 900, 60], False, id="one failure long after its start"),
        pytest.param(1, [3000, 2000, 1001], False, id="before its last update"),
    ],
)
def test_a_service_that_runs_now_but_will_fail_again_is_named(replicas, failed, restarts) -> None:
    web = service("shop_web", replicas)
    lines = named(swarm([web], [task(web, slot + 1) for slot in range(replicas)]), failed)
    assert lines == restarts * [
        f"service-restarts: shop_web keeps restarting: {len(failed)} tasks failed, the last one "
        f"on phone-2 with: {EXIT}; `make logs SERVICE=shop_web` shows what it prints. Remove the "
        "cause, and run `make refresh up`"
    ]


def test_failures_are_read_from_dockers_log_and_other_formats_are_skipped() -> None:
    line = (
        'time="{}" level=error msg="fatal task error" error="exec: \\"nope\\": not found" '
        "module=node/agent/taskmanager node.id=n service.id=s1 task.id=t\n"
    )
    text = f"now {NOW:.0f}\n{line.format(time(7200))}{line.format(time(5))}" + '{"msg": "x"}\n'
    (failure,) = task_reports.parse("phone-2", text).failures
    assert (failure.service_id, round(failure.ago)) == ("s1", 5)
    assert failure.error == 'exec: "nope": not found'


def test_tasks_that_ended_with_their_docker_are_no_failures_of_the_service() -> None:
    failed = 'time="{}" level=error msg="fatal task error" error="exit (137)" service.id=s1'
    started = 'time="{}" level=info msg="API listen on /run/docker.sock"'
    lines = [failed.format(time(ago)) for ago in (910, 297, 100)]
    lines += [started.format(time(ago)) for ago in (900, 300)]
    (failure,) = task_reports.parse("phone-2", "\n".join([f"now {NOW:.0f}", *lines])).failures
    assert round(failure.ago) == 100


def test_tasks_that_failover_has_stopped_are_no_failures_of_the_service() -> None:
    failed = 'time="{}" msg="fatal task error" error="exit (143)" service.id=s1 task.id=t{}'
    lines = [failed.format(time(ago), ago) for ago in (900, 600, 300, 100)]
    lines += ["stopped t900 t600", "stopped t100"]
    (failure,) = task_reports.parse("phone-2", "\n".join([f"now {NOW:.0f}", *lines])).failures
    assert round(failure.ago) == 300


def test_a_phone_is_asked_only_for_names_that_its_tasks_can_know() -> None:
    apart = service("wiki_web")
    found = swarm([WEB, DB, apart], [task(WEB), task(DB, 2), task(apart, 2, network="wiki")])
    assert task_reports.dns_queries(found, "id-phone-1") == [
        "101,shop_web-1,shop_db",
        "101,shop_web-1,shop_web",
    ]


@pytest.mark.parametrize(
    ("answer", "ago", "lost"),
    [
        ("name shop_db 10.0.2.7", 600, False),
        ("name shop_db", 600, True),
        pytest.param("name shop_db 192.168.8.1", 600, True, id="the router answers every name"),
        pytest.param("name shop_db", 1, False, id="its task has just started"),
        pytest.param("", 600, False, id="the asking task has ended"),
    ],
)
def test_a_name_must_give_an_address_of_its_service(answer: str, ago: int, lost: bool) -> None:
    found = swarm([WEB, DB], [task(WEB), task(DB, 2, ago=ago)])
    reports = {"phone-1": task_reports.parse("phone-1", f"now {NOW:.0f}\n{answer}\n")}
    problems = task_reports.unresolved_services(found, reports)
    assert [it.message.partition(";")[0] for it in problems] == lost * [
        "the name shop_db does not resolve on phone-1"
    ]


@pytest.mark.parametrize(("missing", "rebooted"), [("1", "1"), ("13", "2"), ("123", "2")])
def test_a_name_that_most_phones_miss_is_the_fault_of_its_own_phone(missing, rebooted) -> None:
    found = swarm([WEB, DB], [task(WEB), task(DB, 2, ago=600)])
    reports = {
        f"phone-{it}": task_reports.parse(
            "", f"now {NOW:.0f}\nname shop_db {'' if it in missing else '10.0.2.7'}\n"
        )
        for it in "123"
    }
    (problem,) = task_reports.unresolved_services(found, reports)
    assert f"`make drill-reboot PHONE=phone-{rebooted}`" in problem.message


def test_a_service_is_unhealthy_once_however_many_tasks_fail_their_check() -> None:
    text = f"now {NOW:.0f}\n\nunhealthy shop_db\nunhealthy shop_db\nunhealthy \n"
    (problem,) = task_reports.unhealthy_services({"phone-2": task_reports.parse("phone-2", text)})
    assert (problem.kind, problem.subject) == ("service-unhealthy", "shop_db")


def fault_of(address: str) -> str:
    return page_problems.fault_of(address, lambda at: socket.create_connection(("127.0.0.1", at)))


@pytest.mark.parametrize(
    ("status", "fault"), [(200, ""), (401, ""), (404, ""), (502, "it reports the error 502")]
)
def test_a_page_answers_unless_it_reports_its_own_failure(status: int, fault: str) -> None:
    class Page(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_error(status)

    with HTTPServer(("127.0.0.1", 0), Page) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        assert fault_of(f"http://shop-school.local:{server.server_port}") == fault


def test_a_page_that_no_manager_can_ask_is_not_blamed() -> None:
    def through_nobody(port: int):
        return page_problems._connect_via_manager([], "10.0.0.1", port)

    pages = {"The shop": "http://10.0.0.1"}
    faults = {"The shop": page_problems.fault_of(pages["The shop"], through_nobody)}
    (problem,) = page_problems.of_pages(pages, faults, swarm([], []))
    assert problem.message.startswith('cloudlet cannot check the page "The shop"')


@pytest.mark.parametrize("labels", [{}, {"cloudlet.page.80": "Shop"}], ids=["hostname", "port"])
@pytest.mark.parametrize("status", [500, 502])
def test_a_server_that_runs_but_cannot_be_reached_is_told_where_to_listen(labels, status) -> None:
    web = service("shop_web", Labels=labels)
    faults = {"Shop": f"it reports the error {status}"}
    (problem,) = page_problems.of_pages({"Shop": "url"}, faults, swarm([web], [task(web)]))
    assert ("must listen on 0.0.0.0" in problem.message) is (status == 502)


@pytest.mark.parametrize("fault", ["it reports the error 500", "connection refused", "no route"])
def test_a_hostnames_service_is_blamed_only_if_the_proxy_answers(fault) -> None:
    web = service("shop_web")
    (problem,) = page_problems.of_pages(
        {"Shop": "url"}, {"Shop": fault}, swarm([web], [task(web)]), services={"Shop": "shop_web"}
    )
    assert ("restart SERVICE=shop_web" in problem.message) is ("500" in fault)
    assert ("whether the proxy" in problem.message) is ("500" not in fault)
    assert "must listen" not in problem.message


def test_a_closed_page_is_named_with_the_service_to_look_at() -> None:
    web = service("shop_web", Labels={"cloudlet.page.80": "The shop"})
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"http://127.0.0.1:{closed.getsockname()[1]}"
        faults = {"The shop": fault_of(address)}
    (problem,) = page_problems.of_pages({"The shop": address}, faults, swarm([web], []))
    assert problem.message == (
        f'the page "The shop" does not answer at {address}: connection refused; '
        "`make logs SERVICE=shop_web` shows what its service prints, and "
        "`make restart SERVICE=shop_web` restarts it"
    )


@pytest.mark.parametrize("state", ["running", "assigned"])
def test_the_services_of_a_phone_are_named_before_the_managers_miss_it(state) -> None:
    database, api = service("shop_db"), service("shop_api", 2)
    database["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [VOLUME]
    tasks = [task(WEB), task(database, 2, state), task(api), task(api, 2, state)]
    problems = of_services(swarm([WEB, database, api], tasks), RecordedState(), off={"phone-2"})
    assert [it.message for it in problems] == [
        "shop_api has 1 of 2 tasks on phone-2, which does not answer",
        "shop_db has its only task and its data on phone-2, which does not answer",
    ]


def test_a_stored_page_without_a_valid_port_is_skipped(tmp_path) -> None:
    lab = replace(lab_of(tmp_path, {"phone-1": "manager"}), pages={"Wiki": "http://127.0.0.1:${P}"})
    assert page_problems.probe_pages(lab) == {}


def test_no_restart_is_advised_for_a_page_whose_phone_is_off() -> None:
    web = service("shop_web", Labels={"cloudlet.page.80": "Shop"})
    found = swarm([web], [task(web, 2)])
    (problem,) = page_problems.of_pages({"Shop": "url"}, {"Shop": "refused"}, found, {"phone-2"})
    assert problem.message.endswith("refused; its service is on phone-2")


def handed_over(*, is_stopped: bool) -> SwarmSnapshot:
    old = service("shop_web")
    if is_stopped:
        holds.stop_for_owner(old["Spec"])
    held_spec.begin(old["Spec"], ["shop_new"], was_running=not is_stopped, listened=())
    return swarm([old], [])


def test_a_service_that_a_handover_has_stopped_is_named() -> None:
    [line] = named(handed_over(is_stopped=False))
    assert "shop_web was stopped for a handover" in line


def test_a_handover_is_not_blamed_for_a_service_that_its_owner_has_stopped() -> None:
    assert named(handed_over(is_stopped=True)) == []
