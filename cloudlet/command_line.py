"""Reads the arguments of the command ``cloudlet`` and runs them; ``make`` does the same."""

from __future__ import annotations

import argparse
import os
import shlex
from collections.abc import Sequence
from difflib import get_close_matches
from importlib import import_module, metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from cloudlet.operations import subcommands
from cloudlet.operations.errors import OperationError
from cloudlet.toolchain.environment import difference
from cloudlet.toolchain.errors import ToolchainError
from cloudlet.toolchain.exit_codes import exit_code
from cloudlet.toolchain.layout import here
from components.project.folder import PROJECT_FILE, SOURCE, is_checkout, lab_folder, project_folder
from components.project.hints import DEFAULT_STACK, LAB, hint

from . import completion, lab_files, project

if TYPE_CHECKING:
    from cloudlet.operations.pulumi_cli import PulumiStack

# All words after these two commands are for another program, options too.
_PASSED_ON: Final = {
    "pulumi": "Pulumi itself, with the lab's engine, state and passphrase",
    "lab": "the simulated phones: switch one off, replace one, …",
}
_PARTS: Final = {
    "A lab: cloudlet COMMAND --stack LAB; default: $STACK, or dev, the simulated lab": (
        *("init", "up", "preview", "refresh", "down", "new-lab", "add", "status", "logs", "shell"),
    ),
    "Phones and repairs": (
        "adopt",
        "upgrade",
        "drill-reboot",
        "lock",
        "recover",
        "volumes",
        "move",
        "backup",
        "backup-test",
        "restore",
    ),
}
# pip installs it inside our package, because its name is too general.
_LOAD_TEST: Final = "load_test" if (SOURCE / "Makefile").is_file() else "cloudlet.load_test"
_LOAD: Final = ("load", "load-ui", "drill")
# In an empty folder, these commands first write a project; the first two for the dev lab only.
_FIRST: Final = ("up", "preview", "new-lab")
# These need no lab's file; a backup has one.
_WITHOUT_LAB: Final = ("new-lab", "env", "ready", "clean", "restore")


class _Parser(argparse.ArgumentParser):
    """Prints a help text with every command on one screen."""

    texts: dict[str, str]

    def format_help(self) -> str:
        lines: list[str] = []
        for title, words in _PARTS.items():
            lines += [title, *(f"  {word:<14}{self.texts[word]}" for word in words)]
        lines.append(f"The shop under load: {' '.join(_LOAD)}")
        others = [word for word in self.texts if word not in sum(_PARTS.values(), _LOAD)]
        lines.append(f"cloudlet itself: {' '.join(others)}; COMMAND --help has more")
        return "\n".join([*lines, ""])


class _Version(argparse.Action):
    """Ends with the version that pip installed; a checkout has none."""

    def __call__(self, parser: argparse.ArgumentParser, *_given: object) -> None:
        if is_checkout(SOURCE):
            print(f"cloudlet from the checkout in {SOURCE}")
        else:
            print(f"cloudlet {metadata.version('cloudlet')}")
        parser.exit()


def parser() -> _Parser:
    """The parser for the command line. The command is in ``word``."""
    made = _Parser(prog="cloudlet")
    made.add_argument("--version", action=_Version, nargs=0, help="print the version")
    commands = made.add_subparsers(
        dest="word", required=True, metavar="COMMAND", parser_class=argparse.ArgumentParser
    )
    of_a_lab = argparse.ArgumentParser(add_help=False)
    of_a_lab.add_argument(
        "--stack",
        metavar="LAB",
        type=subcommands.lab_name,
        default=os.environ.get("STACK", DEFAULT_STACK),
        help="the lab whose file is Pulumi.LAB.yaml (default: $STACK, or dev)",
    )

    def command(name: str, text: str, *, lab: bool = True) -> argparse.ArgumentParser:
        parents = [of_a_lab] if lab else []
        return commands.add_parser(name, help=text, description=text, parents=parents)

    command("init", "write a project for your labs into this folder", lab=False)
    command("up", "start the lab, or change it, as Pulumi.LAB.yaml says")
    command("preview", "show what `up` would change; reaches no phone")
    one = command("refresh", "show what somebody changed on the phones by hand")
    one.add_argument(
        "then",
        nargs="?",
        choices=["up"],
        help="then repair it, even if something could not be read",
    )
    # For make, which runs `up` itself.
    one.add_argument("--before-up", action="store_true", help=argparse.SUPPRESS)
    command("down", "remove what `up` made, simulated phones too")
    subcommands.add_to(commands, [of_a_lab])
    command("env", 'shell lines for using pulumi by hand: eval "$(cloudlet env)"')
    names = {"run": "load", "drill": "drill", "ui": "load-ui"}
    import_module(f"{_LOAD_TEST}.subcommands").add_to(commands, names, [of_a_lab])
    command("ready", "install Pulumi and its plugins, if they are missing", lab=False)
    for name, text in _PASSED_ON.items():
        command(name, text, lab=False)
    command("clean", "remove the dev lab and all that cloudlet installed here", lab=False)
    one = command("completion", "shell lines that complete words with TAB", lab=False)
    one.add_argument("shell", choices=completion.SHELLS)
    made.texts = {choice.dest: choice.help or "" for choice in _listed(commands)}
    return made


def _listed(commands: Any) -> list[argparse.Action]:
    return commands._choices_actions  # noqa: SLF001  argparse tells nobody else


def main(words: Sequence[str]) -> int:
    """The exit code: 1 for an error that was printed, 130 for Ctrl-C, otherwise the command's
    own."""
    return exit_code(
        lambda: _run(words),
        *(OperationError, ToolchainError, project.ProjectError),
        stopped="stopped; you can run the same command again",
    )


