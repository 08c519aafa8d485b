"""Keeps a command that only reads from creating anything in a backend that others may share."""

import hashlib
import shutil
from typing import Final

from components.project import lab_key
from components.project.layout import current_layout

from .short_commands import PulumiCli

_READING: Final = (
    *(("config",), ("config", "get")),
    *(("stack", "output"), ("stack", "history"), ("stack", "graph")),
)


def substitute(cli: PulumiCli) -> PulumiCli | None:
    """Returns the CLI with an empty backend of its own, if its command only reads, and its backend
    is outside the project. Pulumi previews and decrypts only for an existing stack."""
    about, state, layout = cli.about, cli.state_folder, current_layout()
    only_reads = about.command in ("preview", "logs") or about.words[:2] in _READING
    is_own = state and (state == layout.state or state.parent == about.directory)
    if not only_reads or is_own:
        return None
    key = lab_key.read(about.lab_file).value
    name = hashlib.sha256(f"{cli.stack} {key}".encode()).hexdigest()[:16]
    empty = layout.cache / "previews" / name
    if not key:
        shutil.rmtree(empty, ignore_errors=True)
    return cli.with_variables(PULUMI_BACKEND_URL=empty.as_uri())
