"""Determines the project, the stack and the state file of a `pulumi` command line."""

import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, cast
from urllib.parse import unquote

from cloudlet.errors import SetupError
from components.base import user_files
from components.project.folder import PROJECT_FILE, project_folder
from components.project.hints import DEFAULT_STACK, hint
from components.project.selection import selected_lab
from components.state.saved_state import UnreadableStateError, from_file, resources_in

# The name in Pulumi.yaml. The keys of a lab's config file begin with it.
PROJECT: Final = "cloudlet"
# The commands that change a stack's state, and so take its lock.
CHANGING: Final = frozenset({"up", "update", "refresh", "destroy", "import", "watch"})
# These commands need an existing stack.
_NEED_STACK: Final = CHANGING | {"preview", "config", "stack", "console", "logs", "state"}
# These subcommands of `pulumi stack` need no existing stack.
_NEED_NO_STACK: Final = frozenset(
    {"init", "new", "ls", "list", "rm", "remove", "select", "unselect"}
)
_ALIASES: Final = {"down": "destroy", "dn": "destroy", "pre": "preview"}
# A state file with one of these endings is compressed (PULUMI_DIY_BACKEND_GZIP, …_ZSTD).
_COMPRESSED: Final = (".gz", ".zst")
_OPTIONS_WITH_VALUE: Final = (
    "--cwd",
    "-C",
    "--stack",
    "-s",
    "--config-file",
    "--color",
    "--profiling",
    "--tracing",
    "-v",
    *("--config", "-c", "--message", "-m", "--parallel", "-p"),
    *("--target", "-t", "--exclude", "-x"),
)


@dataclass(frozen=True, kw_only=True)
class Invocation:
    """The Pulumi project and stack of a `pulumi` command. `stack` is None if it needs none."""

    command: str
    project: str
    stack: str | None
    directory: Path
    # Set if the user names a file in the place of ``Pulumi.<lab>.yaml``.
    config_file: Path | None = None
    # The command with its subcommands and other arguments, without options.
    words: tuple[str, ...] = ()

    @property
    def lab_file(self) -> Path:
        # In Pulumi Cloud, a stack's name may begin with its organization.
        name = str(self.stack).rpartition("/")[2]
        return self.config_file or self.directory / f"Pulumi.{name}.yaml"


def missing_file(file: Path, stack: str) -> str:
    """Returns the error message for a lab whose file is missing."""
    if stack == selected_lab():
        return (
            f"the lab {stack} is selected in this folder, but there is no {file.name}: restore the "
            f"file, or select a different lab, as in `{hint('use', name=DEFAULT_STACK)}`"
        )
    return (
        f"there is no {file.name}: write one with `{hint('new-lab', name=stack)}`, restore it, or "
        f"name a different lab, as in `{hint('up', stack='school')}`. "
        "Here a stack is Pulumi's word for a whole lab, not an application"
    )


def has_wrong_namespace(file: Path, project: str) -> bool:
    """Returns whether a lab's configuration file has keys with the prefix `cloudlet:`, but none
    whose prefix is the Pulumi project's name, `project`."""
    keys = re.findall(
        r"^ +[\"']?([\w-]+):[\w-]+[\"']?:", file.read_text("utf-8", "replace"), re.MULTILINE
    )
    return PROJECT in keys and project not in keys


def declares_keys(directory: Path) -> bool:
    """Returns whether Pulumi.yaml declares cloudlet's configuration keys, making them required."""
    return "phones" in (_project_file(directory).get("config") or {})


def parse_invocation(arguments: Sequence[str], here: Path) -> Invocation:
    """Parses a command line as `pulumi` would.

    Raises `SetupError` if there is no project, or if `--stack` is empty.
    """
    words = _positional_arguments(arguments)
    here /= value_of(arguments, "--cwd", "-C") or "."
    directory = project_folder(here) or here
    file = value_of(arguments, "--config-file") or os.environ.get("PULUMI_OPTION_CONFIG_FILE")
    words[:1] = [_ALIASES.get(word, word) for word in words[:1]]
    command = words[0] if words else ""
    stack: str | None = None
    wants_help = {"-h", "--help"} & {*arguments[: _end_of_options(arguments)]}
    if command in _NEED_STACK and not (
        wants_help or (command == "stack" and words[1:2] and words[1] in _NEED_NO_STACK)
    ):
        stack = value_of(arguments, "--stack", "-s")
        if stack is None:
            stack = DEFAULT_STACK
        if not stack:
            raise SetupError("--stack is empty; write the name of a lab, as in Pulumi.<lab>.yaml")
    project = project_name(directory) if stack is not None else ""
    return Invocation(
        command=command,
        project=project,
        stack=stack,
        directory=directory,
        config_file=here / file if file else None,
        words=tuple(words),
    )


