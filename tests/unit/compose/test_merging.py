"""Overrides, ``include`` and ``extends`` give Compose's values, or a warning."""

from pathlib import Path

import pytest

from components.compose import ComposeError, load
from components.compose.units import SECOND
from tests.support.compose_comparison import ours
from tests.support.file_trees import write

OVERRIDE = "compose.override.yaml"
DAY = 86_400 * SECOND


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def web(keys="", more=""):
    return f"services: {{web: {{image: web, {keys}}}, {more}}}\n"


def stack(first, files=None, **variables):
    texts = {"compose.yaml": first, **(files or {})}
    write(Path.cwd(), {name: text.encode() for name, text in texts.items()})
    return ours(Path.cwd(), **variables)


def warned(spec):
    return "\n".join(spec.warnings)


@pytest.mark.parametrize(
    ("base", "context"), [("build: ./api", "sub/api"), ("build: {args: [A=1]}", "sub")]
)
def test_an_included_build_gets_its_default_context_only_after_the_merge(base, context):
    files = {"sub/base.yaml": web(base), "sub/prod.yaml": web("build: {target: prod}")}
    build = stack("include: [{path: [sub/base.yaml, sub/prod.yaml]}]", files).services["web"].build
    assert (build.context, build.target) == (context, "prod")


def test_an_extended_build_without_a_context_has_the_folder_of_the_extending_project():
    files = {"lib/base.yaml": web("build: {target: prod}")}
    spec = stack(web("extends: {file: lib/base.yaml, service: web}"), files)
    assert spec.services["web"].build.context == "."


def test_of_two_includes_the_first_wins_and_the_plan_says_so():
    files = {"a.yaml": web("user: one"), "b.yaml": web("user: two, tty: true")}
    spec = stack("include: [a.yaml, b.yaml]", files)
    assert (spec.services["web"].user, spec.services["web"].tty) == ("one", True)
    assert "b.yaml: services.web: an earlier include also sets user, and wins" in warned(spec)
    assert not stack("include: [a.yaml, b.yaml]\n" + web("user: three")).warnings


def test_an_included_definition_wins_over_the_base_of_extends():
    first = "include: [a.yaml]\n" + web("extends: db")
    files = {"a.yaml": web("user: one", "db: {image: db, user: two, tty: true}")}
    service = stack(first, files).services["web"]
    assert (service.user, service.tty) == ("one", True)


def test_a_file_that_is_included_twice_counts_once():
    spec = stack("include: [a.yaml, a.yaml]", {"a.yaml": web("group_add: [audio]")})
    assert (spec.services["web"].group_add, spec.warnings) == (("audio",), ())


ENV_FILES = {".env": "MODE=dev", "local.env": "MODE=local"}


def test_an_env_file_counts_at_its_first_place_and_the_plan_names_what_that_decides():
    files = ENV_FILES | {OVERRIDE: web("env_file: .env")}
    spec = stack(web("env_file: [.env, local.env]"), files)
    assert spec.services["web"].environment == {"MODE": "local"}
    assert "is listed twice" in warned(spec)
    assert "the value of MODE;" in warned(spec)
    assert not stack(web("env_file: [local.env, .env]")).warnings


@pytest.mark.parametrize("later", ["./.env", "!override [local.env, .env]"])
def test_an_env_file_with_a_different_spelling_or_place_wins(later):
    files = ENV_FILES | {OVERRIDE: web(f"env_file: {later}")}
    spec = stack(web("env_file: [.env, local.env]"), files)
    assert (spec.services["web"].environment, spec.warnings) == ({"MODE": "dev"}, ())


def test_a_later_file_can_make_an_env_file_optional():
    files = {OVERRIDE: web("env_file: [{path: gone.env, required: false}]")}
    assert stack(web("env_file: gone.env"), files).services["web"].environment == {}


def test_a_label_file_counts_at_its_first_place():
    files = ENV_FILES | {OVERRIDE: web("label_file: .env")}
    spec = stack(web("label_file: [.env, local.env]"), files)
    assert spec.services["web"].container_labels["MODE"] == "local"


def test_a_label_file_takes_its_variables_from_earlier_files_first():
    files = {"a": "A=first", "b": "A=second\nB=$A"}
    assert stack(web("label_file: [a, b]"), files).services["web"].container_labels["B"] == "first"


