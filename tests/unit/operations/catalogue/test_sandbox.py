"""A template gets nothing outside its own stack: not at `add`, and not at a later `up`."""

import sys

import pytest

from cloudlet.operations.errors import OperationError
from components.compose import ComposeError
from tests.support.catalogue_samples import FileLab, encrypted, everything_in, write_template

PRIVATE = "only-for-the-owner"
OUT = "leads out of apps/app"
NOT_OWN = "is not the stack's own"


def web(keys, more=""):
    return f"services: {{web: {{image: web, {keys}}}}}\n{more}"


# ROOT is the lab's folder.
REFUSED = [
    (web("env_file: ../../private.env"), OUT),
    (web("env_file: ROOT/private.env"), OUT),
    (web("env_file: [{path: files/../../../private.env, required: false}]"), OUT),
    (web("label_file: ../../private.env"), OUT),
    (web("volumes: ['../../private.env:/p']"), OUT),
    (web("volumes: ['${PWD}/..:/p']"), OUT),
    (web("extends: {file: ../../shop.yml, service: web}"), OUT),
    ("include: [../../shop.yml]", OUT),
    (web("secrets: [s]", "secrets: {s: {file: ROOT/private.env}}"), OUT),
    (web("configs: [s]", "configs: {s: {file: ../../private.env}}"), OUT),
    (web("build: ../.."), OUT),
    (web("build: '~'"), OUT),
    (web("build: {context: ., dockerfile: ROOT/private.env}"), OUT),
    (web("secrets: [s]", "secrets: {s: {environment: PRIVATE}}"), '"PRIVATE" is not defined'),
    (web("secrets: [shop_key]", "secrets: {shop_key: {external: true}}"), NOT_OWN),
    (web("configs: [c]", "configs: {c: {name: shop_c, content: x}}"), NOT_OWN),
    (web("volumes: ['data:/d']", "volumes: {data: {name: shop_data}}"), NOT_OWN),
    (web("volumes: ['data:/d']", "volumes: {data: {name: app_/../shop_data}}"), NOT_OWN),
    (web("volumes: ['two_data:/d']", "volumes: {two_data: }"), NOT_OWN),
    (web("networks: [shop_default]", "networks: {shop_default: {external: true}}"), NOT_OWN),
]
PRIVILEGES = {
    "/var/run/docker.sock": web("volumes: ['/var/run/docker.sock:/s:ro']"),
    "/": web("volumes: ['/:/host']"),
    "/etc": web("volumes: ['/etc/localtime/..:/host:ro']"),
    "/root": web(
        "volumes: ['data:/d']",
        "volumes: {data: {driver_opts: {type: none, o: bind, device: /root}}}",
    ),
    "/dev/null": web(
        "volumes: ['data:/d']",
        "volumes: {data: {driver_opts: {type: overlay, o: 'lowerdir=/etc', device: /dev/null}}}",
    ),
    "SYS_ADMIN": web("cap_add: [CHOWN, cap_sys_admin]"),
    "host-network": web("network_mode: host"),
}


@pytest.fixture
def lab(tmp_path):
    (tmp_path / "private.env").write_text(f"PRIVATE={PRIVATE}\n")
    (tmp_path / "shop.yml").write_text(web(""))
    return FileLab.at(
        tmp_path,
        catalogue="templates",
        registry={"phone": "phone-1"},
        stacks={name: {"file": "shop.yml"} for name in ("shop", "app_two")},
        secrets={"PRIVATE": encrypted(PRIVATE)},
        stackSecrets={"shop": {"OF_SHOP": encrypted(PRIVATE)}},
    )


def refused(lab, compose, settings="", *, yes=True):
    write_template(lab.root / "templates", "app", compose, settings)
    before = everything_in(lab.root)
    with pytest.raises(OperationError) as error:
        lab.add("app", yes=yes)
    assert everything_in(lab.root) == before
    assert PRIVATE not in str(error.value)
    return str(error.value)


def added(lab, compose, settings=""):
    write_template(lab.root / "templates", "app", compose, settings)
    lab.add("app", yes=True)
    return lab.root / "apps" / "app"


