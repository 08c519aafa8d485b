"""Lets Pulumi's command plugin log in to a phone, although no input of a command has the key.

The input is the path of an agent's socket. It is the same on every computer, because it starts in
the plugin's working folder, and depends only on the phone. The agent starts just before a command
runs, so a preview needs no key, and does not disturb an `up` beside it.
"""

import hashlib
import weakref
from pathlib import Path

from components.base.errors import CloudletError
from components.project import ignored_folders
from components.remote.signing_agent import SigningAgent
from components.remote.ssh import Host, load_key
from components.run import RunLock, shared


class _Agents(RunLock):
    def __init__(self) -> None:
        super().__init__()
        self.by_key_file: dict[str, SigningAgent] = {}


def socket_path(host: Host) -> str:
    """Returns the path at which the plugin finds the agent for a phone with a known host key."""
    phone = f"{host.host} {host.port} {host.host_key}"
    return f".cloudlet/agents/{hashlib.sha256(phone.encode()).hexdigest()[:16]}"


def offer_key(host: Host, plugin_folder: Path) -> None:
    """Offers the phone's key, and no other, at :func:`socket_path` for the rest of the run. Raises
    CloudletError."""
    agents, link = shared(_Agents), plugin_folder / socket_path(host)
    with agents:
        try:
            ignored_folders.make_generated(link.parent)
            if host.key_file not in agents.by_key_file:
                agents.by_key_file[host.key_file] = agent = SigningAgent(load_key(host.key_file))
                # At the exit, or when the process begins its next inline program.
                weakref.finalize(agents, agent.close)
            agents.by_key_file[host.key_file].expect_login(link)
        except OSError as error:
            raise CloudletError(
                f"{host.name}: cannot offer your SSH key to Pulumi: {error}. cloudlet needs a "
                f"symbolic link in {link.parent}, and a socket in the folder for temporary files; "
                "move the project to a writable disk that has symbolic links, or set TMPDIR"
            ) from None
