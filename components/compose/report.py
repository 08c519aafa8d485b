"""Collects all mistakes in the files of a stack, to print them together."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from components.base.errors import CloudletError
from components.project.hints import set_secret
from components.project.program_terms import by_form

from .interpolate import MAX_EXPANDED_LENGTH, ExpansionError, Substitution, substitute
from .origin import Inserted, Origin, Origins

# Files are merged as by docker stack deploy, even where the result is surprising.
KEPT = (
    "is empty, so docker stack deploy keeps the value from the earlier file; to remove that "
    "value, change the earlier file"
)


class ComposeError(CloudletError):
    """Compose files that cannot be deployed.

    ``problems`` has one line for each mistake in all files. No line contains the value of a secret
    variable, so every line may be shown and logged.
    """

    problems: tuple[str, ...]

    def __init__(self, problems: tuple[str, ...]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


def one_line(text: str) -> str:
    """Escapes line breaks and other unprintable characters, so ``text`` is safe for a terminal."""
    return "".join(
        letter if letter.isprintable() else letter.encode("unicode_escape").decode()
        for letter in text
    )


def join(path: str, key: str) -> str:
    """Appends ``key`` to a dotted path."""
    return f"{path}.{key}" if path else key


def use_compose() -> str:
    """Returns the advice to have a stack's files read as `docker compose` reads them."""
    return by_form(
        lab="write compose: instead of file: in the lab's file",
        program="write compose= instead of file=",
        of="Stack",
    )


VARIABLE_PLACES = "under the stack's variables or in the .env of a compose: folder"


def as_secret(name: str) -> str:
    """Returns advice with the command that stores the variable ``name`` as a secret."""
    advice = by_form(
        lab=f"run `{set_secret(f'cloudlet:secrets.{name}')}`",
        program=f'write Stack(secrets={{"{name}": …}})',
        of="Stack",
    )
    return f"{advice} for a secret"


@dataclass(frozen=True)
class Diagnostic:
    """An error or warning about one key path in one compose file."""

    source: str
    path: str
    text: str

    def __str__(self) -> str:
        place = f"{self.source}: {self.path}" if self.path else self.source
        return one_line(f"{place}: {self.text}")


