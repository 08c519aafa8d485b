"""Finds templates by their names and descriptions."""

import json
from collections.abc import Mapping
from difflib import get_close_matches
from pathlib import Path
from textwrap import shorten

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.terminal.tables import table
from components.compose.report import one_line
from components.project.hints import hint

from . import source
from .source import Catalogue

# Applications that need no access to their host. Maps the name to type to the template's name.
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
_NOT_TRIED = "* not tried"


def search(stack: PulumiStack, words: str, root: Path) -> list[str]:
    """Lists the templates that match all ``words``. Raises OperationError if none matches."""
    catalogue = source.offered(stack, root)
    short = _short_names(catalogue)
    rows = [
        (short.get(template, template), _mark(template, short, catalogue), shorten(about, 72))
        for template, files in catalogue.templates.items()
        for about, tags in [_about(files)]
        if all(
            word in f"{template} {short.get(template, '')} {about} {tags}".lower()
            for word in words.lower().split()
        )
        and (words or template in short or not short)
    ]
    if not rows:
        raise _not_found(f"the catalogue has nothing for {words}", words, catalogue)
    rows.sort(
        key=lambda row: (not row[1], row[1] == _NOT_TRIED, words.lower() not in row[0], row[0])
    )
    legend = "* is recommended. " if rows[0][1] else ""
    if any(row[1] == _NOT_TRIED for row in rows):
        legend += '"not tried": no test of cloudlet has run this template. '
    lines = [*table(rows), "", f"{legend}To add one: {hint('add', app='<name>')}"]
    if catalogue.problem:
        lines.append(f"warning: these are only the built-in templates; {catalogue.problem}")
    return lines


def usual_template(name: str) -> str:
    """Returns the lower-case template name for ``name``, which may be a known alias."""
    wanted = "-".join(name.lower().split())
    return RECOMMENDED.get(wanted, wanted)


def find(catalogue: Catalogue, name: str) -> str:
    """Returns the template with this name or alias, or raises OperationError with suggestions."""
    known = {name: template for template, name in _short_names(catalogue).items()}
    known |= {template.lower(): template for template in catalogue.templates}
    wanted = "-".join(name.lower().split())
    if wanted not in known:
        line = f"{name} is neither in the catalogue nor a folder with a compose file"
        raise _not_found(
            line, wanted, catalogue, f"; `{hint('search', word='<word>')}` finds names"
        )
    return known[wanted]


def _not_found(line: str, word: str, catalogue: Catalogue, advice: str = "") -> OperationError:
    if catalogue.problem:
        line = f"no built-in template is for {word}{_nearest(word, catalogue)}"
        return OperationError(f"{line}\n{catalogue.problem}")
    return OperationError(line + (_nearest(word, catalogue) or advice))


def _mark(template: str, recommended: Mapping[str, str], catalogue: Catalogue) -> str:
    """Returns a recommended template's badge, which says "not tried" unless it is built in."""
    if template not in recommended:
        return ""
    return "*" if template in catalogue.built_in else _NOT_TRIED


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
    """Returns an application template's description, and its title and tags as search terms."""
    try:
        about = json.loads(files[source.ABOUT])
        description = " ".join(about.get("description", "").split())
        return one_line(description), " ".join([about.get("name", ""), *about.get("tags", ())])
    except KeyError, ValueError, TypeError, AttributeError, RecursionError:
        return "", ""
