"""Implements Pulumi's provider protocol for Docker networks, secrets, configs and services."""

import functools
from collections.abc import Callable
from typing import Any, Final, cast

import grpc
from google.protobuf import empty_pb2
from pulumi.runtime.proto import plugin_pb2, provider_pb2
from pulumi.runtime.proto.provider_pb2_grpc import ResourceProviderServicer

from cloudlet.toolchain.stand_ins.plugin import answers
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog
from cloudlet.toolchain.stand_ins.plugin.properties import (
    UNKNOWN,
    Secret,
    decode,
    encode,
    has_secret,
    public,
)

from .check import Naming, check, mark_secrets
from .client import Client, only_while
from .diff import diff
from .errors import PluginError
from .objects import Configs, Manager, Networks, Secrets, network_by_name
from .plan import plan, settle
from .provider import check_config, configure
from .schema import Values
from .services import ServiceManager
from .state import imported_inputs, refreshed_inputs, stored

NAME: Final = "pulumi-resource-docker"
_GET_NETWORK: Final = "docker:index/getNetwork:getNetwork"
_MODES: Final = {0: "propose", 1: "enforce", 2: "disable"}


def _reporting_errors[Method: Callable[..., Any]](method: Method) -> Method:
    """Decorates a gRPC method, so that its exceptions reach Pulumi as one readable sentence, and
    its requests to Docker end with the call."""

    @functools.wraps(method)
    def answer(self: Server, request: Any, context: grpc.ServicerContext) -> Any:
        try:
            with only_while(context.is_active):
                return method(self, request, context)
        except PluginError as error:
            answers.abort(context, str(error))
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            # Only the kind of error: its text could hold a secret.
            where = f"{method.__name__} of {getattr(request, 'urn', 'the provider')}"
            kind = type(error).__name__
            answers.abort(context, f"the stand-in docker plugin failed in {where} ({kind})")

    return cast("Method", answer)


def _managers(credentials: dict[str, Values]) -> dict[str, Manager]:
    managers: list[Manager] = [Networks(), Secrets(), Configs(), ServiceManager(credentials)]
    return {manager.resource.token: manager for manager in managers}


def _plain(struct: Any) -> Values:
    return public(decode(struct, nulls=True))


def _given(struct: Any) -> Values:
    return public(decode(struct))


