"""Mistakes that the compose specification accepts."""

import pulumi
import pytest

from components import compose
from tests.support.home_lab import read, warned


def test_a_role_among_the_bind_options_is_a_warning(tmp_path):
    mount = "{type: bind, source: ./www, target: /www, bind: {x-cloudlet-role: import}}"
    assert "write it beside source" in warned(read(tmp_path, f"volumes: [{mount}]"))


@pytest.mark.parametrize("key", ["cap_add", "cap_drop"])
def test_a_misspelt_capability_is_a_warning(tmp_path, key):
    assert "did you mean NET_ADMIN?" in warned(read(tmp_path, f"{key}: [NET_ADMN]"))
    assert "capability" not in warned(read(tmp_path, f"{key}: [all, cap_chown, NET_RAW]"))


@pytest.mark.parametrize("key", ["timeout", "timezone", "sticky"])
def test_a_guessed_extension_gets_the_place_of_its_setting(tmp_path, key):
    assert f"ignores this key; write {key}" in warned(read(tmp_path, f"x-cloudlet-{key}: 1"))


def load(services):
    text = f"services: {{{services}}}"
    return compose.load(text, source="a.yml", stack="a", variables={}, read=str, builds=True)


@pytest.mark.parametrize("key", ["timeout", "timezone"])
def test_a_jobs_key_beside_its_schedule_gets_its_place(key):
    with pytest.raises(compose.ComposeError, match=f"x-cloudlet-schedule.{key}"):
        load(f"job: {{image: a, x-cloudlet-schedule: '0 3 * * *', {key}: 1h}}")


def test_a_different_tag_of_a_built_image_is_a_warning():
    spec = load("web: {build: ., image: app}, worker: {image: 'app:v2'}, db: {image: db}")
    (warning,) = (it for it in spec.warnings if "web builds a different tag" in it)
    assert "services.worker.image" in warning


def only_error(tmp_path, line):
    with pytest.raises(pulumi.RunError) as raised:
        read(tmp_path, line)
    (problem,) = str(raised.value).splitlines()
    return problem


@pytest.mark.parametrize(
    ("mount", "advice"),
    [
        ("./www:/www:import", "x-cloudlet-role: import"),
        ("'./www:/www:ro,mirror'", "x-cloudlet-role: mirror"),
        ("{type: bind, source: ./www, target: /www, x-role: import}", "write x-cloudlet-role"),
    ],
)
def test_a_role_that_is_ignored_gets_the_right_syntax(tmp_path, mount, advice):
    assert advice in warned(read(tmp_path, f"volumes: [{mount}]"))


def test_a_role_without_its_prefix_gets_the_full_key(tmp_path):
    line = "volumes: [{type: bind, source: ./www, target: /www, role: import}]"
    assert only_error(tmp_path, line).endswith("write x-cloudlet-role")


def test_a_mount_without_a_type_is_not_told_to_drop_its_role(tmp_path):
    line = "volumes: [{source: ./www, target: /www, x-cloudlet-role: import}]"
    assert "has no type" in only_error(tmp_path, line)


def test_a_writable_release_gets_advice_that_fits_the_long_syntax(tmp_path):
    (tmp_path / "www").mkdir()
    (tmp_path / "www/index.html").write_text("hello")
    mount = "{type: bind, source: ./www, target: /www, read_only: false, x-cloudlet-role: release}"
    assert "read_only: true" in only_error(tmp_path, f"volumes: [{mount}]")


@pytest.mark.parametrize("mount", ["./www: /www", "data: /data:ro"])
def test_a_space_in_a_short_mount_is_named(tmp_path, mount):
    assert "remove the space" in only_error(tmp_path, f"volumes: [{mount}]")


@pytest.mark.parametrize(
    ("test", "advice"),
    [
        ("CMD curl -f localhost", "remove the first word"),
        ("[CMD, curl -f localhost]", "write CMD-SHELL instead of CMD"),
        ("[CMD-SHELL, curl, -f, localhost]", "write the whole command as one item"),
    ],
)
def test_a_health_check_that_would_not_run_as_written_is_a_warning(tmp_path, test, advice):
    assert advice in warned(read(tmp_path, f"healthcheck: {{test: {test}}}"))


@pytest.mark.parametrize(
    "test",
    ["curl -f web", "[CMD, /check]", "[CMD, sh, -c, curl web]", "[CMD-SHELL, curl $$0, web]"],
)
def test_a_correct_health_check_gets_no_warning(tmp_path, test):
    assert "healthcheck" not in warned(read(tmp_path, f"healthcheck: {{test: {test}}}"))
