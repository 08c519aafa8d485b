"""A backup file brings back the files of the lab's folder."""

import shutil
import stat
import subprocess
from dataclasses import replace

import pytest

from cloudlet import project
from cloudlet.operations.backup import age_file, archive, project_files
from cloudlet.operations.backup.archive import ProjectFile, ProjectFiles
from cloudlet.operations.backup.project_restore import report_incomplete, restore_files
from cloudlet.operations.configuration.add import add
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import configured
from components.compose import Build
from components.images.builds import build_context
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, ComposeApp
from tests.support.file_trees import write
from tests.support.needed_programs import NO_PROGRAMS
from tests.support.operations_samples import a_backup

FILES = {
    ".env": b"WORD=secret",
    "web.env": b"A=1",
    "web.conf": b"listen",
    "site/page": b"page",
    "site/old": b"old",
    "data/film": LARGE,
    "image/Dockerfile": b"FROM web:1",
    "notes.txt": b"unrelated",
}


@pytest.fixture
def app(tmp_path):
    made = ComposeApp(tmp_path / "old/app")
    made.write(FILES)
    (made.folder / "empty").mkdir()
    (made.folder / "site/link").symlink_to("page")
    (made.folder / "web.conf").chmod(0o600)
    write(tmp_path / "old", {"__main__.py": b"own", "lab.lock.yml": b"{}"})
    return made


@pytest.fixture
def back_up(app, tmp_path, monkeypatch):
    monkeypatch.setattr(age_file, "_WORK", 1)
    monkeypatch.setattr(project_files, "MAX_BYTES", 1_000_000)
    lab = FileLab.at(tmp_path / "old")
    app.describe()
    add(lab, [app.folder], "", lab.root, str, yes=True)
    monkeypatch.setattr("cloudlet.operations.labs.ROOT", lab.root)
    settings = replace(configured(lab), lock=lab.root / "lab.lock.yml")
    mounts = ["./web.conf:/web.conf", "./site:/site:ro", "./data:/data", "./empty:/empty"]
    app.describe(*mounts, env_file="web.env", command="say $WORD", build="image")

    def run(key=settings.ssh.private_key_file):
        own = replace(settings, ssh=replace(settings.ssh, private_key_file=key))
        files = project_files.collect(own, lab.root, app.last)
        with archive.open_writer(tmp_path / "backup", "secret") as writer:
            writer.add_lab(replace(a_backup(), project=files))
        return archive.read(tmp_path / "backup", lambda: "secret")

    return run


def restore(backup, root, *, yes=False):
    said = []
    root.mkdir(exist_ok=True)
    restore_files(backup, root, root / "Pulumi.own.yaml", said.append, yes=yes)
    return "\n".join(said)


def test_an_empty_folder_plans_the_same_services_and_builds(app, back_up, tmp_path):
    said = restore(back_up(), tmp_path / "new")
    new = ComposeApp(tmp_path / "new/app")
    assert (new.plan().services, new.plan().configs) == (app.plan().services, app.plan().configs)
    digests = {build_context.find(Build(context="image"), it.folder).digest for it in (app, new)}
    assert len(digests) == 1
    assert (tmp_path / "new/__main__.py").read_bytes() == b"own"
    assert (tmp_path / "new/lab.lock.yml").exists()
    assert not (new.folder / "notes.txt").exists()
    assert "app/data of this computer; the volume app_dir-data" in said


def test_large_folders_are_named_and_a_part_of_one_is_never_mirrored(app, back_up, tmp_path):
    app.describe("./site:/site:ro", "./site/page:/page:ro", build="image")
    app.write({"site/photo": LARGE, "image/model": LARGE})
    said = restore(back_up(), tmp_path / "new")
    assert "app/site, which has 1.1 MB" in said
    assert "app/image, which has 1.1 MB" in said
    assert (tmp_path / "new/app/site/page").exists()
    assert not ComposeApp(tmp_path / "new/app").plan().data_folders[0].has_files


def test_a_compose_file_with_a_mistake_is_saved_too(app, back_up):
    app.write({"compose.yaml": b"services: ["})
    saved = back_up().project
    assert saved.files["app/compose.yaml"].content == b"services: ["
    assert "does not load" in saved.left_out[0]


