"""The first line of a compose file written by `add`: a comment that names its template."""

import re
from dataclasses import dataclass
from pathlib import Path

_START = "# From the catalogue's template "
_BUILT_IN = ", built into cloudlet"
_LINE = re.compile(rf"{_START}([\w.-]+?)({_BUILT_IN})?\.?")


@dataclass(frozen=True, kw_only=True)
class TemplateOrigin:
    """The template that an application's folder came from. Its name alone is ambiguous, because a
    catalogue may reuse the name of a built-in template."""

    template: str
    is_built_in: bool

    @property
    def line(self) -> str:
        return f"{_START}{self.template}{_BUILT_IN * self.is_built_in}.\n"


def of_file(file: Path) -> TemplateOrigin | None:
    """Returns the template of a compose file; ``None`` for the user's own or an unreadable file."""
    try:
        with file.open(encoding="utf-8-sig", errors="replace") as text:
            line = text.readline(1024).rstrip()
    except OSError:
        return None
    if header := _LINE.fullmatch(line):
        return TemplateOrigin(template=header[1], is_built_in=bool(header[2]))
    # A file with an edited header still counts as third-party.
    return TemplateOrigin(template="", is_built_in=False) if line.startswith(_START) else None


def is_beside_template(file: Path) -> bool:
    """Returns whether the file lies in a template's folder, whose .env has only placeholders."""
    return any(map(of_file, file.parent.glob("*.y*ml")))
