"""Makes the nodes' certificates last as long as the setting ``certificateExpiry`` says.

Swarm's CA reads that setting only when its root certificate changes, or a new leader starts. Until
then it issues certificates for 90 days, and it never renews one early. If most managers are off
until theirs expire, the swarm is lost. Rotating the root certificate renews all of them, and
replaces both join tokens.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

lazy from cryptography import x509

from components.base.polling import wait_past_stall, wait_until
from components.compose.units import SECOND
from components.dynamic import echo, show
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.parallel import query_all
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect
from components.remote.swarm_api import name_of, nodes_by_id, update_spec
from components.remote.swarm_objects import NodeObject

from .taking_over import address_of

ROTATION_TIMEOUT_SECONDS = 60.0
# Swarm calls a phone ready for three heartbeats after it was switched off.
DOWN_TIMEOUT_SECONDS = 30.0
# Swarm's certificates are valid from an hour before their issue.
_BACKDATE = timedelta(hours=1)
_TOLERANCE = timedelta(minutes=2)
_SWARMS_OWN_CA = "CN=swarm-ca"


@dataclass(frozen=True, kw_only=True)
class Certificate:
    """A node's certificate. Its ``lifetime`` counts from its issue."""

    lifetime: timedelta
    issuer: str = _SWARMS_OWN_CA


def apply_expiry(manager: Engine, hosts: Mapping[str, Host]) -> bool:
    """Rotates the root certificate if a phone's certificate has a different lifetime than the
    swarm's spec, or awaits a rotation that has begun. ``hosts`` are phones by their address.

    Returns whether nothing is left to do. Otherwise it prints why, and a later `up` must call it.
    """
    # Swarm goes on with the rotation of a killed run, and replaces the tokens at its end.
    if manager.get("/swarm").get("RootRotationInProgress") and not _await_rotation(manager):
        return False
    config = manager.get("/swarm")["Spec"]["CAConfig"]
    wanted = timedelta(seconds=config["NodeCertExpiry"] / SECOND)
    answers = query_all(read, _ready_members(manager, hosts))
    found = [answer for answer in answers.values() if isinstance(answer, Certificate)]
    errors = [answer for answer in answers.values() if isinstance(answer, PhoneError)]
    if any(isinstance(error, UnreachableError) for error in errors):
        # Or only its SSH settings in the list of managers are outdated.
        wait_until(lambda: _absent_nodes(manager), DOWN_TIMEOUT_SECONDS, every=1.0)
    absent = _absent_nodes(manager)
    failures = "; ".join(map(str, errors))
    if not found:
        return _postpone(failures or "no phone's certificate can be read")
    if all(abs(certificate.lifetime - wanted) <= _TOLERANCE for certificate in found):
        # A node that is none of these phones may stay away for good.
        if unread := [node for node in absent if _host_of(node, hosts)]:
            return _postpone_for(unread)
        return _postpone(failures) if errors else True
    if config.get("ExternalCAs") or any(one.issuer != _SWARMS_OWN_CA for one in found):
        echo(
            "warning: swarm.certificateExpiry is not applied, because the swarm has a certificate "
            "authority of your own. To apply it, run `docker swarm ca --rotate` with your "
            f"authority's options on {manager.phone}, and then `{hint('refresh up')}`"
        )
        return True
    if absent:
        return _postpone_for(absent)
    echo("swarm: renewing the phones' certificates for certificateExpiry; both join tokens change")
    return rotate(manager)


def rotate(manager: Engine) -> bool:
    """Rotates the root certificate. Returns whether that has ended, and otherwise prints why."""
    # A fixed number, so that a repeated request starts no second rotation.
    number = manager.get("/swarm")["Spec"]["CAConfig"].get("ForceRotate", 0) + 1
    update_spec(manager, "/swarm", lambda spec: spec["CAConfig"].update(ForceRotate=number))
    return _await_rotation(manager)


def read(host: Host) -> Certificate:
    """Returns the certificate of the phone's node. Raises PhoneError."""
    with connect(host) as session:
        text = run_script(session, "node_certificate.sh")
    try:
        # After a rotation, the file also has an intermediate certificate.
        own = x509.load_pem_x509_certificates(text.encode())[0]
    except ValueError:
        raise PhoneError(f"{host.name}: its Swarm certificate is damaged") from None
    lifetime = own.not_valid_after_utc - own.not_valid_before_utc - _BACKDATE
    return Certificate(lifetime=lifetime, issuer=own.issuer.rfc4514_string())


def _await_rotation(manager: Engine) -> bool:
    def has_ended() -> bool:
        swarm: dict[str, Any] = manager.get("/swarm")
        # A manager accepts a new node's certificate only once it trusts the new root.
        return not swarm.get("RootRotationInProgress") and all(
            node["Description"].get("TLSInfo", {}).get("TrustRoot") == swarm["TLSInfo"]["TrustRoot"]
            for node in nodes_by_id(manager).values()
            if node["Status"]["State"] != "down"
        )

    def down() -> list[NodeObject]:
        # A node that connects again with its new certificate is not ready for a moment.
        return [node for node in _absent_nodes(manager) if node["Status"]["State"] == "down"]

    show("swarm: waiting for the phones' new certificates")
    wait_past_stall(lambda: has_ended() or down(), ROTATION_TIMEOUT_SECONDS, every=0.1)
    if has_ended():
        return True
    absent = down()
    reason = _are_off(absent) if absent else f"it takes more than {ROTATION_TIMEOUT_SECONDS:.0f} s"
    echo(
        f"warning: the renewal of the phones' certificates has not ended: {reason}. Swarm goes on "
        f"with it, and then replaces both join tokens; run `{hint('up')}` again to record them"
    )
    return False


def _ready_members(manager: Engine, hosts: Mapping[str, Host]) -> dict[str, Host]:
    ready = (node for node in nodes_by_id(manager).values() if _is_ready(node))
    return {host.name: host for node in ready if (host := _host_of(node, hosts))}


def _host_of(node: NodeObject, hosts: Mapping[str, Host]) -> Host | None:
    # The nodes of a swarm that was made by hand have no label with their name yet.
    named = (host for host in hosts.values() if host.name == name_of(node))
    return next(named, hosts.get(address_of(node)))


def _is_ready(node: NodeObject) -> bool:
    reachability = (node.get("ManagerStatus") or {}).get("Reachability", "reachable")
    return node["Status"]["State"] == "ready" and reachability == "reachable"


def _absent_nodes(manager: Engine) -> list[NodeObject]:
    """Returns the nodes for which a rotation would wait."""
    return [node for node in nodes_by_id(manager).values() if not _is_ready(node)]


def _are_off(nodes: list[NodeObject]) -> str:
    names = sorted(
        name_of(node) if name_of(node) != node["ID"] else f"the node at {address_of(node)}"
        for node in nodes
    )
    return f"{', '.join(names)} {'is' if len(names) == 1 else 'are'} not ready"


def _postpone_for(nodes: list[NodeObject]) -> bool:
    return _postpone(f"{_are_off(nodes)}. Switch each phone on, or remove it from the swarm")


def _postpone(reason: str) -> bool:
    echo(
        "warning: the phones' certificates may not last as long as swarm.certificateExpiry says, "
        f"and cannot be renewed now: {reason}. The next `{hint('up')}` tries again"
    )
    return False
