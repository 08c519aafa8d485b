"""Applies the rules of ``folder_roles.py`` to a mounted path, and reports their doubts."""

import posixpath
from collections.abc import Sequence

from components.compose.translation.disk import GitError, shown

from . import role_advice
from .data_folders import ROLE, FolderRole
from .folder_facts import PathUse, mount_for_role
from .folder_roles import FolderFacts, choose_role, may_be_data, needs_written_role
from .packing import is_of_database


def role_for(path: str, facts: FolderFacts, uses: Sequence[PathUse]) -> FolderRole | None:
    """Returns the path's role. After an error, it only lets the translation find further ones."""
    try:
        role = choose_role(facts)
        _report_doubt(path, facts, uses, role)
    except GitError as error:
        uses[0].place.problem(role_advice.unknown_role(shown(path), mount_for_role(uses), error))
        return FolderRole.MIRROR
    return role


def _report_doubt(
    path: str, facts: FolderFacts, uses: Sequence[PathUse], role: FolderRole | None
) -> None:
    place = uses[0].place
    if needs_written_role(facts):
        line = mount_for_role(uses).with_role(shown(path), FolderRole.MIRROR)
        database = min(
            (name for name in facts.files if is_of_database(posixpath.basename(name))),
            default=shown(path),
        )
        place.problem(
            f"{shown(path)} has both code and the files of a database, such as {database}; "
            f"move the database away, or write the folder's role. With {line}, each `up` sends "
            f"your edits. With {ROLE}: import, the folder is copied only once"
        )
    elif role is FolderRole.MIRROR and may_be_data(facts):
        place.warn(
            f"cloudlet cannot tell whether this path has code or data, and mirrors it; "
            f"write {ROLE}: mirror at its mount, or {ROLE}: import to copy it only once"
        )