def _run(words: Sequence[str]) -> int:
    if words[:1] in (["pulumi"], ["lab"]):
        _require_project(words[0])
    if words[:1] == ["pulumi"]:
        from cloudlet.toolchain import run

        if not here().report.is_file():
            _make_ready()
        run.pulumi(here(), words[2:] if words[1:2] == ["--"] else words[1:])
    if words[:1] == ["lab"]:
        from cloudlet.simulator.__main__ import main as lab

        return lab(words[1:])
    made = parser()
    completion.complete(made)
    if not words:
        made.print_help()
        return 0
    arguments = _parsed(made, words)
    if arguments.word == "completion":
        print(completion.lines(arguments.shell))
        return 0
    if arguments.word == "init":
        return _init(Path.cwd())
    if "stack" in arguments:
        os.environ[LAB] = arguments.stack
    _require_project(arguments.word, getattr(arguments, "stack", DEFAULT_STACK))
    if arguments.word not in _WITHOUT_LAB:
        lab_files.check(arguments.stack)
    if _needs_pulumi(arguments.word):
        _make_ready()
    return _in_project(arguments)


def _parsed(made: _Parser, words: Sequence[str]) -> argparse.Namespace:
    """The arguments. A command for a phone may follow options, which argparse alone would
    refuse."""
    if not words[0].startswith("-") and words[0] not in made.texts:
        near = get_close_matches(words[0], made.texts, n=1)
        meant = f"did you mean `cloudlet {near[0]}`? " if near else ""
        made.exit(2, f"there is no command {words[0]}; {meant}`cloudlet --help` lists them\n")
    end = list(words).index("--") if words[:1] == ["shell"] and "--" in words else len(words)
    arguments = made.parse_args(words[:end])
    if end < len(words):
        arguments.command = words[end + 1 :]
    return arguments


def _in_project(arguments: argparse.Namespace) -> int:
    if "operation" in arguments:
        from cloudlet.operations import command_line

        return command_line.perform(_pulumi_stack(arguments), arguments)
    if "load_test" in arguments:
        return _load_test(arguments)
    if arguments.word == "ready":
        return 0
    if arguments.word == "env":
        from cloudlet.toolchain import run

        run.make_stack(here(), arguments.stack)
        for name, value in difference(here(), os.environ, stack=arguments.stack).items():
            print(f"export {name}={shlex.quote(value)}")
        return 0
    if arguments.word == "preview":
        from cloudlet.toolchain import run

        run.pulumi(here(), ("preview", "--stack", arguments.stack, "--suppress-progress"))
    from . import lifecycle

    match arguments.word:
        case "up":
            return lifecycle.up(arguments.stack)
        case "refresh":
            before_up = arguments.before_up or arguments.then == "up"
            status = lifecycle.refresh(arguments.stack, before_up=before_up)
            return lifecycle.up(arguments.stack) if not status and arguments.then else status
        case "down":
            return lifecycle.down(here(), arguments.stack)
        case _:
            return lifecycle.clean(here())


def _pulumi_stack(arguments: argparse.Namespace) -> PulumiStack:
    from cloudlet.operations.pulumi_cli import PulumiStack

    file = os.environ.get("PULUMI_OPTION_CONFIG_FILE")
    return PulumiStack(name=arguments.stack, config_file=Path(file) if file else None)


def _load_test(arguments: argparse.Namespace) -> int:
    try:
        command_line = import_module(f"{_LOAD_TEST}.command_line")
    except ModuleNotFoundError as error:
        raise ToolchainError(
            f"{error.name} is not installed; install what the load test needs: "
            "python -m pip install locust matplotlib"
        ) from None
    if arguments.load_test == "drill" and arguments.stack == DEFAULT_STACK:
        arguments.lab = arguments.lab or DEFAULT_STACK
    return command_line.perform(_pulumi_stack(arguments), arguments)


def _init(folder: Path) -> int:
    print(f"wrote {', '.join(project.write_project(folder))}")
    print(f"`{hint('up')}` makes the simulated lab dev.")
    print(f"`{hint('new-lab', name='NAME')}` writes the file of a lab of real phones.")
    return 0


def _require_project(word: str, stack: str = DEFAULT_STACK) -> None:
    """Fails if there is no project here. In an empty folder, the commands in `_FIRST` write one."""
    here = Path.cwd()
    if project_folder() is not None or is_checkout(SOURCE):
        return
    makes_it = word in _FIRST and (stack == DEFAULT_STACK or word == "new-lab")
    if makes_it and project.is_empty(here):
        print(f"wrote {', '.join(project.write_project(here))}", flush=True)
        return
    raise project.ProjectError(
        f"there is no {PROJECT_FILE} in {here}: go to the folder of your labs, or make one with "
        f"`{hint('init')}`"
    )


def _needs_pulumi(word: str) -> bool:
    if word in ("down", "clean"):
        return "PULUMI_BACKEND_URL" in os.environ or here().state.is_dir()
    # A shell reads the output of `env`, so messages of an installation must go elsewhere.
    return word != "env"


def _make_ready() -> None:
    """Installs Pulumi and its plugins if needed. In a checkout, `make ready` does that."""
    folder = lab_folder()
    if is_checkout(folder):
        return
    from cloudlet.toolchain import ensure

    project.update_own_files(folder)
    try:
        ensure.ensure(here())
    except ensure.NoSshError as error:
        raise ToolchainError(
            f"{error}; install it, on Debian and Ubuntu as openssh-client"
        ) from None
