"""Plain `pulumi up` keeps a new env file out of git, as cloudlet's commands do."""

import subprocess

import pulumi
import pytest

from cloudlet.cli import prepare
from cloudlet.program import inputs
from components import Phone, Stack, Swarm
from components.project import run_options
from components.storage.folders import new_secret_files, secret_rules
from tests.support.catalogue_samples import FileLab
from tests.support.keys import private_key
from tests.support.recorder import run

pytestmark = pytest.mark.integration

PLANTED = "planted-7f3a9c41"


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setattr(new_secret_files, "is_mocked", lambda: False)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(pulumi, "get_stack", lambda: "school")
    private_key(tmp_path / "id")
    made = FileLab.at(tmp_path)
    git(made, "init")
    return made


def git(lab, *words):
    command = ["git", *words]
    return subprocess.run(command, cwd=lab.root, check=True, capture_output=True, text=True).stdout


def write(lab, file, web="", key="compose", header=""):
    (lab.root / "notes").mkdir()
    (lab.root / "notes/compose.yaml").write_text(
        f"{header}services:\n  web: {{image: web, {web}}}\n"
    )
    (lab.root / "notes" / file).parent.mkdir(exist_ok=True)
    (lab.root / "notes" / file).write_text(f"DB_PASSWORD={PLANTED}\n")
    lab.set_all({f"cloudlet:stacks.notes.{key}": "notes/compose.yaml"})


def run_program(lab):
    given = lab.configuration()
    values = {key: entry["value"] for key, entry in given.items()}
    secret = {key for key, entry in given.items() if entry["secret"]}
    inputs.read(values, encrypted=secret, project="cloudlet", root=lab.root)


def is_taken(lab):
    git(lab, "add", ".")
    return PLANTED in git(lab, "diff", "--cached")


@pytest.mark.parametrize(
    ("key", "web", "file"),
    [
        ("compose", 'environment: {PASSWORD: "${DB_PASSWORD:-weak}"}', ".env"),
        ("compose", "", "api/.env.production"),
        ("compose", "env_file: settings", "settings"),
        ("file", "env_file: db.env", "db.env"),
    ],
)
def test_git_add_takes_no_env_file_after_up(lab, key, web, file):
    write(lab, file, web, key)
    run_program(lab)
    assert not is_taken(lab)


def test_an_own_program_keeps_it_out_too(lab, monkeypatch):
    write(lab, ".env")
    monkeypatch.chdir(lab.root)

    def program():
        swarm = Swarm("swarm", managers=[Phone("one", address="10.0.0.1")])
        Stack("notes", swarm=swarm, compose="notes")

    run(program)
    assert not is_taken(lab)


def test_the_next_command_still_lists_the_file_for_other_computers(lab):
    write(lab, ".env", 'environment: {PASSWORD: "${DB_PASSWORD:-weak}"}')
    run_program(lab)
    prepare.new_secret_files(lab, lab.root)
    assert lab.written["stacks"]["notes"]["localFiles"] == ["notes/.env"]
    assert not secret_rules.unlisted(lab.root)


@pytest.mark.parametrize("kind", ["preview", "unattended", "mocked"])
def test_only_a_persons_deployment_edits_the_project(lab, monkeypatch, kind):
    write(lab, ".env")
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: kind == "preview")
    monkeypatch.setattr(new_secret_files, "is_mocked", lambda: kind == "mocked")
    options = run_options.RunOptions(unattended=kind == "unattended")
    monkeypatch.setenv(run_options.VARIABLE, options.variables()[run_options.VARIABLE])
    run_program(lab)
    assert not (lab.root / ".gitignore").exists()
    assert not secret_rules.unlisted(lab.root)


def test_a_file_that_the_user_has_given_to_git_stays(lab):
    write(lab, ".env")
    git(lab, "add", ".")
    run_program(lab)
    assert not (lab.root / ".gitignore").exists()


def test_the_placeholders_of_a_template_stay_in_git(lab):
    write(lab, ".env", header="# From the catalogue's template notes.\n")
    run_program(lab)
    assert is_taken(lab)


def test_nothing_is_deployed_if_git_would_still_take_the_file(lab):
    write(lab, ".env")
    (lab.root / "rules").touch()
    (lab.root / ".gitignore").symlink_to("rules")
    with pytest.raises(pulumi.RunError, match="cannot be kept out of git"):
        run_program(lab)


def test_an_env_file_that_git_ignores_already_is_listed_for_other_computers(lab, monkeypatch):
    write(lab, ".env", 'environment: {PASSWORD: "${DB_PASSWORD:-weak}"}')
    (lab.root / ".gitignore").write_text(".env\n")
    prepare.new_secret_files(lab, lab.root)
    assert lab.written["stacks"]["notes"]["localFiles"] == ["notes/.env"]
    # Loading the stacks takes seconds, so it happens only once.
    monkeypatch.setattr(prepare, "keep_new_out_of_git", None)
    prepare.new_secret_files(lab, lab.root)
    (lab.root / "notes/.env").unlink()
    with pytest.raises(pulumi.RunError, match=r"this computer lacks notes/\.env"):
        run_program(lab)


def test_git_add_takes_no_imported_data_after_up(lab):
    write(lab, "data/rows.db", "volumes: [./data:/data]")
    run_program(lab)
    assert not is_taken(lab)


def test_imported_data_that_the_user_has_given_to_git_stays(lab):
    write(lab, "data/rows.db", "volumes: [./data:/data]")
    git(lab, "add", ".")
    (lab.root / "notes/data/more.db").touch()
    run_program(lab)
    assert not [*lab.root.rglob(".gitignore")]


def test_an_import_that_has_the_compose_file_stays_in_git(lab):
    mount = "{type: bind, source: ., target: /data, x-cloudlet-role: import}"
    write(lab, "rows.db", f"volumes: [{mount}]")
    run_program(lab)
    git(lab, "add", ".")
    assert "notes/compose.yaml" in git(lab, "ls-files")
