"""What git leaves in place of a file's content is refused with its remedy."""

from dataclasses import replace
from pathlib import Path

import pytest

from components.compose import ComposeError, load
from components.images import lab_images
from components.project import run_options
from components.storage.folders.app_folder import AppFolder
from tests.support.compose_app import LARGE, ComposeApp, chosen

POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"4d" * 32 + b"\nsize 9\n"
LOCKED = b"\0GITCRYPT\0" + b"\xfe" * 30
# As `sops encrypt --age` of sops 3.13.1 has written them, in each of its formats.
SOPS = {
    kind: (Path(__file__).parents[2] / f"golden/sops/encrypted.{kind}").read_bytes()
    for kind in ("env", "yaml", "json", "ini", "bin")
}
NOT_CHECKED_OUT = "is a git submodule that is not checked out; run `git submodule update --init"
WEB = "services: {web: {image: web, %s}}\n"
READ = {
    "env_file": WEB % "env_file: www/file",
    "secret": WEB % "secrets: [one]" + "secrets: {one: {file: www/file}}",
}
CONFIG = WEB % "configs: [one]" + "configs: {one: {file: www/file}}"
SENT = {
    "config": CONFIG,
    "mounted file": WEB % "volumes: ['./www/file:/file:ro']",
    "mounted folder": WEB % "volumes: ['./www:/www:ro']",
}
USES = READ | SENT | {"include": "include: [www/file]"}


@pytest.fixture
def app(tmp_path):
    return ComposeApp(tmp_path / "app")


def with_empty_submodule(folder, path):
    (folder / path).mkdir(parents=True)
    (folder / ".gitmodules").write_text(f'[submodule "a"]\n\tpath = {path}\n\turl = ../a\n')


@pytest.mark.parametrize("use", USES)
@pytest.mark.parametrize(("data", "remedy"), [(POINTER, "lfs pull"), (LOCKED, "git-crypt unlock")])
def test_a_pointer_or_a_locked_file_is_refused_once(app, use, data, remedy):
    app.write({"compose.yaml": USES[use].encode(), "www/file": data})
    with pytest.raises(ComposeError, match=f"www/file.*{remedy}") as raised:
        app.plan()
    assert len(raised.value.problems) == 1


@pytest.mark.parametrize("text", [*READ.values(), CONFIG])
def test_a_stack_file_is_refused_too(app, text):
    app.write({"www/file": POINTER})
    with pytest.raises(ComposeError, match="lfs pull"):
        load(text, source="s", stack="s", variables={}, read=AppFolder(app.folder, app.folder).read)


@pytest.mark.parametrize("use", READ)
@pytest.mark.parametrize("data", SOPS.values(), ids=SOPS)
def test_ciphertext_never_becomes_a_password(app, use, data):
    app.write({"compose.yaml": READ[use].encode(), "www/file": data})
    with pytest.raises(ComposeError, match=r"www/file.*sops --decrypt"):
        app.plan()


def test_a_secret_that_the_service_decrypts_is_refused_with_a_way_out(app):
    app.write({"compose.yaml": READ["secret"].encode(), "www/file": SOPS["yaml"]})
    with pytest.raises(ComposeError, match="If the service decrypts it, list it under configs"):
        app.plan()


@pytest.mark.parametrize("use", SENT)
def test_a_file_that_the_service_may_decrypt_gets_one_warning(app, use):
    app.write({"compose.yaml": SENT[use].encode(), "www/file": SOPS["yaml"]})
    assert sum("www/file" in line and "SOPS" in line for line in app.plan().warnings) == 1


def test_a_text_about_these_formats_is_an_ordinary_file(app):
    page = b"A pointer:\n" + POINTER + b"SOPS writes mac = ENC[AES256_GCM,data:aGk=,type:str]"
    app.write({"compose.yaml": SENT["mounted folder"].encode(), "www/file": page})
    assert not app.plan().warnings


@pytest.mark.integration
@pytest.mark.parametrize("role", ["mirror", "import"])
def test_in_a_large_folder_or_an_import_only_the_files_of_git_count(app, role):
    app.describe(chosen(role, "./www"))
    app.write({"www/video": LARGE})
    app.commit()
    app.write({"www/upload": POINTER})
    app.plan()
    app.commit()
    with pytest.raises(ComposeError, match=r"www/upload.*lfs pull"):
        app.plan()


@pytest.mark.parametrize(
    "text",
    [
        *USES.values(),
        WEB % "env_file: [{path: www/file, required: false}]",
        WEB % "volumes: ['.:/app:ro']",
        WEB % "volumes: ['old:/old']" + "volumes: {old: {x-cloudlet-import: ./www}}",
    ],
)
def test_an_empty_submodule_is_refused(app, text):
    app.write({"compose.yaml": text.encode()})
    with_empty_submodule(app.folder.parent, "app/www")
    with pytest.raises(ComposeError, match=f"www {NOT_CHECKED_OUT}"):
        app.plan()


def test_a_submodule_counts_only_if_it_is_sent_and_empty(app):
    app.describe("./www:/www:ro")
    app.write({"www/theme/style.css": b"a"})
    with_empty_submodule(app.folder, "other")
    with (app.folder / ".gitmodules").open("a") as file:
        file.write('[submodule "b"]\n\tpath = www/theme\n')
    app.plan()
    with_empty_submodule(app.folder / "www/theme", "fonts")
    with pytest.raises(ComposeError, match=f"www/theme/fonts {NOT_CHECKED_OUT}"):
        app.plan()


def contexts(app):
    return lab_images.contexts(
        {"app": app.folder / "compose.yaml"}, {"app": app.plan()}, app.folder
    )


def test_a_build_gets_no_pointer_and_no_empty_submodule(app):
    app.describe(build=".")
    app.write({"Dockerfile": b"FROM busybox\n", "logo.png": POINTER})
    with_empty_submodule(app.folder, "theme")
    with pytest.raises(ComposeError, match=r"logo\.png.*lfs pull.*\.dockerignore"):
        contexts(app)
    app.write({".dockerignore": b"logo.png\n"})
    with pytest.raises(ComposeError, match=f"theme.*{NOT_CHECKED_OUT}"):
        contexts(app)
    app.write({".dockerignore": b"logo.png\ntheme\n"})
    contexts(app)
    app.describe(build="theme")
    with pytest.raises(ComposeError, match=f"theme {NOT_CHECKED_OUT}"):
        contexts(app)


def test_the_copy_of_an_earlier_commit_may_lack_a_removed_submodule(tmp_path, monkeypatch):
    root = tmp_path / "copy"
    copy = ComposeApp(root / tmp_path.relative_to("/") / "app")
    copy.describe("./www:/www:ro")
    with_empty_submodule(copy.folder, "www/theme")
    options = replace(run_options.current(), copy_root=str(root))
    monkeypatch.setattr(run_options, "current", lambda: options)
    copy.plan()
    with_empty_submodule(tmp_path / "app", "www/theme")
    with pytest.raises(ComposeError, match=f"www/theme {NOT_CHECKED_OUT}"):
        copy.plan()
