"""Finds templates by their names and descriptions."""

import json
from collections.abc import Mapping
from difflib import get_close_matches
from pathlib import Path
from textwrap import shorten

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.toolchain.tables import table
from components.compose.report import one_line
from components.project.hints import hint

from . import source
from .source import Catalogue

# Applications that ask for nothing of their phone: the name to type, and the template's.
RECOMMENDED = {
    "code-server": "code-server",
    "etherpad": "etherpad",
    "excalidraw": "excalidraw",
    "freshrss": "freshrss",
    "gitea": "gitea-sqlite",
    "ihatemoney": "ihatemoney",
    "linkding": "linkding",
    "memos": "memos",
    "miniflux": "miniflux",
    "navidrome": "navidrome",
    "nextcloud": "nextcloud-aio",
    "otterwiki": "otterwiki",
    "privatebin": "privatebin",
    "vaultwarden": "vaultwarden",
    "wordpress": "wordpress",
}
# The templates whose real program runs in tests/lab/catalogue/recommended, with a login.
_TRIED = frozenset(
    {"code-server", "gitea-sqlite", "ihatemoney", "miniflux", "otterwiki", "wordpress"}
)
_NOT_TRIED = "* not tried"


def search(stack: PulumiStack, words: str, root: Path) -> list[str]:
    """Lines about the templates that have all words. Raises OperationError if there are none."""
    catalogue = source.read(stack, root)
    short = _short_names(catalogue)
    rows = [
        (short.get(template, template), _mark(template, short), shorten(about, 72))
        for template, files in catalogue.templates.items()
        for about, tags in [_about(files)]
        if all(
            word in f"{template} {short.get(template, '')} {about} {tags}".lower()
            for word in words.lower().split()
        )
        and (words or template in short or not short)
    ]
    if not rows:
        raise OperationError(f"the catalogue has nothing for {words}{_nearest(words, catalogue)}")
    rows.sort(key=lambda row: (not row[1], words.lower() not in row[0], row[0]))
    legend = "* is recommended. " if rows[0][1] else ""
    if any(row[1] == _NOT_TRIED for row in rows):
        legend += '"not tried": no test of cloudlet has run this program. '
    return [*table(rows), "", f"{legend}To add one: {hint('add', app='<name>')}"]


def find(catalogue: Catalogue, name: str) -> str:
    """The template's name in the catalogue. Raises OperationError with the nearest ones."""
    known = {name: template for template, name in _short_names(catalogue).items()}
    known |= {template.lower(): template for template in catalogue.templates}
    wanted = "-".join(name.lower().split())
    if wanted not in known:
        raise OperationError(
            f"{name} is neither in the catalogue nor a folder with a compose file"
            + (_nearest(wanted, catalogue) or f"; `{hint('search', word='<word>')}` finds names")
        )
    return known[wanted]


def _mark(template: str, recommended: Mapping[str, str]) -> str:
    if template not in recommended:
        return ""
    return "*" if template in _TRIED else _NOT_TRIED


def _short_names(catalogue: Catalogue) -> dict[str, str]:
    return {
        template: name
        for name, template in RECOMMENDED.items()
        if template in catalogue.templates and (name == template or name not in catalogue.templates)
    }


def _nearest(word: str, catalogue: Catalogue) -> str:
    names = sorted({*catalogue.templates, *_short_names(catalogue).values()})
    near = [name for name in names if name.startswith(word.lower())]
    near += get_close_matches(word.lower(), names, cutoff=0.7)
    return f"; did you mean {' or '.join([*dict.fromkeys(near)][:3])}?" if near else ""


def _about(files: Mapping[str, str]) -> tuple[str, str]:
    """The description, and more words to search in."""
    try:
        about = json.loads(files[source.ABOUT])
        description = " ".join(about.get("description", "").split())
        return one_line(description), " ".join([about.get("name", ""), *about.get("tags", ())])
    except (KeyError, ValueError, TypeError, AttributeError, RecursionError):
        return "", ""
