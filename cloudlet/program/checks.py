"""What comes before any change of a lab: the check of its files, and the roll call."""

from pathlib import Path

import pulumi
from pulumi.runtime import config as given

from components import config
from components.phones.roll_call import RollCall
from components.services import stack_order

from . import inputs, interruption


def start() -> tuple[inputs.LabArgs, stack_order.StackOrder, RollCall]:
    """Ends the program if the files have a mistake."""
    with interruption.report_run_error():
        lab, plan = _read()
    for warning in (*lab.warnings, *plan.warnings):
        pulumi.warn(warning)
    for note in (note for spec in lab.stacks.values() for note in spec.notes):
        pulumi.info(note)

    roll_call = RollCall(
        "roll-call",
        hosts=[args.host for args in lab.phones.values()],
        password=lab.password,
        passwords={name: args.password for name, args in lab.phones.items()},
        managers=[name for name, role in lab.roles.items() if role == "manager"],
    )
    return lab, plan, roll_call


def _read() -> tuple[inputs.LabArgs, stack_order.StackOrder]:
    project = pulumi.get_project()
    values = {**given.get_config_env(), **given.CONFIG.get()}
    namespace = config.namespace(values, project)
    if namespace != project:
        # Those are for resources of the project's own.
        values = {key: value for key, value in values.items() if not key.startswith(f"{project}:")}
    lab = inputs.read(
        values,
        encrypted={key for key in values if given.is_config_secret(key)},
        project=namespace,
        root=Path.cwd(),
    )
    try:
        return lab, stack_order.arrange(lab.stacks)
    except stack_order.CycleError as error:
        raise pulumi.RunError(str(error)) from None
