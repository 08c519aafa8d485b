"""What one manager needs to serve applications by name: the proxy's files, and names in mDNS."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource, UpdateResult

from components.dynamic import Provider, echo_once, plan_words, repair_hint
from components.phones import installed
from components.phones.installed import DRIFT, INSTALL_SECONDS
from components.project.hints import hint
from components.remote import shell
from components.remote.ssh import COMMAND_SECONDS, UnreachableError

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


class ProxySiteProvider(Provider):
    """Inputs: the fields of :class:`ProxySiteArgs`, and ``script``, which changes with a
    release."""

    updates = (
        *("phone", "own_address", "address", "announced", "routes", "caddyfile", "page"),
        *("chain", "key", "root", "expires", "script", DRIFT),
    )

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.differences(olds["routes"], news["routes"], "names: ")
        yield from plan_words.difference("names: address", olds["address"], news["address"])
        if olds["root"] != news["root"] and news["root"]:
            yield "names: the lab has a new root certificate, which every visitor must install"
        elif olds["expires"] != news["expires"]:
            yield "names: the proxy gets a new certificate"
        if DRIFT in olds:
            yield f"{olds[DRIFT]}; {repair_hint()}"

    def create(self, props: _Props) -> CreateResult:
        outs = dict(props) if _serve(props) else {**props, "script": ""}
        return CreateResult(props["phone"]["name"], outs)

    def read(self, id_: str, props: _Props) -> ReadResult:
        return installed.read(id_, props, lambda: _run("state", props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        return UpdateResult(dict(_news if _serve(_news) else _olds))

    def delete(self, _id: str, _props: _Props) -> None:
        installed.uninstall(_props, SCRIPT)


@dataclass(frozen=True, kw_only=True)
class ProxySiteArgs:
    """``phone`` is a host's properties, and ``own_address`` its address; both are per phone.

    mDNS answers with ``address`` for the host names in ``announced``. ``routes`` has the service
    and port of each host name, for the plan. ``chain``, ``key`` (secret) and ``root`` are PEM;
    ``root`` may be empty. ``expires`` is the certificate's end, in seconds since 1970.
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
    phone: pulumi.Input[dict[str, Any]] = field(default_factory=dict[str, Any])
    own_address: str = ""


class ProxySite(Resource, module="cloudlet", name="ProxySite"):
    """A running proxy loads changed files without a restart."""

    def __init__(
        self, name: str, args: ProxySiteArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        props = {
            **vars(args),
            "key": pulumi.Output.secret(args.key),
            "script": shell.digest(shell.script(SCRIPT)),
        }
        super().__init__(ProxySiteProvider(), name, props, opts)


def _serve(props: _Props) -> bool:
    """Installs the site; false if the phone is off, so that the next plan shows it again."""
    try:
        _run("serve", props, INSTALL_SECONDS)
    except UnreachableError as error:
        echo_once(f"{error} It gets the names and the certificate at the next `{hint('up')}`.")
        return False
    return True


def _run(action: str, props: _Props, seconds: float = COMMAND_SECONDS) -> str:
    files = {
        "CADDYFILE": props["caddyfile"],
        "PAGE": props["page"],
        "CERTIFICATE": props["chain"] + props["key"],
        "ROOT": props["root"],
        "EXPIRES": str(int(props["expires"])),
    }
    return installed.run(
        props,
        SCRIPT,
        *(action, props["own_address"], props["address"], *props["announced"]),
        # The script compares with what `cat` prints, and a shell drops the last line end.
        settings={name: text.rstrip("\n") for name, text in files.items()},
        seconds=seconds,
    )
