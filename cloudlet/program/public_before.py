"""Reads from the Pulumi state which routes the proxy has already."""

from components.dynamic import program_state
from components.state.swarms import DeployedSite


def routes() -> set[tuple[str, str]]:
    """Returns the HTTPS proxy's deployed routes as (host and path, target).

    A resource's ``check`` method sees them only after other resources have changed,
    and not for a newly added manager phone.
    """
    sites = DeployedSite.all(program_state.if_readable() or ())
    return {route for site in sites if site.routes for route in site.routes.items()}
