import os
import shlex

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations import passphrase
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.launch import make_stack
from cloudlet.toolchain.environment import difference
from cloudlet.toolchain.layout import current_layout


@command(Section.TOOLS)
@options.stack
def run(stack: str) -> None:
    """Print shell lines for using `pulumi` by hand.

    Use them with `eval "$(cloudlet env)"`.
    """
    # It installs nothing, because a shell would run the messages of an installation.
    prepare.folder()
    exported = {*os.environ}
    passphrase.ignore_public(PulumiStack.named(stack))
    for name in sorted(exported - {*os.environ}):
        print(f"unset {name}")
    make_stack(stack)
    for name, value in difference(current_layout(), os.environ, stack=stack).items():
        print(f"export {name}={shlex.quote(value)}")
