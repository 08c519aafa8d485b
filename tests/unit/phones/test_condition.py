"""A phone's condition: what a plan shows of it, and that only what differs is mended."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import pytest

from components.phones import condition, settings_text
from components.phones.condition import ConditionProvider
from components.phones.survey import FirewallStatus, Survey, WifiStatus, parse
from components.project import run_options
from components.remote.ssh import Host, PhoneError, UnreachableError

HOST = Host(name="phone-7", host="h", port=22, user="cloudlet", key_file="k")
OURS = {"log-driver": "local", "registry-mirrors": ["http://m:5000"]}
WANTED = settings_text.wanted(ssid="cloudlet", daemon=OURS)
RULES = "3 192.168.8.12 4789"
SOUND = replace(
    parse(
        "clock=1000\nroot=yes\ndocker=running\ndocker_at_boot=yes\n",
        asked_at=1000,
        answered_at=1001,
    ),
    wifi=WifiStatus(ssid="cloudlet", autoconnect=True, priority=100, signal=60),
    firewall=FirewallStatus(now=RULES, at_boot=RULES),
)
SOUND = replace(
    SOUND,
    docker=replace(SOUND.docker, user_may_use=True, awaits_wifi=True, daemon_json=json.dumps(OURS)),
)
PROPS: dict[str, Any] = {
    **WANTED,
    "phone": HOST.to_inputs(),
    "address": "192.168.8.12",
    # Numbers come as floats through Pulumi.
    "data_path_port": 4789.0,
    "daemon_keys": OURS,
    "wifi_settings": {"ssid": "cloudlet", "forget": [], "static": ""},
    "password": "phone-pass",
    "wifi_password": "wifi-pass",
}


def seen(survey: Survey) -> dict[str, Any]:
    return settings_text.observed(survey, daemon=OURS, address="192.168.8.12", data_path_port=4789)


def docker(**changes: Any) -> Survey:
    return replace(SOUND, docker=replace(SOUND.docker, **changes))


def wifi(**changes: Any) -> Survey:
    assert SOUND.wifi is not None
    return replace(SOUND, wifi=replace(SOUND.wifi, **changes))


def test_a_healthy_phone_differs_in_nothing() -> None:
    assert seen(SOUND) == WANTED
    assert not ConditionProvider().diff("phone-7", PROPS, PROPS).changes


@pytest.mark.parametrize(
    "survey",
    [
        replace(SOUND, firewall=None),
        replace(SOUND, clock_off=-6.5),
        docker(awaits_wifi=None),
        docker(
            daemon_json=json.dumps(
                {"log-driver": "local", "registry-mirrors": ["http://own", "http://m:5000"]}
            )
        ),
        docker(daemon_json=json.dumps({**OURS, "debug": True})),
    ],
    ids=["no firewall", "clock nearly right", "no wifi", "a mirror of the owner's", "his key"],
)
def test_what_is_the_owners_or_needs_nothing_is_no_difference(survey: Survey) -> None:
    assert seen(survey) == WANTED


DRIFT: dict[str, tuple[Survey, str]] = {
    "root": (
        replace(SOUND, root=False),
        "becoming root asks for a password",
    ),
    "clock": (replace(SOUND, clock_off=-7200.4), "the clock is 7200 s behind"),
    "clock ahead": (replace(SOUND, clock_off=61.0), "the clock is 61 s ahead"),
    "docker": (docker(state="stopped"), "Docker is stopped"),
    "docker silent": (docker(state="silent"), "Docker is silent"),
    "group": (
        docker(user_may_use=False),
        "Docker is running, but the user may not use it",
    ),
    "rules": (
        docker(lost_rules=True),
        "Docker is running, but without its firewall rules",
    ),
    "leftovers": (
        docker(links_left="vx-001001-a1b2c"),
        "Docker is running, but cannot use overlay networks because of leftovers (vx-001001-a1b2c)",
    ),
    "boot": (docker(at_boot=False), "at boot, the phone does not start Docker"),
    "boot early": (
        docker(awaits_wifi=False),
        "at boot, the phone starts Docker without waiting for the wifi",
    ),
    "files": (
        docker(missing_files=("/etc/modules-load.d/cloudlet.conf",)),
        "at boot, the phone will not find /etc/modules-load.d/cloudlet.conf",
    ),
    "priority": (
        wifi(priority=0),
        "the wifi is cloudlet, priority 0, should be cloudlet, priority 100",
    ),
    "network": (
        wifi(ssid="ut-public", priority=0),
        "the wifi is ut-public, priority 0, should be cloudlet, priority 100",
    ),
    "by hand": (
        wifi(autoconnect=False),
        "the wifi is cloudlet, priority 100, without autoconnect, should be cloudlet, priority 100",
    ),
    "off": (wifi(ssid=""), "the wifi is on no network, should be cloudlet, priority 100"),
    "firewall": (
        replace(SOUND, firewall=FirewallStatus(now="", at_boot=RULES)),
        "the firewall keeps the swarm out",
    ),
    "firewall at boot": (
        replace(SOUND, firewall=FirewallStatus(now=RULES, at_boot="")),
        "the firewall will keep the swarm out after the next boot",
    ),
    "containers": (
        replace(SOUND, firewall=FirewallStatus(now=RULES, at_boot=RULES, passes_containers=False)),
        "the firewall lets the swarm in, but no container out",
    ),
    "firewall for another port": (
        replace(SOUND, firewall=FirewallStatus(now="3 192.168.8.12 4790", at_boot=RULES)),
        "the firewall keeps the swarm out",
    ),
    "daemon.json": (
        docker(daemon_json=json.dumps({**OURS, "log-driver": "syslog"})),
        "daemon.json: log-driver is syslog, should be local",
    ),
    "daemon.json gone": (
        docker(daemon_json=""),
        "daemon.json: log-driver is missing, should be local; "
        'registry-mirrors is missing, should be ["http://m:5000"]',
    ),
    "daemon.json broken": (
        docker(daemon_json="{,}"),
        "daemon.json is not JSON (Expecting property name enclosed in double quotes: line 1 "
        "column 2 (char 1))",
    ),
}


@pytest.mark.parametrize("case", DRIFT)
def test_a_refresh_shows_what_changed_in_words(
    case: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    survey, words = DRIFT[case]
    monkeypatch.setattr(condition, "cached_survey", lambda _host: survey)
    read = ConditionProvider().read("phone-7", PROPS)
    assert read.outs is not None
    name = "phone-7"
    assert ConditionProvider().diff(name, read.outs, PROPS).changes
    assert ConditionProvider().diff(name, read.outs, PROPS).changes
    advice = (
        "correct or remove the file on the phone"
        if case.endswith("broken")
        else "`make up` repairs it"
    )
    assert capsys.readouterr().out == f"{name}: {words}; {advice}\n"


def test_a_change_of_the_configuration_is_not_reported_as_drift(
    capsys: pytest.CaptureFixture[str],
) -> None:
    other = {"log-driver": "local"}
    news = {
        **PROPS,
        **settings_text.wanted(ssid="attic", daemon=other),
        "daemon_keys": other,
        "wifi_settings": {**PROPS["wifi_settings"], "ssid": "attic"},
    }
    assert ConditionProvider().diff("phone-7", PROPS, news).changes
    assert capsys.readouterr().out == (
        "phone-7: wifi cloudlet, priority 100 → attic, priority 100\n"
        "phone-7: daemon.json: registry-mirrors http://m:5000 → none; Docker restarts, and so do "
        "its tasks\n"
    )


def test_the_plan_says_when_the_first_limits_of_logs_apply(
    capsys: pytest.CaptureFixture[str],
) -> None:
    limits = {"log-driver": "local", "log-opts": {"max-size": "5m"}}
    olds, news = ({**PROPS, "daemon_json": keys, "daemon_keys": keys} for keys in ({}, limits))
    assert ConditionProvider().diff("phone-7", olds, news).changes
    assert capsys.readouterr().out.endswith(
        "Docker does not restart, so the settings for logs apply after a phone's next boot\n"
    )


def test_another_registry_is_reported_once_for_all_phones_and_that_docker_runs_on(
    capsys: pytest.CaptureFixture[str],
) -> None:
    with_registry = {
        **OURS,
        "registry-mirrors": ["http://10.0.0.1:5082", "http://m:5000"],
        "insecure-registries": ["10.0.0.1:5080", "10.0.0.1:5082"],
    }
    news = {**PROPS, "daemon_json": with_registry, "daemon_keys": with_registry}
    for phone in ("phone-1", "phone-2"):
        assert ConditionProvider().diff(phone, PROPS, news).changes
    assert capsys.readouterr().out == (
        "daemon.json of the phones: new insecure-registries, registry-mirrors; Docker reads them "
        "without a restart\n"
    )


def test_a_release_with_newer_steps_says_why_each_phone_runs_them_again(
    capsys: pytest.CaptureFixture[str],
) -> None:
    first, now = PROPS, PROPS | {"steps": {"wifi": "1", "engine": "1"}}
    later = PROPS | {"steps": {"wifi": "1", "engine": "2"}}
    for before, after in ((first, now), (now, now), (now, later), ({}, later)):
        assert ConditionProvider().check(before, after).inputs == after
    assert capsys.readouterr().out.splitlines() == [
        f"phones: this release of cloudlet has newer steps ({steps}); `make up` runs them once on "
        "each phone, and no task restarts"
        for steps in ("engine, wifi", "engine")
    ]


def test_a_new_ceiling_is_named_and_not_called_a_new_release(
    capsys: pytest.CaptureFixture[str],
) -> None:
    before = PROPS | {"steps": {"programs": "1"}, "programs": {"battery.ceiling": 100.0}}
    after = PROPS | {"steps": {"programs": "2"}, "programs": {"battery.ceiling": 80.0}}
    ConditionProvider().check(before, after)
    assert capsys.readouterr().out == "phones: battery.ceiling 100 → 80\n"


def test_up_does_not_advise_running_up(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    seen = {**PROPS, "docker": "stopped"}
    for command, told in (("preview", "`make up` repairs it"), ("up", "repairing it now")):
        monkeypatch.setenv(run_options.VARIABLE, json.dumps({"command": command}))
        ConditionProvider().diff("its-first-name", seen, PROPS)
        assert capsys.readouterr().out == f"phone-7: Docker is stopped; {told}\n"


MOVED = {**OURS, "registry-mirrors": ["http://moved:5082"]}
NEWS = {**PROPS, "daemon_json": MOVED, "daemon_keys": MOVED}


def test_an_earlier_refresh_does_not_affect_the_next_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A refresh is handed what the last one saw, also where that was no JSON at all."""
    last = PROPS
    for text in ("{,}", "", json.dumps(OURS)):
        monkeypatch.setattr(condition, "cached_survey", lambda _host, t=text: docker(daemon_json=t))
        read = ConditionProvider().read("phone-7", last)
        assert read.outs is not None
        last = read.outs
    assert not ConditionProvider().diff("phone-7", last, PROPS).changes


