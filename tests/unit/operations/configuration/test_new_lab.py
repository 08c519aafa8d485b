"""A new lab: what is asked, what is written, and that it is checked before it is."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pulumi
import pytest
import yaml

from cloudlet.lab_file import lab_drafts
from cloudlet.operations import prompts
from cloudlet.operations.configuration import alerts_offer, lab_file, new_lab
from cloudlet.operations.configuration.lab_file import Answers
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import inputs
from components import config
from components.base.errors import CloudletError
from components.project.selection import selected_lab

SECRETS = {
    "password": "1234",
    "wifiPassword": "my-secure-password",
    "secrets": json.dumps(dict.fromkeys(new_lab.GENERATED_SECRETS, "long-enough-password")),
}
COPIES = {"backupPassword": "a-second-drawer"}


def values(text: str) -> dict[str, str]:
    """Each key as Pulumi gives it to a program."""
    written = yaml.safe_load(text)["config"].items()
    return {
        key.removeprefix("cloudlet:"): value if isinstance(value, str) else json.dumps(value)
        for key, value in written
    }


def test_the_lab_to_copy_is_not_stale() -> None:
    """If this fails: python -m cloudlet.operations.configuration.lab_file."""
    assert lab_file.FILE.read_text() == lab_file.text(lab_file.EXAMPLE)


def test_the_lab_to_copy_is_whole_but_for_its_secrets(monkeypatch: pytest.MonkeyPatch) -> None:
    # A preview needs no key.
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    given = {f"cloudlet:{key}": value for key, value in values(lab_file.FILE.read_text()).items()}

    def read(**secrets: str) -> inputs.LabArgs:
        added = {f"cloudlet:{key}": value for key, value in secrets.items()}
        return inputs.read(
            {**given, **added}, encrypted=added.keys(), project="cloudlet", root=ROOT
        )

    assert set(read(**SECRETS).stacks) == {"portainer", "go_coffee"}
    with pytest.raises(pulumi.RunError) as caught:
        read()
    assert "make secret SET=wifiPassword STACK=<lab>" in str(caught.value)
    with pytest.raises(pulumi.RunError) as caught:
        read(wifiPassword=SECRETS["wifiPassword"])
    for name in new_lab.GENERATED_SECRETS:
        assert name in str(caught.value)


@pytest.mark.parametrize("phones", [1, 2, 3, 30])
def test_a_lab_of_any_size_has_managers_and_a_phone_for_the_data(phones: int) -> None:
    secrets = SECRETS | (COPIES if phones >= 2 else {})
    lab = config.load(values(lab_file.text(Answers(phones=phones), "school")) | secrets, root=ROOT)
    assert lab.backup.is_default
    assert len(lab.phones) == phones
    assert len(lab.managers) == (3 if phones >= 3 else 1)
    assert [phone.name for phone in lab.phones.values() if phone.labels] == [f"phone-{phones}"]
    assert not lab.warnings


@pytest.mark.parametrize("name", ["on", "null", "~", "a: b", 'say "hi"', "kohvik ☕", "1234", "#x"])
def test_a_wifi_may_have_any_name(name: str) -> None:
    text = lab_file.text(Answers(ssid=name, forget=(f"{name} 2", "other")), "school")
    lab = config.load(values(text) | SECRETS | COPIES, root=ROOT)
    assert lab.wifi is not None
    assert lab.wifi.ssid == name
    assert lab.wifi.forget == (f"{name} 2", "other")


class Stack(PulumiStack):
    """Pulumi's part, which is kept instead of run."""

    def __init__(self, folder: Path, name: str = "school") -> None:
        super().__init__(name=name, config_file=folder / f"Pulumi.{name}.yaml")
        self.__dict__["kept"] = {}
        self.__dict__["resources"] = None

    def size(self) -> int | None:
        return self.__dict__["resources"]

    def make(self) -> None:
        assert lab_drafts.current(self.file).exists()
        assert self.size() is None, "Pulumi refuses a second stack of this name"
        self.__dict__["resources"] = 0
        if "make" in self.__dict__.get("refused", ()):
            raise KeyboardInterrupt

    def remove(self) -> None:
        assert self.size() == 0, "Pulumi keeps a stack that has something"
        self.__dict__["resources"] = None

    def set_secret(self, path: str, value: str) -> None:
        if path in self.__dict__.get("refused", ()):
            raise OperationError("incorrect passphrase")
        self.__dict__["kept"][path] = value


