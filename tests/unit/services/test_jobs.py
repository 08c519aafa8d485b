"""Scheduled jobs, and Swarm's substitute for them, from the compose file to `ps` and `status`."""

from contextlib import nullcontext
from copy import deepcopy
from unittest.mock import Mock

import pulumi
import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import job_problems, service_problems, task_reports
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import ps, run_job
from cloudlet.operations.swarm import carry_over
from cloudlet.operations.volumes import mounted
from components.base.polling import Deadline
from components.services import holds, job_runs, jobs, sending
from components.services.holds import Hold
from components.services.readiness import failure_record, waiting
from components.services.readiness.convergence import assess
from components.services.specs import idle
from components.services.specs.drift import changed_keys
from components.services.specs.spec_settings import settings
from components.storage.volumes import in_swarm
from tests.support.home_lab import on_phones, read, spec_of, warned, web_of
from tests.support.swarm_answers import NOW, service, swarm, task, time

HOURLY = "x-cloudlet-schedule: '0 * * * *'"
RESTS = "deploy: {restart_policy: {delay: 1h}}"


def deployed(root, web=HOURLY, ran_ago=0, volumes="'data:/d'"):
    spec = spec_of(read(root, f"volumes: [{volumes}], {web}", "volumes: {data: {}}"))
    if jobs.schedule_of(spec):
        spec["Mode"]["Replicated"]["Replicas"] = 1
        jobs.set_run_time(spec, int(NOW - ran_ago))
    return service("app_web") | {"Spec": spec, "Version": {"Index": 1}}


def run_of(job, state, **more):
    desired = "shutdown" if state in ("complete", "failed") else "running"
    return task(job, 2, state, **{"desired": desired, **more}) | {"CreatedAt": time(600)}


def manager_with(job, *tasks, nodes=()):
    answers = {
        "/info": {"SystemTime": time(0)},
        "/services": [job],
        "/tasks": tasks,
        "/nodes": nodes,
    }
    return Mock(get=lambda path, **_: answers.get(path, job))


@pytest.mark.parametrize("key", ["file", "compose"])
@pytest.mark.parametrize(
    "more", ["restart: always", "restart: 'no'", "deploy: {mode: replicated-job}"]
)
def test_up_starts_no_run_and_swarm_repeats_none(tmp_path, key, more):
    lab = read(tmp_path, f"{HOURLY}, {more}", key=key)
    spec = spec_of(lab)
    assert spec["Mode"] == {"Replicated": {"Replicas": 0}}
    assert spec["TaskTemplate"]["RestartPolicy"]["Condition"] == "none"
    assert dict(settings(spec, str))["schedule"] == "0 * * * *"
    assert not web_of(lab).may_end
    assert "restart" not in warned(lab)


def test_only_the_managers_of_a_lab_with_jobs_get_a_scheduler(tmp_path):
    own_zone = "  far: {image: a, x-cloudlet-schedule: {cron: '@daily', timezone: Asia/Tokyo}}"
    lab = read(tmp_path, HOURLY, own_zone, timezone="Europe/Berlin")
    assert [it.get("zones") for it in on_phones(lab, "Scheduler")] == [
        ["Asia/Tokyo", "Europe/Berlin"],
        None,
    ]
    assert on_phones(read(tmp_path), "Scheduler") == [{}, {}]


@pytest.mark.parametrize(
    ("written", "words"),
    [
        ("'61 * * * *'", "has a bad minute; write minute, hour"),
        ("'0 0 30 2 *'", "has a bad day-of-month"),
        ("'0 22-6 * * *'", "a range must ascend"),
        ("'0 3 * * sat-sun'", "a range must ascend"),
        ("'0 0 3 * * *'", "does not have five fields"),
        ("'@reboot'", "is none of @hourly, @daily"),
        ("daily", "is none of @hourly, @daily"),
        ("{cron: '@daily', timezone: CEST}", "write one such as Europe/Berlin"),
        ("{cron: '@daily', timezone: Europe/Berln}", "did you mean Europe/Berlin"),
        ("{cron: '@daily', timezone: GMT+2}", "write your nearest city"),
        ("{cron: '@daily', timeout: 60}", "write a number with a unit"),
        ("{cron: '@daily', timeout: 5ms}", "less than a second"),
        ("'0 0 L * *'", "standard cron lacks"),
        ("'0 0 * * 5#2'", "standard cron lacks"),
        ("5", "has no cron expression"),
        ("{timezone: UTC}", "has no cron expression"),
        ("{cron: '@daily', timezone: berlin}", "did you mean Europe/Berlin"),
        ("'@daily', ports: ['80:80']", "cannot publish ports"),
        ("'@daily', deploy: {mode: global}", "runs as one task"),
    ],
)
def test_the_preview_refuses_a_wrong_schedule(tmp_path, written, words):
    with pytest.raises(pulumi.RunError, match=f"services.web.x-cloudlet-schedule.*{words}"):
        read(tmp_path, f"x-cloudlet-schedule: {written}")


