"""A lab of the sixth release under today's code: its data, secrets, hostname, update and backup."""

import json
import os
import shutil
import signal
import subprocess

import pytest

from load_test.owner.releases import publish
from tests.support.lab import marker_stack, released, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.daily_stack import end_of_up
from tests.support.lab.harness import wait_for
from tests.support.lab.https import NAMES, container
from tests.support.lab.notes_lab import (
    FROM_FILE,
    LOGIN,
    PHONE,
    TOKEN,
    configure,
    containers,
    sql,
    variables,
    wiki,
)
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.versioned_app import VOLUMES, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("last-release")]

IMAGE = versioned_app.new_repository()
# An import sends 64 of them at a time.
PHOTO_BYTES, PHOTOS, PHOTOS_PORT = 2**20, 250, 9000


def interrupt_an_import(lab, image):
    folder = lab.folder / "photos/data"
    app.write_database(folder, ["album"])
    for number in range(PHOTOS):
        (folder / f"{number}.jpg").write_bytes(os.urandom(PHOTO_BYTES))
    with marker_stack.editing(lab, "stacks") as stacks:
        stacks["photos"] = app.write_stack(lab, image, "photos", "./data", PHOTOS_PORT)
    journal = f"cat {VOLUMES}/photos_dir-data/cloudlet.part.import/journal 2>/dev/null | wc -w"
    with lab.running_up("Updating") as process:
        assert wait_for(lambda: int(lab.on(PHONE, journal)), 180, pause=0.1)
        os.killpg(process.pid, signal.SIGKILL)
        # Pulumi's official language host lets the program go on for a while.
        away = folder.rename(folder.with_name("away"))
    # This also removes the lock of the killed run.
    assert "still waits for ./data" in lab.up().output
    away.rename(folder)


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("sixth") / "code", released.SIXTH)
    app.provide(tmp_path_factory.mktemp("image"))
    configure(lab, first := app.release(IMAGE, "1.0", 1))
    with released.at_work(code):
        lab.up().ok()
        app.rows("before")
        wiki(lab, "add/before")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
        # That backup has stopped the only manager's Docker.
        assert app.rows() == ["before"]
        app.release(IMAGE, "1.1", 2)
        update(lab, "notes", "--yes", "--seconds=1").ok()
        interrupt_an_import(lab, first)
    app.rows("after")
    wiki(lab, "add/after")
    sql(lab, "create table notes as select 'kept' as text")
    assert lab.on(PHONE, f"find {VOLUMES}/wiki_dir-data -name cloudlet.imported")
    return lab


def test_only_cloudlets_own_containers_restart_and_the_plan_names_them(old):
    assert all(it in old.export() for it in (TOKEN, FROM_FILE))
    before, printed = containers(old), old.operations("preview", "--json").ok().output
    print(printed, done := old.up().ok().output)
    restarted = {name.partition(".")[0] for name in before - containers(old)}
    assert restarted == {"cloudlet-names_proxy", "cloudlet-registry"}
    items = json.JSONDecoder().raw_decode(printed, printed.index("{\n"))[0]["items"]
    named = {(it["stack"], it["name"]) for it in items if it["effects"]}
    assert named == {("cloudlet-names", "proxy"), (None, "registry")}
    assert not [it for it in (TOKEN, FROM_FILE, LOGIN) if it in printed + old.export()]
    afterwards = old.pulumi("preview", "--refresh", "--expect-no-changes").ok().output
    warning = "did not treat environment.FROM_FILE, environment.TOKEN as secret"
    assert [warning in it for it in (printed, done, afterwards)] == [True, True, False]


def test_every_row_stays_and_its_interrupted_import_is_resumed(old):
    assert (app.rows(), app.version()) == (["before", "after"], "1.1")
    assert wiki(old) == ["imported", "before", "after"]
    assert sql(old, "table notes") == ["kept"]
    assert "resuming the copy of ./data" in old.output
    assert app.rows(port=PHOTOS_PORT) == ["album"]
    assert (
        int(old.on(PHONE, f"cat {VOLUMES}/photos_dir-data/_data/*.jpg | wc -c"))
        == PHOTOS * PHOTO_BYTES
    )


def test_its_update_can_be_undone(old):
    update(old, "notes", "--undo", "--yes").ok()
    assert (app.rows(), app.version(), variables(old)) == (["before"], "1.0", [TOKEN, FROM_FILE])
    assert sql(old, "table notes") == ["kept"]


@pytest.mark.promise("proxy-update")
def test_its_owner_updates_the_proxy_without_a_new_release(old):
    image, tasks = f"{IMAGE}-caddy:2.12", released.users_tasks(old)
    publish(NAMES, "library/caddy:2.11-alpine", image, {"PATCH": 0}, [])
    change_settings(old, proxyImage=image)
    old.up().ok()
    publish(NAMES, "library/caddy:2.11-alpine", image, {"PATCH": 1}, [])
    assert "cloudlet-names_proxy" in update(old).output
    update(old, "cloudlet-names", "--yes", "--seconds=1").ok()
    assert old.on(PHONE, f"docker exec {container('cloudlet-names_proxy')} printenv PATCH") == "1\n"
    assert (wiki(old), released.users_tasks(old)) == (["imported", "before", "after"], tasks)


@pytest.mark.promise("old-backups")
def test_its_backup_comes_back_on_a_blank_phone(old, capfd):
    old.lab("replace", PHONE).ok()
    with pytest.raises(subprocess.CalledProcessError):
        end_of_up(old)
    assert "shows a different host key" in capfd.readouterr().err
    shutil.rmtree(old.folder / "state" / ".pulumi")
    old.config.unlink()
    old.operations("restore", str(old.folder / "backup"), "--yes").ok()
    old.up().ok()
    assert (app.rows(), wiki(old)) == (["before"], ["imported", "before"])
    assert variables(old) == [TOKEN, FROM_FILE]
