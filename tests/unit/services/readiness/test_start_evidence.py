"""`up` calls a version started, whether new or old, only after it has seen that."""

import pytest

from components.compose.units import SECOND
from components.remote.ssh import PhoneError
from components.services.readiness import waiting
from components.stacks.rollouts import rollout, rollout_wait
from tests.support.fake_manager import ACCESS
from tests.support.updated_service import NEVER, Program, UpdatedService

RUNS, FAILS = "the old version runs again", "the old version does not start either"
RESTORE = "`make restore FILE=<file> VOLUMES=shop` brings the old data back"
DIES_WHILE_LOADING = Program({}, lives=(15,) * 99)


@pytest.fixture
def service(clock, monkeypatch):
    return UpdatedService(clock, monkeypatch)


def error_of(service, **inputs):
    with pytest.raises(PhoneError) as raised:
        service.up(**inputs)
    return str(raised.value)


class TestOldVersion:
    @pytest.fixture(autouse=True)
    def _new_version_dies(self, service):
        service.new = DIES_WHILE_LOADING

    @pytest.mark.parametrize(
        "restored",
        [
            DIES_WHILE_LOADING,
            pytest.param(Program({80: 4}, lives=(11,) * 99), id="listens before it loads"),
            pytest.param(Program({}, lives=(2, *(30,) * 99)), id="Swarm pauses the rollback"),
        ],
    )
    def test_a_crash_on_migrated_data_gets_the_advice_to_restore(self, service, restored):
        service.restored = restored
        error = error_of(service)
        assert FAILS in error
        assert RESTORE in error
        assert RUNS not in error
        assert service.seconds < 60

    def test_it_runs_again_when_it_listens(self, service):
        service.restored = Program({80: 40})
        assert RUNS in error_of(service)
        assert service.seconds > 15 + 40

    def test_a_quick_one_is_watched_for_only_a_moment(self, service):
        assert RUNS in error_of(service)
        assert service.seconds < 15 + 5 + 2

    def test_one_that_never_listens_does_not_count_as_running(self, service):
        service.restored = Program({})
        error = error_of(service)
        assert "s: the old version runs, but does not listen on port 80 after 120 s" in error
        assert RESTORE in error

    def test_it_is_awaited_on_its_own_port(self, service):
        service.before = service.restored = Program({81: 0})
        assert RUNS in error_of(service, before={"ports": [81.0]})
        assert service.seconds < 25

    def test_its_side_port_does_not_hide_its_crash(self, service):
        service.before = Program({80: 0, 5678: 0})
        service.restored = Program({5678: 0}, lives=(15,) * 99)
        assert FAILS in error_of(service, ports=[80.0, 5678.0])

    def test_a_worker_is_watched_as_long_as_its_file_asks(self, service):
        for spec in (service.old_spec, service.new_spec):
            spec["UpdateConfig"] = {"Monitor": 30 * SECOND}
        service.new, service.restored = Program(lives=(2,)), DIES_WHILE_LOADING
        assert FAILS in error_of(service, ports=[])

    def test_no_port_is_awaited_if_the_user_has_switched_that_off(self, service, monkeypatch):
        monkeypatch.setenv("CLOUDLET_LISTEN_TIMEOUT", "0")
        service.new, service.restored = Program(lives=(2,)), Program({})
        assert RUNS in error_of(service)


