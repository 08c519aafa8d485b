"""Planted passwords reach neither git nor an image, and no service gets an empty or foreign one."""

import base64
import subprocess
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from cloudlet.cli import prepare, stopping
from cloudlet.operations import passphrase
from cloudlet.operations.configuration import authority, lab_secrets, public_lab, stack_secrets
from cloudlet.operations.errors import OperationError
from components.base import private_keys
from components.compose import ComposeError
from components.images import lab_images
from components.images.builds import build_context, builder
from components.project import run_options, stack_settings
from tests.support.catalogue_samples import FileLab, encrypted

PLANTED = "planted-7f3a9c41"
OF_LAB = "of-the-lab-51be08aa"
SQLITE = "SQLite format 3\0"
COMPOSE = """
services:
  web:
    build: {context: ., args: [VERSION]}
    env_file: settings/web vars
    environment: {PASSWORD: "${DB_PASSWORD}"}
    secrets: [token]
  tools: {image: tools, profiles: [tools], env_file: tools.vars, secrets: [admin]}
secrets: {token: {file: "keys/token[1]"}, admin: {file: keys/admin}}
"""
SECRET_FILES = (
    *("settings/web vars", "tools.vars", "keys/token[1]", "keys/admin"),
    *(".env.production", "api/.env", "deploy/id_ed25519"),
)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setattr(stack_secrets, "ROOT", tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    secrets = {"POSTGRES_PASSWORD": encrypted(OF_LAB), "PIN": encrypted("4711")}
    return FileLab.at(tmp_path, secrets=secrets, registry={"phone": "phone-1"})


def write(lab, files):
    for name, text in {"Dockerfile": "FROM scratch\nCOPY . .\n", **files}.items():
        (file := lab.root / "notes" / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


def plant(lab):
    files = {"compose.yaml": COMPOSE, ".env": f"DB_PASSWORD={PLANTED}\nVERSION=3\n"}
    files |= {".env.example": "DB_PASSWORD=\n", ".gitignore": "*.log"}
    write(lab, files | dict.fromkeys(SECRET_FILES, f"KEY={PLANTED}\n"))


def git(lab, *words):
    command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *words]
    return subprocess.run(command, cwd=lab.root, check=True, capture_output=True, text=True).stdout


def by_hand(lab, web, files=None, key="compose", more=""):
    """Writes the stack notes into the lab's file without `add`, so it sees all lab secrets."""
    compose = f"services:\n  web: {{image: web, {web}}}\n{more}"
    write(lab, {"compose.yaml": compose, **(files or {})})
    lab.set_all({f"cloudlet:stacks.notes.{key}": "notes/compose.yaml"})


def context_of(lab):
    contexts = lab_images.lab_contexts(lab.lab(), lab.stacks().specs, lab.root, {})
    return contexts["notes"]["web"]


@pytest.mark.integration
@pytest.mark.parametrize("before", [(), ("init",), ("init", "add .")])
def test_git_add_takes_no_planted_password(lab, before):
    plant(lab)
    for command in before:
        git(lab, *command.split())
    assert "git now ignores notes/.env" in lab.add_path("notes")
    git(lab, "init")
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")
    assert {"notes/.env.example", "notes/compose.yaml"} <= {*git(lab, "ls-files").split()}
    assert "git " not in lab.add_path("notes")
    assert (lab.root / "notes/.gitignore").read_text().count("/.env\n") == 1


@pytest.mark.integration
@pytest.mark.parametrize(
    ("key", "web", "file"),
    [
        ("compose", 'environment: {PASSWORD: "${DB_PASSWORD:-weak}"}', ".env"),
        ("compose", "env_file: db.env", "db.env"),
        ("file", "env_file: db.env", "db.env"),
    ],
)
def test_up_keeps_a_hand_written_stacks_env_file_out_of_git(lab, key, web, file):
    by_hand(lab, web, {file: f"DB_PASSWORD={PLANTED}\n"}, key)
    lab.set_all({"cloudlet:stacks.broken.compose": "broken/compose.yaml"})
    (lab.root / "broken").mkdir()
    (lab.root / "broken/compose.yaml").write_text("services: [")
    git(lab, "init")
    prepare.new_secret_files(lab, lab.root)
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")
    assert lab.written["stacks"]["notes"]["localFiles"] == [f"notes/{file}"]


@pytest.mark.integration
def test_stop_also_keeps_a_new_env_file_out_of_git(lab, monkeypatch):
    by_hand(lab, "env_file: db.env", {"db.env": f"DB_PASSWORD={PLANTED}\n"})
    git(lab, "init")
    for module in (prepare, stopping):
        monkeypatch.setattr(module, "current_layout", lambda: Mock(root=lab.root))
    monkeypatch.setattr(prepare, "stack", lambda _: lab)
    monkeypatch.setattr(stopping.lifecycle, "deploy", Mock(return_value=0))
    stopping.set_and_deploy(lab.name, "notes", stopped=True, yes=True, verbose=False)
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")


@pytest.mark.integration
def test_up_leaves_an_env_file_that_the_user_has_given_to_git(lab):
    by_hand(lab, "env_file: web.env", {"web.env": "COLOUR=red\n"})
    (lab.root / "unrelated.env").touch()
    git(lab, "init")
    git(lab, "add", "notes")
    before = git(lab, "status", "--short"), lab.written
    prepare.new_secret_files(lab, lab.root)
    assert (git(lab, "status", "--short"), lab.written) == before


@pytest.mark.integration
def test_git_add_takes_no_env_file_that_is_written_later_or_linked(lab):
    write(lab, {"compose.yaml": "services: {web: {image: web, env_file: link}}"})
    (lab.root / "real").write_text(f"KEY={PLANTED}")
    (lab.root / "notes/link").symlink_to("../real")
    git(lab, "init")
    lab.add_path("notes")
    write(lab, {".env": f"KEY={PLANTED}"})
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")


@pytest.mark.integration
def test_a_committed_env_file_stays_tracked_until_it_has_new_content(lab):
    by_hand(lab, "", {".env": "DB_PASSWORD=\n"})
    for command in ("init", "add .", "commit -m first"):
        git(lab, *command.split())
    assert "notes/.env is committed already" in lab.add_path("notes/compose.yaml")
    assert "notes/.env" in git(lab, "ls-files")
    write(lab, {".env": f"DB_PASSWORD={PLANTED}\n"})
    assert "git no longer tracks notes/.env" in lab.add_path("notes/compose.yaml")
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")
    assert PLANTED in (lab.root / "notes/.env").read_text()


@pytest.mark.parametrize(
    ("web", "file"),
    [
        ("environment: {A: '${PASSWORD:-secret}'}", ".env"),
        ("env_file: [{path: more.vars, required: false}]", "more.vars"),
        ("volumes: ['./conf/app.env:/etc/app.env:ro']", "conf/app.env"),
    ],
)
def test_a_computer_without_an_ignored_file_deploys_no_defaults(lab, monkeypatch, web, file):
    compose = f"services: {{web: {{image: web, {web}}}}}"
    write(lab, {"compose.yaml": compose, file: f"PASSWORD={PLANTED}", ".envrc": "unused"})
    lab.add_path("notes")
    assert lab.written["stacks"]["notes"]["localFiles"] == [f"notes/{file}"]
    (lab.root / "notes" / file).unlink()
    lacks = f"this computer lacks notes/{file}"
    for command in (lab.stacks, lambda: lab.add_path("notes")):
        with pytest.raises((ComposeError, OperationError), match=lacks):
            command()
    # CI previews without the file.
    options = run_options.RunOptions(previews_command=True)
    monkeypatch.setattr(run_options, "current", lambda: options)
    assert lacks in "".join(lab.stacks().warnings)


@pytest.mark.parametrize("web", ["env_file: .env", "environment: {A: '${DB_PASSWORD}'}"])
def test_the_only_advice_for_a_missing_local_file_is_to_copy_it(lab, web):
    compose = f"services: {{web: {{image: web, {web}}}}}"
    write(lab, {"compose.yaml": compose, ".env": f"DB_PASSWORD={PLANTED}", ".env.example": ""})
    lab.add_path("notes")
    (lab.root / "notes/.env").unlink()
    with pytest.raises(ComposeError) as caught:
        lab.stacks()
    (problem,) = caught.value.problems
    assert "copy it from a computer that deploys notes" in problem


def test_the_files_of_an_application_below_the_added_file_stay_in_git(lab):
    compose = "services: {web: {image: web}}"
    write(lab, {"compose.yaml": compose, ".env": "PORT=80"})
    lab.set_all({"cloudlet:stacks.notes.compose": "apps/notes"})
    (apps := lab.root / "apps").mkdir()
    (lab.root / "notes").rename(apps / "notes")
    (apps / "other.yml").write_text(compose)
    lab.add_path("apps/other.yml", "other")
    assert not (apps / "notes/.gitignore").exists()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("web", "message"),
    [("image: web", "cannot be kept out of git"), ("image: web, ports: [http]", "ports")],
)
def test_add_names_a_mistake_first_and_then_a_file_that_git_would_take(lab, web, message):
    write(lab, {"compose.yaml": f"services: {{web: {{{web}}}}}", ".env": "PORT=80", "rules": ""})
    (lab.root / "notes/.gitignore").symlink_to("rules")
    git(lab, "init")
    with pytest.raises(OperationError, match=message):
        lab.add_path("notes")


