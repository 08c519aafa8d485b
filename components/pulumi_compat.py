"""Holds all monkey patches of Pulumi's Python SDK, for needs that its public API does not meet.

Each performance patch saves at least half a second, and does nothing if the internals that it needs
have changed. components/README.md says how the gains were measured.
docs/reference/pulumi.md lists the effects on a user's own program. tests/unit/dynamic runs
each patch against the real SDK, and lists the private names.
"""

import asyncio
import copy
import functools
import inspect
import re
import sys
import threading
from collections.abc import Awaitable, Callable, Container, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager, nullcontext, suppress
from importlib import metadata
from itertools import pairwise
from pathlib import Path
from types import CodeType, FrameType, SimpleNamespace
from typing import Any

import dill  # pyright: ignore[reportMissingTypeStubs]
import grpc
import pulumi
from google.protobuf import struct_pb2
from pulumi.runtime import mocks, resource, rpc, rpc_manager, settings, stack
from pulumi.runtime.proto import engine_pb2, engine_pb2_grpc, language_pb2, resource_pb2, source_pb2

from components.history import notes
from components.project import run_limit, run_log, run_options, stack_settings
from components.project.folder import PROJECT_FILE
from components.run import begin_run, shared

from .state import migration, saved_state
from .state.records import Record

# More than the engine's concurrent requests, which `--parallel` limits.
THREADS = 128
# pyright cannot check the SDK's private names.
_resource: Any = resource
_settings: Any = settings
_dill: Any = dill
_DYNAMIC_TYPE = "pulumi-python:dynamic/cloudlet:"

# The program's launcher comes with the CLI. That of Pulumi 3.281 evaluates this name whenever the
# program raises an error, and prints a traceback if the SDK lacks it:
# https://github.com/pulumi/pulumi/blob/v3.281.0/sdk/python/cmd/pulumi-language-python-exec
# It is set on import, because a program may fail before its first resource.
if not hasattr(settings, "_ErrorAlreadyReported"):
    _settings._ErrorAlreadyReported = type("NeverRaised", (Exception,), {})


@_dill.register(CodeType)
def _save_code(pickler: Any, code: CodeType) -> None:  # pyright: ignore[reportUnusedFunction]
    """Stores the code of a user's own dynamic provider, in a form that dill loads unpatched.

    dill 0.4.1, which the SDK uses, reads ``co_lnotab``, and Python 3.15 lacks that.
    """
    fields = """argcount posonlyargcount kwonlyargcount nlocals stacksize flags code consts names
        varnames filename name qualname firstlineno linetable exceptiontable freevars cellvars"""
    values = tuple(getattr(code, f"co_{field}") for field in fields.split())
    pickler.save_reduce(_dill._dill._create_code, values, obj=code)


def speed_up_program() -> None:
    """Patches Pulumi's SDK to speed up the program. Call it before creating any resource."""
    # These modules log five debug lines for each resource, each a blocking call of the engine.
    # https://github.com/pulumi/pulumi/issues/7292 removed only some. Gain: 1.0 s in a preview of
    # 30 phones.
    quiet = SimpleNamespace(**vars(pulumi.log) | {"debug": _drop_line})
    for module in (resource, rpc, rpc_manager, stack):
        vars(module)["log"] = quiet
    with suppress(AttributeError):
        _settings.SETTINGS.rpc_manager.rpcs.append(asyncio.ensure_future(_await_outputs()))


def _drop_line(*_line: object, **_options: object) -> None:
    pass


async def _await_outputs() -> None:
    """Waits for all Pulumi outputs together, until one fails. Pulumi's SDK then raises the error,
    unless it is only a failed step's.

    Without this patch, the SDK starts a new wait for all outputs whenever one of them resolves.
    Gain: 0.8 s of processor time in a preview of 50 services.
    """
    while outputs := _outputs():
        done, _ = await asyncio.wait([*outputs], return_when=asyncio.FIRST_EXCEPTION)
        harmless = {
            output
            for output in done
            if not output.cancelled() and isinstance(output.exception(), _StepError | None)
        }
        # Also before it returns: of several errors, the SDK raises any one.
        outputs.difference_update(harmless)
        if done != harmless:
            return