def test_a_phone_that_moved_is_measured_by_its_new_address_from_then_on(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rules = "3 192.168.8.94 4789"
    moved = replace(SOUND, firewall=FirewallStatus(now=rules, at_boot=rules))
    monkeypatch.setattr(condition, "cached_survey", lambda _host: moved)
    news = {**PROPS, "address": "192.168.8.94"}
    assert ConditionProvider().diff("phone-7", PROPS, news).changes
    outs = ConditionProvider().read("phone-7", news).outs
    assert outs is not None
    assert not ConditionProvider().diff("phone-7", outs, news).changes


def test_the_wifi_of_a_phone_that_has_its_owners_is_not_looked_at(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    props = {key: value for key, value in PROPS.items() if key != "wifi"}
    monkeypatch.setattr(condition, "cached_survey", lambda _host: wifi(ssid="home"))
    read = ConditionProvider().read("phone-7", props)
    assert read.outs is not None
    assert "wifi" not in read.outs


def test_a_phone_that_is_off_stays_in_the_state_as_it_was(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(condition, "cached_survey", lambda _host: None)
    read = ConditionProvider().read("phone-7", PROPS)
    assert read.id == "phone-7"
    assert read.outs is not None
    assert not ConditionProvider().diff("phone-7", read.outs, PROPS).changes


def test_no_secret_comes_back_into_the_state(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(condition, "cached_survey", lambda _host: SOUND)
    monkeypatch.setattr(condition, "_repair", lambda _host, _props: None)
    monkeypatch.setattr(condition.admission, "apply", lambda _host, _wanted: None)
    provider = ConditionProvider()
    for outs in (
        provider.create(PROPS).outs,
        provider.read("phone-7", PROPS).outs,
        provider.update("phone-7", PROPS, PROPS).outs,
    ):
        assert outs is not None
        assert outs["wifi"] == "cloudlet, priority 100"
        assert "pass" not in json.dumps({k: v for k, v in outs.items() if k not in WANTED})


class Mending:
    """A phone with faults, each of which goes when its repair is run (unless ``stubborn``)."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *faults: str) -> None:
        self.faults = list(faults)
        self.done: list[str] = []
        self.stubborn = False
        self.reachable = True
        monkeypatch.setattr(condition, "survey", lambda _host: self.survey())
        monkeypatch.setattr(condition, "connect", lambda _host: self)
        monkeypatch.setattr(condition.access, "install_root_rule", self._install_root_rule)
        for noun in condition._REPAIRS:
            monkeypatch.setitem(condition._REPAIRS, noun, self._repair(noun))

    def __enter__(self) -> Mending:
        if not self.reachable:
            raise UnreachableError("phone-7 does not answer")
        return self

    def __exit__(self, *_: object) -> None: ...

    def survey(self) -> Survey:
        changes = {
            "root": {"root": False},
            "clock": {"clock_off": 3600.0},
            "wifi": {"wifi": None},
            "firewall": {"firewall": FirewallStatus(now="", at_boot="")},
            "docker": {"docker": replace(SOUND.docker, state="stopped")},
        }
        survey = SOUND
        for fault in self.faults:
            survey = replace(survey, **changes[fault])
        return survey

    def _install_root_rule(self, _session: object, password: str) -> None:
        assert password == "phone-pass"
        self._mended("root")

    def _repair(self, noun: str) -> Any:
        return lambda _host, _props: self._mended(noun)

    def _mended(self, noun: str) -> None:
        if noun in self.faults and not self.stubborn:
            self.faults.remove(noun)
            self.done.append(noun)


@pytest.mark.parametrize("faults", [["docker"], ["firewall", "wifi", "clock", "root"]])
def test_up_repairs_just_what_differs_and_root_first(
    monkeypatch: pytest.MonkeyPatch, faults: list[str]
) -> None:
    phone = Mending(monkeypatch, *faults)
    ConditionProvider().update("phone-7", PROPS, PROPS)
    assert phone.done == sorted(faults, key=settings_text.ASPECTS.index)


def test_a_repair_that_does_not_help_is_an_error_that_says_what_is_left(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    phone = Mending(monkeypatch, "docker")
    phone.stubborn = True
    with pytest.raises(PhoneError, match="phone-7 could not be repaired: Docker is stopped"):
        ConditionProvider().update("phone-7", PROPS, PROPS)


def test_a_phone_that_is_off_when_it_is_to_be_repaired_is_named(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    Mending(monkeypatch, "docker").reachable = False
    with pytest.raises(UnreachableError, match="phone-7 does not answer"):
        ConditionProvider().update("phone-7", PROPS, PROPS)


def test_a_phone_that_is_off_gets_the_registrys_new_address_at_a_later_up(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    Mending(monkeypatch).reachable = False
    outs = ConditionProvider().update("phone-7", PROPS, NEWS).outs or {}
    assert ConditionProvider().diff("phone-7", outs, NEWS).changes
    assert not ConditionProvider().diff("phone-7", outs, PROPS).changes


def test_what_is_wrong_with_a_phone_that_is_off_waits_for_no_later_up(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    Mending(monkeypatch).reachable = False
    for olds in (
        {**PROPS, "docker": "stopped"},
        {**PROPS, "address": "192.168.8.9"},
        {**PROPS, "daemon_json": {}},
    ):
        with pytest.raises(UnreachableError):
            ConditionProvider().update("phone-7", olds, NEWS)