@pytest.mark.integration
def test_a_refused_add_leaves_gits_index_as_it_is(lab):
    write(lab, {"compose.yaml": "services: {web: {build: absent}}", ".env": "PORT=80"})
    for command in ("init", "add ."):
        git(lab, *command.split())
    with pytest.raises(OperationError, match="absent"):
        lab.add_path("notes")
    assert "notes/.env" in git(lab, "ls-files")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("web", "env", "name"),
    [
        ("ports: ['10.0.0.1:80:80']", "", ""),
        ("", 'A="unclosed', ""),
        ("ports: ['10.0.0.1:80:80'], hostname: 'a${PIN?}'", "", ""),
        ("", "", "no name"),
    ],
)
def test_git_add_takes_no_password_after_a_refused_add(lab, web, env, name):
    files = dict.fromkeys((".env", "api/app.env"), f"KEY={PLANTED}\n{env}")
    write(lab, {"compose.yaml": f"services: {{web: {{image: web, {web}}}}}", **files})
    git(lab, "init")
    with pytest.raises(OperationError):
        lab.add_path("notes", name)
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")


@pytest.mark.integration
def test_a_name_alone_removes_no_committed_file_from_git(lab):
    write(lab, {"compose.yaml": "services: {web: {image: web}}", ".env.test": "PORT=80"})
    for command in ("init", "add .", "commit -m first"):
        git(lab, *command.split())
    write(lab, {".env.test": "PORT=81"})
    assert "notes/.env.test is committed already" in lab.add_path("notes")
    assert git(lab, "diff", "--cached") == ""


