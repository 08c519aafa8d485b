"""Every secret survives the loss of a phone or of the laptop in the middle of its change.

The program and the providers are real. What each secret's own steps do when they are interrupted is
tested beside them; ``Case.interrupted`` names that test.
"""

import base64
import io
import json
import pickle
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from cloudlet.operations.configuration import lab_secrets, stack_secrets
from components.compose.units import whole_numbers
from components.phones.login import access
from components.project.folder import SOURCE
from components.project.hints import SECRET_SETTINGS
from components.remote import shell, ssh
from components.remote.ssh import CommandResult, PhoneError
from components.stacks.rollouts import rollout_wait
from components.storage.backups import scheduled_backups
from tests.support.catalogue_samples import FileLab
from tests.support.fake_manager import Manager, talking
from tests.support.fake_swarm import Node, Swarm
from tests.unit.program.test_each_setting import (
    BACKUP,
    CHANGES,
    FILES,
    Change,
    resources,
)
from tools import schema

pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("clock")]

NEW = "second-password"


def sent_over_ssh(provider, inputs, monkeypatch):
    """Returns what a resource sends to a phone with a private password, which answers each other
    script with `none`."""
    sent = []

    def run(_line, stdin="", *_, **__):
        sent.append(stdin)
        answer = "has_password=no" if "has_password=" in stdin else "none"
        return CommandResult(status=0, stdout=answer, stderr="")

    def log_in(host, _password):
        return MagicMock(host=host, host_key=host.host_key, run=run)

    monkeypatch.setattr(ssh, "_authenticate", log_in)
    with suppress(PhoneError):
        provider.create(inputs)
    return "\n".join(sent).replace("'\"'\"'", "'")


def sent_to_running_service(provider, inputs, monkeypatch):
    """The service differs from the inputs only in the secret."""
    spec = json.loads(json.dumps(whole_numbers(inputs["spec"])).replace(NEW, "first-password"))
    service = {"ID": "id", "Version": {"Index": 1}, "Spec": spec}
    manager = Manager(services__a_web=service, services=[service], tasks=[], nodes=[])
    next(talking(monkeypatch))(manager)
    monkeypatch.setattr(rollout_wait, "wait_or_roll_back", lambda *_, **__: None)
    provider.create(inputs)
    return f"{manager.sent} {manager.headers}"


def sent_to_running_swarm(provider, inputs, monkeypatch):
    node = Node(hostname="a", phone="a", role="manager", labels={"cloudlet.phone": "a"})
    node.address = inputs["managers"][0]["address"]
    swarm = Swarm(a=node)
    swarm.patch(monkeypatch)
    provider.create(inputs)
    return str(swarm.queries)


def sent_with_new_key(provider, inputs, monkeypatch):
    """Only the new laptop has the key's file."""
    file = Path(inputs["phone"]["key_file"])
    file.write_text(scheduled_backups.private_key(NEW, "laptop"))
    file.chmod(0o600)
    # These two steps need a real phone's answers.
    monkeypatch.setattr(access, "install_root_rule", lambda *_: None)
    monkeypatch.setattr(shell, "parse_facts", MagicMock(side_effect=PhoneError))
    return sent_over_ssh(provider, inputs, monkeypatch)


@dataclass(frozen=True, kw_only=True)
class Case:
    """``carrier`` is the resource that brings the secret to the lab. ``taking_over`` returns what
    it sends from a new laptop, and that must have the value of its input ``key``, or the ``text``.
    ``kept`` is the name for `secret set` if something in the lab may still need the old value."""

    carrier: str = ""
    key: str = ""
    text: str = NEW
    taking_over: object = sent_over_ssh
    kept: str = ""
    interrupted: str = ""
    change: Change | None = None


