"""No secret of a lab survives in a text, whatever its place in the file and its encoding."""

import base64
import json
import random
import shlex
import urllib.parse

import pytest

from components.base.redaction import Redactor, is_distinctive, replace_words

SECURE = {"secure": "v1:abc"}


def test_each_value_that_the_file_does_not_show_is_a_secret():
    decrypted = {"new": {"kind": ["shown-value", "hidden-value"], "count": 3}}
    written = {"new": {"kind": ["shown-value", SECURE], "count": 3}}
    redact = Redactor({"cloudlet:x": json.dumps(decrypted)}, {"cloudlet:x": written})
    assert redact("3 shown-value hidden-value") == "3 shown-value [secret]"


@pytest.mark.parametrize("written", [None, {"cloudlet:x": SECURE}])
def test_a_map_that_is_encrypted_as_a_whole_has_only_secrets(written):
    assert Redactor({"cloudlet:x": '{"a": "one", "b": 4711}'}, written)("one 4711") == (
        "[secret] [secret]"
    )


def test_a_password_that_nobody_encrypted_is_a_secret_too():
    written = {"cloudlet:wifiPassword": "plain-text", "cloudlet:ssh": {"allowPasswords": "cable"}}
    assert Redactor(written, written)("plain-text cable") == "[secret] cable"


def test_the_names_of_secrets_stay():
    written = {"cloudlet:stacks": {"a": {"labSecrets": ["DB_PASSWORD"]}}}
    assert Redactor(written, written)("DB_PASSWORD is missing") == "DB_PASSWORD is missing"


def test_a_long_secret_is_hidden_across_line_breaks():
    secret = random.Random(1).randbytes(100).hex()
    left = Redactor({"cloudlet:x": secret})(base64.encodebytes(secret.encode()).decode())
    assert max(len(part.strip()) for part in left.split("[secret]")) <= 13


def test_a_short_secret_is_hidden_only_as_a_word():
    assert Redactor({"cloudlet:password": "1234"})("is 1234, not 51234") == "is [secret], not 51234"


def test_the_names_of_wifis_are_hidden_wherever_the_file_has_them():
    written = {"w": {"ssid": "cloudlet", "forget": ["Attic"]}, "p": {"wifi": {"ssid": "Bob's"}}}
    redact = Redactor(written, written)
    assert redact("cloudlet, Attic, " + shlex.quote("Bob's")) == "cloudlet, [wifi], '[wifi]'"
    assert redact("is on wifi 'Ann's old one'.") == "is on wifi '[wifi]'."
    assert redact(json.dumps(shlex.quote("Bob's"))) == "\"'[wifi]'\""


@pytest.mark.parametrize(
    "text",
    [
        "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXk\n-----END OPENSSH PRIVATE KEY-----",
        "SWMTKN-1-3pu6hszjas19xyp7-1awxwuwd3z9j1z3pu",
        "AAAAC3NzaC1lZDI1NTE5AAAAIBCfo0XnBKsTAFBbqRHdYVYZbSEcWmnVcTg1lBqTmYJx",
        "02:C1:0D:00:00:01",
    ],
)
def test_keys_tokens_and_hardware_addresses_are_hidden_by_their_shape(text):
    assert Redactor({})(f"a {text} b http://me:pw@proxy") == "a [secret] b http://[secret]@proxy"


@pytest.mark.parametrize("seed", range(50))
def test_no_encoding_of_a_secret_survives(seed):
    chance = random.Random(seed)
    secret = "".join(chance.choices("abcXYZ019 /+?>~\"'\\$&äß", k=chance.randint(12, 40))).strip()
    redact = Redactor({"cloudlet:x": secret})
    data = secret.encode()
    for form in (secret, data.hex(), urllib.parse.quote_plus(secret), json.dumps(secret)[1:-1]):
        assert redact(f"({form})") == "([secret])"
    for encode in (base64.b64encode, base64.urlsafe_b64encode):
        before = chance.randbytes(chance.randint(0, 5))
        left = redact(encode(before + data + b"\n").decode()).replace("[secret]", "")
        assert len(left) <= len(before) * 4 / 3 + 7


def test_secrets_of_single_stacks_and_phones_are_hidden():
    decrypted = {"stackSecrets": '{"a": {"B": "one-stack"}}', "phonePasswords": '{"p": "its-own"}'}
    written = {"stackSecrets": {"a": {"B": SECURE}}, "phonePasswords": {"p": SECURE}}
    assert Redactor(decrypted, written)("one-stack its-own") == "[secret] [secret]"


def test_each_value_below_secrets_is_hidden_even_if_nobody_encrypted_it():
    written = {"cloudlet:secrets": {"DB": "sesame", "A": " ", "B": None, "C": True}}
    assert Redactor(written, written)("xsesamex - None True") == "x[secret]x - None True"


def test_a_secret_that_is_json_is_hidden_with_its_keys():
    assert Redactor({"x": '{"sesame": []}'}, {"x": SECURE})('{"sesame": []}') == "[secret]"


@pytest.mark.parametrize(
    "encode",
    [
        lambda it: repr(it)[1:-1],
        lambda it: it.encode().hex().upper(),
        lambda it: json.dumps(it, ensure_ascii=False)[1:-1],
        lambda it: json.dumps(json.dumps(it, ensure_ascii=False), ensure_ascii=False)[3:-3],
    ],
    ids=["repr", "hex", "JSON", "JSON twice"],
)
def test_no_character_of_a_quoted_secret_stays(encode):
    secret = "sé\"sa'\\me"
    assert Redactor({"x": secret})(encode(secret)) == "[secret]"


def test_pulumis_output_loses_only_the_encodings_that_no_id_has_by_chance():
    redact = Redactor({"x": "open", "y": "ab"})
    assert redact.hide_encoded("open b3Blbg== 6162") == "open [secret] 6162"
    assert Redactor({"x": "open sesame"}).hide_encoded(b"open sesame".hex()) == "[secret]"


def test_a_secret_name_is_hidden_as_a_whole_word_and_the_longest_first():
    masks = {"db": "1", "db-old": "2", "/x": "3", "": "4"}
    assert replace_words("s_db, db-old mydb dbs a/x", masks) == "s_1, 2 mydb dbs a3"
    assert replace_words("none, here", masks) == "none, here"


def test_only_a_word_that_messages_lack_is_searched_for():
    assert [*filter(is_distinctive, ["false", "sesame", "443", "8443"])] == ["sesame", "8443"]
