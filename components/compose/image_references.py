"""Validates and normalizes image references by the rules of github.com/distribution/reference."""

import re

_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
_REGISTRY = rf"(?:{_LABEL}(?:\.{_LABEL})*|\[[0-9A-Fa-f:]+\])(?::[0-9]+)?"
_NAME = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"
_REFERENCE = re.compile(
    rf"(?:{_REGISTRY}/)?{_NAME}(?:/{_NAME})*"
    r"(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(?:@sha256:[0-9a-f]{64})?"
)
# Docker reads such a name as the id of an image.
_ID = re.compile(r"[0-9a-f]{64}")
# Docker's limits: 255 characters for a name, 128 for a tag, 71 for a digest.
_LONGEST = 255 + 1 + 128 + 1 + 71


def is_reference(text: str) -> bool:
    """Whether the text is a valid image reference, with an optional tag or digest."""
    return (
        len(text) <= _LONGEST
        and _REFERENCE.fullmatch(text) is not None
        and _ID.fullmatch(text) is None
    )


def is_repository(text: str) -> bool:
    """Whether a registry accepts the text as the name of a repository."""
    return re.fullmatch(rf"{_NAME}(?:/{_NAME})*", text) is not None


def hub_repository(image: str) -> str | None:
    """Returns the image's repository on Docker Hub, or ``None`` for any other registry."""
    if registry_of(image):
        return None
    name = untagged(familiar(image))
    return name if "/" in name else f"library/{name}"


def registry_of(image: str) -> str:
    """Returns the registry host of an image reference; empty for Docker Hub."""
    host, slash, _ = familiar(image).partition("/")
    return host if slash and (host == "localhost" or "." in host or ":" in host) else ""


def last_name(image: str) -> str:
    """Returns the last part of an image's repository, such as ``redis``."""
    return untagged(image).rpartition("/")[2]


def untagged(image: str) -> str:
    """Returns an image reference without its tag and digest."""
    name = image.partition("@")[0]
    head, _, tag = name.rpartition(":")
    return head if head and "/" not in tag else name


def tag_of(image: str) -> str:
    """Returns an image reference's tag; empty if the reference has only a digest."""
    return familiar(image).partition("@")[0].removeprefix(untagged(familiar(image)))[1:]


def familiar(image: str) -> str:
    """Normalizes an image reference as Docker stores it: no ``docker.io/``, and ``:latest`` as the
    default tag. With any other spelling, the docker provider would report a diff each time."""
    name = image
    for prefix in ("index.docker.io/", "docker.io/"):
        name = name.removeprefix(prefix)
    # "library" has the official images of Docker Hub. On another registry, it is an ordinary name.
    if name.count("/") == 1:
        name = name.removeprefix("library/")
    tagged = "@" in name or ":" in name.rpartition("/")[2]
    return name if tagged else f"{name}:latest"
