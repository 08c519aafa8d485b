"""`run` gives a container a service's settings, and keeps it from being a second writer."""

from __future__ import annotations

import shlex
from contextlib import nullcontext
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest
from pydantic import SecretStr

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.make.targets import MakeCall, command
from cloudlet.operations import labs
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.monitoring import service_problems
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import foreign, one_off_place, run_one_off, running
from components.compose.identifiers import NOWHERE, ONE_WRITER_LABEL, OWNER_STOPPED_LABEL
from components.config import RegistryLogin
from components.images import registry_login
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services import carriers, one_off, sending
from components.services.holds import Hold
from components.services.one_off import OneOff
from tests.support.operations_samples import lab
from tests.support.swarm_answers import NOW, Answer, service, swarm, task

GUARD = {"Protocol": "udp", "TargetPort": 61234, "PublishedPort": 61234, "PublishMode": "host"}
PHONES = ("phone-1", "phone-2")


def database(**container: Any) -> Answer:
    db = service("shop_db", EndpointSpec={"Ports": [GUARD]})
    template = db["Spec"]["TaskTemplate"]
    mounts = [{"Type": "volume", "Source": "shop_data", "Target": "/data"}]
    template["ContainerSpec"] |= {"Mounts": mounts, **container}
    template["Placement"] = {"Constraints": ["node.labels.cloudlet.phone == phone-2"]}
    template["Networks"] = [{"Target": "back", "Aliases": ["db"]}]
    return db


def carrier(db: Answer, busybox: tuple[str, ...] = ("/bin/busybox",), **asked: Any) -> Any:
    return one_off.carrier(
        db["Spec"],
        OneOff(**asked),
        name="run-1-shop_db",
        node="id-phone-2",
        busybox=busybox,
        terminal=False,
    )


def deployed(spec: Any) -> Answer:
    return service(spec["Name"]) | {"Spec": spec}


def place(db: Answer, tasks: list[Answer], *others: Answer, **asked: Any) -> one_off_place.Place:
    seen = swarm([db, *others], tasks)
    return one_off_place.choose(seen.services[-1], seen, OneOff(**asked), PHONES)


def test_the_container_has_no_alias_label_or_health_check_of_the_service() -> None:
    spec = carrier(database(Labels={"traefik.enable": "true"}, Healthcheck={"Test": ["CMD", "x"]}))
    container = spec["TaskTemplate"]["ContainerSpec"]
    assert spec["TaskTemplate"]["Networks"] == [{"Target": "back", "Aliases": []}]
    assert container["Healthcheck"] == {"Test": ["NONE"]}
    assert all(key.startswith("cloudlet.one-off") for key in container["Labels"] | spec["Labels"])


def test_a_writer_takes_the_guard_port_and_a_reader_cannot_write() -> None:
    assert carrier(database())["EndpointSpec"]["Ports"][0]["PublishedPort"] == 61234
    reader = carrier(database(), read_only=True)
    assert not reader["EndpointSpec"]["Ports"]
    assert not one_off.written_data(reader)


def test_the_container_shares_no_volume_of_a_slot_with_a_running_replica() -> None:
    source = 'x_of-db-data{{if ne .Task.Slot "1"}}.slot-{{.Task.Slot}}{{end}}'
    db = database(Mounts=[{"Type": "volume", "Source": source, "Target": "/data"}])
    mounts = carrier(db)["TaskTemplate"]["ContainerSpec"]["Mounts"]
    assert "/data" not in [mount["Target"] for mount in mounts]
    assert not one_off.must_be_alone(db["Spec"], OneOff())


def test_a_busybox_with_libraries_runs_through_its_own_loader() -> None:
    spec = carrier(database(), busybox=("/bin/busybox", "/lib/ld-musl-aarch64.so.1"))
    words = spec["TaskTemplate"]["ContainerSpec"]["Command"]
    assert (words[0], words[-1]) == ("/.cloudlet/ld-musl-aarch64.so.1", "/.cloudlet/busybox")