@pytest.mark.parametrize("folder", [".", "./site"])
def test_a_backup_during_a_mistake_does_not_empty_a_mirrored_volume(app, back_up, tmp_path, folder):
    app.write({"site/web.env": b"A=1"})
    app.describe(f"{folder}:/site:ro", env_file="site/web.env")
    app.remember(app.plan())
    app.describe(f"{folder}:/site:ro", env_file="site/web.env", ports=["wrong"])
    restore(back_up(), tmp_path / "new")
    new = ComposeApp(tmp_path / "new/app")
    new.last = app.last
    new.describe(f"{folder}:/site:ro", env_file="site/web.env")
    assert (new.folder / "site/page").exists() or not new.plan().data_folders[0].has_files


@pytest.mark.integration
def test_a_newer_clone_keeps_its_edits_and_is_asked_about_missing_files(app, back_up):
    backup, root = back_up(), app.folder.parent
    git = ["git", "-c", "user.name=Ada", "-c", "user.email=ada@example.org"]
    for words in ("init", "add app/site/old", "commit -m first"):
        subprocess.run([*git, *words.split()], cwd=root, check=True, capture_output=True)
    write(root, {"Pulumi.own.yaml": b"", "app/web.conf": b"newer"})
    app.delete(".env", "site/old", "site/page")
    with pytest.raises(OperationError, match="no terminal"):
        restore(backup, root)
    assert "app/web.conf" in restore(backup, root, yes=True)
    assert (app.folder / ".env").read_bytes() == FILES[".env"]
    assert (app.folder / "web.conf").read_bytes() == b"newer"
    assert (app.folder / "site/page").exists()
    assert not (app.folder / "site/old").exists()
    assert [it.read_bytes() for it in root.glob("backups/*/app/web.conf")] == [b"listen"]


@pytest.mark.parametrize("name", ["../away/x", "{tmp}/away/x", "~/away/x", "link/x"])
def test_a_file_from_elsewhere_is_restored_inside_the_folder(tmp_path, monkeypatch, name):
    monkeypatch.setenv("HOME", str(tmp_path))
    for folder in ("away", "new"):
        (tmp_path / folder).mkdir()
    (tmp_path / "new/link").symlink_to("../away")
    files = {name.format(tmp=tmp_path): ProjectFile(mode=stat.S_IFREG | 0o644, content=b"x")}
    restore(replace(a_backup(), project=ProjectFiles(files=files)), tmp_path / "new")
    assert not [*(tmp_path / "away").iterdir()]
    assert [it.read_bytes() for it in (tmp_path / "new/backups").rglob("x")] == [b"x"]


def test_no_file_is_written_through_a_link_of_the_backup(tmp_path):
    files = {
        "link": ProjectFile(mode=stat.S_IFLNK, content=b".."),
        "link/x": ProjectFile(mode=stat.S_IFREG),
    }
    with pytest.raises(OperationError, match="link/x cannot be restored"):
        restore(replace(a_backup(), project=ProjectFiles(files=files)), tmp_path / "new")
    assert not (tmp_path / "x").exists()


def test_a_folder_with_only_the_backup_counts_as_empty(tmp_path):
    write(tmp_path, {"saved/lab": b"", "photos/one": b""})
    assert not project.is_empty(tmp_path, but=tmp_path / "saved/lab")
    shutil.rmtree(tmp_path / "photos")
    assert project.is_empty(tmp_path, but=tmp_path / "saved/lab")


def test_a_clone_gets_the_env_file_of_its_build_context(app, back_up):
    app.delete("data/film")
    app.write({"Dockerfile": b"FROM web:1"})
    app.describe(build=".", command="say $WORD")
    backup = back_up()
    write(app.folder.parent, {"Pulumi.own.yaml": b""})
    app.delete(".env")
    assert "incomplete" not in restore(backup, app.folder.parent, yes=True)
    assert app.plan().services["web"].command == ("say", "secret")


def test_a_folder_that_exists_is_compared_with_the_backups_list(app, back_up):
    app.write({"site/photo.jpg": LARGE})
    backup, root = back_up(), app.folder.parent
    write(root, {"Pulumi.own.yaml": b""})
    assert "incomplete" not in restore(backup, root)
    app.delete("site/photo.jpg")
    assert "app/site lacks 1 of 4 files, such as photo.jpg" in restore(backup, root)


