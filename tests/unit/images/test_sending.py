"""Images come to this computer once, and from there to every phone that may run them."""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any

import pytest

from components import compose
from components.images import arrivals, receiver, sending
from components.images.receiver import Receiver
from components.images.shared_download import BrokenDownloadError, SharedDownload
from components.images.upstream import NoResponseError, Upstream
from components.images.versions.image_lock import Locked
from components.images.wanted import ImageTransfer, plan_transfers
from components.placement.constraints import Node
from components.remote.engine_api import EngineError
from components.remote.ssh import Host, UnreachableError
from tests.support.fake_registry import BUILD, HOST, LIST, Registry, digest_of

MACHINES = {"one": "x86_64", "two": "x86_64", "three": "aarch64"}


class Docker:
    """Docker of one phone, which keeps images as ``docker load`` does.

    ``loads`` has the layers that each archive brought.
    """

    def __init__(self, machine: str) -> None:
        self.machine = machine
        self.images: dict[str, list[str]] = {}
        self.loads: list[list[str]] = []
        self.pulls: list[str] = []
        self.refusal = ""

    def request(self, _method: str, path: str, query: Any, headers: Any) -> None:
        assert path == "/images/create"
        self.pulls.append(query["fromImage"])

    def get(self, path: str) -> Any:
        if path == "/info":
            return {"Architecture": self.machine}
        if path == "/images/json":
            return [{"Id": each} for each in self.images]
        (key,) = [each for each in self.images if path == f"/images/{each}/json"]
        return {"RootFS": {"Layers": self.images[key]}}

    def load(self, archive: Iterable[bytes], size: int) -> str:
        data = b"".join(archive)
        assert len(data) == size
        if self.refusal:
            raise EngineError("phone", 500, self.refusal)
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            files = {
                member.name: member_data.read()
                for member in tar
                if (member_data := tar.extractfile(member))
            }
        (image,) = json.loads(files["manifest.json"])
        (build,) = json.loads(files["index.json"])["manifests"]
        assert f"blobs/{build['digest'].replace(':', '/')}" in files
        config = files[image["Config"]]
        layers: list[str] = json.loads(config)["rootfs"]["diff_ids"]
        for number, path in enumerate(image["Layers"]):
            known = any(layers[: number + 1] == has[: number + 1] for has in self.images.values())
            assert path in files or known, "a layer is missing"
        self.loads.append([digest_of(files[path]) for path in image["Layers"] if path in files])
        self.images[digest_of(config)] = layers
        return ""


class World:
    """Docker Hub, and phones by name."""

    def __init__(self) -> None:
        self.hub = Registry()
        self.phones = {name: Docker(machine) for name, machine in MACHINES.items()}
        self.off: set[str] = set()

    def offer(self, name: str, *own: bytes) -> None:
        """An image for both processors. They share the first layer with all images."""
        listed: list[dict[str, Any]] = []
        for processor in ("amd64", "arm64"):
            layers = [b"shared", *(each + processor.encode() for each in own)]
            rootfs = {"diff_ids": [f"of {digest_of(each)}" for each in layers]}
            config = json.dumps({"name": name, "for": processor, "rootfs": rootfs}).encode()
            document = {"config": self._blob(config), "layers": [*map(self._blob, layers)]}
            build = self.hub._keep(BUILD, document)
            listed.append({"digest": build, "platform": {"architecture": processor}})
        repository, _, tag = name.rpartition(":")
        self.hub.tags.setdefault(repository, {})[tag] = self.hub._keep(LIST, {"manifests": listed})

    def _blob(self, body: bytes) -> dict[str, Any]:
        self.hub.blobs[digest_of(body)] = body
        return {"digest": digest_of(body), "size": len(body)}

    def downloaded(self) -> list[str]:
        return [line.rpartition("/")[2] for line in self.hub.log if "/blobs/" in line]

    def send(self, *images: str, tasks: int = 3) -> None:
        receivers = {
            name: Receiver(Host(name=name, host=HOST.host, port=22, user="u", key_file="k"))
            for name in MACHINES
        }
        each = [ImageTransfer(image=image, phones=[*MACHINES], tasks=tasks) for image in images]
        arrivals.expect(images)
        sending.send(each, receivers, f"http://127.0.0.1:{self.hub.port}")
        for image in images:
            # It would wait for ever.
            arrivals.wait_for(image)
        for each_phone in receivers.values():
            each_phone.close()


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> Iterator[World]:
    made = World()
    hub = f"http://127.0.0.1:{made.hub.port}"
    monkeypatch.setattr(sending, "endpoints", partial(sending.endpoints, hub=hub))

    @contextmanager
    def engine(host: Host, _seconds: float) -> Iterator[Docker]:
        if host.name in made.off:
            raise UnreachableError(f"{host.name} does not answer")
        yield made.phones[host.name]

    @contextmanager
    def connect(host: Host) -> Iterator[str]:
        yield host.name

    monkeypatch.setattr(receiver, "engine", engine)
    monkeypatch.setattr(receiver, "connect", connect)
    monkeypatch.setattr(receiver, "Engine", lambda name, _seconds: made.phones[name])
    monkeypatch.setattr(sending, "echo", print)
    monkeypatch.setattr(sending, "show", print)
    monkeypatch.setattr(sending, "_SMALL", 0)
    with made.hub.serving():
        yield made


