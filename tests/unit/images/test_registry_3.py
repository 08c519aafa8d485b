"""Preloading against the real Registry 3."""

import hashlib
import os
import subprocess
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest

from components.images import cached_image
from components.remote import shell
from components.remote.ssh import CommandResult
from tests.support import loopback, registry_3
from tests.support.fake_registry import HOST
from tests.support.needed_programs import needed

pytestmark = [pytest.mark.slow, pytest.mark.integration]


def cache_settings(folder, port, upstream):
    """Returns the file that registry.sh writes for its cache."""
    text = shell.text("registry.sh").replace("/tmp/", f"{folder}/").replace('":$3', '"127.0.0.1:$3')
    (line,) = (it for it in text.splitlines() if "config cache" in it)
    values = f"ROOT={folder} CACHE_PORT={port} UPSTREAM=http://127.0.0.1:{upstream}"
    subprocess.run(["sh", "-c", text.replace('main "$@"', f"{values}\n{line}")], check=True)
    (folder / "cache").mkdir()
    return folder / "cache.yml"


def test_the_cache_keeps_each_preloaded_layer(tmp_path):
    def run(command, script=""):
        done = subprocess.run(
            ["sh", "-c", command.removeprefix("docker exec -i cloudlet-registry ")],
            input=script.replace("/var/lib/registry", str(tmp_path)),
            env={"PATH": f"{Path(needed('busybox')).parent}:{os.defpath}"},
            capture_output=True,
            text=True,
            check=False,
        )
        return CommandResult(status=done.returncode, stdout=done.stdout, stderr=done.stderr)

    program = registry_3.build(tmp_path)
    layers = map(os.urandom, (1500, 300_000, 20_000_000))
    blobs = {f"sha256:{hashlib.sha256(it).hexdigest()}": it for it in layers}
    folder = tmp_path / "hub/v2/shop/web/blobs"
    folder.mkdir(parents=True)
    for digest, data in blobs.items():
        (folder / digest).write_bytes(data)
    hub, port = partial(SimpleHTTPRequestHandler, directory=tmp_path / "hub"), loopback.free_port()
    with loopback.serving(ThreadingHTTPServer(("127.0.0.1", 0), hub)) as upstream:
        serve = [program, "serve", cache_settings(tmp_path, port, upstream)]
        with loopback.program(serve, port, OTEL_TRACES_EXPORTER="none"):
            cached_image._await_blobs(SimpleNamespace(host=HOST, run=run), port, "shop/web", blobs)
    kept = (tmp_path / "cache").glob("**/blobs/**/data")
    assert {f"sha256:{hashlib.sha256(it.read_bytes()).hexdigest()}" for it in kept} == {*blobs}
