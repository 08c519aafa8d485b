"""Installs the proxy's configuration and certificate on one manager, and announces mDNS names."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import Resource

from components.dynamic import plan_words
from components.phones import installed
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS

SCRIPT = "names.sh"


class _Props(installed.InstalledProps):
    own_address: str
    address: str
    announced: list[str]
    routes: dict[str, str]
    caddyfile: str
    page: str
    chain: str
    key: str
    root: str
    expires: float
    stopped: NotRequired[list[str]]


class ProxySiteProvider(installed.Installer):
    """Installs the HTTPS proxy's Caddyfile, front page and certificate on a manager."""

    script, installs = SCRIPT, "the names and the certificate"
    updates = (
        *("phone", "own_address", "address", "announced", "routes", "caddyfile", "page"),
        *("chain", "key", "root", "expires", "stopped", "script", *installed.INCOMPLETE),
    )

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.differences(olds["routes"], news["routes"], "names: ")
        yield from plan_words.difference("names: address", olds["address"], news["address"])
        if olds["routes"] == news["routes"] and _hashes(olds) != _hashes(news):
            yield "names: a login gets a new password"
        if olds["routes"] == news["routes"] and olds["page"] != news["page"]:
            yield "names: the front page changes"
        elif olds.get("stopped", []) != news.get("stopped", []):
            yield "names: the proxy learns which services are stopped"
        if olds["root"] != news["root"] and news["root"]:
            yield "names: the lab has a new root certificate, which every visitor must install"
        elif olds["expires"] != news["expires"]:
            yield "names: the proxy gets a new certificate"

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        files = {
            "CADDYFILE": props["caddyfile"],
            "PAGE": props["page"],
            "CERTIFICATE": props["chain"] + props["key"],
            "ROOT": props["root"],
            "EXPIRES": str(int(props["expires"]) or ""),
            "STOPPED": " ".join(props.get("stopped", ())),
        }
        return installed.run(
            props,
            SCRIPT,
            *(action, props["own_address"], props["address"], *props["announced"]),
            # The script compares with what `cat` prints, and a shell drops the last line end.
            settings={name: text.rstrip("\n") for name, text in files.items()},
            seconds=seconds,
        )


def _hashes(props: _Props) -> list[str]:
    return re.findall(r"\$2b\$\S+", props["caddyfile"])


@dataclass(frozen=True, kw_only=True)
class ProxySiteArgs:
    """The arguments of :class:`ProxySite`. Only ``phone`` (SSH settings) and ``own_address`` differ
    between managers.

    mDNS resolves the hostnames in ``announced`` to ``address``. ``routes`` has the service and port
    of each hostname, which the preview displays. ``chain``, ``key`` (secret) and ``root`` are PEM;
    ``root`` may be empty. ``expires`` is the certificate's expiry as a Unix time. If the managers
    get their certificate by ACME, the three PEM texts are empty, and ``expires`` is 0. Requests
    do not wait for the ``stopped`` services.
    """

    address: str
    announced: Sequence[str]
    routes: Mapping[str, str]
    caddyfile: str
    page: str
    chain: str
    key: str = field(repr=False)
    root: str
    expires: int
    stopped: Sequence[str] = ()
    phone: pulumi.Input[dict[str, Any]] = field(default_factory=dict[str, Any])
    own_address: str = ""


class ProxySite(Resource, module="cloudlet", name="ProxySite"):
    """The proxy's files on one manager. A running proxy reloads changed files without a restart."""

    def __init__(
        self, name: str, args: ProxySiteArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        props = {
            **vars(args),
            "key": pulumi.Output.secret(args.key),
            # It may contain password hashes.
            "caddyfile": pulumi.Output.secret(args.caddyfile),
            "script": shell.digest(shell.script(SCRIPT)),
        }
        super().__init__(ProxySiteProvider(), name, props, opts)
