"""The kinds of simulated phones, which differ as real phones do."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from cloudlet.simulator.errors import LabError

DEFAULT = "sudo"
# How a user becomes root; a phone has one of these.
_ROOT = (DEFAULT, "sudo-rs", "doas")
_NEWER_DOCKER = "docker-29"
_SLOW = "slow"
_STOCK = "stock"
_ALPINE = "alpine"
_ADDITIONS = (
    *("systemd", "firewall", "apk", _STOCK, _ALPINE),
    *("wrong-clock", _NEWER_DOCKER, "wired", _SLOW),
)
# One word for everything that the current release of postmarketOS has.
_RELEASES = {"nura": ("sudo-rs", "systemd", "firewall", "apk", _NEWER_DOCKER)}
WORDS = (*_ROOT, *_ADDITIONS, *_RELEASES)


@dataclass(frozen=True, kw_only=True)
class PhoneKind:
    """A variant of the simulated phone. `words` has sudo, sudo-rs or doas, then feature names."""

    words: tuple[str, ...] = (DEFAULT,)

    def __str__(self) -> str:
        return ",".join(self.words)

    @property
    def has_systemd(self) -> bool:
        return "systemd" in self.words

    @property
    def is_stock(self) -> bool:
        return _STOCK in self.words

    @property
    def has_newer_docker(self) -> bool:
        return _NEWER_DOCKER in self.words

    @property
    def has_alpine_busybox(self) -> bool:
        return _ALPINE in self.words

    @property
    def is_slow(self) -> bool:
        return _SLOW in self.words


def parse(text: str) -> PhoneKind:
    """Parses a phone kind such as `doas,firewall`, with words in any order; raises LabError."""
    words = [word.strip() for word in text.split(",")]
    for word in words:
        if word not in WORDS:
            raise LabError(f"there is no kind {word!r}; write one of {', '.join(WORDS)}")
    if _ALPINE in words and "wrong-clock" in words:
        raise LabError(f"kind {text!r}: alpine's static `date` has no simulated clock; remove one")
    if _STOCK in words or _ALPINE in words:
        words.append("nura")
    words = [feature for word in words for feature in _RELEASES.get(word, (word,))]
    if "wired" in words:
        if "apk" in words:
            raise LabError(f"kind {text!r}: a wired machine has apt-get; remove apk or nura")
        words.append("systemd")
    roots = [word for word in _ROOT if word in words]
    if len(roots) > 1:
        raise LabError(
            f"kind {text!r}: a phone has only one of {', '.join(roots)}; remove the others"
        )
    additions = [word for word in _ADDITIONS if word in words]
    return PhoneKind(words=(*(roots or [DEFAULT]), *additions))


def parse_all(options: Iterable[str]) -> dict[str, PhoneKind]:
    """Parses options such as `phone-2=doas,firewall` into kinds by phone; raises LabError."""
    kinds: dict[str, PhoneKind] = {}
    for option in options:
        phone, equals, words = option.partition("=")
        if not equals:
            raise LabError(f"--kind {option}: write a phone and its kind, such as phone-2=doas")
        if phone in kinds:
            raise LabError(f"--kind names {phone} twice; write its words together, with commas")
        kinds[phone] = parse(words)
    return kinds


def require_same(wanted: Mapping[str, PhoneKind], there: Mapping[str, PhoneKind]) -> None:
    """Raises LabError if an existing phone's kind in `there` differs from its kind in `wanted`."""
    others = [
        f"{phone} is of the kind {there[phone]}, and a phone keeps its kind; `replace {phone} "
        f"--kind {kind}` replaces the phone"
        for phone, kind in wanted.items()
        if there.get(phone, kind) != kind
    ]
    if others:
        raise LabError("\n".join(others))