COPIES = (
    *(".env~", ".env.swp", "#.env#", "app.env~", "app.env.bak", ".app.env.swp"),
    *("tools.vars~", "keys/#token[1]#"),
)


@pytest.mark.integration
@pytest.mark.parametrize("is_later", [False, True])
def test_an_editors_copy_of_a_secret_file_reaches_neither_git_nor_a_build(lab, is_later):
    plant(lab)
    write(lab, {"app.env": "", "README~": "", ".env.example~": ""})
    git(lab, "init")
    copies = dict.fromkeys(COPIES, PLANTED)
    write(lab, {} if is_later else copies | {"gone.env.orig": PLANTED, "#gone.env#": PLANTED})
    lab.add_path("notes")
    digest = context_of(lab).digest
    write(lab, dict.fromkeys(COPIES, f"{PLANTED}, edited"))
    assert context_of(lab).digest == digest
    git(lab, "add", ".")
    assert PLANTED not in git(lab, "diff", "--cached")
    assert {"notes/README~", "notes/.env.example~"} <= {*git(lab, "ls-files").split()}


@pytest.mark.parametrize("ignore", ["", "*\n!*\n", "!**/.env*\n"])
def test_a_build_gets_no_planted_password(lab, ignore):
    plant(lab)
    write(lab, {".dockerignore": ignore})
    lab.add_path("notes")
    context = context_of(lab)
    folder = lab.root / context.folder
    request = builder.BuildRequest(
        folder=folder, dockerfile=folder / "Dockerfile", platforms=[], withheld=context.withheld
    )
    builder._write_ignore(used := lab.root / "used", folder / ".dockerignore", request)
    sent = build_context.paths(
        build_context.Context(folder=folder, dockerfile=Path(), ignore=used, digest="")
    )
    assert folder / ".env.example" in sent
    assert [file for file in sent if file.is_file() and PLANTED in file.read_text()] == []
    assert lab.stacks().specs["notes"].services["web"].build.args == {"VERSION": "3"}
    write(lab, {"api/.env": "KEY=another"})
    assert context_of(lab).digest == context.digest


