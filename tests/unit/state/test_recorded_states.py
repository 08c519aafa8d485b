"""Pulumi can refresh and delete what older releases stored, although all phones are off.

A preview cannot show that, because it loads only the providers of today's program. A refresh and a
deletion load the provider that the resource's outputs name.
"""

import base64
import copy
import errno
import json
import lzma
from functools import cache
from pathlib import Path
from types import SimpleNamespace

import dill
import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from google.protobuf.struct_pb2 import Struct

from cloudlet.operations.backup import archive
from cloudlet.operations.passphrase import key_of
from components import pulumi_compat
from components.base.errors import CloudletError
from components.remote import ssh
from tests.support.lab.harness import BACKUP_PASSPHRASE

pytestmark = [pytest.mark.integration, pytest.mark.promise("old-states")]

ROOT = Path(__file__).parents[3]
FOLDER = ROOT / "tests/upgrade"
STATES = [
    "recorded/backup.tar.gz.age",
    *sorted(str(file.relative_to(FOLDER)) for file in FOLDER.glob("*/*.json.xz")),
]


def opened(value, cipher):
    """The value as a provider gets it: decrypted, and with each number as a float."""
    match value:
        case {"ciphertext": text} if not text.startswith("v1:"):
            # A secret within a secret is not encrypted again.
            return opened(json.loads(text), cipher)
        case {"ciphertext": text}:
            nonce, data = map(base64.b64decode, text.split(":")[1:])
            return opened(json.loads(cipher.decrypt(nonce, data, None)), cipher)
        case dict():
            return {key: opened(child, cipher) for key, child in value.items()}
        case list():
            return [opened(child, cipher) for child in value]
    return float(value) if type(value) is int else value


@cache
def dynamic_resources(name):
    if name.endswith(".age"):
        state = archive.read(FOLDER / name, lambda: BACKUP_PASSPHRASE).state
    else:
        state = json.loads(lzma.decompress((FOLDER / name).read_bytes()))
    salt = state["deployment"]["secrets_providers"]["state"]["salt"].split(":")[1]
    passphrase = (ROOT / "lab/passphrase").read_text().strip()
    cipher = AESGCM(key_of(passphrase, base64.b64decode(salt)))
    saved = state["deployment"]["resources"]
    return [opened(one, cipher) for one in saved if one["type"].startswith("pulumi-python:dynamic")]


@pytest.fixture(params=STATES)
def resources(request, monkeypatch, tmp_path, clock):
    def switched_off(*_):
        raise OSError(errno.EHOSTUNREACH, "No route to host")

    monkeypatch.setattr(ssh, "dial", switched_off)
    monkeypatch.setattr(ssh, "load_key", lambda _: None)
    monkeypatch.chdir(tmp_path)
    found = copy.deepcopy(dynamic_resources(request.param))
    assert found
    return found


@pytest.fixture
def call(monkeypatch):
    """Calls a method of a resource's stored provider, as Pulumi's plugin does."""

    def call(method, resource):
        request = SimpleNamespace(inputs=Struct())
        request.inputs.update(resource["inputs"])
        monkeypatch.setattr(pulumi_compat, "_provider_process", lambda: True)
        monkeypatch.setattr(pulumi_compat, "current_call", lambda: (None, request))
        provider = dill.loads(base64.b64decode(resource["outputs"]["__provider"]))
        return getattr(provider, method)(resource["id"], resource["outputs"])

    return call


def test_a_refresh_keeps_each_resource(resources, call):
    for resource in resources:
        assert call("read", resource).id == resource["id"], resource["urn"]


def test_a_deletion_lacks_nothing_but_the_phones(resources, call):
    errors = []
    for resource in reversed(resources):
        try:
            call("delete", resource)
        except CloudletError as error:
            errors.append(str(error))
    assert [error for error in errors if "phone-" not in error] == []
