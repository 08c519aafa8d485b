"""How `up` switches the links among phones to WireGuard. tests/lab/swarm/encryption has packets."""

import random
from dataclasses import replace
from itertools import count, permutations

import pulumi
import pytest
from pulumi.runtime.mocks import MockMonitor

from cloudlet.operations.plan import lab_wide, shared_parts
from cloudlet.operations.plan.model import PlanAction
from components import Phone, Swarm
from components.dynamic import targeting
from components.members.swarm_init import SwarmSettings
from components.phones.encryption import resource, switch
from components.phones.encryption.links import Report, Stage
from components.phones.phones_only import PhonesOnlyProvider
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.run import begin_run
from tests.support.home_lab import inputs_of, read
from tests.support.recorder import run
from tests.unit.phones.test_phones_only import own_program, step

KEYS = count()


class KilledError(Exception):
    pass


class ImitatedPhone:
    def __init__(self, name, address):
        self.name, self.address = name, address
        self.key, self.text, self.is_on = None, "", True

    @property
    def report(self):
        lines = [f"key {self.key}", *(f"link {line}" for line in self.text.splitlines())]
        return "\n".join(lines) if self.key else ""

    @property
    def links(self):
        return Report.parse(self.report).links if self.key else {}

    def stage(self, other):
        """A phone that has switched a link sends nothing plain to an unknown address."""
        if other.address in self.links:
            return self.links[other.address].stage
        has_switched = any(link.stage > Stage.PLAIN for link in self.links.values())
        return Stage.ENCRYPTED if has_switched else Stage.PLAIN

    def knows(self, other):
        return other.key and getattr(self.links.get(other.address), "key", None) == other.key

    def reaches(self, other):
        if self.stage(other) == Stage.PLAIN:
            return other.stage(self) < Stage.ENCRYPTED
        return self.knows(other) and other.knows(self)


class ImitatedLab:
    """Answers for encryption.sh, and runs the real providers."""

    def __init__(self, monkeypatch, phones):
        self.phones, self.gone, self.state = [], [], None
        self.blocked, self.writes_left, self.after_write = set(), -1, lambda: None
        for _ in range(phones):
            self.add()
        monkeypatch.setattr(switch, "map_all", lambda work, items: [*map(work, items)])
        monkeypatch.setattr(switch.Switch, "_run", self.run)
        monkeypatch.setattr(targeting, "state", self.memberships)
        monkeypatch.setattr(PhonesOnlyProvider, "call", lambda *_: "")

    def add(self):
        number = next(KEYS)
        self.phones.append(ImitatedPhone(f"phone-{number}", f"10.0.{number // 200}.{number % 200}"))
        return self.phones[-1]

    def at(self, address):
        return {phone.address: phone for phone in self.gone + self.phones}.get(address)

    def run(self, address, action, *arguments, text="", seconds=0):
        phone = self.at(address)
        if not phone or not phone.is_on:
            raise UnreachableError(f"{address} is off.")
        if action in ("prepare", "apply"):
            if self.writes_left == 0:
                raise KilledError
            self.writes_left -= 1
            phone.key = phone.key or f"key-{next(KEYS)}"
            phone.text = text if action == "apply" else phone.text
            self.after_write()
        if action == "prove":
            others = map(self.at, arguments)
            return "\n".join(other.address for other in others if not self.shakes(phone, other))
        if action == "state":
            return "" if phone.text == text else "somebody changed its links"
        return phone.report

    def shakes(self, one, other):
        is_blocked = {one.name, other.name} & self.blocked
        return other.is_on and one.knows(other) and other.knows(one) and not is_blocked

    def inputs(self, phone):
        login = {"port": 22, "user": "user", "key_file": "key", "host_key": phone.name}
        return Host(name=phone.name, host=phone.address, **login).to_inputs()

    def memberships(self):
        kind = "pulumi-python:dynamic/cloudlet:Membership"
        return [
            {
                "urn": f"urn:pulumi:dev::cloudlet::{kind}::swarm-{phone.name}",
                "type": kind,
                "inputs": {
                    "phone": self.inputs(phone),
                    "address": phone.address,
                    "swarm_id": "swarm",
                },
            }
            for phone in self.phones + self.gone
        ]

    def up(self):
        begin_run()
        provider = resource.EncryptionProvider()
        news = {
            "phones": [*map(self.inputs, self.phones)],
            "addresses": [phone.address for phone in self.phones],
            "others": [],
            "data_path_port": 4789.0,
            "pull_ports": [],
            "proxied_ports": [],
            "swarm_id": "swarm",
            "script": resource._digest(),
        }
        provider.check(self.state, news)
        if self.state is None:
            self.state = provider.create(news).outs
        elif provider.diff("id", self.state, news).changes:
            self.state = provider.update("id", self.state, news).outs

    def delete_gone(self):
        while self.gone:
            props = {"phone": self.inputs(self.gone[-1]), "address": self.gone[-1].address}
            PhonesOnlyProvider().delete("id", props)
            self.gone.pop()

    def refresh(self):
        self.state = resource.EncryptionProvider().read("id", self.state).outs
        return self.state.get("drift")

    def pairs(self):
        return permutations([phone for phone in self.phones if phone.is_on], 2)

    def assert_whole(self):
        for one, other in self.pairs():
            assert one.stage(other) == Stage.ENCRYPTED
            assert one.reaches(other)


