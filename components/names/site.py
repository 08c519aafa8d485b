"""Renders the proxy's Caddyfile, and the lab's front page, which links to its applications.

A Caddyfile contains only password hashes, hostnames, service names, paths and numbers, which
validation limits to letters, digits and ``. - _ ~ /``. Free text, such as a title, is only on the
web page, where it is escaped.
"""

import hashlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from components.base.html_page import render
from components.project import localhost

from .login import LOCKED, USER, USER_PREFIX
from .proxy import Route

Sites = Mapping[str, Sequence[Route]]
# A request with this header gets its error after seconds, and does not wait out a restart.
NO_WAIT_HEADER = "Cloudlet-No-Wait"
_FOLDER = Path(__file__).parent


def caddyfile(
    front_page: str,
    sites: Sites,
    certificate: str = "proxy",
    *,
    logins: Mapping[str, str],
    at_localhost: bool = False,
) -> str:
    """Returns the proxy's Caddyfile. An HTTP request for an unknown host gets the front page.

    ``at_localhost``: also serve each hostname over HTTP as a subdomain of ``localhost``. ``logins``
    has the password hashes by hostname.
    """
    return render(
        _FOLDER / "Caddyfile.jinja",
        front_page=front_page,
        sites=sites,
        certificate=certificate,
        logins=logins,
        user=USER,
        probes={
            host: _probe_name(host, logins.get(host, ""))
            for host in sites
            if logins.get(host) != LOCKED
        },
        user_prefix=USER_PREFIX,
        no_wait=NO_WAIT_HEADER,
        plain_host=localhost.host if at_localhost else None,
    )


def _probe_name(host: str, password_hash: str) -> str:
    """Returns the name under which the proxy tells a hostname's HTTP status without its login.
    Only somebody with the password or its hash can compute it."""
    return f"{hashlib.sha256(f'{host} {password_hash}'.encode()).hexdigest()[:32]}.invalid"


def public_caddyfile(sites: Sites, tunnels: str, logins: Mapping[str, str]) -> str:
    """Returns the public proxy's Caddyfile, which accepts clients only from subnet ``tunnels``."""
    return render(
        _FOLDER / "Caddyfile.public.jinja",
        sites=sites,
        tunnels=tunnels,
        logins=logins,
        user=USER,
        user_prefix=USER_PREFIX,
    )


def by_host(routes: Iterable[Route], host: Callable[[str], str]) -> Sites:
    """Groups routes by hostname, longest path first, because Caddy uses the first match."""
    sites: dict[str, list[Route]] = {}
    for route in sorted(routes, key=lambda route: (route.name, -len(route.path), route.path)):
        sites.setdefault(host(route.name), []).append(route)
    return sites


def page(lab: str, links: Iterable[tuple[str, str]], *, root_for: str | None) -> str:
    """Returns the lab's front page. ``links`` has titles and URLs. ``root_for`` is a domain suffix;
    if it is set, the page offers the lab's root CA certificate for that suffix."""
    ordered = sorted({*links}, key=lambda link: (link[0].casefold(), link))
    return render(_FOLDER / "front_page.html.jinja", lab=lab, links=ordered, root_for=root_for)


def link(host: str, name: str, at_localhost: bool) -> str:
    """Returns the URL at which the user opens the application ``name``."""
    return localhost.link(name) if at_localhost else f"https://{host}"
