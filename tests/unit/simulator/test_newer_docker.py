"""Docker 29 for simulated phones: built once, then kept."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from cloudlet.simulator import newer_docker
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed
from tests.support.lab_machine import Machine


class Compiler(Machine):
    """A machine on which Go writes one program, or fails."""

    def __init__(self) -> None:
        super().__init__(programs={"docker"}, answer=self.build)
        self.trouble = ""

    def build(self, command: Sequence[str]) -> Completed | None:
        if "version" in command:
            return Completed(code=0, out="arm64\n")
        if self.trouble:
            return Completed(code=1, error=self.trouble)
        (out,) = (Path(word[3:]) for word in command if word.startswith("-o="))
        (out / "dockerd").write_text("program")
        return None


@pytest.fixture
def compiler(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Compiler:
    monkeypatch.setattr(newer_docker, "CACHE", tmp_path)
    monkeypatch.setattr(newer_docker, "go_command", lambda: "go")
    return Compiler()


def test_the_engine_is_built_for_the_machine_of_the_phones_and_once_only(
    compiler: Compiler, tmp_path: Path
) -> None:
    (tmp_path / "older").mkdir()
    made = newer_docker.ensure(DockerCli(system=compiler), lambda _: None)
    assert (made / "dockerd").read_text() == "program"
    assert compiler.ran("GOARCH=arm64", "build")
    assert list(tmp_path.iterdir()) == [made]
    compiler.trouble = "must not be built again"
    assert newer_docker.ensure(DockerCli(system=compiler), lambda _: None) == made


def test_a_build_that_fails_is_reported_in_gos_words_and_tried_again(compiler: Compiler) -> None:
    compiler.trouble = "go: module lookup disabled"
    with pytest.raises(LabError, match="Docker 29 could not be built: go: module lookup disabled"):
        newer_docker.ensure(DockerCli(system=compiler), lambda _: None)
    compiler.trouble = ""
    assert newer_docker.ensure(DockerCli(system=compiler), lambda _: None).exists()