def _outputs() -> set[asyncio.Future[Any]]:
    """Returns the futures of all pending and failed Pulumi ``Output`` objects."""
    return getattr(_settings.SETTINGS, "outputs", set[asyncio.Future[Any]]())


class _StepError(pulumi.RunError):
    """Takes the place of a failed resource's outputs. Pulumi has printed the step's own error."""

    has_left_resource = False


class _Registrations:
    def __init__(self) -> None:
        self.types: dict[str, str] = {}  # by URN
        self.failed: list[str] = []


def _wrap_registration() -> None:
    """Surrounds each registration of a resource, and records its result."""
    monitor, known = _settings.get_monitor(), shared(_Registrations)
    register, is_preview = monitor.RegisterResource, settings.is_dry_run()

    def wrapped(request: Any) -> Any:
        inputs = request.object.fields
        if is_preview and request.type.startswith("command:") and "connection" in inputs:
            _unmark_unknowns([inputs["connection"]])
        # The time includes the provider's work.
        span = run_log.span(request.name, f"register {request.type}")
        is_logged = request.custom and run_log.is_debug() and not run_options.current().logs_events
        with span if is_logged else nullcontext():
            response = register(request)
        known.types[response.urn] = request.type
        if response.result != resource_pb2.SUCCESS:
            known.failed.append(response.urn)
            # See `_fail_dependents`.
            raise _StepError("an earlier step has failed, so the steps that need it did not run")
        return response

    monitor.RegisterResource = wrapped


def _fail_dependents() -> None:
    """Fails the program if a resource needs one that has failed under ``--continue-on-error``.

    The SDK would go on with unknown outputs. Checks of data would then pass, and Pulumi would
    delete each resource that is declared in an ``apply``. Older SDKs failed the outputs themselves:
    https://github.com/pulumi/pulumi/pull/23844
    """
    calls = _settings.SETTINGS.rpc_manager
    do_rpc = calls.do_rpc

    async def unless_own_failure(call: Callable[[], Awaitable[object]]) -> object:
        try:
            return await call()
        except _StepError as error:
            if error.has_left_resource:
                raise
            error.has_left_resource = True
        return await _await_outputs()

    def do_tolerant_rpc(name: str, call: Callable[[], Awaitable[object]]) -> object:
        return do_rpc(name, functools.partial(unless_own_failure, call))

    calls.do_rpc = do_tolerant_rpc
    # Without a pending call, the SDK would wait for the outputs first, and raise any failure.
    calls.rpcs.append(asyncio.ensure_future(asyncio.sleep(0)))


def _unmark_unknowns(values: Iterable[struct_pb2.Value]) -> None:
    """Takes the secret mark from a command's unknown ``connection``. It has no value to hide.

    pulumi-command turns a marked one into its defaults. `up --plan` then refuses the real one.
    Other inputs keep their marks, because `up --plan` also refuses a secret where the plan has
    none. The SDK's marks come from
    https://github.com/pulumi/pulumi/pull/24500
    """
    marked = struct_pb2.Struct()
    marked.update(rpc.wrap_rpc_secret(rpc.UNKNOWN))
    for value in values:
        if value.HasField("list_value"):
            _unmark_unknowns(value.list_value.values)
        elif value.HasField("struct_value"):
            _unmark_unknowns(value.struct_value.fields.values())
            if value.struct_value == marked:
                value.string_value = rpc.UNKNOWN


