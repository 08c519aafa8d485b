"""Runs a Pulumi program once, inside this process."""

import asyncio
import contextlib
import logging
import os
import runpy
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import grpc
import pulumi
from pulumi.runtime import Settings, configure, run_in_stack, set_all_config

from cloudlet.toolchain.stand_ins.plugin.lifetime import run_atexit, unwinding_first

# Concurrent calls for each unit of --parallel, as in the official host.
_CALLS_PER_RESOURCE: Final = 4
_ENGINE_EXITED: Final = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.CANCELLED)


@dataclass(frozen=True, kw_only=True)
class ProgramResult:
    """How a Pulumi program ended. `shown` means that it failed and its error is already printed."""

    error: str = ""
    shown: bool = False


def run(request: Any, engine: str | None) -> ProgramResult:
    """Runs the Pulumi program that the gRPC `request` names. Returns errors instead of raising."""
    info, parallel = request.info, max(request.parallel, 1)
    # The program's directory, or its main file.
    path = Path(info.program_directory or request.pwd) / (info.entry_point or ".")
    os.chdir(request.pwd)
    _leave_only_packages_on_path()
    sys.argv = [str(path), *request.args]
    set_all_config(dict(request.config), list(request.configSecretKeys))
    configure(
        Settings(
            project=request.project,
            stack=request.stack,
            monitor=request.monitor_address,
            engine=engine,
            parallel=parallel,
            dry_run=request.dryRun,
            organization=request.organization or "organization",
            root_directory=info.root_directory,
        )
    )
    # A failed program leaves futures unawaited; asyncio's warnings about them would only confuse.
    logging.getLogger("asyncio").setLevel(logging.CRITICAL)
    try:
        return _run_to_end(path, parallel)
    finally:
        # Under the official host, the program's own process ends here.
        run_atexit()
        sys.stdout.flush()
        sys.stderr.flush()


def _run_to_end(path: Path, parallel: int) -> ProgramResult:
    directory = path if path.is_dir() else path.parent
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    executor = ThreadPoolExecutor(max_workers=parallel * _CALLS_PER_RESOURCE)
    loop.set_default_executor(executor)
    try:
        loop.run_until_complete(run_in_stack(lambda: _execute(path)))
    except BaseException as error:  # noqa: BLE001  whatever a program raises is its outcome
        # Look at the error before the other tasks are cancelled, because that loses its traceback.
        return _result_of(error, directory)
    else:
        return ProgramResult()
    finally:
        _cancel_rest(loop)
        # Does not wait, because a call may be blocked on an engine that is shutting down.
        executor.shutdown(wait=False, cancel_futures=True)


def _execute(path: Path) -> None:
    # A directory is on the module path while its main file runs, and no longer: an import inside
    # an `apply` fails, here as under the official host.
    main = path / "__main__.py" if path.is_dir() else path
    if not main.is_file():
        raise pulumi.RunError(f"no program at {main}")
    with unwinding_first():
        runpy.run_path(str(path), run_name="__main__")


def _leave_only_packages_on_path() -> None:
    """Removes cloudlet's checkout from sys.path; the plugin's start script added it for itself."""
    source = Path(__file__).resolve().parents[4]
    # pip installs cloudlet beside the packages that the program needs.
    checkout = source if (source / "Makefile").is_file() else None
    # The official host keeps what the user has put into PYTHONPATH.
    wanted = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    if any(Path(entry).resolve() == checkout for entry in wanted if entry):
        checkout = None
    sys.path[:] = [entry for entry in sys.path if entry and Path(entry).resolve() != checkout]
    # The program must import cloudlet on its own, as under the official host.
    sys.modules.pop("cloudlet", None)


def _cancel_rest(loop: asyncio.AbstractEventLoop) -> None:
    for task in asyncio.all_tasks(loop):
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError, Exception):
            loop.run_until_complete(task)
    loop.close()


def _result_of(error: BaseException, directory: Path) -> ProgramResult:
    match error:
        case SystemExit(code=None | 0):
            return ProgramResult()
        case SystemExit(code=32):
            # Exit code 32 means that the program has already printed its error.
            return ProgramResult(shown=True)
        case SystemExit(code=int(code)):
            return ProgramResult(error=f"program exited with non-zero exit code: {code}")
        case SystemExit(code=message):
            pulumi.log.error(str(message))
            return ProgramResult(shown=True)
        case pulumi.RunError():
            pulumi.log.error(str(error))
            return ProgramResult(shown=True)
        case grpc.RpcError() if error.code() in _ENGINE_EXITED:
            return ProgramResult(shown=True)
        case _:
            pulumi.log.error(
                f"Program failed with an unhandled exception:\n{_user_trace(error, directory)}"
            )
            return ProgramResult(shown=True)


def _user_trace(error: BaseException, directory: Path) -> str:
    """Returns `error`'s traceback from the user's code on, without this plugin's own frames."""
    frame = error.__traceback__
    user_folder = str(directory.resolve())
    hosts = (str(Path(__file__).resolve().parent), sys.prefix)
    while frame is not None:
        name = frame.tb_frame.f_code.co_filename
        if name.startswith(user_folder) and not name.startswith(hosts):
            break
        frame = frame.tb_next
    return "".join(traceback.format_exception(error.with_traceback(frame or error.__traceback__)))
