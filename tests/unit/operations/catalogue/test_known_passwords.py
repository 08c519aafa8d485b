"""A template's hard-coded password becomes one secret, in each place that uses it."""

import base64
import hashlib
import hmac
import json
import re
import shutil

import pytest

from cloudlet.operations.catalogue import helpers
from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from tests.support.catalogue_samples import FileLab, everything_in, write_template

DATABASE = {"image": "postgres:17", "environment": {"POSTGRES_PASSWORD": "postgres"}}


@pytest.fixture
def lab(tmp_path):
    return FileLab.at(tmp_path, catalogue="templates")


def added(lab, services, settings="", template="app"):
    compose = services if isinstance(services, str) else json.dumps({"services": services})
    write_template(lab.root / "templates", template, compose, settings)
    return lab.add(template, "app")


def secrets(lab):
    return {key: it.get_secret_value() for key, it in lab.lab().stacks["app"].secrets.items()}


def test_a_database_and_its_clients_agree_and_users_and_hosts_stay(lab):
    values = {
        "DB_PASS": "{}",
        "URL": "postgres://postgres:{}@postgres:5432/postgres",
        "DSN": "Server=postgres;User Id=postgres;Password={};Database=postgres",
        "GO": "postgres:{}@tcp(postgres)/postgres",
        "DB_USER": "postgres",
        "DB_TYPE": "postgres",
    }
    web = {
        "image": "web",
        "environment": {name: value.format("postgres") for name, value in values.items()},
        "command": ["--user", "postgres", "--db-password", "postgres"],
        "healthcheck": {"test": "ping -U postgres -ppostgres"},
    }
    printed = added(lab, {"web": web, "postgres": DATABASE})
    (secret,) = secrets(lab).values()
    assert len(secret) == 32
    assert lab.environment("app", "postgres") == {"POSTGRES_PASSWORD": secret}
    made = lab.stacks().specs["app"].services["web"]
    assert made.environment == {name: value.format(secret) for name, value in values.items()}
    assert [*made.command] == ["--user", "postgres", "--db-password", secret]
    assert made.healthcheck.test[-1] == f"ping -U postgres -p{secret}"
    assert "warning" not in printed


@pytest.mark.parametrize(
    "line",
    [
        'user = "postgres"\npassword = "{}"',
        "CREATE USER postgres WITH PASSWORD '{}';",
        "<user>postgres</user><password>{}</password>",
        "db:\n  url: postgres://postgres:{}@postgres/postgres",
    ],
)
def test_a_mounted_file_gets_the_same_secret(lab, line):
    content = json.dumps(line.format("postgres"))
    web = {"image": "web", "volumes": ["../files/a.conf:/a.conf:ro"]}
    mounts = f'config.mounts = [{{filePath = "a.conf", content = {content}}}]'
    added(lab, {"web": web, "postgres": DATABASE}, mounts)
    (config,) = lab.stacks().specs["app"].configs.values()
    assert config.data.decode() == line.format(secrets(lab)["POSTGRES_PASSWORD"])


@pytest.mark.parametrize(
    ("written", "settings"),
    [
        ("hunter", ""),
        ("123456", ""),
        ("'${KEY:-hunter}'", ""),
        ("'${KEY}'", 'config.env = {KEY = "hunter"}'),
        ("'${ROOT_PASSWORD}'", 'variables = {a = "hunter"}\nconfig.env = ["ROOT_PASSWORD=${a}"]'),
        ("'${ROOT_PASSWORD}'", 'variables = {root_password = "hunter"}'),
    ],
)
def test_a_password_is_generated_wherever_the_template_sets_it(lab, written, settings):
    compose = "services: {web: {image: a, environment: {ROOT_PASSWORD: %s}}}"
    assert "warning" not in added(lab, compose % written, settings)
    assert [*lab.environment("app").values()] == [*secrets(lab).values()]


