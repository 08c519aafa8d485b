"""Implements Pulumi's provider protocol for the resource type `command:remote:Command`."""

import contextlib
import secrets
import threading
from collections.abc import Mapping
from typing import Any, Final

import grpc
from google.protobuf import empty_pb2
from pulumi.runtime.proto import plugin_pb2, provider_pb2, provider_pb2_grpc

from cloudlet.toolchain.stand_ins.command import inputs as checking
from cloudlet.toolchain.stand_ins.command import plan
from cloudlet.toolchain.stand_ins.command.connection import SshConnection
from cloudlet.toolchain.stand_ins.command.redaction import Redaction
from cloudlet.toolchain.stand_ins.plugin import answers, lifetime
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog
from cloudlet.toolchain.stand_ins.plugin.properties import decode, encode, public
from components.base.polling import Deadline

lazy from . import running
lazy from .dialling import Cancellation, DialError, dial

NAME: Final = "pulumi-resource-command"
_COMMAND: Final = "command:remote:Command"
# The official plugin records the version of its framework in the provider's state.
_FRAMEWORK: Final = {"__pulumi-go-provider-version": "1.2.0"}
_PREVIOUS: Final = {"PULUMI_COMMAND_STDOUT": "stdout", "PULUMI_COMMAND_STDERR": "stderr"}


class CommandProvider(provider_pb2_grpc.ResourceProviderServicer):
    """Runs remote commands; each request has its own thread, SSH connection and SSH session."""

    def __init__(self, *, version: str, log: EngineLog) -> None:
        self._version = version
        self._log = log
        self._cancelled = threading.Event()

    def GetPluginInfo(self, request: Any, context: Any) -> Any:
        return plugin_pb2.PluginInfo(version=self._version)

    def CheckConfig(self, request: Any, context: Any) -> Any:
        return answers.checked({**decode(request.news), **_FRAMEWORK}, ())

    def Configure(self, request: Any, context: Any) -> Any:
        self._log.introduce(NAME)
        return provider_pb2.ConfigureResponse(
            acceptSecrets=True, supportsPreview=True, acceptResources=True, acceptOutputs=True
        )

    def Cancel(self, request: Any, context: Any) -> Any:
        self._cancelled.set()
        return empty_pb2.Empty()

    def Invoke(self, request: Any, context: Any) -> Any:
        context.abort(grpc.StatusCode.NOT_FOUND, _unknown(request.tok))

    def Check(self, request: Any, context: Any) -> Any:
        _require_remote_command(request.urn, context)
        checked = checking.check(decode(request.news))
        return answers.checked(checked.inputs, checked.failures)

    def Diff(self, request: Any, context: Any) -> Any:
        changes = plan.changes(
            decode(request.old_inputs),
            decode(request.news),
            decode(request.olds),
            list(request.ignoreChanges),
        )
        return answers.difference(
            {change.path: (change.kind, change.replaces) for change in changes},
            changes=bool(changes),
            changed=sorted({change.property for change in changes}),
            replaces=sorted({change.property for change in changes if change.replaces}),
        )

    def Create(self, request: Any, context: Any) -> Any:
        _require_remote_command(request.urn, context)
        given = decode(request.properties)
        if request.preview:
            outputs = plan.preview_create(given)
        else:
            outputs = given | self._run(request, context, given, "create", {})
        name = request.urn.rsplit("::", 1)[-1]
        return provider_pb2.CreateResponse(
            id=name + secrets.token_hex(4), properties=encode(outputs)
        )

    def Update(self, request: Any, context: Any) -> Any:
        given, state = decode(request.news), decode(request.olds)
        given |= {name: state[name] for name in request.ignoreChanges if name in state}
        if request.preview:
            return provider_pb2.UpdateResponse(properties=encode(plan.preview_update(state, given)))
        text = "update" if "update" in given else "create"
        printed = self._run(request, context, given, text, state)
        return provider_pb2.UpdateResponse(properties=encode(given | printed))

    def Read(self, request: Any, context: Any) -> Any:
        return provider_pb2.ReadResponse(
            id=request.id, properties=request.properties, inputs=request.inputs
        )

    def Delete(self, request: Any, context: Any) -> Any:
        state = decode(request.properties)
        self._run(request, context, state, "delete", state)
        return empty_pb2.Empty()

    def _run(
        self,
        request: Any,
        context: Any,
        given: Mapping[str, Any],
        text: str,
        state: Mapping[str, Any],
    ) -> dict[str, str]:
        """Runs the script `given[text]`, where `text` is "create", "update" or "delete", and
        returns its output. Without such a script, returns the last output in Pulumi's `state`."""
        before = {name: public(state.get(name, "")) for name in plan.OUTPUTS}
        if text not in given:
            return before
        redact = Redaction(given, text)
        deadline = Deadline(request.timeout) if request.timeout else None
        plain = public(dict(given))
        offered = plain.get("addPreviousOutputInEnv", True)
        job = running.RemoteCommand(
            command=plain[text],
            hidden=redact.all_hidden,
            stdin=plain.get("stdin", ""),
            environment=plain.get("environment", {}),
            previous={name: before[output] for name, output in _PREVIOUS.items() if offered},
        )

        def echo(line: str) -> None:
            lifetime.end_if_orphan()
            self._log.status(redact(line), urn=request.urn)

        logging = "none" if redact.all_hidden else plain.get("logging", "stdoutAndStderr")
        listener = running.Listener(
            stdout=echo if logging in ("stdout", "stdoutAndStderr") else None,
            stderr=echo if logging in ("stderr", "stdoutAndStderr") else None,
            warning=lambda line: self._log.warning(line, urn=request.urn),
        )
        cancellation = Cancellation(
            deadline=deadline, cancelled=self._cancelled, is_awaited=context.is_active
        )
        try:
            with contextlib.closing(dial(SshConnection.of(plain), cancellation, echo)) as transport:
                return vars(running.run(transport, job, listener, deadline=deadline))
        except (DialError, running.RemoteCommandError) as error:
            message = redact(str(error))
        return answers.abort(context, message)


def _require_remote_command(urn: str, context: Any) -> None:
    kind = answers.resource_type(urn)
    if kind != _COMMAND:
        context.abort(grpc.StatusCode.NOT_FOUND, _unknown(kind))


def _unknown(token: str) -> str:
    return (
        f"{token} is not offered by cloudlet's stand-in for the command plugin, which knows "
        f"{_COMMAND} only; install Pulumi and its plugins to use it"
    )
