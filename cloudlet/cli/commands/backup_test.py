from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.backup import backup_status


@command(Section.DATA)
@options.stack
def run(stack: str) -> None:
    """Check that the newest scheduled backups can be restored.

    These are the backups of the setting `cloudlet:backup`, not a file of the command `backup`.
    """
    backup_status.check(prepare.lab(stack), echo)
