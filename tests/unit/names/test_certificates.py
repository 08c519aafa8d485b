"""The lab's authority, judged by the TLS client of Python's OpenSSL."""

from __future__ import annotations

import contextlib
import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509

from components.names import certificates
from components.names.certificates import YEAR
from components.names.server_certificate import CertificateError, ServerCertificate

NOW = datetime.now(UTC)
HOSTS = ["school.local", "wiki-school.local"]


@pytest.fixture(scope="module")
def authority() -> str:
    return certificates.new_authority("school", "local", NOW)


def connect(served: ServerCertificate, host: str, folder: Path) -> None:
    """Raises SSLCertVerificationError if a client that trusts only the root refuses."""
    (folder / "proxy.pem").write_text(served.chain + served.key)
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(folder / "proxy.pem")
    client = ssl.create_default_context(cadata=served.root)
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    visitor = client.wrap_bio(back, there, server_hostname=host)
    for side in (visitor, server.wrap_bio(there, back, server_side=True)):
        with contextlib.suppress(ssl.SSLWantReadError):
            side.do_handshake()
    visitor.do_handshake()


def test_a_client_that_trusts_the_root_accepts_each_name(authority: str, tmp_path: Path) -> None:
    served = certificates.issue(authority, HOSTS, NOW)
    for host in HOSTS:
        connect(served, host, tmp_path)
    assert served.key not in authority


def test_the_root_is_worthless_for_other_sites(
    authority: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(CertificateError, match=r"only names that end with \.local"):
        certificates.issue(authority, ["bank.example"], NOW)
    monkeypatch.setattr(certificates, "_suffix", lambda _: "example")
    with pytest.raises(ssl.SSLCertVerificationError, match="permitted subtree violation"):
        connect(certificates.issue(authority, ["bank.example"], NOW), "bank.example", tmp_path)


def test_a_computer_without_the_state_plans_the_same_certificate(authority: str) -> None:
    later = NOW + timedelta(days=364)
    assert certificates.issue(authority, HOSTS, later) == certificates.issue(authority, HOSTS, NOW)


@pytest.mark.parametrize("days", [-3, 0, 364, 366, 729, 5000])
def test_each_up_leaves_a_year_and_no_more_than_apple_allows(authority: str, days: int) -> None:
    now = NOW + timedelta(days=days)
    served = certificates.issue(authority, HOSTS, now)
    begins = x509.load_pem_x509_certificate(served.chain.encode()).not_valid_before_utc
    assert begins < now - timedelta(days=7)
    assert now + YEAR < served.expires < begins + timedelta(days=825)


def test_an_owners_wildcard_covers_one_level_of_names() -> None:
    made = certificates.new_authority("any", "example.org", NOW)
    own = certificates.issue(made, ["*.apps.example.org"], NOW)
    served = certificates.load_chain(own.key + own.chain + own.root, ["wiki.apps.example.org"])
    assert (served.chain, served.key, served.root) == (own.chain + own.root, own.key, "")
    with pytest.raises(CertificateError, match=r"but not for a\.b\.apps\.example\.org"):
        certificates.load_chain(own.chain + own.key, ["a.b.apps.example.org"])


def test_a_missing_or_foreign_part_is_named(authority: str) -> None:
    own = certificates.issue(authority, HOSTS, NOW)
    for text, mistake in (
        (own.key, "has no certificate"),
        (own.chain, "has no private key"),
        (own.root + own.key, "does not belong"),
        (own.chain + own.key.replace("MIG", "AAA"), "is damaged"),
    ):
        with pytest.raises(CertificateError, match=mistake):
            certificates.load_chain(text, HOSTS)
