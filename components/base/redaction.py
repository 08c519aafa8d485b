"""Redacts secrets, SSH keys and wifi names in text that may leave the computer. Does no I/O."""

import base64
import html
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import product
from typing import Any, Final, cast
from urllib.parse import quote, quote_plus

SECRET: Final = "[secret]"
WIFI: Final = "[wifi]"
# A value under such a key is a secret, even if somebody forgot to encrypt it.
SECRET_NAME: Final = re.compile(r"(?i)((?<!allow)passwords?|passphrase|secrets?|token|access_key)$")
_WIFI_KEYS: Final = ("ssid", "forget")
# The default wifi name is public, and occurs in nearly every log line.
_DEFAULT_WIFI: Final = "cloudlet"
# A shorter secret is redacted only as a whole word, because many words contain it by chance.
SHORT_SECRET: Final = 6
_SHORT_NUMBER: Final = 4
_PIECE: Final = 12
# A shorter encoding may occur in an id by chance, and ids must stay readable.
_SHORTEST_ENCODING: Final = 8
# Secrets that are not in the configuration, and MAC addresses, which reveal a wifi's location.
_SECRET_PATTERNS: Final = re.compile(
    r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*-----|\Z)"
    r"|SWM(?:TKN|KEY)-[\w+/-]+|\bAAAA[BCE][\w+/]{40,}=*|(?<=://)[^\s/@]+(?=@)"
    r"|\b(?:[0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}\b",
    re.DOTALL,
)
# Messages may also quote a wifi that is not in the configuration, such as the phone's old one.
_QUOTED_WIFI: Final = re.compile(r"""(?<=wifi )(['"]).+?\1(?!\w)""")


class Redactor:
    """A callable that replaces a lab's secrets in a text with ``[secret]``.

    ``configuration`` is Pulumi's decrypted configuration, and ``written`` is the same, still
    encrypted, from ``Pulumi.<lab>.yaml``. Each value that differs between the two is a secret, so a
    new kind of secret needs no change here.
    """

    def __init__(self, configuration: Mapping[str, Any], written: object = None) -> None:
        self._masks: dict[str, str] = {}
        self._encodings: set[str] = set()
        self._collect(dict(configuration), written, "")

    def hide(self, values: Iterable[str], mask: str = SECRET) -> None:
        for value in values:
            if value.strip() and (value, mask) != (_DEFAULT_WIFI, WIFI):
                self._masks |= dict.fromkeys(_spellings(value), mask)
                if mask == SECRET:
                    self._encodings.update(_encodings(value))

    def hide_encoded(self, text: str) -> str:
        """Redacts only Base64 and hex forms of secrets in ``text``; Pulumi redacts plain ones."""
        for encoding in sorted(self._encodings, key=len, reverse=True):
            if len(encoding) >= _SHORTEST_ENCODING:
                text = text.replace(encoding, SECRET)
        return text

    def __call__(self, text: str) -> str:
        text = self.hide_values(_SECRET_PATTERNS.sub(SECRET, text))
        return _QUOTED_WIFI.sub(f"'{WIFI}'", text)

    def hide_distinctive(self, text: str) -> str:
        """Redacts text in which a short value, such as `1`, is rather a part of a version."""
        return self.hide_values(_SECRET_PATTERNS.sub(SECRET, text), is_distinctive)

    def hide_values(self, text: str, counts: Callable[[str], bool] = bool) -> str:
        """Redacts the known values in all their spellings, and applies no pattern."""
        # The longest first, because one secret may contain a different one.
        for spelling in sorted(filter(counts, self._masks), key=len, reverse=True):
            if len(spelling) >= SHORT_SECRET:
                text = text.replace(spelling, self._masks[spelling])
            else:
                word = rf"(?<![^\W_]){re.escape(spelling)}(?![^\W_])"
                text = re.sub(word, self._masks[spelling], text)
        return text

    def _collect(self, value: object, written: object, mask: str) -> None:
        if isinstance(value, dict):
            shown = cast("dict[str, object]", written if isinstance(written, dict) else {})
            for key, inner in cast("dict[str, object]", value).items():
                key_mask = (
                    WIFI if key in _WIFI_KEYS else SECRET if SECRET_NAME.search(str(key)) else ""
                )
                self._collect(inner, shown.get(key), mask or key_mask)
        elif isinstance(value, list):
            items = iter(cast("list[object]", written if isinstance(written, list) else []))
            for inner in cast("list[object]", value):
                # A list of secrets has only their names.
                self._collect(inner, next(items, None), mask if mask == WIFI else "")
        elif value is not None and not isinstance(value, bool):
            text = str(value)
            # Pulumi passes on a map or list as JSON.
            if text.startswith(("{", "[")):
                with suppress(ValueError):
                    self._collect(json.loads(text), written, mask)
                    if isinstance(written, dict | list) and "secure" not in written:
                        return
            if mask or text.casefold() != f"{written}".casefold():
                self.hide([text], mask or SECRET)


def is_distinctive(text: str) -> bool:
    """Returns whether a message is unlikely to have this word by chance, unlike `0` or `true`."""
    return len(text) >= (SHORT_SECRET if text.isalpha() else _SHORT_NUMBER)


def replace_words(text: str, masks: Mapping[str, str]) -> str:
    """Replaces each key of ``masks``, except where it is only a part of a word or number."""
    words = sorted((word for word in masks if word and word in text), key=len, reverse=True)
    choices = "|".join(r"(?<![^\W_])" * word[0].isalnum() + re.escape(word) for word in words)
    return (
        re.sub(rf"(?:{choices})(?![^\W_])", lambda match: masks[match[0]], text) if words else text
    )


def _spellings(value: str) -> Iterator[str]:
    data = value.encode(errors="replace")
    yield from (value, value.strip(), html.escape(value))
    yield from (quote(data), quote(data, safe=""), quote_plus(data), repr(value)[1:-1])
    for_shell = value.replace("'", "'\"'\"'")
    yield from (value.replace("$", "$$"), for_shell)
    # The command plugin quotes a command line, and Docker's log a message that is quoted already.
    for text, only_ascii in product((value, for_shell), (True, False)):
        once = json.dumps(text, ensure_ascii=only_ascii)[1:-1]
        yield from (once, json.dumps(once, ensure_ascii=False)[1:-1])
    yield from (line.strip() for line in value.splitlines() if len(line.strip()) >= SHORT_SECRET)
    yield from _encodings(value)


def _encodings(value: str) -> Iterator[str]:
    for digits in _digits(value.encode(errors="replace")):
        yield digits
        # Programs such as base64 and xxd break long lines.
        yield from (digits[at : at + _PIECE] for at in range(0, len(digits) - _PIECE + 1, _PIECE))


def _digits(data: bytes) -> Iterator[str]:
    yield from (data.hex(), data.hex().upper())
    for encode in (base64.b64encode, base64.urlsafe_b64encode):
        yield encode(data).decode()
        # Inside a longer text, such as user:password, the value may start at any byte of a group of
        # three. The characters at both ends also depend on the neighbouring bytes.
        for start in range(3):
            inner = encode(bytes(start) + data)[(0, 2, 3)[start] : (start + len(data)) * 4 // 3]
            if len(inner) >= SHORT_SECRET:
                yield inner.decode()
