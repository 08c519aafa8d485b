"""No unset variable leaves a service open, and an unused account needs no value."""

import json
from dataclasses import replace

import pytest

from components.compose import ComposeError
from components.compose.model import ImageVolumes
from components.stacks import lost_credentials
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.last_deployment import LastDeployment
from components.storage.folders.stack_source import StackSource

EMPTY = "a password, key or token would be empty"


@pytest.fixture(params=["file", "compose"])
def load(request, tmp_path):
    def loaded(environment, variables=None, **keys):
        web = {"image": "web", "environment": environment, **keys}
        (file := tmp_path / "compose.yaml").write_text(json.dumps({"services": {"web": web}}))
        return StackSource(
            name="notes",
            files=[file],
            as_compose=request.param == "compose",
            variables=variables or {},
            origins={},
            folder=AppFolder(tmp_path, tmp_path),
            root=tmp_path,
        ).load(builds=False)

    return loaded


def spellings(name):
    return [{name: f"${{{name}}}"}, [f"{name}=${{OTHER}}"], [name], {name: None}]


@pytest.mark.parametrize(
    "name",
    [
        *(
            "ADMIN_PASSWORD",
            "ADMIN_TOKEN",
            "API_KEY",
            "QDRANT__SERVICE__API_KEY",
            "MAIL_SECRET_KEY",
        ),
        *("MAIL_DB_PASSWORD", "MAIL_ADMIN_PASSWORD", "ADMIN_MAIL_PASSWORD", "OIDC_CLIENT_SECRET"),
        *(
            "STRIPE_WEBHOOK_SECRET",
            "SLACK_SIGNING_SECRET",
            "TELEGRAM_SECRET_TOKEN",
            "GITHUB_SECRET",
        ),
        *("WEBHOOK_GITHUB_TOKEN", "AWS_SECRET_ACCESS_KEY", "SENTRY_SECRET_KEY"),
    ],
)
def test_a_credential_that_may_guard_the_service_needs_a_value(load, name):
    for environment in spellings(name):
        with pytest.raises(ComposeError, match=EMPTY) as refused:
            load(environment)
        assert len(refused.value.problems) == 1


@pytest.mark.parametrize(
    "keys",
    [
        {"environment": {"POSTGRES_PASSWORD": "${SMTP_PASSWORD}"}},
        {"environment": {"A": "${SMTP_PASSWORD}${DB_PASSWORD}"}},
        {"environment": {"URL": "postgres://me:${SMTP_PASSWORD}@db"}},
        {"environment": {}, "command": "redis-server --requirepass '${SMTP_PASSWORD}'"},
        {"environment": {}, "labels": {"environment": "${DB_PASSWORD}"}},
    ],
)
def test_the_variable_of_an_account_guards_nothing_else(load, keys):
    with pytest.raises(ComposeError, match=EMPTY):
        load(**keys)


def test_a_misspelt_name_of_an_account_is_refused(load):
    for environment in ({"SMTP_PASSWORD": "${SMTP_PASSWORD}"}, ["SMTP_PASSWORD"]):
        with pytest.raises(ComposeError, match="did you mean SMTP_PASWORD"):
            load(environment, {"SMTP_PASWORD": "x"})


@pytest.mark.parametrize(
    "name",
    [
        *("SMTP_PASSWORD", "N8N_SMTP_PASS", "EMAIL_HOST_PASSWORD", "GITEA__mailer__PASSWD"),
        *("MAPBOX_TOKEN", "OPENAI_API_KEY", "STRIPE_SECRET_KEY", "GOOGLE_CLIENT_SECRET"),
        *("TELEGRAM_BOT_TOKEN", "CF_DNS_API_TOKEN", "OPENAI_MAX_TOKEN", "TEMPORAL_CLIENT_KEY"),
        "SENTRY_AUTH_TOKEN",
    ],
)
def test_an_account_somewhere_else_needs_no_value(load, name):
    for environment in spellings(name):
        spec = load(environment)
        assert not spec.services["web"].environment.get(name)
        assert "has no value" in "".join(spec.warnings)


def test_the_url_of_a_mail_server_needs_no_password(load):
    spec = load({"MAILER_DSN": "smtp://me:${SMTP_PASSWORD}@mail"})
    assert spec.services["web"].environment == {"MAILER_DSN": "smtp://me:@mail"}


@pytest.mark.parametrize(
    ("image", "name"),
    [
        ("vaultwarden/server:1.36.0", "ADMIN_TOKEN"),
        ("registry.example.org/rocketchat/rocket.chat:8", "REG_TOKEN"),
        ("n8nio/n8n:latest", "N8N_USER_MANAGEMENT_JWT_SECRET"),
    ],
)
def test_an_images_optional_token_needs_a_value_only_in_other_images(load, image, name):
    assert load([name], image=image).optional_credentials == {"web": {name: name}}
    with pytest.raises(ComposeError, match=EMPTY):
        load([name], image=image.replace(":", "2:"))


def test_a_name_without_a_value_takes_its_variable_or_keeps_the_images_value(load):
    spec = load(["ADMIN_PASSWORD", "TZ"], {"ADMIN_PASSWORD": "x"})
    assert spec.services["web"].environment == {"ADMIN_PASSWORD": "x"}
    assert "variable TZ has no value" in "".join(spec.warnings)


@pytest.mark.parametrize("environment", spellings("SMTP_PASSWORD"))
@pytest.mark.parametrize(
    ("deployed", "words"),
    [
        ({"notes_web": ["SMTP_PASSWORD=planted"]}, "would lose the SMTP_PASSWORD"),
        ({}, "cannot be decrypted"),
        ({"notes_web": ["SMTP_PASSWORD=", "A=1"]}, ""),
        ({"notes_web": [], "notes_db": ["SMTP_PASSWORD=planted"]}, ""),
    ],
)
def test_a_deployed_service_does_not_lose_its_account(load, environment, deployed, words):
    specs = [load(environment)]
    last = LastDeployment(services={"notes_web": ImageVolumes()}, environments=lambda: deployed)
    problems = lost_credentials.problems(specs, last)
    assert [words in line and "planted" not in line for line in problems] == [True] * bool(words)
    assert lost_credentials.problems(specs, replace(last, services={})) == []


def test_the_state_is_decrypted_only_for_an_unset_account(load):
    last = LastDeployment(services={"notes_web": ImageVolumes()}, environments=pytest.fail)
    assert lost_credentials.problems([load({"SMTP_PASSWORD": "${SMTP_PASSWORD:-}"})], last) == []


def test_no_message_shows_a_password_after_a_colon(load):
    assert "my_secret" not in "".join(load(["PASSWORD:my_secret"]).warnings)
