from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from bench import adoption, ansible, daily, network, plain, results, timeline
from bench.__main__ import main, parser
from bench.cluster import EMPTY, GROWING_STEPS, ROOT, STEPS, Cluster, programs
from bench.measure import Measured, OutputLine, measure
from bench.network import Speeds
from bench.results import BenchResult
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.system import Completed
from cloudlet.simulator.topology import SimulatedLab
from components import compose, config
from components.project.layout import Layout
from tests.support.lab_machine import Machine

PRINTED = (
    (0.1, " +  pulumi:pulumi:Stack cloudlet-dev creating (0s) "),
    (0.2, " +  cloudlet:index:Phone phone-1 creating (0s) "),
    (0.5, " +  pulumi-python:dynamic/cloudlet:Contact phone-1-contact creating (0s) "),
    (0.7, " +  pulumi-python:dynamic/cloudlet:Contact phone-1-contact creating (0s) a word"),
    (0.9, "@ updating....\n"),
    (1.5, " +  pulumi-python:dynamic/cloudlet:Contact phone-1-contact created (1s) "),
    (1.6, " ++ command:remote:Command phone-1-wifi creating (0s) "),
    (2.0, " +  docker:index/service:Service web creating (0s) "),
    (2.5, " ~  docker:index/service:Service old updating (0s) [diff: ~image]"),
    (2.8, " +  docker:index/service:Service web created (0.81s) "),
    (3.0, " ~  docker:index/service:Service old updated (0.50s) [diff: ~image]"),
)


def result(
    phones: int, seconds: float, tool: str = "cloudlet", step: str = "preview"
) -> BenchResult:
    return BenchResult(
        at="2026-11-28 12:00",
        commit="abc",
        tool=tool,
        step=step,
        phones=phones,
        seconds=seconds,
        peak_mb=100.0,
        load=0.5,
    )


def test_a_resources_step_is_from_its_first_line_to_its_last() -> None:
    found = timeline.spans(OutputLine(at=at, text=text) for at, text in PRINTED)
    assert [(span.name, round(span.begin, 1), round(span.end, 1)) for span in found] == [
        ("phone-1-contact", 0.5, 1.5),
        ("web", 2.0, 2.8),
        ("old", 2.5, 3.0),
    ]


def test_the_timeline_is_drawn() -> None:
    found = timeline.spans(OutputLine(at=at, text=text) for at, text in PRINTED)
    assert timeline.png(found, "up").startswith(b"\x89PNG")


def test_results_add_up_and_the_table_has_median_and_range(tmp_path: Path) -> None:
    file = tmp_path / "kept" / "results.jsonl"
    assert results.read(file) == []
    for one in (result(4, 3.0), result(4, 9.0), result(4, 4.0), result(16, 5.0)):
        results.keep(file, one)
    text = results.table(results.read(file))
    assert "| cloudlet: preview | 4.0 s (3.0 to 9.0, 3 runs) | 5.0 s (one run) |" in text


def test_medians_are_compared_where_both_tools_did_the_step() -> None:
    ours = [result(4, seconds, step="up") for seconds in (9.0, 10.0, 30.0)]
    found = [*ours, result(4, 20.0, "Ansible", "up"), result(4, 1.0), result(8, 1.0, step="up")]
    assert results.ratios([*found, result(4, 2.0, EMPTY, "up")]) == [
        "cloudlet, 4 phones, up: 0.50 of Ansible's time",
        "an empty program, 4 phones, up: 0.10 of Ansible's time",
    ]


def test_times_with_different_plugins_never_share_a_median() -> None:
    found = [replace(result(4, 9.0), programs="Official plugins"), result(4, 3.0)]
    official, older = results.tables(found).split("Plugins not recorded")
    assert official.startswith("Official plugins")
    assert ("9.0 s (one run)" in official, "3.0 s (one run)" in older) == (True, True)