def test_the_task_of_an_earlier_run_hides_no_later_result(tmp_path):
    earlier = run_of(deployed(tmp_path, ran_ago=86400), "complete")
    spec = deployed(tmp_path)["Spec"]
    spec["Labels"]["cloudlet.schedule.results"] = f"{NOW:.0f}:timeout"
    state = jobs.state_of(spec, [earlier])
    assert [run.error for run in state.results] == ["it exceeded its timeout"]


@pytest.mark.parametrize("policy", ["", "condition: none", "max_attempts: 3"])
def test_a_swarm_job_that_may_fail_forever_is_a_warning(tmp_path, policy):
    web = f"deploy: {{mode: replicated-job, restart_policy: {{{policy}}}}}"
    assert ("fills the phone's disk" in warned(read(tmp_path, web, key="file"))) is (not policy)


def test_a_job_with_no_replicas_is_said_to_run_all_the_same(tmp_path):
    assert "does not pause" in warned(read(tmp_path, f"{HOURLY}, deploy: {{replicas: 0}}"))
    assert "does not pause" not in warned(read(tmp_path, HOURLY, stack={"stopped": True}))


@pytest.mark.parametrize("cron", ["*/90 * * * *", "0 */48 * * *", "0 0 */60 * *", "0 0 * * */14"])
def test_a_step_that_cron_cannot_count_is_a_warning(tmp_path, cron):
    assert "write a step of at most" in warned(read(tmp_path, f"x-cloudlet-schedule: '{cron}'"))
    assert "a step" not in warned(read(tmp_path, "x-cloudlet-schedule: '*/60 */24 * * *'"))


@pytest.mark.parametrize("key", ["file", "compose"])
@pytest.mark.parametrize(
    "web",
    [
        f"labels: {{{HOURLY}}}",
        f"environment: {{{HOURLY}}}",
        "deploy: {labels: ['x-cloudlet-schedule=@daily']}",
    ],
)
def test_a_schedule_that_is_indented_too_far_is_a_warning(tmp_path, key, web):
    assert "write it beside image" in warned(read(tmp_path, web, key=key))


@pytest.mark.parametrize("key", ["compose", "file"])
@pytest.mark.parametrize("web", ["", "x-cloudlet-schedule: '@daily'"])
def test_a_schedule_that_is_not_indented_is_a_warning(tmp_path, key, web):
    assert "indent it" in warned(read(tmp_path, web, more=HOURLY, key=key))


def test_a_schedule_may_come_from_an_anchor_of_the_same_name(tmp_path):
    text = "x-cloudlet-schedule: &at '@daily'\nservices: {a: {image: a, x-cloudlet-schedule: *at}}"
    (tmp_path / "own.yml").write_text(text)
    assert not warned(read(tmp_path, stack={"compose": "own.yml"}))


def test_a_stack_of_jobs_is_not_listed_as_lacking_a_port(tmp_path):
    assert read(tmp_path).applications == {"app": {"ports": []}}
    assert read(tmp_path, HOURLY).applications == {}


@pytest.mark.parametrize("key", ["x-schedule", "x-cron", "x-cloudlet-cron"])
def test_a_schedule_under_a_similar_key_is_a_warning(tmp_path, key):
    assert "write x-cloudlet-schedule" in warned(read(tmp_path, f"{key}: '@daily'"))


def test_no_backup_command_waits_for_a_container_of_a_job(tmp_path):
    job = deployed(tmp_path, f"{HOURLY}, deploy: {{labels: {{cloudlet.backup.data: dump}}}}")
    assert mounted.parse([job])["app_data"].command == ""


def test_an_empty_schedule_is_a_warning(tmp_path):
    assert "is empty; write a cron" in warned(read(tmp_path, "x-cloudlet-schedule: null"))