@pytest.mark.parametrize(
    ("own", "asked", "expected"),
    [
        ({}, {}, "init serve"),
        ({}, {"command": ["a b", "$HOME", "*"]}, "init 'a b' '$HOME' '*'"),
        ({"Args": ["it's s3cret"]}, {}, """init "it's s3cret" """),
        ({"Args": ["s3cret"]}, {"command": ["ls"]}, "init ls"),
        ({"Command": ["s3cret"]}, {}, "s3cret"),
        ({"Command": ["start", "s3cret"], "Args": ["x"]}, {"command": ["ls"]}, "start s3cret ls"),
        ({"Command": [""], "Args": ["x"]}, {}, "x"),
        ({"Command": ["start"], "Args": ["x"]}, {"entrypoint": ["sh"]}, "sh"),
        ({}, {"entrypoint": [], "command": ["ls"]}, "ls"),
    ],
)
def test_entrypoint_and_command_are_as_in_compose(own, asked, expected) -> None:
    image = {"image_entrypoint": ["init"], "image_command": ["serve"]}
    words = one_off.words_of(database(**own)["Spec"], OneOff(**asked), **image)
    assert words == shlex.split(expected)


def test_neither_swarm_nor_a_log_gets_a_secret_of_the_command() -> None:
    spec = carrier(database(Args=["s3cret"]), command=["s3cret"], variables={"KEY": "s3cret"})
    assert "s3cret" not in str(spec)
    assert spec["TaskTemplate"]["LogDriver"] == {"Name": "none"}


@pytest.mark.parametrize(
    ("entrypoint", "has_init"), [(None, False), (["/init"], False), ([], True)]
)
def test_only_an_empty_entrypoint_leaves_process_1_to_an_init(entrypoint, has_init) -> None:
    container = carrier(database(), entrypoint=entrypoint)["TaskTemplate"]["ContainerSpec"]
    assert container.get("Init", False) is has_init


@pytest.mark.parametrize(
    "typed",
    [
        "--rm --no-deps -T -e A=b=c -e HERE -e UNSET -w /app -u 33 wiki ls -e x",
        "-itu 33 --env A=b=c -eHERE --workdir=/app --name once --no-TTY wiki ls -e x",
        "wiki --interactive --tty -ite A=b=c -e HERE -w /app -u33 ls -e x",
    ],
)
def test_a_line_of_docker_compose_run_works(monkeypatch, typed) -> None:
    monkeypatch.setenv("HERE", "mine")
    monkeypatch.setattr(prepare, "reach", Mock())
    monkeypatch.setattr(run_one_off, "run", run := Mock(return_value=0))
    assert cli.main(["run", *typed.split()]) == 0
    variables = {"A": "b=c", "HERE": "mine"}
    asked = OneOff(command=("ls", "-e", "x"), user="33", workdir="/app", variables=variables)
    assert run.call_args.args[1:3] == ("wiki", asked)


def test_a_variable_of_the_command_does_not_choose_the_lab(monkeypatch) -> None:
    monkeypatch.setattr(prepare, "reach", Mock())
    monkeypatch.setattr(run_one_off, "run", run := Mock(return_value=0))
    assert cli.main(["run", "-e", "STACK=lamp", "wiki", "ls"]) == 0
    assert run.call_args.args[2].variables == {"STACK": "lamp"}


@pytest.mark.parametrize(
    ("typed", "words"),
    [
        ("-e =s3cret", "write NAME=VALUE"),
        ("-e KEY=s3cret\udcff", "KEY is not UTF-8"),
        ("-w app", "not an absolute path"),
        ("-v .:/backup", "with `cp`"),
        ("-p 80:80", "write ports in the compose file"),
        ("-d", "declare a job"),
    ],
)
def test_a_wrong_option_gets_its_remedy_and_no_value_is_printed(typed, words, capsys) -> None:
    assert cli.main(["run", *typed.split(), "wiki", "ls"]) != 0
    printed = " ".join(capsys.readouterr().err.split())
    assert words in printed
    assert "s3cret" not in printed


def test_only_a_service_that_writes_alone_is_stopped() -> None:
    db = database()
    assert place(db, [task(db, 2)]).stops_service
    assert not place(db, [task(db, 2)], read_only=True).stops_service
    assert not place(db, [task(db, 2, "complete", desired="shutdown")]).stops_service
    db["Spec"]["Labels"][ONE_WRITER_LABEL] = "false"
    assert not place(db, [task(db, 2)]).stops_service


