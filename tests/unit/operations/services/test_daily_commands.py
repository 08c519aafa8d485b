"""`ps`, `exec`, `logs`, `forward` and `secret` take what Docker's users type."""

from __future__ import annotations

import json
import re
import socket
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.phones import ssh_command
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import forward, logs, memory, running
from components.config.keys import SECRET_KEYS
from components.project import hints
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm, task

ROOT = Path(__file__).parents[4]
WEB, DB, WIKI = service("shop_web", 2), service("shop_db"), service("wiki_web")
DB["Endpoint"] = {
    "Ports": [
        {"Protocol": "tcp", "TargetPort": 5432, "PublishedPort": 15432},
        {"Protocol": "udp", "TargetPort": 61234, "PublishedPort": 61234},
    ]
}
SWARM = swarm(
    [WEB, DB, WIKI],
    [
        task(WEB, 1, "starting"),
        task(WEB, 2),
        task(DB, 2),
        task(WIKI, 1, "pending", error="no node"),
    ],
)


@pytest.fixture(autouse=True)
def sent(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[Any]:
    """The phone and the words of each command that would go to ssh."""
    made = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    recorded = RecordedState(stacks={"shop_cache": "shop"})
    reach = RecordedLab(**vars(made), recorded=recorded)
    commands: list[Any] = []
    monkeypatch.setattr(prepare, "reach", lambda _name, **_: reach)
    monkeypatch.setattr(running, "read_from", lambda *_: SWARM)
    monkeypatch.setattr(memory, "collect", lambda *_: {"2-shop_db-task": 30 << 20})
    monkeypatch.setattr(logs.os, "dup2", lambda *_: None)
    for name in ("exec_ssh", "stream_output"):
        monkeypatch.setattr(
            ssh_command, name, lambda host, line, **_: commands.append((host.name, line))
        )
    return commands


@pytest.mark.parametrize("command", ["restart", "exec"])
def test_a_command_says_why_a_completed_service_does_not_run(command, monkeypatch, capsys) -> None:
    once = service("shop_once", 0)
    once["Spec"]["Labels"]["cloudlet.ended"] = "yes"
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([once], []))
    assert cli.main([command, "shop_once"]) == 1
    assert "has completed, and does not run again until you change it" in capsys.readouterr().err


def test_exec_says_that_a_service_without_restarts_has_completed(monkeypatch, capsys) -> None:
    once = service("shop_once")
    once["Spec"]["TaskTemplate"]["RestartPolicy"] = {"Condition": "none"}
    ended = task(once, 1, "complete", desired="shutdown")
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([once], [ended]))
    assert cli.main(["exec", "shop_once"]) == 1
    assert "shop_once has completed, so it has no running task" in capsys.readouterr().err


def test_ps_lists_every_service_with_its_phones_and_the_missing_ones(capsys) -> None:
    assert cli.main(["ps"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "service     tasks  state     phones            ports        image       version  memory",
        "shop_cache  0/1    missing   -                 -            -           -        -",
        "shop_db     1/1    running   phone-2           15432->5432  shop/web:1  1@00     30 MB",
        "shop_web    1/2    starting  phone-1, phone-2  -            shop/web:1  1@00     ?",
        "wiki_web    0/1    waiting   phone-1           -            shop/web:1  -        -",
    ]


def test_a_shell_in_a_lab_that_is_not_up_says_so(monkeypatch, tmp_path, capsys) -> None:
    monkeypatch.setattr(prepare, "lab", lambda *_, **__: lab(tmp_path, {"phone-1": "manager"}))
    assert cli.main(["shell", "phone-1"]) == 1
    assert capsys.readouterr().err.startswith("the lab lab is not up")


def test_ps_of_a_stack_lists_its_tasks(capsys) -> None:
    assert cli.main(["ps", "shop"]) == 0
    rows = [line.split()[0:4:3] for line in capsys.readouterr().out.splitlines()[1:]]
    assert rows == [
        ["shop_cache", "missing"],
        ["shop_db.2", "running"],
        ["shop_web.1", "starting"],
        ["shop_web.2", "running"],
    ]
    assert cli.main(["ps", "wiki", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)[0]["tasks"][0]["error"] == "no node"


@pytest.mark.parametrize(
    ("typed", "phone", "line"),
    [
        ("db", "phone-2", "-i shop_db-2 sh"),
        ("-it shop_web -- ls -l --stack x", "phone-2", "-i shop_web-2 ls -l --stack x"),
        ("shop_web --phone phone-1 -u 0 id -u", "phone-1", "-i --user=0 shop_web-1 id -u"),
        ("--stack dev db -- git log -- a", "phone-2", "-i shop_db-2 git log -- a"),
        ("-Tw /app db pwd", "phone-2", "-i --workdir=/app shop_db-2 pwd"),
        ("-d --privileged --index 1 shop_web id", "phone-1", "-d --privileged shop_web-1 id"),
        ("db git log -- a", "phone-2", "-i shop_db-2 git log -- a"),
    ],
)
def test_exec_finds_the_phone_and_passes_the_command_on(sent, typed, phone, line) -> None:
    assert cli.main(["exec", *typed.split()]) == 0
    assert sent == [(phone, ["docker", "exec", *line.split()])]


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("logs shop_wbe", "the swarm has no service 'shop_wbe'; did you mean shop_web?"),
        ("ps wki", "the swarm has no service 'wki'; did you mean wiki?"),
        ("restart x", "the swarm has no service 'x'; it has shop_cache, shop_db, shop_web, wiki_"),
        (
            "logs notes_web",
            "the swarm has no service 'notes_web'; it has shop_cache, shop_db, shop_web, wiki_web. "
            "A new service needs `make up` first",
        ),
        (
            "logs shop_www",
            "the swarm has no service 'shop_www'; shop has shop_cache, shop_db, shop",
        ),
        ("logs wiki_db", "the swarm has no service 'wiki_db'; wiki has wiki_web. A new service"),
        ("restart web", "several stacks have a service web; write shop_web or wiki_web"),
        ("exec cache", "cache is missing in the swarm; `make refresh up` recreates it"),
        ("exec shop", "shop is a stack; write one of its services: shop_db, shop_web"),
        ("forward wiki_web 80", "wiki_web has no running task; `make status` says why"),
        ("exec --index 3 shop_web", "shop_web has no running replica 3; write one of 1, 2"),
        ("exec db --phone phone-1", "shop_db has no task on 'phone-1'; it runs on phone-2"),
    ],
)
def test_a_wrong_name_is_one_sentence(sent, capsys, typed: str, message: str) -> None:
    assert cli.main(typed.split()) == 1
    assert capsys.readouterr().err.startswith(message)
    assert sent == []


