"""What a killed run had begun is read from the state that it left."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_files import check_command
from cloudlet.lab_file.lab_location import Invocation, parse_invocation, plain_state_file
from cloudlet.pulumi_run.recovery import _unfinished, prepare
from cloudlet.pulumi_run.short_commands import PulumiCli

ENCRYPTED = "v1:AAAAAAAAAAAAAAAA:YQ=="


def cli(folder):
    about = Invocation(command="up", project="cloudlet", stack="dev", directory=Path())
    return PulumiCli("", {"PULUMI_BACKEND_URL": folder.as_uri()}, about)


def deployment(folder):
    return cli(folder).read_state()


def state(folder: Path, **operations: str) -> Path:
    pending = [
        {"resource": {"urn": f"urn:pulumi:dev::cloudlet::some:Type::{name}"}, "type": kind}
        for name, kind in operations.items()
    ]
    path = folder / ".pulumi" / "stacks" / "cloudlet" / "dev.json"
    path.parent.mkdir(parents=True)
    path.write_text(json.dumps({"checkpoint": {"latest": {"pending_operations": pending}}}))
    return folder


def test_what_was_being_created_is_distinguished_from_what_was_being_deleted(
    tmp_path: Path,
) -> None:
    folder = state(tmp_path, web="creating", db="deleting", proxy="updating")
    assert _unfinished(deployment(folder), ("creating",)) == ["web"]
    assert _unfinished(deployment(folder), ("updating", "deleting")) == [
        "db",
        "proxy",
    ]


def test_a_stack_that_was_never_deployed_has_nothing_unfinished(tmp_path: Path) -> None:
    path = state(tmp_path) / ".pulumi" / "stacks" / "cloudlet" / "dev.json"
    path.write_text(json.dumps({"version": 3, "checkpoint": {"latest": None}}))
    assert _unfinished(deployment(tmp_path), ("creating",)) == []


def test_a_service_that_the_provider_could_not_read_back_is_refreshed(tmp_path: Path) -> None:
    path = state(tmp_path) / ".pulumi" / "stacks" / "cloudlet" / "dev.json"
    kind = "docker:index/service:Service"
    resources = [
        {"urn": f"urn:pulumi:dev::cloudlet::{kind}::{name}", "type": kind, "initErrors": errors}
        for name, errors in {"web": ["timeout"], "db": None}.items()
    ]
    path.write_text(json.dumps({"checkpoint": {"latest": {"resources": resources}}}))
    assert prepare(cli(tmp_path)) == ["Pulumi's state still has an error from the creation of web"]


def test_a_stack_whose_file_is_gone_is_reported_before_pulumi_misses_its_keys(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet")
    monkeypatch.delenv("PULUMI_OPTION_CONFIG_FILE", raising=False)
    known = plain_state_file(tmp_path, "cloudlet", "school")
    known.parent.mkdir(parents=True)
    known.touch()
    for command in ("up", "preview"):
        with pytest.raises(SetupError, match=r"there is no Pulumi\.school\.yaml: write one"):
            check_command(parse_invocation([command, "--stack", "school"], tmp_path), tmp_path)
    # These need none, and what runs must be got rid of.
    check_command(parse_invocation(["destroy", "--stack", "school"], tmp_path), tmp_path)
    (tmp_path / "elsewhere.yaml").touch()
    other = ["up", "--config-file", "elsewhere.yaml"]
    check_command(parse_invocation([*other, "--stack", "school"], tmp_path), tmp_path)
    (tmp_path / "Pulumi.school.yaml").write_text("config:")
    check_command(parse_invocation(["up", "--stack", "school"], tmp_path), tmp_path)


@pytest.mark.parametrize(
    ("text", "told"),
    [
        (
            "config:\n  cloudlet:phones\n    a: {}\n",
            "line 3, column 6: .* of the line before, and the colon there, or quote .*",
        ),
        ("config:\n\tcloudlet:phones:\n", "line 2: a tab as indentation; write spaces"),
        (
            "config:\n  cloudlet:wifi: {ssid: a\n  x: y\n",
            "line 2, column 18: .* the { is not closed",
        ),
        ("config:\n  a:b: 1\n  a:b: 2\n", "line 3, column 3: .* the key a:b is given twice"),
        ("config:\n  a:b: !Sesame\n", "line 2, column 8: a value that begins with ! .* quotes$"),
        ("config:\n  a:b: [!!Sesame x]\n", "line 2, column 9: a value that begins with ! .*"),
        ("config:\n  a:b: &Sesame\n", "line 2, column 8: a value that begins with ! or & .*"),
        ("config:\n  a:b: {c: !Sesame}\n", "line 2, .* begins with ! must be in quotes"),
        ("config:\n  a:b: !Sesa!me\n", "line 2, .* begins with ! must be in quotes"),
    ],
)
def test_a_labs_file_that_is_no_yaml_gets_the_line_and_the_remedy(
    tmp_path: Path, text: str, told: str
) -> None:
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    lab = tmp_path / "Pulumi.dev.yaml"
    lab.write_text(text)
    for command in ("up", "preview", "destroy"):
        with pytest.raises(SetupError, match=rf"^Pulumi\.dev\.yaml: {told}"):
            check_command(parse_invocation([command], tmp_path), tmp_path)
    lab.write_text("config:\n  1: [a, &x {b: 'c'}, !!str 1, =, {<<: *x}, {d: }, &y '']\n")
    check_command(parse_invocation(["up"], tmp_path), tmp_path)


@pytest.mark.parametrize("key", ["cloudlet:phones", '"cloudlet:phones"'])
def test_a_project_with_another_name_learns_which_name_its_labs_need(
    tmp_path: Path, key: str
) -> None:
    """Pulumi itself only says that the keys `phones` and `ssh` are missing."""
    (tmp_path / "Pulumi.yaml").write_text("name: drawer\nconfig: {phones: {type: object}}\n")
    lab = tmp_path / "Pulumi.dev.yaml"
    lab.write_text(f"config:\n  {key}:\n    phone-1: {{}}\n")
    with pytest.raises(SetupError, match="Write `name: cloudlet` in"):
        check_command(parse_invocation(["up"], tmp_path), None)
    lab.write_text("config:\n  drawer:phones:\n    phone-1: {}\n")
    check_command(parse_invocation(["up"], tmp_path), None)


def test_a_running_lab_is_not_made_a_second_time_where_its_project_was_renamed(
    tmp_path: Path,
) -> None:
    (tmp_path / "Pulumi.yaml").write_text("name: drawer\n")
    (tmp_path / "Pulumi.dev.yaml").write_text("config:\n  cloudlet:phones: {}\n")
    about = parse_invocation(["up"], tmp_path)
    check_command(about, tmp_path)
    known = plain_state_file(tmp_path, "cloudlet", "dev")
    known.parent.mkdir(parents=True)
    known.touch()
    with pytest.raises(SetupError, match="Write `name: cloudlet` in"):
        check_command(about, tmp_path)


@pytest.mark.parametrize("command", ["up", "preview", "config get a", "config set a b"])
def test_a_file_that_has_lost_its_salt_gets_no_new_one_beside_its_secrets(tmp_path, command):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    text = f"config: {{cloudlet:a: {{secure: '{ENCRYPTED}'}}}}\n"
    (lab := tmp_path / "Pulumi.dev.yaml").write_text(text)
    about = parse_invocation([*command.split(), "--stack", "dev"], tmp_path)
    with pytest.raises(SetupError, match="has secrets, but no encryptionsalt"):
        check_command(about, tmp_path)
    # Pulumi Cloud keeps the key itself.
    check_command(about, None)
    lab.write_text(f"{text}encryptionsalt: v1:a\n")
    check_command(about, tmp_path)


@pytest.mark.parametrize(
    "value", ["sesame77", "v1:sesame77", "v1:c2VzYW1l:sesame7", "v2:YQ==:YQ=="]
)
def test_a_value_that_pulumi_has_not_encrypted_is_named_but_not_shown(tmp_path, value):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    secrets = f"{{A: {{secure: '{ENCRYPTED}'}}, B: {{secure: '{value}'}}}}"
    (tmp_path / "Pulumi.dev.yaml").write_text(
        f"config: {{cloudlet:secrets: {secrets}}}\nencryptionsalt: v1:a\n"
    )
    with pytest.raises(SetupError, match=r"^Pulumi\.dev\.yaml: secrets\.B: ") as raised:
        check_command(parse_invocation(["up", "--stack", "dev"], tmp_path), tmp_path)
    assert "sesame" not in str(raised.value)
