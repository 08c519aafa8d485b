"""The simulated lab starts the phones of its file, and shows each step as one row."""

from functools import partial

import pytest
import yaml

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator import commands, lifecycle, ports, power, registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.topology import SimulatedLab
from tests.unit.simulator.test_lifecycle import LAB, Host, nothing_but_docker, running  # noqa: F401


def entry(number, lab=LAB):
    phone = lab.phone(number)
    return {"address": phone.address, "ssh": {"host": lab.loopback, "port": phone.ssh_port}}


def write(folder, phones):
    file = folder / "Pulumi.dev.yaml"
    file.write_text(yaml.safe_dump({"config": {"cloudlet:phones": phones}}))
    return file


@pytest.fixture
def host(monkeypatch, tmp_path):
    made = Host(running(4), {LAB.network: LAB.subnet})
    monkeypatch.setattr(commands, "STATE", tmp_path)
    monkeypatch.setattr(commands, "LocalDaemon", partial(LocalDaemon, system=made, folder=tmp_path))
    monkeypatch.setattr(ports, "require_free", lambda *_: None)
    return made


def created(host):
    prefix = f"--name={LAB.network}-"
    return [it.removeprefix(prefix) for run in host.changes for it in run if it.startswith(prefix)]


@pytest.mark.parametrize(
    ("added", "started"),
    [
        ({"phone-5": entry(5)}, ["phone-5"]),
        ({"pixel": entry(9)}, ["phone-9"]),
        ({"phone-5": {"address": LAB.phone(5).address}}, ["phone-5"]),
        ({"phone-5": {"address": "192.168.8.15"}}, []),
        ({"phone-5": None}, []),
    ],
)
def test_a_phone_that_is_added_to_the_file_starts(host, tmp_path, added, started):
    commands.up(LAB, write(tmp_path, {"phone-1": entry(1), **added}))
    assert created(host) == started


def test_a_phone_that_has_left_the_file_stays_off(host, tmp_path, capsys):
    host.containers[LAB.phone(4).container] = (False, "")
    commands.up(LAB, write(tmp_path, {"phone-1": entry(1)}))
    assert (host.changes, capsys.readouterr()) == ([], ("", ""))


@pytest.mark.parametrize(
    ("address", "advice"),
    [
        (LAB.phone(5).address, "phones.new.ssh.port: .* write 2205"),
        (LAB.gateway, f"phones.new.address: .* write {LAB.phone(4).address}"),
    ],
)
def test_a_half_edited_copy_of_a_phones_line_is_refused(host, tmp_path, address, advice):
    with pytest.raises(LabError, match=advice):
        commands.up(LAB, write(tmp_path, {"new": entry(4) | {"address": address}}))
    assert host.changes == []


def test_dockers_errors_go_to_the_log_and_each_step_is_a_row(host, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(registry, "prepare", lambda _, log, __: log("dial tcp: no such host"))
    commands.up(LAB, write(tmp_path, {"phone-5": entry(5)}))
    rows = [it.partition(":")[0].split() for it in "".join(capsys.readouterr()).splitlines()]
    assert rows == [["images", "ready"], ["phones", "started", "phone-5"]]
    assert "no such host" in (tmp_path / "logs" / "unit.simulator.log").read_text()


def test_a_failed_step_names_the_log(host, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(lifecycle.ssh, "answers", lambda *_: False)
    with pytest.raises(LabError):
        commands.up(LAB, write(tmp_path, {"phone-5": entry(5)}))
    assert "unit.simulator.log" in capsys.readouterr().err


def test_an_older_phone_is_still_named_on_the_screen(host, tmp_path, capsys):
    host.containers |= running(1, "cloudlet-lab/phone:old")
    commands.up(LAB, write(tmp_path, {"phone-1": entry(1)}))
    assert "phone-1 uses an older image" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("words", "switched", "said"),
    [
        ("off pixel", ["stop phone-5"], "`make on PHONE=pixel` switches it on"),
        ("on pixel", ["start phone-5"], "pixel is on"),
        ("off phone-5", [], "has no simulated phone 'phone-5'; it has pixel"),
        ("off pixel --stack school", [], "use the power button"),
    ],
)
def test_off_and_on_switch_only_a_simulated_phone(
    host, tmp_path, monkeypatch, capsys, words, switched, said
):
    file, done = write(tmp_path, {"pixel": entry(5, SimulatedLab(name="dev"))}), []
    monkeypatch.setenv("CLOUDLET_LAB", "dev")
    monkeypatch.setattr(prepare, "stack", lambda it, **_: PulumiStack(name=it, config_file=file))
    monkeypatch.setattr(power, "stop", lambda _, it: done.append(f"stop {it}"))
    monkeypatch.setattr(power, "start", lambda _, it: done.append(f"start {it}"))
    assert (cli.main(words.split()), done) == (0 if switched else 1, switched)
    assert said in "".join(capsys.readouterr())
