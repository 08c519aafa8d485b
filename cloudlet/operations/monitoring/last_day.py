"""Fetches graphs of the last day's metrics from the lab's monitoring service."""

import shlex
from collections.abc import Sequence
from contextlib import suppress

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.services.running import SwarmSnapshot
from components.remote.ssh import Host, PhoneError, connect

from .page_problems import services_by_page

# The title that stacks/monitoring.yml gives its page, and the address inside the page's container.
TITLE = "The last day"
_GRAPHS = "http://127.0.0.1:8080/?graphs"
_TIMEOUT_SECONDS = 20.0


def graphs(lab: DeployedLab, running: SwarmSnapshot, managers: Sequence[Host]) -> str:
    """Returns the last day's monitoring graphs as an HTML table; empty if no manager serves them.

    They are fetched over SSH from the container itself, so the page needs no open port, and nobody
    on the network can inject HTML.
    """
    closed = lab.closed_pages.get(TITLE)
    service = closed["service"] if closed else services_by_page(lab, running).get(TITLE)
    if not service:
        return ""
    wanted = shlex.quote(f"label=com.docker.swarm.service.name={service}")
    fetch = f"""docker exec "$(docker ps -q -f {wanted} | head -n 1)" wget -q -O - '{_GRAPHS}'"""
    for host in managers:
        with suppress(PhoneError), connect(host) as session:
            html = session.run(fetch, seconds=_TIMEOUT_SECONDS).stdout
            if html.startswith("<table"):
                return html
    return ""
