"""The facts from which unfinished work is decided."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Self

from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.services.readiness.convergence import update_state
from components.storage.updates.journal import Journal


@dataclass(frozen=True, kw_only=True)
class Snapshot:
    """``specs`` has all services of the swarm by name, and ``journals`` the updates by stack."""

    specs: Mapping[str, ServiceSpec]
    journals: Mapping[str, Journal] = frozendict()
    reverted: Collection[str] = ()
    """The services that Swarm itself has rolled back."""
    completed: Collection[str] = ()
    """Those whose tasks have all ended with success."""
    coming: Collection[str] = ()
    """Those whose rollouts may send their spec at any moment."""

    @classmethod
    def of(
        cls, services: Iterable[ServiceObject], journals: Mapping[str, Journal] = frozendict()
    ) -> Self:
        named = {service["Spec"]["Name"]: service for service in services}
        return cls(
            specs={name: service["Spec"] for name, service in named.items()},
            journals=journals,
            reverted=[name for name in named if update_state(named[name]).startswith("rollback")],
        )
