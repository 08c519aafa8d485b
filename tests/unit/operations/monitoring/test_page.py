"""The page of a lab: what hangs on the wall is true, also where something is off."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime
from html import unescape
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import health, health_report, page, page_file
from cloudlet.operations.monitoring.health import HealthReport
from cloudlet.operations.monitoring.status import ClusterStatus, SlowError
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services.running import SwarmService, SwarmSnapshot, Task
from components.config.names import Names, Target
from components.names import site
from components.phones.survey import Survey
from components.remote.ssh import (
    AuthenticationError,
    HostKeyError,
    PhoneError,
    PortClosedError,
    UnreachableError,
)
from tests.support import swarm_answers
from tests.support.operations_samples import lab as lab_of
from tests.support.operations_samples import manager, node, phone, seen

CHROMIUM = shutil.which("chromium") or shutil.which("google-chrome")
SERVICE = SwarmService(name="shop_web", stack="shop", image="shop/web:1", running=2, wanted=2)
RUNNING = SwarmSnapshot(
    services=[SERVICE],
    tasks=[
        Task(service="shop_web", node="id-phone-1", state="running"),
        Task(service="shop_web", node="id-phone-2", state="running"),
    ],
)


def lab(
    phones: Mapping[str, Survey | PhoneError] | None = None,
    nodes: list[SwarmNode] | None = None,
    **changes: Any,
) -> page.PageData:
    sights = {"phone-1": seen("phone-1"), "phone-2": seen("phone-2"), **(phones or {})}
    nodes = [manager("phone-1", leader=True), node("phone-2")] if nodes is None else nodes
    made = page.PageData(
        name="school",
        phones={name: phone(name) for name in sights},
        cluster=ClusterStatus(phones=sights, nodes=nodes, no_nodes=""),
        running=RUNNING,
        pages={"The shop": "http://192.168.8.11:8888"},
        notes=(),
        at=datetime(2026, 11, 28, 12, 0, tzinfo=UTC),
    )
    return replace(made, **changes)


def card(text: str, name: str) -> str:
    """A phone's part of the page, without its tags."""
    found = re.search(rf'<section class="phone (\w+)" id="{name}">(.*?)</section>', text, re.DOTALL)
    assert found
    return f"{found[1]}: " + " ".join(re.sub(r"<[^>]*>", " ", found[2]).split())


def test_a_phone_is_shown_with_its_role_health_battery_and_services() -> None:
    text = page.html(lab())
    assert card(text, "phone-1") == (
        "good: phone-1 manager leader ready 192.168.8.11 armv7l battery 80 %, 32 °C "
        "memory 1000 of 1900 MB free disk 19.5 GB wifi cloudlet, 71 % shop_web"
    )
    assert "2 of 2 phones are healthy" in text
    assert "1 of 1 managers reach each other" in text
    assert '<a href="http://192.168.8.11:8888">The shop</a>' in text
    assert "<td>shop_web<td>2 of 2<td>phone-1, phone-2<td>shop/web:1" in text


@pytest.mark.parametrize(
    ("sight", "entry", "shown"),
    [
        (UnreachableError("phone-2 does not answer"), node("phone-2"), "bad: phone-2 worker no an"),
        (seen("phone-2"), node("phone-2", state="down"), "bad: phone-2 worker down"),
        (seen("phone-2"), node("phone-2", availability="drain"), "warn: phone-2 worker drain"),
        (seen("phone-2", battery_celsius=51.0), node("phone-2"), "warn: phone-2 worker hot"),
        (seen("phone-2", battery_percent=9), node("phone-2"), "warn: phone-2 worker battery low"),
        (
            seen("phone-2", docker=replace(seen("phone-2").docker, state="stopped")),
            node("phone-2"),
            "bad: phone-2 worker Docker is stopped",
        ),
        (seen("phone-2"), node("phone-3"), "bad: phone-2 worker no member"),
    ],
)
def test_what_is_wrong_with_a_phone_is_said_in_its_card(
    sight: Survey | PhoneError, entry: SwarmNode, shown: str
) -> None:
    text = page.html(lab({"phone-2": sight}, [manager("phone-1"), entry]))
    assert card(text, "phone-2").startswith(shown)
    assert "1 of 2 phones are healthy" in text


def test_a_battery_without_a_temperature_says_that_no_warning_can_come() -> None:
    text = page.html(lab({"phone-2": seen("phone-2", battery_celsius=None)}))
    assert "battery 80 %, temperature unknown" in card(text, "phone-2")


