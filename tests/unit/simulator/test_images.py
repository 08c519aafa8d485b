"""The lab's images: what they are called, when they are made again, what is in their archive."""

from __future__ import annotations

import hashlib
import io
import json
import re
import tarfile
from pathlib import Path
from typing import Any

import pytest

from cloudlet.errors import SetupError
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images import building
from cloudlet.simulator.images.archive import archive
from cloudlet.simulator.images.catalogue import GOLANG, IMAGES, GoImage
from cloudlet.simulator.images.compiling import environment, go_command
from cloudlet.simulator.images.naming import content_hash, stand_in_tag
from cloudlet.simulator.images.needed import CADDY, needed_by
from cloudlet.simulator.pulling import local_name, pulled_tag
from cloudlet.simulator.system import Completed, System
from components.names import proxy

ROOT = Path(__file__).parents[3]
COFFEE = GoImage(
    reference="docker.io/shop/coffee:latest",
    folder=ROOT / "stacks" / "shop",
    entrypoint=("/coffee", "web"),
    ports=(8888,),
    environment={"GOMEMLIMIT": "32MiB"},
    user="65534:65534",
)


def test_every_image_of_the_stacks_but_grafana_and_tunnels_is_in_the_lab() -> None:
    used: set[str] = set()
    for stack in (ROOT / "stacks").glob("*.yml"):
        for name in re.findall(r"^ +image: *(\S+)", stack.read_text(), re.MULTILINE):
            used.add(re.sub(r"\$\{\w+:-([^}]*)\}", r"\1", name))
    assert used
    for dockerfile in (ROOT / "stacks").glob("*/Dockerfile"):
        stages = re.findall(
            r"^FROM (?:--\S+ )?(?!scratch)(\S+)(?: AS (\S+))?", dockerfile.read_text(), re.MULTILINE
        )
        used |= {f"docker.io/library/{name}" for name, _ in stages} - {
            f"docker.io/library/{stage}" for _, stage in stages
        }
    # Debian has no Grafana from which to build a stand-in, so phones pull it from Docker Hub.
    # A tunnel needs the internet anyway.
    assert {
        name.split(":")[0] for name in used - {image.reference for image in (*IMAGES, GOLANG)}
    } == {
        "docker.io/grafana/grafana",
        "docker.io/cloudflare/cloudflared",
        "docker.io/library/docker",
    }


@pytest.mark.parametrize(
    ("stack", "left_out"),
    [
        ("{file: stacks/go_coffee.yml}", 3),
        ("{file: stacks/monitoring.yml}", 0),
        ("{files: [stacks/go_coffee.yml, stacks/monitoring.yml]}", 0),
        ("{file: missing.yml}", 0),
        ("stacks/go_coffee.yml", 0),
        ("{", 0),
    ],
)
def test_a_lab_without_monitoring_does_not_build_its_images(
    tmp_path: Path, stack: str, left_out: int
) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(f"config:\n  cloudlet:stacks:\n    one: {stack}\n")
    assert len(IMAGES) - len(needed_by(file, ROOT)) == left_out


@pytest.mark.parametrize(
    ("written", "older"),
    [
        ("docker.io/prom/prometheus:v3.5.0", "docker.io/prom/prometheus:v3.5.0"),
        ("docker.io/portainer/agent:${PORTAINER_TAG:-2.45.1}", "docker.io/portainer/agent:2.45.1"),
    ],
)
def test_a_project_with_an_older_file_gets_the_tags_of_that_file(tmp_path, written, older):
    (tmp_path / "monitoring.yml").write_text(f"services: {{one: {{image: '{written}'}}}}")
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text("config: {cloudlet:stacks: {one: {file: monitoring.yml}}}")
    assert older in [image.reference for image in needed_by(file, tmp_path)]


@pytest.mark.parametrize("stack", ["shop/stack.yml", "hello/stack.yml", "go_coffee.yml"])
def test_only_a_lab_that_builds_the_shop_gets_the_compiler(tmp_path: Path, stack: str) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(f"config:\n  cloudlet:stacks:\n    one: {{file: stacks/{stack}}}\n")
    assert (GOLANG in needed_by(file, ROOT)) == stack.startswith("shop")


@pytest.mark.parametrize("names", ["{}", "{wiki: wiki_web}"])
def test_only_a_lab_with_names_gets_the_image_that_its_proxy_runs(
    tmp_path: Path, names: str
) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(f"config:\n  cloudlet:names: {names}\n")
    assert (CADDY in needed_by(file, ROOT)) == (names != "{}")
    assert CADDY.reference == proxy.own_stacks({})[proxy.STACK].services["proxy"].image


def test_an_image_of_the_lab_is_named_so_that_lab_down_finds_it() -> None:
    assert local_name("docker.io/library/postgres:14-alpine") == "cloudlet-lab/postgres"
    assert pulled_tag("docker.io/library/postgres:14-alpine") == "cloudlet-lab/postgres:14-alpine"
    assert len({local_name(image.reference) for image in IMAGES}) == len(IMAGES)


