"""A floating IP address that keepalived moves to a healthy manager."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.dynamic import changed_keys, echo_once, plan_words
from components.phones import installed
from components.phones.installed import INSTALL_TIMEOUT_SECONDS
from components.project.hints import hint
from components.remote.scripts import run_script
from components.remote.ssh import Host, UnreachableError, connect

SCRIPT = "floating_address.sh"
# This input is missing in a lab without names, as in older states.
PROXY = "needs_proxy"


class _Props(installed.InstalledProps):
    address: str
    own_address: str
    priority: float
    others: list[str]
    swarm_id: str
    needs_proxy: NotRequired[bool]


class FloatingAddressProvider(installed.Installer):
    """Sets up keepalived on one manager. The inputs are :class:`FloatingAddressArgs`."""

    # A phone that is off during a delete keeps keepalived, but never takes the address outside of
    # the swarm.
    script, installs = SCRIPT, "its part in the floating address"
    updates = (
        *("phone", "address", "own_address", "priority", "others", "swarm_id", PROXY),
        *installed.INCOMPLETE,
    )

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.difference("floatingAddress", olds["address"], news["address"])
        if olds.get(PROXY) != news.get(PROXY):
            needs = "needs" if news.get(PROXY) else "no longer needs"
            yield f"floatingAddress: a manager {needs} a running proxy to keep it"

    def create(self, props: _Props) -> CreateResult:
        _install(props)
        return CreateResult(props["phone"]["name"], dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        try:
            _install(_news)
        except UnreachableError as error:
            if not {*changed_keys(_olds, _news, self.updates)} <= {"others", PROXY}:
                raise
            # An unreachable phone must not block a change of the other managers. The next plan
            # shows this change again.
            echo_once(f"{error} It gets this change of the address at the next `{hint('up')}`.")
            return UpdateResult(dict(_olds))
        return UpdateResult(dict(_news))


@dataclass(frozen=True, kw_only=True)
class FloatingAddressArgs:
    """The arguments of :class:`FloatingAddress` for one manager.

    ``phone`` has the manager's SSH settings, and ``own_address`` its fixed address. The healthy
    manager with the highest ``priority`` holds ``address``. ``others`` are the fixed addresses of
    the other managers that may hold it. With ``needs_proxy``, a manager is unhealthy if its HTTPS
    proxy is down while another manager's proxy responds.
    """

    phone: pulumi.Input[dict[str, Any]]
    address: str
    own_address: str
    priority: int
    others: Sequence[str]
    swarm_id: pulumi.Input[str]
    needs_proxy: bool = False


class FloatingAddress(Resource, module="cloudlet", name="FloatingAddress"):
    """keepalived on one manager. The healthy manager with top priority has the floating address."""

    def __init__(
        self, name: str, args: FloatingAddressArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        props = {**vars(args), "others": list(args.others), PROXY: args.needs_proxy or None}
        super().__init__(FloatingAddressProvider(), name, props, opts)


def _install(props: _Props) -> None:
    with connect(Host.from_inputs(props["phone"])) as session:
        run_script(
            session,
            SCRIPT,
            "hold",
            *(props["address"], props["own_address"], str(int(props["priority"]))),
            *(props["swarm_id"], *props["others"]),
            settings={"NEEDS_PROXY": "yes" if props.get(PROXY) else ""},
            seconds=INSTALL_TIMEOUT_SECONDS,
        )
        run_script(session, SCRIPT, "await_holder", props["address"])
