from cloudlet import lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.root import Section, command
from components.project.hints import DEFAULT_STACK
from components.project.layout import current_layout
lazy from cloudlet.operations.lifecycle import protection, real_phones


@command(Section.TOOLS)
def run() -> int:
    """Remove the lab `dev` and all that cloudlet installed here."""
    has_state = lifecycle.has_state(current_layout())
    prepared = prepare.stack(DEFAULT_STACK, check=False, install=has_state)
    if has_state and lifecycle.clean_may_run_down(current_layout()):
        real_phones.refuse_clean(prepared)
        protection.refuse_removal(prepared)
    return lifecycle.clean(current_layout())