def private_key(form):
    pem, plain = serialization.Encoding.PEM, serialization.NoEncryption()
    return Ed25519PrivateKey.generate().private_bytes(pem, form, plain).decode()


def test_a_build_keeps_a_key_that_it_asks_for_and_those_of_other_projects(lab):
    key = private_key(serialization.PrivateFormat.PKCS8)
    plant(lab)
    kept = dict.fromkeys(("testdata/asked.pem", "vendor/tls/a.key", "node_modules/a/b.pem"), key)
    kept |= {"quoting.py": f'KEY = """\n{key}"""', "ca.pem": "-----BEGIN CERTIFICATE-----\n"}
    write(lab, kept | {"testdata/other.pem": key, ".dockerignore": "!testdata/asked.pem\n"})
    lab.add_path("notes")
    assert {*context_of(lab).secret_files} & {*kept, "testdata/other.pem"} == {"testdata/other.pem"}


def mount(lab, volume, files, web=""):
    """Writes an application with one mount. An empty file stands for a private key."""
    key = private_key(serialization.PrivateFormat.PKCS8)
    compose = f"services: {{web: {{image: web, volumes: ['{volume}'], {web}}}}}"
    write(lab, {"compose.yaml": compose} | {name: text or key for name, text in files.items()})
    git(lab, "init")


def mounted(lab):
    (folder,) = lab.stacks().specs["notes"].data_folders
    return folder


@pytest.mark.integration
@pytest.mark.parametrize("is_refused_first", [False, True])
@pytest.mark.parametrize(
    ("volume", "secret", "others", "role"),
    [
        ("./certs:/certs:ro", "certs/live/privkey.pem", {"certs/chain.pem": "public"}, "release"),
        ("../certs:/certs:ro", "../certs/privkey.pem", {}, "release"),
        ("./config:/config", "config/.env", {"config/app.yml": "a: 1"}, "mirror"),
        ("./ssh:/ssh", "ssh/host key", {}, "mirror"),
        ("./data:/data", "data/rsa_key.pem", {}, "mirror"),
        ("./vw-data:/data", "vw-data/rsa_key.pem", {"vw-data/db.sqlite3": SQLITE}, "import"),
    ],
)
def test_a_mounted_secret_reaches_the_phones_but_not_git(
    lab, volume, secret, others, role, is_refused_first
):
    mount(lab, volume, {secret: "", **others})
    if is_refused_first:
        with pytest.raises(OperationError):
            lab.add_path("notes", "no name")
    lab.add_path("notes")
    folder, file = mounted(lab), (lab.root / "notes" / secret).resolve()
    assert folder.role == role
    assert str(file.relative_to(folder.place)) in folder.list_files()
    assert [*Path(folder.place).rglob(".gitignore")] == []
    git(lab, "add", ".")
    assert "PRIVATE KEY" not in git(lab, "diff", "--cached")
    taken = {f"notes/{name}" for name in others} & {*git(lab, "ls-files").split()}
    assert len(taken) == (0 if role == "import" else len(others))
    # The plan advises to commit these.
    assert mounted(lab).outside_git == ()
    file.unlink()
    with pytest.raises(ComposeError, match=f"this computer lacks {file.relative_to(lab.root)}"):
        lab.stacks()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("volume", "files", "role"),
    [
        (".:/app:ro", {".env": "A=1"}, "release"),
        ("./a:/a:ro", {"a/key.pem": "", "a/.gitignore": "!*.pem"}, "release"),
        ("./a:/a:ro", {"a/key.pem": "", ".gitignore": "/a/key.pem"}, "mirror"),
        ("./data:/data", {"data/key.pem": "", ".gitignore": "/data"}, "import"),
    ],
)
def test_only_the_users_own_ignore_rules_decide_a_role(lab, volume, files, role):
    mount(lab, volume, files)
    place = lab.root / "notes" / volume.partition(":")[0]
    before = {*place.rglob(".gitignore")}
    lab.add_path("notes")
    assert mounted(lab).role == role
    assert {*place.rglob(".gitignore")} == before
    git(lab, "check-ignore", f"notes/{next(iter(files))}")


