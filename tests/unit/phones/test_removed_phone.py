"""A phone that leaves the lab keeps its root rule, so no password may open it over the wifi."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from components.phones import contact
from components.project import ownership
from components.remote.ssh import Host, PhoneError

HOST = Host(name="p1", host="h", port=22, user="cloudlet", key_file="k")
LAB = "config:\n  cloudlet:phones: {}\n  cloudlet:ssh:\n    privateKeyFile: k\n"


@pytest.fixture
def phone(tmp_path, monkeypatch):
    """Its state is that of release 0.10.0, without a rule for passwords."""
    made = SimpleNamespace(did=[], obeys=True)

    def apply_passwords(_host, *, cable_only):
        if not made.obeys:
            raise PhoneError("p1: sshd does not obey")
        made.did.append("close" if cable_only else "open")

    def remove(lab_file, form="lab-file"):
        (tmp_path / ".cloudlet/form").write_text(f"{form}\n")
        (tmp_path / "Pulumi.school.yaml").write_text(lab_file)
        found = dict.fromkeys(contact.FOUND, "no")
        state = {"phone": HOST.to_inputs(), "host_key": "ssh-ed25519 AAAA", "found": found}
        contact.ContactProvider().delete("p1", {**state, "cleanup": []})
        return made.did

    (tmp_path / ".cloudlet").mkdir()
    (tmp_path / "Pulumi.yaml").write_text("name: home\n")
    monkeypatch.chdir(tmp_path)
    ownership.work_for("home", "school", tuple)
    monkeypatch.setattr(contact, "connect", lambda _host: nullcontext())
    monkeypatch.setattr(contact, "run_script", lambda *_: made.did.append("restore") or "")
    monkeypatch.setattr(contact, "apply_passwords", apply_passwords, raising=False)
    made.remove = remove
    return made


@pytest.mark.parametrize(
    "lab_file", [LAB, f"{LAB}    allowPasswords: cable\n", LAB.replace("cloudlet:", "home:")]
)
def test_down_closes_a_phone_that_no_up_has_closed(phone, lab_file):
    assert phone.remove(lab_file) == ["close", "restore"]


@pytest.mark.parametrize("lab_file", [f"{LAB}    allowPasswords: anywhere\n", "config: [", ""])
def test_down_leaves_sshd_alone_if_the_file_allows_passwords_or_is_unreadable(phone, lab_file):
    assert phone.remove(lab_file) == ["restore"]


def test_down_does_not_guess_what_an_own_program_allows(phone):
    assert phone.remove("config:\n  home:ssh: {user: me}\n", "own-program") == ["restore"]


def test_a_phone_that_cannot_be_closed_is_named_and_still_restored(phone, capsys):
    phone.obeys = False
    assert phone.remove(LAB) == ["restore"]
    assert "p1 may still take its password over the wifi" in capsys.readouterr().out