def names_a_stack(arguments: Sequence[str]) -> bool:
    """Returns whether the command line has `--stack` or `-s`."""
    return value_of(arguments, "--stack", "-s") is not None


def with_stack(arguments: Sequence[str], stack: str) -> tuple[str, ...]:
    """Adds `--stack` to a command line, before any `--`."""
    end = _end_of_options(arguments)
    return (*arguments[:end], "--stack", stack, *arguments[end:])


def _end_of_options(arguments: Sequence[str]) -> int:
    return arguments.index("--") if "--" in arguments else len(arguments)


def file_backend(environment: dict[str, str]) -> Path | None:
    """Returns the folder of a `file://` backend; None for other backends."""
    url = environment.get("PULUMI_BACKEND_URL", "")
    if not url.startswith("file://"):
        return None
    path = url.removeprefix("file://").partition("?")[0].partition("#")[0]
    return Path(unquote(path, errors="surrogateescape")).expanduser()


def plain_state_file(state: Path, project: str, stack: str) -> Path:
    """Returns the path of a Pulumi stack's uncompressed state file, even if it does not exist."""
    return state / ".pulumi" / "stacks" / project / f"{stack}.json"


def state_file(state: Path, project: str, stack: str) -> Path | None:
    """Returns the path of a Pulumi stack's state file, compressed or not; None if there is none."""
    plain = plain_state_file(state, project, stack)
    # Pulumi's legacy layout has no folders for projects.
    folders = plain.parent, plain.parents[1]
    candidates = (folder / f"{plain.name}{end}" for folder in folders for end in ("", *_COMPRESSED))
    times: dict[Path, int] = {}
    for path in candidates:
        try:
            times[path] = path.stat().st_mtime_ns
        except FileNotFoundError, NotADirectoryError:
            continue
        except OSError as error:
            raise UnreadableStateError(stack, f"{path}: {error.strerror}") from None
    # After a change of the compression, Pulumi reads the newest file.
    return max(times, key=times.__getitem__, default=None)


def state_files(state: Path) -> list[Path]:
    """Returns the state files of all Pulumi stacks in the backend folder `state`."""
    paths = (state / ".pulumi" / "stacks").rglob("*")
    ends = (".json", *(f".json{end}" for end in _COMPRESSED))
    return sorted(path for path in paths if path.name.endswith(ends))


def used_state_files(state: Path) -> list[Path]:
    """Returns those :func:`state_files` that may have resources."""
    exports = {file: from_file(file) for file in state_files(state)}
    return [file for file, export in exports.items() if not export or resources_in(export)]


def _positional_arguments(arguments: Sequence[str]) -> list[str]:
    return [value for option, value in _read(arguments, _OPTIONS_WITH_VALUE) if not option]


def value_of(arguments: Sequence[str], *names: str) -> str | None:
    """Returns the value of an option on a command line. `names` are the option's spellings. As in
    Pulumi, the last value counts."""
    options = _read(arguments, (*_OPTIONS_WITH_VALUE, *names))
    return next((value for option, value in reversed([*options]) if option in names), None)


def _read(arguments: Sequence[str], with_value: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yields each of the options ``with_value`` and its value, and "" with each positional
    argument. Short options may be joined with each other and with a value, as in `-ysschool`."""
    remaining = iter(arguments)
    for argument in remaining:
        option, attached = "", ""
        if argument == "--":
            yield from (("", word) for word in remaining)
        elif argument.startswith("--"):
            option = argument.partition("=")[0]
            attached = argument.removeprefix(option)
        elif argument.startswith("-"):
            shorts = (f"-{letter}" for letter in argument.partition("=")[0][1:])
            option = next((short for short in shorts if short in with_value), "")
            attached = argument.partition(option[1])[2] if option else ""
        else:
            yield "", argument
        if option in with_value and (value := attached or next(remaining, None)) is not None:
            yield option, value.removeprefix("=") if attached else value


def project_name(directory: Path) -> str:
    """Returns the name in Pulumi.yaml. Raises `SetupError` if that file is invalid."""
    name = _project_file(directory).get("name")
    if not isinstance(name, str):
        raise SetupError(f"{directory / PROJECT_FILE} has no name")
    return name


def _project_file(directory: Path) -> dict[str, Any]:
    path = directory / PROJECT_FILE
    try:
        content: Any = user_files.read_yaml(path)
    except user_files.FileTooLargeError as error:
        raise SetupError(f"{path}: cannot be read: {error.strerror}") from None
    except OSError:
        raise SetupError(f"no {PROJECT_FILE} in {directory}: go to the folder of a lab") from None
    except user_files.YamlError as error:
        raise SetupError(f"{path}: {error}") from None
    return cast("dict[str, Any]", content) if isinstance(content, dict) else {}
