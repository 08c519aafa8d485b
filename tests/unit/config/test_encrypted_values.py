"""No message quotes an encrypted value, whatever its key and its shape.

The keys come from the schema, and the commands from the command line, so new ones are covered.
"""

import copy
import json
import os
import re
import subprocess
import sys

import pulumi
import pytest
import yaml

from cloudlet.operations import labs
from cloudlet.operations.phones import contact_settings
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program import inputs
from components.base.errors import CloudletError
from components.project.run_log import CONFIG_FILE
from tests.support import scripted_pulumi
from tests.support.needed_programs import NO_PROGRAMS
from tools import schema

# A message may shorten a value, change its case, or quote only a part.
MARKER = re.compile("zq7x|4711", re.IGNORECASE)
TEXTS = [
    *("zq7xhunter2", "Zq7x hunter/2!", "zq7x'\"\\\n", "zq7x" * 30, "zq7x.pub", "zq7x.bücher.de"),
    *(
        "47114711",
        "-4711",
        "4711 %",
        "4711m",
        "zq7x_web:74711",
        "zq7x_web:80",
        "4711-01-01 00:00:00 +0000 UTC",
    ),
    *("https://zq7x.example.org/zq7x", "s3:https://zq7x", "sftp://zq7x@zq7x/~zq7x", "ssh-zq7x A"),
    *('{"zq7x!": "zq7x"}', '{"one": "zq7x"}', '["zq7x"]', '{"zq7x": 1, "zq7x": 2}', "{zq7x"),
]
SOUND = {
    "phones": {"one": {"address": "192.168.8.11", "role": "manager"}},
    "ssh": {"user": "cloudlet", "privateKeyFile": "keys/id"},
    "stacks": {"one": {"file": "web.yml"}},
    "backup": {},
    "backupPassword": {"secure": "for-the-backups"},
}
SCHEMA = schema.schema()


def paths_below(node, path=()):
    """Yields the path of each key in the schema, and of an unknown key in each map."""
    node = SCHEMA["$defs"][node["$ref"].rpartition("/")[2]] if "$ref" in node else node
    for choice in node.get("anyOf", ()):
        yield from paths_below(choice, path)
    inner = {key.removeprefix("cloudlet:"): own for key, own in node.get("properties", {}).items()}
    if inner.pop("secure", None):
        return
    if inner:
        inner["unknown"] = {}
    for entry in node.get("patternProperties", {}).values():
        inner["/one" if path[-1] == "paths" else "one"] = entry
    if "items" in node:
        inner[0] = node["items"]
    for key, own in inner.items():
        yield (*path, key)
        yield from paths_below(own, (*path, key))


PATHS = [*dict.fromkeys(paths_below(SCHEMA["properties"]["config"]))]


def shapes(text):
    secret = {"secure": text}
    return [secret, [secret], {"other": secret}] if text == TEXTS[0] else [secret]


def planted(around, path, value):
    if not path:
        return value
    if path[0] == 0:
        return [planted(None, path[1:], value)]
    around = copy.copy(around) if isinstance(around, dict) and "secure" not in around else {}
    around[path[0]] = planted(around.get(path[0]), path[1:], value)
    return around


def decrypted(value):
    if isinstance(value, dict):
        return value.get("secure") or {key: decrypted(inner) for key, inner in value.items()}
    return [*map(decrypted, value)] if isinstance(value, list) else value


def as_pulumi_prints(settings):
    """Returns what `pulumi config --json --show-secrets` prints. Encryption changes nothing."""
    printed = {}
    for key, written in settings.items():
        value = decrypted(written)
        entry = {"value": value, "secret": value != written}
        if not isinstance(value, str):
            entry |= {"value": json.dumps(value), "objectValue": value}
        printed[f"cloudlet:{key}"] = entry
    return printed


def write_lab(file, settings):
    (file.parent / "web.yml").write_text("services: {web: {image: web}}")
    file.write_text(json.dumps({"config": {f"cloudlet:{key}": settings[key] for key in settings}}))


@pytest.fixture
def messages(tmp_path, monkeypatch):
    """Returns the errors and warnings of the program, the commands and `adopt` for a lab's file."""
    file = tmp_path / "Pulumi.school.yaml"
    monkeypatch.setenv(CONFIG_FILE, str(file))
    monkeypatch.setattr(labs, "ROOT", tmp_path)
    monkeypatch.setattr(labs.passphrase, "provide", lambda _: None)
    monkeypatch.setattr(PulumiStack, "resources", lambda _: [])
    monkeypatch.setattr(pulumi, "get_stack", lambda: "school")
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    monkeypatch.setattr(inputs, "record_form", lambda *_, **__: None)
    stack = PulumiStack.named("school")

    def of(settings):
        write_lab(file, settings)
        printed = as_pulumi_prints(settings)
        monkeypatch.setattr(PulumiStack, "configuration", lambda _: printed)
        values = {key: entry["value"] for key, entry in printed.items()}
        encrypted = {key for key, entry in printed.items() if entry["secret"]}
        readers = (
            lambda: inputs.read(values, encrypted=encrypted, project="cloudlet", root=tmp_path),
            lambda: labs.configured(stack),
            lambda: contact_settings.read(labs.own_values(stack)),
        )
        lines = []
        for read in readers:
            try:
                lines += getattr(read(), "warnings", ())
            except (CloudletError, pulumi.RunError) as error:
                lines += str(error).splitlines()
        return lines

    return of


