"""The weekly report of pins that have fallen behind, against servers on loopback."""

import re
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from components.compose.image_references import registry_of, untagged
from components.images.versions.tag_versions import tag_of
from tests.support.fake_registry import Registry
from tools import outdated

PAGE = (outdated.ROOT / outdated.HARDWARE_PAGE).read_text()
OURS = re.search(r"postmarketOS (v[\d.]+\d)", PAGE)[1]
LATEST = "description=Latest release / Recommended for best stability\n"


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@pytest.fixture
def registry():
    made = Registry()
    for image in outdated.pinned_images():
        # Such an image would be looked up at its own registry.
        assert not registry_of(image)
        name = untagged(image)
        made.put(name if "/" in name else f"library/{name}", tag_of(image), "linux/arm64")
    with made.serving():
        yield made


@pytest.fixture
def report(registry, tmp_path, capsys):
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=tmp_path))
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()

    def run(channels=f"[edge]\n[{OURS}]\n{LATEST}"):
        if channels is not None:
            (tmp_path / "channels.cfg").write_text(channels)
        status = outdated.main(
            [
                f"--hub=http://127.0.0.1:{registry.port}",
                f"--channels=http://127.0.0.1:{server.server_port}/channels.cfg",
            ]
        )
        return status, capsys.readouterr().out

    with server:
        yield run
        server.shutdown()


def test_the_images_of_stacks_templates_dockerfiles_and_the_proxy_are_checked():
    names = {untagged(image) for image in outdated.pinned_images()}
    assert {"portainer/agent", "gitea/gitea", "golang", "python", "caddy", "registry"} <= names


def test_current_pins_pass(report):
    status, printed = report()
    assert status == 0
    assert printed.endswith("images and postmarketOS are current\n")


def test_a_newer_tag_fails_the_job(report, registry):
    registry.put("gitea/gitea", "999.0.0", "linux/arm64")
    status, printed = report()
    assert status == 1
    assert re.fullmatch(r"gitea/gitea:\S+ is behind 999\.0\.0\n", printed)


def test_an_image_that_is_missing_does_not_pass_as_current(report, registry):
    del registry.tags["gitea/gitea"]
    registry.tags["library/caddy"] = {"1.0": ""}
    status, printed = report()
    assert status == 1
    assert re.fullmatch(
        r"caddy:\S+ is not in its registry\ngitea/\S+ cannot be checked.*\n", printed
    )


@pytest.mark.parametrize(
    ("image", "tags", "newest"),
    [
        ("app:2.3.5", "2.3.4 2.3.7 2.10.0 latest", "2.10.0"),
        ("app:2.3.1", "2.3.1 2.3.10", "2.3.10"),
        ("app:2.3.5", "2.3.5 2.4.0-rc1 2.4.0-alpine 3", ""),
        ("caddy:2.11-alpine", "2.11.4-alpine 2.12 2.12-alpine", "2.12-alpine"),
        ("postgres:14-alpine", "14-alpine 19-alpine", ""),
        ("prom/prometheus:v3.13.7", "v3.13.8 v3.15.0", "v3.13.8"),
    ],
)
def test_only_a_release_that_could_replace_the_pin_counts(image, tags, newest):
    assert outdated.newest_tag(image, tags.split()) == newest


def test_a_newer_postmarketos_fails_the_job_once_it_is_released(report):
    assert report(f"[v99.06]\ndescription=Upcoming release\n[{OURS}]\n{LATEST}")[0] == 0
    status, printed = report(f"[v99.06]\n{LATEST}[{OURS}]\ndescription=Old release\n")
    assert status == 1
    assert printed.startswith(f"postmarketOS {OURS} is behind v99.06")


@pytest.mark.parametrize("channels", [None, "", "<html>Are you a robot?</html>", "[edge]\n"])
def test_a_list_of_releases_that_cannot_be_read_does_not_pass_as_current(report, channels):
    status, printed = report(channels)
    assert status == 1
    assert printed.startswith(f"postmarketOS {OURS} cannot be checked")
