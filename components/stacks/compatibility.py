"""Checks that a stack's images support the phones' processors, before the stack changes.

The resource never shows a change in Pulumi's diff. Each preview and each `up` checks again, with
the platforms and processors that are known by then.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, Resource
from pulumi.output import Unknown

from components.base import repeats
from components.base.errors import CloudletError
from components.compose import Placement, Service, StackSpec
from components.compose.keys.phones_needed import SAME_WORD_SIZE
from components.dynamic import Provider, echo_once, recording
from components.handover import unfinished
from components.images.architecture import compatibility_warning, incompatibility, mixed_word_sizes
from components.placement.constraints import Node, candidates
from components.services import orphans
from components.services.specs import privileges
from components.state import identities
from components.state.records import Records, Saved
from components.state.stacks import DeployedStack
from components.unrecorded import sweep
from components.unrecorded.ledger import LedgerProps


class _ServiceProps(TypedDict):
    image: str
    platforms: NotRequired[list[str] | Unknown]
    constraints: list[str]
    built: NotRequired[bool]
    same_word_size: NotRequired[bool]
    encrypted_network: NotRequired[str]
    no_new_privileges: NotRequired[bool]


class _Props(TypedDict):
    stack: str
    watched_handovers: NotRequired[unfinished.Watch]
    contents: NotRequired[list[str]]  # the secrets and configs that it defines, as KIND/NAME
    ledger: NotRequired[LedgerProps | Unknown]
    services: dict[str, _ServiceProps] | Unknown
    nodes: list[dict[str, Any] | Unknown] | Unknown  # the fields of :class:`constraints.Node`


class CompatibilityProvider(Provider):
    """Checks images against the phones' processors in ``check``, which also runs in a preview."""

    def predecessors(self, olds: Any, news: Any, state: Callable[[], Saved], /) -> Records:
        if olds.get("stack") == news["stack"]:
            return ()
        return DeployedStack.all(identities.stack(state(), news["swarm_id"], news["stack"]))

    def check(self, _olds: dict[str, Any], news: _Props) -> CheckResult:
        orphans.set_defined(news["stack"], news.get("contents", ()))
        staying = [f"{news['stack']}_{key}" for key in _services(news)]
        recording.expect(news["stack"], staying)
        if isinstance(ledger := news.get("ledger"), dict):
            sweep.postpone(ledger["strays"], staying)
        if watched := news.pop(unfinished.WATCH, None):
            unfinished.watch(watched["access"], watched["services"])
        if lines := problems(news):
            # Pulumi would start a CheckFailure with the name of the resource that "has a problem".
            raise CloudletError("\n".join(lines))
        for line in repeats.merged(warnings(news)):
            echo_once(f"warning: {line}")
        return CheckResult(dict(news), [])

    def create(self, props: _Props) -> CreateResult:
        return CreateResult(props["stack"], dict(props))

    def delete(self, _id: str, _props: _Props) -> None:
        # Pulumi deletes this resource after all of its stack's services.
        recording.remove(_props["stack"])


class Compatibility(Resource, module="cloudlet", name="Compatibility"):
    """Blocks dependent resources unless each service's image runs on all its eligible phones.

    It comes before all of a stack's objects, so its inputs also keep the stack's ``records``.
    """

    def __init__(
        self,
        name: str,
        *,
        stack: str,
        swarm_id: pulumi.Input[str],
        services: Mapping[str, Mapping[str, pulumi.Input[Any]]],
        nodes: Sequence[Mapping[str, pulumi.Input[Any]]],
        noted: pulumi.Input[str] = "",
        records: Mapping[str, pulumi.Input[Any]] | None = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "stack": stack,
            "swarm_id": swarm_id,
            "services": {key: dict(service) for key, service in services.items()},
            "nodes": [dict(node) for node in nodes],
            **({} if noted == "" else {"noted": noted}),
            **(records or {}),
        }
        super().__init__(CompatibilityProvider(), name, inputs, opts)


def encrypted_network(service: Service, spec: StackSpec) -> dict[str, str]:
    """Returns a resource property naming the service's first encrypted network, if it has one."""
    for attachment in service.attachments:
        if "encrypted" in spec.networks[attachment.network].options:
            return {"encrypted_network": attachment.network}
    return {}


def problems(props: _Props) -> list[str]:
    """Returns an error for each service whose image lacks a platform of its phones, that must not
    mix 32-bit and 64-bit phones but would, or whose phones cannot encrypt its network or forbid new
    privileges. Skips values that a preview does not know."""
    nodes = _nodes(props)
    errors = [
        *_word_size_problems(props),
        *_encryption_problems(props),
        *_privilege_problems(props),
    ]
    for key, service, platforms in _with_known_platforms(props):
        placement, built = _placement(service), service.get("built", False)
        if why := incompatibility(service["image"], platforms, placement, nodes, built=built):
            errors.append(f"{key}: {why}")
    return errors


def warnings(props: _Props) -> list[str]:
    """Returns a warning for each service whose image may not run on some of its phones."""
    return [
        f"{key}: {why}"
        for key, service, platforms in _with_known_platforms(props)
        if (
            why := compatibility_warning(
                service["image"], platforms, _placement(service), _nodes(props)
            )
        )
    ]


def _placement(service: _ServiceProps) -> Placement:
    return Placement(constraints=tuple(service["constraints"]))


def _services(props: _Props) -> Mapping[str, _ServiceProps]:
    services, nodes = props["services"], props["nodes"]
    return {} if isinstance(services, Unknown) or isinstance(nodes, Unknown) else services


def _nodes(props: _Props) -> list[Node]:
    nodes = props["nodes"]
    if isinstance(nodes, Unknown):
        return []
    return [
        Node(**{key: value for key, value in node.items() if not isinstance(value, Unknown)})
        for node in nodes
        if not isinstance(node, Unknown)
    ]


def _word_size_problems(props: _Props) -> Iterator[str]:
    """Yields an error for each service that sets ``x-cloudlet-same-word-size`` but could run on
    both 32-bit and 64-bit phones. This needs no image, so it also works before a build."""
    for name, service in _services(props).items():
        if service.get("same_word_size") and (
            reason := mixed_word_sizes(_placement(service), _nodes(props))
        ):
            yield f"stacks.{props['stack']}: services.{name}: {SAME_WORD_SIZE}: {reason}"


def _encryption_problems(props: _Props) -> Iterator[str]:
    for name, service in _services(props).items():
        if network := service.get("encrypted_network"):
            nodes = candidates(_placement(service), _nodes(props)) or ()
            if unable := [node.name for node in nodes if not node.can_encrypt]:
                yield (
                    f"stacks.{props['stack']}: services.{name}: the network {network} has the "
                    f"option encrypted, but the kernel of {', '.join(unable)} cannot encrypt an "
                    "overlay network, so no task would start there; remove the option, or keep "
                    "the service on other phones with a constraint"
                )


def _privilege_problems(props: _Props) -> Iterator[str]:
    old = [node.name for node in _nodes(props) if node.has_old_docker]
    for name, service in _services(props).items():
        if old and service.get("no_new_privileges"):
            yield f"stacks.{props['stack']}: services.{name}: {privileges.refusal(old)}"


def _with_known_platforms(props: _Props) -> Iterator[tuple[str, _ServiceProps, list[str]]]:
    for name, service in _services(props).items():
        platforms = service.get("platforms")
        if not isinstance(platforms, Unknown) and platforms:
            yield f"stacks.{props['stack']}: services.{name}", service, platforms
