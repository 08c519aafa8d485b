"""A real remote backend for Pulumi: this computer's PostgreSQL, on loopback."""

import os
import re
import shutil
import socket
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

from tests.support.lab.harness import ROOT


@contextmanager
def running():
    """Yields the URL of an empty backend."""
    found = [*Path("/usr/lib/postgresql").glob("*/bin/pg_ctl"), shutil.which("pg_ctl")][0]
    assert found, "install PostgreSQL's server"
    user = None if os.geteuid() else "nobody"
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:

        def control(*words):
            subprocess.run([found, "-s", "-D", "data", *words], cwd=folder, user=user, check=True)

        if user:
            shutil.chown(folder, user)
        control("init", "-o", "--auth=trust --username=labs --no-sync")
        control("start", "-l", "log", "-o", f"-F -h 127.0.0.1 -p {port} -k {folder}")
        try:
            yield f"postgres://labs@127.0.0.1:{port}/postgres?sslmode=disable"
        finally:
            control("stop", "--mode=immediate")


def recipe(url, lab):
    """Returns the manual's shell lines that move a local state, with this backend and lab."""
    section = (ROOT / "docs/guides/lab.md").read_text("utf-8").partition("# Share the state")[2]
    lines = section.partition("```sh\n")[2].partition("```")[0]
    lines, count = re.subn(r"s3://[^']+", url, lines)
    assert count == 1
    return lines.replace("school", lab)
