"""Follows the advice about the key of a lab's secrets."""

import pytest
import yaml

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare
from cloudlet.errors import SetupError
from cloudlet.operations import new_passphrase
from cloudlet.operations.plan import preview
from cloudlet.operations.plan.model import Plan
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.environment import PASSPHRASES
from components.project.layout import Layout
from tests.support.advised import advised, arguments


def with_key(salt):
    return {"encryptionsalt": salt, "config": {it: {"secure": f"{it} by {salt}"} for it in "ab"}}


@pytest.mark.parametrize("in_state", ["old", "new"])
def test_a_preview_ends_a_change_of_the_passphrase_before_clean(tmp_path, monkeypatch, in_state):
    monkeypatch.setenv("PULUMI_OPTION_CONFIG_FILE", str(tmp_path / "Pulumi.school.yaml"))
    monkeypatch.setenv("PULUMI_BACKEND_URL", (tmp_path / "shared").as_uri())
    monkeypatch.setenv(PASSPHRASES[0], "mine")
    state = {"deployment": {"secrets_providers": {"state": {"salt": in_state}}}}
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: state)
    monkeypatch.setattr(lifecycle, "is_simulated", lambda _: False)
    monkeypatch.setattr(preview, "run", lambda name: (Plan(lab=name), 0))
    for owner, name in [(prepare, "folder"), (prepare, "pulumi"), (prepare.lab_files, "check")]:
        monkeypatch.setattr(owner, name, lambda *_, **__: None)
    stack, layout = PulumiStack.named("school"), Layout(root=tmp_path)
    stack.file.write_text(yaml.safe_dump(with_key("old")))
    (waiting := new_passphrase._waiting(stack)).parent.mkdir(parents=True)
    waiting.write_text(yaml.safe_dump(with_key("new")))
    new_passphrase._backend_record(stack).write_bytes(new_passphrase._backend_hash(stack))
    with pytest.raises(SetupError) as refusal:
        lifecycle.clean(layout)
    assert cli.main(arguments(*advised(str(refusal.value), "first run ``"))) == 0
    assert lifecycle.clean(layout) == 0
    assert yaml.safe_load(stack.file.read_text()) == with_key(in_state)
