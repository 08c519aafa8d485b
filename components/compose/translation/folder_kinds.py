"""Tells code and settings from data by the names of a folder and its files. Does no I/O."""

import posixpath
import re
from collections.abc import Collection

_PROGRAM = re.compile(r"\.(py|lua|[cm]?js|[jt]sx|ts|rb|pl|php|go|rs|java|jar|c|cpp|r|jl|sh|bash)$")
_PAGE = re.compile(r"\.(html?|s?css|vue|svelte|j2|jinja|tmpl|template|sql|proto|thrift)$")
_SETTINGS = re.compile(r"\.(conf|cfg|cnf|ini|json|ya?ml|toml|xml|properties|env|pem|crt|key|pub)$")
_MEDIA = re.compile(
    r"\.(jpe?g|png|gif|webp|avif|heic|tiff?|dng|mp[34]|m4[abv]|mkv|mov|avi|webm|flac|ogg|opus|wav"
    r"|pdf|epub|cbz|docx?|xlsx?|od[ts])$"
)
_DATA = re.compile(
    r"(data|\b(db|sqlite3?|database|storage|state|upload|download|media|photo|picture|pic|film"
    r"|movie|video|music|library|document|backup|dump|result|out|output|log|cache|shared))s?\b"
)
# Programs usually write into their project's top folder, and PHP programs beside their code.
_WRITER = re.compile(r"(Dockerfile|package\.json|requirements\.txt|manage\.py|Gemfile|\.php)$")


def has_program(files: Collection[str]) -> bool:
    """Returns whether a file is a program's source."""
    return _count(files, _PROGRAM) > 0


def has_code(files: Collection[str]) -> bool:
    """Returns whether a file is a program's source, a page or a template."""
    return _count(files, _PROGRAM, _PAGE) > 0


def is_source(files: Collection[str]) -> bool:
    """Returns whether at least half of the files are code, pages or settings."""
    return 2 * _count(files, _PROGRAM, _PAGE, _SETTINGS) >= len(files) > 0


def media(files: Collection[str]) -> set[str]:
    """Returns the pictures, films, recordings and documents."""
    return {it for it in files if _MEDIA.search(it.lower())}


def is_named_data(*paths: str) -> bool:
    """Returns whether a path ends in a usual name for data, such as ``uploads``."""
    return any(_DATA.search(posixpath.basename(it).lower().replace("_", "-")) for it in paths)


def invites_writes(files: Collection[str], folders: Collection[str]) -> bool:
    """Returns whether a folder with these files and subfolders seems to be made for writing."""
    has_empty = not {*folders} <= {*map(posixpath.dirname, (*files, *folders))}
    return has_empty or is_named_data(*folders) or any(map(_WRITER.search, files))


def _count(files: Collection[str], *kinds: re.Pattern[str]) -> int:
    return sum(any(kind.search(it.lower()) for kind in kinds) for it in files)
