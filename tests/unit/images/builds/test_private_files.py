"""The secret files in a build context, from the lab's file to the builder."""

from pathlib import Path

import pytest

from components.images.builds import builder
from tests.support.home_lab import read, warned


@pytest.mark.parametrize("key", ["file", "compose"])
def test_the_plan_names_secret_files_until_they_are_ignored(tmp_path, key):
    def lab():
        web, secrets = "build: ., env_file: ./web.vars, secrets: [a]", "secrets: {a: {file: token}}"
        return read(tmp_path, web, secrets, key=key, registry={"phone": "phone-1"})

    (tmp_path / "Dockerfile").write_text("FROM scratch\nCOPY . /app\n")
    for name in (".env", ".env.example", "web.vars", "token"):
        (tmp_path / name).write_text("A=password\n")
    assert "list .env, token, web.vars in .dockerignore, one file per line." in warned(lab())
    (tmp_path / ".dockerignore").write_text(".env\ntoken\n!web.vars\n")
    assert "web.vars" not in lab().contexts["app"]["web"].withheld
    assert "secret files" not in warned(lab())
    assert "no/key" in lab().contexts["app"]["web"].withheld


def test_buildx_gets_the_users_ignore_file_and_then_the_labs_lines(tmp_path, monkeypatch):
    seen = []

    def run(_name, command, *_):
        (file,) = (it.removeprefix("--file=") for it in command if it.startswith("--file="))
        seen.extend([*command, Path(f"{file}.dockerignore").read_text()])

    monkeypatch.setattr(builder, "_run", run)
    (tmp_path / "Dockerfile").write_text("FROM scratch")
    (tmp_path / ".dockerignore").write_text("notes")
    request = builder.BuildRequest(
        folder=tmp_path,
        dockerfile=tmp_path / "Dockerfile",
        platforms=["linux/arm64"],
        ignore=tmp_path / ".dockerignore",
        withheld=["key"],
        pull=True,
        no_cache=True,
    )
    builder.Buildx(upload=print).push(request, "a:1", builder.TunnelPorts(push=1), print)
    assert {"--pull", "--no-cache", "notes\nkey\n"} <= {*seen}