@pytest.mark.parametrize(
    ("keys", "value"),
    [("environment: [A]", "sub"), ("environment: {A: }", None), ("env_file: a.env", "none")],
)
def test_an_included_env_file_fills_only_what_it_fills_in_compose(keys, value):
    files = {"sub/c.yaml": web(keys), "sub/.env": "A=sub", "sub/a.env": "A=${A:-none}"}
    spec = stack("include: [sub/c.yaml]", files)
    assert spec.services["web"].environment.get("A") == value
    assert ("do not apply to A here" in warned(spec)) == (value != "sub")


@pytest.mark.parametrize("keys", ["environment: {DB_PASSWORD: }", "env_file: a.env"])
def test_a_password_of_an_included_project_is_never_dropped(keys):
    files = {"sub/c.yaml": web(keys), "sub/.env": "DB_PASSWORD=plum-tree"}
    files["sub/a.env"] = "DB_PASSWORD=${DB_PASSWORD:-default}"
    with pytest.raises(ComposeError, match="do not apply to DB_PASSWORD here") as raised:
        stack("include: [sub/c.yaml]", files)
    assert "plum" not in str(raised.value)
    files["sub/c.yaml"] = web("environment: {DB_PASSWORD: $DB_PASSWORD}, env_file: a.env")
    spec = stack("include: [sub/c.yaml]", files)
    assert (spec.services["web"].environment, spec.warnings) == ({"DB_PASSWORD": "plum-tree"}, ())


PASSWORDS = ["DB_PASSWORD=%s", "DATABASE_URL=postgres://app:%s@db/app"]


def refusal(first, files):
    with pytest.raises(ComposeError) as raised:
        stack(first, files)
    assert "plum" not in str(raised.value)
    return str(raised.value)


def test_a_url_never_loses_the_password_of_an_included_project():
    files = {"sub/c.yaml": web("env_file: a.env"), "sub/.env": "DB_PASSWORD=plum-tree"}
    files["sub/a.env"] = PASSWORDS[1] % "${DB_PASSWORD:-default}"
    assert "do not apply to DATABASE_URL here" in refusal("include: [sub/c.yaml]", files)


@pytest.mark.parametrize("line", PASSWORDS)
def test_a_repeated_env_file_never_decides_a_password(line):
    files = {"a.env": line % "plum-one", "b.env": line % "plum-two"}
    first = web("env_file: [a.env, b.env]")
    assert "env_file: !override" in refusal(first, files | {OVERRIDE: web("env_file: a.env")})
    spec = stack(first, {OVERRIDE: web("env_file: !override [b.env, a.env]")})
    assert spec.services["web"].environment == dict([(line % "plum-one").split("=")])


SECRETS = "secrets: {plum-one: {file: plum-one}, plum-two: {file: plum-two}}\n"
WITH_PASSWORD = [
    *(f"environment: ['{line}']" for line in PASSWORDS),
    "env_file: ./%s",
    "command: [redis-server, --requirepass, %s]",
    "secrets: [{source: %s, target: db}]",
]
PASSWORD_FILES = {name: f"DB_PASSWORD={name}" for name in ("plum-one", "plum-two")}


@pytest.mark.parametrize("keys", WITH_PASSWORD)
def test_the_order_of_includes_never_decides_a_password(keys):
    files = PASSWORD_FILES | {"a.yaml": web(keys % "plum-one"), "b.yaml": web(keys % "plum-two")}
    first = SECRETS + "include: [a.yaml, b.yaml]\n"
    assert "into the including file" in refusal(first, files)
    chosen = stack(first + web(keys % "plum-two")).services["web"]
    assert chosen == stack(SECRETS + "include: [b.yaml]").services["web"]


def test_the_order_of_includes_never_decides_the_file_of_a_secret():
    secret = "secrets: {db: {file: %s}}\n"
    files = PASSWORD_FILES | {"a.yaml": secret % "plum-one", "b.yaml": secret % "plum-two"}
    first = "include: [a.yaml, b.yaml]\n" + web("secrets: [db]")
    assert "b.yaml: secrets.db: an earlier include sets file" in refusal(first, files)
    stack(first + secret % "plum-two")