def test_a_phone_that_reports_little_has_a_card_all_the_same() -> None:
    bare = seen("phone-2", facts={}, battery_percent=None, battery_celsius=None, wifi=None)
    text = page.html(lab({"phone-2": replace(bare, free_memory_mb=None)}, running=None))
    assert card(text, "phone-2") == "good: phone-2 worker ready 192.168.8.12"
    assert "<table" not in text


def test_where_no_manager_answers_the_page_says_so() -> None:
    made = lab(running=None, notes=["no manager can list the swarm's nodes"])
    text = page.html(replace(made, cluster=replace(made.cluster, nodes=None)))
    assert "no manager answers" in text
    assert "<li>no manager can list the swarm&#39;s nodes</li>" in text


def test_a_service_with_missing_tasks_stands_out() -> None:
    tasks = [
        Task(service="shop_web", node="id-phone-1", state="running"),
        Task(service="shop_web", node="id-phone-1", state="starting"),
        Task(service="shop_web", node="", state="pending"),
    ]
    text = page.html(
        lab(running=SwarmSnapshot(services=[replace(SERVICE, running=1, wanted=3)], tasks=tasks))
    )
    assert '<tr class="warn"><td>shop_web<td>1 of 3<td>phone-1<td>' in text
    assert "shop_web \N{MULTIPLICATION SIGN}2 (running, starting)" in text


@pytest.mark.parametrize(
    "counts",
    [{"running": 1, "ended": 1, "wanted": 1}, {"running": 0, "wanted": 0, "is_kept_ended": True}],
)
def test_a_completed_service_is_shown_as_done(counts: dict[str, Any]) -> None:
    text = page.html(lab(running=SwarmSnapshot(services=[replace(SERVICE, **counts)], tasks=[])))
    assert '<tr class="good"><td>shop_web<td>done<td>' in text


class Tags(HTMLParser):
    """Every tag of a page; a script would be one."""

    def __init__(self) -> None:
        super().__init__()
        self.names: set[str] = set()

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.names.add(tag)


def test_names_from_elsewhere_are_text_and_never_part_of_the_page() -> None:
    evil = "<script>alert(1)</script>"
    wifi = replace(seen("phone-2").wifi, ssid=evil)  # type: ignore[type-var]
    made = lab(
        {"phone-2": seen("phone-2", wifi=wifi, facts={"model": evil})},
        name=evil,
        notes=[evil],
        headline=evil,
        problems=[evil],
        running=SwarmSnapshot(services=[replace(SERVICE, name=evil, image=evil)], tasks=[]),
        pages={evil: f"http://{evil}"},
    )
    tags = Tags()
    tags.feed(page.html(made))
    assert "script" not in tags.names
    assert "main" in tags.names


@pytest.mark.parametrize(("silent", "count"), [(["phone-1", "phone-2"], 1), (["phone-2"], 3)])
def test_a_lab_that_is_not_up_says_that_first_and_does_not_blame_every_phone(
    tmp_path: Path, silent: list[str], count: int
) -> None:
    cluster = lab(dict.fromkeys(silent, PhoneError("refuses the key"))).cluster
    looked = HealthReport(
        lab=lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"}),
        recorded=RecordedState(),
        cluster=replace(cluster, nodes=None, no_nodes="no manager answers"),
        running=None,
        reports={},
        pages={},
        copied=[],
    )
    kinds = [problem.kind for problem in health.problems(looked)]
    assert (kinds[0], len(kinds)) == ("not-up", count)


def test_the_file_has_the_problems_of_status_and_a_wrong_place_is_a_sentence(
    tmp_path: Path,
) -> None:
    looked = HealthReport(
        lab=lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"}),
        recorded=RecordedState(
            outputs={"swarmId": "s"}, stacks={"shop_web": "shop", "shop_db": "shop"}
        ),
        cluster=lab().cluster,
        running=RUNNING,
        reports={},
        pages={},
        copied=[],
    )
    (problem,) = health.problems(looked)
    assert "not-up" in [
        it.kind for it in health.problems(replace(looked, recorded=RecordedState()))
    ]
    page_file.write(tmp_path / "lab.html", looked, [problem])
    written = (tmp_path / "lab.html").read_text()
    assert "The lab lab has 1 problem:" in written
    assert f"<li>{problem.message}</li>" in re.sub("</?code>", "`", written)
    assert "<code>make " in written
    assert "2 of 2 phones are healthy" in written
    assert [file.name for file in tmp_path.iterdir()] == ["lab.html"]
    with pytest.raises(OperationError, match="cannot be written: No such file or directory"):
        page_file.write(tmp_path / "nowhere" / "lab.html", looked, [])


