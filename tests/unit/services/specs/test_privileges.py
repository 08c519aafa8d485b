"""no-new-privileges reaches Swarm, and no older Docker drops it in silence."""

import pytest

from components import compose
from components.members.docker_host import provider
from components.phone import Phone
from components.remote.engine_api import NEWEST_VERSION
from components.remote.ssh import PhoneError
from components.services.sending import create_service, update_service
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.drift import changed_keys
from components.stack import Stack, StackArgs
from components.stacks.compatibility import problems
from components.swarm import Member, Swarm, SwarmArgs
from tests.support import recorder
from tests.support.fake_manager import Manager
from tests.support.phone_samples import SETTINGS, phone_args

TEXT = "services: {web: {image: web, security_opt: [no-new-privileges]}, db: {image: db}}"
STACK = compose.load(TEXT, source="stack.yml", stack="app", variables={}, read=str.encode)
AROUND = ServiceReferences(
    stack="app", networks={"default": "id"}, secrets={}, configs={}, conceal=str
)
SENDERS = {
    "create": lambda manager, spec: create_service(manager, spec, ""),
    "update": lambda manager, spec: update_service(manager, spec["Name"], spec, ""),
}


def spec_of(name):
    return service_spec(STACK.services[name], name, [], AROUND)


def manager_with(*versions):
    nodes = [
        {"ID": f"node-{index}", "Spec": {}, "Description": {"Engine": {"EngineVersion": it}}}
        for index, it in enumerate(versions)
    ]
    service = {"ID": "id", "Version": {"Index": 1}, "Spec": spec_of("db")}
    return Manager(nodes=nodes, services__app_web=service, services__app_db=service)


def sent_privileges(manager):
    return [spec["TaskTemplate"]["ContainerSpec"].get("Privileges") for _, spec, _ in manager.sent]


@pytest.mark.parametrize("send", SENDERS.values(), ids=SENDERS)
def test_swarm_gets_the_setting_in_an_api_version_that_has_it(send):
    send(manager := manager_with("25.0.0", "29.8.1"), spec_of("web"))
    assert sent_privileges(manager) == [{"NoNewPrivileges": True}]
    assert NEWEST_VERSION >= (1, 44)


@pytest.mark.parametrize("send", SENDERS.values(), ids=SENDERS)
def test_a_swarm_with_an_older_node_gets_only_the_services_without_it(send):
    manager = manager_with("26.1.5", "20.10.24+dfsg1")
    with pytest.raises(PhoneError, match="needs Docker 25 on all phones, but node-1 would"):
        send(manager, spec_of("web"))
    send(manager, spec_of("db"))
    assert sent_privileges(manager) == [None]


def test_a_service_that_has_lost_the_setting_differs_from_its_file():
    running = spec_of("web")
    running["TaskTemplate"]["ContainerSpec"]["Privileges"] = {"NoNewPrivileges": False}
    assert changed_keys(spec_of("web"), running) == ["security_opt"]


@pytest.mark.parametrize(("version", "refused"), [("24.0.9", ["web"]), ("25.0.0", [])])
def test_the_plan_refuses_the_stack_while_a_phone_is_too_old(monkeypatch, version, refused):
    facts = {"architecture": "aarch64", "docker_version": version}
    monkeypatch.setitem(recorder.ANSWERS, "Facts", {"facts": facts})

    def program():
        member = Member(phone=Phone("one", phone_args("one")), role="manager", labels={})
        swarm = Swarm("swarm", SwarmArgs(members={"one": member}, settings=SETTINGS))
        docker = provider("entry", access=swarm.access, after=swarm)
        Stack("app", StackArgs(spec=STACK, swarm=swarm, docker_provider=docker))

    lines = problems(recorder.run(program)[0].one("app-compatibility").inputs)
    assert [line.partition(" needs ")[0] for line in lines] == [
        f"stacks.app: services.{name}: security_opt: no-new-privileges" for name in refused
    ]