class TestPortsThatMatter:
    @pytest.mark.parametrize(
        ("before", "inputs"),
        [
            pytest.param({80: 0, 5678: 0}, {}, id="the old task's port"),
            pytest.param({}, {"hostname_ports": [80.0]}, id="a hostname's port"),
            pytest.param({}, {"hostname_ports": [80.0, 5678.0]}, id="one of two hostnames"),
        ],
    )
    def test_a_side_port_does_not_hide_a_crash_before(self, service, before, inputs):
        service.before, service.new = Program(before), Program({5678: 0}, lives=(45,))
        service.restored = Program({80: 0, 5678: 0})
        assert RUNS in error_of(service, ports=[80.0, 5678.0], **inputs)

    @pytest.mark.parametrize("before", [{80: 0}, {}, {80: 0, 9000: 0}])
    def test_an_unused_or_unpublished_port_costs_no_wait(self, service, capsys, before):
        service.before = Program(before)
        service.up(ports=[80.0, 443.0])
        assert (service.seconds < 6, capsys.readouterr().out) == (True, "")

    @pytest.mark.parametrize("in_use", [49160, 49170, 49200])
    @pytest.mark.parametrize(("key", "suffix"), [("ports", ""), ("udp_ports", "/udp")])
    def test_a_port_that_the_old_task_took_from_a_range_costs_no_wait(
        self, service, capsys, key, suffix, in_use
    ):
        service.before = Program({80: 0, f"{in_use}{suffix}": 0})
        inputs = {"ports": [80], "udp_ports": []}
        inputs[key] += range(49160, 49201)
        service.up(**inputs)
        assert (service.seconds < 6, capsys.readouterr().out) == (True, "")

    def test_an_error_names_only_the_port_that_stays_closed(self, service):
        service.before = service.restored = Program({80: 0, 443: 0})
        error = error_of(service, ports=[80.0, 443.0])
        assert "does not listen on port 443 after 120 s" in error
        assert RUNS in error

    def test_no_task_is_asked_if_the_service_has_no_port(self, service):
        service.up(ports=[])
        assert not service.probed

    @pytest.mark.parametrize("before", [{"2456/udp": 0}, {}])
    def test_a_bound_udp_port_counts(self, service, capsys, before):
        service.before, service.new = Program(before), Program({"2456/udp": 0})
        service.up(ports=[2456.0], udp_ports=[2456.0])
        assert service.seconds < 6
        assert "warning" not in capsys.readouterr().out

    def test_a_port_that_is_published_with_the_wrong_protocol_is_named(self, service):
        service.new = Program({"2456/udp": 0, "40001/udp": 0})
        error = error_of(service, before={"ports": [80.0]}, ports=[2456.0])
        assert "did you mean port 2456/udp, on which it listens?" in error

    def test_a_udp_server_is_awaited_if_its_old_task_had_the_port(self, service):
        service.before = service.restored = Program({"53/udp": 0})
        service.new = DIES_WHILE_LOADING
        assert RUNS in error_of(service, ports=[], udp_ports=[53.0])

    def test_udp_ports_that_no_task_has_bound_cost_no_wait(self, service):
        service.before = service.new = Program({})
        service.up(ports=[], udp_ports=[51820.0])
        assert service.seconds < 6


class TestAServerThatDoesNotListen:
    @pytest.fixture(autouse=True)
    def _new_version_is_silent(self, service):
        service.new = Program({})

    def test_it_is_rolled_back_and_the_error_names_the_ways_out(self, service):
        error = error_of(service)
        assert (service.phase, RUNS in error) == ("restored", True)
        assert "give it a healthcheck, or set CLOUDLET_LISTEN_TIMEOUT" in error

    def test_it_passes_if_the_user_declines_the_wait(self, service, monkeypatch):
        monkeypatch.setenv("CLOUDLET_LISTEN_TIMEOUT", "0")
        service.up()
        assert service.seconds < 6

    @pytest.mark.parametrize("inputs", [{}, {"ports": [80.0, 81.0]}, {"hostname_ports": [80.0]}])
    def test_an_edit_is_not_blamed_if_the_old_version_did_not_listen(self, service, capsys, inputs):
        service.before = Program({})
        service.up(**inputs)
        assert "warning: s runs, but does not listen" in capsys.readouterr().out

    def test_a_port_that_was_always_closed_excuses_no_other(self, service):
        error = error_of(service, ports=[80.0, 81.0], hostname_ports=[80.0, 81.0])
        assert "does not listen on port 80 after" in error
        assert RUNS in error

    def test_a_closed_port_does_not_excuse_the_one_that_replaces_it(self, service):
        service.before = service.restored = Program({})
        assert RUNS in error_of(service, before={"ports": [81.0]})

    def test_the_next_up_fails_too_if_the_version_was_not_rolled_back(self, service):
        for _ in range(2):
            assert "does not listen" in error_of(service, takes_back=False)

    def test_its_first_deployment_fails_each_time(self, service):
        service.enter("new")
        props = {"service": "s", "service_id": "s", "spec": service.new_spec, "ports": [80.0]}
        props |= {"spec_digest": "b", "replicas": 1, "start_seconds": 0, "takes_back": True}
        for _ in range(2):
            with pytest.raises(PhoneError, match="does not listen on port 80 after 120 s"):
                rollout.RolloutProvider().create(props | ACCESS)


