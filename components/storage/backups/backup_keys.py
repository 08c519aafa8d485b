"""Derives the restic password, or *key*, of each volume's backups from ``backupPassword``. Does no
I/O; ``scripts/include/backup_keys.sh`` is the phones' part.

A key is a hash of the repository's name and of the password's *seed*. So the password alone opens
every backup, whichever phone made it, and no list of keys can be lost. A phone stores only:

- the keys of its own volumes, and of those that can come to it without the computer;
- a common key, for a volume that somebody has created since the last `up`;
- the earlier passwords, for a destination that has missed a change;
- a generated password, because Pulumi's state is its only other record.

To read another phone's backups, a phone is *lent* the seed for one call, on standard input.

A key for each phone would need no handing out. But a repository would then need a new key at every
destination whenever its volume moves, even in a failover, and a restore the names of former phones.
"""

import functools
import hashlib
from collections.abc import Iterable

from . import old_passwords

# The reason that the phones' scripts give if a repository needs a key that they lack.
NO_KEY = "lacks the key of this volume"


@functools.cache
def seed(password: str) -> str:
    """Stretches a password, so that guessing it from a key is slow. Existing backups and the manual
    depend on this formula."""
    secret = password.rstrip("\n").encode()
    return hashlib.scrypt(secret, salt=b"cloudlet", n=2**14, r=8, p=4).hex()


def seeds(passwords: Iterable[str]) -> str:
    """Returns the passwords' seeds as the phones' scripts take them."""
    return " ".join(map(seed, passwords))


def lent(passwords: Iterable[str]) -> dict[str, str]:
    """Returns the shell variables with which a phone can open all backups of these passwords."""
    given = [password.rstrip("\n") for password in passwords]
    return {"SEEDS": seeds(given), "PASSWORDS": old_passwords.encode(given)}
