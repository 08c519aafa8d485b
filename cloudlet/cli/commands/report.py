from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.lab_file.lab_location import missing_file
from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
lazy from cloudlet.operations.report.sections import BugReport


@command(Section.LAB)
@click.option("--self-test", is_flag=True, help="Also run a self-test on each phone.")
@click.option("--file", type=options.FILE, help="Where to write. Default: cloudlet-report-LAB.txt.")
@options.stack
def run(self_test: bool, file: Path | None, stack: str) -> None:
    """Write one file for a bug report, without secrets."""
    # A mistake in the lab's file, or a failed installation, may be what the user wants to report.
    prepared = prepare.stack(stack, check=False, install=False, secrets=False)
    if not prepared.file.is_file():
        raise OperationError(missing_file(prepared.file, stack))
    file = file or Path(f"cloudlet-report-{stack}.txt")
    if file.is_file() and not file.read_bytes().startswith(b"# Report of the lab "):
        raise OperationError(f"{file} exists and is no report; name a different file")
    passphrase.provide(prepared, optional=True)
    if self_test:
        echo("The self-test needs about 20 s for each phone; phones may blink and vibrate.")
    text = BugReport(prepared).text(with_self_test=self_test)
    try:
        file.write_text(text, "utf-8", "replace")
    except OSError as error:
        raise OperationError(f"cannot write {file}: {error.strerror}") from None
    echo(f"wrote {file}, without the lab's secrets. Read it before you attach it to a bug report.")
