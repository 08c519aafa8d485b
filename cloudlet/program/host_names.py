"""Plans and creates the certificate and proxy configuration for the setting `cloudlet:names`."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

import pulumi

from components import config
from components.compose import StackSpec
from components.compose.model import services_by_name
from components.compose.secret_marks import marked_values
from components.config.names import Names
from components.dynamic import program_state
from components.names import acme, login, proxy, public, site
from components.names.proxy import Route
from components.names.proxy_site import ProxySite, ProxySiteArgs
from components.names.server_certificate import CertificateError, ServerCertificate, expiry
from components.project import localhost, run_options
from components.project.hints import hint, set_secret
lazy from components.names import certificates

from . import applications, route_switch, stack_variables, web_pages
from .stack_files import LabStacks

if TYPE_CHECKING:
    from components.phone import Phone
    from components.swarm import Swarm

FRONT_PAGE_TITLE = "All applications"
# For a preview before the first `up` has made the authority, and for `acme`.
_NOT_SIGNED = ServerCertificate(chain="", key="", expires=datetime.fromtimestamp(0, UTC))


@dataclass(frozen=True, kw_only=True)
class LabNames:
    """The HTTPS proxy's configuration for a lab. ``managers`` has IP addresses by phone, ``pages``
    has the URLs of the proxied web UIs by title, and ``output`` is the Pulumi output ``names``.
    ``targets`` has where each hostname and path leads. ``ungenerated`` has an error for each secret
    that only `make up` can write into the lab's file; a preview works with stand-ins."""

    site: ProxySiteArgs
    targets: Mapping[str, route_switch.Target]
    acme: Mapping[str, str] | None
    managers: Mapping[str, str]
    pages: Mapping[str, str]
    output: Mapping[str, object]
    notes: Sequence[str]
    warnings: Sequence[str]
    ungenerated: Sequence[str]


def read(lab: config.LabConfig, stacks: LabStacks) -> LabNames | None:
    """Builds the HTTPS proxy's configuration and certificate; ``None`` if there are no hostnames.

    Raises:
        ConfigError: the CA is missing, or it or the certificate does not match the hostnames.
    """
    names, lab_name, now = lab.names, pulumi.get_stack(), datetime.now(UTC)
    if names is None:
        return None
    acme_settings = acme.settings(lab)
    has_own_authority = not names.certificate and not acme_settings
    ungenerated = [*_ungenerated(names, needs_authority=has_own_authority)]
    if ungenerated and not pulumi.runtime.is_dry_run():
        raise config.ConfigError(ungenerated)

    front_page, address = names.front_page(lab_name), lab.proxy_address
    secrets = _secrets_in_labels(lab, stacks)
    sites = site.by_host(stacks.routes, lambda name: names.host(name, lab_name))
    by_host = {host: _without_secrets(routes[-1], secrets) for host, routes in sites.items()}
    hosts = [front_page, *by_host]

    certificate = _NOT_SIGNED if acme_settings else _certificate(names, hosts, now)

    notes, warnings = (
        [*public.notes(sites, stacks.specs)],
        _expiry_warnings(names, certificate, now),
    )
    if run_options.current().previews_command:
        notes += _login_notes(names)
    else:
        warnings += _login_warnings(names)
    if certificate is _NOT_SIGNED and not acme_settings:
        notes.append(
            f"names: `{hint('up')}` creates the lab's authority, with a new root certificate"
        )
    if names.domain:
        notes.append(f"names: your name server needs this entry: *.{names.domain}. A {address}")

    at_localhost = stack_variables.is_at_localhost(lab)
    offers_root = has_own_authority and not at_localhost
    services = services_by_name(stacks.specs)
    # A stack that the program declares later is not known yet.
    known = {route.service for route in stacks.routes} & services.keys()
    stopped = sorted(name for name in known if not web_pages.has_tasks(services[name][1]))
    answering = {host: route for host, route in by_host.items() if route.service not in stopped}
    named_pages = _pages(answering, at_localhost)
    links = [*named_pages.items(), *_pages_at_ports(lab, stacks, secrets)]
    # Over HTTP, because a visitor downloads the root certificate from this page.
    front_page_url = localhost.FRONT_PAGE if at_localhost else f"http://{front_page}"
    return LabNames(
        site=ProxySiteArgs(
            address=address,
            announced=[] if names.domain else hosts,
            routes=_routes_in_words(sites),
            caddyfile=site.caddyfile(
                front_page,
                sites,
                acme_settings["ID"] if acme_settings else "proxy",
                logins=login.hashes(names, lab_name),
                at_localhost=at_localhost,
            ),
            page=site.page(lab_name, links, root_for=names.suffix if offers_root else None),
            chain=certificate.chain,
            key=certificate.key,
            root=certificate.root,
            expires=int(certificate.expires.timestamp()),
            stopped=stopped,
        ),
        targets={
            host + route.path: route_switch.Target(route.service, route.in_words)
            for host, routes in sites.items()
            for route in routes
        },
        acme=acme_settings,
        managers={phone.name: phone.address for phone in lab.managers},
        pages={FRONT_PAGE_TITLE: front_page_url, **named_pages},
        output=_output(address, certificate, by_host, at_localhost),
        notes=notes,
        warnings=warnings,
        ungenerated=ungenerated,
    )


