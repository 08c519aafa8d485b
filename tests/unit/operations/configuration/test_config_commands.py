"""What `pulumi config` is told about a value's secrecy."""

import pytest

from cloudlet.operations.pulumi_cli import PulumiStack

KEY = "cloudlet:stacks.passwords.compose"


@pytest.fixture
def stack(tmp_path):
    (file := tmp_path / "Pulumi.lab.yaml").write_text("config: {}\n")
    return PulumiStack(name="lab", config_file=file)


@pytest.fixture
def calls(monkeypatch):
    made = []
    monkeypatch.setattr(PulumiStack, "_call", lambda _, *words, given: made.append((words, given)))
    return made


def test_a_plain_value_is_declared_because_pulumi_refuses_what_looks_like_a_secret(stack, calls):
    stack.set(KEY, "x7Kq9")
    stack.set_all({KEY: "x7Kq9"})
    stack.set_text(KEY, "x7Kq9")
    one, several, text = (words for words, _ in calls)
    assert {"--plaintext", KEY, "x7Kq9"} <= {*one}
    assert f"--plaintext={KEY}=x7Kq9" in several
    # Pulumi allows only one of them.
    assert {"--type=string", "--plaintext"} & {*text} == {"--type=string"}


def test_a_secret_is_encrypted_and_in_no_command_line(stack, calls):
    stack.set_secret(KEY, "sesame")
    ((words, given),) = calls
    assert {"--secret", "--plaintext"} & {*words} == {"--secret"}
    assert given == "sesame"
    assert "sesame" not in str(words)
