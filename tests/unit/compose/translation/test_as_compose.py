"""``compose:`` gives files the meaning that Compose itself gives them."""

from __future__ import annotations

import contextlib
import json
import random
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from components.compose import ComposeError
from components.compose.checks.published import schema, service_keys
from tests.support import compose_projects
from tests.support.compose_comparison import (
    APPLICATIONS,
    DIFFERENT,
    EQUAL,
    RECORDED_SERIES,
    differences,
    ours,
    theirs,
    verdict_of,
)

EACH = pytest.mark.parametrize("folder", APPLICATIONS, ids=lambda path: path.name)


@pytest.fixture(scope="module")
def compose(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Compose in the version that gave the recorded answers."""
    if shutil.which("micromamba") is None:
        pytest.skip("micromamba is not installed")
    folder = tmp_path_factory.mktemp("compose") / "env"
    create = ["micromamba", "create", "-qy", "-p", folder, "-c", "conda-forge"]
    subprocess.run([*create, "docker-compose=5.5.1"], check=True)
    return str(folder / "bin" / "docker-compose")


@EACH
def test_services_agree_with_the_recorded_answer_of_compose(folder: Path) -> None:
    recorded = json.loads(folder.with_suffix(".json").read_text())
    assert list(differences(ours(folder), recorded)) == []


@pytest.mark.slow
@EACH
def test_services_agree_with_compose(folder: Path, compose: str) -> None:
    assert list(differences(ours(folder), theirs(folder, compose))) == []


@pytest.mark.parametrize(
    "line", RECORDED_SERIES.read_text().splitlines(), ids=lambda line: line[1:].partition(",")[0]
)
def test_a_generated_project_agrees_with_the_recorded_answer(line: str, tmp_path: Path) -> None:
    """After an edit of the generator, run ``python -m tests.support.compose_comparison``."""
    seed, recorded = json.loads(line)
    assert list(differences(ours(compose_projects.write(tmp_path, seed)), recorded)) == []


@pytest.mark.slow
def test_generated_projects_agree_with_compose(tmp_path: Path, compose: str) -> None:
    verdicts = {
        seed: verdict_of(compose_projects.write(tmp_path / str(seed), seed), compose)
        for seed in range(100, 300)
    }
    assert {seed: lines for seed, (kind, lines) in verdicts.items() if kind == DIFFERENT} == {}
    assert sum(kind == EQUAL for kind, _ in verdicts.values()) > 160


def random_env(dice: random.Random) -> str:
    pieces = [*"aB \t#'\"\\$=:n\n", "${A}", "$A", "${C:-x}", " #", "$$", "\r\n"]
    values = ("".join(dice.choices(pieces, k=dice.randrange(6))) for _ in range(2))
    quotes = dice.choices(["", "'", '"'], k=2)
    return "".join(f"{n}={q}{v}{q}\n" for n, v, q in zip("AB", values, quotes, strict=True))


@pytest.mark.slow
def test_an_env_file_that_both_take_has_the_same_values(tmp_path: Path, compose: str) -> None:
    (tmp_path / "compose.yaml").write_text("services: {web: {image: web, env_file: a.env}}")
    dice, compared = random.Random(1), 0
    for _ in range(300):
        (tmp_path / "a.env").write_text(text := random_env(dice))
        with contextlib.suppress(ComposeError, subprocess.CalledProcessError):
            assert list(differences(ours(tmp_path), theirs(tmp_path, compose))) == [], repr(text)
            compared += 1
    assert compared > 150


@pytest.mark.integration
def test_no_file_causes_a_traceback_or_prints_a_password(tmp_path: Path) -> None:
    dice = random.Random(1)
    keys = sorted(service_keys(schema()))
    inner = ["type", "source", "target", "path", "file", "service", "web", "args", "ipam", "config"]
    plain = [None, True, -1, 1.5, "", "web", "bind", "volume", "host", "./a:/a", "\0", "$PASS"]

    def value(depth: int = 0) -> Any:
        match dice.randrange(4) if depth < 3 else 0:
            case 1:
                return [value(depth + 1) for _ in range(dice.randrange(3))]
            case 2:
                return {key: value(depth + 1) for key in dice.sample(inner, 3)}
        return dice.choice(plain)

    for _ in range(200):
        (tmp_path / ".env").write_text("PASS=pl!um\n" + random_env(dice))
        chosen = dice.sample(keys, 8)
        for name in ("compose.yaml", "compose.override.yaml"):
            top = dice.choice(["include", "networks", "volumes", "secrets", "configs"])
            web = {"image": "web"} | {key: value() for key in chosen}
            (tmp_path / name).write_text(json.dumps({"services": {"web": web}, top: value()}))
        try:
            spec = ours(tmp_path)
            lines = (*spec.warnings, *spec.notes)
        except ComposeError as error:
            lines = error.problems
        assert [line for line in lines if "pl!um" in line] == []
