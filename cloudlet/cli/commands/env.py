import os
import shlex

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import missing_file
from cloudlet.operations import passphrase
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.environment import difference
from cloudlet.pulumi_run.launch import select_stack
from components.project import selection
from components.project.layout import current_layout
from components.project.own_program import is_own_program


@command(Section.TOOLS)
@options.optional_stack
def run(stack: str) -> None:
    """Print shell lines for using `pulumi` by hand.

    Use them with `eval "$(cloudlet env)"`. It also makes the lab Pulumi's selected stack.
    """
    # It installs nothing, because a shell would run the messages of an installation.
    prepare.folder()
    exported = {*os.environ}
    lab = PulumiStack.named(stack)
    passphrase.ignore_public(lab)
    is_own_default = is_own_program() and not options.names_lab()
    is_known = True
    # Unless an own program has just one stack's file, its user's own selection is the better one.
    if not is_own_default or (lab.file.exists() and not selection.undecided()):
        is_known = select_stack(stack) or lab.file.exists() or not options.names_lab()
    # In the shell, these would win over the selected stack.
    for name in selection.PULUMI_VARIABLES:
        if os.environ.get(name) != stack:
            os.environ.pop(name, None)
    for name in sorted(exported - {*os.environ}):
        print(f"unset {name}")
    variables = difference(current_layout(), os.environ, stack=stack)
    if is_own_default:
        # After a `pulumi stack init` in that shell, this default would pass for the user's choice.
        del variables["STACK"]
    for name, value in variables.items():
        print(f"export {name}={shlex.quote(value)}")
    if not is_known:
        # The lines above take the shell off its earlier lab. `eval` sees only this exit code.
        print("false")
        raise SetupError(missing_file(lab.file, stack))