@pytest.mark.integration
def test_a_data_folder_that_the_user_ignores_after_add_is_imported(lab):
    mount(lab, "./data:/data", {"data/key.pem": ""})
    lab.add_path("notes")
    with (lab.root / "notes/.gitignore").open("a") as rules:
        rules.write("/data/*\n")
    assert mounted(lab).role == "import"


@pytest.mark.integration
@pytest.mark.parametrize("is_read", [False, True])
def test_an_imported_folder_may_be_deleted_unless_the_stack_reads_its_secret(lab, is_read):
    web = "env_file: [{path: data/app.env, required: false}]" * is_read
    mount(lab, "./data:/data", {"data/app.env": "A=1", "data/db": SQLITE}, web)
    lab.add_path("notes")
    (lab.root / "notes/data").rename(lab.root / "moved")
    if is_read:
        with pytest.raises(ComposeError, match="this computer lacks notes/data/app"):
            lab.stacks()
    else:
        assert mounted(lab).is_expected


@pytest.mark.integration
@pytest.mark.parametrize("name", ["", "no name"])
def test_add_opens_only_a_part_of_a_large_data_folder(lab, monkeypatch, name):
    files = {f"data/{number}": "x" for number in range(2500)}
    mount(lab, "./data:/data", files | {"data/tls/server.key": ""})
    monkeypatch.setattr(private_keys, "is_key", is_key := Mock(wraps=private_keys.is_key))
    with suppress(OperationError):
        lab.add_path("notes", name)
    assert is_key.call_count < 2100
    git(lab, "check-ignore", "notes/data/tls/server.key")


def packed(lab, monkeypatch):
    """Returns the command line of the builder, and the files that its ignore file leaves."""
    context, seen = context_of(lab), {}
    folder = lab.root / context.folder

    def pack(_name, command, *_):
        (file,) = (word.removeprefix("--file=") for word in command if word.startswith("--file="))
        sent = replace(context, folder=folder, ignore=Path(f"{file}.dockerignore"))
        files = filter(Path.is_file, build_context.paths(sent))
        seen.update({str(file.relative_to(folder)): file.read_text() for file in files})
        seen["command"] = " ".join(command)

    monkeypatch.setattr(builder, "_run", pack)
    request = builder.BuildRequest(
        folder=folder,
        dockerfile=folder / "Dockerfile",
        platforms=["linux/arm64"],
        withheld=context.withheld,
        args=lab.stacks().specs["notes"].services["web"].build.args,
    )
    builder.Buildx(upload=print).push(request, "a:1", builder.TunnelPorts(push=1), print)
    return seen