def test_a_run_is_no_drift_and_no_rollout_waits_for_it(tmp_path):
    job = deployed(tmp_path)
    assert changed_keys(jobs.without_runs(job["Spec"]), job["Spec"]) == []
    assert sending.replicas_of(job) == 0
    assert assess(job, [run_of(job, "failed")]).converged


@pytest.mark.parametrize(
    ("edit", "ago"), [(f"{HOURLY}, command: new", 7200), ("x-cloudlet-schedule: '@daily'", 0)]
)
def test_a_missed_run_outlasts_an_edit_unless_the_schedule_is_new(tmp_path, edit, ago):
    manager = manager_with(deployed(tmp_path, ran_ago=7200))
    sending.update_service(manager, "app_web", spec_of(read(tmp_path, edit)), "")
    assert jobs.last_run_time(manager.request.call_args.args[3]) == NOW - ago


def test_a_job_is_held_until_the_last_command_has_left_its_volume(tmp_path):
    job = deployed(tmp_path)
    spec, before = job["Spec"], deepcopy(job["Spec"])
    holds.begin(spec, Hold.UPDATE)
    holds.begin(spec, Hold.MOVE)
    holds.end(spec, Hold.UPDATE)
    with pytest.raises(OperationError, match="holds the volume"):
        run_job.run_once(manager_with(job), "app_web", print)
    in_swarm.resume(manager_with(job), ["app_data"])
    assert spec == before | {"Mode": {"Replicated": {"Replicas": 0}}}


def test_up_also_starts_a_global_service_that_a_killed_move_has_stopped(tmp_path):
    agent = deployed(tmp_path, "deploy: {mode: global}")
    before = deepcopy(agent["Spec"])
    holds.begin(agent["Spec"], Hold.MOVE)
    in_swarm.resume(manager_with(agent), ["app_data"], pins=True)
    assert not changed_keys(before, agent["Spec"])


def test_recover_starts_no_run_when_it_repeats_a_missed_update(tmp_path):
    spec = deployed(tmp_path)["Spec"]
    carry_over._set_image("web:2", spec)
    assert not sending.wants_tasks(spec)


def test_run_starts_nothing_beside_an_unfinished_run(tmp_path):
    job = deployed(tmp_path)
    manager = manager_with(job, run_of(job, "running"))
    with pytest.raises(OperationError, match="has not ended"):
        run_job.run_once(manager, "app_web", print)
    manager.post.assert_not_called()


@pytest.mark.parametrize(
    ("state", "ran_ago", "shown", "words"),
    [
        ("complete", 600, "scheduled", ""),
        ("running", 600, "running", ""),
        ("failed", 600, "failed", "has failed: why"),
        ("pending", 600, "waiting", "no phone can take it"),
        ("running", 7200, "running", "its last run has not ended"),
        ("complete", 7200, "scheduled", "overdue by 1 h: no manager has started it"),
    ],
)
def test_ps_and_status_report_the_last_and_the_next_run(tmp_path, state, ran_ago, shown, words):
    job = deployed(tmp_path, ran_ago=ran_ago)
    seen = swarm([job], [run_of(job, state, error="why")])
    assert [words in it.message for it in job_problems.of_jobs(seen, NOW)] == [True] * bool(words)
    assert not [*service_problems.of_services(seen, RecordedState(replicas={"app_web": 0}))]
    (record,) = ps.records(seen, RecordedState())
    assert record["state"] == shown
    assert "2027-01-15 07:50 UTC" in ps.jobs_table([record])[1]


@pytest.mark.parametrize("state", ["assigned", "running"])
def test_a_run_on_an_unreachable_phone_blocks_the_next_and_status_says_so(tmp_path, state):
    job = deployed(tmp_path, ran_ago=7200, volumes="")
    lost = run_of(job, state, desired="shutdown")
    (problem,) = job_problems.of_jobs(swarm([job], [lost], state="down"), NOW)
    assert (problem.kind, "switch that phone on" in problem.message) == ("job-overdue", True)
    manager = manager_with(job, lost, nodes=[{"ID": lost["NodeID"], "Status": {"State": "down"}}])
    with pytest.raises(OperationError, match="switch that phone on"):
        run_job.run_once(manager, "app_web", print, replaces=True)


def test_swarm_starts_no_retry_which_could_overlap_its_run(tmp_path):
    lab = read(tmp_path, f"{HOURLY}, restart: 'on-failure:3'")
    assert spec_of(lab)["TaskTemplate"]["RestartPolicy"]["Condition"] == "none"
    assert "a failed run is not retried" in warned(lab)