@pytest.mark.parametrize("wanted", ["app", "app_data", "other", "other_data"])
def test_a_restore_of_some_volumes_names_only_their_stacks_incomplete_folders(app, back_up, wanted):
    volumes = [
        archive.BackupVolume(name=f"{stack}_data", stack=stack, phone="p", owner="0:0", mode="755")
        for stack in ("app", "other")
    ]
    backup, said = replace(back_up(), volumes=tuple(volumes)), []
    app.delete("site/page")
    app.delete("image/Dockerfile")
    report_incomplete(backup, app.folder.parent, said.append, wanted)
    assert "".join(said).count(" lacks ") == (2 if "app" in wanted else 0)


def test_a_folder_without_its_virtual_environment_is_incomplete(app, back_up, tmp_path):
    app.write({"site/.venv/module": b"1"})
    assert "app/site lacks 1 of 4 files, such as .venv/module" in restore(
        back_up(), tmp_path / "new"
    )


def test_an_own_programs_modules_and_files_are_saved_or_named(app, back_up, tmp_path):
    program = {
        "__main__.py": b'from mylib.stacks import shop\nStack(file="shop.yml", note="\\0")',
        "mylib/stacks.py": b"import helpers.names",
        "helpers/names.py": b"",
        "shop.yml": b"services: {}",
    }
    write(app.folder.parent, program | {"prices.csv": b""})
    assert "prices.csv" in restore(back_up(), tmp_path / "new")
    assert {it: (tmp_path / "new" / it).read_bytes() for it in program} == program


def test_a_file_with_the_longest_name_is_restored(app, back_up, tmp_path):
    app.write({f"site/{'n' * 255}": b"1"})
    restore(back_up(), tmp_path / "new")
    assert (tmp_path / "new/app/site" / ("n" * 255)).read_bytes() == b"1"


def test_the_ssh_key_is_not_saved_with_its_folder(app, back_up):
    saved = back_up(key=app.folder / "site/old").project.files
    assert ("app/site/page" in saved, "app/site/old" in saved) == (True, False)


def test_the_ssh_key_is_not_saved_if_its_path_is_a_link_into_the_project(app, back_up, tmp_path):
    (link := tmp_path / "id").symlink_to(app.folder / "site/old")
    assert "app/site/old" not in back_up(key=link).project.files


def test_a_changed_password_of_the_same_length_differs(app, back_up):
    backup = back_up()
    app.write({".env": b"WORD=SECRET"})
    assert "- app/.env" in restore(backup, app.folder.parent)


def test_the_files_come_back_once_a_link_is_moved_away(back_up, tmp_path):
    backup, root = back_up(), tmp_path / "new"
    write(root, {"app/web.conf": b"edited"})
    (root / "backups").symlink_to(tmp_path / "disk")
    with pytest.raises(OperationError, match=r"^backups/.* move that away"):
        restore(backup, root)
    (root / "backups").rename(tmp_path / "link")
    restore(backup, root)
    assert sorted(it.read_bytes() for it in root.rglob("web.conf")) == [b"edited", b"listen"]
    assert (len([*root.glob("app/site/*")]), (root / "Pulumi.own.yaml").exists()) == (3, True)


@pytest.mark.integration
def test_a_git_that_fails_brings_no_deleted_file_back(app, back_up):
    app.commit()
    backup = back_up()
    (app.folder.parent / "Pulumi.own.yaml").touch()
    app.write({".git/HEAD": b""})
    app.delete("site/old")
    with pytest.raises(OperationError, match=r"no file is restored.*git says"):
        restore(backup, app.folder.parent, yes=True)
    assert not (app.folder / "site/old").exists()


@pytest.mark.integration
def test_a_restore_needs_no_git_while_the_mounted_folders_are_complete(app, back_up, monkeypatch):
    app.commit()
    backup = back_up()
    (app.folder.parent / "Pulumi.own.yaml").touch()
    app.delete(".env")
    monkeypatch.setenv("PATH", NO_PROGRAMS)
    restore(backup, app.folder.parent, yes=True)
    assert (app.folder / ".env").read_bytes() == FILES[".env"]
