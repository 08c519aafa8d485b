"""Tells code and settings from data by the names of a folder and its files. Does no I/O."""

import posixpath
import re
from collections.abc import Collection

from .packing import is_of_database

_PROGRAM = re.compile(r"\.(py|lua|[cm]?js|[jt]sx|ts|rb|pl|php|go|rs|java|jar|c|cpp|r|jl|sh|bash)$")
_PAGE = re.compile(r"\.(html?|s?css|vue|svelte|j2|jinja|tmpl|template|sql|proto|thrift)$")
_SETTINGS = re.compile(r"\.(conf|cfg|cnf|ini|json|ya?ml|toml|xml|properties|env|pem|crt|key|pub)$")
_MEDIA = re.compile(
    r"\.(jpe?g|png|gif|webp|avif|heic|tiff?|dng|mp[34]|m4[abv]|mkv|mov|avi|webm|flac|ogg|opus|wav"
    r"|pdf|epub|cbz|docx?|xlsx?|od[ts])$"
)
_DATA = re.compile(
    r"(data|\b(db|sqlite3?|database|storage|state|upload|download|media|photo|picture|film|movie"
    r"|video|music|library|document|backup|dump|log))s?\b"
)
_PLACEHOLDER = re.compile(r"\.(gitkeep|gitignore|keep|empty|placeholder)|readme(\.\w+)?")
_CACHE = re.compile(r"(^|/)(__pycache__|\.cache|\.\w+_cache)/|(\.pyc|\.swp|~|Thumbs\.db)$")


def is_program(path: str) -> bool:
    """Returns whether the file is a program's source."""
    return bool(_PROGRAM.search(path.lower()))


def is_source(path: str) -> bool:
    """Returns whether the file is a program, a page or settings."""
    return any(kind.search(path.lower()) for kind in (_PROGRAM, _PAGE, _SETTINGS))


def is_mostly_source(files: Collection[str]) -> bool:
    """Returns whether at least half of the files are programs, pages or settings."""
    return 2 * sum(map(is_source, files)) >= len(files) > 0


def is_placeholder(path: str) -> bool:
    """Returns whether people commit such a file only so that a clone has its folder."""
    return bool(_PLACEHOLDER.fullmatch(posixpath.basename(path).lower()))


def is_database(path: str) -> bool:
    """Returns whether the file has a name that is usual for a database or its journal."""
    is_sqlite = path.removesuffix("-shm").endswith((".db", ".sqlite", ".sqlite3"))
    return is_sqlite or is_of_database(posixpath.basename(path))


def is_cache(path: str) -> bool:
    """Returns whether a tool or an editor has left the file, so that nobody would miss it."""
    return bool(_CACHE.search(path))


def media(files: Collection[str]) -> set[str]:
    """Returns the pictures, films, recordings and documents."""
    return {name for name in files if _MEDIA.search(name.lower())}


def is_named_data(*paths: str) -> bool:
    """Returns whether a path ends in a usual name for data, such as ``uploads``."""
    return any(_DATA.search(posixpath.basename(path).lower().replace("_", "-")) for path in paths)