def test_a_password_that_means_nothing_else_is_replaced_under_any_name(lab):
    redis = {"image": "redis", "command": "redis-server --requirepass hunter22"}
    web = {"image": "web", "environment": ["REDIS_AUTH=hunter22", "AUTH=neo4j/hunter22"]}
    added(lab, {"web": web, "redis": redis})
    (secret,) = secrets(lab).values()
    assert lab.environment("app") == {"REDIS_AUTH": secret, "AUTH": f"neo4j/{secret}"}
    assert lab.stacks().specs["app"].services["redis"].command[-1] == secret


def test_different_passwords_stay_different_and_outlast_a_second_add(lab):
    other = DATABASE | {"environment": {"POSTGRES_PASSWORD": "postgres2"}}
    added(lab, {"web": DATABASE, "other": other})
    before = secrets(lab)
    assert len({*before.values()}) == 2
    assert lab.environment("app") != lab.environment("app", "other")
    lab.add("app")
    assert secrets(lab) == before


def test_switches_paths_and_unused_defaults_are_no_passwords(lab):
    values = {"ALLOW_EMPTY_PASSWORD": "yes", "PASSWORD_FILE": "/run/a", "BYPASS": "cache"}
    web = {"image": "web", "environment": values | {"URL": "${URL:-db://a:unused@db}"}}
    added(lab, {"web": web}, 'config.env = {URL = "db://db"}')
    assert secrets(lab) == {}


def test_a_secret_has_the_form_that_the_application_demands(lab):
    key = base64.b64encode(bytes(range(32))).decode()
    values = {"SECRET_KEY": key, "ADMIN_PASSWORD": "Admin123!", "JWT_SECRET": "x" * 64}
    added(lab, {"web": {"image": "web", "environment": values}})
    made = lab.environment("app")
    assert not {*made.values()} & {*values.values()}
    assert len(base64.b64decode(made["SECRET_KEY"])) == 32
    assert all(re.search(kind, made["ADMIN_PASSWORD"]) for kind in ("[A-Z]", r"\d", r"\W"))
    assert len(made["JWT_SECRET"]) == 64


def test_tokens_are_signed_with_the_generated_secret(lab):
    fixed = helpers.secret("jwt:known-key:claims", {"known-key": "known", "claims": "{}"}.get)
    settings = f"""
    variables = {{key = "known"}}
    config.env = {{JWT_SECRET = "${{key}}", FIXED = "{fixed}", MADE = "${{jwt:key}}"}}"""
    added(lab, {"web": {"image": "web", "env_file": ".env"}}, settings)
    values = lab.environment("app")
    assert values["JWT_SECRET"] != "known"
    for token in (values["FIXED"], values["MADE"]):
        signed, _, signature = token.rpartition(".")
        wanted = hmac.digest(values["JWT_SECRET"].encode(), signed.encode(), "sha256")
        assert base64.urlsafe_b64decode(signature + "==") == wanted


BCRYPT = f"$2y$10${'a' * 53}"
ARGON = f"$argon2id$v=19$m=65536,t=3,p=4${'a' * 22}${'b' * 43}"
SHA_256 = hashlib.sha256(b"known").hexdigest()


def mounting(text):
    return f'config.mounts = [{{filePath = "users.yml", content = {json.dumps(text)}}}]'


@pytest.mark.parametrize(
    ("template", "values", "settings", "reason"),
    [
        ("app", {"DB_PASSWORD": "known", "DB_HASH": SHA_256}, "", "DB_PASSWORD, whose hash"),
        ("app", {}, mounting(f'password: "{ARGON}"'), "hash in files/users.yml"),
        ("app", {}, mounting(f'- hash: "{BCRYPT}"'), "hash in files/users.yml"),
        ("app", {"USERS": f"admin:{BCRYPT}".replace("$", "$$")}, "", "hash in USERS"),
        ("app", {}, f'config.env = {{ADMIN = "{BCRYPT}"}}', "hash in ADMIN"),
        ("posthog", {"API_PASSWORD": "apipass"}, "", "API_PASSWORD, which a downloaded file"),
    ],
)
def test_a_template_is_refused_if_its_password_cannot_be_generated(
    lab, template, values, settings, reason
):
    compose = json.dumps({"services": {"clickhouse": {"image": "web", "environment": values}}})
    write_template(lab.root / "templates", template, compose, settings)
    before = everything_in(lab.root)
    with pytest.raises(OperationError, match=reason):
        lab.add(template, "app", yes=True)
    assert everything_in(lab.root) == before


