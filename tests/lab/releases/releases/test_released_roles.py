"""The eighth release's folders under today's code: each role, and a release without ``:ro``."""

import os
import re

import pytest
import yaml

from components.members.swarm_init import TASK_HISTORY
from tests.support.compose_app import chosen
from tests.support.file_trees import write
from tests.support.lab import released
from tests.support.lab.versioned_app import VOLUMES

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("folder-roles")]

PHONE = "phone-1"
IDLE = {"image": "busybox:1", "init": True, "command": "sleep 1d"}
MOUNTS = ["./uploads:/m/uploads", "./data:/m/data", "./album:/m/album:ro", "./site:/m/site:ro"]
SERVICES = {
    "web": IDLE | {"volumes": [*MOUNTS, chosen("import", "./seed") | {"target": "/m/seed"}]},
    "workers": IDLE | {"volumes": ["./src:/m/src"], "deploy": {"replicas": 3}},
}
FILES = {
    "uploads/film": os.urandom(1_100_000),
    "seed/first": b"imported",
    # Both were mirrors. As new folders, they would be an import and a release.
    "data/note.txt": b"note",
    "album/a.jpg": b"photo",
    "site/index.html": b"page",
    "src/main.py": b"print(1)",
    "src/lib.py": b"print(2)",
    "src/__pycache__/lib.cpython-312.pyc": b"cache",
}


def inside(lab, service, command):
    container = f"$(docker ps -q -f name=app_{service} | head -n 1)"
    return lab.on(PHONE, f"docker exec {container} sh -ec '{command}'")


def files(lab):
    command = 'find /m -type f ! -name ".cloudlet-*" ! -name "*.pyc" | sort | xargs sha256sum'
    return {service: inside(lab, service, command) for service in SERVICES}


def tasks(lab):
    return [name for name in released.users_tasks(lab) if not name.startswith("app_dir-")]


def replace_mount(app, old, new):
    text = (app / "compose.yaml").read_text()
    assert f"- {old}\n" in text
    (app / "compose.yaml").write_text(text.replace(f"- {old}\n", f"- {new}\n"))


def said(run):
    print(run.output)
    return " ".join(run.output.split())


@pytest.fixture(scope="module")
def app(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("eighth") / "code", released.EIGHTH)
    folder = lab.folder / "app"
    write(folder, {"compose.yaml": yaml.safe_dump({"services": SERVICES}).encode(), **FILES})
    lab.configure(stacks={"app": {"compose": str(folder)}}, secrets=None)
    lab.lab_up()
    with released.at_work(code):
        lab.up().ok()
    volumes = lab.on(PHONE, f"cd {VOLUMES}; ls -d app_*.release app_*/cloudlet.imported").split()
    assert volumes == [
        "app_dir-seed/cloudlet.imported",
        "app_dir-site.release",
        "app_dir-src.release",
        "app_dir-uploads/cloudlet.imported",
    ]
    inside(lab, "web", "echo row | tee -a /m/uploads/new /m/data/note.txt /m/seed/first")
    return folder


def test_the_upgrade_restarts_no_service_loses_no_file_and_names_the_read_only_folder(lab, app):
    before = tasks(lab), files(lab)
    output = said(lab.up().ok())
    assert (tasks(lab), files(lab)) == before
    assert "./src is read-only although" in output
    limit = "docker info -f '{{.Swarm.Cluster.Spec.Orchestration.TaskHistoryRetentionLimit}}'"
    assert int(lab.on(PHONE, limit)) == TASK_HISTORY


def test_status_names_that_folder_and_the_files_that_no_backup_has(lab, app):
    output = said(lab.operations("status", "--check").ok())
    assert "./src is read-only although" in output
    assert "./site has files that neither git nor a scheduled backup has" in output


def test_adding_ro_ends_the_warning_and_restarts_nothing(lab, app):
    before = tasks(lab)
    replace_mount(app, "./src:/m/src", "./src:/m/src:ro")
    assert "is read-only although" not in said(lab.up().ok())
    assert tasks(lab) == before


def test_after_down_the_printed_lines_keep_each_role_and_file(lab, app):
    before = files(lab)
    lab.destroy().ok()
    replace_mount(app, "./src:/m/src:ro", "./src:/m/src")
    refused = lab.up()
    assert refused.status
    lines = dict(re.findall(r"(\./\w+) has the role .*?(\{type: bind.*?\})", said(refused)))
    assert lines.keys() == {"./album", "./src"}
    replace_mount(app, "./album:/m/album:ro", lines["./album"])
    replace_mount(app, "./src:/m/src", lines["./src"])
    said(lab.up().ok())
    assert files(lab) == before
