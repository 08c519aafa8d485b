"""Keeps the settings and hostnames of a removed stack in the lab's config file, for a later `add`.

They are stored there as one encrypted string, because the stack's variables may include secrets.
"""

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, cast

from pydantic import BaseModel, TypeAdapter, ValidationError

from cloudlet.operations import plain_file
from cloudlet.operations.errors import OperationError
from components.config.fields import StackName, compose_files, from_root
from components.project import template_origin

from .lab_edit import Key, LabEdit

KEY = "removedStacks"
_FILES = ("file", "files", "compose")
# The user granted these to one application, not to any later stack with the same name.
_TRUST = ("sandbox", "allow", "labSecrets")


class _RemovedStack(BaseModel):
    """A removed stack's saved settings. ``secrets`` lists the config keys that were encrypted."""

    stack: dict[str, Any]
    names: dict[str, Any]
    secrets: list[Key]
    template: str


def keep(edit: LabEdit, name: str, names: Sequence[str]) -> None:
    """Saves a removed stack's settings and hostnames (``names``) in the lab's configuration."""
    try:
        TypeAdapter[str](StackName).validate_python(name)
    except ValidationError:
        # Such a stack never ran, and its record would make the lab's config file invalid.
        return
    entry, named = edit.get("stacks", name), {key: edit.get("names")[key] for key in names}
    written = plain_file.settings(edit.stack.file)
    if written is None:
        secrets = [key for key, _ in _leaves(("stacks", name), entry) if "variables" in key]
    else:
        stack_settings = {"stacks": {name: written["stacks"][name]}}
        stack_settings["names"] = {key: written["names"][key] for key in names}
        secrets = [key for key, value in _leaves((), stack_settings) if value == plain_file.HIDDEN]
    first = _first_file(entry, edit.root)
    source = template_origin.of_file(first) if first else None
    record = _RemovedStack(
        stack=entry, names=named, secrets=secrets, template=source.template if source else ""
    )
    edit.set_secret((KEY, name), record.model_dump_json())


def name_of(edit: LabEdit, file: Path) -> str:
    """Returns the name of the stack that had this compose file before the command `remove`; empty
    if no stack or several stacks had it."""
    names = [
        name
        for name in edit.get(KEY).keys() - edit.get("stacks").keys()
        if _first_file(_read(edit, name).stack, edit.root) == file.resolve()
    ]
    return names[0] if len(names) == 1 else ""


def restore(
    edit: LabEdit, name: str, paths: Sequence[Path], show: Callable[[str], None], new_from: str
) -> bool:
    """Restores the saved settings of the removed stack ``name`` in the lab config. Returns whether
    the application being added is the one that was removed. A different application gets only the
    settings that the stack's data depends on, such as ``variables``. ``new_from`` names the
    catalogue template being added, if any."""
    if name not in edit.get(KEY):
        return False
    record = _read(edit, name)
    if new_from:
        is_same = new_from == record.template
        left_out = (*_FILES, "allow")
        whole = {"compose": edit.written_paths(paths), "sandbox": True}
    else:
        is_same = _first_file(record.stack, edit.root) == compose_files(paths[0])[0].resolve()
        left_out = _FILES if paths[1:] else ()
        whole = {"compose": edit.written_paths(paths)} if paths[1:] else {}
    if not is_same:
        left_out, whole = (*_FILES, *_TRUST, "localFiles"), {}
    settings = {key: value for key, value in record.stack.items() if key not in left_out}
    names = record.names if is_same else {}
    if taken := sorted(names.keys() & edit.get("names").keys()):
        raise OperationError(
            f"the lab already has the name {taken[0]}, which {name} had before its removal; rename "
            f"it under cloudlet:names, or {_how_to_forget(name)}"
        )
    for key, value in _leaves((), {"stacks": {name: settings | whole}, "names": names}):
        if key in record.secrets:
            edit.set_secret(key, value, is_exact=True)
        else:
            edit.set_exactly(key, value)
    edit.remove(KEY, [name])
    back = [*(key for key in settings if key not in _FILES), *(f"the name {key}" for key in names)]
    if back:
        show(f"{name} gets back what it had before its removal: {', '.join(back)}")
    if record.names and not is_same:
        show(
            f"warning: stacks.{name}: the removed stack had different files, so this one does not "
            f"get its names: {', '.join(record.names)}"
        )
    return is_same


def advice(edit: LabEdit) -> list[str]:
    """Returns hints for a failed `add` on how to discard a removed stack's saved settings."""
    return [
        f"{name} would get back its settings from before its removal; to do without them, "
        f"{_how_to_forget(name)}"
        for name in edit.removed(KEY)
    ]


def _how_to_forget(name: str) -> str:
    return f"remove {KEY}.{name} from the lab's file"


def _read(edit: LabEdit, name: str) -> _RemovedStack:
    try:
        return _RemovedStack.model_validate_json(edit.get(KEY)[name])
    except ValidationError:
        raise OperationError(
            f"{KEY}.{name}: is not what the command `remove` wrote; {_how_to_forget(name)}"
        ) from None


def _first_file(entry: dict[str, Any], root: Path) -> Path | None:
    written: object = next((entry[key] for key in _FILES if entry.get(key)), None)
    first = cast("list[object]", written)[0] if isinstance(written, list) else written
    files = compose_files(from_root(root, first)) if isinstance(first, str) else []
    return files[0].resolve() if files else None


def _leaves(key: Key, value: Any) -> Iterator[tuple[Key, Any]]:
    """Yields each leaf of nested dicts with its key path; a list is one leaf. Skips None and empty
    lists, which Pulumi cannot write; an empty ``labSecrets`` becomes False."""
    if isinstance(value, dict):
        for part, inner in cast("dict[str, Any]", value).items():
            yield from _leaves((*key, part), inner)
    elif value == [] and key[-1] == "labSecrets":
        yield key, False
    elif value not in (None, []):
        yield key, value