@pytest.mark.parametrize(
    "stand_ins", ["", "Stand-ins for official plugins: pulumi-resource-docker"]
)
def test_the_benchmark_names_the_plugins_that_it_measures(tmp_path, monkeypatch, stand_ins) -> None:
    layout = Layout(root=tmp_path)
    layout.generated.mkdir()
    layout.report.write_text(f"Pulumi: /usr/bin/pulumi\n{stand_ins}")
    monkeypatch.setattr("bench.cluster.current_layout", lambda: layout)
    assert programs() == (stand_ins or "Official plugins")


def test_what_was_not_measured_is_said() -> None:
    text = results.table([result(4, 3.0), result(16, 5.0, tool="Ansible", step="up")])
    assert "| Ansible: up | not measured | 5.0 s (one run) |" in text


@pytest.mark.integration
def test_a_command_is_measured_with_what_it_starts(tmp_path: Path) -> None:
    inner = "x = bytearray(60_000_000); import time; time.sleep(0.6)"
    code = (
        "import subprocess, sys; print('begun', flush=True); "
        f"subprocess.run([sys.executable, '-c', {inner!r}])"
    )
    done = measure([sys.executable, "-c", code], tmp_path, {})
    assert done.status == 0
    assert done.output == "begun\n"
    assert done.lines[0].at < done.seconds
    assert done.peak_mb > 60


def test_a_benchmark_cycle_ends_as_it_began() -> None:
    assert (STEPS[0].goals, STEPS[-1].goals) == (("up",), ("down",))


def test_a_plain_container_has_the_settings_of_its_service() -> None:
    service = compose.Service(
        name="postgres",
        image="docker.io/library/postgres:14-alpine",
        environment={"A": "1"},
        hostname="rabbitmq",
        command=("--fast",),
        ports=(compose.Port(target=22, published=5000),),
        mounts=(compose.Mount(type="volume", source="x_data", target="/data"),),
        resources=compose.Resources(limit_memory=1000),
    )
    line = plain.run_arguments(service, "cloudlet-lab/postgres:1")
    assert line[line.index("--memory=1000") :] == [
        "--memory=1000",
        "--volume=/data",
        "cloudlet-lab/postgres:1",
        "--fast",
    ]
    assert {"--env=A=1", "--publish=127.0.0.254:5000:22", "--network-alias=postgres"} <= set(line)


@pytest.mark.parametrize(("count", "did"), [(0, False), (2, True)])
def test_a_playbooks_recap_says_whether_it_changed_anything(count: int, did: bool) -> None:
    recap = (
        "phone-1 : ok=14 changed=0 unreachable=0 failed=0\n"
        f"phone-2 : ok=14   changed={count}    unreachable=0\n"
    )
    lines = [OutputLine(at=0.0, text=recap)]
    done = Measured(status=0, seconds=1.0, peak_mb=1.0, lines=lines)
    assert ansible.changed(done) is did


@pytest.mark.integration
def test_a_hundred_phones_that_do_not_exist_make_a_valid_configuration(tmp_path, monkeypatch):
    monkeypatch.setattr(Cluster, "_init_stack", lambda _: None)
    cluster = Cluster(name="nowhere", folder=tmp_path)
    cluster.nowhere(100)
    cluster.deploy(50)
    written = yaml.safe_load(cluster.config.read_text())["config"]
    values = {
        key.removeprefix("cloudlet:"): value if isinstance(value, str) else json.dumps(value)
        for key, value in written.items()
        if not isinstance(value, dict) or "secure" not in value
    }
    secrets = {"password": "1234", "wifiPassword": "my-secure-password", "secrets": "{}"}
    lab = config.load(values | secrets, root=ROOT)
    assert len(lab.phones) == 100
    assert list(lab.stacks) == ["many"]


