"""The program of a lab, which ``__main__.py`` calls."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

import pulumi
from pulumi.runtime import config

from components import pulumi_compat
from components.project import run_log

from . import interruption

if TYPE_CHECKING:
    from pulumi_docker import Provider

    from components.phone import Phone
    from components.stack import Stack
    from components.swarm import Swarm


@dataclass(frozen=True, kw_only=True)
class Deployed:
    """A lab. Use ``docker`` to make your own resources on its swarm."""

    phones: Mapping[str, Phone]
    swarm: Swarm
    stacks: Mapping[str, Stack]
    docker: Provider


def deploy() -> Deployed:
    """Makes the lab that the Pulumi stack's configuration describes, and exports its outputs."""
    is_first = pulumi_compat.has_only_the_stack()
    pulumi.require_pulumi_version(">=3.230.0 <4.0.0")
    interruption.end_quietly()
    pulumi_compat.speed_up_program()
    _start_log()
    with pulumi_compat.starting_providers():
        from . import checks
    try:
        with run_log.span("program", "deploy"), pulumi_compat.without_source_positions():
            lab, plan, roll_call = checks.start()
            if is_first:
                pulumi_compat.send_now(roll_call)
            # The provider locks the lab during this import.
            from . import resources

            phones, swarm, stacks, docker = resources.make(lab, plan, roll_call)
    except Exception as error:
        error.add_note(run_log.crash("program", error))
        raise
    interruption.expect_hooks()
    return Deployed(phones=phones, swarm=swarm, stacks=stacks, docker=docker)


def _start_log() -> None:
    run_log.start_in_pulumi(pulumi.get_stack(), {**config.get_config_env(), **config.CONFIG.get()})
    if run_log.is_debug() and run_log.READS_EVENTS not in os.environ:
        pulumi_compat.log_registrations()
