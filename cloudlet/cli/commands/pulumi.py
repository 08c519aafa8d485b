import os
from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.lab_file import lab_location
from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run import process
from cloudlet.pulumi_run.launch import Launch
from cloudlet.pulumi_run.output_filter import OutputFilter
from components.project import selection
from components.project.hints import LAB, hint
from components.project.layout import current_layout


@command(Section.TOOLS, context_settings=options.PASS_ON, add_help_option=False)
@click.argument("arguments", nargs=-1)
def run(arguments: tuple[str, ...]) -> int:
    """Run Pulumi with the lab's engine, state and passphrase."""
    prepare.folder()
    arguments = _for_lab(arguments)
    if not current_layout().report.is_file():
        prepare.pulumi()
    launch = Launch(arguments, None, _in_place_of_selection(arguments))
    about = launch.about
    if about.stack is None or about.command not in (*lab_location.CHANGING, "preview"):
        os.execve(launch.cli.program, ["pulumi", *launch.arguments], launch.cli.environment)  # noqa: S606  no shell is wanted
    PulumiStack(name=about.stack, config_file=about.config_file).start_log()
    return process.run(launch, OutputFilter(about.command))


def _in_place_of_selection(arguments: tuple[str, ...]) -> dict[str, str]:
    """Returns the variable that replaces Pulumi's selected stack for a command that gets no
    `--stack`. Some of those fall back on the selected stack, as `cancel` and `stack rm` do."""
    about = lab_location.parse_invocation(arguments, Path.cwd())
    if about.stack is not None:
        return {}
    is_known = about.directory == current_layout().root and not selection.undecided()
    # With an empty value, Pulumi has no selected stack.
    return {"PULUMI_STACK": selection.default_lab() if is_known else ""}


def _for_lab(arguments: tuple[str, ...]) -> tuple[str, ...]:
    """Returns Pulumi's arguments, with `--stack` added if they need a lab and name none. Also puts
    the lab's passphrase into the environment."""
    about = lab_location.parse_invocation(arguments, Path.cwd())
    is_here = about.directory == current_layout().root
    if about.words[:2] == ("stack", "select"):
        lab = [*about.words[2:], "<lab>"][0]
        raise OperationError(
            f"cloudlet's commands do not follow Pulumi's selected stack; run "
            f"`{hint('use', name=lab)}`, or for plain `pulumi`, "
            f'`eval "$({hint("env", stack=lab)})"`'
        )
    if about.stack is None:
        return arguments
    name = about.stack
    if not lab_location.names_a_stack(arguments):
        if not is_here:
            raise OperationError(f"{about.directory} is a different project; add --stack")
        options.refuse_guess()
        name = selection.default_lab()
        options.announce(name)
        arguments = lab_location.with_stack(arguments, name)
    # A parent cloudlet command has already got the passphrase of the lab in LAB.
    if is_here and os.environ.get(LAB) != name:
        lab = PulumiStack.named(name, lab_location.value_of(arguments, "--config-file"))
        passphrase.provide(lab, optional=True)
    return arguments
