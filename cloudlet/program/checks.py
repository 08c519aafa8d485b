"""Reads a lab from Pulumi's configuration, reports its mistakes, and checks its phones."""

from pathlib import Path

import pulumi
from pulumi.runtime import config as given

from cloudlet import shipped_files
from components import config
from components.base.errors import CloudletError
from components.dynamic import interruption, plan_words, program_state
from components.handover import limited
from components.phones.roll_call import RollCall
from components.project import run_limit, run_options
from components.pulumi_compat import is_inline, is_mocked
from components.services import stack_order
from components.services.readiness import waiting

from . import inputs, plan_guard


def read() -> tuple[inputs.LabArgs, stack_order.StackOrder]:
    """Returns the lab's settings and its Docker stacks' deployment order; exits if invalid."""
    with interruption.report_run_error():
        try:
            lab, plan = _read()
        except CloudletError as error:
            raise pulumi.RunError(str(error)) from None
    for warning in (*lab.warnings, *plan.warnings, *shipped_files.warnings(Path.cwd())):
        pulumi.warn(warning)
    return lab, plan


def roll_call(lab: inputs.LabArgs) -> RollCall:
    """Creates the Pulumi resource that locks out other runs and tests SSH logins to new phones."""
    return RollCall(
        "roll-call",
        hosts=[args.host for args in lab.phones.values()],
        password=lab.password,
        passwords={name: args.password for name, args in lab.phones.items()},
        managers=[name for name, member in lab.members.items() if member.role == "manager"],
        # cloudlet's own plans are never applied.
        checksums=None if plan_words.is_for_plan() else plan_guard.checksums(lab),
    )


def _read() -> tuple[inputs.LabArgs, stack_order.StackOrder]:
    waiting.rollout_timeout()
    waiting.listen_timeout()
    project = pulumi.get_project()
    values = {**given.get_config_env(), **given.CONFIG.get()}
    namespace = config.namespace(values, project)
    if namespace != project:
        # Keys with the project's name belong to the user's own resources, not to the lab.
        values = {key: value for key, value in values.items() if not key.startswith(f"{project}:")}
    lab = inputs.read(
        values,
        encrypted={key for key in values if given.is_config_secret(key)},
        project=namespace,
        root=Path.cwd(),
        is_inline=is_inline() or is_mocked(),
    )
    # Pulumi's own preview must not promise an `up` that then fails.
    options = run_options.current()
    if lab.names and lab.names.ungenerated and not (options.previews_command or is_mocked()):
        raise config.ConfigError(lab.names.ungenerated)
    limit = run_limit.current()
    if limit.checksum and limit.checksum != limited.checksum(program_state.reader()(), limit):
        raise CloudletError("a different run has just changed the lab; repeat the command")
    return lab, stack_order.arrange(lab.stacks)
