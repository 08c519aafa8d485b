"""Which parts of a service count as secret. test_secret_sources.py follows whole deployments."""

from dataclasses import replace

import pytest

from components.compose import Service, load, secret_marks
from components.compose.model import SecretMark
from components.services.specs import spec_secrets
from components.services.specs.fingerprints import spec_parts
from components.state import old_specs
from tests.unit.operations.plan.test_secret_sources import stacks_of

WEB = Service(name="web", image="web")


def container(**fields):
    return {"TaskTemplate": {"ContainerSpec": fields}}


def texts_at(spec, paths):
    return [text for path, text in spec_secrets.texts(spec) if path in paths]


def test_a_secret_is_traced_into_lists_maps_and_parts_of_values(tmp_path):
    lines = """
    labels: {note: "a $WORD"}
    command: [serve, $WORD]
    logging: {driver: local, options: {tag: $WORD}}
    """
    (tmp_path / ".env").write_text("WORD=sesame\n")
    _, found = stacks_of(tmp_path, "compose", lines)
    web = found.specs["shop"].services["web"]
    assert {it.key for it in web.secret_marks} == {"labels", "command", "logging"}
    assert secret_marks.marked_values([web], "logging") == {"sesame"}
    assert not secret_marks.marked_values([web], "user")


def test_an_encrypted_variable_is_traced_into_an_images_tag(tmp_path):
    _, found = stacks_of(tmp_path, "file", "", image="web:$TAG", encrypted={"TAG": "sesame"})
    assert secret_marks.marked_values(found.specs["shop"].services.values(), "image") == {"sesame"}


def test_logs_are_searched_for_secret_files_but_not_for_an_images_name():
    text = """
    services: {db: {image: postgres, secrets: [a, b, c]}}
    secrets: {a: {file: sesame}, b: {file: postgres}, c: {external: true}}
    """
    stack = load(text, source="shop.yml", stack="shop", variables={}, read=str.encode)
    assert secret_marks.searchable(stack) == {"sesame"}


def test_a_secret_is_found_with_unescaped_braces_and_an_empty_one_nowhere():
    assert secret_marks.contains("a{{b", "{{b")
    assert not secret_marks.contains("a", "")


@pytest.mark.parametrize(
    ("key", "secret", "fields", "hidden"),
    [
        ("environment", "a==", {"Env": ["KEY=a==", "B=1"]}, ["KEY=a=="]),
        ("command", "a b", {"Args": ["a b", "-xa", "b"]}, ["a b", "-xa", "b"]),
        ("extra_hosts", "db:10.0.0.1", {"Hosts": ["10.0.0.1 db"]}, ["10.0.0.1 db"]),
        (
            "volumes",
            "/a:/b",
            {"Mounts": [{"Type": "bind", "Source": "/a", "Target": "/b"}]},
            ["/a", "/b"],
        ),
    ],
)
def test_a_secret_stays_hidden_after_compose_has_split_it(key, secret, fields, hidden):
    mark = SecretMark(key=key, entry="KEY" if key == "environment" else "", value=secret)
    spec, web = container(**fields), replace(WEB, secret_marks={mark})
    assert texts_at(spec, spec_secrets.secret_paths(spec, web, ())) == hidden


def test_the_state_encrypts_secret_numbers_and_keeps_the_rest_readable():
    def spec(retries):
        own = container(Image="web", Healthcheck={"Retries": retries})
        return own | {"EndpointSpec": {"Ports": [{"PublishedPort": 80}]}}

    paths = spec_secrets.number_paths(["healthcheck", "ports", "build"])
    assert spec_secrets.encrypted(spec(4711), paths, lambda _: "encrypted") == spec("encrypted")


def test_in_an_old_state_each_key_that_had_a_secret_and_each_mount_option_is_doubtful():
    parts = spec_parts(replace(WEB, user="sesame", hostname="plain"), [], ["sesame"])
    mount = {"Target": "/d", "VolumeOptions": {"DriverConfig": {"Options": {"o": "key=1"}}}}
    spec = container(User="sesame", Hostname="plain", Mounts=[mount])
    assert texts_at(spec, old_specs.doubtful_paths(spec, parts)) == ["sesame", "key=1"]
    assert old_specs.free_texts(spec) == {"sesame", "plain", "key=1"}
