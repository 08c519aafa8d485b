"""``make lock``: what a registry says of an image, and what is written down of it."""

from __future__ import annotations

import base64
import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from cloudlet.operations.configuration import image_tags, lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose import ComposeError
from components.config.lab import LabConfig
from components.images.upstream import endpoints
from components.images.versions import image_lock, lock_file
from components.images.versions.image_lock import Locked
from components.storage.folders.last_deployment import NOTHING
from tests.support.catalogue_samples import FileLab

INDEX = "application/vnd.oci.image.index.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
DIGEST = f"sha256:{'a' * 64}"
BUILDS = [
    {"platform": {"os": "linux", "architecture": "arm", "variant": "v7"}},
    {"platform": {"os": "linux", "architecture": "arm64", "variant": "v8"}},
    {"platform": {"os": "unknown", "architecture": "unknown"}},
]
CONFIG = {"os": "linux", "architecture": "arm", "variant": "v7", "rootfs": {}}


class Registry(ThreadingHTTPServer):
    """Answers by path with a type and a document; asks for a token where ``guarded``."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.answers: dict[str, tuple[str, Any]] = {}
        self.guarded = False
        self.asked: list[str] = []
        self.logins: list[str] = []

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}"


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        server = cast("Registry", self.server)
        path = self.path.partition("?")[0]
        server.asked.append(self.path)
        server.logins.append(self.headers.get("Authorization", ""))
        if path == "/token":
            self._send(200, "application/json", {"token": "let-me-in"})
        elif server.guarded and self.headers.get("Authorization") != "Bearer let-me-in":
            self._send(401, "application/json", {})
        elif path in server.answers:
            self._send(200, *server.answers[path])
        else:
            self._send(404, "application/json", {})

    def _send(self, status: int, kind: str, document: Any) -> None:
        server = cast("Registry", self.server)
        self.send_response(status)
        self.send_header("Content-Type", kind)
        if kind in (INDEX, MANIFEST):
            self.send_header("Docker-Content-Digest", DIGEST)
        if status == 401:
            realm = f'Bearer realm="{server.url}/token",service="here"'
            self.send_header("WWW-Authenticate", realm)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002
        pass


@pytest.fixture
def served(monkeypatch: pytest.MonkeyPatch) -> Iterator[Registry]:
    server = Registry()
    thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
    thread.start()
    monkeypatch.setattr(image_tags, "HUB", server.url)
    yield server
    server.shutdown()
    server.server_close()


def test_a_tag_is_its_indexs_digest_with_the_builds_that_are_there(served: Registry) -> None:
    served.answers["/v2/library/web/manifests/1"] = (
        INDEX,
        {"mediaType": INDEX, "manifests": BUILDS},
    )
    found = image_tags.resolve("web:1")
    assert found == Locked(digest=DIGEST, platforms=("linux/arm/v7", "linux/arm64"))


def test_an_image_of_one_build_reports_it_in_its_configuration(served: Registry) -> None:
    served.answers["/v2/shop/web/manifests/latest"] = (MANIFEST, {"config": {"digest": "sha256:c"}})
    served.answers["/v2/shop/web/blobs/sha256:c"] = ("application/octet-stream", CONFIG)
    assert image_tags.resolve("docker.io/shop/web").platforms == ("linux/arm/v7",)


def test_a_token_that_anybody_gets_is_fetched(served: Registry) -> None:
    served.guarded = True
    served.answers["/v2/library/web/manifests/1"] = (INDEX, {"mediaType": INDEX, "manifests": []})
    assert image_tags.resolve("web:1").digest == DIGEST
    assert "/token?scope=repository%3Alibrary%2Fweb%3Apull&service=here" in served.asked


def test_a_login_goes_to_the_images_own_registry_and_to_no_mirror(
    served: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    served.guarded = True
    served.answers["/v2/library/web/manifests/1"] = (INDEX, {"mediaType": INDEX, "manifests": []})
    login = ("ada", "engine")
    image_tags.resolve("web:1", login=login)
    assert f"Basic {base64.b64encode(b'ada:engine').decode()}" in served.logins
    served.logins.clear()
    monkeypatch.setattr(image_tags, "HUB", "http://127.0.0.1:1")
    image_tags.resolve("web:1", served.url, login)
    assert not [sent for sent in served.logins if sent.startswith("Basic")]


def test_the_mirror_is_asked_first_and_docker_hub_after_it(served: Registry) -> None:
    with pytest.raises(OperationError) as caught:
        image_tags.resolve("web:1", f"{served.url}/")
    text = str(caught.value)
    assert text.startswith("image web:1: 127.0.0.1:")
    assert text.count("does not have this image") == 2


def test_a_registry_that_is_off_is_reported_from_one_that_lacks_the_image(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(image_tags, "HUB", "http://127.0.0.1:1")
    with pytest.raises(OperationError, match=r"image web:1: 127\.0\.0\.1:1: does not answer"):
        image_tags.resolve("web:1")


@pytest.mark.parametrize(
    ("image", "place"),
    [
        ("quay.io/prometheus/node-exporter", ("https://quay.io", "prometheus/node-exporter")),
        ("localhost:5000/web", ("https://localhost:5000", "web")),
        ("mirror.lan:5000/web", ("https://mirror.lan:5000", "web")),
        ("web", ("mirror", "library/web")),
        ("shop/web", ("mirror", "shop/web")),
    ],
)
def test_where_an_image_is_asked_for_follows_dockers_rules(
    image: str, place: tuple[str, str]
) -> None:
    assert next(endpoints(image, "mirror")) == place


def test_the_labs_mirror_is_asked_as_its_owner_gave_it_by_its_own_name_too() -> None:
    assert list(endpoints("10.0.0.2:5000/web", "http://10.0.0.2:5000/")) == [
        ("http://10.0.0.2:5000", "web")
    ]


# The file


def lab(file: Path | None) -> LabConfig:
    engine = SimpleNamespace(registry_mirror=None)
    return cast("Any", SimpleNamespace(lock=file, logins={}, engine=engine))


STACK = PulumiStack(name="mine")


@pytest.fixture(autouse=True)
def running(monkeypatch: pytest.MonkeyPatch) -> dict[str, Locked]:
    """The version of each service in the state."""
    versions: dict[str, Locked] = {}
    monkeypatch.setattr(lock.recorded, "read", lambda _stack: SimpleNamespace(versions=versions))
    return versions


def locked(
    file: Path, images: list[str], served: Registry, monkeypatch: pytest.MonkeyPatch
) -> list[str]:
    services = {f"s{at}": SimpleNamespace(image=it, build=None) for at, it in enumerate(images)}
    monkeypatch.setattr(
        lock,
        "stacks_of",
        lambda _lab: {"app": SimpleNamespace(services=services, tag_variables={})},
    )
    told: list[str] = []
    lock.lock(STACK, lab(file), told.append)
    return told


def test_what_is_written_is_what_the_program_reads_and_a_second_time_says_nothing_new(
    tmp_path: Path, served: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "lock.yml"
    served.answers["/v2/library/web/manifests/1"] = (
        INDEX,
        {"mediaType": INDEX, "manifests": BUILDS},
    )
    images = ["docker.io/library/web:1", "web:1", f"pinned@{DIGEST}"]
    told = locked(file, images, served, monkeypatch)
    assert told == [
        "web:1: sha256:aaaaaaaaaaaa for linux/arm/v7, linux/arm64",
        f"wrote {file}: 1 image",
    ]
    read = lock_file.read(file.read_text(), source="lock.yml").shared
    assert read == {"web:1": Locked(digest=DIGEST, platforms=("linux/arm/v7", "linux/arm64"))}
    assert image_lock.missing(read, images) == set()
    assert locked(file, images, served, monkeypatch) == [f"wrote {file}: 1 image"]


def test_the_first_lock_keeps_what_runs_and_the_second_follows_the_tag(
    tmp_path, served, monkeypatch, running
):
    file, old = tmp_path / "lock.yml", f"sha256:{'0' * 64}"
    running["app_s0"] = Locked(image="web:1", digest=old, platforms=("linux/arm64",))
    served.answers["/v2/library/web/manifests/1"] = (INDEX, {"mediaType": INDEX, "manifests": []})
    told = locked(file, ["web:1"], served, monkeypatch)
    assert told[0] == "web:1: sha256:000000000000 for linux/arm64, which runs now"
    assert served.asked == []
    locked(file, ["web:1"], served, monkeypatch)
    assert lock_file.read(file.read_text(), source="lock.yml").shared["web:1"].digest == DIGEST


def test_a_lab_that_names_no_lock_file_has_one_named_once_it_is_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "stacks").mkdir()
    monkeypatch.setattr(lock, "ROOT", tmp_path)
    monkeypatch.setattr(lock, "stacks_of", lambda _lab: {})
    keys: dict[str, str] = {}
    monkeypatch.setattr(PulumiStack, "set", lambda _self, key, value: keys.update({key: value}))
    told: list[str] = []
    lock.lock(STACK, lab(None), told.append)
    assert (tmp_path / "stacks" / "mine.lock.yml").exists()
    assert keys == {"cloudlet:lock": "stacks/mine.lock.yml"}
    assert told == [
        "wrote stacks/mine.lock.yml: 0 images",
        "wrote cloudlet:lock: stacks/mine.lock.yml into Pulumi.mine.yaml",
    ]


def test_an_image_that_nobody_has_leaves_the_file_as_it_is(
    tmp_path: Path, served: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "lock.yml"
    file.write_text("{}")
    with pytest.raises(OperationError, match=r"image a:1: .*\nimage b:1: "):
        locked(file, ["b:1", "a:1"], served, monkeypatch)
    assert file.read_text() == "{}"


@pytest.mark.parametrize("text", ["services:\n  web: {image: web}\n", "My notes", "a: [", "\xff"])
def test_a_file_of_the_user_is_not_overwritten(
    tmp_path: Path, served: Registry, monkeypatch: pytest.MonkeyPatch, text: str
) -> None:
    file = tmp_path / "web.yml"
    file.write_text(text, encoding="latin-1")
    with pytest.raises(OperationError, match=r"^lock: .*web.yml is not a lock file, .*new file"):
        locked(file, [], served, monkeypatch)
    assert file.read_text(encoding="latin-1") == text


def test_a_lock_file_that_cannot_be_read_is_not_overwritten(tmp_path, served, monkeypatch):
    def refuse(_file):
        raise PermissionError(13, "Permission denied")

    file = tmp_path / "lock.yml"
    file.write_text("# written with sudo")
    monkeypatch.setattr(lock.user_files, "read_bytes", refuse)
    with pytest.raises(OperationError, match=r"lock.yml: cannot be read: Permission denied"):
        locked(file, [], served, monkeypatch)
    assert file.read_text() == "# written with sudo"


def test_a_lock_file_that_a_merge_damaged_is_written_anew(
    tmp_path: Path, served: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "lock.yml"
    file.write_text(f"<<<<<<< HEAD\nweb:1:\n  digest: {DIGEST}\n=======\n")
    warning, done = locked(file, [], served, monkeypatch)
    assert warning.startswith(f"warning: {file}: has git's conflict markers. ")
    assert done == f"wrote {file}: 0 images"


def test_a_tag_that_means_another_build_is_shown_with_both() -> None:
    one, two = (Locked(digest=f"sha256:{c * 64}", platforms=("linux/arm64",)) for c in "ab")
    assert list(lock.changes({"web:1": one, "old:1": one}, {"web:1": two})) == [
        "web:1: sha256:aaaaaaaaaaaa → sha256:bbbbbbbbbbbb for linux/arm64",
        "old:1: removed, because no stack uses it",
    ]


def test_lock_keeps_what_an_update_has_written_meanwhile(tmp_path, served, monkeypatch):
    file = tmp_path / "lock.yml"
    newer = lock_file.LockFile().with_own("app", lock_file.StackLock(undone=7))
    monkeypatch.setattr(lock, "_resolved", lambda *_: lock.save(STACK, lab(file), newer) or {})
    with pytest.raises(OperationError, match="changed while"):
        locked(file, [], served, monkeypatch)
    assert lock.load(STACK, lab(file)) == newer


def test_the_update_of_a_stack_needs_only_its_own_file_to_be_valid(tmp_path, monkeypatch):
    texts = {"a": "imag: a", "b": "image: b", "c": "image: c, ports: ['80:80']"}
    for name, text in (texts | {"wiki": texts["c"]}).items():
        (tmp_path / f"{name}.yml").write_text(f"services: {{web: {{{text}}}}}")
    stacks = {name: {"file": f"{name}.yml"} for name in (*texts, "wiki")}
    configured = FileLab.at(tmp_path, stacks=stacks).lab()
    monkeypatch.setattr(lock, "ROOT", tmp_path)
    monkeypatch.setattr(lock.last_deployed, "read", lambda _: NOTHING)
    assert sorted(lock.stacks_around(configured, "wiki")) == ["b", "wiki"]
    with pytest.raises(ComposeError, match="imag"):
        lock.stacks_around(configured, "a")
