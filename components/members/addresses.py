"""Finds swarm members whose advertised address is no longer their IP address.

Swarm cannot change an advertised address, not even with `--force-new-cluster`. A phone can leave
and rejoin only while some manager keeps its address. Otherwise the lab needs a new swarm.
"""

from collections.abc import Iterable, Mapping

from components.phones.survey import Survey, survey
from components.project.hints import hint
from components.remote.parallel import query_all
from components.remote.ssh import Host, PhoneError


def lost_address(seen: Survey) -> str:
    """Returns the phone's advertised address if no interface has it any more; otherwise empty."""
    advertised = filter(None, (seen.swarm.address, seen.swarm.raft_address))
    return next(
        (address for address in advertised if seen.addresses and address not in seen.addresses), ""
    )


def moved_managers(
    phones: Mapping[str, Survey | PhoneError], configured: Mapping[str, str]
) -> dict[str, str]:
    """Returns each manager's old IP address if all managers have a new one; otherwise empty.

    A phone also loses its address when its wifi is off, so the address in the lab's config file
    (``configured``) must have changed too. The result is empty if any phone is unreachable,
    because that phone may be a manager.
    """
    moved: dict[str, str] = {}
    for name, seen in phones.items():
        if isinstance(seen, PhoneError) or seen.docker.state == "silent":
            return {}
        if seen.swarm.is_manager:
            moved[name] = lost_address(seen)
            if moved[name] in ("", configured[name]):
                return {}
    return moved


def describe(moved: Mapping[str, str]) -> str:
    """Returns the error message for a swarm whose managers all have a new IP address."""
    listed = ", ".join(f"{name} at {address}" for name, address in moved.items())
    return (
        f"every manager has a new address, but Swarm still advertises {listed} and cannot change "
        "that, so no phone can reach a manager"
    )


def advice(moved: Mapping[str, str]) -> str:
    """Returns the message that all managers have a new IP address, with the user's next step."""
    return (
        f"{describe(moved)}. `{hint('take-over')}` makes a new swarm, and keeps the lab's data, "
        "names and root certificate"
    )


def survey_all(hosts: Iterable[Host]) -> dict[str, Survey | PhoneError]:
    """Queries all phones in parallel. Returns each phone's ``Survey`` or error, by phone name."""

    return query_all(survey, {host.name: host for host in hosts})


def refuse_moved_swarm(phones: Mapping[str, Host], *, for_join: bool = False) -> None:
    """Raises PhoneError if all managers' IPs have changed. ``phones`` is keyed by configured IP.

    A manager that was restored at a new address can work alone, so it is refused only ``for_join``.
    """
    configured = {host.name: address for address, host in phones.items()}
    surveys = survey_all(phones.values())
    moved = moved_managers(surveys, configured)
    advertised = {survey.swarm.address for survey in surveys.values() if isinstance(survey, Survey)}
    if moved and (for_join or advertised.issuperset(moved.values())):
        raise PhoneError(advice(moved))