@pytest.mark.integration
def test_no_planted_key_or_password_reaches_git_or_an_image(lab, set_secret, monkeypatch):
    forms = serialization.PrivateFormat
    ssh, tls = private_key(forms.OpenSSH), private_key(forms.PKCS8)
    plant(lab)
    # Known by its name, by the compose file, by the lab's file, and only by its content.
    keys = ("deploy/id_ed25519", "keys/admin", "lab-key", "deploy/github")
    write(lab, dict.fromkeys(keys, ssh) | {"certs/server.pem": tls, "app.py": "print()"})
    mounts = "    volumes: [./certs:/certs:ro, ./vw-data:/data]\n  tools:"
    write(lab, {"compose.yaml": COMPOSE.replace("  tools:", mounts), "vw-data/db": SQLITE})
    write(lab, {"vw-data/rsa_key.pem": tls, "vw-data/.env": f"KEY={PLANTED}"})
    lab.set_all({"cloudlet:ssh.privateKeyFile": "notes/lab-key"})
    git(lab, "init")
    printed = lab.add_path("notes")
    printed += set_secret("notes.ADMIN_PASSWORD", typed := "typed-5d1c0b77")
    git(lab, "add", ".")
    staged = {name: git(lab, "show", f":{name}") for name in git(lab, "ls-files").splitlines()}
    image = packed(lab, monkeypatch)
    assert {"notes/app.py", "Pulumi.school.yaml"} <= staged.keys()
    assert "app.py" in image
    planted = [PLANTED, typed, ssh.splitlines()[2], tls.splitlines()[1]]
    planted.append(base64.b64encode(PLANTED.encode()).decode()[:-4])
    for place in (staged, image, {"output": printed}):
        assert [name for name, text in place.items() if any(map(text.count, planted))] == []


@pytest.mark.parametrize(
    ("key", "args"),
    [
        *((key, it) for key in ("file", "compose") for it in ("[PIN]", "{A: 'x${PIN}'}")),
        *(("compose", f"{{A: '${{{it}}}'}}") for it in ("NPM_TOKEN", "URL", "INDIRECT")),
        ("compose", "[NPM_TOKEN]"),
        ("compose", "{API_KEY: '${OTHER}'}"),
    ],
)
def test_a_secret_in_a_build_argument_is_refused(lab, key, args):
    env = f"NPM_TOKEN={PLANTED}\nOTHER={PLANTED}\nURL=https://me:{PLANTED}@host\nINDIRECT=${{PIN}}"
    by_hand(lab, f"build: {{context: ., args: {args}}}", {".env": env}, key)
    with pytest.raises(ComposeError, match=r"build\.args.* contains a secret, and") as caught:
        lab.stacks()
    assert PLANTED not in str(caught.value)


@pytest.mark.parametrize("key", ["file", "compose"])
@pytest.mark.parametrize(
    "web",
    [
        "environment: {POSTGRES_PASSWORD: '${DB_PASSWORD}'}",
        "environment: {A: '${ENCRYPTION_PRIMARY_KEY}'}",
        "environment: {ADMIN_TOKEN: '${GONE}'}",
        "environment: ['SECRET_KEY_BASE=${GONE}${TOO}']",
        "environment: {A: '${NONE:-$SIGNING_KEY}'}",
        "environment: {URL: 'postgres://me:${GONE}@db/notes'}",
        "environment: {URL: 'host=db password=${GONE} user=me'}",
        "command: 'redis-server --requirepass \"${GONE}\"'",
        "command: [redis-server, --requirepass, '${GONE}']",
    ],
)
def test_an_unset_variable_becomes_no_empty_credential(lab, key, web):
    by_hand(lab, web, key=key)
    with pytest.raises(ComposeError, match="a password, key or token would be empty"):
        lab.stacks()


@pytest.mark.parametrize("line", ["PASSWORD=$ecret", "URL=amqp://me:${GONE}@mq", "A=${API_TOKEN}"])
def test_an_env_file_makes_no_empty_credential(lab, line):
    by_hand(lab, "env_file: web.vars", {"web.vars": line})
    with pytest.raises(ComposeError, match=r"web\.vars: line 1: .* would be empty") as caught:
        lab.stacks()
    assert "ecret" not in str(caught.value)


@pytest.mark.parametrize("key", ["file", "compose"])
def test_other_unset_variables_and_a_written_default_are_empty(lab, key):
    names = ("TZ", "TOKEN_EXPIRY", "PASSWORD_FILE", "ALLOW_EMPTY_PASSWORD", "SSH_PUBLIC_KEY")
    values = {name: f"${{{name}}}" for name in names} | {"SMTP_PASSWORD": "${SMTP_PASSWORD:-}"}
    by_hand(lab, f"environment: {values}", key=key)
    assert lab.environment("notes") == dict.fromkeys(values, "")


