"""Recognizes passwords that a user has typed into a file, by their context. Does no I/O.

This is only a second net. A value from a secret source is hidden whatever it looks like.
"""

import re
from typing import Final

from .redaction import SECRET

_NAME: Final = re.compile(
    r"(?:(?<!allow)passwords?|passwd|passphrase|secrets?|token|credentials?|requirepass"
    r"|(?:access|api|app|auth|encryption|master|private|secret|signing)[_-]?key(?:_base)?"
    r"|(?<![a-z])(?:db)?(?:pass|pwd?|salt))$",
    re.IGNORECASE,
)
# Other keys, and the endings of a credential's variants, as in TOKEN_2.
_KEY: Final = re.compile(r"(?i)(?<![a-z])(?:key|psk)$")
_VARIANT: Final = re.compile(r"(?i)[_-](?:hash|base64|b64|hex)$|[_-]?[0-9]{1,3}$")
_NO_CREDENTIAL: Final = re.compile(
    r"(?i)(?<![a-z])(?:pub|public|publishable|allow|enable|disable|use)[_-]"
    r"|(?<![a-z])(?:site|cache|sort|routing|partition)[_-]key$"
    r"|(?<![a-z])(?:max|min)[_-](?:(?:in|out)put[_-])?token$"
)
_SWITCH: Final = re.compile(r"(?i)|[01]|yes|no|true|false|on|off")
# Passwords may contain / and @. A port with a path, as in http://host:80/@me, is none.
_IN_URL: Final = re.compile(r"(://[^\s/@:]*:)(?!\d+/)\S+(?=@)")
# `NAME=`, `--name ` or `"name": `.
_LEAD: Final = re.compile(r"""(?<![\w.-])(?:([\w.-]++)(?:=|": *)|(--?[\w-]++) +(?!-))""")
_VALUE: Final = re.compile(r""""[^"]*"|'[^']*'|[^\s&]*""")


def is_password(name: str, value: str) -> bool:
    """Returns whether a variable, label or option of this name seems to hold a password."""
    return bool(_NAME.search(name)) and not _SWITCH.fullmatch(value)


def is_credential_name(name: str) -> bool:
    """Returns whether a variable or option of this name holds a password, a key or a token, and
    neither a public key nor a switch, such as ``ALLOW_EMPTY_PASSWORD``."""
    stem = _VARIANT.sub("", name)
    return bool(_NAME.search(stem) or _KEY.search(stem)) and not _NO_CREDENTIAL.search(stem)


def has_url_password(text: str) -> bool:
    """Returns whether ``text`` has a URL with a password."""
    return bool(_IN_URL.search(text))


def follows_option(previous: str, word: str) -> bool:
    """Returns whether a command's ``word`` is the value of an option such as ``--password``."""
    is_option = previous.startswith("-") and "=" not in previous
    return is_option and not word.startswith("-") and is_password(previous, word)


def masked(text: str) -> str:
    """Masks the passwords in ``NAME=value``, in URLs and their queries, and in command lines."""
    name, _, value = text.partition("=")
    if re.fullmatch(r"[\w.-]+", name) and is_password(name, value):
        return f"{name}={SECRET}"
    text = _IN_URL.sub(rf"\1{SECRET}", text)
    for lead in reversed([*_LEAD.finditer(text)]):
        match = _VALUE.match(text, lead.end())
        if match and is_password(lead[1] or lead[2], match[0]):
            text = text[: match.start()] + SECRET + text[match.end() :]
    return text