def test_every_phone_gets_its_build_and_each_layer_is_downloaded_once(world: World) -> None:
    world.offer("shop/web:1", b"web")
    world.send("shop/web:1")
    assert [len(phone.images) for phone in world.phones.values()] == [1, 1, 1]
    assert len(world.downloaded()) == len({*world.downloaded()}) == 5


@pytest.mark.parametrize(("quick", "phones_with_it"), [(60.0, 0), (0.0, 3)])
def test_a_small_image_is_sent_only_where_pulling_it_takes_long(
    world: World, monkeypatch: pytest.MonkeyPatch, quick: float, phones_with_it: int
) -> None:
    monkeypatch.setattr(sending, "_SMALL", 1000)
    monkeypatch.setattr(sending, "_QUICK_SECONDS", quick)
    world.offer("shop/web:1", b"web")
    world.send("shop/web:1")
    assert sum(len(phone.images) for phone in world.phones.values()) == phones_with_it
    pulled = [image for phone in world.phones.values() for image in phone.pulls]
    assert pulled == [f"shop/web@{world.hub.tags['shop/web']['1']}"] * (3 - phones_with_it)


def test_layers_that_a_phone_has_are_neither_downloaded_nor_sent_again(world: World) -> None:
    world.offer("shop/web:1", b"web")
    world.offer("shop/db:1", b"db", b"more")
    world.send("shop/web:1", "shop/db:1")
    world.offer("shop/web:2", b"web", b"news")
    world.send("shop/web:2")
    assert [len(load) for load in world.phones["one"].loads] == [2, 2, 1]
    assert world.downloaded().count(digest_of(b"shared")) == 1


def test_an_image_that_enough_phones_have_is_not_sent_to_the_others(world: World) -> None:
    world.offer("shop/web:1", b"web")
    world.off = {"three"}
    world.send("shop/web:1", tasks=2)
    world.off = set()
    world.send("shop/web:1", tasks=2)
    assert world.phones["three"].loads == []


def test_an_image_that_the_registry_lacks_is_left_to_the_phones(world: World) -> None:
    world.offer("shop/db:1", b"db")
    world.send("shop/web:1", "shop/db:1")
    assert [len(phone.images) for phone in world.phones.values()] == [1, 1, 1]


