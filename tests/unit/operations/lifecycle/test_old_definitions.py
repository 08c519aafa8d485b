"""A state of the first release loses the variables that it has as plain text."""

import copy
import json

import pytest

from cloudlet.operations.backup import archive
from components.state import secrets
from tests.support.lab.harness import BACKUP_PASSPHRASE
from tests.support.lab.released import RECORDED

pytestmark = pytest.mark.integration


def test_only_cloudlets_services_lose_their_definition_and_only_once():
    state = archive.read(RECORDED / "backup.tar.gz.age", lambda: BACKUP_PASSPHRASE).state
    saved = state["deployment"]["resources"]
    services = [it for it in saved if it["type"] == "docker:index/service:Service"]
    greeting = next(it for it in services if "GREETING" in json.dumps(it["inputs"]))
    saved.append(users_own := copy.deepcopy(greeting) | {"id": "of-the-user"})
    assert secrets.has_definitions(saved)
    secrets.remove_definitions(state)
    assert not secrets.has_definitions(saved)
    assert {key for it in services for key in it["inputs"]["taskSpec"]["containerSpec"]} == {
        "image"
    }
    assert "GREETING" in json.dumps(users_own["inputs"])