@pytest.mark.parametrize(
    ("typed", "words"),
    [
        ("shop_web", ["--tail=100 --follow", "shop_web"]),
        (
            "shop --no-follow --tail 5",
            ["--tail=5", "2-shop_db-task", "1-shop_web-task 2-shop_web-task"],
        ),
        ("-f db --since 2d", ["--tail=all --since=48h --follow", "shop_db"]),
        ("db --since 2027-01-15T08:00Z -n 0", ["--tail=0 --since=1800000000 --follow", "shop_db"]),
    ],
)
def test_logs_reads_through_a_manager_what_the_user_asks_for(sent, typed, words) -> None:
    assert cli.main(["logs", *typed.split()]) == 0
    assert [(phone, line[4:]) for phone, line in sent] == [("phone-1", words)]


@pytest.mark.parametrize(
    "typed",
    ["logs db --since today", "logs db --tail -1", "forward db 0", "forward db 0.0.0.0:80:80"],
)
def test_a_wrong_value_is_refused_with_an_example(capsys, typed: str) -> None:
    assert cli.main(typed.split()) == 2
    assert "; write " in capsys.readouterr().err


def test_forward_takes_a_free_port_unless_the_user_chose_the_taken_one() -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        taken = other.getsockname()[1]
        with forward.listen(None, taken) as listener:
            assert listener.getsockname()[0] == "127.0.0.1"
            assert listener.getsockname()[1] != taken
        with pytest.raises(OperationError, match=f"port {taken} of this computer cannot be opened"):
            forward.listen(taken, 80)


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("TOKEN", "cloudlet:secrets.TOKEN"),
        ("wifiPassword", "cloudlet:wifiPassword"),
        ("secrets.password", "cloudlet:secrets.password"),
        ("logins.ghcr.io.password", 'cloudlet:logins["ghcr.io"].password'),
    ],
)
def test_a_secret_has_a_plain_name(name: str, path: str) -> None:
    assert lab_secrets.path_of(name) == path


@pytest.mark.parametrize("key", [*SECRET_KEYS[:3], "certificate", "secrets.certificate"])
def test_the_advised_command_writes_the_key_that_the_message_names(key: str) -> None:
    name = re.search(r"SET=(\S+)", hints.set_secret(f"cloudlet:{key}"))[1]
    assert lab_secrets.path_of(name) == f"cloudlet:{key}"


def test_a_misspelt_setting_does_not_become_a_secret_of_the_stacks() -> None:
    with pytest.raises(OperationError, match=r"did you mean wifiPassword\?"):
        lab_secrets.store(PulumiStack(name="dev"), "wifipassword")


def test_a_misspelt_secret_gets_a_suggestion() -> None:
    with pytest.raises(OperationError, match=r"did you mean POSTGRES_PASSWORD\?"):
        lab_secrets.get(PulumiStack(name="dev"), "POSTGRESS_PASSWORD")


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("restart port", ["portainer", "portainer_agent", "portainer_portainer"]),
        ("exec go_coffee_w", ["go_coffee_web"]),
        ("secret get RAB", ["RABBITMQ_PASSWORD"]),
    ],
)
@pytest.mark.integration
def test_tab_completes_names(typed: str, offered: list[str]) -> None:
    asked = {
        "_CLOUDLET_COMPLETE": "bash_complete",
        "COMP_WORDS": f"cloudlet {typed}",
        "COMP_CWORD": str(len(typed.split())),
    }
    command = [sys.executable, "-m", "cloudlet"]
    printed = subprocess.check_output(command, cwd=ROOT, env=asked, text=True)
    assert printed.split() == [f"plain,{name}" for name in offered]
