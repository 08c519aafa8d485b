"""Which addresses each phone admits to Swarm's ports and the registry, and from when on."""

import pulumi
import pytest
from pulumi.runtime.mocks import MockMonitor

from cloudlet.operations.plan import lab_wide
from cloudlet.operations.plan.events import PreviewStep
from cloudlet.operations.plan.model import PlanAction
from components import Phone, Swarm
from components.members.swarm_init import SwarmSettings
from tests.support.home_lab import on_phones, read
from tests.support.recorder import run


def own_program(**settings):
    manager = Phone("one", address="10.0.0.1")
    worker = Phone("two", address=pulumi.Output.from_input("10.0.0.2"))
    Swarm("swarm", managers=[manager], workers=[worker], settings=SwarmSettings(**settings))


def test_each_phone_of_a_lab_admits_only_the_labs_phones(tmp_path):
    for inputs in on_phones(read(tmp_path, registry={"phone": "phone-2"}), "PhonesOnly"):
        assert (inputs["phones"], inputs["others"]) == (["10.0.0.1", "10.0.0.2"], [])
        assert (inputs["pull_ports"], inputs["push_port"]) == (["5080", "5082"], "5081")


def test_each_phone_of_an_own_program_admits_only_the_swarms_phones():
    made = run(own_program)[0].of("PhonesOnly")
    assert [each.inputs["phones"] for each in made] == [["10.0.0.1", "10.0.0.2"]] * 2


def test_no_port_of_swarm_opens_before_its_phone_has_the_rules(monkeypatch):
    waits, register = {}, MockMonitor.RegisterResource

    def recording(monitor, request):
        waits[request.name] = {urn.rpartition("::")[2] for urn in request.dependencies}
        return register(monitor, request)

    monkeypatch.setattr(MockMonitor, "RegisterResource", recording)
    run(own_program)
    assert "one-phones-only" in waits["swarm-init"]
    assert "two-phones-only" in waits["swarm-two"]


@pytest.mark.parametrize(
    ("written", "advice"),
    [
        ("laptop", "write one like 192.168.8.20 or"),
        ("192.168.8.20/24", "write 192.168.8.0/24 for that network, or 192.168.8.20 for one"),
        ("10.1.2.3/16", "write 10.1.0.0/16 for that network"),
        ("192.168.8.20/0", "write 192.168.8.0/24 for its local network, or 192.168.8.20 for one"),
        ("192.168.8.0/2", "write 192.168.8.0/24 for its local network$"),
        ("0.0.0.0", "admits nobody.*0.0.0.0/0 opens .* to every machine"),
        ("0.0.0.0/32", "admits nobody"),
        ("fe80::1", "neither an IPv4 address"),
        ("10.0.0.1 } accept", "neither an IPv4 address"),
    ],
)
def test_a_mistake_in_admit_is_named_in_both_forms(tmp_path, written, advice):
    with pytest.raises(Exception, match=rf"swarm\.admit.*{advice}"):
        read(tmp_path, swarm={"admit": [written]})
    with pytest.raises(ValueError, match=rf"SwarmSettings\.admit.*{advice}"):
        SwarmSettings(admit=[written])


@pytest.mark.parametrize("given", ["192.168.8.20", {"192.168.8.20"}, None])
def test_admit_that_is_no_list_gets_an_example(given):
    with pytest.raises(pulumi.RunError, match=r'admit must be a list, as in \["192.168.8.20"\]'):
        SwarmSettings(admit=given)


def test_settings_as_a_dict_are_refused_without_a_traceback():
    def program():
        Swarm("s", managers=[Phone("one", address="10.0.0.1")], settings={"admit": []})

    with pytest.raises(pulumi.RunError, match="settings is a dict; write a SwarmSettings"):
        run(program)


def test_allow_is_answered_with_admit(tmp_path):
    with pytest.raises(Exception, match=r"swarm\.allow: unknown key; did you mean admit\?"):
        read(tmp_path, swarm={"allow": ["192.168.8.20"]})


def step(type_, action, old, new):
    return PreviewStep(
        type=type_,
        name=type_.lower(),
        parent=("", ""),
        action=action,
        is_custom=True,
        old=old,
        new=new,
        outputs={},
        changed_inputs=frozenset(),
    )


def test_the_plan_of_an_upgrade_says_that_the_ports_close_and_a_new_phone_adds_no_line():
    rules = {"phones": ["10.0.0.1"], "others": []}
    added = step("PhonesOnly", PlanAction.ADD, {}, rules)
    (item,) = lab_wide.settings([added], phones_change=True)
    assert item.summary == "Swarm's ports and the registry admit the lab's phones"
    grown = step("PhonesOnly", PlanAction.CHANGE, rules, rules | {"phones": ["10.0.0.1", "…"]})
    assert [*lab_wide.settings([added, grown], phones_change=True)] == []
