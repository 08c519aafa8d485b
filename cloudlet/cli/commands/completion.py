import click
from click.shell_completion import shell_complete

from cloudlet.cli.root import COMPLETE, Section, cloudlet, command


@command(Section.TOOLS)
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def run(shell: str) -> int:
    """Print shell lines that complete words with TAB.

    Use them with `eval "$(cloudlet completion bash)"`.
    """
    return shell_complete(cloudlet, {}, "cloudlet", COMPLETE, f"{shell}_source")
