"""What the lab pulls when a registry answers."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cloudlet.operations.lifecycle import stand_ins
from cloudlet.simulator import base, registry
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images import IMAGES, build
from cloudlet.simulator.images.naming import stand_in_tag
from cloudlet.simulator.pulling import pull_all, pulled_tag
from cloudlet.simulator.system import Completed
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.toolchain import download
from components.images.upstream import NoResponseError, Upstream
from components.project import downloads
from components.project.layout import Layout
from tests.support.lab_machine import Machine

LAB = SimulatedLab(name="unit")
POSTGRES = IMAGES[1]
OFFLINE = "dial tcp: lookup registry.example: no such host"


class Online(Machine):
    """An empty engine whose registry has every image. `errors` has one for each next pull."""

    def __init__(self):
        super().__init__(programs={"docker"}, answer=self._answer)
        self.docker = DockerCli(system=self)
        self.images = set()
        self.pulls = []
        self.errors = []
        self.push_error = ""

    def _answer(self, command):
        match [word.removeprefix("docker.io/library/") for word in command[1:]]:
            case ["version", _]:
                return Completed(code=0, out="amd64")
            case ["image", "ls", *_]:
                return Completed(code=0, out=" ".join(self.images))
            case ["pull", *_, name]:
                self.pulls.append(name)
                if self.errors and (error := self.errors.pop(0)):
                    return Completed(code=1, error=error)
                time.sleep(0.02)
                self.images.add(name)
            case ["image", *_, name] | ["tag", name, _] | ["rmi", name] if name not in self.images:
                return Completed(code=1, error=f"No such image: {name}")
            case ["tag", _, name]:
                self.images.add(name)
            case ["push", *_] if self.push_error:
                return Completed(code=1, error=self.push_error)
            case ["rmi", name]:
                self.images.remove(name)
        return None


def test_the_phone_and_the_registry_share_one_pull_of_the_base_image():
    engine = Online()
    with ThreadPoolExecutor() as pool:
        built = pool.submit(build, print, engine.docker, IMAGES[:1])
        assert base.ensure_base(engine.docker, print) == base.OWN
    assert built.result() == {IMAGES[0].reference: base.OWN}
    assert engine.pulls == [base.OFFICIAL]


@pytest.mark.parametrize(
    ("errors", "tried", "pulled"),
    [
        (["docker: no answer in 30 s"], "abcd", "bcd"),
        (["", "manifest unknown", OFFLINE], "abcd", "ad"),
        (["toomanyrequests: slow down", "unexpected EOF"], "aaabcd", "abcd"),
        (["429 Too Many Requests"] * 3, "aaabcd", "bcd"),
        ([OFFLINE] * 4, "ab", ""),
    ],
)
@pytest.mark.usefixtures("clock")
def test_a_failed_pull_prints_dockers_reason_and_costs_only_its_image(errors, tried, pulled):
    engine, printed = Online(), []
    engine.errors = list(errors)
    assert [*pull_all(engine.docker, "abcd", printed.append)] == [*pulled]
    assert engine.pulls == [*tried]
    assert all(error in "".join(printed) for error in errors)


@pytest.fixture
def engine(tmp_path, monkeypatch):
    """It has the stand-in for PostgreSQL, and its lab's registry answers."""
    monkeypatch.setattr(registry, "_RECORD", tmp_path / "registry.json")
    monkeypatch.setattr(registry, "_head", lambda *_: 200)
    made = Online()
    made.images.add(stand_in_tag(POSTGRES, "amd64"))
    return made


def test_the_summary_names_a_stand_in_until_a_retry_gets_the_original(engine, tmp_path):
    def summary_after_up():
        registry.retry_pulls(engine.docker, print, [POSTGRES])
        registry.fill(engine.docker, LAB, print, [POSTGRES])
        return " ".join(stand_ins.summary(Layout(root=tmp_path), "dev"))

    engine.errors = [OFFLINE]
    assert "could not be pulled: postgres:14-alpine" in summary_after_up()
    assert "To retry: `make down`" in summary_after_up()
    assert stand_ins.summary(Layout(root=tmp_path), "school") == []
    assert summary_after_up() == ""
    assert engine.ran(
        "tag", pulled_tag(POSTGRES.reference), f"{LAB.push_host}/library/postgres:14-alpine"
    )


def test_a_failed_push_stops_the_lab_only_if_the_phones_cannot_pull_the_image(engine):
    engine.push_error, printed = "does not provide any platform", []
    with pytest.raises(LabError, match=engine.push_error):
        registry.fill(engine.docker, LAB, print, [POSTGRES])
    engine.images.clear()
    registry.fill(engine.docker, LAB, printed.append, [POSTGRES])
    assert f"each phone pulls {POSTGRES.reference} itself" in printed[-1]


def test_a_docker_that_distrusts_loopback_gets_advice(engine):
    engine.push_error = "http: server gave HTTP response to HTTPS client"
    with pytest.raises(LabError, match=r'add "127\.0\.0\.0/8" to the list insecure-registries'):
        registry.fill(engine.docker, LAB, print, [POSTGRES])


def test_a_caller_who_needs_the_stand_in_never_gets_the_original(engine):
    (stand_in,) = engine.images
    engine.images.add(pulled_tag(POSTGRES.reference))
    assert build(print, engine.docker, [POSTGRES], public=False) == {POSTGRES.reference: stand_in}


def test_one_switch_skips_all_public_downloads(monkeypatch, tmp_path):
    monkeypatch.setenv("CLOUDLET_OFFLINE", "1")
    monkeypatch.setattr("urllib.request.OpenerDirector.open", lambda *_, **__: "answered")
    engine = Online()
    engine.images.add("c:1")
    assert [*pull_all(engine.docker, ["a:1", "b:1", "c:1"], print)] == ["c:1"]
    assert engine.pulls == []
    assert not download.reachable(Layout(root=tmp_path))
    # Otherwise the next run without the switch would not download either.
    assert not Layout(root=tmp_path).no_internet.exists()
    with pytest.raises(OSError, match="CLOUDLET_OFFLINE is set"):
        downloads.get("https://catalogue.example/all.tar.gz", 1)
    with pytest.raises(NoResponseError, match=r"^was not asked, because CLOUDLET_OFFLINE is set$"):
        Upstream("https://registry.example", "web").get("manifests/1")
    for host in ("127.0.0.1", "nas", "nas.lan"):
        assert downloads.get(f"http://{host}/all.tar.gz", 1) == "answered"
