"""`up` replaces the image's public PIN, and the owner can always learn the new one."""

import subprocess
from contextlib import contextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest

from components.phones import contact, stock_pin
from components.project import public_passphrase
from components.remote.ssh import AuthenticationError, Host, PhoneError

HOST = Host(name="phone-7", host="h", port=22, user="user", key_file="k", host_key="ssh-ed25519 A")


@pytest.fixture
def phone(monkeypatch, tmp_path):
    made = SimpleNamespace(password=stock_pin.PUBLIC, copy=(), takes_key=True, breaks=False)

    @contextmanager
    def connect(_host, *, fresh=False):
        if fresh and not made.takes_key:
            raise AuthenticationError("refused")
        yield

    def run_script(_session, _name, task, _user, *copy, settings):
        if task == "set_password":
            made.password, made.copy = settings["PASSWORD"], copy
            if made.breaks:
                raise PhoneError("the connection broke")
        return f"has_password={'yes' if made.password == settings['PASSWORD'] else 'no'}"

    monkeypatch.setattr(stock_pin, "connect", connect)
    monkeypatch.setattr(stock_pin, "run_script", run_script)
    monkeypatch.setattr(stock_pin, "lab_folder", lambda: tmp_path)
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "private")
    return made


@pytest.mark.parametrize("configured", ["", stock_pin.PUBLIC])
def test_a_generated_pin_is_saved_twice_and_not_printed(phone, capsys, configured):
    contact.replace_public_pin(HOST, configured)
    file, printed = stock_pin.file_of(HOST), capsys.readouterr().out
    assert (file.read_text(), file.stat().st_mode & 0o777) == (f"{phone.password}\n", 0o600)
    assert (len(phone.password), phone.password.isdecimal()) == (12, True)
    assert phone.copy == (stock_pin.ON_PHONE,)
    assert str(file) in printed
    assert phone.password not in printed


@pytest.mark.integration
def test_git_takes_no_generated_pin(phone, tmp_path):
    contact.replace_public_pin(HOST, "")
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    assert not subprocess.check_output(["git", "-C", tmp_path, "status", "--porcelain"])


def test_a_private_password_replaces_the_pin_and_is_saved_nowhere(phone):
    contact.replace_public_pin(HOST, "drawer")
    assert (phone.password, phone.copy, stock_pin.saved(HOST)) == ("drawer", (), "")


def test_a_password_that_anybody_can_decrypt_does_not_replace_the_pin(phone, monkeypatch):
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", public_passphrase.PHRASE)
    contact.replace_public_pin(HOST, "drawer")
    assert phone.password == stock_pin.saved(HOST)


def test_the_owners_password_stays(phone, capsys):
    phone.password = "drawer"
    contact.replace_public_pin(HOST, stock_pin.PUBLIC)
    assert (phone.password, capsys.readouterr().out) == ("drawer", "")


def test_the_pin_stays_if_the_key_does_not_log_in(phone):
    phone.takes_key = False
    with pytest.raises(AuthenticationError):
        contact.replace_public_pin(HOST, "")
    assert phone.password == stock_pin.PUBLIC


def test_the_pin_stays_if_the_new_one_cannot_be_saved(phone, tmp_path):
    (tmp_path / ".cloudlet").symlink_to("nowhere")
    with pytest.raises(PhoneError, match="cannot save a new one"):
        contact.replace_public_pin(HOST, "")
    assert phone.password == stock_pin.PUBLIC


def test_an_interrupted_replacement_loses_no_pin(phone):
    phone.breaks = True
    with pytest.raises(PhoneError):
        contact.replace_public_pin(HOST, "")
    assert phone.password == stock_pin.saved(HOST)


def test_a_different_phone_of_the_same_name_gets_a_different_pin(phone):
    successor = HOST.with_host_key("ssh-ed25519 B")
    assert stock_pin.replace(HOST, "") != stock_pin.replace(successor, "")


def test_the_pin_is_found_after_the_phone_has_got_a_different_name(phone):
    pin = stock_pin.replace(HOST, "")
    assert stock_pin.saved(replace(HOST, name="door")) == pin