def test_the_paths_reach_into_maps_and_lists():
    expected = {("wifi", "static", "dns", 0), ("names", "one", "paths", "/one"), ("unknown",)}
    assert expected | {("logins", "one", "username"), ("ssh", "admins", "one")} <= {*PATHS}


@pytest.mark.integration
@pytest.mark.parametrize("key", sorted({path[0] for path in PATHS}))
def test_no_reader_of_the_file_quotes_an_encrypted_value(messages, key):
    quoting = [
        line
        for path in PATHS
        if path[0] == key
        for text in TEXTS
        for shape in shapes(text)
        for line in messages(planted(SOUND, path, shape))
        if MARKER.search(line)
    ]
    assert quoting == []


def test_an_error_keeps_its_advice_and_quotes_plain_values(messages):
    stack = {"file": "wbe.yml", "variables": {"A": {"secure": "zq7x"}}}
    lines = messages(SOUND | {"wifi": {"secure": "zq7xhunter2"}, "stacks": {"one": stack}})
    assert "wifi: must be a map, not text; write {ssid: '<encrypted>'}" in lines
    assert any("there is no file 'wbe.yml'; did you mean web.yml?" in line for line in lines)


def test_a_conflict_with_an_encrypted_value_does_not_show_it(messages):
    phones = {"two": {"address": {"secure": "192.168.8.77"}, "role": "manager"}}
    static = {"ssid": "home", "static": {"gateway": "10.0.0.1"}}
    lines = messages(SOUND | {"phones": phones, "wifi": static})
    assert any(line.startswith("phones.two.address: is not valid") for line in lines)
    assert "192.168.8.77" not in " ".join(lines)


# Runs in a process of its own, because the commands read their folder at their import.
RUN_ALL_COMMANDS = """
import socket, click
from cloudlet import cli
from cloudlet.cli import root
from cloudlet.toolchain import ensure
from components.run import begin_run

def refuse(*_):
    raise OSError("this test has no network")

socket.socket.connect = socket.getaddrinfo = refuse
ensure.ensure = lambda *_, **__: None
context = click.Context(root.cloudlet)
for name in root.cloudlet.list_commands(context):
    command = root.cloudlet.get_command(context, name)
    reads_file = any("--stack" in parameter.opts for parameter in command.params)
    if reads_file and root._SECTIONS[command] is not root.Section.LOAD:
        words = ["1" if own.name == "port" else "one" for own in command.params if own.required]
        begin_run()
        print("command", name, flush=True)
        cli.main([name, "--stack", "school", *words])
"""


def with_ciphertext(entry):
    return {"secure": "v1:AAAAAAAAAAAAAAAA:YQ=="} if entry.keys() == {"secure"} else entry


def invalid_everywhere():
    settings = SOUND
    for path in sorted(PATHS, key=len):
        settings = planted(settings, path, {"secure": "Zq7x hunter/2!"})
    return settings


@pytest.mark.integration
@pytest.mark.parametrize(
    "settings",
    [
        invalid_everywhere(),
        {path[0]: {"secure": "zq7xhunter2"} for path in PATHS},
        SOUND
        | {key: {"secure": "zq7x/hunter2"} for key in ("lock", "catalogue")}
        | {"ssh": {key: {"secure": "zq7xhunter2"} for key in SOUND["ssh"]}},
    ],
    ids=["under every key", "with pulumi config set --secret", "valid values"],
)
def test_no_command_prints_an_encrypted_value(tmp_path, monkeypatch, settings):
    answer = tmp_path / "answer.json"
    answer.write_text(json.dumps(as_pulumi_prints(settings)) + "\n")
    script = f"""#!/bin/sh
case " $* " in
*" config --json "*) read -r line <{answer}; printf '%s\\n' "$line" ;;
*) exit 1 ;;
esac
"""
    folder = tmp_path / "lab"
    folder.mkdir()
    scripted_pulumi.install(folder, monkeypatch, script)
    write_lab(folder / "Pulumi.school.yaml", settings)
    file = folder / "Pulumi.school.yaml"
    # Nothing but Pulumi can read an encrypted value from the file.
    written = json.loads(file.read_text(), object_hook=with_ciphertext) | {"encryptionsalt": "v1:a"}
    file.write_text(MARKER.sub("cipher", yaml.safe_dump(written)))
    done = subprocess.run(
        [sys.executable, "-c", RUN_ALL_COMMANDS],
        env=os.environ | {"PATH": NO_PROGRAMS, "PULUMI_CONFIG_PASSPHRASE": "a passphrase"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        timeout=100,
    )
    print(done.stdout)
    assert done.returncode == 0
    assert "command lock" in done.stdout
    assert [line for line in done.stdout.splitlines() if MARKER.search(line)] == []
    assert re.search(r"<encrypted>|\[secret\]", done.stdout)
