"""Finds the hashes of passwords in a template, which cloudlet cannot generate. Does no I/O."""

import re
from collections.abc import Iterator, Mapping

from . import known_passwords

# bcrypt, Argon2, PBKDF2, scrypt and crypt(3). A compose file doubles each dollar sign.
_HASH = re.compile(
    r"\$(?:2[abxy]|argon2(?:id|i|d)|pbkdf2[\w-]*|scrypt|apr1|[156y])\$[\w$=,+./-]{20,}"
)


def find(
    services: known_passwords.Services, environment: Mapping[str, str], files: Mapping[str, str]
) -> Iterator[str]:
    """Yields a description of each place that has a password's hash."""
    settings = ((path, text) for path, text in files.items() if known_passwords.is_setting(path))
    for place, text in (*environment.items(), *known_passwords.settings_of(services), *settings):
        if _HASH.search(known_passwords.without_comments(text)):
            yield f"the password with the hash in {place or 'a command'}"
