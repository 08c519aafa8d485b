"""Finds and runs the commands of ``cloudlet``, and prints their errors without a traceback."""

import os
import pkgutil
import re
import select
import sys
import time
from collections.abc import Callable, Sequence
from enum import Enum
from textwrap import indent
from typing import Any, Final

import click
lazy from click.shell_completion import shell_complete

from cloudlet.simulator.errors import LabError
from cloudlet.terminal.printing import say
from components.base.errors import CloudletError
from components.project import run_log
from components.project.folder import SOURCE, is_checkout, lab_folder
lazy from cloudlet import version
lazy from components.project.hints import hint, option_hint

from . import commands
lazy from .make_form import explain_extra_variable, translate

# A shell sets this variable when the user presses TAB.
COMPLETE: Final = "_CLOUDLET_COMPLETE"
HELP: Final = ["-h", "--help"]
# The targets of make for work on cloudlet itself, by the first word of their names.
_CLONE_TARGETS: Final = ("bench", "docs", "lint", "test")
# These groups have no --stack themselves, but their commands do.
_PLACE_OF_STACK: Final = {
    "cloudlet": "right after the command's name, as in `cloudlet up --stack school`",
    "secret": "after get or set, as in `cloudlet secret get NAME --stack school`",
}
echo: Callable[[str], None] = say


class Section(Enum):
    """The headings under which `cloudlet --help` lists the commands, in display order."""

    LAB = "A lab"
    APPLICATIONS = "Applications"
    DATA = "Data"
    PHONES = "Phones"
    LOAD = "Load and faults"
    TOOLS = "Tools"


_SECTIONS: dict[click.Command, Section] = {}
# The help begins with these commands, in this order, and leaves them out of their sections.
DAILY: Final = (
    *("up", "preview", "status"),
    *("add", "update", "remove"),
    *("ps", "logs", "exec", "restart", "secret", "backup"),
)


def _debug(_context: click.Context, _parameter: click.Parameter, given: bool) -> None:
    if given:
        os.environ[run_log.DEBUG] = "1"


_debug_option = click.option(
    "--debug",
    is_flag=True,
    expose_value=False,
    callback=_debug,
    help="Log each step in .cloudlet/logs/LAB.debug.log.",
)


