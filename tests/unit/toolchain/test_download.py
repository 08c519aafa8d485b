"""Pulumi's official release: where it is asked for, and when that is given up."""

from __future__ import annotations

import hashlib
import io
import os
import socket
import tarfile
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from cloudlet.errors import SetupError
from cloudlet.toolchain import download, ensure, launchers
from components.project.layout import Layout

NAME = download.archive_name() or ""
SUMS = "pulumi-3.281.0-checksums.txt"


def release(program: str = "#!/bin/sh\necho v3.281.0\n") -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        for name in ("pulumi/pulumi", "pulumi/pulumi-language-python"):
            member = tarfile.TarInfo(name)
            member.size = len(program)
            archive.addfile(member, io.BytesIO(program.encode()))
    return packed.getvalue()


class Source:
    """A download server. `files` by name; `refusals` is how often it answers 403 first."""

    def __init__(self) -> None:
        archive = release()
        checksum = hashlib.sha256(archive).hexdigest()
        self.files = {NAME: archive, SUMS: f"{checksum}  {NAME}\n".encode()}
        self.refusals = 0
        self.cut = False
        self.delay = 0.0
        # The Retry-After of each next answer, which has the status 429.
        self.busy: list[str] = []
        self.agents: list[str] = []
        source = self

        class Handler(BaseHTTPRequestHandler):
            def log_message(self, format: str, *args: Any) -> None: ...  # noqa: A002  (its name there)

            def do_GET(self) -> None:
                with suppress(ConnectionError):
                    source.answer(self)

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.address = f"http://127.0.0.1:{self._server.server_address[1]}"
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()

    def answer(self, request: Any) -> None:
        self.agents.append(request.headers["User-Agent"])
        body = self.files.get(request.path[1:])
        time.sleep(self.delay)
        if self.busy:
            request.send_response(429)
            request.send_header("Retry-After", self.busy.pop())
            request.end_headers()
        elif self.refusals:
            self.refusals -= 1
            request.send_error(403)
        elif body is None:
            request.send_error(404)
        else:
            request.send_response(200)
            request.send_header("Content-Length", str(len(body)))
            request.end_headers()
            request.wfile.write(body[: len(body) // 2] if self.cut else body)

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


@pytest.fixture
def sources() -> Iterator[list[Source]]:
    """The one that is asked first, and the other."""
    made = [Source(), Source()]
    yield made
    for each in made:
        each.close()


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    return Layout(root=tmp_path / "checkout")


def addresses(sources: list[Source]) -> list[str]:
    return [each.address for each in sources]


def test_a_release_is_chosen_by_the_machine() -> None:
    assert download.archive_name("Linux", "aarch64") == "pulumi-v3.281.0-linux-arm64.tar.gz"
    assert download.archive_name("Linux", "x86_64") == "pulumi-v3.281.0-linux-x64.tar.gz"
    assert download.archive_name("Linux", "riscv64") is None


def test_github_is_asked_before_pulumis_own_server() -> None:
    """As Pulumi's official installer does."""
    assert [source.split("/")[2] for source in download.SOURCES] == ["github.com", "get.pulumi.com"]


@pytest.mark.integration
def test_a_downloaded_release_is_ready_to_run(sources: list[Source], layout: Layout) -> None:
    download.download(layout, addresses(sources))
    assert ensure.version_of(layout.bin / "pulumi") == (3, 281, 0)
    assert not launchers.is_launcher(layout.bin / "pulumi-language-python")
    assert list(layout.cache.iterdir()) == []
    assert sources[1].agents == []


def test_downloads_have_our_user_agent(sources: list[Source], layout: Layout) -> None:
    """Cloudflare may refuse the one that Python gives itself."""
    assert download.reachable(layout, addresses(sources))
    download.download(layout, addresses(sources))
    assert set(sources[0].agents) == {"cloudlet"}


@pytest.mark.integration
def test_what_one_server_cannot_give_comes_from_the_other(
    sources: list[Source], layout: Layout
) -> None:
    first = sources[0]
    for fault in ({"cut": True}, {"cut": False, "refusals": 9}, {"refusals": 0, "files": {}}):
        vars(first).update(fault)
        download.download(layout, addresses(sources))
        assert ensure.version_of(layout.bin / "pulumi") == (3, 281, 0)
        (layout.bin / "pulumi").unlink()


def test_a_release_with_another_checksum_is_not_installed(
    sources: list[Source], layout: Layout
) -> None:
    for each in sources:
        each.files[NAME] = release("#!/bin/sh\necho another\n")
    with pytest.raises(SetupError, match="does not have its published checksum") as raised:
        download.download(layout, addresses(sources))
    assert "\n" not in str(raised.value)
    assert not layout.bin.exists()
    assert list(layout.cache.iterdir()) == []


def test_a_server_that_refuses_once_is_asked_again(sources: list[Source], layout: Layout) -> None:
    for each in sources:
        each.refusals = 1
    assert download.reachable(layout, addresses(sources))
    assert [len(each.agents) for each in sources] == [2, 1]


def test_a_no_is_reported_with_its_reason_and_holds_for_an_hour(
    sources: list[Source], layout: Layout, capsys: pytest.CaptureFixture[str]
) -> None:
    for each in sources:
        each.refusals = 2
    assert not download.reachable(layout, addresses(sources))
    said = capsys.readouterr().err
    assert "403" in said
    assert "remove .cloudlet/cache/no-internet" in said
    assert not download.reachable(layout, addresses(sources))
    assert capsys.readouterr().err == ""
    assert [len(each.agents) for each in sources] == [2, 2]
    stamp = layout.cache / "no-internet"
    an_hour_ago = stamp.stat().st_mtime - 3601
    os.utime(stamp, (an_hour_ago, an_hour_ago))
    assert download.reachable(layout, addresses(sources))
    assert not stamp.exists()


def test_a_server_that_timed_out_is_not_asked_twice(
    sources: list[Source], layout: Layout, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without internet the look-up of each name can take ten seconds."""
    monkeypatch.setattr(download, "_PROBE_TIMEOUT_SECONDS", 0)
    for each in sources:
        each.refusals = 9
    assert not download.reachable(layout, addresses(sources))
    assert [len(each.agents) for each in sources] == [1, 0]


def test_a_slow_server_does_not_count_as_no_internet(sources, layout, monkeypatch):
    monkeypatch.setattr(download, "_RESPONSE_TIMEOUT_SECONDS", 0.05)
    sources[0].delay = 0.2
    assert download.reachable(layout, addresses(sources[:1]))


@pytest.mark.parametrize(("busy", "other_is_asked"), [(["0", "0"], False), (["3600"], True)])
def test_only_a_short_rate_limit_is_waited_for(sources, layout, busy, other_is_asked):
    sources[0].busy = list(busy)
    download.download(layout, addresses(sources))
    assert bool(sources[1].agents) == other_is_asked


def test_offline_the_screen_gets_one_cause_and_the_log_each_raw_error(
    sources, layout, monkeypatch, capsys
):
    def fail(*_):
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")

    monkeypatch.setattr(socket, "getaddrinfo", fail)
    assert not download.reachable(layout, addresses(sources))
    said = capsys.readouterr().err
    assert said.count("that this computer is online") == 1
    assert "Errno" not in said
    assert ".cloudlet/install.log" in said
    assert "Temporary failure" in (layout.root / ".cloudlet/install.log").read_text()
