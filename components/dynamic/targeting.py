"""Makes Pulumi's ``--replace`` and ``--target``, and new URNs, safe for every dynamic provider.

Pulumi tells a provider about none of them, so this module follows the calls of the run:

- A new name or parent without an alias creates a second resource for the same object, and then
  deletes the first one.
- ``--replace`` creates the successor first. Most providers then find and keep the existing object,
  which the deletion of the old resource would remove. If the run fails, a later run deletes.
- ``destroy --target`` calls no ``check``. It calls ``diff`` of each dependent, with an unknown
  value for each whole input that comes from the target.
"""

import functools
from collections.abc import Callable, Mapping
from typing import Any

from pulumi.output import Unknown

from components import pulumi_compat
from components.base.errors import CloudletError
from components.project.hints import hint
from components.run import shared
from components.state import identities, saved_state
from components.state.phones import endpoint
from components.state.records import Record, Saved
from components.state.swarms import DeployedSwarm


class _Registered(dict[str, str | None]):
    """The resources of the program by URN, each with the id that it keeps, once that is known."""


class _Holders(dict[tuple[object, ...], tuple[str, Any]]):
    """The URN and the properties of the program's resource for each real object."""


class Organization:
    """The Pulumi Cloud organization of this run's stack."""

    name = ""


def guarded(method: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps a method of :class:`Provider`. The wrapper does nothing outside of a Pulumi run."""
    guard = _GUARDS.get(method.__name__)

    @functools.wraps(method)
    def call(*arguments: Any) -> Any:
        urn = getattr(pulumi_compat.current_call()[1], "urn", "")
        if not guard or not urn:
            return method(*arguments)
        return guard(functools.partial(method, *arguments), urn, *arguments)

    return call


def lab_of(urn: str) -> tuple[str, str]:
    """Returns the Pulumi project and the Pulumi stack of a resource."""
    stack, project, _ = urn.removeprefix("urn:pulumi:").split("::", 2)
    return project, stack


def state_of(urn: str) -> Saved:
    """Returns the saved state of a resource's Pulumi stack."""
    return saved_state.resources(lab_of(urn)[1], shared(Organization).name)


def state() -> Saved:
    """Returns the saved state within a method of a provider; empty outside of a Pulumi run."""
    urn = getattr(pulumi_compat.current_call()[1], "urn", "")
    return state_of(urn) if urn else ()


def is_refresh() -> bool:
    """Returns whether ``diff`` has got the state's own inputs as the new ones, and no program's."""
    urn = getattr(pulumi_compat.current_call()[1], "urn", "")
    return bool(urn) and urn not in shared(_Registered)


def is_swarm_lost(swarm_id: str) -> bool:
    """Returns whether a refresh has dropped a swarm, or this run has made a new one in its place.
    A refresh does not drop the resources that cannot be read."""
    saved = state()
    return bool(saved) and not any(
        swarm.id == swarm_id == shared(_Registered).get(swarm.urn, swarm_id)
        for swarm in DeployedSwarm.all(saved)
    )


def _check(run: Callable[[], Any], urn: str, provider: Any, olds: Any, news: Any) -> Any:
    if (
        provider.irreplaceable
        and not olds
        and any(record.urn == urn for record in Record.all(state_of(urn)))
    ):
        lab = lab_of(urn)[1]
        raise CloudletError(
            f"{urn.rpartition('::')[2]} cannot be replaced, because it {provider.irreplaceable}. "
            f"To repair the lab, run `{hint('refresh up', stack=lab)}`. To rebuild its state, run "
            f"`{hint('take-over', stack=lab)}`"
        )
    # A replacement has a second `check`, without the old inputs.
    if urn not in shared(_Registered):
        for predecessor in provider.predecessors(olds, news, functools.partial(state_of, urn)):
            if predecessor.urn != urn:
                old, new = (_component(one, news.get("service")) for one in (predecessor.urn, urn))
                raise CloudletError(identities.missing_alias(old, new))
    shared(_Registered)[urn] = None
    return run()


def _component(child: str, service: str | None) -> str:
    """Returns the URN of the component whose child is named ``COMPONENT[-SERVICE]-word``."""
    path, _, name = child.rpartition("::")
    name = name.rpartition("-")[0].removesuffix(f"-{service}" if service else "")
    return f"{path.rpartition('$')[0]}::{name}"


def _diff(run: Callable[[], Any], urn: str, provider: Any, id_: str, *sides: Any) -> Any:
    registered = shared(_Registered)
    unknown = {key for key, value in sides[1].items() if isinstance(value, Unknown)}
    if unknown and not registered:
        return provider.diff_without(unknown)
    result = run()
    # A refresh also calls `diff`, even for a resource that the program no longer has.
    if urn in registered:
        registered[urn] = None if result.replaces else id_
        if not result.changes:
            _hold(urn, provider, id_, sides[0])
    return result


def _create(run: Callable[[], Any], urn: str, provider: Any, _props: Any) -> Any:
    result = run()
    shared(_Registered)[urn] = result.id
    _hold(urn, provider, result.id, result.outs)
    return result


def _update(run: Callable[[], Any], urn: str, provider: Any, id_: str, *_: Any) -> Any:
    result = run()
    _hold(urn, provider, id_, result.outs)
    return result


def _delete(run: Callable[[], Any], urn: str, provider: Any, id_: str, props: Any) -> None:
    for key in _identities(provider, id_, props):
        holder, kept = shared(_Holders).get(key, (urn, None))
        if holder != urn:
            provider.hand_over(kept)
            return
    if not provider.delete_undoes_create or shared(_Registered).get(urn) != id_:
        run()


def _hold(urn: str, provider: Any, id_: str, props: Any) -> None:
    shared(_Holders).update(dict.fromkeys(_identities(provider, id_, props), (urn, props)))


def _identities(provider: Any, id_: str, props: Any) -> list[tuple[object, ...]]:
    kind = provider.__class__
    if provider.identified_by != "phone":
        return [(kind, id_)] if provider.identified_by else []
    phone = props["phone"]
    key = props.get("host_key") or phone.get("host_key")
    # Phones that were flashed from one copy may share a host key.
    return [(kind, key, phone["name"]), (kind, key, endpoint(phone))]


_GUARDS: Mapping[str, Callable[..., Any]] = {
    "check": _check,
    "diff": _diff,
    "create": _create,
    "update": _update,
    "delete": _delete,
}