def test_a_run_that_has_lost_the_phone_of_its_volume_has_failed(tmp_path):
    job = deployed(tmp_path)
    seen = swarm([job], [run_of(job, "running", desired="shutdown")], state="down")
    assert [it.kind for it in job_problems.of_jobs(seen, NOW)] == ["job-failed"]


@pytest.mark.parametrize(
    ("web", "is_healthy"),
    [(RESTS, True), (f"{RESTS}, ports: ['80:80']", False), (RESTS.replace("1h", "9s"), False)],
)
def test_a_long_restart_delay_is_healthy_unless_a_server_waits(tmp_path, web, is_healthy):
    edited = deployed(tmp_path, web) | {"UpdateStatus": {"State": "paused"}}
    assert assess(edited, [run_of(edited, "ready", desired="ready")]).converged is is_healthy
    assert ("cloudlet.periodic" in edited["Spec"]["Labels"]) is is_healthy


@pytest.mark.parametrize(("ago", "kinds"), [(601, ["job-failed"]), (900, [])])
def test_a_long_restart_delay_is_a_problem_after_a_failed_run(tmp_path, ago, kinds):
    resting = deployed(tmp_path, RESTS)
    seen = swarm([resting], [run_of(resting, "ready", desired="ready")])
    failure = service_problems.TaskFailure(
        service_id=resting["ID"], phone="phone-2", at=NOW - ago, ago=ago, error="exit 1"
    )
    found = service_problems.of_services(seen, RecordedState(), [failure])
    assert [it.kind for it in found] == kinds


def test_status_does_not_look_up_the_name_of_a_run_that_may_just_end(tmp_path):
    job = deployed(tmp_path)
    assert task_reports.dns_queries(swarm([job], [run_of(job, "running")]), "id-phone-2") == []


@pytest.mark.parametrize("label", ["cloudlet.schedule", "cloudlet.schedule.timezone"])
def test_a_label_that_somebody_has_damaged_is_a_problem_and_no_crash(tmp_path, label):
    job = deployed(tmp_path)
    job["Spec"]["Labels"][label] = "nightly"
    seen = swarm([job], [run_of(job, "complete")])
    assert "succeeded" in ps.jobs_table(ps.records(seen, RecordedState()))[1]
    assert [it.kind for it in job_problems.of_jobs(seen, NOW)] == ["job-overdue"]


@pytest.mark.parametrize("has_ended_well", [True, False])
def test_up_reports_the_result_of_the_run_before_a_long_restart_delay(
    tmp_path, monkeypatch, clock, has_ended_well
):
    edited = deployed(tmp_path, RESTS) | {"UpdateStatus": {"State": "paused"}}
    polls = iter([assess(edited, [run_of(edited, "running")])])
    ended = run_of(edited, "complete" if has_ended_well else "failed", desired="shutdown")
    rest = assess(edited, [ended, run_of(edited, "ready", desired="ready") | {"ID": "next"}])
    monkeypatch.setattr(waiting, "progress_of", lambda *_, **__: next(polls, rest))
    monkeypatch.setattr(waiting, "has_health_check", lambda *_: False)
    monkeypatch.setattr(failure_record, "read_log", lambda *_: [])
    fails = pytest.raises(waiting.ServiceFailedError, match="its run has failed")
    with nullcontext() if has_ended_well else fails:
        waiting.wait_converged(manager_with(edited), "app_web")


def test_the_order_in_which_a_run_leaves_the_mounts_is_no_drift(tmp_path):
    sent = deployed(tmp_path, volumes="'data:/a', 'data:/b'")["Spec"]
    ran = deepcopy(sent)
    ran["TaskTemplate"]["ContainerSpec"]["Mounts"].reverse()
    ran["Labels"]["cloudlet.schedule.results"] = "60:succeeded"
    assert changed_keys(sent, ran) == []


@pytest.mark.parametrize(
    ("zone", "warns"), [("America/Denver", True), ("../x", True), ("Etc/UTC", False), ("", False)]
)
def test_a_tz_that_the_schedule_does_not_follow_is_a_warning(tmp_path, zone, warns):
    lab = read(tmp_path, f"{HOURLY}, environment: {{TZ: '{zone}'}}")
    assert ("TZ differs" in warned(lab)) is warns