def make(
    names: LabNames | None,
    stacks: Mapping[str, StackSpec],
    phones: Mapping[str, Phone],
    swarm: Swarm,
) -> dict[str, list[pulumi.Resource]]:
    """Creates the Pulumi resources that put the HTTPS proxy's certificate and configuration on the
    managers. Returns, for each Docker stack, the resources that it must wait for."""
    if names is None:
        return {}
    ordered: list[pulumi.Resource] = []
    if names.acme:
        for name in names.managers:
            ordered += [acme.Acme(name, phones[name].host, names.acme, after=[swarm, *ordered])]
    for note in names.notes:
        pulumi.info(note)
    for warning in names.warnings:
        pulumi.warn(warning)
    pulumi.export("names", names.output)
    saved = program_state.reader()()
    sites: list[pulumi.Resource] = []
    for name, own_address in names.managers.items():
        successors = route_switch.awaited(f"{name}-names", names.targets, saved, stacks, swarm)
        made = ProxySite(
            f"{name}-names",
            replace(names.site, phone=phones[name].host, own_address=own_address),
            pulumi.ResourceOptions(depends_on=[phones[name], *ordered, *successors]),
        )
        # The successors need the proxy's network, and this manager has the proxy's files already.
        if not successors:
            sites.append(made)
    # So a failed certificate order changes neither the proxy nor the stacks.
    return dict.fromkeys(stacks, ordered) | {proxy.STACK: [*ordered, *sites]}


def _secrets_in_labels(lab: config.LabConfig, stacks: LabStacks) -> Collection[str]:
    """Returns the secret values that a service's labels could bring onto the front page."""
    services = (service for spec in stacks.specs.values() for service in spec.services.values())
    return lab.secret_values | marked_values(services, "deploy.labels")


def _routes_in_words(sites: site.Sites) -> dict[str, str]:
    return {host + route.path: route.in_words for host, routes in sites.items() for route in routes}


def _output(
    address: str, certificate: ServerCertificate, by_host: Mapping[str, Route], at_localhost: bool
) -> dict[str, object]:
    output: dict[str, object] = {
        "address": address,
        "certificateExpires": certificate.expires.isoformat() if certificate.chain else "",
        "rootFingerprint": certificate.fingerprint,
    }
    logins: dict[str, dict[str, str]] = {}
    for host, route in by_host.items():
        if route.login:
            url = site.link(host, route.name, at_localhost)
            logins[url] = {"user": login.USER, "secret": login.secret_name(route.name)}
    if logins:
        output["logins"] = logins
    return output


def _expiry_warnings(names: Names, certificate: ServerCertificate, now: datetime) -> list[str]:
    """Warns only of a certificate that the user has supplied, because cloudlet cannot renew it."""
    if names.certificate and (ending := expiry(certificate.expires, now)):
        return [f"certificate: {ending}; {_certificate_hint(names)}"]
    return []


def _ungenerated(names: Names, *, needs_authority: bool) -> Iterator[str]:
    if needs_authority and names.authority is None:
        yield f"authority: is missing, but names needs it; run `{hint('up')}` once to create it"


def _login_warnings(names: Names) -> Iterator[str]:
    for name in names.without_password:
        yield (
            f"{login.secret_name(name)}: is missing, so the login of names.{name} admits nobody; "
            f"`{hint('up')}` creates a password, or run {set_secret(login.secret_name(name))}"
        )


def _login_notes(names: Names) -> Iterator[str]:
    for name in names.without_password:
        yield f"names: `{hint('up')}` creates the password of {name}, saved in the lab's file"


def _without_secrets(route: Route, secrets: Collection[str]) -> Route:
    """Replaces the route's title by its name if the title contains a secret, because the proxy's
    front page shows every title to visitors."""
    is_secret = any(secret in route.title for secret in secrets if secret)
    return replace(route, title=route.name) if is_secret else route


def _pages(routes: Mapping[str, Route], at_localhost: bool) -> dict[str, str]:
    titles = Counter([FRONT_PAGE_TITLE, *(route.title for route in routes.values())])
    return {
        route.title + (f" ({route.name})" if titles[route.title] > 1 else ""): site.link(
            host, route.name, at_localhost
        )
        for host, route in routes.items()
    }


def _pages_at_ports(
    lab: config.LabConfig, stacks: LabStacks, secrets: Collection[str]
) -> list[tuple[str, str]]:
    """Returns the title and URL of the pages at published ports, unless they bypass a login."""
    specs, at_localhost = stacks.specs.values(), stack_variables.is_at_localhost(lab)
    pages = [*web_pages.labelled(specs, lab.entry_address, secrets, at_localhost=at_localhost)]
    for name, application in applications.describe(lab, stacks).items():
        pages += [(name, address) for address in application.get("ports", ()) if "://" in address]
    services = services_by_name(stacks.specs)
    guarded = [services[route.service][1] for route in stacks.routes if route.login]
    hidden = {port.published for service in guarded for port in service.host_ports or service.ports}
    return [(title, address) for title, address in pages if urlsplit(address).port not in hidden]


def _certificate(names: Names, hosts: Sequence[str], now: datetime) -> ServerCertificate:
    if names.certificate is not None:
        if not names.domain:
            raise config.ConfigError(
                ["certificate: needs a domain; write cloudlet:domain, or remove the certificate"]
            )
        try:
            return certificates.load_chain(names.certificate.get_secret_value(), hosts)
        except CertificateError as error:
            raise config.ConfigError(
                [f"certificate: {error}; {_certificate_hint(names)}"]
            ) from None
    if names.authority is None:
        return _NOT_SIGNED
    try:
        return certificates.issue(names.authority.get_secret_value(), hosts, now)
    except CertificateError as error:
        old = names.authority_file or "cloudlet:authority from the lab's file"
        remedy = (
            f"remove {old}. `{hint('up')}` then creates a new one, and every visitor must install "
            "its root certificate"
        )
        raise config.ConfigError([f"authority: {error}; {remedy}"]) from None


def _certificate_hint(names: Names) -> str:
    return (
        f"with a certificate for *.{names.domain}, run cat fullchain.pem privkey.pem | "
        f"{set_secret('cloudlet:certificate')}"
    )
