"""A key with a passphrase, and the real ssh-agent."""

from __future__ import annotations

import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import paramiko
import pytest

from components.remote.ssh import PhoneError, load_key
from tests.support.keys import agent, private_key

pytestmark = pytest.mark.integration


KINDS = {
    "ed25519": ["-t", "ed25519"],
    "ecdsa": ["-t", "ecdsa"],
    "rsa": ["-t", "rsa", "-b", "2048"],
    "rsa in PEM": ["-t", "rsa", "-b", "2048", "-m", "PEM"],
}


def pair(folder: Path, kind: str = "ed25519") -> tuple[Path, Path]:
    """One key without a passphrase, and with one. Only a key in PEM has its file .pub."""
    plain, locked = folder / "plain", folder / "locked"
    subprocess.run(["ssh-keygen", "-q", *KINDS[kind], "-N", "", "-f", plain], check=True)
    shutil.copy(plain, locked)
    form = ["-m", "PEM"] if "PEM" in kind else ["-a", "1"]
    subprocess.run(["ssh-keygen", "-q", "-p", *form, "-N", "open-sesame", "-f", locked], check=True)
    if "PEM" in kind:
        shutil.copy(folder / "plain.pub", folder / "locked.pub")
    return plain, locked


@pytest.mark.parametrize("kind", KINDS)
def test_the_agent_signs_with_just_this_key_for_many_logins_at_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    plain, locked = pair(tmp_path, kind)
    texts = [f"login {number}".encode() for number in range(30)]
    algorithm = "rsa-sha2-512" if "rsa" in kind else None
    with agent(private_key(tmp_path / "other"), plain) as socket, ThreadPoolExecutor(10) as pool:
        monkeypatch.setenv("SSH_AUTH_SOCK", socket)
        key = load_key(str(locked))
        signed = list(pool.map(lambda text: key.sign_ssh_data(text, algorithm), texts))
    own = paramiko.PKey.from_path(plain)
    known = paramiko.PKey.from_type_string(own.get_name(), own.asbytes())
    assert key.get_base64() == known.get_base64()
    for text, signature in zip(texts, signed, strict=True):
        assert known.verify_ssh_sig(text, paramiko.Message(bytes(signature)))


def test_without_the_key_in_an_agent_the_error_names_ssh_add(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, locked = pair(tmp_path)
    with agent(private_key(tmp_path / "other")) as socket:
        for place in (socket, str(tmp_path / "gone")):
            monkeypatch.setenv("SSH_AUTH_SOCK", place)
            with pytest.raises(PhoneError, match=f"has a passphrase.* run `ssh-add {locked}`"):
                load_key(str(locked))


def test_a_key_in_pem_needs_its_public_key(tmp_path: Path) -> None:
    _, locked = pair(tmp_path, "rsa in PEM")
    (tmp_path / "locked.pub").unlink()
    with pytest.raises(PhoneError, match="needs its public key; run `ssh-keygen -y"):
        load_key(str(locked))
