"""Loads a lab's configuration: parses it, collects all errors, and builds a ``LabConfig``."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path

from pydantic import ValidationError

from components.project import stack_settings
from components.project.hints import DEFAULT_STACK

from . import local_authority, plain_variables
from .checks import check_across_keys
from .document import Document
from .encrypted_values import EncryptedValues
from .keys import KEYS
from .lab import (
    LabConfig,
)
from .model import (
    Configuration,
)
from .named_files import check_files
from .parsing import find_dates, parse
from .problems import ConfigError, ConfigProblem, deduplicate, describe
from .resolving import resolve


def load(
    values: Mapping[str, str],
    *,
    root: Path,
    encrypted: Collection[str] | None = None,
    name: str = DEFAULT_STACK,
) -> LabConfig:
    """Builds a ``LabConfig`` from Pulumi's ``values``, whose keys lack the prefix ``cloudlet:``.

    Maps and lists are JSON strings. Paths are relative to ``root``, the folder of Pulumi.yaml; the
    compose files must exist. ``encrypted`` lists the config keys that Pulumi stores encrypted; a
    secret stored in plain text is an error. Raises ConfigError with all errors, quoting no secret.
    """
    written, problems = _check(values, root, encrypted)
    secrets = EncryptedValues(values, encrypted or (), stack_settings.file_of(root, name))
    if written is None or problems:
        shown = secrets.in_problems(problems, lambda other: _check(other, root, encrypted)[1])
        raise ConfigError(str(problem) for problem in sorted(shown, key=_place))
    if encrypted is None or "stacks" in encrypted:
        plain = plain_variables.find(written.stacks, root, name)
    else:
        plain = {key: frozenset(stack.variables) for key, stack in written.stacks.items()}
    lab = replace(
        resolve(written, root, plain=plain),
        name=name,
        hidden_texts=frozenset(secrets.spellings(root)),
    )
    lab = local_authority.completed(lab, root)
    return replace(lab, warnings=tuple(map(lab.masked, lab.warnings)))


def _check(
    values: Mapping[str, str], root: Path, encrypted: Collection[str] | None
) -> tuple[Configuration | None, list[ConfigProblem]]:
    raw, problems = parse(values)
    problems += find_dates(raw, ())
    written, field_problems = _validate(raw)
    reported = {problem.path for problem in problems}
    problems += [problem for problem in field_problems if problem.path not in reported]
    document = Document(raw, problems)
    across = check_across_keys(document, encrypted=encrypted)
    return written, deduplicate([*problems, *across, *check_files(document, root)])


def _validate(raw: Mapping[str, object]) -> tuple[Configuration | None, list[ConfigProblem]]:
    try:
        return Configuration.model_validate(raw), []
    except ValidationError as error:
        return None, describe(error, Configuration)


def _place(problem: ConfigProblem) -> int:
    """Returns a sort key that orders errors like the top-level settings in the documentation."""
    first = str(problem.path[0])
    return KEYS.index(first) if first in KEYS else len(KEYS)