@pytest.fixture
def stack(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stack:
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    monkeypatch.setenv(new_lab.PHONE_PASSWORD, "1234")
    monkeypatch.setenv(new_lab.WIFI_PASSWORD, "my-secure-password")
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "drawer")
    monkeypatch.setattr(new_lab.use, "labs", lambda: ["dev", "school"])
    return Stack(tmp_path)


def make(stack: PulumiStack, given: Mapping[str, str] | None = None) -> str:
    told: list[str] = []
    new_lab.new_lab(stack, given or {}, told.append)
    return "\n".join(told)


def test_where_nobody_can_be_asked_the_defaults_and_the_environment_answer(stack: Stack) -> None:
    told = make(stack, {"phones": "30", "gateway": "none"})
    kept: dict[str, Any] = stack.__dict__["kept"]
    answers = Answers(phones=30, gateway="", has_maintained_tags=True)
    assert stack.file.read_text() == lab_file.text(answers, "school")
    assert kept["cloudlet:password"] == "1234"
    assert kept["cloudlet:wifiPassword"] == "my-secure-password"
    made_up = {kept[f"cloudlet:secrets.{name}"] for name in new_lab.GENERATED_SECRETS}
    assert len(made_up) == len(new_lab.GENERATED_SECRETS)
    assert all(len(value) == 24 and value.isalnum() for value in made_up)
    assert "make adopt PHONE=phone-1 STACK=school" in told
    for value in kept.values():
        assert value not in told
        assert value not in stack.file.read_text()