@pytest.mark.parametrize("keys", WITH_PASSWORD)
def test_an_include_never_replaces_the_password_of_a_base(keys):
    files = PASSWORD_FILES | {"a.yaml": web(keys % "plum-one"), "b.yaml": web(keys % "plum-two")}
    first, extends = SECRETS + "include: [a.yaml]\n", "extends: {file: b.yaml, service: web}"
    assert "beside this key" in refusal(first + web(extends), files)
    chosen = stack(first + web(f"{extends}, {keys % 'plum-two'}")).services["web"]
    assert chosen == stack(SECRETS + "include: [b.yaml]").services["web"]


def test_includes_that_agree_on_the_password_may_differ_otherwise():
    keys = "environment: {DB_PASSWORD: plum-one, MODE: %s}"
    spec = stack(
        "include: [a.yaml, b.yaml]", {"a.yaml": web(keys % "a"), "b.yaml": web(keys % "b")}
    )
    assert spec.services["web"].environment["MODE"] == "a"


@pytest.mark.parametrize("condition", ["service_healthy", "service_completed_successfully"])
@pytest.mark.parametrize("how", ["override", "extends"])
def test_a_later_list_of_depends_on_waits_only_for_the_start(condition, how):
    long = f"depends_on: {{db: {{condition: {condition}}}}}"
    spec = stack(web(long, "db: {image: db}"), {OVERRIDE: web("depends_on: [db]")})
    if how == "extends":
        Path(OVERRIDE).unlink()
        spec = stack(
            web("extends: a, depends_on: [db]", f"a: {{image: a, {long}}}, db: {{image: db}}")
        )
    assert spec.services["web"].depends_on_started == ("db",)


def test_a_later_config_replaces_one_at_its_default_target():
    first = web("configs: [one]") + "configs: {one: {content: a}, two: {content: b}}"
    spec = stack(first, {OVERRIDE: web("configs: [{source: two, target: /one}]")})
    assert [config.source for config in spec.services["web"].configs] == ["two"]


def test_the_last_tmpfs_of_a_target_wins_also_if_it_repeats_an_earlier_one():
    files = {"a.yaml": web("tmpfs: '/a:size=1'"), "b.yaml": "include: [a.yaml]\n"}
    files["b.yaml"] += web("tmpfs: '/a:size=2'")
    assert stack("include: [a.yaml, b.yaml]", files).services["web"].mounts[0].tmpfs_size == 1


def test_the_subnets_of_a_later_file_replace_the_earlier_ones():
    networks = "networks: {default: {ipam: {config: [{subnet: 10.%d.0.0/24}]}}}"
    spec = stack(web() + networks % 1, {OVERRIDE: networks % 2})
    assert spec.networks["default"].subnets == ("10.2.0.0/24",)


def test_the_documents_of_a_file_are_merged_like_files():
    text = f"---\n{web('user: one, tty: true')}---\n{web('user: two, tty: !reset null')}---\n"
    service = stack(text).services["web"]
    assert (service.user, service.tty) == ("two", False)
    extending = web("extends: {file: base.yaml, service: web}")
    assert stack(extending, {"base.yaml": text}).services["web"] == service


def test_the_limit_on_values_counts_all_documents_together():
    rows = ["x-a: &a [0, 0, 0, 0, 0, 0, 0, 0, 0, 0]"]
    rows += [f"x-{new}: &{new} [{', '.join([f'*{old}'] * 10)}]" for old, new in ("ab", "bc", "cd")]
    with pytest.raises(ComposeError, match="more than 100000 values"):
        stack("\n---\n".join(["\n".join(rows)] * 10))


def test_durations_have_days_and_weeks_only_where_docker_takes_them():
    text = web("stop_grace_period: 1w2d, healthcheck: {test: ok, interval: 1d}")
    service = stack(text).services["web"]
    assert (service.stop_grace_period, service.healthcheck.interval) == (9 * DAY, DAY)
    with pytest.raises(ComposeError, match="not a duration"):
        load(text, source="s.yml", stack="s", variables={}, read=lambda _: b"")


def test_an_extra_host_may_have_several_addresses():
    hosts = stack(web("extra_hosts: ['nas=10.0.0.1,[::2]']")).services["web"].extra_hosts
    assert hosts == (("nas", "10.0.0.1"), ("nas", "::2"))


def test_a_filter_of_the_build_cache_is_ignored_with_a_warning():
    assert "build.no_cache_filter" in warned(stack(web("build: {no_cache_filter: deps}")))


