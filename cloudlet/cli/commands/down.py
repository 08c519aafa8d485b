from cloudlet import lifecycle
from cloudlet.cli import options, prepare, questions
from cloudlet.cli.root import Section, command
from cloudlet.operations.lifecycle import real_phones
from cloudlet.terminal.printing import say
from components.project.layout import current_layout
lazy from cloudlet.operations.backup import backup_passwords
lazy from cloudlet.operations.lifecycle import (
    outdated_cleanup,
    protection,
    unfinished_down,
    unreachable_phones,
)


@command(Section.LAB)
@options.yes
@options.verbose
@options.stack
def run(yes: bool, verbose: bool, stack: str) -> int:
    """Remove what `up` created, including simulated phones."""
    prepare.folder()
    has_state = lifecycle.has_state(current_layout())
    prepared = prepare.stack(stack, install=has_state, secrets=has_state)
    warnings: list[str] = []
    with_password = None
    if has_state:
        protection.refuse_removal(prepared)
        outdated_cleanup.confirm(prepared)
        questions.before_down(prepared, yes=yes)
        with_password = backup_passwords.before_down(prepared)
        unfinished_down.begin(prepared)
    # The phones of the dev lab are deleted anyway.
    if has_state and not real_phones.is_disposable(prepared):
        warnings = unreachable_phones.warnings(prepared)
    status = lifecycle.down(current_layout(), stack, verbose=verbose)
    if not status:
        if with_password:
            warnings += backup_passwords.after_down(with_password)
        for line in warnings:
            say(line)
    return status
