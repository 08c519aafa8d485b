"""Commands that edit the lab's file accept a deployed folder that would be refused as a new one."""

import pytest

from cloudlet.operations.configuration import stack_secrets
from cloudlet.operations.configuration.add import add
from cloudlet.operations.configuration.remove import remove
from tests.support.catalogue_samples import FileLab, encrypted
from tests.support.compose_app import ComposeApp
from tests.unit.compose.folders.test_role_rules import state_of

USES_TOKEN = {"environment": {"TOKEN": "${TOKEN:-none}"}}


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """A local run has left a journal among mirrored code."""
    app = ComposeApp(tmp_path / "app")
    app.describe("./src:/src", **USES_TOKEN)
    app.write({"src/main.py": b"1"})
    state = state_of(app.plan())
    monkeypatch.setattr(FileLab, "resources", lambda _: state)
    app.write({"src/dev.db-wal": b"1"})
    stacks = {"app": {"compose": str(app.folder)}}
    return FileLab.at(tmp_path, stacks=stacks, secrets={"TOKEN": encrypted("of the first stack")})


@pytest.mark.parametrize("labels", [{}, {"traefik.enable": "true"}])
def test_another_stack_can_be_added_and_does_not_get_the_first_ones_secret(lab, labels):
    other = ComposeApp(lab.root / "other")
    other.describe(labels=labels, **USES_TOKEN)
    add(lab, [other.folder], "", lab.root, str, yes=True)
    assert lab.written["stacks"]["other"]["labSecrets"] is False


def test_the_stack_can_get_a_secret(lab):
    assert "now sees TOKEN" in stack_secrets.set_own(lab, "app", "WORD", "open")


def test_removing_the_stack_names_its_volume(lab):
    lines = []
    remove(lab, "app", lab.root, lines.append)
    assert "stay on the phones: app_dir-src." in "".join(lines)
