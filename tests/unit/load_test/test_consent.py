"""A drill disrupts real phones only with consent, and simulated ones without a question."""

import os
import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.phones import reboot
from cloudlet.simulator.topology import SimulatedLab
from load_test import commands, drill

DRILLS = ["drill", "drill --phone phone-1", "drill-reboot phone-1"]
SIMULATED = SimulatedLab(name="dev").phone(1)


@pytest.fixture
def disrupted(tmp_path, monkeypatch):
    """The simulator that each drill has used; None for SSH."""
    calls = []
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(commands, "_warn_of_original", lambda *_: False)
    monkeypatch.setattr(commands, "new_folder", lambda _: tmp_path)
    monkeypatch.setattr(drill, "drill", lambda *given: calls.append(given[3]) or [])
    monkeypatch.setattr(reboot, "drill", lambda *_: calls.append(None) or 1.0)
    monkeypatch.setattr(sys.stdin, "isatty", lambda: False)
    return calls


@pytest.fixture
def run(tmp_path, monkeypatch):
    def run(line, name="school", *, is_real=True):
        address = "192.0.2.1" if is_real else SIMULATED.address
        settings = f"config:\n  cloudlet:phones: {{phone-1: {{address: {address}}}}}\n"
        (tmp_path / f"Pulumi.{name}.yaml").write_text(settings)
        host = address if is_real else "127.0.0.1"
        phone = SimpleNamespace(ssh_host=host, ssh_port=SIMULATED.ssh_port)
        lab = Mock(stack=SimpleNamespace(name=name, resources=list))
        lab.configured.phones = {"phone-1": phone}
        monkeypatch.setattr(prepare, "lab", lambda *_, **__: lab)
        monkeypatch.setenv("STACK", name)
        return cli.main(line.split())

    return run


@pytest.mark.parametrize("line", DRILLS)
@pytest.mark.parametrize("name", ["school", "dev"])
def test_a_script_disrupts_real_phones_only_with_yes(run, disrupted, capsys, line, name):
    assert (run(line, name), disrupted) == (1, [])
    told = capsys.readouterr()
    assert f"the lab {name}" in told.out
    assert "add --yes" in told.err
    assert (run(f"{line} --yes", name), disrupted) == (0, [None])


@pytest.mark.parametrize("line", ["drill YES=1", "drill-reboot PHONE=phone-1 YES=1"])
def test_makes_variable_consents_too(run, disrupted, monkeypatch, line):
    monkeypatch.setattr("os.environ", dict(os.environ))
    assert (run(line), disrupted) == (0, [None])


@pytest.mark.parametrize("line", DRILLS)
@pytest.mark.parametrize(("answer", "calls"), [("yes", [None]), ("", []), ("no", [])])
def test_a_terminal_is_asked_first(run, disrupted, monkeypatch, line, answer, calls):
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    run(line)
    assert disrupted == calls


@pytest.mark.parametrize("line", [*DRILLS, "drill --lab dev"])
def test_the_simulated_lab_asks_nothing(run, disrupted, capsys, line):
    assert (run(line, "dev", is_real=False), len(disrupted)) == (0, 1)
    assert "yes" not in capsys.readouterr().out.lower()


def test_a_drill_cuts_off_no_phones_of_a_different_lab(run, disrupted, capsys):
    assert (run("drill --lab dev --yes"), disrupted) == (1, [])
    assert "phone-1 is not in the simulated lab dev" in capsys.readouterr().err