@pytest.mark.parametrize(("compose", "reason"), REFUSED)
def test_add_and_up_refuse_what_lies_outside_the_stack(lab, compose, reason):
    compose = compose.replace("ROOT", str(lab.root))
    assert reason in refused(lab, compose)
    folder = added(lab, web(""))
    (folder / "compose.yaml").write_text(compose)
    with pytest.raises(ComposeError, match=reason):
        lab.stacks()


def test_a_link_in_the_folder_is_not_followed_out_of_it(lab):
    folder = added(lab, web("volumes: ['./later:/later']"))
    (folder / "later").symlink_to(lab.root / "private.env")
    with pytest.raises(ComposeError, match=OUT):
        lab.stacks()


def test_no_variable_has_a_value_of_the_shell_the_lab_or_a_different_stack(lab, monkeypatch):
    monkeypatch.setenv("OF_SHELL", PRIVATE)
    text = "${PRIVATE}${OF_SHOP}${OF_SHELL}"
    compose = web(f"env_file: .env, environment: [PRIVATE, OF_SHOP, OF_SHELL, 'A={text}']")
    added(lab, compose, f'config.env = {{B = "{text}"}}')
    assert lab.environment("app") == {"A": "", "B": ""}


def test_a_placeholder_gets_no_secret_of_the_lab(lab):
    settings = 'config.mounts = [{filePath = "a", content = "{{cloudlet.PRIVATE}}"}]'
    assert "PRIVATE has no value" in refused(lab, web("volumes: ['../files/a:/a']"), settings)


@pytest.mark.parametrize("path", ["../.env", "/../../../private.env", ".git/config", ".", "a\\nb"])
def test_a_mount_is_written_only_below_files(lab, path):
    settings = f'config.mounts = [{{filePath = "{path}", content = "x"}}]'
    assert "is not a plain file" in refused(lab, web(""), settings)


GROWING = "".join(f'v{n} = "${{v{n + 1}}}${{v{n + 1}}}"\n' for n in range(60))


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ("[variables", "not valid TOML"),
        ("config.domains = [{port = 'many'}]", "config.domains.0.port"),
        ("config.domains = [{serviceName = 'nobody'}]", "no service app_nobody"),
        (f"[variables]\n{GROWING}", "larger than 1 MiB"),
        ("variables.a = '${password:999999999}'", "longer than 1024"),
        ("variables.a = '${timestamps:soon}'", "soon"),
        ('variables.a = "\\u0000PRIVATE\\u0000"', "NUL"),
        ("config.mounts = [{filePath = 'a'}, {filePath = 'a/b'}]", "cannot be written"),
    ],
)
def test_a_broken_template_gets_its_cause(lab, settings, reason):
    assert reason in refused(lab, web(""), settings)


@pytest.mark.parametrize("name", PRIVILEGES)
def test_a_privilege_needs_a_yes_and_stays_in_the_labs_file(lab, name, capsys):
    assert "no terminal for this question" in refused(lab, PRIVILEGES[name], yes=False)
    assert "app asks for more than its containers:\n  app_web " in capsys.readouterr().out
    added(lab, PRIVILEGES[name])
    assert lab.written["stacks"]["app"]["allow"] == [name]
    lab.stacks()
    lab.unset("cloudlet:stacks.app.allow")
    with pytest.raises(ComposeError, match=f"write {name} under stacks.app.allow"):
        lab.stacks()


def test_a_person_answers_the_question(lab, monkeypatch):
    answers = iter(["no", "yes"])
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda _: next(answers))
    assert refused(lab, PRIVILEGES["/"], yes=False) == "nothing was done"
    assert "has the stack app" in lab.add("app")


def test_a_build_needs_a_yes(lab, capsys):
    settings = 'config.mounts = [{filePath = "Dockerfile", content = "FROM busybox:1"}]'
    refused(lab, web("build: ../files"), settings, yes=False)
    assert "run in a container on your computer" in capsys.readouterr().out


def test_the_time_zone_and_data_folders_need_no_answer(lab):
    compose = web("volumes: ['/etc/localtime:/etc/localtime:ro', '/srv/app:/data', '~/x:/x']")
    write_template(lab.root / "templates", "app", compose)
    assert "has the stack app" in lab.add("app")
