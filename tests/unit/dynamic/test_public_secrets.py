"""A real lab with the simulated lab's passphrase learns which secrets to rotate."""

import pulumi
import pytest

from components.dynamic import public_secrets
from components.project.layout import current_layout

PUBLIC = current_layout().passphrase_file.read_text().strip()
SECRETS = """
config:
  cloudlet:wifiPassword: {secure: a}
  cloudlet:stackSecrets: {wiki: {ADMIN: {secure: b}}}
  cloudlet:phones: {phone-1: {address: 10.213.1.11}}
"""


@pytest.mark.parametrize(
    ("lab", "phrase", "key", "count"),
    [
        ("school", PUBLIC, "encryptionsalt: a", 1),
        ("school", "my own", "encryptionsalt: a", 0),
        ("school", PUBLIC, "secretsprovider: awskms://a", 0),
        ("dev", PUBLIC, "encryptionsalt: a", 0),
    ],
)
def test_up_names_the_exposed_secrets_once(tmp_path, monkeypatch, lab, phrase, key, count):
    (file := tmp_path / "lab.yaml").write_text(SECRETS + key)
    monkeypatch.setenv("PULUMI_OPTION_CONFIG_FILE", str(file))
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", phrase)
    monkeypatch.setattr(pulumi, "get_stack", lambda: lab)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    monkeypatch.setattr(pulumi, "warn", (told := []).append)
    for _ in range(2):
        public_secrets.warn()
    assert ["secrets: wifiPassword, wiki.ADMIN. " in it for it in told] == [True] * count