def _keep_read_ids_known() -> None:
    """Keeps ``Resource.get(...).id`` known in a preview. The SDK expects the ID from the engine
    (https://github.com/pulumi/pulumi/issues/10890), but Pulumi 3.259 sends none."""
    monitor = _settings.get_monitor()
    read = monitor.ReadResource

    def read_with_id(request: Any) -> Any:
        response = read(request)
        # An older SDK has no such field.
        if getattr(response, "id", None) == "" and request.id != rpc.UNKNOWN:
            response.id = request.id
        return response

    monitor.ReadResource = read_with_id


def _note_success() -> None:
    """Tells the providers' process if the run succeeds, for the record of deployments.

    The SDK waits for the engine only if the program has raised no error. The engine answers after
    the deletions, but from Pulumi 3.268 also if they have failed or were interrupted, so the state
    must show that they are done. See ``src.Cancel`` in
    https://github.com/pulumi/pulumi/blob/v3.281.0/pkg/resource/deploy/deployment_executor.go
    """
    monitor = _settings.get_monitor()
    wait, known = monitor.SignalAndWaitForShutdown, shared(_Registrations)

    def wait_and_note(request: Any) -> Any:
        response = wait(request)
        own = [urn for urn, kind in known.types.items() if kind.startswith(_DYNAMIC_TYPE)]
        # A run whose end cannot be checked is recorded as failed.
        with suppress(saved_state.UnreadableStateError):
            notes.add(notes.NoteKind.UNDELETED, *_undeleted(known.types))
            # The engine checks no excluded resource, but in a whole run none of them has an edit.
            notes.add_success(known.failed + ([] if run_limit.current().is_whole else own))
        return response

    monitor.SignalAndWaitForShutdown = wait_and_note
    notes.begin(_engine_of_program())


def _undeleted(declared: Container[str]) -> list[str]:
    """Returns the URNs of replaced resources' old copies, and those that the state has and the
    program lacks. Of the latter, only the packages that cloudlet uses count, because the engine
    and remote components declare resources of their own."""
    saved = saved_state.resources_now(pulumi.get_stack(), pulumi.get_organization())
    return [
        record.urn
        for record in Record.all(saved)
        if record.is_superseded
        or (
            record.type_name.startswith((_DYNAMIC_TYPE, "command:", "docker:"))
            and not (record.is_external or record.urn in declared)
        )
    ]


def _engine_of_program() -> str:
    """Returns the engine's address, which the SDK does not keep."""
    for variables in _callers():
        if isinstance(variables.get("request"), language_pb2.RunRequest):
            # The Automation API, or the stand-in for Pulumi's language host.
            return variables.get("engine_address") or variables.get("engine") or ""
    # Pulumi's launcher has replaced `sys.argv` with the program's arguments.
    return dict(pairwise(sys.orig_argv)).get("--engine", "")


@contextmanager
def without_source_positions() -> Generator[None]:
    """Keeps Pulumi's SDK from reading and storing a stack trace for each of cloudlet's resources.

    Gain: 0.7 s in a preview of 100 phones.
    """
    original = getattr(resource, "_get_stack_trace", None)
    _resource._get_stack_trace = source_pb2.StackTrace
    try:
        yield
    finally:
        _resource._get_stack_trace = original


@contextmanager
def starting_providers() -> Generator[None]:
    """Makes Pulumi start its dynamic provider and pulumi-command while the ``with`` block runs.

    Pulumi starts a provider at its first request, so this sends each provider a dummy request.
    Gain: 0.5 s in a preview of two phones.
    """
    # Pulumi's mocks have no such method, and no process.
    send = getattr(getattr(settings.get_monitor(), "Invoke", None), "future", None)
    versions = {"pulumi-python": "", "command": metadata.version("pulumi-command")}
    calls = [
        send(resource_pb2.ResourceInvokeRequest(tok=f"{package}:index:nothing", version=version))
        for package, version in versions.items()
        if send
    ]
    try:
        yield
    finally:
        for call in calls:
            call.exception()


