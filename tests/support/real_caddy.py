"""Runs the proxies' configuration on loopback, with the series of Caddy that phones get."""

import re
import shutil
import subprocess
from contextlib import contextmanager

import pytest

from components.names import site
from tests.support import loopback


@pytest.fixture(scope="module")
def caddy(tmp_path_factory):
    folder = tmp_path_factory.mktemp("caddy") / "env"
    micromamba = shutil.which("micromamba") or pytest.skip("micromamba is not installed")
    subprocess.run(
        [micromamba, "create", "-yqp", folder, "-cconda-forge", "caddy=2.11"], check=True
    )
    return folder / "bin/caddy"


@contextmanager
def proxy(caddy, folder, routes, dns, *, is_public):
    """Yields the port of one of the two proxies, without TLS. ``folder`` stands for /names, and
    ``dns`` is the port of a name server."""
    sites, port = {"127.0.0.1": routes}, loopback.free_port()
    text = site.public_caddyfile(sites, "127.0.0.0/8", {})
    if not is_public:
        text = site.caddyfile("lab", sites, logins={}).replace("import certificate", "")
        text = re.sub(r"(?ms)^http://.*?^}", "", text).replace("https://", "http://")
    text = re.sub(r"\tadmin .*", f"admin off\nhttp_port {port}\ndefault_bind 127.0.0.1", text)
    text = re.sub(r"(?m)^\t+(?=refresh |keepalive )", f"resolvers 127.0.0.1:{dns}\n", text)
    file = folder / "Caddyfile"
    file.write_text(text.replace("/names/", f"{folder}/"))
    with loopback.program([caddy, "run", "--config", file], port, HOME=str(folder)):
        yield port
