"""Which volumes `up --renew` empties, and what it leaves running."""

import json
from contextlib import nullcontext, suppress
from copy import deepcopy
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.cli import questions
from cloudlet.operations import labs
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from components.project.run_options import RENEW, VARIABLE, RunOptions
from components.remote.ssh import PhoneError
from components.services.sending import wants_tasks
from components.stacks.rollouts import rollout
from components.storage.unfinished.decision import RollOut, decide
from components.storage.unfinished.snapshot import Snapshot
from components.storage.volumes import renewal
from tests.support.fake_manager import Manager
from tests.support.home_lab import read, spec_of


@pytest.fixture
def lab(tmp_path, monkeypatch):
    made = read(tmp_path, "volumes: [/modules, 'of-mine:/data']", "volumes: {of-mine: {}}")
    monkeypatch.setenv(RENEW, "")
    monkeypatch.setattr(labs, "configured", lambda _: Mock(program_stacks={}))
    monkeypatch.setattr(lock, "stacks_of", lambda _: made.stacks)
    return made


@pytest.mark.parametrize("names", ["app", "app_web", "app,app_web", ""])
def test_only_anonymous_volumes_are_renewed_and_only_on_request(lab, names):
    questions.renew(None, names)
    assert renewal.wanted(spec_of(lab)) == ["app_of-web-modules"] * bool(names)


@pytest.mark.parametrize(
    ("names", "terminal", "yes", "asks"),
    [
        ("app", True, False, True),
        ("app_web", True, False, False),
        ("app", True, True, False),
        ("app", False, False, False),
    ],
)
def test_a_person_confirms_each_volume_of_a_whole_stack(
    lab, monkeypatch, capsys, names, terminal, yes, asks
):
    monkeypatch.setattr("sys.stdin.isatty", lambda: terminal)
    monkeypatch.setattr("builtins.input", lambda _: "no")
    secret = {"4dabf18193072939515e22adb298388d": "", "plaintext": json.dumps(spec_of(lab))}
    saved = [{"type": "pulumi-python:dynamic/cloudlet:Rollout", "inputs": {"spec": secret}}]
    stack = SimpleNamespace(name="school", resources=list, decrypted_resources=lambda: saved)
    with pytest.raises(OperationError, match="nothing was done") if asks else nullcontext():
        questions.renew(stack, names, yes=yes)
    assert ("- app_of-web-modules, which is /modules of app_web" in capsys.readouterr().out) == asks
    assert bool(renewal.wanted(spec_of(lab))) != asks


def test_an_unknown_name_is_refused_before_anything_is_renewed(lab):
    with pytest.raises(OperationError, match="no stack or service '1'; write STACK"):
        questions.renew(None, "app,1")
    assert renewal.wanted(spec_of(lab)) == []


@pytest.mark.parametrize("is_new", [False, True])
@pytest.mark.parametrize("failing", ["", "all_hosts", "update_service", "wait_or_roll_back"])
def test_the_volumes_other_users_run_again_even_after_a_failure(lab, monkeypatch, failing, is_new):
    spec, counts = spec_of(lab), []
    services = {
        f"/services/{it}": {"ID": it, "Version": {"Index": 1}, "Spec": spec | {"Name": it}}
        for it in ("app_web", "app_worker")
    }

    def get(path, **query):
        is_list = path == "/services" and not query
        return [*services.values()] if is_list else deepcopy(services.get(path, []))

    def post(path, sent, **_):
        services[path.removesuffix("/update")]["Spec"] = sent
        if sent["Name"] == "app_worker":
            counts.append(sent["Mode"]["Replicated"]["Replicas"])

    monkeypatch.setenv(RENEW, "app_web")
    monkeypatch.setattr(rollout, "manager_of", lambda _: nullcontext(Mock(get=get, post=post)))
    for module, step in [
        (renewal.host_cache, "all_hosts"),
        (rollout, "update_service"),
        (rollout.rollout_wait, "wait_or_roll_back"),
    ]:
        error = PhoneError(step) if step == failing else None
        monkeypatch.setattr(module, step, Mock(return_value={}, side_effect=error))
    props = {
        "service": "app_web",
        "service_id": "a",
        "swarm_id": "swarm",
        "spec": spec,
        "spec_digest": "",
        "replicas": 1,
        "takes_back": True,
    }
    provider = rollout.RolloutProvider()
    with pytest.raises(PhoneError, match=failing) if failing else nullcontext():
        provider.create(props) if is_new else provider.update("a", props, props)
    assert counts == [0, 1]


@pytest.mark.parametrize("mode", [{"Replicated": {"Replicas": 2}}, {"Global": {}}])
def test_the_next_up_starts_what_a_killed_renewal_has_stopped(lab, monkeypatch, mode):
    spec = spec_of(lab) | {"Mode": mode}
    service = {"ID": "a", "Version": {"Index": 1}, "Spec": deepcopy(spec)}
    manager = Manager(services=[service], services__app_web=service, nodes=[], tasks=[])
    monkeypatch.setenv(RENEW, "app")
    monkeypatch.setattr(renewal.host_cache, "all_hosts", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        renewal.renew(manager, spec)
    assert not wants_tasks(service["Spec"])
    [action] = decide(Snapshot(specs={"web": service["Spec"]}))
    assert isinstance(action, RollOut)


@pytest.mark.parametrize("names", ["app", "app_web"])
@pytest.mark.parametrize("fails", [False, True])
def test_a_commands_next_run_repeats_only_a_renewal_that_has_failed(
    lab, monkeypatch, tmp_path, names, fails
):
    spec, log = spec_of(lab), tmp_path / "renewed"
    manager = Mock(get=lambda *_, **__: [])
    monkeypatch.setenv(RENEW, names)
    monkeypatch.setattr(renewal.host_cache, "all_hosts", lambda _: {"phone-1": Mock()})
    monkeypatch.setattr(renewal, "replacing", Mock())
    log.write_text("app_other\n")
    for _ in range(2):
        options = RunOptions(renewed=" ".join(log.read_text().split()), renewal_log=str(log))
        monkeypatch.setenv(VARIABLE, options.variables()[VARIABLE])
        with suppress(PhoneError), renewal.resuming_users(manager, spec):
            renewal.renew(manager, spec)
            if fails:
                raise PhoneError("Docker refuses the new spec")
    assert renewal.replacing.replace.call_count == (2 if fails else 1)


def test_no_volume_is_emptied_while_a_task_still_runs(lab, monkeypatch, clock):
    spec = spec_of(lab)
    service = {"ID": "a", "Version": {"Index": 1}, "Spec": deepcopy(spec)}
    manager = Manager(
        services=[service],
        services__app_web=service,
        nodes=[{"ID": "n", "Spec": {"Labels": {}}, "Status": {"State": "ready"}}],
        tasks=[{"NodeID": "n", "DesiredState": "running", "Status": {"State": "running"}}],
    )
    monkeypatch.setenv(RENEW, "app")
    monkeypatch.setattr(renewal.host_cache, "all_hosts", lambda _: {"phone-1": Mock()})
    monkeypatch.setattr(renewal, "replacing", Mock())
    with pytest.raises(PhoneError, match="a task did not stop"):
        renewal.renew(manager, spec)
    renewal.replacing.replace.assert_not_called()