@pytest.mark.parametrize(("failed_ago", "is_working"), [(10, False), (3600, True)])
def test_only_a_working_service_needs_consent(failed_ago, is_working) -> None:
    db = database()
    seen = swarm([db], [task(db, 2), task(db, 2, "failed", desired="shutdown", ago=failed_ago)])
    assert one_off_place.is_working("shop_db", "id-phone-2", seen, NOW) is is_working


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"Labels": {Hold.MOVE: "1"}}, "a different command has not finished"),
        ({"Mode": {"ReplicatedJob": {"TotalCompletions": 1}}}, "the job shop_db is running"),
        ({"EndpointSpec": {}}, "has no guard port"),
    ],
)
def test_a_writer_is_refused_where_it_might_not_be_alone(change, words) -> None:
    db = database()
    db["Spec"] |= change
    with pytest.raises(OperationError, match=words):
        place(db, [task(db, 2)])
    assert place(db, [task(db, 2)], read_only=True).phone == "phone-2"


def test_the_container_runs_only_on_the_phone_with_the_data() -> None:
    db = database()
    db["Spec"]["TaskTemplate"]["Placement"]["Constraints"].append(NOWHERE)
    assert place(db, []).phone == "phone-2"
    with pytest.raises(OperationError, match="cannot run on phone-1"):
        place(db, [], phone="phone-1")
    del db["Spec"]["TaskTemplate"]["Placement"]
    with pytest.raises(OperationError, match="data on each of phone-1, phone-2"):
        place(db, [task(db, 1), task(db, 2)])


def test_status_explains_the_waiting_service_and_blames_nobody_for_the_container() -> None:
    db = database()
    own = deployed(carrier(db))
    waiting = task(db, 2, "pending", error="no suitable node (host-mode port already in use)")
    seen = swarm([own, db], [task(own, 2), waiting])
    recorded = RecordedState(stacks={"shop_db": "shop"}, outputs={"any": "thing"})
    assert [problem.message for problem in service_problems.of_services(seen, recorded)] == [
        "shop_db waits until the command of `run` on its data has ended"
    ]
    assert not foreign.services(seen, recorded)


def manager_with(spec: Any, *states: tuple[str, str]) -> Mock:
    own = deployed(spec)
    tasks = [task(own, 2, state, desired=desired) for state, desired in states]
    return Mock(get=lambda path, **_: {"/services": [own], "/tasks": tasks}[path])


@pytest.mark.parametrize(
    ("states", "is_removed"),
    [([], False), ([("running", "running")], False), ([("failed", "shutdown")], True)],
)
def test_only_a_carrier_whose_container_has_ended_is_swept(states, is_removed) -> None:
    manager = manager_with(carrier(database()), *states)
    assert bool(carriers.sweep(manager)) is not is_removed
    assert manager.delete.called is is_removed


@pytest.mark.parametrize(
    ("state", "asked", "waits"),
    [
        (("running", "running"), {}, True),
        (("running", "running"), {"read_only": True}, False),
        (("failed", "shutdown"), {}, False),
    ],
)
def test_a_refresh_excuses_only_a_service_that_waits_for_a_command(state, asked, waits) -> None:
    manager = manager_with(carrier(database(), **asked), state)
    assert carriers.keeps_waiting(manager, database()["Spec"]) is waits
    assert not carriers.keeps_waiting(manager, service("shop_web")["Spec"])
    assert not manager.delete.called


def test_a_service_without_a_guard_port_also_has_only_one_writer() -> None:
    db = database()
    db["Spec"]["EndpointSpec"] = {}
    own = deployed(carrier(db))
    with pytest.raises(OperationError, match="a different `run`"):
        place(db, [task(own, 2)], own)
    manager = manager_with(own["Spec"], ("running", "running"))
    with pytest.raises(PhoneError, match="a command of `run` writes to shop_data"):
        sending.update_service(manager, "shop_db", db["Spec"], "")


@pytest.mark.parametrize("one_writer", ["true", "false"])
def test_no_command_writes_to_a_volume_that_is_being_restored(one_writer) -> None:
    db, held = database(), database()
    db["Spec"]["Labels"][ONE_WRITER_LABEL] = one_writer
    held["ID"] = held["Spec"]["Name"] = "shop_app"
    held["Spec"]["Labels"][Hold.MOVE] = "1"
    with pytest.raises(OperationError, match="has not finished with shop_app"):
        place(db, [], held)