@dataclass(kw_only=True)
class Report:
    """Collects the errors and warnings of a stack's compose files, in the order found.

    ``source`` is the file being parsed; all other fields are shared between the stack's files.
    ``origins`` says where each variable is defined, and ``used`` lists the interpolated ones.
    ``compose`` selects the semantics of ``docker compose``.
    """

    source: str
    origins: Origins = field(default_factory=dict[str, Origin])
    compose: bool = False
    used: set[str] = field(default_factory=set[str])
    secret_files: set[str] = field(default_factory=set[str])
    # These dictionaries are ordered sets.
    problems: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    warnings: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    ignored: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    # For each undefined variable, whether a file uses it without braces.
    unset: dict[str, bool] = field(default_factory=dict[str, bool])
    # Under `compose:`, the entries of `environment` that are only the name of an unset variable.
    left_out: dict[str, None] = field(default_factory=dict[str, None])
    # The entries of `environment` that a .env could fill, in a project that has none.
    unfilled: set[str] = field(default_factory=set[str])
    # The total length of the interpolated strings of each file.
    expanded: Counter[str] = field(default_factory=Counter[str])
    # The secrets in each value, by its file and path.
    inserted: dict[tuple[str, str], set[Inserted]] = field(
        default_factory=dict[tuple[str, str], set[Inserted]]
    )
    # The unset variables that would leave a credential empty, by the value's file and path. Each
    # has the defined variable that was probably meant, or "".
    empty_credentials: dict[tuple[str, str], dict[str, str]] = field(
        default_factory=dict[tuple[str, str], dict[str, str]]
    )
    # All unset variables of each value, by its file and path.
    unset_at: dict[tuple[str, str], tuple[str, ...]] = field(
        default_factory=dict[tuple[str, str], tuple[str, ...]]
    )
    # Errors that are left out if their value has a more specific one.
    fallback_problems: dict[Diagnostic, None] = field(default_factory=dict[Diagnostic, None])
    # The lab-wide secrets that replace a different value of an env file, each with that file.
    shadowing: dict[str, str] = field(default_factory=dict[str, str])
    # The variables whose value contains the stand-in of PWD or HOME, each with one of these names.
    stand_ins: dict[str, str] = field(default_factory=dict[str, str])
    # The same for values, by their file and path. In an env file, the path is a variable's name.
    with_stand_in: dict[tuple[str, str], str] = field(default_factory=dict[tuple[str, str], str])

    def note_stand_ins(self, path: str, used: Iterable[str]) -> None:
        """Records it if a ``used`` variable puts a stand-in into the value at ``path``."""
        for name in used:
            if variable := self.stand_ins.get(name) or self.with_stand_in.get((self.source, name)):
                self.with_stand_in[self.source, path] = variable

    def note_shadowing(self, name: str, own: str, variables: Mapping[str, str]) -> None:
        """Records it if a lab-wide secret replaces ``own``, this file's value of ``name``."""
        origin = self.origins.get(name)
        if origin and origin.is_shared and own not in ("", variables.get(name, own)):
            self.shadowing.setdefault(name, self.source)

    def mark(self, path: str, value: str, *, is_encrypted: bool = False, name: str = "") -> None:
        """Records that the value at ``path`` contains the secret ``value``."""
        if value:
            secrets = self.inserted.setdefault((self.source, path), set())
            secrets.add(Inserted(value, is_encrypted, name))

    def mark_variable(self, path: str, name: str, value: str) -> None:
        """Records that the value at ``path`` contains this variable, if the variable is secret."""
        if (origin := self.origins.get(name)) and not origin.plain:
            self.mark(path, value, is_encrypted=not origin.in_env_file, name=name)

    def interpolate(
        self, path: str, template: str, variables: Mapping[str, str], *, compose: bool
    ) -> Substitution:
        """Replaces each ``${NAME}`` in ``template``. Raises ComposeError once the interpolated
        strings of the current compose file total more than ``MAX_TEXT_MIB`` MiB."""
        try:
            result = substitute(template, variables, compose=compose)
            self.expanded[self.source] += len(result.text)
            if self.expanded[self.source] > MAX_EXPANDED_LENGTH:
                raise ExpansionError
        except ExpansionError as error:
            raise ComposeError((str(Diagnostic(self.source, path, str(error))),)) from None
        for name in result.used:
            self.mark_variable(path, name, variables[name])
        return result

    def of(self, source: str) -> Report:
        """Returns a view of this report that attributes messages to the file ``source``."""
        return replace(self, source=source)

    def problem(self, path: str, text: str) -> None:
        self.problems[Diagnostic(self.source, path, text)] = None

    def warn(self, path: str, text: str) -> None:
        self.warnings[Diagnostic(self.source, path, text)] = None

    def ignore(self, path: str) -> None:
        """Records a compose key that Swarm ignores, for one warning that lists all of them."""
        self.ignored[Diagnostic(self.source, path, "")] = None

    def without_value(self, variable: str, *, bare: bool = False) -> None:
        """Records an undefined variable, for one warning that lists all of them."""
        self.unset[variable] = self.unset.get(variable, False) or bare

    def has_problem_at(self, path: str) -> bool:
        """Whether the current compose file has an error at, above or below the key ``path``."""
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
            f"{source}: Swarm ignores {', '.join(keys)}" for source, keys in paths.items()
        )
        together = [ignored, self._unset_variables()]
        return (*(one_line(line) for line in together if line), *map(str, self.warnings))

    def _unset_variables(self) -> str:
        if not (names := [*(self.unset | self.left_out)]):
            return ""
        what, them = f"variable {names[0]} has", "it"
        if len(names) > 1:
            what, them = f"variables {_list(names)} have", "them"
        plain = "; write $$ for a plain $" if any(self.unset.values()) else ""
        return (
            f"{self.source}: {what} no value, so cloudlet leaves {them} out; write {them} "
            f'{VARIABLE_PLACES}, "" for an empty one, or '
            f"{as_secret(names[0] if len(names) == 1 else 'NAME')}{plain}"
        )

    def raise_problems(self) -> None:
        for problem in self.fallback_problems:
            if not self.of(problem.source).has_problem_at(problem.path):
                self.problems[problem] = None
        if self.problems:
            raise ComposeError(tuple(map(str, self.problems)))


def _list(names: Sequence[str]) -> str:
    return f"{', '.join(names[:-1])} and {names[-1]}"


def _within(path: str, other: str) -> bool:
    return path.startswith(other) and (not other or path[len(other) :][:1] in ("", ".", "["))
