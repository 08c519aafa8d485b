"""Keeps the path of the SSH key that Pulumi's state has, so that an admin's own is no change."""

from dataclasses import replace
from functools import partial
from typing import cast

import pulumi

from components.dynamic import program_state
from components.project import run_options
from components.pulumi_compat import is_mocked
from components.remote import key_links
from components.remote.ssh import Host
from components.run import shared
from components.state import swarms
from components.state.phones import DeployedPhone


class _Linked(set[str]):
    """The stored paths for which this run has linked all phones of the state."""


def keep(host: Host) -> Host:
    """Returns ``host`` with the state's path as its input, and links that path to the own key."""
    if is_mocked() or run_options.current().copy_root:
        return host
    saved = program_state.if_readable() or ()
    paths = (phone.key_file for phone in DeployedPhone.all(saved) if phone.name == host.name)
    stored = next((path for path in paths if path is not None), host.key_file)
    if stored not in shared(_Linked):
        shared(_Linked).add(stored)
        # For the phones that this run removes, or that get a new address.
        phones = swarms.logins(saved)
        key_links.use_for_all(host.key_file, (one for one in phones if one["key_file"] == stored))
    kept = replace(host, stored_key_file=stored)
    if isinstance(host.host, str):  # pyright: ignore[reportUnnecessaryIsInstance]  or an Output
        _link(kept, host.host)
    else:
        cast("pulumi.Output[str]", pulumi.Output.from_input(host.host)).apply(partial(_link, kept))
    return kept


def _link(host: Host, address: str) -> None:
    try:
        key_links.use(host.key_file, host.to_inputs() | {"host": address})
    except OSError as error:
        if not pulumi.runtime.is_dry_run():
            raise pulumi.RunError(
                f"{host.name}: cannot record where your SSH key is: {error}. Move the project to a "
                f"writable disk that has symbolic links, or the key to {host.stored_key_file}"
            ) from None
