"""Finds the passwords that a template has as plain text, and each place that uses them. No I/O.

A password such as ``postgres`` is often a user, a host and an image, too. So it is replaced only
where the text before it announces a password.
"""

import base64
import hashlib
import hmac
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass

from components.compose.yaml_text import Value

type Services = Mapping[str, Mapping[str, Value]]

_NAME = r"(?:PASSWORD|PASSWD|(?<![A-Z])(?:PASS|PWD?)|SECRET(?:_?ACCESS)?(?:_?KEY)?)"
_PASSWORD_NAME = re.compile(rf"(?i)(?!(?:.*_)?(?:ALLOW|ENABLE|DISABLE)_).*{_NAME}")
_OPTION = r"(?:--(?:[\w.-]*-)?(?:pass|passwd|password)|\brequirepass|\bmasterauth)"
_SQL = r"\b(?:PASSWORD|IDENTIFIED(?: WITH \w+)? BY) +'"
_URL = r"://[^/:@\s]*:"
_END = r"(?=$|[\s\"';,&<)\]}])"
# What stands before a password whose value is known already.
_BEFORE = "|".join(
    (
        rf"{_NAME}[\"']?[ \t]*(?::-|[:=>])[ \t]*[\"']?",
        rf"{_OPTION}[\s\"',-]+",
        _SQL,
        r"(?<![\w-])(?:-p|-[ap][ \"',]+|(?:-u|--user)[ \"',]+[\w.@-]+:)[\"']?",
    )
)
# Each group is a password whose value is not known yet.
_IN_TEXT = re.compile(
    rf"{_URL}(?P<url>[^/@\s]+)@"
    rf"|{_OPTION}[ =]+[\"']?(?P<option>[^\s\"'-][^\s\"']*)"
    rf"|{_SQL}(?P<sql>[^'\n]+)'"
    r"|;\s*(?:password|pwd)=(?P<connection>[^;\s\"']+)"
    r"|<password>(?P<xml>[^<\s]+)<",
    re.IGNORECASE,
)
_LINE = re.compile(
    r"""^[ \t"'-]*(?:export )?(\w[\w.-]*)["']? *[:=] *(["']?)([^\s"']+?)\2[,;]? *$""", re.MULTILINE
)
_COMMENT = re.compile(r"^\s*(?:#|//|-- ).*", re.MULTILINE)
# In these files, a word without quotes is a variable.
_CODE = (".js", ".mjs", ".ts", ".py", ".php", ".lua", ".rb")
# A reader of these files must not learn a secret.
_PROSE = (".md", ".html")
_NO_PASSWORD = re.compile(
    r"(?is)true|false|yes|no|on|off|null|none|(en|dis)abled|\d{0,3}|[/{<%!*&|>\[].*|.*[\0\n\\].*"
)
# A reference or a hash. A name in capitals may be a variable of the image.
_RESOLVED = re.compile(r"\$[{(]|\$__|^\$+(?:[A-Z_][A-Z0-9_]*)?$|^\$\w+$|^\$+[\w-]+\$+[\w=,./+]+\$")
# A compose file doubles a dollar sign, and a URL may encode it.
_DOLLARS = re.compile(r"(?:\$|%24)+")
_REFERENCE = re.compile(r"\$(?:(\w+)|\{(\w+)(?::?-([^${}]*)|:?\?[^}]*)?\})")
_OTHER_NAME = re.compile(r"(?i).*(?:USER|NAME|LOGIN|DB|DATABASE|ID|ACCESS_KEY)")
_WORDS = ("password", "secret", "example", "default", "insecure")
_SHORTEST_UNIQUE = 6
_DATABASE = re.compile(r"(?i)POSTGRES|MYSQL|MARIADB|MONGO|REDIS|VALKEY|MINIO")
_TOKEN = re.compile(r"(ey[\w-]+\.(ey[\w-]+))\.([\w-]+)")
_SHORTEST_SECRET = 32


@dataclass(frozen=True, kw_only=True)
class KnownPassword:
    """A password that everybody can read in a template. ``name`` is a variable that has it, or
    describes it. ``is_unique`` says that the template uses the text for nothing else, and
    ``is_hashed`` that it also has the text's SHA-256 hash, which a new one would not match."""

    text: str
    name: str
    is_unique: bool
    is_hashed: bool

    @property
    def helper(self) -> str:
        """The template helper for a value that fits wherever this one does."""
        if re.fullmatch(r"[\w+/-]{43}=", self.text):
            return "base64:32"
        # An application that asks for a symbol also asks for a capital letter and a digit.
        is_mixed = all(re.search(kind, self.text) for kind in ("[A-Z]", "[0-9]", r"\W"))
        return f"{'mixed' if is_mixed else 'hash'}:{max(len(self.text), _SHORTEST_SECRET)}"

    def is_spelt(self, text: str) -> bool:
        """Returns whether ``text`` is this password, however it writes a dollar sign."""
        return _plain(text) == _plain(self.text)

    def replaced(self, text: str, reference: str) -> str:
        """Puts ``reference`` wherever a file or a variable's value uses this password."""
        before = _BEFORE + (r"|(?:=|: )[ \t]*[\"']?(?:\w+[/:])?" if self.is_unique else "")
        password = _DOLLARS.pattern.join(map(re.escape, _DOLLARS.split(self.text)))
        places = (
            rf"((?i:{before})){password}{_END}",
            rf"({_URL}|\w:(?={password}@(?:tcp|unix)\()){password}(?=@)",
        )
        for place in places:
            text = re.sub(place, lambda match: match[1] + reference, text)
        return text

    def claims_of(self, token: str) -> str:
        """Returns the claims of a JSON web token that this password has signed; otherwise ""."""
        if not (match := _TOKEN.fullmatch(token)):
            return ""
        signature = hmac.digest(self.text.encode(), match[1].encode(), "sha256")
        if base64.urlsafe_b64encode(signature).decode().rstrip("=") != match[3]:
            return ""
        return base64.urlsafe_b64decode(match[2] + "==").decode()


