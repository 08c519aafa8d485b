"""`add` asks a registry whether a template's images exist, and offers newer versions."""

import errno
import socket
import ssl
import sys

import pytest

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError
from components.images.versions.image_lock import Locked
from components.project import run_log
from tests.support import fake_registry
from tests.support.catalogue_samples import FileLab, everything_in, write_template

COMPOSE = """services:
  web: {image: "docker.io/library/notes:1.2.3"}
  worker:
    image: notes:1.2.3
  db:
    image: postgres:16
"""


@pytest.fixture
def platforms():
    """Replaces the fixture that answers in the registry's place."""


@pytest.fixture(autouse=True)
def registry(monkeypatch):
    made = fake_registry.Registry()
    for tag in ("1.2.3", "1.2.4", "1.3.0-rc1"):
        made.put("library/notes", tag)
    for tag in ("16", "17"):
        made.put("library/postgres", tag)
    with made.serving():
        monkeypatch.setattr(image_tags, "HUB", f"http://127.0.0.1:{made.port}")
        yield made


@pytest.fixture
def off():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{closed.getsockname()[1]}"


@pytest.fixture
def lab(tmp_path):
    write_template(tmp_path / "templates", "notes", COMPOSE)
    return FileLab.at(tmp_path, catalogue="templates")


def tags(lab):
    return [it.image.rpartition(":")[2] for it in lab.stacks().specs["notes"].services.values()]


@pytest.mark.parametrize(("answer", "tag"), [("", "1.2.4"), ("no", "1.2.3")])
def test_a_person_is_offered_the_newer_version_of_the_series(lab, monkeypatch, answer, tag):
    asked = []
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda prompt: asked.append(prompt) or answer)
    assert "postgres:16 is followed by the series of 17" in lab.add("notes")
    assert asked == ["notes:1.2.3 has a newer version, 1.2.4. Use it? [yes] "]
    assert sorted(tags(lab)) == [tag, tag, "16"]


@pytest.mark.parametrize(("yes", "tag"), [(True, "1.2.4"), (False, "1.2.3")])
def test_a_script_gets_the_newer_version_only_with_yes(lab, yes, tag):
    assert "notes:1.2.3 has a newer version, 1.2.4" in lab.add("notes", yes=yes)
    assert tag in tags(lab)


@pytest.mark.parametrize("partner", ["2.1.0", "2.2.0"])
def test_images_that_are_released_together_get_the_same_version(lab, registry, partner):
    for image in ("a:2.1.0", "a:2.2.0", "b:2.1.0", f"b:{partner}"):
        registry.put(*f"me/{image}".split(":"))
    text = "services: {a: {image: 'me/a:2.1.0'}, b: {image: 'me/b:2.1.0'}}"
    write_template(lab.root / "templates", "notes", text)
    assert ("waits for the same release" in lab.add("notes", yes=True)) is (partner == "2.1.0")
    assert tags(lab) == [partner, partner]


def test_a_stack_that_may_have_data_is_sent_to_update(lab):
    lab.add("notes")
    assert "1.2.4; after `make up`, `make update APP=notes" in lab.add("notes", yes=True)
    assert "1.2.4" not in tags(lab)


def test_a_tag_from_a_variable_is_named_and_not_changed(lab):
    write_template(lab.root / "templates", "notes", "services: {a: {image: 'notes:${V:-1.2.3}'}}")
    assert "1.2.4; after `make up`" in lab.add("notes", yes=True)
    assert tags(lab) == ["1.2.3"]


def test_a_newer_version_that_the_phones_cannot_run_is_not_taken(lab, monkeypatch):
    def resolve(image, *_):
        return Locked(digest="", platforms=("linux/amd64" if "1.2.4" in image else "linux/arm64",))

    monkeypatch.setattr(image_tags, "resolve", resolve)
    assert "has a newer version, 1.2.4, but" in lab.add("notes", yes=True)
    assert "1.2.4" not in tags(lab)


# Docker Hub answers 401 for a repository that is gone, and ghcr.io 403.
@pytest.mark.parametrize("status", [401, 403, 404])
def test_an_image_that_its_registry_refuses_fails_and_leaves_nothing(lab, monkeypatch, status):
    monkeypatch.setattr(fake_registry._Handler, "do_GET", lambda it: it._answer(status))
    before = everything_in(lab.root)
    with pytest.raises(OperationError, match=r"(?s)image notes:1\.2\.3: .*nothing was added"):
        lab.add("notes")
    assert everything_in(lab.root) == before


def test_a_registry_that_is_broken_is_only_a_warning(lab, monkeypatch):
    monkeypatch.setattr(fake_registry._Handler, "do_GET", lambda it: it._answer(500))
    assert "cannot check now" in lab.add("notes")


def test_a_mirror_that_lacks_an_image_does_not_decide(lab, registry, monkeypatch, off):
    registry.tags.clear()
    lab.set_all({"cloudlet:engine.registryMirror": image_tags.HUB})
    monkeypatch.setattr(image_tags, "HUB", off)
    assert "cannot check now" in lab.add("notes")


def test_without_dns_the_warning_says_what_to_check(lab, monkeypatch):
    def fail(*_):
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")

    monkeypatch.setattr(socket, "getaddrinfo", fail)
    told = lab.add("notes")
    assert "that this computer is online" in told
    assert "Errno" not in told


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (OSError(errno.ENETUNREACH, "Network is unreachable"), "that this computer is online"),
        (OSError(errno.ECONNRESET, "Connection reset by peer"), "the connection broke"),
        (TimeoutError("_ssl.c:989: The handshake operation timed out"), "no answer in time"),
        (ssl.SSLError(1, "[SSL: WRONG_VERSION_NUMBER] (_ssl.c:1006)"), "no HTTPS connection"),
    ],
)
def test_a_raw_socket_error_is_only_in_the_log(lab, monkeypatch, error, words):
    def fail(*_):
        raise error

    monkeypatch.setattr(socket, "create_connection", fail)
    run_log.start(log := run_log.Log(lab.name, dict, lab.file))
    told = lab.add("notes")
    assert words in told
    assert str(error) not in told
    assert str(error) in log.errors.read_text()
