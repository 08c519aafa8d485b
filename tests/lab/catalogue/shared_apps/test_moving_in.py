"""An installation of real Docker Compose moves to a phone as docs/guides/mounted-folders.md says.

The phone's own Docker plays the old server.
"""

import hashlib
import os
import shutil
import signal
import subprocess
import urllib.request
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from tests.support.file_trees import awkward, facts, write
from tests.support.lab import compose_runs
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import LOOPBACK, NAME, wait_for
from tests.support.lab.https import container
from tests.support.lab.versioned_app import VOLUMES, new_repository, set_aside

pytestmark = pytest.mark.slow

PHONE, FILES_PORT = "phone-1", 8000
OLD_ROWS = [f"old-{number}" for number in range(50)]
# 300 MB are five batches of an import, so there is time to interrupt it after the first.
UPLOADS = """for n in $(seq 60); do head -c 5000000 /dev/urandom >$n; done
ln 1 twin; ln -s 2 latest; chmod 600 3; chmod 2750 ."""
FACTS = "find . ! -name 'app.db*' -printf '%p %y %l %m %U:%G\\n' -type f -printf '%p %n\\n' | sort"


@dataclass(frozen=True)
class Installation:
    """The application's folder on the laptop, its uploads' checksums, and its files' owners."""

    folder: Path
    sums: dict[str, str]
    facts: str

    @property
    def volume(self):
        return f"{self.folder.name}_dir-data"


def services(lab):
    return lab.on(PHONE, "docker service ls --format '{{.Name}}'").split()


def served(name):
    with urllib.request.urlopen(f"http://{LOOPBACK}:{FILES_PORT}/{name}", timeout=30) as answer:
        return hashlib.file_digest(answer, "md5").hexdigest()


def write_app(folder, image):
    common = {"user": "33:33", "restart": "always", "init": True, "volumes": ["./data:/data"]}
    web = {"image": image, "ports": [f"{app.PORT}:8080"], **common}
    command = "httpd -f -p 8080 -h /data/uploads"
    files = {"image": "busybox:1", "command": command, "ports": [f"{FILES_PORT}:8080"], **common}
    folder.mkdir(parents=True)
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": {"web": web, "files": files}}))


def use_with_compose(lab, there):
    compose_runs.compose_up(lab, [])
    compose = f"cd {there}; docker-compose"
    lab.on(PHONE, f"install -d -o 33 -g 33 {there}/data {there}/data/uploads")
    lab.on(PHONE, f"{compose} pull -q web")
    lab.on(PHONE, f"{compose} up -d web")
    try:
        assert app.rows(*OLD_ROWS) == OLD_ROWS
        lab.on(PHONE, f"{compose} exec -T -w /data/uploads web sh -ec '{UPLOADS}'")
    finally:
        lab.on(PHONE, f"{compose} down")


@pytest.fixture(scope="class")
def old(lab, own_stack, tmp_path_factory):
    app.provide(tmp_path_factory.mktemp("image"))
    folder, there = lab.folder / "apps" / own_stack.name, f"/apps/{own_stack.name}"
    write_app(folder, app.release(new_repository(), "1.0"))
    use_with_compose(lab, there)
    sums = lab.on(PHONE, f"cd {there}/data/uploads; md5sum *").splitlines()
    owners = lab.on(PHONE, f"cd {there}/data; {FACTS}")
    pack = f"docker exec cloudlet-{NAME}-{PHONE} tar -C {there} --numeric-owner -cf - data"
    subprocess.run(f"{pack} | tar --numeric-owner -xpf -", shell=True, cwd=folder, check=True)
    lab.on(PHONE, "rm -r /apps /usr/local/bin/docker-compose")
    assert (folder / "data/app.db-wal").stat().st_size
    yield Installation(folder, {line[34:]: line[:32] for line in sums}, owners)
    for name in ("data", "away"):
        shutil.rmtree(folder / name, ignore_errors=True)


@pytest.mark.promise("moving-in", "files", "newest-data")
class TestMovingIn:
    def test_after_a_killed_first_up_no_service_starts_without_the_data(self, lab, old):
        assert f"./data into {old.volume}" in lab.operations("add", str(old.folder)).ok().output
        journal = f"cat {VOLUMES}/{old.volume}/cloudlet.part.import/journal 2>/dev/null | wc -l"
        with lab.running_up("Updating") as process:
            assert wait_for(lambda: int(lab.on(PHONE, journal)) > 5, 180, pause=0.1)
            os.killpg(process.pid, signal.SIGKILL)
            # At once, because Pulumi's official language host lets the program go on for a while.
            (old.folder / "data").rename(old.folder / "away")
        assert (services(lab), lab.on(PHONE, f"ls -A {VOLUMES}/{old.volume}/_data")) == ([], "")
        assert f"{old.volume} still waits for ./data" in lab.up().output
        assert services(lab) == []
        (old.folder / "away").rename(old.folder / "data")
        assert f"{old.volume}.incomplete" in lab.operations("volumes").output

    def test_the_next_up_resumes_and_every_row_and_file_arrives(self, lab, old):
        printed = lab.up().ok().output
        assert app.rows() == OLD_ROWS
        assert {name: served(name) for name in old.sums} == old.sums
        assert lab.on(PHONE, f"cd {VOLUMES}/{old.volume}/_data; {FACTS}") == old.facts
        assert "resuming the copy of ./data" in printed
        assert f"{old.folder.name}: copying ./data to {PHONE}: " in printed

    def test_cp_brings_more_files_to_the_service_and_back(self, lab, old, tmp_path):
        here, there = awkward(tmp_path / "here"), f"{old.volume}:/more"
        write(here, {"photo": b"new"})
        (here / "photo").chmod(0o600)
        lab.operations("cp", str(here), there).ok()
        task = container(f"{old.folder.name}_files")
        assert lab.on(PHONE, f"docker exec {task} cat /data/more/photo") == "new"
        lab.operations("cp", there, str(tmp_path / "back")).ok()
        assert facts(tmp_path / "back") == facts(here)

    def test_newer_rows_outlive_a_second_up(self, lab, old):
        app.rows("new")
        lab.up().ok()
        assert app.rows() == [*OLD_ROWS, "new"]

    def test_newer_rows_outlive_down_and_up(self, lab, old):
        lab.destroy().ok()
        assert "copying" not in lab.up().ok().output
        assert app.rows() == [*OLD_ROWS, "new"]

    def test_the_folders_removal_changes_nothing(self, lab, old):
        tasks = lab.tasks()
        shutil.rmtree(old.folder / "data")
        lab.pulumi("preview", "--expect-no-changes").ok()
        lab.up().ok()
        assert (app.rows(), lab.tasks()) == ([*OLD_ROWS, "new"], tasks)
        assert served("60") == old.sums["60"]
        assert not [it for it in set_aside(lab, PHONE) if it.startswith(old.volume)]