def is_setting(path: str) -> bool:
    """Returns whether a mounted file is for a program, and not a page or a manual."""
    return not path.endswith(_PROSE)


def variables_of(services: Services, environment: Mapping[str, str]) -> dict[str, str]:
    """Returns the variables that hold a password, with the value from ``environment``, which is the
    template's ``.env``, or else with the default from the compose file."""
    found = {name: value for name, value in environment.items() if _PASSWORD_NAME.fullmatch(name)}
    defined = {*environment, *dict(settings_of(services))}
    for name, value in settings_of(services):
        announced = {value} if _PASSWORD_NAME.fullmatch(name) else set[str]()
        announced.update(re.findall(rf"{_URL}(\$[^/@\s]+)@", value))
        for match in _REFERENCE.finditer(value):
            variable = match[1] or match[2]
            is_password = match[0] in announced or _PASSWORD_NAME.fullmatch(variable)
            in_force = environment.get(variable) or match[3] or ""
            if is_password and _is_literal(in_force, defined) and not found.get(variable):
                found[variable] = in_force
    return found


def find(
    services: Services,
    environment: Mapping[str, str],
    password_variables: Collection[str],
    files: Mapping[str, str],
) -> list[KnownPassword]:
    """Returns the template's passwords, the longest first, because one may contain another."""
    settings = [*environment.items(), *settings_of(services)]
    found = [(name, environment[name]) for name in password_variables]
    found += [(name, value) for name, value in settings if _PASSWORD_NAME.fullmatch(name)]
    for _, written in settings:
        # A default is not in force if the variable has a value.
        value = _REFERENCE.sub(
            lambda match: "${}" if environment.get(match[2]) else match[0], written
        )
        found += _in_text(value, is_code=False) if "\n" in value else _announced(value)
    for path in filter(is_setting, files):
        found += _in_text(files[path], is_code=path.endswith(_CODE))

    names: dict[str, list[str]] = {}
    spellings: dict[str, str] = {}
    defined = dict(settings).keys()
    for name, value in found:
        if _is_literal(text := value.strip("'\""), defined):
            names.setdefault(spellings.setdefault(_plain(text), text), []).append(name)
    everything = "\n".join([*(value for _, value in settings), *files.values()])
    others = [*_WORDS, *services, *(str(service.get("image")) for service in services.values())]
    others += [value for name, value in settings if _OTHER_NAME.fullmatch(name)]
    return [
        KnownPassword(
            text=text,
            # The name tells the owner, and the guess of the admin's login, what the secret is for.
            name=next(filter(_DATABASE.search, names[text]), names[text][0]),
            is_unique=len(text) >= _SHORTEST_UNIQUE and not any(text in other for other in others),
            is_hashed=any(
                hashlib.sha256(spelling.encode()).hexdigest() in everything
                for spelling in (text, text.replace("$$", "$"), _plain(text))
            ),
        )
        for text in sorted(names, key=len, reverse=True)
    ]


def settings_of(services: Services) -> Iterator[tuple[str, str]]:
    """Yields the services' variables, and their commands without a name."""
    for service in services.values():
        match service.get("environment"):
            case dict(values):
                yield from ((name, str(value or "")) for name, value in values.items())
            case list(items):
                parts = (str(item).partition("=") for item in items)
                yield from ((name, value) for name, _, value in parts)
            case _:
                pass
        for command in (service.get("entrypoint"), service.get("command")):
            yield "", " ".join(map(str, command)) if isinstance(command, list) else str(command)


def without_comments(text: str) -> str:
    """Returns the text of a settings file without its lines of comment."""
    return _COMMENT.sub("", text)


def _is_literal(text: str, variables: Collection[str]) -> bool:
    """Returns whether a password's value is the password itself, and no switch or reference."""
    is_reference = any(name in variables for name in re.findall(r"\$(\w+)", text))
    return not (is_reference or _NO_PASSWORD.fullmatch(text) or _RESOLVED.search(text))


def _plain(text: str) -> str:
    return _DOLLARS.sub("$", text)


def _in_text(text: str, *, is_code: bool) -> Iterable[tuple[str, str]]:
    text = without_comments(text)
    for name, quote, value in _LINE.findall(text):
        if _PASSWORD_NAME.fullmatch(name) and (quote or not is_code):
            yield name, value
    yield from _announced(text)


def _announced(text: str) -> Iterator[tuple[str, str]]:
    for match in _IN_TEXT.finditer(text):
        yield "SERVICE_SECRET", match[match.lastgroup or 0]
