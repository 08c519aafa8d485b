"""Implements Pulumi's language runtime protocol for Python programs."""

import platform
import queue
import sys
import threading
from concurrent.futures import Future
from importlib import metadata
from pathlib import Path
from typing import Any, Final

import grpc
from google.protobuf import empty_pb2
from pulumi.runtime.proto import language_pb2, language_pb2_grpc, plugin_pb2

from cloudlet.lab_file import config_size
from cloudlet.toolchain.stand_ins.language_host import packages
from cloudlet.toolchain.stand_ins.language_host.program import ProgramResult, run
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog
from components.project.hints import hint

_POLL_SECONDS: Final = 0.1


class LanguageHost(language_pb2_grpc.LanguageRuntimeServicer):
    """Runs the Pulumi program inside this process; the official host starts a second Python.

    Requests arrive on threads, but the program runs on the main thread, which signal handlers and
    asyncio need. A cancelled program keeps running until the engine stops the process.
    """

    def __init__(self, *, engine: str | None, log: EngineLog) -> None:
        self._engine = engine
        self._log = log
        self._cancelled = threading.Event()
        self._requests: queue.Queue[tuple[Any, Future[ProgramResult]]] = queue.Queue()

    def run_programs(self) -> None:
        """Runs each Pulumi program that the engine requests, forever. Needs the main thread."""
        while True:
            try:
                # Only this thread runs signal handlers, and a signal may wake a different one.
                request, outcome = self._requests.get(timeout=_POLL_SECONDS)
            except queue.Empty:
                continue
            outcome.set_result(run(request, self._engine))

    def Handshake(self, request: Any, context: Any) -> Any:
        self._engine = request.engine_address or self._engine
        return language_pb2.LanguageHandshakeResponse()

    def Run(self, request: Any, context: Any) -> Any:
        self._log.introduce("pulumi-language-python")
        if config_size.excess(request.config):
            return language_pb2.RunResponse(error="argument list too long")
        outcome: Future[ProgramResult] = Future()
        self._requests.put((request, outcome))
        while not self._cancelled.is_set():
            try:
                result = outcome.result(timeout=_POLL_SECONDS)
            except TimeoutError:
                continue
            return language_pb2.RunResponse(error=result.error, bail=result.shown)
        return language_pb2.RunResponse(bail=True)

    def Cancel(self, request: Any, context: Any) -> Any:
        self._cancelled.set()
        return empty_pb2.Empty()

    def GetPluginInfo(self, request: Any, context: Any) -> Any:
        return plugin_pb2.PluginInfo(version=metadata.version("pulumi"))

    def About(self, request: Any, context: Any) -> Any:
        return language_pb2.AboutResponse(
            executable=sys.executable,
            version=platform.python_version(),
            metadata={"host": "cloudlet's stand-in"},
        )

    def GetRequiredPlugins(self, request: Any, context: Any) -> Any:
        return language_pb2.GetRequiredPluginsResponse()

    def GetRequiredPackages(self, request: Any, context: Any) -> Any:
        if refusal := packages.refusal(Path(request.info.program_directory), request.info.options):
            context.abort(grpc.StatusCode.UNKNOWN, refusal)
        return language_pb2.GetRequiredPackagesResponse(packages=packages.required())

    def InstallDependencies(self, request: Any, context: Any) -> Any:
        context.abort(
            grpc.StatusCode.UNIMPLEMENTED, f"run `{hint('ready')}`, which installs all of it"
        )

    def GetProgramDependencies(self, request: Any, context: Any) -> Any:
        return language_pb2.GetProgramDependenciesResponse(
            dependencies=packages.installed(transitive=request.transitiveDependencies)
        )