def test_a_hash_in_a_comment_is_no_password(lab):
    added(lab, {"web": {"image": "web"}}, mounting(f"# For example: phil:{BCRYPT}"))


@pytest.mark.parametrize("is_moved_away", [False, True])
def test_a_stack_that_the_lab_has_keeps_a_password_that_cannot_be_generated(lab, is_moved_away):
    added(lab, {"web": {"image": "web"}})
    if is_moved_away:
        shutil.rmtree(lab.root / "apps" / "app")
    printed = added(lab, {"web": {"image": "web"}}, mounting(f"hash: {BCRYPT}"))
    assert ("hash in files/users.yml" in printed) == is_moved_away


def test_plausible_is_told_the_password_that_its_image_would_assume(lab):
    added(lab, {"plausible": {"image": "web"}, "plausible_db": DATABASE}, template="plausible")
    secret = lab.environment("app", "plausible_db")["POSTGRES_PASSWORD"]
    assert f"postgres:{secret}@" in lab.environment("app", "plausible")["DATABASE_URL"]


@pytest.fixture
def older(lab):
    """A lab whose database has the template's own password, as an older release has added it."""
    services = {"web": DATABASE | {"volumes": ["data:/data"]}}
    added(lab, compose := json.dumps({"services": services, "volumes": {"data": {}}}))
    file = lab.root / "apps" / "app" / "compose.yaml"
    file.write_text(file.read_text().rpartition("\n")[0] + "\n" + compose)
    file.with_name(".env").write_text("")
    lab.unset("cloudlet:stackSecrets")
    return lab


@pytest.mark.parametrize("is_removed", [False, True])
@pytest.mark.parametrize("is_moved_away", [False, True])
def test_a_stack_that_has_run_with_the_templates_password_keeps_it(
    older, is_removed, is_moved_away
):
    if is_removed:
        remove(older, "app", older.root, print)
    if is_moved_away:
        shutil.rmtree(older.root / "apps" / "app")
    printed = older.add("app")
    assert older.environment("app") == {"POSTGRES_PASSWORD": "postgres"}
    assert "knows the password in POSTGRES_PASSWORD;" in printed
    assert "change it inside the database, too" in printed


def test_a_folder_that_is_written_again_keeps_its_generated_password(lab):
    added(lab, {"web": DATABASE})
    before = lab.environment("app")
    shutil.rmtree(lab.root / "apps" / "app")
    lab.add("app")
    assert lab.environment("app") == before


def test_a_folder_that_needs_a_generated_password_gets_one_if_the_lab_lacks_it(lab):
    added(lab, {"web": DATABASE})
    lab.unset("cloudlet:stackSecrets")
    lab.add("app")
    assert lab.environment("app") == secrets(lab)


@pytest.mark.parametrize(
    ("written", "settings"),
    [("pa$$word", ""), ("${KEY}", 'config.env = {KEY = "pa$word"}')],
)
def test_a_password_with_a_dollar_sign_is_generated_in_each_spelling(lab, written, settings):
    database = {"image": "postgres:17", "environment": {"POSTGRES_PASSWORD": written}}
    web = {"image": "web", "environment": {"URL": "postgres://app:pa%24word@db/app"}}
    printed = added(lab, {"web": web, "db": database}, settings)
    (secret,) = secrets(lab).values()
    assert lab.environment("app", "db") == {"POSTGRES_PASSWORD": secret}
    assert lab.environment("app", "web") == {"URL": f"postgres://app:{secret}@db/app"}
    assert "knows the password" not in printed


@pytest.mark.parametrize("value", ["$$OF_IMAGE", "x$$other", "$${a}", "$$(cat /a)", "$$__file{/a}"])
def test_a_reference_that_the_container_resolves_is_no_password(lab, value):
    added(lab, {"web": {"image": "web", "environment": {"DB_PASSWORD": value, "other": "a"}}})
    assert lab.environment("app")["DB_PASSWORD"] == value.replace("$$", "$")