@pytest.fixture
def lab(monkeypatch):
    return ImitatedLab(monkeypatch, 4)


@pytest.mark.parametrize("writes", range(16))
def test_no_link_is_cut_wherever_the_switch_is_killed_and_one_up_ends_it(lab, writes):
    def check():
        # A phone's first rules list each other phone as plain.
        assert all(one.reaches(other) for one, other in lab.pairs())

    lab.writes_left, lab.after_write = writes, check
    with pytest.raises(KilledError):
        lab.up()
    lab.writes_left = -1
    lab.up()
    lab.assert_whole()


def test_one_link_that_does_not_work_is_named_and_no_link_is_switched(lab):
    lab.blocked = {lab.phones[3].name}
    with pytest.raises(PhoneError, match=rf"and {lab.phones[3].name}.*7947/udp.*encrypt: false"):
        lab.up()
    assert {one.stage(other) for one, other in lab.pairs()} == {Stage.PLAIN}


def test_a_phone_that_is_off_blocks_nothing_and_works_when_it_returns(lab):
    lab.phones[0].is_on = False
    lab.up()
    lab.assert_whole()
    lab.phones[0].is_on = True
    assert all(one.reaches(other) for one, other in lab.pairs())
    lab.up()
    lab.assert_whole()
    assert "missed" not in lab.state


def test_a_removed_phone_works_until_it_has_left_the_swarm_and_then_no_phone_has_its_key(lab):
    lab.up()
    leaving = lab.phones.pop()
    lab.gone.append(leaving)
    lab.add()
    lab.up()
    assert all(phone.reaches(leaving) and leaving.reaches(phone) for phone in lab.phones)
    lab.delete_gone()
    assert not any(leaving.key in phone.text for phone in lab.phones)
    assert lab.refresh() is None


def test_a_phone_that_the_first_switch_removes_works_until_it_has_left(lab):
    leaving = lab.phones.pop()
    lab.gone.append(leaving)
    lab.up()
    assert all(phone.reaches(leaving) and leaving.reaches(phone) for phone in lab.phones)
    lab.delete_gone()
    assert all(phone.stage(leaving) == Stage.ENCRYPTED for phone in lab.phones)


def test_a_new_phone_at_the_address_of_a_removed_one_keeps_its_links(lab):
    lab.up()
    lab.gone.append(lab.phones.pop())
    lab.add().address = lab.gone[0].address
    lab.up()
    lab.delete_gone()
    lab.assert_whole()


def test_a_refresh_finds_a_lost_key_and_up_replaces_it(lab):
    lab.up()
    lab.phones[1].key, lab.phones[1].text = None, ""
    assert f"{lab.phones[1].name}: it has no key" in lab.refresh()
    lab.up()
    lab.assert_whole()
    assert lab.refresh() is None


@pytest.mark.parametrize("seed", range(150))
def test_a_switched_lab_never_sends_plain_packets_again_and_one_up_makes_it_whole(lab, seed):
    chance, removed = random.Random(seed), []

    def check():
        for one, other in permutations(lab.phones, 2):
            assert not one.text or one.stage(other) > Stage.PLAIN

    lab.up()
    lab.after_write = check
    for _ in range(6):
        phone = chance.choice(lab.phones)
        match chance.choice(["add", "remove", "power", "power", "move", "lose state"]):
            case "add":
                lab.add()
            case "remove" if len(lab.phones) > 2 and phone.key:
                lab.phones.remove(phone)
                lab.gone.append(phone)
                removed.append(phone.key)
            case "power":
                phone.is_on = not phone.is_on
            case "move":
                phone.address = f"10.9.0.{next(KEYS)}"
            case "lose state":
                lab.state = None
        # The roll call refuses a lab in which no phone of the swarm answers.
        next(phone for phone in lab.phones + lab.gone if phone.text).is_on = True
        if not any(phone.is_on and phone.text for phone in lab.phones):
            continue
        lab.writes_left = chance.choice([-1, -1, chance.randrange(8)])
        try:
            lab.up()
            lab.delete_gone()
        except KilledError:
            continue
    lab.writes_left = -1
    for phone in lab.phones:
        phone.is_on = True
    if lab.state:
        lab.refresh()
    lab.up()
    lab.delete_gone()
    lab.assert_whole()
    assert not [key for key in removed for phone in lab.phones if f" {key} " in phone.text]


