"""Fetches graphs of the last day's metrics from the lab's monitoring service."""

from collections.abc import Sequence
from contextlib import suppress
from urllib.parse import urlsplit

from cloudlet.operations.labs import DeployedLab
from components.remote.ssh import Host, PhoneError, connect

# The title that stacks/monitoring.yml gives its page.
TITLE = "The last day"
_TIMEOUT_SECONDS = 20.0


def graphs(lab: DeployedLab, managers: Sequence[Host]) -> str:
    """Returns the last day's monitoring graphs as an HTML table; empty if no manager serves them.

    They are fetched over SSH, so that nobody on the network can inject HTML.
    """
    port = urlsplit(lab.pages.get(TITLE, "")).port
    if port is None:
        return ""
    for host in managers:
        place = f"http://{lab.configured.phones[host.name].address}:{port}/?graphs"
        fetch = f"wget -q -O - '{place}' 2>/dev/null || curl -sf '{place}'"
        with suppress(PhoneError), connect(host) as session:
            html = session.run(fetch, seconds=_TIMEOUT_SECONDS).stdout
            if html.startswith("<table"):
                return html
    return ""
