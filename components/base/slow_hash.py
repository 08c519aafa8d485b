"""Hashes values that may contain a password, slowly enough to resist guessing."""

from functools import lru_cache

lazy from cryptography.hazmat.primitives.hashes import SHA256
lazy from cryptography.hazmat.primitives.kdf.pbkdf2 import PBKDF2HMAC


# A command may load a stack several times, and each service of a secret needs the secret's hash.
@lru_cache(maxsize=1024)
def slow_hash(data: bytes, salt: str, rounds: int) -> str:
    """Returns PBKDF2-HMAC-SHA256 in hex. With a system's OpenSSL 3.0, hashlib is half as fast."""
    return PBKDF2HMAC(SHA256(), 32, salt.encode(), rounds).derive(data).hex()
