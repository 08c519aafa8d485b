"""Sets up the Pulumi program's process: logging, interrupts and patches of Pulumi's SDK."""

import gc
from collections.abc import Generator
from contextlib import contextmanager

import pulumi
from pulumi.runtime import config

from components import pulumi_compat
from components.dynamic import interruption
from components.project import run_log

# Python's default is 700 to 2,000, but nearly all objects live until the program ends.
# Gain: 0.5 s of processor time in a preview of 30 phones.
_OBJECTS_PER_COLLECTION = 300_000


@contextmanager
def prepared() -> Generator[None]:
    """Sets up logging, SIGINT and Pulumi's SDK; adds bug report advice to errors in the block."""
    pulumi_compat.begin_program()
    if not pulumi_compat.is_mocked():
        pulumi.require_pulumi_version(">=3.230.0 <4.0.0")
    if interruption.owns_process():
        interruption.end_quietly()
        gc.set_threshold(_OBJECTS_PER_COLLECTION)
    pulumi_compat.speed_up_program()
    run_log.start_in_pulumi(pulumi.get_stack(), {**config.get_config_env(), **config.CONFIG.get()})
    try:
        with (
            run_log.span("program", "deploy"),
            pulumi_compat.starting_providers(),
            pulumi_compat.without_source_positions(),
        ):
            yield
    except pulumi.RunError:
        raise
    except Exception as error:
        error.add_note(run_log.crash("program", error))
        raise