def test_a_lab_encrypts_its_registry_and_a_lab_of_one_phone_needs_no_wireguard(tmp_path):
    (inputs,) = inputs_of(read(tmp_path, registry={"phone": "phone-2"}), "Encryption")
    assert (inputs["addresses"], inputs["pull_ports"]) == (
        ["10.0.0.1", "10.0.0.2"],
        ["5080", "5082"],
    )
    made = run(lambda: Swarm("swarm", managers=[Phone("one", address="10.0.0.1")]))[0]
    assert not made.of("Encryption")
    assert [each.inputs["wireguard"] for each in made.of("PhonesOnly")] == ["unneeded"]


def test_turning_it_off_tells_each_phone():
    made = run(lambda: own_program(encrypt=False))[0]
    assert not made.of("Encryption")
    assert [each.inputs["wireguard"] for each in made.of("PhonesOnly")] == ["off"] * 2


def test_a_value_that_is_no_boolean_is_refused():
    with pytest.raises(pulumi.RunError, match=r"SwarmSettings\.encrypt"):
        SwarmSettings(encrypt="false")


def test_no_phone_joins_before_the_switch_and_no_link_goes_before_the_swarms_end(monkeypatch):
    waits, register = {}, MockMonitor.RegisterResource

    def recording(monitor, request):
        waits[request.name] = {urn.rpartition("::")[2] for urn in request.dependencies}
        return register(monitor, request)

    monkeypatch.setattr(MockMonitor, "RegisterResource", recording)
    run(own_program)
    for name in ("swarm-one", "swarm-two", "swarm-end"):
        assert "swarm-encryption" in waits[name]


def test_the_first_plan_of_a_lab_names_them_too():
    made = step(
        "SwarmInit", PlanAction.ADD, {}, {"settings": {"heartbeat": "5", "certificate_expiry": "5"}}
    )

    def summaries(others):
        added = step("Encryption", PlanAction.ADD, {}, {"others": others})
        return [item.summary for item in lab_wide.settings([made, added], phones_change=True)]

    assert summaries([]) == []
    assert "unencrypted with 10.0.0.20" in summaries(["10.0.0.20"])[0]


@pytest.mark.parametrize("taker", ["stack", "data path"])
def test_only_a_lab_with_encryption_reserves_wireguards_port(tmp_path, taker):
    web = "ports: ['7947:1/udp']" if taker == "stack" else ""
    swarm = {"dataPathPort": 7947} if taker == "data path" else {}
    with pytest.raises(Exception, match=r"WireGuard uses (port )?7947"):
        read(tmp_path, web, swarm=swarm)
    assert not read(tmp_path, web, swarm=swarm | {"encrypt": False}).swarm.encrypt


def test_an_up_of_one_application_encrypts_the_port_of_its_new_hostname():
    old = {"addresses": ["10.0.0.1", "10.0.0.2"], "proxied_ports": []}
    route = step("ProxySite", PlanAction.CHANGE, {"routes": {}}, {"routes": {"ha": "home_ha:8123"}})
    stack = replace(step("Stack", None, {}, {}), name="home")

    def parts(**changes):
        changed = step("Encryption", PlanAction.CHANGE, old, old | changes)
        found = shared_parts.changing([stack, route, changed], [], ["home"])
        return [part.dependents for part in found if changed in part.steps]

    assert parts(proxied_ports=["8123"]) == [{"home"}]
    assert parts(others=["10.0.0.20"]) == []


def test_the_plan_names_the_admitted_machines_as_unencrypted():
    added = step("Encryption", PlanAction.ADD, {}, {"others": ["10.0.0.20"]})
    (item,) = lab_wide.settings([added], phones_change=False)
    assert "unencrypted" in item.summary
    assert "10.0.0.20" in item.summary
