"""A stack that runs with a lab's secret keeps it, although its .env has a different value."""

import json

import pytest

from cloudlet.operations import last_deployed
from cloudlet.program import stack_files
from components.compose import ComposeError
from components.state.saved_state import UnreadableStateError
from tests.support.catalogue_samples import FileLab, encrypted

COMPOSE = """
services:
  db: {image: db, environment: [DB_PASSWORD]}
  web: {image: web, environment: {URL: "pg://me:${DB_PASSWORD}@db", HOST: "${PIN}"}}
"""


def secret(value):
    return {"4dabf18193072939515e22adb298388d": "1b47", "plaintext": json.dumps(value)}


@pytest.fixture(params=[False, True], ids=["one secret", "nested secrets"])
def deploy(tmp_path, monkeypatch, request):
    """Loads the lab after an `up` that has given the services these variables."""
    (tmp_path / "compose.yaml").write_text(COMPOSE)
    (tmp_path / ".env").write_text("DB_PASSWORD=own-value\n")
    secrets = {"DB_PASSWORD": encrypted("of-the-lab"), "PIN": encrypted("4711")}
    lab = FileLab.at(tmp_path, secrets=secrets, stacks={"notes": {"compose": "compose.yaml"}})

    def rollout(service, variables):
        # The recorded states have the whole list as one secret.
        container = {"Env": secret([*map(secret, variables)] if request.param else variables)}
        inputs = {"service": service, "spec": {"TaskTemplate": {"ContainerSpec": container}}}
        return {"type": "pulumi-python:dynamic/cloudlet:Rollout", "inputs": inputs}

    def decrypted(deployed):
        if deployed is None:
            raise UnreadableStateError("school", "wrong passphrase")
        return [rollout(*item) for item in deployed.items()]

    def load(deployed):
        monkeypatch.setattr(FileLab, "decrypted_resources", lambda _: decrypted(deployed))
        return stack_files.stacks(lab.lab(), tmp_path, last_deployed.of_stack(lab, lab.lab()))

    return load


@pytest.mark.parametrize(
    "deployed",
    [
        {"notes_db": ["DB_PASSWORD=of-the-lab"], "notes_web": ["URL=pg://me:of-the-lab@db"]},
        {"notes_db": ["DB_PASSWORD=of-the-lab"], "notes_web": ["URL=pg://me:of-the-lab@old"]},
    ],
)
def test_the_deployed_value_stays_with_a_warning(deploy, deployed):
    specs, warnings = deploy(deployed)
    assert specs["notes"].services["db"].environment == {"DB_PASSWORD": "of-the-lab"}
    (warning,) = (line for line in warnings if "DB_PASSWORD" in line)
    assert "labSecrets: [DB_PASSWORD, PIN] under stacks.notes" in warning
    assert "of-the-lab" not in warning


@pytest.mark.parametrize(
    "deployed",
    [
        {},
        None,
        {"notes_db": ["DB_PASSWORD=own-value"], "notes_web": ["HOST=4711"]},
        {"notes_db": ["DB_PASSWORD=an-earlier-one", "USER=of-the-lab"]},
        {"notes_db": ["DB_PASSWORD=own-value"], "notes_web": ["URL=pg://me:of-the-lab@db"]},
        {"other_db": ["DB_PASSWORD=of-the-lab"]},
    ],
)
def test_without_that_record_the_refusal_has_the_line_to_add(deploy, deployed):
    with pytest.raises(ComposeError, match=r"labSecrets: \[DB_PASSWORD, PIN\] under stacks.notes"):
        deploy(deployed)