@pytest.mark.parametrize("program", [DIES_WHILE_LOADING, Program({})])
def test_a_failure_after_an_edit_of_only_ports_is_rolled_back(service, program):
    port = {"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 8080, "PublishMode": "host"}
    service.new_spec = service.old_spec | {"EndpointSpec": {"Mode": "vip", "Ports": [port]}}
    service.new = program
    assert RUNS in error_of(service)
    assert service.phase == "restored"


class TestLateReports:
    @pytest.mark.parametrize(
        "program",
        [
            Program({80: 100}, lives=(122,), lag=4),
            Program({80: NEVER}, lives=(118,), lag=4),
            Program({80: 100}, lives=(125,), closes_at=122),
            Program({80: 3}, lives=(7,), lag=20),
        ],
    )
    def test_a_task_that_has_vanished_has_not_started(self, service, program):
        service.new = program
        assert RUNS in error_of(service)

    def test_the_wait_for_swarms_report_has_an_end(self, service):
        service.new = Program({80: 3}, lives=(7,), lag=NEVER)
        assert "0 of 1 tasks run" in error_of(service)
        assert service.seconds < 400


class TestWithoutRestart:
    @pytest.fixture
    def asked(self, monkeypatch):
        """The tasks about whose end their phone was asked. None of them has exited with 0."""
        tasks = []
        monkeypatch.setattr(rollout_wait, "was_healthy", lambda *_: False)
        monkeypatch.setattr(waiting, "has_ended_well", lambda _, task, __: tasks.append(task))
        return tasks

    @pytest.mark.parametrize(("ports", "tasks"), [([80.0], []), ([], ["new0"])])
    def test_only_a_task_that_does_not_listen_may_have_ended(self, service, asked, ports, tasks):
        service.up(may_end="yes", ports=ports)
        assert asked == tasks


class TestIntendedExit:
    @pytest.mark.parametrize("seconds", [2, 20])
    def test_an_updated_server_may_exit_once_to_restart_itself(self, service, seconds):
        service.new = Program({80: seconds + 1}, lives=(seconds,), end="complete")
        service.up()
        assert service.phase == "new"
        assert service.service()["UpdateStatus"].get("State") != "paused"

    @pytest.mark.parametrize("seconds", [2, 20])
    def test_its_second_exit_is_rolled_back(self, service, seconds):
        service.new = Program({}, lives=(seconds,) * 99, end="complete")
        error = error_of(service)
        assert "the service exits with 0" in error
        assert RUNS in error
        assert service.seconds < 2 * seconds + 15


@pytest.mark.parametrize(
    ("program", "is_advised"),
    [(DIES_WHILE_LOADING, True), (Program({80: 6}, (10,)), False), (Program({}, (2,)), False)],
)
def test_an_error_says_how_to_skip_the_wait_if_that_can_help(service, program, is_advised):
    service.new = program
    assert ("CLOUDLET_LISTEN_TIMEOUT=0" in error_of(service)) is is_advised