class _Subcommand(click.Command):
    """A subcommand with its own `--debug`: Click groups parse no options after the subcommand."""

    def __init__(self, *arguments: Any, **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        _debug_option(self)


def command(section: Section, **settings: Any) -> Callable[[Callable[..., int | None]], Any]:
    """Declares a Click command, named after its module. The handler may return an exit code."""

    def decorate(handler: Callable[..., int | None]) -> click.Command:
        name = handler.__module__.rpartition(".")[2].replace("_", "-")
        created = click.command(name, **settings)(handler)
        _SECTIONS[created] = section
        # Pulumi has its own --debug.
        if name != "pulumi":
            _debug_option(created)
        if isinstance(created, click.Group):
            created.command_class = _Subcommand
        return created

    return decorate


class LazyGroup(click.Group):
    """Imports a module of :mod:`.commands` only when its command is needed."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [module.name.replace("_", "-") for module in pkgutil.iter_modules(commands.__path__)]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name in (known := self.list_commands(ctx)):
            return pkgutil.resolve_name(f"{commands.__name__}.{cmd_name.replace('-', '_')}:run")
        if ctx.resilient_parsing:
            return None
        if cmd_name.partition("-")[0] in _CLONE_TARGETS:
            raise click.UsageError(
                f"`{cmd_name}` is for work on cloudlet itself; run `make {cmd_name}` in a clone of "
                "cloudlet's repository"
            )
        if cmd_name in ("help", "version"):
            raise click.UsageError(f"`{cmd_name}` is an option: write `cloudlet --{cmd_name}`")
        # Click itself would suggest only commands that are loaded.
        raise click.exceptions.NoSuchCommand(cmd_name, possibilities=known, ctx=ctx)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        by_name = {
            name: command
            for name in self.list_commands(ctx)
            if (command := self.get_command(ctx, name))
        }
        parts = {"Daily use": [by_name.pop(name) for name in DAILY if name in by_name]}
        for section in Section:
            parts[section.value] = [
                command for command in by_name.values() if _SECTIONS[command] is section
            ]
        for title, members in parts.items():
            with formatter.section(title):
                formatter.write_dl(
                    [(f"{command.name:12}", command.get_short_help_str(80)) for command in members]
                )


def _version(context: click.Context, _parameter: click.Parameter, given: bool) -> None:
    if given and not context.resilient_parsing:
        place = f" from the checkout in {SOURCE}" if is_checkout(SOURCE) else ""
        print(f"cloudlet {version.describe()}{place}")
        context.exit()


@click.group(cls=LazyGroup, invoke_without_command=True)
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_version,
    help="Show the version and exit.",
)
@_debug_option
@click.pass_context
def cloudlet(context: click.Context) -> None:
    """A Docker Swarm out of old phones. `cloudlet COMMAND --help` has the options.

    A lab is all phones and applications of one file, Pulumi.LAB.yaml. A stack is the services of
    one application. Only `--stack LAB` uses Pulumi's word, and chooses a lab.

    The manual's commands work with `cloudlet` in place of `make`: `cloudlet up STACK=school`.
    """
    if context.invoked_subcommand is None:
        print(context.get_help())


def run(group: click.Command, words: Sequence[str]) -> int:
    """Runs a command, and returns its exit code. Click's own `main` would exit with 1 after Ctrl-C,
    and ignore the exit code that the command's function returns."""
    if asked := os.environ.get(COMPLETE):
        return shell_complete(group, {}, "cloudlet", COMPLETE, asked)
    name = "cloudlet"
    try:
        # Only a line that may have make's form pays for the import.
        if group is cloudlet and any("=" in word or word == "-s" for word in words):
            words = translate(words)
            if not words:
                return 0
        name = " ".join([name, *[word for word in words if word != "--debug"][:1]])
        with group.make_context(group.name, [*words], help_option_names=HELP) as context:
            began, status = time.monotonic(), group.invoke(context) or 0
            # At its exit, Python would report a closed pipe as an error of its own.
            print(end="", flush=True)
            run_log.write(name, f"{time.monotonic() - began:.3f} s  exit {status}")
            return status
    except click.exceptions.Exit as end:
        return end.exit_code
    except click.ClickException as error:
        _name_variable_of_make(error)
        _with_better_advice(error).show()
        return error.exit_code
    except BrokenPipeError:
        if not _is_stdout_closed():
            raise
        # Without this, Python would fail again when it closes the output.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    except LabError as error:
        say(indent(str(error), "lab: "), file=sys.stderr)
        run_log.failure(name, error)
    except CloudletError as error:
        say(str(error), file=sys.stderr)
        run_log.failure(name, error)
    except Exception as error:
        error.add_note(run_log.crash(name, error))
        raise
    return 1


def _with_better_advice(error: click.ClickException) -> click.ClickException:
    if isinstance(error, click.NoSuchOption) and error.option_name == "--unattended":
        # Click would suggest --update, which installs new releases.
        return click.NoSuchOption(error.option_name, ctx=error.ctx)
    if isinstance(error, click.NoSuchOption) and error.option_name == "--stack" and error.ctx:
        place = _PLACE_OF_STACK.get(str(error.ctx.command.name))
        return click.UsageError(f"write --stack {place}") if place else error
    if isinstance(error, click.UsageError) and "=" in error.message:
        return explain_extra_variable(error)
    if isinstance(error, click.UsageError):
        return _explain_extra_word(error)
    return error


def _explain_extra_word(error: click.UsageError) -> click.UsageError:
    """Returns a better error for `up school` and `down wiki`, and any other unchanged."""
    extra = re.match(r"Got unexpected extra arguments? \(([\w.-]+)[ )]", error.message)
    if not extra or not error.ctx or "stack" not in error.ctx.params:
        return error
    if any(isinstance(parameter, click.Argument) for parameter in error.ctx.command.params):
        return error
    word, lab = extra[1], error.ctx.params["stack"]
    is_lab = (lab_folder() / f"Pulumi.{word}.yaml").exists()
    if error.ctx.command.name != "down":
        advice = f"to choose the lab, write {option_hint('stack', word)}"
        return click.UsageError(advice) if is_lab else error
    if is_lab:
        return click.UsageError(f"to choose the lab, write `{hint('down', stack=word)}`")
    return click.UsageError(
        "`down` removes the whole lab, and takes no name. To remove one application, run "
        f"`{hint('remove', app=word, stack=lab)}` and `{hint('up', stack=lab)}`; "
        f"to stop it, run `{hint('stop', app=word, stack=lab)}`"
    )


def _name_variable_of_make(error: click.ClickException) -> None:
    """Makes a usage error name the make variable (ROUNDS) instead of the option (--rounds), if the
    user set that variable on make's command line. make exports such variables to its children."""
    if not isinstance(error, click.BadParameter) or not isinstance(error.param, click.Option):
        return
    variable = max(error.param.opts, key=len).removeprefix("--").replace("-", "_").upper()
    if variable in os.environ and is_checkout(SOURCE):
        error.param_hint = variable
        # With a context, Click would also print the usage of a command that the user did not type.
        error.ctx = None


def _is_stdout_closed() -> bool:
    output = select.poll()
    output.register(sys.stdout, select.POLLERR)
    return bool(output.poll(0))
