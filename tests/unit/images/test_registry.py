"""The lab's registry on its phone: made, changed, found lost, taken away."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest
import yaml

from components.images import registry
from components.images.registry import RegistryProvider, container
from components.images.registry_login import header
from components.images.registry_place import RegistryPlace, repository
from components.remote import shell
from components.remote.engine_api import EngineError
from components.remote.ssh import CommandResult, Host, PhoneError, Session, UnreachableError
from tests.support.fake_registry import HOST
from tests.support.needed_programs import needed

PROPS: dict[str, Any] = {
    "name": "phone-1",
    "phone": HOST.to_inputs(),
    "address": "192.168.8.11",
    # As Pulumi hands numbers over.
    "port": 5080.0,
    "cache_mb": 4096.0,
    "upstream": "https://registry-1.docker.io",
    "serves": "yes",
}
PULLED = b'{"status": "Pulling"}\n{"status": "Done"}\n'


class Docker:
    """A phone's Docker, as far as the registry asks it."""

    phone = "phone-1"

    def __init__(self) -> None:
        self.container: dict[str, Any] | None = None
        self.created = ""
        self.log: list[str] = []
        self.pulls = PULLED
        self.has_image = True
        self.start_fails = ""
        self.name_servers = ""
        self.headers: Mapping[str, str] | None = None
        self.copied = ""

    def run(self, command: str, stdin: str) -> CommandResult:
        assert command == "docker cp - cloudlet-registry:/tmp"
        self.copied = stdin
        return CommandResult(status=0, stdout="", stderr="")

    def get(self, path: str, **_: Any) -> Any:
        if path.startswith("/images/"):
            return self._or_404(self.has_image and {})
        if path.startswith("/volumes/"):
            return self._or_404(self.created and {"CreatedAt": self.created})
        if self.container is None:
            raise EngineError(self.phone, 404, "no such container")
        return {
            "State": {"Running": self.container["running"]},
            "Config": {"Labels": self.container["asked"]["Labels"]},
            "HostConfig": {"Dns": self.container["asked"]["HostConfig"]["Dns"] or None},
        }

    def _or_404(self, found: Any) -> Any:
        if found in ("", False, None):
            raise EngineError(self.phone, 404, "not there")
        return found

    def post(self, path: str, body: Any = None, **_: Any) -> None:
        self.log.append(f"POST {path}")
        if path.endswith("/create"):
            self.container = {"running": False, "asked": body}
            self.created = self.created or f"made {len(self.log)}"
        elif path.endswith("/start"):
            if self.start_fails:
                raise EngineError(self.phone, 500, self.start_fails)
            assert self.container is not None
            self.container["running"] = True

    def delete(self, path: str, **_: Any) -> None:
        self.log.append(f"DELETE {path}")
        if path.startswith("/containers"):
            self.container = None
        else:
            self.created = ""

    def request(
        self,
        method: str,
        path: str,
        query: Mapping[str, Any],
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        self.log.append(f"{method} {path}")
        self.headers = headers
        return self.pulls if "images" in path else b"\1\0\0\0\0\0\0\4no x\n"

    def close(self) -> None:
        pass


@pytest.fixture
def docker(monkeypatch: pytest.MonkeyPatch) -> Docker:
    made = Docker()

    @contextmanager
    def connect(host: Host) -> Iterator[Any]:
        yield SimpleNamespace(host=host, run=made.run)

    @contextmanager
    def engine(_host: Host) -> Iterator[Docker]:
        yield made

    monkeypatch.setattr(registry, "connect", connect)
    monkeypatch.setattr(registry, "engine", engine)
    monkeypatch.setattr(registry, "Engine", lambda *_: made)
    monkeypatch.setattr(registry, "run_script", lambda *_, **__: made.name_servers)
    monkeypatch.setattr(registry, "START_TIMEOUT_SECONDS", 0.0)
    monkeypatch.setattr(
        registry, "RegistryApi", lambda *_: SimpleNamespace(ping=lambda: None, close=lambda: None)
    )
    return made


def created(docker: Docker, **changes: Any) -> dict[str, Any]:
    return RegistryProvider().create(PROPS | changes).outs or {}


def test_only_reading_is_open_to_the_network() -> None:
    bound = container(PROPS)["HostConfig"]["PortBindings"]
    assert {port: each["HostIp"] for port, (each,) in bound.items()} == {
        "5080/tcp": "",
        "5081/tcp": "127.0.0.1",
        "5082/tcp": "",
    }


def test_the_registry_starts_with_the_phone() -> None:
    assert container(PROPS)["HostConfig"]["RestartPolicy"] == {"Name": "always"}


def test_what_runs_as_asked_is_left_alone(docker: Docker) -> None:
    first = created(docker)
    docker.log.clear()
    assert created(docker) == first
    assert docker.log == []


def test_a_change_keeps_what_was_pushed(docker: Docker) -> None:
    before = created(docker)
    after = RegistryProvider().update("", before, PROPS | {"cache_mb": 100.0}).outs or {}
    assert docker.log.count("POST /containers/create") == 2
    assert after["storage"] == before["storage"]


def test_another_phone_is_another_registry(capsys: pytest.CaptureFixture[str]) -> None:
    moved = {"name": "phone-2", "phone": {**PROPS["phone"], "name": "phone-2", "port": 2202.0}}
    plan = RegistryProvider().diff("", PROPS, PROPS | moved)
    assert capsys.readouterr().out == "the lab's registry: phone-1 → phone-2\n"
    assert (plan.changes, plan.replaces) == (True, ["name"])


@pytest.mark.parametrize(
    ("happened", "words"),
    [
        (lambda docker: docker.delete("/containers/x"), "is missing"),
        (lambda docker: docker.container.update(running=False), "is stopped"),
        (lambda docker: docker.container["asked"].update(Labels=None), "was changed"),
        (
            lambda docker: setattr(docker, "name_servers", "10.44.0.1\n"),
            "uses other name servers than its phone",
        ),
    ],
)
def test_drift_of_the_registry_is_a_change_in_a_plan(
    docker: Docker, happened: Any, words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    outs = created(docker)
    happened(docker)
    seen = RegistryProvider().read("phone-1", outs).outs or {}
    assert seen["serves"] == words
    assert RegistryProvider().diff("", seen, PROPS).changes
    assert f"phone-1: the lab's registry {words}; `make up` repairs it" in capsys.readouterr().out
    assert (RegistryProvider().update("", seen, PROPS).outs or {})["serves"] == "yes"
    assert docker.container
    assert docker.container["running"]


def test_the_registry_asks_the_name_servers_of_the_phones_network(docker: Docker) -> None:
    """Docker would give it public ones, which a school may block."""
    docker.name_servers = "192.168.8.1\n1.1.1.1\n"
    created(docker)
    assert docker.container
    assert docker.container["asked"]["HostConfig"]["Dns"] == ["192.168.8.1", "1.1.1.1"]


@pytest.mark.integration
def test_a_login_lies_in_a_file_of_the_container_and_nowhere_else(
    docker: Docker, tmp_path: Path
) -> None:
    password = 'p"ß\\$(x)'
    login = header("docker.io", "me", password)
    outs = created(docker, login=login)
    assert docker.headers == {"X-Registry-Auth": login}
    assert docker.container
    asked = json.dumps(docker.container["asked"])
    assert login not in asked
    assert "me" not in asked.split('"')
    subprocess.run(["tar", "-x"], input=docker.copied.encode(), cwd=tmp_path, check=True)
    command = docker.container["asked"]["Cmd"][0]
    prelude = command[: command.index("set -eu")].replace("/tmp/", f"{tmp_path}/")
    template = """printf '%s' "proxy: {remoteurl: \\"$UPSTREAM\\"}"; env | grep UPSTREAM"""
    told = subprocess.run(
        ["/bin/sh", "-c", prelude + template],
        env={"PATH": "/usr/bin:/bin", "UPSTREAM": "https://hub"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert yaml.safe_load(told.stdout) == {
        "proxy": {"remoteurl": "https://hub", "username": "me", "password": password}
    }
    docker.log.clear()
    RegistryProvider().update("", outs, PROPS | {"login": header("docker.io", "me", "new")})
    assert "POST /containers/create" in docker.log


def test_a_volume_that_is_gone_is_another_storage(docker: Docker) -> None:
    before = created(docker)
    RegistryProvider().delete("", before)
    assert docker.log[-2:] == [
        "DELETE /containers/cloudlet-registry",
        "DELETE /volumes/cloudlet-registry",
    ]
    assert created(docker)["storage"] != before["storage"]


@pytest.mark.parametrize(
    ("reason", "how"),
    [
        ("no such host", "load the image on the phone (`docker load`)"),
        (
            "write /x: no space left on device",
            "free some space on the phone (`docker system prune`)",
        ),
    ],
)
def test_an_image_that_cannot_be_pulled_is_reported_unless_it_is_there(
    docker: Docker, reason: str, how: str
) -> None:
    docker.pulls = b'{"status": "Pulling"}\n{"error": "%s"}\n' % reason.encode()
    created(docker)
    RegistryProvider().delete("", PROPS)
    docker.has_image = False
    with pytest.raises(PhoneError) as caught:
        created(docker)
    assert str(caught.value) == (
        f"phone-1: cannot pull the image registry:3 for the lab's registry: {reason}; {how}, or "
        "write a different phone into cloudlet:registry"
    )


def test_a_plain_up_replaces_the_container_of_an_older_release() -> None:
    assert RegistryProvider().diff("", PROPS, {**PROPS, "version": registry.version()}).changes


def test_the_old_registry_keeps_running_if_its_new_image_cannot_be_pulled(docker: Docker) -> None:
    created(docker)
    docker.container["asked"]["Labels"] = {}
    docker.pulls, docker.has_image = b'{"error": "no such host"}\n', False
    with pytest.raises(PhoneError, match="cannot pull the image"):
        RegistryProvider().update("", PROPS, PROPS)
    assert docker.container["running"]


def test_a_port_that_is_taken_is_reported_with_the_key(docker: Docker) -> None:
    docker.start_fails = "Bind for 0.0.0.0:5080 failed: port is already allocated"
    with pytest.raises(PhoneError) as caught:
        created(docker)
    assert str(caught.value) == (
        "phone-1: the lab's registry does not start: Bind for 0.0.0.0:5080 failed: port is "
        "already allocated; port 5080 (registry.port) and the next two ports must be free on the "
        "phone"
    )
    assert docker.container is None, "the next try would take it for the registry"


def test_a_phone_too_full_for_a_registry_gets_advice_what_to_do(docker: Docker) -> None:
    docker.start_fails = "mkdir /var/lib/docker/x: no space left on device"
    with pytest.raises(PhoneError) as caught:
        created(docker)
    assert str(caught.value).endswith(
        "no space left on device; free some space on the phone (`docker system prune`), or write "
        "a different phone into cloudlet:registry"
    )


def test_garbage_collection_removes_unreferenced_blobs_and_broken_uploads() -> None:
    sent: list[tuple[str, str]] = []

    def run(command: str, *, stdin: str, seconds: float) -> CommandResult:
        sent.append((command, stdin))
        return CommandResult(status=1, stdout="", stderr="no such file\n")

    with pytest.raises(
        PhoneError, match="phone-1: cannot delete old images from the lab's registry: no such"
    ):
        registry.collect_garbage(cast(Session, SimpleNamespace(host=HOST, run=run)))
    ((command, script),) = sent
    assert command == "docker exec -i cloudlet-registry sh -s"
    assert script.index("/_uploads/") < script.index("garbage-collect")


def test_a_registry_that_never_answers_is_reported_with_its_last_words(
    docker: Docker, monkeypatch: pytest.MonkeyPatch
) -> None:
    def ping() -> None:
        raise PhoneError("no")

    monkeypatch.setattr(
        registry, "RegistryApi", lambda *_: SimpleNamespace(ping=ping, close=lambda: None)
    )
    with pytest.raises(
        PhoneError, match=r"^no\. .* within 0 s of its start\. Its last log lines: no x"
    ):
        created(docker)


def test_a_phone_that_is_off_stops_neither_refresh_nor_destroy(
    docker: Docker, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    outs = created(docker)

    def engine(_host: Host) -> Any:
        raise UnreachableError("phone-1 does not answer")

    monkeypatch.setattr(registry, "engine", engine)
    monkeypatch.setattr(registry, "connect", engine)
    assert RegistryProvider().read("phone-1", outs).outs == outs
    assert "write cloudlet:registry: {phone: …}" in capsys.readouterr().out
    RegistryProvider().delete("phone-1", outs)
    assert "No running service needs this registry" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("stack", "service", "name"),
    [
        ("hello", "web", "hello/web"),
        ("go_coffee", "web-api", "go_coffee/web-api"),
    ],
)
def test_a_repository_is_called_as_its_service(stack: str, service: str, name: str) -> None:
    assert repository(stack, service) == name


def test_a_name_that_docker_would_not_take_is_written_otherwise_and_shared_with_none() -> None:
    names = [repository("Hello", "web"), repository("hello-", "web"), repository("hello", "web")]
    assert names[2] == "hello/web"
    assert len(set(names)) == 3
    assert all(name.startswith("hello/web/") for name in names[:2])


def test_a_registry_uses_three_consecutive_ports() -> None:
    place = RegistryPlace(phone="phone-1", address="192.168.8.11", port=5080)
    assert (place.images, place.push_port, place.cache) == (
        "192.168.8.11:5080",
        5081,
        "192.168.8.11:5082",
    )


@pytest.mark.parametrize("interpreter", [["dash"], ["busybox", "sh"]], ids=" ".join)
@pytest.mark.integration
def test_the_cache_evicts_its_oldest_data_and_stays_below_its_size(
    interpreter: list[str], tmp_path: Path
) -> None:
    program = needed(interpreter[0])
    blobs = tmp_path / "cache" / "docker" / "blobs" / "sha256"
    for number in range(10):
        blob = blobs / f"{number:02}" / "data"
        blob.parent.mkdir(parents=True)
        blob.write_bytes(b"x" * 102_400)
        subprocess.run(["touch", "-d", f"2038-01-{13 + number}", blob], check=True)
    # As on a 32-bit phone, times after 19 January 2038 are negative.
    wrap = """awk '$1 >= 2147483648 { $1 = sprintf("%.0f", $1 - 4294967296) } 1'"""
    (tmp_path / "stat").write_text(f'#!/bin/sh\n/usr/bin/stat "$@" | {wrap}\n')
    (tmp_path / "stat").chmod(0o755)
    served = tmp_path / "registry"
    served.write_text("#!/bin/sh\nexec sleep 3\n")
    served.chmod(0o755)
    script = shell.text("registry.sh").replace("/var/lib/registry", str(tmp_path))
    script = script.replace("/tmp/$", f"{tmp_path}/$")
    process = subprocess.Popen(
        [program, *interpreter[1:], "-c", script],
        env={
            "PATH": f"{tmp_path}:/usr/bin:/bin",
            "IMAGES_PORT": "5080",
            "PUSH_PORT": "5081",
            "CACHE_PORT": "5082",
            "CACHE_KB": "600",
            "UPSTREAM": "http://192.168.8.2:5000",
            "EVERY_SECONDS": "1",
        },
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    try:
        status = process.wait(20)
    finally:
        os.killpg(process.pid, signal.SIGKILL)
    assert process.stdout is not None
    with process.stdout as output:
        told = output.read()
    assert status == 1, "with its registries gone it ends, and Docker starts it anew"
    assert "KB of 600: its oldest images go" in told
    left = sorted(path.parent.name for path in blobs.glob("*/data"))
    assert left
    assert left == [f"{number:02}" for number in range(10 - len(left), 10)]
    assert len(left) * 100 <= 450
    assert 'remoteurl: "http://192.168.8.2:5000"' in (tmp_path / "cache.yml").read_text()
    assert "readonly: {enabled: true}" in (tmp_path / "images.yml").read_text()
    assert "readonly" not in (tmp_path / "push.yml").read_text()
