"""`restart: true` under `depends_on` restarts a service after its dependency's change, only."""

import pytest
import yaml
from pulumi.output import Unknown

from components.compose import load
from components.dynamic import plan_words
from components.project.plan_data import SERVICE_PLAN
from components.services.specs.drift import touches
from components.services.specs.fingerprints import spec_digest, spec_parts
from components.stacks.rollouts import rollout_restarts
from components.stacks.rollouts.rollout import RolloutProvider
from tests.support.compose_app import ComposeApp
from tests.unit.stacks.rollouts.test_rollout_upgrade import OLD, SPEC, manager  # noqa: F401

CONDITIONS = ["service_started", "service_healthy", "service_completed_successfully"]
RESTART = {"condition": "service_started", "restart": True}
# As releases without the feature stored a service.
RELEASED = OLD | {"spec": SPEC, "file_digest": OLD["spec_digest"]}


def text_of(needs):
    services = {name: {"image": f"{name}:1"} for name in ("db", "web", "front")}
    services["web"]["deploy"] = {"restart_policy": {"condition": "on-failure"}}
    for name, need in needs.items():
        services[name]["depends_on"] = need
    return yaml.safe_dump({"services": services})


@pytest.fixture(params=["compose", "file"])
def read(request, tmp_path):
    def read(**needs):
        if request.param == "file":
            return load(text_of(needs), source="app.yml", stack="app", variables={}, read=bytes)
        app = ComposeApp(tmp_path / "app")
        app.write({"compose.yaml": text_of(needs).encode()})
        return app.plan()

    return read


def checked(olds, web, deployed=None, **changes):
    news = {key: value for key, value in RELEASED.items() if key != "spec_digest"} | changes
    news[rollout_restarts.DIGESTS] = {"app_web": web}
    news[rollout_restarts.DEPLOYED_DIGESTS] = {"app_web": deployed} if deployed else {}
    return RolloutProvider().check(olds, news).inputs


def is_planned(olds, news):
    return RolloutProvider().diff("s", olds, news).changes


@pytest.mark.parametrize("condition", CONDITIONS)
def test_the_key_counts_with_any_condition_and_changes_no_digest(read, condition):
    without = read(front={"web": {"condition": condition, "restart": False}})
    spec = read(front={"web": {"condition": condition, "restart": True}})
    old, new = without.services["front"], spec.services["front"]
    assert rollout_restarts.dependencies(old, without) == []
    assert rollout_restarts.dependencies(new, spec) == ["web"]
    assert spec_digest(new, ()) == spec_digest(old, ())
    assert spec_parts(new, (), ()) == spec_parts(old, (), ())
    assert spec.warnings == without.warnings


def test_a_restart_is_passed_on_because_it_changes_the_address_too(read):
    spec = read(front={"web": RESTART}, web={"db": RESTART})
    assert rollout_restarts.dependencies(spec.services["front"], spec) == ["db", "web"]


def test_the_key_gets_a_warning_for_another_stacks_service(read):
    (warning,) = read(front={"other_db": RESTART}).warnings
    assert "services.front.depends_on.other_db.restart: cloudlet ignores" in warning


@pytest.mark.parametrize("deployed", ["a", None], ids=["unchanged", "new dependency"])
def test_an_upgrade_restarts_nothing_but_the_next_change_does(deployed):
    upgraded = checked(RELEASED, "a", deployed)
    assert not is_planned(RELEASED, upgraded)
    assert not is_planned(RELEASED, checked(upgraded, "a", "a"))
    assert is_planned(RELEASED, checked(upgraded, "b", "a"))


def test_a_change_in_the_up_that_brings_the_key_counts():
    assert is_planned(RELEASED, checked(RELEASED, "b", "a"))


def test_a_restart_that_a_failed_up_left_out_is_still_due():
    assert is_planned(RELEASED, checked(checked(RELEASED, "a"), "b", "b"))


def test_each_up_that_changes_the_dependency_counts_after_a_failed_one():
    # The dependency went to b in an `up` that ended before this service, and is now reverted.
    assert is_planned(RELEASED, checked(checked(RELEASED, "a"), "a", "b"))
    # This service restarted beside b, which was then rolled back, and is now tried again.
    restarted = checked(checked(RELEASED, "a"), "b", "a")
    assert is_planned(restarted, checked(restarted, "b", "a"))


def test_each_change_replaces_the_tasks_once(manager, capsys):  # noqa: F811
    inputs, outputs = checked(RELEASED, "a"), RELEASED
    for count, digest in enumerate("bab", 1):
        inputs = checked(inputs, digest)
        assert is_planned(outputs, inputs)
        outputs = RolloutProvider().update("s", outputs, inputs).outs
        assert manager.sent[-1][1]["TaskTemplate"]["ForceUpdate"] == count
        assert not is_planned(outputs, checked(inputs, digest))
    assert "s: restarts after the change of app_web" in capsys.readouterr().out


def test_a_service_without_tasks_is_left_alone():
    idle = RELEASED | {"replicas": 0.0}
    assert not is_planned(idle, checked(checked(idle, "a", replicas=0.0), "b", replicas=0.0))


@pytest.mark.parametrize("digest", ["b", Unknown()], ids=["edited", "yet to be built"])
def test_the_plan_names_the_restart_and_its_cause(digest, monkeypatch):
    monkeypatch.setattr(plan_words, "is_for_plan", lambda: True)
    news = checked(checked(RELEASED, "a"), digest)
    assert is_planned(RELEASED, news)
    assert news[SERVICE_PLAN]["remarks"] == ["restarts after the change of app_web"]
    assert touches(news[SERVICE_PLAN]["edited"], "TaskTemplate")


def with_extension(names):
    services = yaml.safe_load(text_of({"front": ["db", "web"]}))
    services["services"]["front"]["x-cloudlet-restart-with"] = names
    return load(yaml.safe_dump(services), source="app.yml", stack="app", variables={}, read=bytes)


def test_a_file_for_docker_stack_deploy_asks_for_the_restart_with_an_extension():
    spec = with_extension(["web"])
    assert rollout_restarts.dependencies(spec.services["front"], spec) == ["web"]
    assert spec.warnings == ()


@pytest.mark.parametrize("name", ["front", "other_web"])
def test_the_extension_warns_of_a_name_that_is_no_dependency_in_the_same_stack(name):
    spec = with_extension([name])
    assert rollout_restarts.dependencies(spec.services["front"], spec) == []
    (warning,) = spec.warnings
    assert "that depends_on lists" in warning