MEASURE = """<script>document.body.dataset.seen = JSON.stringify({
  wide: document.documentElement.scrollWidth > innerWidth,
  cut: [...document.querySelectorAll(".phone")].filter(e => e.scrollWidth > e.clientWidth).length,
  phones: [...document.querySelectorAll(".phone")].filter(e => e.offsetHeight > 100).length,
})</script>"""


@pytest.mark.slow
@pytest.mark.skipif(CHROMIUM is None, reason="needs Chromium")
@pytest.mark.parametrize("width", [420, 1920])
def test_a_browser_shows_thirty_phones_whole(width: int, tmp_path: Path) -> None:
    assert CHROMIUM
    many = {f"phone-{number}": seen(f"phone-{number}") for number in range(1, 31)}
    file = tmp_path / "lab.html"
    nodes = [node(name) for name in many]
    file.write_text(page.html(lab(many, nodes)).replace("</body>", MEASURE + "</body>"))
    shown = subprocess.run(
        [
            *(CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu"),
            *(f"--window-size={width},1080", "--dump-dom", file.as_uri()),
        ],
        capture_output=True,
        text=True,
        timeout=60,
        check=True,
    ).stdout
    found = re.search(r'data-seen="(.*?)"', shown)
    assert found
    assert json.loads(unescape(found[1])) == {"wide": False, "cut": 0, "phones": 30}


@pytest.mark.parametrize(
    ("answers", "is_stopped"),
    [
        ({}, False),
        ({"phone-2": UnreachableError("off")}, True),
        ({"phone-2": PortClosedError("its container has stopped")}, True),
        ({"phone-2": HostKeyError("replaced", "key")}, False),
        ({"phone-2": AuthenticationError("blank")}, False),
        ({"phone-2": SlowError("on, but slow")}, False),
        ({"phone-1": HostKeyError("replaced", "key"), "phone-2": UnreachableError("off")}, True),
    ],
)
def test_status_says_how_to_start_only_a_stopped_simulated_phone(tmp_path, answers, is_stopped):
    deployed = lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    cluster = lab().cluster
    looked = HealthReport(
        lab=replace(deployed, stack=PulumiStack(name="dev")),
        recorded=RecordedState(),
        cluster=replace(cluster, phones={**cluster.phones, **answers}),
        running=RUNNING,
        reports={},
        pages={},
        copied=[],
    )
    printed = health_report.text(looked, [])
    assert ("`make on PHONE=phone-2` switches one on." in printed) == is_stopped


@pytest.mark.parametrize("by", ["port", "hostname", "localhost"])
@pytest.mark.parametrize("database", ["shop_db", "wiki_db"])
def test_a_server_is_not_told_where_to_listen_while_its_own_database_is_down(
    tmp_path, by, database
):
    web, db = swarm_answers.service("shop_web"), swarm_answers.service(database)
    names = Names(
        targets={"buy": Target.of("shop_web:80")}, domain="", authority=None, certificate=None
    )
    deployed = lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    address = site.link(names.host("buy", deployed.configured.name), "buy", by == "localhost")
    if by == "port":
        web["Spec"]["Labels"]["cloudlet.page.80"], address = "Shop", "http://10.0.0.1:80"
    configured = replace(deployed.configured, names=names)
    looked = HealthReport(
        lab=replace(deployed, configured=configured, pages={"Shop": address}),
        recorded=RecordedState(outputs={"swarmId": "s"}),
        cluster=lab().cluster,
        running=swarm_answers.swarm(
            [web, db], [swarm_answers.task(web), swarm_answers.task(db, 2, "pending")]
        ),
        reports={},
        pages={"Shop": "it reports the error 502"},
        copied=[],
    )
    (text,) = [it.message for it in health.problems(looked) if it.kind == "page-silent"]
    assert ("must listen" in text) is (database == "wiki_db")
    assert ("restart SERVICE=shop_web" in text) is (database == "wiki_db")
    assert (f"first solve the problem of {database}" in text) is (database == "shop_db")


def test_phones_that_down_has_left_are_no_further_problem(tmp_path: Path) -> None:
    alone = replace(seen("phone-1").swarm, state="inactive", node_id="")
    phones = {name: seen(name, swarm=alone) for name in ("phone-1", "phone-2")}
    looked = HealthReport(
        lab=lab_of(tmp_path, {"phone-1": "manager", "phone-2": "worker"}),
        recorded=RecordedState(),
        cluster=ClusterStatus(phones=phones, nodes=None, no_nodes="no manager answers"),
        running=None,
        reports={},
        pages={},
        copied=[],
    )
    assert [problem.kind for problem in health.problems(looked)] == ["not-up"]