def test_the_scheduler_learns_what_each_dependency_must_reach(tmp_path):
    check = "image: a, healthcheck: {test: ok, interval: 20s}"
    lab = read(
        tmp_path,
        f"{HOURLY}, depends_on: {{db: {{condition: service_healthy}}, early: {{condition: "
        "service_started}, once: {condition: service_completed_successfully}}",
        f"  db: {{{check}}}\n  early: {{{check}}}\n  once: {{image: a}}",
    )
    labels = idle.with_needs(web_of(lab), lab.stacks["app"], ["far_db"]).labels
    assert labels["cloudlet.schedule.needs"] == "app_db:0 app_early:60 app_once:done far_db:30"


@pytest.mark.parametrize(
    ("state", "error", "kept"),
    [
        ("complete", "", ""),
        ("failed", "task: non-zero exit (3)", "exit code 3"),
        ("running", "", "a deployment or another command stopped it"),
    ],
)
def test_the_last_ten_results_survive_an_edit_and_a_stop(tmp_path, capsys, state, error, kept):
    job = deployed(tmp_path)
    job["Spec"]["Labels"]["cloudlet.schedule.results"] = " ".join(["60:timeout"] * 10)
    tasks = [run_of(job, state, error=error)]
    for stack in ({}, {"stopped": True}, {}):
        manager = manager_with(job, *tasks)
        sending.update_service(manager, "app_web", spec_of(read(tmp_path, HOURLY, stack=stack)), "")
        job["Spec"], tasks = manager.request.call_args.args[3], []
    assert ("stopped before its end" in capsys.readouterr().out) is (state == "running")
    seen = swarm([job], [])
    (record,) = ps.records(seen, RecordedState())
    errors = [it["error"] for it in record["schedule"]["results"]]
    assert errors == [kept, *["it exceeded its timeout"] * 9]
    assert len([*job_problems.of_jobs(seen, NOW)]) == bool(kept)


@pytest.mark.parametrize(
    ("changing", "lasts", "waited"),
    [("app_web", 90, 90), ("app_db", 90, 90), ("app_d", 90, 0), ("app_web", 9999, 1200)],
)
def test_a_deployment_lets_a_run_end_within_its_timeout(tmp_path, clock, changing, lasts, waited):
    job = deployed(tmp_path, "x-cloudlet-schedule: {cron: '@daily', timeout: 20m}")
    job["Spec"]["Labels"]["cloudlet.schedule.needs"] = "app_db:0"
    run = Deadline(lasts)
    during, after = (manager_with(job, run_of(job, it)) for it in ("running", "complete"))

    def get(path, **_):
        return (after if run.expired else during).get(path)

    job_runs.await_runs(Mock(get=get), changing)
    assert run.elapsed == waited


@pytest.mark.parametrize(("runs", "waited"), [(2, 180), (99, 270)])
def test_a_deployment_waits_for_a_run_that_began_meanwhile_but_not_for_ever(
    tmp_path, clock, runs, waited
):
    job = deployed(tmp_path)
    job["Spec"]["Labels"]["cloudlet.schedule.needs"] = "app_db:0"
    busy = Deadline(90 * runs)

    def get(path, **_):
        run = run_of(job, "complete" if busy.expired else "running")
        return manager_with(job, run | {"ID": f"run-{busy.elapsed // 90}"}).get(path)

    job_runs.await_runs(Mock(get=get), "app_db")
    assert busy.elapsed == waited


@pytest.mark.parametrize(("starts", "waited"), [(12, 102), (9999, 30)])
def test_a_deployment_waits_for_a_run_that_is_about_to_start(tmp_path, clock, starts, waited):
    due, started = deployed(tmp_path, ran_ago=3600), deployed(tmp_path)
    start, end = Deadline(starts), Deadline(starts + 90)

    def get(path, **_):
        job = started if start.expired else due
        job["Spec"]["Labels"]["cloudlet.schedule.needs"] = "app_db:0"
        state = "running" if start.expired and not end.expired else "complete"
        return manager_with(job, run_of(job, state)).get(path)

    job_runs.await_runs(Mock(get=get), "app_db")
    assert end.elapsed == waited


def test_status_names_the_dependency_that_an_overdue_job_waits_for(tmp_path):
    job = deployed(tmp_path, ran_ago=7200)
    job["Spec"]["Labels"]["cloudlet.schedule.needs"] = "app_db:0"
    (problem,) = job_problems.of_jobs(swarm([job], []), NOW)
    assert "overdue by 1 h: it waits for app_db" in problem.message