class Server(ResourceProviderServicer):
    """One instance of the Docker provider. It handles requests in parallel."""

    def __init__(self, *, version: str, log: EngineLog) -> None:
        self._version = version
        self._log = log
        self._client: Client | None = None
        self._managers = _managers({})

    def close(self) -> None:
        if self._client is not None:
            self._client.close()

    def manager(self, urn: str) -> Manager:
        token = answers.resource_type(urn)
        if token not in self._managers:
            raise PluginError(
                f"the stand-in docker plugin knows no {token}: it needs the official docker plugin"
            )
        return self._managers[token]

    @property
    def _connected(self) -> Client:
        if self._client is None:
            raise PluginError("the docker provider was not configured")
        return self._client

    def _read_back(self, manager: Manager, resource_id: str, planned: Values) -> Values:
        read = manager.read(self._connected, resource_id, _known(planned))
        if read is None:
            what = f"{manager.resource.title} {planned['name']}"
            raise PluginError(f"{what} vanished while it was set up")
        return settle(manager.resource, read, planned, applied=True)

    def GetPluginInfo(self, request: Any, context: grpc.ServicerContext) -> Any:
        return plugin_pb2.PluginInfo(version=self._version)

    def Cancel(self, request: Any, context: grpc.ServicerContext) -> Any:
        return empty_pb2.Empty()

    @_reporting_errors
    def CheckConfig(self, request: Any, context: grpc.ServicerContext) -> Any:
        marked = decode(request.news)
        inputs, failures = check_config(public(marked))
        kept = {k: Secret(v) if has_secret(marked[k]) else v for k, v in inputs.items()}
        return _checked(kept, failures)

    @_reporting_errors
    def DiffConfig(self, request: Any, context: grpc.ServicerContext) -> Any:
        """Compares the provider's old and new inputs. No change forces a replacement."""
        olds = _given(request.old_inputs if request.HasField("old_inputs") else request.olds)
        news = _given(request.news)
        kinds = provider_pb2.PropertyDiff
        detail: dict[str, Any] = {}
        for key in sorted({*olds, *news} - {*request.ignoreChanges}):
            if olds.get(key) != news.get(key):
                kind = "ADD" if key not in olds else "DELETE" if key not in news else "UPDATE"
                detail[key] = kinds(kind=kinds.Kind.Value(kind), inputDiff=True)
        response = provider_pb2.DiffResponse
        changes = response.DIFF_SOME if detail else response.DIFF_UNKNOWN
        return response(changes=changes, diffs=sorted(detail), detailedDiff=detail)

    @_reporting_errors
    def Configure(self, request: Any, context: grpc.ServicerContext) -> Any:
        self._client, credentials = configure(_given(request.args))
        self._managers = _managers(credentials)
        self._log.introduce(NAME)
        # Like the official plugin, this one does not accept secrets. Pulumi then marks an output as
        # secret if its input was, so both plugins encrypt the same values in the state.
        return provider_pb2.ConfigureResponse(
            supportsPreview=True, supports_autonaming_configuration=True
        )

    @_reporting_errors
    def Invoke(self, request: Any, context: grpc.ServicerContext) -> Any:
        if request.tok != _GET_NETWORK:
            raise PluginError(
                f"the stand-in docker plugin has no {request.tok.rpartition(':')[2]}: "
                "it needs the official docker plugin"
            )
        network = network_by_name(self._connected, _given(request.args)["name"])
        response = provider_pb2.InvokeResponse()
        getattr(response, "return").CopyFrom(encode(network))
        return response

    @_reporting_errors
    def Check(self, request: Any, context: grpc.ServicerContext) -> Any:
        resource = self.manager(request.urn).resource
        has_autonaming = request.HasField("autonaming")
        naming = Naming(
            resource=request.urn.rpartition("::")[2],
            seed=request.randomSeed,
            mode=_MODES[request.autonaming.mode] if has_autonaming else "",
            proposed=request.autonaming.proposed_name if has_autonaming else "",
        )
        checked = check(resource, _given(request.news), _plain(request.olds), naming)
        return _checked(checked.inputs, checked.failures)

    @_reporting_errors
    def Diff(self, request: Any, context: grpc.ServicerContext) -> Any:
        resource = self.manager(request.urn).resource
        olds, news = _plain(request.olds), _given(request.news)
        result = diff(resource, olds, news, list(request.ignoreChanges))
        return answers.difference(
            {path: (change.kind, change.replace) for path, change in result.details.items()},
            changes=result.changes,
            changed=result.changed,
            replaces=result.replaces,
            stables=result.stables,
            delete_before_replace=result.delete_before_replace,
        )

    @_reporting_errors
    def Create(self, request: Any, context: grpc.ServicerContext) -> Any:
        manager = self.manager(request.urn)
        planned = plan(manager.resource, None, _given(request.properties))
        if request.preview:
            return provider_pb2.CreateResponse(properties=encode(stored(manager.resource, planned)))
        created = manager.create(self._connected, _known(planned))
        try:
            settled = stored(manager.resource, self._read_back(manager, created, planned))
        except PluginError as error:
            # The official plugin records a service that it cannot read back, and no other object.
            if not isinstance(manager, ServiceManager):
                raise PluginError(
                    f"expected non-nil error with nil state during Create of {request.urn}"
                ) from None
            outputs = stored(manager.resource, _without_unknowns({**planned, "id": created}))
            answers.abort_partly(context, f"creating {request.urn}: {error}", created, outputs)
        return provider_pb2.CreateResponse(id=settled["id"], properties=encode(settled))

    @_reporting_errors
    def Read(self, request: Any, context: grpc.ServicerContext) -> Any:
        manager = self.manager(request.urn)
        resource = manager.resource
        olds, inputs = _plain(request.properties), _plain(request.inputs)
        read = manager.read(self._connected, request.id, olds)
        if read is None:
            return provider_pb2.ReadResponse()
        outputs = stored(resource, settle(resource, read, olds, applied=False))
        values = public(outputs)
        given = (
            refreshed_inputs(resource, inputs, values)
            if olds
            else imported_inputs(resource.attrs, values)
        )
        return provider_pb2.ReadResponse(
            id=read["id"],
            properties=encode(outputs),
            inputs=encode(mark_secrets(resource.attrs, given)),
        )

    @_reporting_errors
    def Update(self, request: Any, context: grpc.ServicerContext) -> Any:
        manager = self.manager(request.urn)
        olds, news = _plain(request.olds), _given(request.news)
        planned = plan(manager.resource, olds, news, list(request.ignoreChanges))
        if not request.preview:
            manager.update(self._connected, request.id, _known(planned))
            planned = self._read_back(manager, request.id, planned)
        return provider_pb2.UpdateResponse(properties=encode(stored(manager.resource, planned)))

    @_reporting_errors
    def Delete(self, request: Any, context: grpc.ServicerContext) -> Any:
        manager = self.manager(request.urn)
        manager.delete(self._connected, request.id, _plain(request.properties))
        return empty_pb2.Empty()


def _checked(inputs: Values, failures: list[tuple[str, str]]) -> Any:
    # Pulumi shows only the reason, so it repeats the path, as in the official plugin.
    return answers.checked(inputs, ((path, f"{path}: {reason}") for path, reason in failures))


def _known(planned: Values) -> Values:
    return {key: None if value == UNKNOWN else value for key, value in planned.items()}


def _without_unknowns(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _without_unknowns(item) for key, item in cast("Values", value).items()}
    if isinstance(value, list):
        return [_without_unknowns(item) for item in cast("list[Any]", value)]
    return None if value == UNKNOWN else value
