"""Sets up the Pulumi program's process: logging, interrupts and patches of Pulumi's SDK."""

import asyncio
import atexit
import gc
import sys
from collections.abc import Generator
from contextlib import contextmanager
from importlib import import_module
from types import FrameType

import pulumi
from pulumi.runtime import config

from components import pulumi_compat
from components.dynamic import interruption
from components.project import run_log, run_options

_SHIPPED_PROGRAM = '"""Any text."""; from cloudlet.program import deploy; lab = deploy()'
_OBJECTS_PER_COLLECTION = 300_000


@contextmanager
def prepared() -> Generator[None]:
    """Sets up logging, SIGINT and Pulumi's SDK; adds bug report advice to errors in the block."""
    pulumi_compat.begin_program()
    if not pulumi_compat.is_mocked():
        pulumi.require_pulumi_version(">=3.230.0 <4.0.0")
    if interruption.owns_process():
        interruption.end_quietly()
    pulumi_compat.speed_up_program()
    _start_log()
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


def collect_less_garbage(caller: FrameType) -> None:
    """Makes garbage collections rare, and skips those at exit, which take 0.7 s together.

    It does nothing if ``caller`` is a program with code of the user's, whose files may be closed
    only by a collection.
    """
    code, shipped = caller.f_code, compile(_SHIPPED_PROGRAM, "", "exec")
    is_shipped = (code.co_code, code.co_names) == (shipped.co_code, shipped.co_names)
    if is_shipped and caller.f_globals["__name__"] == "__main__" and interruption.owns_process():
        gc.set_threshold(_OBJECTS_PER_COLLECTION)
        atexit.register(gc.freeze)


def import_meanwhile(module: str) -> None:
    """Imports a module while Pulumi works on the resources so far. Without such a pause, Pulumi
    learns of them only at the program's end."""
    if module not in sys.modules:
        pulumi_compat.block_on(asyncio.to_thread(import_module, module))


def _start_log() -> None:
    run_log.start_in_pulumi(pulumi.get_stack(), {**config.get_config_env(), **config.CONFIG.get()})
    if run_log.is_debug() and not run_options.current().logs_events:
        pulumi_compat.log_registrations()
