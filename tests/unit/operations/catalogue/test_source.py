"""The catalogue comes from a folder, a file or an address, and `search` finds its templates."""

import socket
import tarfile
import threading
from contextlib import suppress
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler

import pytest

from cloudlet.operations.catalogue import source
from cloudlet.operations.catalogue.search import search
from cloudlet.operations.errors import OperationError
from tests.support.catalogue_samples import FileLab, write_template

COMPOSE = "services: {web: {image: web}}"
ARCHIVE = f"Dokploy/templates/archive/{source.COMMIT}.tar.gz"


class GitHub(SimpleHTTPRequestHandler):
    """It redirects a request for an archive, as github.com does."""

    def do_GET(self):
        if self.path == "/busy":
            if not hasattr(self.server, "has_refused"):
                self.server.has_refused = True
                self.send_response(429)
                self.send_header("Retry-After", "0")
                return self.end_headers()
            self.path = f"/{ARCHIVE}"
        if self.path != f"/{ARCHIVE}":
            return super().do_GET()
        self.send_response(302)
        self.send_header("Location", "/templates.tar.gz")
        return self.end_headers()


@pytest.fixture
def templates(tmp_path):
    folder = tmp_path / "templates"
    write_template(folder, "miniflux", COMPOSE, description="Reads feeds", tags=["rss"])
    write_template(folder, "a-reader", COMPOSE, description="RSS \x1b[2Jtoo")
    write_template(folder, "nextcloud-aio", COMPOSE, description="Files", tags=7)
    linked = write_template(folder, "linked", COMPOSE) / "docker-compose.yml"
    linked.unlink()
    linked.symlink_to(folder / "LICENSE")
    (folder / "blueprints" / "elsewhere").symlink_to(folder / "blueprints" / "miniflux")
    with tarfile.open(tmp_path / "templates.tar.gz", "w:gz") as archive:
        archive.add(folder, f"templates-{source.COMMIT}")
        archive.add(folder / "LICENSE", "blueprints/../template.toml")
    return folder


@pytest.fixture
def address(templates, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with HTTPServer(("127.0.0.1", 0), partial(GitHub, directory=templates.parent)) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize("place", ["templates", "templates.tar.gz", f"{{}}/{ARCHIVE}", "{}/busy"])
def test_every_kind_of_place_gives_the_templates_and_no_linked_file(address, tmp_path, place):
    lab = FileLab.at(tmp_path, catalogue=place.format(address))
    assert [*source.read(lab, tmp_path).templates] == [
        *("a-reader", "linked", "miniflux", "nextcloud-aio")
    ]
    assert "has the stack nextcloud" in lab.add("nextcloud")
    with pytest.raises(OperationError, match=r"has no file docker-compose\.yml"):
        lab.add("linked")


def test_the_default_catalogue_is_downloaded_once(address, tmp_path, monkeypatch):
    monkeypatch.setattr(source, "DEFAULT", source.DEFAULT.replace("https://github.com", address))
    lab = FileLab.at(tmp_path)
    first = source.read(lab, tmp_path)
    (tmp_path / "templates.tar.gz").unlink()
    assert source.read(lab, tmp_path) == first


@pytest.mark.parametrize(
    "place", ["{}/missing", "{}/", "{}/cut", "missing", "templates/blueprints"]
)
def test_a_place_without_a_catalogue_names_the_setting(address, tmp_path, place):
    (tmp_path / "cut").write_bytes((tmp_path / "templates.tar.gz").read_bytes()[:400])
    with pytest.raises(OperationError, match=r"cannot read the catalogue .*cloudlet:catalogue"):
        FileLab.at(tmp_path, catalogue=place.format(address)).add("miniflux")


def test_search_lists_recommended_applications_first(templates, tmp_path):
    lab = FileLab.at(tmp_path, catalogue=str(templates))
    assert search(lab, "RSS", tmp_path)[:2] == [
        "miniflux  * not tried  Reads feeds",
        "a-reader               RSS \\x1b[2Jtoo",
    ]
    assert [line.split()[0] for line in search(lab, "", tmp_path)[:-2]] == ["miniflux", "nextcloud"]


def test_an_unknown_name_gets_the_nearest_ones(templates, tmp_path):
    lab = FileLab.at(tmp_path, catalogue=str(templates))
    with pytest.raises(OperationError, match=r"did you mean miniflux\?"):
        lab.add("minflux")
    with pytest.raises(OperationError, match="did you mean nextcloud or"):
        search(lab, "nextclod", tmp_path)


def test_a_server_that_is_off_gives_the_plain_cause(tmp_path, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        lab = FileLab.at(tmp_path, catalogue=f"http://127.0.0.1:{closed.getsockname()[1]}/a.tgz")
        with pytest.raises(OperationError, match=r"a\.tgz: the connection was refused\. "):
            source.read(lab, tmp_path)


def test_a_broken_download_never_gives_a_part_of_the_catalogue(address, tmp_path):
    whole = (tmp_path / "templates.tar.gz").read_bytes()
    lab = FileLab.at(tmp_path, catalogue=f"{address}/cut")
    results = []
    for size in (*range(len(whole), 20, -20), *range(20)):
        (tmp_path / "cut").write_bytes(whole[:size])
        with suppress(OperationError):
            results.append(source.read(lab, tmp_path))
    assert results == [results[0]] * len(results)
