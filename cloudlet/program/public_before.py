"""Reads from the Pulumi state which routes the proxy has already."""

from components.dynamic import program_state
from components.state import saved_state


def routes() -> set[tuple[str, str]]:
    """Returns the HTTPS proxy's deployed routes as (host and path, target).

    A resource's ``check`` method sees them only after other resources have changed,
    and not for a newly added manager phone.
    """
    saved = program_state.if_readable() or ()
    return {
        (place, target)
        for resource in saved_state.of_type(saved, "ProxySite")
        for place, target in resource.get("inputs", {}).get("routes", {}).items()
    }