@pytest.mark.parametrize(("options", "is_read_only"), [("ro,rw", False), ("rw,ro", True)])
def test_the_last_option_of_a_mount_wins(options, is_read_only):
    spec = stack(web(f"volumes: ['data:/a:{options}']") + "volumes: {data: }")
    assert spec.services["web"].mounts[0].read_only == is_read_only


@pytest.mark.parametrize("size", ["0", "'0'", "0m"])
def test_shared_memory_of_size_zero_is_unset(size):
    assert stack(web(f"shm_size: {size}")).services["web"].mounts == ()


@pytest.mark.parametrize(
    ("mount", "volume"), [("/srv/app:ro", "app_root-srv-app"), ("./cache", "app_of-web-cache")]
)
def test_a_relative_target_gets_a_warning_and_keeps_its_volume(mount, volume):
    spec = stack(web(f"volumes: ['{mount}']"))
    assert "the target is no absolute path" in warned(spec)
    assert spec.services["web"].mounts[0].source == volume


@pytest.mark.parametrize(
    ("keys", "place"),
    [
        ("working_dir: '${PWD}/src'", "services.web.working_dir: ${PWD}"),
        ("environment: [HOME]", "services.web.environment[0]: ${HOME}"),
        ("command: 'run --dir=$HOME/.cache'", "services.web.command: ${HOME}"),
        ("build: {args: {A: $DEEPER}}", "services.web.build.args.A: ${PWD}"),
        ("env_file: a.env", "a.env: CACHE: ${HOME}"),
        ("volumes: ['./src:${PWD}/src']", "volumes[0]: in the mount's target, ${PWD}"),
        ("volumes: ['./src:/host$HOME']", "volumes[0]: in the mount's target, ${HOME}"),
    ],
)
def test_the_plan_names_each_key_that_sends_pwd_or_home_to_a_container(keys, place):
    files = {".env": "DATA=$PWD/data\nDEEPER=$DATA/more", "a.env": "CACHE=$HOME/.cache"}
    assert place in warned(stack(web(keys), files))
    assert "becomes" not in warned(stack(web(keys), PWD="/srv", HOME="/root"))


def test_a_stack_file_gets_that_warning_too():
    spec = load(web("working_dir: $HOME"), source="s", stack="s", variables={}, read=lambda _: b"")
    assert "services.web.working_dir: ${HOME}" in warned(spec)


def test_a_target_in_home_is_refused_with_the_reason():
    with pytest.raises(ComposeError, match=r'\$\{HOME\} becomes "~"'):
        stack(web("volumes: ['./cache:${HOME}/.cache']"))


def test_pwd_in_a_local_path_or_an_overridden_value_gets_no_warning():
    keys = "volumes: ['${PWD}/d:/d'], build: $PWD, env_file: $PWD/a.env, working_dir: $PWD"
    files = {"a.env": "HOME=/home/app", OVERRIDE: web("working_dir: /app")}
    assert 'becomes "' not in warned(stack(web(keys), files))


def test_pwd_in_an_included_file_keeps_its_volume_and_the_plan_names_the_difference():
    spec = stack("include: [sub/c.yaml]", {"sub/c.yaml": web("volumes: ['${PWD}/data:/d']")})
    assert spec.services["web"].mounts[0].source == "app_dir-sub-data"
    assert "${PWD} means sub here" in warned(spec)


@pytest.mark.parametrize(
    ("top", "env", "name"),
    [("", "COMPOSE_PROJECT_NAME=shop", "${COMPOSE_PROJECT_NAME}"), ("name: shop\n", "", "shop")],
)
def test_names_with_the_projects_name_resolve_or_get_a_warning(top, env, name):
    keys = f"environment: ['DB={name}-db-1'], labels: ['net={name}_default']"
    spec = stack(top + web(keys, "db: {image: db}"), {".env": env})
    assert "shop-db-1" in spec.services["db"].attachments[0].aliases
    assert f"mentions {name}_default, but on the phones its name is app_default" in warned(spec)


@pytest.mark.parametrize(("env", "name"), [("COMPOSE_PROJECT_NAME=shop", "shop"), ("", "app")])
def test_a_volume_that_is_named_after_the_project_keeps_its_name(env, name):
    top = "name: other\nvolumes: {data: {name: '${COMPOSE_PROJECT_NAME}_data'}}\n"
    spec = stack(top + web("volumes: ['data:/d']"), {".env": env})
    assert spec.services["web"].mounts[0].source == f"{name}_data"
