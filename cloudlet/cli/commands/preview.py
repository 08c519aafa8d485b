import contextlib
import os
import shutil
import sys
from dataclasses import replace

import click

from cloudlet.cli import app_argument, daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan.model import Plan
from cloudlet.pulumi_run import process
from cloudlet.pulumi_run.launch import Launch
from cloudlet.pulumi_run.output_filter import OutputFilter
from components.base.errors import CloudletError
from components.project.hints import DEFAULT_STACK, option_hint
from components.project.run_options import RunOptions
lazy from cloudlet.operations.plan import limited, preview, text, without_state
lazy from cloudlet.operations.plan.markdown import as_markdown


@command(Section.LAB)
@app_argument.argument
@daily_options.as_json
@click.option("--markdown", is_flag=True, help="Print Markdown, for a pull request.")
@click.option("--base", metavar="COMMIT", help="Without a state, compare with this commit.")
@options.verbose
@options.stack
def run(
    app: tuple[str, ...], as_json: bool, markdown: bool, base: str | None, verbose: bool, stack: str
) -> int:
    """Show what `up` would change, without contacting a phone.

    The plan shows the old and the new value of each change, and what restarts. It shows no secret.
    With APP, it is that of `up APP`.
    """
    apps = app_argument.names(app)
    forms = {"json": as_json, "markdown": markdown, "verbose": verbose}
    chosen = [option_hint(name) for name, is_on in forms.items() if is_on]
    if len(chosen) > 1:
        raise OperationError(f"{' and '.join(chosen)} are different forms of a plan; choose one")
    if verbose and base:
        raise OperationError(
            f"Pulumi's own display cannot compare with a commit; leave out {option_hint('verbose')}"
        )
    if apps and base:
        raise OperationError(f"a comparison with a commit shows the whole lab; leave out {apps[0]}")
    if verbose:
        return _show_pulumis_preview(stack, apps)
    plan, status = _plan(stack, apps, base, for_program=as_json or markdown)
    if as_json or markdown:
        print(text.as_json(plan) if as_json else as_markdown(plan))
    elif sys.stdout.isatty():
        colour = not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"
        print(text.as_text(plan, width=shutil.get_terminal_size().columns, colour=colour))
    else:
        print(text.as_text(plan))
    return status


def _show_pulumis_preview(stack: str, apps: list[str]) -> int:
    lab = prepare.stack(stack, create=stack == DEFAULT_STACK)
    only = limited.prepare(lab, apps) if apps else None
    words = ("preview", "--stack", stack, "--suppress-progress", *(only.arguments if only else ()))
    run_options = RunOptions(previews_command=True, limit=only.limit.dump() if only else "")
    status = process.run(Launch(words), OutputFilter("preview"), run_options)
    for note in only.notes if only else ():
        echo(note)
    return status


def _plan(stack: str, apps: list[str], base: str | None, *, for_program: bool) -> tuple[Plan, int]:
    """Runs Pulumi's preview, and returns its changes and exit code. With the flag ``for_program``
    (JSON or Markdown output), errors go into the result, and setup messages go to stderr."""
    try:
        with contextlib.redirect_stdout(sys.stderr if for_program else sys.stdout):
            lab = prepare.stack(stack, create=stack == DEFAULT_STACK)
        if base:
            return without_state.run(lab, base)
        if apps:
            only = limited.prepare(lab, apps)
            plan, status = preview.run(stack, only.arguments, only.limit.dump())
            return replace(plan, notes=(*plan.notes, *only.notes)), status
    except CloudletError as error:
        if not for_program:
            raise
        return Plan(lab=stack, errors=(str(error),)), 1
    return preview.run(stack)