def test_a_phone_that_refuses_an_image_pulls_it_itself(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    world.offer("shop/web:1", b"web")
    world.phones["two"].refusal = "no space left on device"
    world.send("shop/web:1")
    told = capsys.readouterr().out
    assert "two: no space left on device; it downloads shop/web:1 itself" in told
    assert "shop/web:1: downloaded once for 2 phones" in told


def test_a_download_that_breaks_leaves_the_image_to_the_phones(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    world.offer("shop/web:1", b"web")
    del world.hub.blobs[digest_of(b"webamd64")]
    world.send("shop/web:1")
    assert [phone.loads for phone in world.phones.values()] == [[], [], []]
    assert "shop/web:1: does not have this image" in capsys.readouterr().out


def test_a_download_that_ends_early_is_sent_to_no_phone(world, capsys) -> None:
    world.offer("shop/web:1", b"web")
    world.hub.blobs[digest_of(b"webamd64")] = b"web"
    world.send("shop/web:1")
    assert [phone.loads for phone in world.phones.values()] == [[], [], []]
    assert "shop/web:1: a layer has 3 instead of 8 bytes" in capsys.readouterr().out


def test_with_slow_wifi_the_next_images_go_only_where_they_run(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    world.offer("shop/web:1", b"web")
    world.offer("shop/db:1", b"db")
    monkeypatch.setattr(Receiver, "progress", 0.4)
    world.send("shop/web:1", "shop/db:1", tasks=2)
    assert [len(phone.loads) for phone in world.phones.values()] == [1, 1, 1]
    world.send("shop/db:1", tasks=3)
    assert [len(phone.loads) for phone in world.phones.values()] == [2, 2, 2]


def test_readers_follow_a_download_to_its_end() -> None:
    download = SharedDownload()
    first = download.read()
    download.write(b"beans ")
    assert next(first) == b"beans "
    download.write(b"and milk")
    download.end(is_whole=True)
    download.end(is_whole=False)
    assert b"".join(first) == b"and milk"
    assert b"".join(download.read()) == b"beans and milk"
    download.close()


def test_a_broken_download_gives_nothing_that_looks_whole() -> None:
    download = SharedDownload()
    download.write(b"beans ")
    download.end(is_whole=False)
    with pytest.raises(BrokenDownloadError):
        b"".join(download.read())
    download.close()


def images(text: str, phones: int = 4) -> Sequence[tuple[str, int, int]]:
    spec = compose.load(text, source="s", stack="s", variables={}, read=lambda path: path)
    nodes = [
        Node(name=f"phone-{number}", role="manager" if number == 1 else "worker")
        for number in range(phones)
    ]
    lock = {"locked:1": Locked(digest="sha256:1", platforms=())}
    found = plan_transfers(spec.services.values(), nodes, lock)
    return [(each.image, len(each.phones), each.tasks) for each in found if each.phones]


@pytest.mark.parametrize(
    ("service", "sent"),
    [
        ("image: a, deploy: {replicas: 2}", [("a:latest", 4, 2)]),
        ("image: docker.io/library/a:1, deploy: {mode: global}", [("a:1", 4, 4)]),
        ("image: 'locked:1', deploy: {mode: global}", [("locked:1@sha256:1", 4, 4)]),
        ("image: a", []),
        ("image: localhost:5000/a, deploy: {mode: global}", []),
        (
            "image: a, deploy: {mode: global, placement: {constraints: [node.role == worker]}}",
            [("a:latest", 3, 3)],
        ),
        (
            "image: a, deploy: {replicas: 2, placement: {constraints: [node.hostname == x]}}",
            [],
        ),
    ],
)
def test_images_that_several_phones_will_run_are_sent(
    service: str, sent: list[tuple[str, int, int]]
) -> None:
    assert images(f"services: {{one: {{{service}}}}}") == sent


def test_images_that_few_of_the_phones_will_run_are_not_sent() -> None:
    assert images("services: {one: {image: a, deploy: {replicas: 2}}}", phones=5) == []


def test_an_image_of_two_services_is_sent_once() -> None:
    service = "{image: a, deploy: {replicas: 2}}"
    assert images(f"services: {{one: {service}, two: {service}}}") == [("a:latest", 4, 4)]


def test_a_registry_that_does_not_answer_is_asked_once(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: list[str] = []

    def silent(source: Upstream, _what: str) -> None:
        asked.append(source._repository)
        raise NoResponseError("does not answer")

    monkeypatch.setattr(Upstream, "get", silent)
    world.send("ghcr.io/shop/web:1", "ghcr.io/shop/db:1")
    assert asked == ["shop/web"]
