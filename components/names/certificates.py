"""Creates the lab's certificate authority, issues the proxy's certificate, and validates a
certificate that the user supplies. Does no I/O."""

import hmac
import re
from collections.abc import Sequence
from datetime import datetime, timedelta
from ipaddress import ip_network

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from .server_certificate import CertificateError, ServerCertificate

YEAR = timedelta(days=365)
ROOT_LIFE = 20 * YEAR
# Visitors' clocks may be slow. With the two years, this stays below Apple's limit of 825 days.
BACKDATED = timedelta(days=30)
_PEM = serialization.Encoding.PEM
_KEY = re.compile(r"-----BEGIN ([A-Z ]*PRIVATE KEY)-----.*?-----END \1-----", re.DOTALL)
_FOR_SERVERS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])


def new_authority(lab: str, suffix: str, now: datetime) -> str:
    """Returns a new root certificate and key as PEM, limited to hostnames below ``suffix``."""
    # RSA, because its signatures are deterministic: see `issue`.
    key = rsa.generate_private_key(public_exponent=65537, key_size=3072)
    serial = x509.random_serial_number()
    # Browsers refuse two roots with the same name, as after a new authority for the same lab.
    name = _common_name(f"cloudlet lab {lab[:40]} {serial % 16**6:06x}")
    limits = x509.NameConstraints(
        permitted_subtrees=[x509.DNSName(suffix)],
        excluded_subtrees=[x509.IPAddress(ip_network(block)) for block in ("0.0.0.0/0", "::/0")],
    )
    root = (
        x509.CertificateBuilder(name, name, key.public_key(), serial)
        .not_valid_before(now - BACKDATED)
        .not_valid_after(now + ROOT_LIFE)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_usage(is_root=True), critical=True)
        .add_extension(_FOR_SERVERS, critical=False)
        .add_extension(limits, critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
    )
    return root.public_bytes(_PEM).decode() + _key_text(key)


def issue(authority: str, hosts: Sequence[str], now: datetime) -> ServerCertificate:
    """Returns a certificate for ``hosts`` that is valid for at least one more year.

    ``authority`` is the root certificate and key as PEM. The result is deterministic, and changes
    only on the root's anniversary. So all computers derive the same one without a Pulumi state.

    Raises:
        CertificateError: the authority is damaged, or may not sign these hostnames.
    """
    (root, *_), root_key = _parse_pem(authority)
    suffix = _suffix(root)
    if not isinstance(root_key, rsa.RSAPrivateKey) or not suffix:
        raise CertificateError("is not an authority that cloudlet created")
    if foreign := [host for host in hosts if not host.endswith(f".{suffix}")]:
        raise CertificateError(f"may sign only names that end with .{suffix}, not {foreign[0]}")
    year = max((now - root.not_valid_before_utc - BACKDATED) // YEAR, 0)
    begins = root.not_valid_before_utc + year * YEAR
    expires = begins + BACKDATED + 2 * YEAR
    if expires > root.not_valid_after_utc:
        raise CertificateError(f"expires on {root.not_valid_after_utc:%Y-%m-%d}")
    seed = root_key.private_numbers().d.to_bytes(root_key.key_size // 8, "big")

    def number(purpose: str) -> int:
        text = " ".join([purpose, str(year), *hosts])
        return int.from_bytes(hmac.digest(seed, text.encode(), "sha256"), "big")

    # 255 bits are always below the order of the curve.
    key = ec.derive_private_key((number("key") >> 1) + 1, ec.SECP256R1())
    issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(root_key.public_key())
    certificate = (
        x509.CertificateBuilder(
            root.subject, _common_name("cloudlet proxy"), key.public_key(), number("serial") >> 100
        )
        .not_valid_before(begins)
        .not_valid_after(expires)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_usage(is_root=False), critical=True)
        .add_extension(_FOR_SERVERS, critical=False)
        .add_extension(x509.SubjectAlternativeName(map(x509.DNSName, hosts)), critical=False)
        .add_extension(issuer, critical=False)
        .sign(root_key, hashes.SHA256())
    )
    return ServerCertificate(
        chain=certificate.public_bytes(_PEM).decode(),
        key=_key_text(key),
        expires=expires,
        root=root.public_bytes(_PEM).decode(),
        fingerprint=root.fingerprint(hashes.SHA256()).hex(" ").upper(),
    )


def load_chain(text: str, hosts: Sequence[str]) -> ServerCertificate:
    """Parses a certificate chain and key that the user supplies. Raises CertificateError if a part
    is missing, or the certificate is not for all ``hosts``."""
    chain, key = _parse_pem(text)
    names = [
        name.lower()
        for extension in chain[0].extensions
        if isinstance(extension.value, x509.SubjectAlternativeName)
        for name in extension.value.get_values_for_type(x509.DNSName)
    ]
    if missing := [host for host in hosts if not {host, f"*.{host.partition('.')[2]}"} & {*names}]:
        raise CertificateError(
            f"is for {', '.join(names) or 'no host name'}, but not for {', '.join(missing)}"
        )
    return ServerCertificate(
        chain="".join(certificate.public_bytes(_PEM).decode() for certificate in chain),
        key=_key_text(key),
        expires=chain[0].not_valid_after_utc,
    )


def _parse_pem(text: str) -> tuple[list[x509.Certificate], PrivateKeyTypes]:
    try:
        chain = x509.load_pem_x509_certificates(text.encode())
    except ValueError:
        raise CertificateError("has no certificate in PEM format, or is damaged") from None
    key_match = _KEY.search(text)
    if key_match is None:
        raise CertificateError("has no private key in PEM format")
    try:
        # The check of an RSA key would add a tenth of a second to each preview.
        key = serialization.load_pem_private_key(
            key_match[0].encode(), password=None, unsafe_skip_rsa_key_validation=True
        )
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise CertificateError("has a key that is damaged or needs a password") from None
    if key.public_key() != chain[0].public_key():
        raise CertificateError("has a key that does not belong to its first certificate")
    return chain, key


def _suffix(root: x509.Certificate) -> str:
    for extension in root.extensions:
        if isinstance(extension.value, x509.NameConstraints) and extension.value.permitted_subtrees:
            return str(extension.value.permitted_subtrees[0].value)
    return ""


def _common_name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])


def _usage(*, is_root: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not is_root,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=is_root,
        crl_sign=is_root,
        encipher_only=False,
        decipher_only=False,
    )


def _key_text(key: PrivateKeyTypes) -> str:
    plain = serialization.NoEncryption()
    return key.private_bytes(_PEM, serialization.PrivateFormat.PKCS8, plain).decode()