def _provider_process() -> Any:
    """Returns Pulumi's module that serves dynamic providers; None outside of their process."""
    main = sys.modules["__main__"]
    return main if getattr(main, "__package__", None) == "pulumi.dynamic" else None


def serve_more_calls_at_once() -> None:
    """Enlarges Pulumi's thread pool for dynamic providers. Call it from one of the pool's threads.

    A provider call mostly waits for a phone, so the default four threads are too few for thirty
    phones. The larger pool saves 9 s in an update of eight services.
    """
    if not _provider_process():
        return
    for variables in _callers():
        if "executor_reference" in variables:
            pool = variables["executor_reference"]()
            pool._max_workers = THREADS
            # A pool starts a thread only for new work, but calls may be queued already.
            started = threading.Event()
            try:
                for _ in range(THREADS):
                    pool.submit(started.wait)
            finally:
                started.set()


def current_call() -> tuple[grpc.ServicerContext | None, Any]:
    """Returns the gRPC context and request of this thread's provider call; Pulumi hides them."""
    for variables in _callers():
        if isinstance(context := variables.get("context"), grpc.ServicerContext):
            return context, variables.get("request")
    return None, None


def set_error_text(context: Any, text: str) -> None:
    """Sets the text of a provider call that is about to fail. The SDK would send a traceback."""

    def abort_with_text(code: grpc.StatusCode, _traceback: str) -> None:
        context.__class__.abort(context, code, text)

    context.abort = abort_with_text
    # For an older SDK, as when plain `pulumi` runs just after a `git pull`.
    context.set_details(text)


def _callers() -> Iterator[Mapping[str, Any]]:
    frame = inspect.currentframe()
    while frame := frame and frame.f_back:
        yield frame.f_locals


def whole_configuration(request: Any) -> dict[str, Any]:
    """Returns the whole Pulumi configuration. The SDK lets a provider read only single keys."""
    return request.config._props


def recorded_inputs() -> dict[str, Any]:
    """Returns a resource's inputs from the Pulumi state, in any method of a provider to which
    Pulumi passes only the old outputs: https://github.com/pulumi/pulumi/issues/9086"""
    if not _provider_process():
        return {}
    if (request := current_call()[1]) is None:
        raise RuntimeError("cloudlet cannot use this version of the package pulumi; reinstall both")
    inputs = request.inputs if hasattr(request, "inputs") else request.old_inputs
    return migration.properties(rpc.deserialize_properties(inputs))


def engine_address() -> str:
    """Returns the Pulumi engine's address (a plugin's first argument); empty outside a plugin."""
    return sys.argv[1] if len(sys.argv) > 1 and re.fullmatch(r"[0-9.]+:[0-9]+", sys.argv[1]) else ""


def log_progress(message: str) -> bool:
    """Sends a progress line to Pulumi's engine, and returns whether that succeeded. Pulumi's SDK
    has no logging for providers: https://github.com/pulumi/pulumi/issues/6065"""
    if not (address := engine_address()):
        return False
    line = engine_pb2.LogRequest(severity=engine_pb2.INFO, message=message, ephemeral=True)
    with grpc.insecure_channel(address) as channel:
        engine: Any = engine_pb2_grpc.EngineStub(channel)
        return engine.Log.future(line, timeout=5).exception() is None


def is_mocked() -> bool:
    """Returns whether a test runs the program with Pulumi's mocks, and so must contact no phone."""
    return isinstance(settings.get_monitor(), mocks.MockMonitor)


def is_inline() -> bool:
    """Returns whether the program shares its process with a caller, as in the Automation API."""
    return threading.current_thread() is not threading.main_thread()


def plugin_folder() -> Path:
    """Returns the working folder of Pulumi's plugins. Call it in the program's own thread."""
    # The SDK does not pass this part of the engine's request on to an inline program.
    for variables in _callers():
        if isinstance(request := variables.get("request"), language_pb2.RunRequest):
            return Path(request.pwd)
    # A program may have left that folder, which is the project's unless Pulumi.yaml has `main`.
    root = Path(pulumi.get_root_directory() or Path.cwd())
    project = stack_settings.yaml_or_none(root / PROJECT_FILE)
    return root if isinstance(project, dict) and "main" not in project else Path.cwd()


