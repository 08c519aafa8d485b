"""An application in the style of ``docker compose`` runs as it comes."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import PHONES, Lab, http

pytestmark = [pytest.mark.lab, pytest.mark.slow]

PASSWORD = "plum-from-the-env-file"
FILES = {
    ".env": f"PASS={PASSWORD} # choose one\nTAG=1\nDATA=./data\n",
    "motto.conf": "first motto",
    "state.json": "",
    "site/index.html": "first page",
    "site/settings": "as shipped",
    "compose.yaml": """
services:
  web:
    image: busybox:${TAG}
    restart: unless-stopped
    init: true
    entrypoint: []
    command: httpd -f -p 80 -h /www
    environment: {PASS: "${PASS:-changeme}", SUBJECT: "Hi {{.Title}}"}
    ports: ["8000:80"]
    read_only: true
    tmpfs: [/tmp]
    mem_limit: 64m
    volumes:
      - ./site:/www
      - ./motto.conf:/etc/motto.conf:ro
      - ./state.json:/etc/state.json
      - ${DATA}:/data
      - /srv/uploads:/uploads
  store:
    image: busybox:1
    container_name: notes-store
    restart: always
    init: true
    env_file: .env
    command: httpd -f -p 8888 -h /files
    ports: ["127.0.0.1:8888:8888"]
    volumes: ["/srv/uploads:/files:ro"]
  once: {image: "busybox:1", command: "true", restart: "no", network_mode: none}
  watch: {image: "busybox:1", command: sleep 1d, init: true, network_mode: host}
  erase: {image: "busybox:1", command: rm -r /data, profiles: [tools]}
""",
}


@pytest.fixture(scope="module")
def notes(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("apps") / "notes"
    (folder / "site").mkdir(parents=True)
    for name, text in FILES.items():
        (folder / name).write_text(text)
    lab.configure(stacks=None)
    lab.operations("add", str(folder)).ok()
    assert lab.value("stacks") == {"notes": {"compose": str(folder), "labSecrets": False}}
    assert "./data is notes_dir-data" in lab.up().ok().output
    yield folder
    lab.destroy().ok()
    lab.configure()


def inside(lab: Lab, service: str, command: str) -> str:
    find = f"docker ps -q -f label=com.docker.swarm.service.name=notes_{service}"
    (phone,) = (phone for phone in PHONES if lab.on(phone, find))
    return lab.on(phone, f"docker exec $({find}) sh -ec '{command}'").strip()


def test_a_service_gets_its_password_files_and_folders(lab: Lab, notes: Path) -> None:
    assert http(8000, "/") == (200, "first page")
    assert (
        inside(lab, "web", "echo $PASS $SUBJECT >/tmp/a; cat /tmp/a") == PASSWORD + " Hi {{.Title}}"
    )
    assert inside(lab, "web", "cat /etc/motto.conf") == "first motto"
    assert "wlan0" in inside(lab, "watch", "cat /proc/net/dev")
    assert "notes_erase" not in lab.on("phone-1", "docker service ls")


def test_a_shared_folder_and_a_closed_port_serve_only_the_application(
    lab: Lab, notes: Path
) -> None:
    ask = "echo shared >/uploads/a; wget -qO- http://notes-store:8888/a"
    assert inside(lab, "web", ask) == "shared"
    ports = lab.on("phone-1", "docker service inspect -f '{{json .Endpoint}}' notes_store")
    assert "8888" not in ports
    with pytest.raises(OSError, match=r"reset|refused|closed"):
        http(8888, "/a")


def test_an_edit_rolls_its_service_and_keeps_what_the_service_wrote(lab: Lab, notes: Path) -> None:
    written = "/data/note /www/settings /etc/state.json"
    inside(lab, "web", f"echo mine | tee {written}")
    store = tasks_of(lab, "notes_store")
    for edits in (["motto.conf"], ["site/index.html", "site/settings"]):
        web = tasks_of(lab, "notes_web")
        for name in edits:
            (notes / name).write_text("edited")
        lab.up().ok()
        assert tasks_of(lab, "notes_web") != web
    assert http(8000, "/") == (200, "edited")
    assert inside(lab, "web", "cat /etc/motto.conf") == "edited"
    assert inside(lab, "web", f"cat {written}").split() == ["mine"] * 3
    assert tasks_of(lab, "notes_store") == store


def test_nothing_changes_by_itself_and_no_password_is_plain(lab: Lab, notes: Path) -> None:
    lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
    lab.pulumi("preview", "--diff", "--show-sames", "--expect-no-changes").ok()
    assert PASSWORD not in lab.export() + lab.output
