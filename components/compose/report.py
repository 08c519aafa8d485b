"""Collects all mistakes in the files of a stack, to print them together."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from components.project.hints import set_secret

from .origin import Origin, Origins

# docker stack deploy decides how files are merged, even if the result is a surprise.
KEPT = (
    "is empty, so docker stack deploy keeps the value from the earlier file; to remove that "
    "value, change the earlier file"
)
USE_COMPOSE = "write compose: instead of file: in the lab's file"


class ComposeError(Exception):
    """Compose files that cannot be deployed.

    ``problems`` has one line for each mistake in all files. No line contains the value of a
    variable, unless its origin is plain, so every line may be shown and logged.
    """

    problems: tuple[str, ...]

    def __init__(self, problems: tuple[str, ...]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


def one_line(text: str) -> str:
    """``text`` on one line. Characters that would break a line or a terminal are written as
    escapes."""
    return "".join(
        letter if letter.isprintable() else letter.encode("unicode_escape").decode()
        for letter in text
    )


def join(path: str, key: str) -> str:
    """The path of an entry below ``path``."""
    return f"{path}.{key}" if path else key


def as_secret(name: str) -> str:
    """Says how the variable ``name`` gets a secret value."""
    return f"run `{set_secret(f'cloudlet:secrets.{name}')}` for a secret"


@dataclass(frozen=True)
class Diagnostic:
    """A message about one place in one file."""

    source: str
    path: str
    text: str

    def __str__(self) -> str:
        place = f"{self.source}: {self.path}" if self.path else self.source
        return one_line(f"{place}: {self.text}")


@dataclass(kw_only=True)
class Report:
    """The mistakes and warnings of a stack, in the order in which they were found.

    ``source`` is the file that is read now. The files of one stack share everything else.
    ``origins`` are those of the stack's variables. ``compose``: the files have the meaning that
    ``docker compose`` gives them. ``used`` are the variables whose values the files have taken.
    """

    source: str
    origins: Origins = field(default_factory=dict[str, Origin])
    compose: bool = False
    used: set[str] = field(default_factory=set[str])
    # Keys only: this dictionary keeps the order, and prevents repetitions.
    problems: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    warnings: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    ignored: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    # By name: whether a file has it without braces somewhere.
    unset: dict[str, bool] = field(default_factory=dict[str, bool])

    def of(self, source: str) -> Report:
        """The same report for another file."""
        return replace(self, source=source)

    def problem(self, path: str, text: str) -> None:
        self.problems[Diagnostic(self.source, path, text)] = None

    def warn(self, path: str, text: str) -> None:
        self.warnings[Diagnostic(self.source, path, text)] = None

    def ignore(self, path: str) -> None:
        """Notes a key that Swarm ignores. One warning names all of them."""
        self.ignored[Diagnostic(self.source, path, "")] = None

    def without_value(self, variable: str, *, bare: bool = False) -> None:
        """Notes a variable that nobody defines. One warning names all of them."""
        self.unset[variable] = self.unset.get(variable, False) or bare

    def has_problem_at(self, path: str) -> bool:
        """Whether this file has a mistake at ``path``, above it or below it."""
        return any(
            problem.source == self.source
            and (_within(problem.path, path) or _within(path, problem.path))
            for problem in self.problems
        )

    def all_warnings(self) -> tuple[str, ...]:
        paths: dict[str, list[str]] = {}
        for remark in self.ignored:
            paths.setdefault(remark.source, []).append(remark.path)
        ignored = "; ".join(
            f"{source}: Swarm ignores {', '.join(found)}" for source, found in paths.items()
        )
        together = [ignored, self._unset_variables()]
        return (*(one_line(line) for line in together if line), *map(str, self.warnings))

    def _unset_variables(self) -> str:
        if not self.unset:
            return ""
        names = list(self.unset)
        what, them = f"variable {names[0]} has", "it"
        if len(names) > 1:
            what, them = f"variables {_list(names)} have", "them"
        plain = "; write $$ for a plain $" if any(self.unset.values()) else ""
        return (
            f"{self.source}: {what} no value, so cloudlet leaves {them} out; write {them} under "
            f'the stack\'s variables, "" for an empty one, or '
            f"{as_secret(names[0] if len(names) == 1 else 'NAME')}{plain}"
        )

    def raise_problems(self) -> None:
        if self.problems:
            raise ComposeError(tuple(map(str, self.problems)))


def _list(names: Sequence[str]) -> str:
    return f"{', '.join(names[:-1])} and {names[-1]}"


def _within(path: str, other: str) -> bool:
    """Whether ``path`` is ``other``, or a place below it."""
    return path.startswith(other) and (not other or path[len(other) :][:1] in ("", ".", "["))
