"""A different hash would restart the services of running labs."""

import hashlib

import pytest

from components.base.slow_hash import slow_hash


@pytest.mark.parametrize("data", [b"", b"a\0b", bytes(range(256))], ids=len)
@pytest.mark.parametrize("salt", ["", "café"])
def test_the_hash_is_that_of_earlier_releases(data, salt):
    assert slow_hash(data, salt, 9) == hashlib.pbkdf2_hmac("sha256", data, salt.encode(), 9).hex()
