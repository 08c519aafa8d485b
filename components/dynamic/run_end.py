"""Does last work in the providers' process, after Pulumi's last step.

No other place sees the end of every run. After a failure, Pulumi starts no step and calls no hook.
The program may end while steps still run: after its own error, and at Ctrl-C. But the engine ends
its providers only when all steps have ended, and still shows what they print.
"""

import atexit
from collections.abc import Callable
from threading import Lock, Thread, main_thread

from components.pulumi_compat import engine_address
from components.run import shared

from . import lab_lock

# The engine kills a provider five seconds after it has asked it to end.
SECONDS = 4.0


class _LastWork:
    def __init__(self) -> None:
        self.mutex = Lock()
        self.work: list[Callable[[], None]] = []


def register(work: Callable[[], None]) -> None:
    """Calls ``work`` once, at the end of the run. It must return within :data:`SECONDS`. Does
    nothing outside of a provider's process."""
    last = shared(_LastWork)
    with last.mutex:
        if not engine_address() or work in last.work:
            return
        if not last.work:
            # In `atexit`, Python starts no thread, and so no SSH connection. The stand-in for
            # Pulumi's plugin calls only `atexit`.
            Thread(target=_after_main_thread, daemon=False).start()
            atexit.register(_do_work)
        last.work.append(work)


def _after_main_thread() -> None:
    main_thread().join()
    _do_work()


def _do_work() -> None:
    last = shared(_LastWork)
    with last.mutex:
        # A provider that has outlived its engine lacks the lab's lock, and a new run may have it.
        while last.work and not lab_lock.has_engine_ended():
            last.work.pop()()