def test_a_container_beside_the_service_does_not_answer_to_its_hostname() -> None:
    db = database(Hostname="db")
    assert "Hostname" not in carrier(db, read_only=True)["TaskTemplate"]["ContainerSpec"]
    assert carrier(db)["TaskTemplate"]["ContainerSpec"]["Hostname"] == "db"


def test_a_service_that_is_not_healthy_yet_needs_consent() -> None:
    db = database()
    seen = swarm([db], [task(db, 2, "starting")])
    assert one_off_place.is_working("shop_db", "id-phone-2", seen, NOW)


def test_a_stopped_job_without_a_command_is_still_refused(monkeypatch, tmp_path, capsys) -> None:
    job = service("shop_tidy", 0)
    job["Spec"]["Labels"][OWNER_STOPPED_LABEL] = "true"
    job["Spec"]["TaskTemplate"]["Placement"] = {"Constraints": [NOWHERE]}
    reach = RecordedLab(**vars(lab(tmp_path, {"phone-1": "manager"})), recorded=RecordedState())
    monkeypatch.setattr(prepare, "reach", lambda _name, **_: reach)
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([job], []))
    monkeypatch.setattr(run_one_off, "run", lambda *_, **__: 7)
    assert cli.main(["run", "tidy"]) == 1
    assert "shop is stopped" in capsys.readouterr().err
    assert cli.main(["run", "tidy", "ls", "-l"]) == 7


def test_variables_in_the_environment_do_not_change_the_run_of_a_job() -> None:
    variables = {"SERVICE": "tidy", "PHONE": "p", "FROM_MAKE_CMD": "id", "FROM_MAKE_STACK": "lab"}
    assert command("run", MakeCall(variables)) == ["run", "--stack", "lab", "tidy"]


@pytest.mark.parametrize(
    ("image", "has_image", "login"),
    [
        ("ghcr.io/anna/db:1", False, ("anna", "token")),
        ("ghcr.io/anna/db:1", True, None),
        ("postgres:18", False, None),
    ],
)
def test_only_a_phone_that_lacks_a_private_image_costs_the_passphrase(
    monkeypatch, tmp_path, image, has_image, login
) -> None:
    def with_password(password: str) -> Any:
        known = RegistryLogin(username="anna", password=SecretStr(password))
        return replace(sample.configured, logins={"ghcr.io": known})

    sample, db = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"}), database(Image=image)
    reach = RecordedLab(
        **vars(replace(sample, configured=with_password("hidden"))), recorded=RecordedState()
    )
    docker = Mock(post=Mock(side_effect=PhoneError("created")))
    docker.get.side_effect = None if has_image else EngineError("phone-2", 404, "no such image")
    monkeypatch.setattr(labs, "configured", decrypt := Mock(return_value=with_password("token")))
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([db], [task(db, 2)]))
    monkeypatch.setattr(carriers, "sweep", Mock())
    monkeypatch.setattr(run_one_off, "engine", lambda _: nullcontext(docker))
    monkeypatch.setattr(run_one_off, "run_script", lambda *_, **__: "/bin/busybox")
    for name in ("connect", "_lease", "_remove"):
        monkeypatch.setattr(run_one_off, name, lambda *_: nullcontext())
    with pytest.raises(PhoneError, match="created"):
        run_one_off.run(reach, "shop_db", OneOff(read_only=True), print, terminal=False, yes=True)
    headers = docker.post.call_args.kwargs.get("headers", {})
    assert registry_login.read(headers.get("X-Registry-Auth", "")) == login
    assert decrypt.called == bool(login)


@pytest.mark.parametrize(
    ("words", "code", "hints"),
    [(["ls /bin"], 127, True), (["ls /bin"], 0, False), (["sh", "-c", "lss /bin"], 127, False)],
)
def test_a_shells_line_in_the_place_of_a_program_gets_a_hint(
    monkeypatch, capsys, words, code, hints
) -> None:
    monkeypatch.setattr(prepare, "reach", Mock())
    monkeypatch.setattr(run_one_off, "run", lambda *_, **__: code)
    assert cli.main(["run", "wiki", *words]) == code
    assert ("sh -c 'ls /bin'" in capsys.readouterr().err) == hints