def test_a_service_of_an_inactive_profile_needs_no_password(lab):
    by_hand(lab, "", more="  db: {image: db, profiles: [db], environment: {A: '${DB_PASSWORD}'}}")
    assert lab.stacks().specs["notes"].services.keys() == {"web"}


@pytest.mark.parametrize(
    ("key", "web", "file"),
    [
        ("compose", "environment: {POSTGRES_PASSWORD: '${POSTGRES_PASSWORD}'}", ".env"),
        ("compose", "environment: [POSTGRES_PASSWORD], env_file: db.vars", "db.vars"),
        ("file", "environment: [POSTGRES_PASSWORD], env_file: db.vars", "db.vars"),
    ],
)
def test_a_lab_secret_replaces_an_own_one_only_if_it_is_listed(lab, key, web, file):
    by_hand(lab, f"{web}, hostname: 'a${{PIN}}'", {file: f"POSTGRES_PASSWORD={PLANTED}"}, key)
    advice = r"write labSecrets: \[(PIN, POSTGRES_PASSWORD|POSTGRES_PASSWORD, PIN)\] under stacks"
    with pytest.raises(ComposeError, match=rf"{advice}.*labSecrets: \[PIN\]$"):
        lab.stacks()
    # An existing database has the lab's password.
    lab.set_all({"cloudlet:stacks.notes.labSecrets[0]": "POSTGRES_PASSWORD"})
    assert lab.environment("notes") == {"POSTGRES_PASSWORD": OF_LAB}


@pytest.mark.parametrize(
    ("web", "own", "value"),
    [
        ("environment: [POSTGRES_PASSWORD]", "", OF_LAB),
        ("environment: [POSTGRES_PASSWORD]", OF_LAB, OF_LAB),
        ("env_file: .env", PLANTED, PLANTED),
    ],
)
def test_a_lab_secret_that_replaces_nothing_is_no_mistake(lab, web, own, value):
    by_hand(lab, web, {".env": f"POSTGRES_PASSWORD={own}"})
    assert lab.environment("notes") == {"POSTGRES_PASSWORD": value}


def test_an_added_folder_keeps_its_own_password(lab):
    compose = "services: {web: {image: web, environment: [POSTGRES_PASSWORD]}}"
    write(lab, {"compose.yaml": compose, ".env": f"POSTGRES_PASSWORD={PLANTED}"})
    assert "notes keeps its own POSTGRES_PASSWORD" in lab.add_path("notes")
    assert lab.environment("notes") == {"POSTGRES_PASSWORD": PLANTED}


@pytest.fixture
def public(lab, monkeypatch):
    """Gives the lab's file the salt of the simulated lab."""
    shipped = stack_settings.yaml_or_none(Path(__file__).parents[4] / "Pulumi.dev.yaml")
    monkeypatch.setattr(passphrase, "_salt", lambda _: shipped["encryptionsalt"])


@pytest.mark.usefixtures("public")
def test_the_simulated_lab_stores_invented_passwords_but_no_real_credential(
    lab, set_secret, monkeypatch
):
    monkeypatch.setattr(public_lab, "is_simulated", lambda _: True)
    before = lab.file.read_text()
    for name in (
        *("dnsToken", "logins.ghcr.io.password", "certificate", "wifiPassword", "ALERTS_TO"),
        *("tunnel.TUNNEL_TOKEN", "notes.SMTP_PASSWORD", "AWS_SECRET_ACCESS_KEY", "CLIENT_SECRET"),
    ):
        with pytest.raises(OperationError, match="store it in a lab of your own"):
            set_secret(name, PLANTED)
    assert lab.file.read_text() == before
    for name in ("wiki.WIKI_PASSWORD", "PORTAINER_AGENT_SECRET", "backupPassword"):
        set_secret(name, PLANTED)
    monkeypatch.setenv(public_lab.MADE_UP, "1")
    set_secret("dnsToken", "made-up")
    assert lab_secrets.get(lab, "dnsToken") == "made-up"