def test_a_stand_in_is_made_again_when_a_file_of_it_changes(tmp_path: Path) -> None:
    program = tmp_path / "main.go"
    program.write_text("package main")
    before = content_hash(tmp_path)
    (tmp_path / "main_test.go").write_text("package main")
    assert content_hash(tmp_path) == before
    program.chmod(0o755)
    executable = content_hash(tmp_path)
    program.write_text("package other")
    assert len({before, executable, content_hash(tmp_path)}) == 3


def test_each_architecture_has_its_own_stand_in() -> None:
    tags = {stand_in_tag(COFFEE, architecture) for architecture in ("amd64", "arm64", "arm")}
    assert len(tags) == 3
    assert all(re.fullmatch(r"cloudlet-lab/coffee:[0-9a-f]{12}", tag) for tag in tags)


def unpack(packed: bytes) -> dict[str, bytes]:
    with tarfile.open(fileobj=io.BytesIO(packed)) as tar:
        return {name: tar.extractfile(name).read() for name in tar.getnames()}  # type: ignore[union-attr]


def test_the_same_program_gives_the_same_archive() -> None:
    first = archive({"lab/coffee:1": COFFEE}, b"program", "amd64")
    assert first == archive({"lab/coffee:1": COFFEE}, b"program", "amd64")


def test_an_archive_holds_what_docker_load_needs() -> None:
    files = unpack(archive({"lab/coffee:1": COFFEE, "lab/coffee:2": COFFEE}, b"program", "arm"))
    manifest: list[dict[str, Any]] = json.loads(files["manifest.json"])
    assert [entry["RepoTags"] for entry in manifest] == [["lab/coffee:1"], ["lab/coffee:2"]]
    layer = files[manifest[0]["Layers"][0]]
    assert unpack(layer) == {"coffee": b"program"}
    config = json.loads(files[manifest[0]["Config"]])
    assert config["rootfs"]["diff_ids"] == [f"sha256:{hashlib.sha256(layer).hexdigest()}"]
    assert (config["architecture"], config["variant"]) == ("arm", "v7")


def test_a_stand_in_says_what_it_is_and_has_no_health_check() -> None:
    files = unpack(archive({"lab/coffee:1": COFFEE}, b"program", "amd64"))
    entry = json.loads(files["manifest.json"])[0]
    inner = json.loads(files[entry["Config"]])["config"]
    assert "stand-in" in inner["Labels"]["cloudlet.lab.stand-in"]
    assert inner["Entrypoint"] == ["/coffee", "web"]
    assert "Healthcheck" not in inner
    assert inner["User"] == "65534:65534"


def test_go_builds_static_programs_and_keeps_to_the_checkout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for name in ("GOFLAGS", "GOMODCACHE", "GOCACHE"):
        monkeypatch.delenv(name, raising=False)
    settings = environment("arm64")
    assert (settings["CGO_ENABLED"], settings["GOARCH"]) == ("0", "arm64")
    assert {settings["GOMODCACHE"], settings["GOCACHE"]} == {
        str(ROOT / ".cloudlet" / "cache" / "go-mod"),
        str(ROOT / ".cloudlet" / "cache" / "go-build"),
    }
    assert settings["XDG_CONFIG_HOME"] == str(ROOT / ".cloudlet" / "cache" / "go-config")
    monkeypatch.setenv("GOMODCACHE", "/elsewhere")
    monkeypatch.setenv("XDG_CONFIG_HOME", "/mine")
    assert environment("arm64")["GOMODCACHE"] == "/elsewhere"
    assert environment("arm64")["GOENV"] == "/mine/go/env"


def test_without_go_the_error_says_what_it_is_for(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise SetupError("no package registry answers")

    monkeypatch.setattr("cloudlet.simulator.images.compiling.compiler", refuse)
    with pytest.raises(LabError, match="need Go, which cannot be installed: no package"):
        go_command()


class Engine(System):
    """An engine that has these images and fails at everything that is no question."""

    def __init__(self, images: list[str]) -> None:
        self.images = images
        self.asked: list[str] = []

    def run(self, command: Any, *, stdin: bytes | None = None, timeout: Any = None) -> Completed:
        self.asked.append(command[1])
        if command[1] == "version":
            return Completed(code=0, out="amd64\n")
        if command[1:3] == ["image", "ls"]:
            return Completed(code=0, out="\n".join(self.images))
        return Completed(code=1, error="not expected")


def test_a_second_build_only_asks_what_is_there() -> None:
    tags = [stand_in_tag(image, "amd64") for image in IMAGES]
    engine = Engine(tags)
    built = building.build(print, DockerCli(system=engine))
    assert built == {image.reference: tag for image, tag in zip(IMAGES, tags, strict=True)}
    assert engine.asked == ["version", "image"]


def test_a_public_image_that_was_pulled_wins_over_its_stand_in() -> None:
    postgres = "docker.io/library/postgres:14-alpine"
    tags = [stand_in_tag(image, "amd64") for image in IMAGES]
    engine = Engine([*tags, pulled_tag(postgres)])
    assert building.build(print, DockerCli(system=engine))[postgres] == pulled_tag(postgres)
