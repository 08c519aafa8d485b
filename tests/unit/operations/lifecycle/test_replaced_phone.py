"""The `up` after `adopt` or `restore` gives a phone everything that cloudlet installs there."""

import importlib
import json
import re
from collections import defaultdict
from pathlib import Path

import pytest

import components
from components.images import sent_images
from components.project import run_options
from components.state.state_edits import replace_phone
from tests.support.operations_samples import host_key, state_of

KIND = "pulumi-python:dynamic/cloudlet"
PHONES = ("phone-1", "phone-2")
HOSTS = {name: {"name": name, "host_key": host_key(name)} for name in PHONES}
ENCRYPTED = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270"}
ENCRYPTED |= {"ciphertext": "v1:abc"}
# `restore` also calls it for a phone that has the key of the backup.
KEYS = {"a new key": "ssh-ed25519 AAAA-new", "the same key": host_key("phone-1")}

# Each provider is in one of these groups. The first two have the inputs that a plan needs.
ON_ONE_PHONE = {
    "Acme": {"settings": {}},
    "FloatingAddress": {"address": "192.168.8.200"},
    "ProxySite": {
        "routes": {},
        "address": "192.168.8.200",
        "root": "",
        "expires": 0,
        "caddyfile": "",
        "page": "",
    },
}
ON_ALL_PHONES = {
    # It gives its phone the host keys of the others.
    "Copies": {"phone": HOSTS["phone-2"], "phones": list(PHONES)},
    "BackupPasswords": {"phones": HOSTS, "password": "secret"},
    "Encryption": {"phones": [*HOSTS.values()], "others": []},
    "Failover": {"phones": HOSTS},
    "Standby": {"phones": HOSTS},
    "SentImages": {"phones": [*HOSTS.values()], "images": []},
    "Volumes": {"phones": [{"name": it, "host": HOSTS[it]} for it in PHONES], "groups": []},
}
MADE_ANEW = {
    *("Condition", "Contact", "DockerConfig", "Facts", "Step", "Wifi"),  # parts of a Phone
    *("GraphicalInterface", "OpenPorts", "Scheduler"),  # parts of some Phones
    *("Membership", "PhonesOnly", "Registry"),
}
FOLLOW_ONE_MADE_ANEW = {
    *("BuiltImage", "CachedImage"),  # the registry's storage
    *("FolderLabels", "VolumeLabels"),  # the ids of the nodes
}
# They only read, or what they make is in the swarm.
INSTALL_NOTHING = {
    *("Compatibility", "Image", "KnownManagers", "LockedImages", "RollCall"),
    *("Drain", "External", "FixedNames", "ImageCleanup", "KeptNetwork", "Rollout"),
    *("SharedObject", "SwarmEnd", "SwarmInit", "TakenOver", "TemplatedContent"),
    *("DeliveredImage", "GeneratedPassword", "LostVolumes", "PortHandover", "Scale"),
}

ROOT = Path(components.__file__).parent
MODULES = {
    noun: ".".join(file.relative_to(ROOT.parent).with_suffix("").parts)
    for file in ROOT.rglob("*.py")
    for noun in re.findall(r"^class (\w+)Provider\(", file.read_text("utf-8"), re.MULTILINE)
}


@pytest.fixture(autouse=True)
def during_up(monkeypatch):
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"command": "up"}))


def provider(noun):
    return getattr(importlib.import_module(MODULES[noun]), f"{noun}Provider")()


def stored(noun, id_, props, *, secret=False):
    """The resource as an export has it."""
    hidden = {key: ENCRYPTED for key in ("phone", "phones") if secret and key in props}
    return {
        "urn": f"urn:pulumi:dev::cloudlet::{KIND}:{noun}::it",
        "type": f"{KIND}:{noun}",
        "id": id_,
        "inputs": props | hidden,
        "outputs": props | hidden,
    }


def replaced(resource, key, phones=("phone-1",)):
    state = {"deployment": {"resources": [*state_of(*PHONES), resource]}}
    for phone in phones:
        state = replace_phone(state, phone, key)
    found = (it for it in state["deployment"]["resources"] if it["urn"] == resource["urn"])
    return next(found, None)


def is_updated(noun, id_, props, key, *, secret):
    """Whether the next plan has an update, although the program's inputs are those of the state."""
    outputs = replaced(stored(noun, id_, props, secret=secret), key)["outputs"]
    marks = {name: value for name, value in outputs.items() if name not in props}
    diff = provider(noun).diff(id_, props | marks, props)
    assert not diff.replaces
    return diff.changes


def test_each_provider_says_what_happens_when_a_phone_is_replaced():
    groups = [ON_ONE_PHONE, ON_ALL_PHONES, MADE_ANEW, FOLLOW_ONE_MADE_ANEW, INSTALL_NOTHING]
    assert sorted(MODULES) == sorted(noun for group in groups for noun in group)


@pytest.mark.parametrize("secret", [False, True], ids=["plain", "secret"])
@pytest.mark.parametrize("key", KEYS.values(), ids=KEYS)
class TestTheNextUp:
    @pytest.mark.parametrize("noun", ON_ONE_PHONE)
    def test_installs_again_on_that_phone_only(self, noun, key, secret):
        updated = [
            is_updated(noun, it, {"phone": HOSTS[it], **ON_ONE_PHONE[noun]}, key, secret=secret)
            for it in PHONES
        ]
        assert updated == [True, False]

    @pytest.mark.parametrize("noun", ON_ALL_PHONES)
    def test_updates_what_works_on_all_phones(self, noun, key, secret):
        props = ON_ALL_PHONES[noun]
        assert not provider(noun).diff("phone-2", props, props).changes
        assert is_updated(noun, "phone-2", props, key, secret=secret)

    def test_lets_the_phone_join_again(self, key, secret):
        member = stored("Membership", "node", {"phone": HOSTS["phone-1"]}, secret=secret)
        member |= {"urn": "urn:x::pool-phone-1", "parent": "urn:x::pool"}
        assert replaced(member, key) is None
        assert replaced(member, key, ["phone-2"]) is not None

    def test_leaves_alone_what_only_records_the_phones(self, key, secret):
        assert not is_updated("SwarmEnd", "end", {"phones": [*HOSTS.values()]}, key, secret=secret)


def test_an_encrypted_value_stays_whole():
    phones = [{"name": name, "host": ENCRYPTED} for name in PHONES]
    after = replaced(stored("Volumes", "volumes", {"phones": phones}), KEYS["a new key"])
    assert after["inputs"]["phones"] == after["outputs"]["phones"] == phones


@pytest.mark.parametrize("phones", [PHONES[:1], PHONES])
def test_only_replaced_phones_get_their_images_again(monkeypatch, phones):
    sent = defaultdict(list)

    def send(_props, images):
        for each in images:
            sent[each["image"]] += each["phones"]

    monkeypatch.setattr(sent_images, "_send", send)
    images = [{"image": "web", "phones": [*PHONES]}, {"image": "db", "phones": ["phone-3"]}]
    props = {"phones": [*HOSTS.values()], "images": images}
    olds = replaced(stored("SentImages", "images", props), "ssh-ed25519 AAAA", phones)["outputs"]
    outputs = provider("SentImages").update("images", olds, props).outs
    assert sent == {"web": [*phones]}
    assert not provider("SentImages").diff("images", outputs, props).changes
