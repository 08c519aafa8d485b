"""`upgrade --list` changes nothing, and `upgrade --unattended` begins only in a healthy lab."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.lifecycle import obstacles
from cloudlet.operations.phones import packages, unattended_upgrade, upgrade
from cloudlet.operations.volumes.mounted import VolumeInventory
from components.phones.packages import PackageRecord, Update
from components.remote.ssh import PhoneError
from tests.unit.operations.phones.test_upgrade import held, phones, steps  # noqa: F401  (a fixture)


@pytest.fixture
def lab(phones, monkeypatch):  # noqa: F811
    def check(host):
        phones.checked.append(host.name)
        if isinstance(names := phones.new[host.name], PhoneError):
            raise names
        return packages.Check(
            updates=[Update(name=name, installed="1", available="2", days=31) for name in names]
        )

    def survey(_host):
        record = PackageRecord(count=0, pending_days=0, unchecked_days=phones.unchecked_days)
        return SimpleNamespace(packages=record)

    phones.locked_by, phones.checked, phones.unchecked_days = "", [], 0
    monkeypatch.setattr(packages, "check", check)
    monkeypatch.setattr(packages, "upgradable", lambda host: [u.name for u in check(host).updates])
    monkeypatch.setattr(unattended_upgrade, "survey", survey)
    monkeypatch.setattr(obstacles, "other_run", lambda _: phones.locked_by)
    monkeypatch.setattr(obstacles, "no_manager", lambda _: "")
    for name in ("lab", "reach"):
        monkeypatch.setattr(prepare, name, lambda *_, **__: phones.lab)
    return phones


def test_the_list_has_each_phone_and_fails_for_one_that_cannot_check(lab, capsys):
    lab.new |= {"phone-2": [], "phone-3": PhoneError("phone-3: DNS error")}
    assert cli.main(["upgrade", "--list"]) == 1
    out, err = capsys.readouterr()
    listed = ["package installed available known for", "musl 1 2 31 days"]
    assert [" ".join(line.split()) for line in out.splitlines()] == [
        *("phone-1: 1 update", *listed, "phone-2: no updates", "phone-3: unknown"),
        *("phone-4: 1 update", *listed),
    ]
    assert "phone-3: DNS error" in err
    assert (cli.main(["upgrade", "--list", "phone-2"]), lab.log) == (0, [])


def test_only_outdated_phones_are_upgraded_and_one_at_a_time(lab):
    lab.new |= {"phone-2": [], "phone-3": []}
    assert cli.main(["upgrade", "--unattended"]) == 0
    assert lab.log == [*steps("phone-4"), *steps("phone-1")]
    assert sorted(lab.checked) == [*lab.new]


@pytest.mark.parametrize(("days", "status"), [(29, 75), (30, 1)])
def test_a_phone_that_cannot_check_keeps_no_other_from_its_updates(lab, capsys, days, status):
    lab.new |= {"phone-2": PhoneError("phone-2: DNS error"), "phone-3": []}
    lab.unchecked_days = days
    assert cli.main(["upgrade", "--unattended"]) == status
    assert lab.log == [*steps("phone-4"), *steps("phone-1")]
    assert "phone-2: DNS error" in capsys.readouterr().err


def change_node(lab, **changes):
    lab.nodes["phone-2"] = replace(lab.nodes["phone-2"], **changes)


@pytest.mark.parametrize(
    ("cause", "status", "words"),
    [
        (lambda lab: setattr(lab, "locked_by", "anna is changing"), 75, "anna"),
        (lambda lab: change_node(lab, state="down"), 75, "phone-2 is down"),
        (lambda lab: lab.new.update(dict.fromkeys(lab.new, PhoneError("DNS"))), 75, "DNS"),
        (lambda lab: setattr(lab, "short", [{"web"}]), 75, "web lacks tasks"),
        (lambda lab: change_node(lab, availability="drain"), 1, "somebody has drained it"),
        (lambda lab: lab.marked.add("phone-2"), 1, "phone-2 has an unfinished upgrade"),
    ],
)
def test_no_phone_is_touched_in_a_lab_that_is_not_well(lab, capsys, cause, status, words):
    cause(lab)
    assert (cli.main(["upgrade", "--unattended"]), lab.log) == (status, [])
    assert words in capsys.readouterr().err


def test_no_service_leaves_its_volume_and_yes_cannot_allow_it(lab, monkeypatch):
    found = VolumeInventory(held=(held("free", "phone-2"),), used={}, unreachable={})
    monkeypatch.setattr(upgrade.mounted, "find", lambda _: found)
    assert cli.main(["upgrade", "--unattended"]) == 1
    assert cli.main(["upgrade", "--unattended", "--yes"]) == 1
    assert lab.log == []