def test_a_person_is_asked_for_everything_and_for_a_passphrase_twice(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in (new_lab.PHONE_PASSWORD, new_lab.WIFI_PASSWORD, "PULUMI_CONFIG_PASSPHRASE"):
        monkeypatch.delenv(name)
    asked: list[str] = []

    def typed(prompt: str) -> str:
        asked.append(prompt)
        if prompt.startswith("Begin with"):
            return "no"
        return "" if prompt.endswith("] ") else "long-enough"

    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", typed)
    monkeypatch.setattr(prompts.getpass, "getpass", typed)
    make(stack)
    assert stack.file.read_text() == lab_file.text(Answers(shop="none"), "school")
    assert asked[1] == "How many phones? [4] "
    assert asked[-3:-1] == ["A passphrase for the lab's secrets: ", "Type it again: "]
    assert len(asked) == len(new_lab.QUESTIONS) + 6


def press_enter(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    asked: list[str] = []
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", lambda prompt: asked.append(prompt) or "")
    return asked


def test_a_person_who_presses_enter_gets_one_phone_and_no_application(stack, monkeypatch):
    asked = press_enter(monkeypatch)
    assert "Portainer" not in make(stack)
    lab = config.load(values(stack.file.read_text()) | SECRETS, root=ROOT)
    assert (list(lab.phones), dict(lab.stacks), lab.warnings) == (["phone-1"], {}, ())
    assert (lab.ssh.user, lab.routing) == ("user", "host")
    assert not [each for each in asked if "shop" in each or "How many" in each]


def test_a_person_who_presses_enter_needs_no_lab_in_the_next_commands(stack, monkeypatch):
    press_enter(monkeypatch)
    assert make(stack).endswith("`make adopt PHONE=phone-1`. At the end, run `make up`")
    assert selected_lab() == "school"


@pytest.mark.parametrize("first", ["yes", "no"], ids=["best tried", "with Portainer"])
def test_one_answer_gives_a_lab_alerts_under_a_topic_that_nobody_guesses(stack, monkeypatch, first):
    answers = {"Begin": first, "Where": "ntfy"}
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr(prompts.sys.stdout, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", lambda prompt: answers.get(prompt.split()[0], ""))
    told = make(stack)
    address = stack.__dict__["kept"]["cloudlet:secrets.ALERTS_TO"]
    topic = address.removeprefix("https://ntfy.sh/").removesuffix("?template=alertmanager")
    assert len(topic) > 20
    assert f"subscribe to the topic {topic}." in told
    assert topic not in stack.file.read_text() + alerts_offer.destination("ntfy")
    lab = config.load(values(stack.file.read_text()) | SECRETS, root=ROOT)
    assert list(lab.stacks["monitoring"].files) == [ROOT / "stacks" / "monitoring.yml"]


@pytest.mark.parametrize("kind", ["ntfy", "other"])
def test_a_script_gets_alerts_without_their_address_in_its_log(stack, monkeypatch, kind):
    mail = "smtp://me@example.org:it's: @home@smtp.example.org:587"
    monkeypatch.setenv(alerts_offer.VARIABLE, mail)
    told = make(stack, {"alerts": kind})
    address = stack.__dict__["kept"]["cloudlet:secrets.ALERTS_TO"]
    assert (address == mail) == (kind == "other")
    assert "make alert-test STACK=school" in told
    assert not [part for part in ("@home", "cloudlet-") if part in told]


@pytest.mark.parametrize("kind", ["other", "smtp://me:hunter2"])
def test_a_wrong_destination_is_refused_without_being_printed(stack, monkeypatch, kind):
    monkeypatch.setenv(alerts_offer.VARIABLE, "smtp://me:hunter2")
    with pytest.raises(OperationError, match="alerts") as caught:
        make(stack, {"alerts": kind})
    assert "hunter2" not in str(caught.value)
    assert not stack.file.exists()


def test_a_wrong_destination_in_the_variable_names_it(stack, monkeypatch):
    monkeypatch.setenv(alerts_offer.VARIABLE, "example.org/lab")
    with pytest.raises(OperationError, match=r"^CLOUDLET_ALERTS_TO is no destination .*https://"):
        make(stack, {"alerts": "other"})


def test_a_script_that_answers_all_other_questions_is_not_asked_for_alerts(stack, monkeypatch):
    asked = press_enter(monkeypatch)
    given = {field: example for field, (_, example) in new_lab.QUESTIONS.items()}
    del given["alerts"]
    make(stack, given | {"shop": "none"})
    assert not [question for question in asked if "alerts" in question]
    assert "monitoring" not in stack.file.read_text()


def test_a_class_is_told_its_managers_and_how_to_adopt_all_phones(stack):
    told = make(stack, {"phones": "30"})
    assert "30 phones with 3 managers, the first at 192.168.8.11" in told
    assert "`make adopt ALL=1 STACK=school`" in told


@pytest.mark.parametrize(
    ("address", "gateway", "reason", "advised"),
    [
        ("192.168.8.240", "192.168.8.1", "192.168.8.1 to 192.168.8.254", "192.168.8.11"),
        ("192.168.8.226", "192.168.8.1", "192.168.8.1 to 192.168.8.254", "192.168.8.11"),
        ("192.168.8.11", "10.0.0.1", "10.0.0.1 to 10.0.0.254", "10.0.0.11"),
        ("192.168.8.11", "192.168.8.20", "the router has 192.168.8.20", "192.168.8.21"),
    ],
)
def test_phones_that_do_not_fit_get_one_error_with_an_address_that_works(
    stack, address, gateway, reason, advised
):
    given = {"phones": "30", "gateway": gateway}
    with pytest.raises(OperationError) as caught:
        make(stack, given | {"address": address})
    (line,) = str(caught.value).splitlines()
    assert line.startswith(f"30 phones do not fit from ADDRESS={address}")
    assert reason in line
    assert f"write ADDRESS={advised}" in line
    assert not stack.file.exists()
    make(stack, given | {"address": advised})


def test_more_phones_than_the_network_has_addresses_are_told_the_limit(stack):
    with pytest.raises(OperationError, match="write PHONES=253 or fewer"):
        make(stack, {"phones": "254"})


@pytest.mark.parametrize(
    ("address", "gateway"), [("192.168.8.225", "192.168.8.1"), ("192.168.8.240", "none")]
)
def test_phones_may_end_at_the_last_address_or_be_in_a_larger_dhcp_network(stack, address, gateway):
    make(stack, {"phones": "30", "address": address, "gateway": gateway})
    assert stack.file.exists()


def test_a_script_selects_no_lab(stack):
    assert make(stack).endswith("`make up STACK=school`")
    assert not selected_lab()


def test_flags_give_the_same_lab_on_a_terminal_as_in_a_script(stack, monkeypatch):
    asked = press_enter(monkeypatch)
    make(stack, {"shop": "original"})
    assert stack.file.read_text() == lab_file.text(Answers(shop="original"), "school")
    assert asked[0] == "How many phones? [4] "


def test_a_person_who_answers_wrongly_is_asked_just_that_again(
    stack: Stack, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    asked: list[str] = []
    said = iter(["no", "two", "0", "2", "192.168.8", "192.168.8.21"])

    def typed(prompt: str) -> str:
        asked.append(prompt.partition("?")[0])
        return next(said, "")

    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", typed)
    told = make(stack, {"key_file": "/no/such/key"})
    assert asked[1:4] == ["How many phones"] * 3
    assert asked[4] == asked[5] != asked[6]
    assert capsys.readouterr().out.splitlines() == [
        "'two' is not a number of phones; write one like 4",
        "a lab needs at least one phone, not 0",
        "'192.168.8' cannot be the address of the first of 2 phones; write one like 192.168.8.11",
    ]
    assert "wrote Pulumi.school.yaml: 2 phones with 1 manager, the first at 192.168.8.21" in told
    assert (
        "You have no /no/such/key yet. To make one, run ssh-keygen -t ed25519 -f /no/such/key"
        in told
    )


@pytest.mark.parametrize(
    ("given", "sentence"),
    [
        ({"phones": "many"}, "'many' is not a number of phones"),
        ({"phones": "0"}, "a lab needs at least one phone, not 0"),
        ({"address": "phone"}, "'phone' cannot be the address of the first of 4 phones"),
        ({"address": "255.255.255.254"}, "cannot be the address of the first of 4 phones"),
        ({"gateway": "192.168.8,1"}, "'192.168.8,1' is not the router's address"),
        ({"user": "Root!"}, "ssh.user: "),
        ({"gateway": "192.168.9.1"}, "192.168.8.11"),
    ],
)
def test_a_wrong_answer_is_reported_and_nothing_is_written(
    stack: Stack, given: Mapping[str, str], sentence: str
) -> None:
    with pytest.raises(CloudletError) as caught:
        make(stack, given)
    assert sentence in str(caught.value)
    assert not stack.file.exists()


def test_a_lab_that_is_there_is_left_alone(stack: Stack) -> None:
    stack.file.write_text("mine")
    with pytest.raises(OperationError, match="exists already"):
        make(stack)
    assert stack.file.read_text() == "mine"


def test_nothing_is_left_where_pulumi_refuses(stack: Stack) -> None:
    stack.__dict__["refused"] = {"cloudlet:wifiPassword"}
    with pytest.raises(OperationError, match="incorrect passphrase"):
        make(stack)
    assert not stack.file.exists()
    assert stack.size() is None


def test_after_ctrl_c_while_the_stack_is_made_the_same_command_can_be_run_again(
    stack: Stack,
) -> None:
    stack.__dict__["refused"] = {"make"}
    with pytest.raises(KeyboardInterrupt):
        make(stack)
    assert not stack.file.exists()
    del stack.__dict__["refused"]
    make(stack)
    assert stack.size() == 0


def test_an_empty_stack_that_a_killed_command_left_is_made_anew(stack: Stack) -> None:
    stack.__dict__["resources"] = 0
    make(stack)
    assert stack.file.exists()


def test_a_lab_that_runs_without_its_file_is_left_alone(
    stack: Stack, monkeypatch: pytest.MonkeyPatch
) -> None:
    stack.__dict__["resources"] = 70
    monkeypatch.setattr(prompts, "ask", lambda *_: pytest.fail("is told before it asks"))
    with pytest.raises(OperationError) as caught:
        make(stack)
    assert str(caught.value) == (
        "Pulumi's state still has 70 resources of a lab school, but Pulumi.school.yaml is "
        "missing; restore the file and run `make down STACK=school`, or choose a different name"
    )
    assert stack.size() == 70
    assert not stack.file.exists()


@pytest.mark.parametrize("given", [{"shop": "cloudlet"}, {}])
def test_a_new_lab_builds_cloudlets_shop_also_if_a_script_names_none(stack: Stack, given) -> None:
    make(stack, {"phones": "2", **given})
    lab = config.load(values(stack.file.read_text()) | SECRETS, root=ROOT)
    assert lab.registry is not None
    assert list(lab.stacks["go_coffee"].files) == [ROOT / "stacks" / "shop" / "stack.yml"]


@pytest.mark.parametrize(
    ("shop", "tag", "majors"),
    [
        ("cloudlet", "${POSTGRES_TAG:-14-alpine}", ["17", "4"]),
        ("cloudlet", "14-alpine", []),
        ("original", "${POSTGRES_TAG:-14-alpine}", []),
    ],
)
def test_only_a_new_lab_with_cloudlets_present_shop_gets_maintained_versions(
    stack, monkeypatch, shop, tag, majors
):
    monkeypatch.setattr(new_lab.user_files, "read_text", lambda _: f"image: postgres:{tag}")
    make(stack, {"shop": shop, "phones": "2"})
    lab = config.load(values(stack.file.read_text()) | SECRETS, root=ROOT)
    assert [it.partition("-")[0] for it in lab.stacks["go_coffee"].variables.values()] == majors


def test_a_lab_without_the_shop_has_nothing_of_it(stack: Stack) -> None:
    make(stack, {"shop": "none", "phones": "1"})
    text = stack.file.read_text()
    assert not [
        word for word in ("coffee", "shop", "storage", "database", "backup") if word in text
    ]
    assert "portainer: {file:" in text


@pytest.mark.parametrize("shop", ["tea", ""])
def test_an_unknown_shop_is_refused_with_the_choices(stack: Stack, shop: str) -> None:
    with pytest.raises(
        OperationError, match=f"'{shop}' is not a shop; write cloudlet, original or none"
    ):
        make(stack, {"shop": shop})
    assert not stack.file.exists()


@pytest.mark.parametrize(
    ("answers", "proposed"),
    [
        (Answers(), "192.168.8.10"),
        (Answers(address="192.168.8.2"), "192.168.8.6"),
        (Answers(phones=2), None),
    ],
)
def test_a_lab_with_three_managers_is_offered_a_floating_address(answers, proposed):
    text = lab_file.text(answers).replace("# cloudlet:floatingAddress", "cloudlet:floatingAddress")
    assert config.load(values(text) | SECRETS, root=ROOT).floating_address == proposed


@pytest.mark.parametrize("as_file", [True, False], ids=["after eval", "copied by hand"])
def test_a_new_lab_never_gets_the_simulated_labs_passphrase(stack, monkeypatch, as_file):
    public = ROOT / "lab/passphrase"
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE_FILE", str(public))
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "" if as_file else public.read_text())
    with pytest.raises(OperationError, match="needs a passphrase"):
        make(stack)
    assert not stack.file.exists()
    press_enter(monkeypatch)
    typed = iter([public.read_text()] * 2 + ["my own"] * 2)
    monkeypatch.setattr(prompts.getpass, "getpass", lambda _: next(typed))
    make(stack)
    assert new_lab.os.environ["PULUMI_CONFIG_PASSPHRASE"] == "my own"


@pytest.mark.parametrize(
    ("key", "line"),
    [("labkey", "/labkey"), ("keys/a", "/keys/a"), ("../labkey", ""), (".cloudlet/key", "")],
)
def test_git_ignores_a_key_in_the_project_before_it_exists(stack, tmp_path, monkeypatch, key, line):
    (root := tmp_path / "project").mkdir()
    (root / "stacks").symlink_to(ROOT / "stacks")
    monkeypatch.setattr(new_lab, "ROOT", root)
    assert (f"git now ignores {key}" in make(stack, {"key_file": key})) == bool(line)
    rules = [file.read_text().splitlines()[1] for file in root.glob(".gitignore")]
    assert rules == ([line] if line else [])
