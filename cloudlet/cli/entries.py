"""The command of ``python -m cloudlet.toolchain``, for the scripts that install cloudlet."""

import click

from cloudlet.terminal.progress import print_stderr
from cloudlet.toolchain import ensure
from components.project.layout import current_layout

toolchain = click.Group("python -m cloudlet.toolchain")


@toolchain.command("ensure")
def install() -> int:
    """Install Pulumi and its plugins. Exit code 3 means that ssh is missing."""
    try:
        ensure.ensure(current_layout())
    except ensure.NoSshError as error:
        print_stderr(str(error))
        return 3
    return 0