OF_SERVICE = {"carrier": "a-web-rollout", "taking_over": sent_to_running_service}
CASES = {
    # It only logs in, and no phone gets it.
    "password": Case(kept="password"),
    "phonePasswords.a": Case(kept="phonePasswords.phone-1"),
    "wifiPassword": Case(
        carrier="a-wifi-joined",
        kept="wifiPassword",
        interrupted="unit/scripts/test_wifi.py::test_a_power_cut_at_any_moment",
    ),
    "backupPassword": Case(
        carrier="a-copies",
        kept="backupPassword",
        interrupted="unit/scripts/test_changed_password.py::test_a_power_cut_during",
    ),
    # A tunnel's key is an application's secret, too.
    "secrets.a": Case(
        **OF_SERVICE, kept="DB_PASSWORD", change=Change(NEW, "", {"secrets.a": "first-password"})
    ),
    "stackSecrets.a.a": Case(
        **OF_SERVICE,
        kept="notes.DB_PASSWORD",
        change=Change(NEW, "", {"stackSecrets.a.a": "first-password"}),
    ),
    "stacks.a.variables.a": Case(
        **OF_SERVICE, change=Change(NEW, "", {"stacks.a.variables.a": "first-password"})
    ),
    "secrets.AWS_SECRET_ACCESS_KEY": Case(
        carrier="a-copies",
        kept="AWS_SECRET_ACCESS_KEY",
        change=Change(NEW, "", BACKUP | {"secrets.AWS_SECRET_ACCESS_KEY": "first-password"}),
    ),
    "logins.a.password": Case(**OF_SERVICE, key="login"),
    "namePasswords.a": Case(carrier="a-names", key="caddyfile"),
    "authority": Case(carrier="a-names", key="key"),
    "certificate": Case(carrier="a-names", key="key"),
    "dnsToken": Case(carrier="a-acme", key="token"),
    "tokenEpoch": Case(
        carrier="swarm-init", text="'rotateManagerToken': True", taking_over=sent_to_running_swarm
    ),
    "ssh.privateKeyFile": Case(
        carrier="a-contact",
        text=scheduled_backups.public_keys(NEW, ["laptop"]).split()[1],
        taking_over=sent_with_new_key,
    ),
    "ssh.admins.a": Case(
        carrier="a-condition",
        text=CHANGES["ssh.admins.a"].value,
        interrupted="unit/scripts/test_admission.py::test_the_timer_of_an_interrupted_change",
    ),
    # Only commands read these, from the lab's file.
    "previousSecrets.a": Case(),
    "removedStacks.a": Case(),
    "the passphrase": Case(
        interrupted="unit/operations/test_passphrase.py::test_after_a_kill_at_the_import"
    ),
}
each_deployed = pytest.mark.parametrize("path", [path for path in CASES if CASES[path].carrier])


def secrets(node, whole):
    """Yields the path of each encrypted value below a node of the schema."""
    if "$ref" in node:
        node = whole["$defs"][node["$ref"].rpartition("/")[2]]
    for option in (*node.get("anyOf", ()), *node.get("oneOf", ()), *node.get("allOf", ())):
        yield from secrets(option, whole)
    by_name = (node.get("additionalProperties"), *node.get("patternProperties", {}).values())
    for key, inner in (*node.get("properties", {}).items(), *(("a", entry) for entry in by_name)):
        if key == "secure":
            yield ()
        elif isinstance(inner, dict):
            yield from ((key, *rest) for rest in secrets(inner, whole))


def test_each_secret_of_the_schema_and_of_the_commands_has_a_case():
    whole = schema.schema()
    paths = {".".join(path) for path in secrets(whole["properties"]["config"], whole)}
    own = {path.removeprefix("cloudlet:") for path in paths if path.startswith("cloudlet:")}
    assert "logins.a.password" in own
    assert {*own, *SECRET_SETTINGS} - {*CASES} == set()
    for file, _, name in (case.interrupted.partition("::") for case in CASES.values()):
        assert not file or f"def {name}" in (SOURCE / "tests" / file).read_text()


@pytest.fixture(scope="module")
def known_changes():
    return {}


@pytest.fixture
def change(path, known_changes, tmp_path, monkeypatch):
    """The carrier's provider, and its inputs before and after the change."""
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).write_text(text)
    if path not in known_changes:
        case = CASES[path]
        edit = case.change or CHANGES[path]
        sides = edit.beside, edit.beside | {path: edit.value}
        known_changes[path] = [resources(side)[case.carrier] for side in sides]
    before, after = known_changes[path]
    provider = pickle.loads(base64.b64decode(after["__provider"]))
    olds = provider.check({}, before).inputs
    return provider, olds, provider.check(olds, after).inputs


@each_deployed
def test_a_phone_that_is_lost_during_the_change_leaves_it_for_the_next_up(change, monkeypatch):
    def dial(*_):
        raise TimeoutError

    monkeypatch.setattr(ssh, "dial", dial)
    provider, olds, news = change
    # A phone's contact also has these outputs.
    olds |= {"host_key": "ssh-ed25519 AAAA", "found": {}}
    with suppress(PhoneError):
        olds = provider.update("id", olds, news).outs
    assert provider.diff("id", olds, news).changes


@each_deployed
def test_a_new_laptop_completes_the_change(path, change, monkeypatch):
    """It has the new value from git, but no state that would show the old one."""
    (provider, _, news), case = change, CASES[path]
    value = news[case.key] if case.key else case.text
    assert value.strip() in case.taking_over(provider, news, monkeypatch)


@pytest.mark.parametrize("name", [case.kept for case in CASES.values() if case.kept])
def test_the_labs_file_keeps_each_old_value_that_the_lab_may_need(name, tmp_path, monkeypatch):
    monkeypatch.setattr(stack_secrets, "ROOT", tmp_path)
    lab, values = FileLab.at(tmp_path), ["first-password", NEW, NEW, "third-password"]
    for value in values:
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(f"{value}\n".encode())))
        said = lab_secrets.store(lab, name)
    assert f"previousSecrets.{name}.2" in said
    kept = [lab_secrets.get(lab, f"previousSecrets.{name}.{number}") for number in (1, 2)]
    assert kept == values[:2]
    assert not any(value in said + lab.file.read_text() for value in values)