def test_a_slow_network_limits_docker_hub_and_both_directions_of_each_phones_wifi() -> None:
    def answer(command: Sequence[str]) -> Completed | None:
        return Completed(code=0, out="17\n") if "cat" in command else None

    machine = Machine(programs={"docker"}, answer=answer)
    network.limit(
        DockerCli(system=machine), SimulatedLab(name="slow"), 2, Speeds(uplink=20, wifi=30)
    )
    hub, *phones, outside = (
        command for command in machine.commands if "tc qdisc" in " ".join(command)
    )
    assert "--network=container:cloudlet-slow-registry" in hub
    assert "20000kbit" in hub
    assert [command[2] for command in phones] == ["cloudlet-slow-phone-1", "cloudlet-slow-phone-2"]
    assert all("30000kbit" in command for command in (*phones, outside))
    assert outside[-2:] == ["17", "17"]


def test_without_limits_the_small_stack_is_deployed() -> None:
    assert Cluster(name="a", folder=ROOT).stack_file == "bench/stack.yml"
    slow = Cluster(name="a", folder=ROOT, speeds=Speeds(uplink=20))
    assert slow.stack_file == "bench/large.yml"


def test_the_daily_loop_is_compared_with_docker_and_with_an_up_without_changes() -> None:
    ours = {
        daily.ANSWERS: 6,
        daily.RETURNS: 9,
        daily.UNCHANGED: 2,
        "ps": 0.5,
        "status": 1,
        "exec": 3,
    }
    times = {("cloudlet", step): seconds for step, seconds in ours.items()}
    times |= {
        ("Docker", daily.ANSWERS): 4,
        ("Docker", daily.RETURNS): 10,
        (EMPTY, daily.UNCHANGED): 1,
    }
    known = {"at": "", "commit": "", "phones": 4, "peak_mb": 0, "load": 0}
    lines = daily.ratios(
        results.BenchResult(tool=tool, step=step, seconds=seconds, **known)
        for (tool, step), seconds in times.items()
    )
    ratios = [line.split(" s, ")[1][:4] for line in lines]
    assert ratios == ["1.50", "0.90", "1.25", "0.60", "0.25", "0.50", "1.50"]


@pytest.mark.parametrize(
    ("command", "advice"), [("preview", "run `make ready`"), ("report", "run `make bench`")]
)
def test_a_benchmark_that_lacks_something_says_what_to_run(
    tmp_path, monkeypatch, capsys, command, advice
) -> None:
    monkeypatch.setattr("bench.cluster.current_layout", lambda: Layout(root=tmp_path))
    assert main(["--folder", str(tmp_path), command]) == 1
    assert advice in capsys.readouterr().err


@pytest.mark.parametrize(
    "words",
    [
        ["growth", "--runs", "0"],
        ["growth", "--phones", "0"],
        ["growth", "--phones", "4,0"],
        ["growth", "--phones", ""],
        ["daily", "--runs", "0"],
        ["stack", "--services", "0"],
    ],
)
def test_a_benchmark_that_would_measure_nothing_is_refused(words, capsys) -> None:
    with pytest.raises(SystemExit, match="2"):
        parser().parse_args(words)
    assert "write 1 or more" in capsys.readouterr().err


@pytest.mark.parametrize("option", ["--runs", "--phones"])
def test_an_adoption_that_would_measure_nothing_is_refused(option, monkeypatch, capsys) -> None:
    monkeypatch.setattr("sys.argv", ["adoption", option, "0"])
    monkeypatch.setattr(adoption, "compare", lambda *_: None)
    with pytest.raises(SystemExit, match="2"):
        adoption.main()
    assert "write 1 or more" in capsys.readouterr().err


@pytest.mark.parametrize(("command", "steps"), [("growth", GROWING_STEPS), ("compare", STEPS)])
def test_each_comparison_measures_its_own_steps(tmp_path, monkeypatch, command, steps) -> None:
    asked = []

    def lifecycle(_cluster, _phones, _echo, steps, _idle):
        asked.append(steps)
        raise RuntimeError("no phones")

    monkeypatch.setattr("bench.__main__.programs", str)
    monkeypatch.setattr("bench.__main__.lifecycle", lifecycle)
    monkeypatch.setattr(Cluster, "remove_phones", lambda _: None)
    assert main(["--folder", str(tmp_path), command]) == 1
    assert asked == [steps]