@pytest.mark.usefixtures("public")
def test_a_real_lab_stores_nothing_under_the_public_passphrase(set_secret):
    with pytest.raises(OperationError, match="first run `make passphrase CHANGE=1"):
        set_secret("wiki.WIKI_PASSWORD", PLANTED)


@pytest.mark.integration
def test_key_stores_binary_keys_and_copies_of_env_reach_neither_git_nor_an_image(lab):
    secret = {"certs/site.pfx", "a.P12", "a.jks", "a.jks.old", "acme.json", "certs/der.key"}
    secret |= {".env copy", ".env-old", ".env_backup", "env.bak"}
    public = {".env-example", ".env_sample", "env.py", "truststore.jks", "cacerts.p12"}
    public |= {"signing.key", "vendor/test.p12"}
    compose = "services: {web: {build: .}}"
    files = dict.fromkeys({*secret, *public, "asked.jks"}, "x")
    write(lab, files | {"compose.yaml": compose, ".dockerignore": "!asked.jks"})
    key, der = Ed25519PrivateKey.generate(), serialization.Encoding.DER
    (lab.root / "notes/certs/der.key").write_bytes(
        key.private_bytes(der, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    (lab.root / "notes/signing.key").write_bytes(
        key.public_key().public_bytes(der, serialization.PublicFormat.SubjectPublicKeyInfo)
    )
    git(lab, "init")
    lab.add_path("notes")
    git(lab, "add", ".")
    staged = {name.removeprefix("notes/") for name in git(lab, "ls-files").splitlines()}
    assert staged & {*files} == public
    context = context_of(lab)
    assert {*context.secret_files} == {*map(build_context.literal, secret)}
    assert "certs/site.pfx" in "".join(lab_images.warnings({"notes": {"web": context}}))


@pytest.mark.integration
def test_the_plan_advises_neither_to_open_nor_to_commit_a_key(lab):
    mount(lab, "./certs:/certs:ro", {"certs/tls": "", "certs/a.pfx": "x", "certs/chain": "x"})
    lab.set_all({"cloudlet:stacks.notes.compose": "notes/compose.yaml"})
    for file in (lab.root / "notes/certs").iterdir():
        file.chmod(0o600)
    notes = lab.stacks().specs["notes"].notes

    def named(words):
        return [note.rpartition(": ")[2] for note in notes if words in note]

    assert named("chmod o+rX") == named("; commit them") == ["./certs/chain"]
    assert named("secret files") == ["./certs/a.pfx, ./certs/tls"] * 2


@pytest.fixture
def named(lab, monkeypatch):
    """A lab with a hostname, and so in need of a certificate authority."""
    by_hand(lab, 'ports: ["80:80"]')
    lab.set_all({"cloudlet:names.notes": "notes_web:80"})
    monkeypatch.setattr(authority, "ROOT", lab.root)
    monkeypatch.setattr(authority, "configured", lambda _: lab.lab())
    monkeypatch.setattr(passphrase, "is_public", lambda _: True)
    return lab


@pytest.mark.integration
def test_git_add_takes_no_key_of_the_simulated_labs_authority(named, monkeypatch):
    monkeypatch.setattr(authority, "is_simulated", lambda _: True)
    before = named.file.read_text()
    authority.ensure(named)
    assert named.file.read_text() == before
    made = named.lab().names.authority.get_secret_value()
    assert "PRIVATE KEY" in made
    authority.ensure(named)
    assert named.lab().names.authority.get_secret_value() == made
    git(named, "init")
    git(named, "add", ".")
    assert "PRIVATE KEY" not in git(named, "diff", "--cached")
    named.set_secret("cloudlet:authority", "written")
    assert named.lab().names.authority.get_secret_value() == "written"


def test_a_real_lab_gets_no_authority_under_the_public_passphrase(named):
    before = named.file.read_text()
    with pytest.raises(OperationError, match="first run `make passphrase CHANGE=1"):
        authority.ensure(named)
    assert named.file.read_text() == before
