"""Keeps a list, in Pulumi's state, of the phones through which cloudlet reaches the swarm.

All other resources take their managers from this list, not from the configuration. Otherwise a
new manager would change every membership, service and image in a preview. The list may include
workers, and is updated only when too few of its phones are managers.
"""

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import ConfigureRequest, CreateResult, DiffResult, Resource, UpdateResult
from pulumi.output import Unknown

from components.dynamic import Provider, echo_once
from components.dynamic.props import UNSETTLED, ManagerProps
from components.project import dial_file
from components.project.folder import lab_folder
from components.state import identities
from components.state.records import Records, Saved

# With two managers in the list, one is still reachable while the other is off.
MIN_MANAGERS = 2


class _Props(TypedDict):
    hosts: list[ManagerProps]  # as an output, the stored list
    managers: list[str]  # by name


class KnownManagersProvider(Provider):
    """Keeps the managers' list in Pulumi's state, and renews it only when it is outdated."""

    def configure(self, req: ConfigureRequest) -> None:
        super().configure(req)
        # An inline program of the Automation API does not know the folder in which plugins run.
        dial_file.update(lab_folder())

    def predecessors(self, olds: object, news: Any, state: Callable[[], Saved], /) -> Records:
        if olds:
            return ()
        keys = [host["host_key"] for host in news["hosts"] if not isinstance(host, Unknown)]
        return identities.swarms_on(state(), [*keys, *news["endpoints"]])

    def create(self, props: _Props) -> CreateResult:
        return CreateResult("managers", {**props, "hosts": common_user_first(props)})

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        is_stale = UNSETTLED in _olds or is_outdated(
            _olds["hosts"], _news["hosts"], _news["managers"]
        )
        if is_stale:
            echo_once(
                f"cloudlet now reaches the swarm through {', '.join(_news['managers'])}. Lines "
                "with ~managers only record this"
            )
        return DiffResult(changes=is_stale)

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        hosts = renewed(_olds["hosts"], common_user_first(_news))
        return UpdateResult({**_news, "hosts": hosts})


class KnownManagers(Resource, module="cloudlet", name="KnownManagers"):
    """The managers that cloudlet connects to. ``hosts`` has their SSH settings and ``address``.
    ``endpoints`` identify the phones whose host keys a preview does not know."""

    hosts: pulumi.Output[list[dict[str, Any]]]

    def __init__(
        self,
        name: str,
        *,
        hosts: Sequence[pulumi.Input[dict[str, Any]]],
        managers: Sequence[str],
        endpoints: Sequence[pulumi.Input[str]] = (),
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(
            KnownManagersProvider(),
            name,
            {"hosts": list(hosts), "managers": list(managers), "endpoints": list(endpoints)},
            opts,
        )


def is_outdated(
    recorded: Sequence[ManagerProps], configured: Sequence[Any], managers: Collection[str]
) -> bool:
    """Returns whether the list of managers in Pulumi's state (``recorded``) needs replacing. It
    does if too few of them (see ``MIN_MANAGERS``) are still managers with unchanged SSH settings.

    Returns False if a new phone's SSH settings are still unknown, as they are in a preview.
    """
    if any(isinstance(host, Unknown) for host in configured):
        return False
    managing = [host for host in configured if host["name"] in managers]
    users = Counter(host["user"] for host in managing)
    user, most = recorded[0]["user"], max(users.values(), default=0)
    usable = sum(host in managing and host["user"] == user for host in recorded)
    if users[user] < most or usable < min(MIN_MANAGERS, most):
        return True
    unchanged = sum(host["name"] in managers and host in configured for host in recorded)
    return unchanged < min(MIN_MANAGERS, len(managers))


def common_user_first(props: _Props) -> list[ManagerProps]:
    """Returns the hosts, starting with a manager that has the most common SSH user.

    The docker provider logs in to every phone as the first host's user. If half of the managers
    have this user, every quorum includes one of them.
    """
    managing = [host for host in props["hosts"] if host["name"] in props["managers"]]
    users = Counter(host["user"] for host in managing)
    first = max(managing, key=lambda host: users[host["user"]])
    return [first, *(host for host in props["hosts"] if host is not first)]


def renewed(
    recorded: Sequence[ManagerProps], configured: Sequence[ManagerProps]
) -> list[ManagerProps]:
    """Returns the configured managers, followed by the former ones. cloudlet needs the former
    managers to reach the swarm until the new ones have joined."""
    names = {host["name"] for host in configured}
    return [*configured, *(host for host in recorded if host["name"] not in names)]