class _LastProgram:
    root: object = None


def begin_program() -> None:
    """Discards what an earlier program of this process has cached, such as its state and logins,
    and applies the patches that every program needs. A program may call it many times."""
    root = settings.get_root_resource()
    if shared(_LastProgram).root is root:
        return
    if shared(_LastProgram).root is not None:
        begin_run()
    shared(_LastProgram).root = root
    if settings.get_monitor() and not is_mocked():
        _wrap_registration()
        _fail_dependents()
        if settings.is_dry_run():
            _keep_read_ids_known()
        else:
            _note_success()


def has_user_transforms(parent: pulumi.Resource) -> bool:
    """Returns whether a transform that the user has registered may reach ``parent``'s children."""
    known = (transform for server in _callback_servers() for transform in server._transforms)
    are_cloudlets = (
        getattr(transform, "__module__", "").startswith("components.stacks.") for transform in known
    )
    older = vars(parent)["_transformations"]
    return any(transform is not _with_parents_aliases for transform in older) or not all(
        are_cloudlets
    )


def pass_on_aliases(component: pulumi.Resource) -> None:
    """Gives a component's children its aliases. The engine does so only in the run that renames the
    component, so after a failure it would replace the children that were not renamed yet."""
    if resource.all_aliases((), "child", "any:index:Type", component):
        attributes = vars(component)
        attributes["_transformations"] = [*attributes["_transformations"], _with_parents_aliases]


def _with_parents_aliases(
    child: pulumi.ResourceTransformationArgs,
) -> pulumi.ResourceTransformationResult:
    inherited = resource.all_aliases((), child.name, child.type_, child.opts.parent)
    opts = copy.copy(child.opts)
    opts.aliases = [*(opts.aliases or ()), *inherited]
    return pulumi.ResourceTransformationResult(child.props, opts)


def add_last_transform(transform: pulumi.ResourceTransform) -> None:
    """Registers a transform for all later resources, once. ``register_resource_transform`` would
    first wait for all pending resources, which wait for the caller."""
    servers = _callback_servers()
    if servers and transform not in servers[0]._transforms:
        servers[0].register_stack_transform(transform)


def _callback_servers() -> list[Any]:
    """Returns this program's servers. The SDK starts one in each asyncio context that needs one."""
    every: list[Any] = _settings._CallbackServicer._servicers
    return [server for server in every if server._monitor is settings.get_monitor()]


def is_in_blocking_call(program: asyncio.Task[object]) -> bool:
    """Returns whether the event loop runs in the middle of the program's own code, as it does in a
    provider's function such as ``get_network``."""
    coroutine: Any = program.get_coro()
    if not getattr(coroutine, "cr_running", False):
        return False
    # `pulumi.runtime.test` blocks in the same way on the Output that a test has returned. Only the
    # call stack shows that the test's code has ended.
    modules: list[object] = []
    frame: FrameType | None = inspect.currentframe()
    while frame and frame is not coroutine.cr_frame:
        modules.append(frame.f_globals.get("__name__"))
        frame = frame.f_back
    return modules[-2:] != ["pulumi.runtime.sync_await", "pulumi.runtime.mocks"]


def has_raised(program: asyncio.Task[object]) -> bool:
    """Returns whether the program's own code has ended with an exception. The SDK keeps that in a
    local variable until all resources are done, and tells nobody before."""
    coroutine: Any = program.get_coro()
    while frame := getattr(coroutine, "cr_frame", None):
        if frame.f_code.co_name == "run_pulumi_func":
            return frame.f_locals.get("ex") is not None
        coroutine = coroutine.cr_await
    return False
