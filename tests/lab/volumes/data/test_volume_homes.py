"""A volume has one phone and one writer, without a line about that in its compose file."""

import os
import signal
import subprocess

import pytest

from tests.lab.support import small_swarm, volume_data
from tests.lab.support.harness import PHONES, ROOT, wait_for
from tests.lab.support.volume_data import ROLES, VOLUMES, holders, writer, writers

VOLUME = "app_data"
FILES = f"{VOLUMES}/{VOLUME}/_data"
READER = writer("data", command=["sleep", "1d"], volumes=["data:/data:ro"], init=True)
SERVICES = {"db": writer("data"), "reader": READER}
WORKERS = PHONES[1:]


@pytest.fixture(scope="module")
def app(lab):
    volume_data.configure(lab, SERVICES)
    # Without its only manager, the swarm would not notice a wifi drop.
    volume_data.edit_phone(lab, "phone-1", availability="pause")
    lab.up().ok()
    lab.on(home(lab), f"echo precious >{FILES}/marker; ln -s marker '{FILES}/a link'")
    return lab


def home(lab):
    """The one phone that runs the services."""
    ask = "docker service ps --format {{.Node}} -f desired-state=running $(docker service ls -q)"
    (phone,) = set(small_swarm.ask(lab, ask).split())
    return phone


def other_than(phone):
    return next(each for each in WORKERS if each != phone)


def assert_whole(lab, phone):
    assert home(lab) == phone
    ask = f"docker exec $(docker ps -q -f volume={VOLUME} | head -n 1) cat '/data/a link'"
    assert lab.on(phone, ask) == "precious\n"
    log = writers(lab, phone, VOLUME)
    assert len(log) == len({*log})


def refused(run):
    assert run.status != 0, run.output
    assert "Traceback" not in run.output
    return run.output


def test_after_a_wifi_drop_the_services_have_their_data_and_one_writer(app):
    phone = home(app)
    volume_data.drop_wifi(app, phone)
    assert wait_for(lambda: len(writers(app, phone, VOLUME)) > 1, 90)
    assert holders(app, VOLUME) == [phone]
    assert_whole(app, phone)


@pytest.mark.slow
def test_a_constraint_away_from_the_data_is_refused_until_the_data_has_moved(app):
    old = home(app)
    new = other_than(old)
    there = {"placement": {"constraints": [f"node.labels.cloudlet.phone == {new}"]}}
    volume_data.configure(app, SERVICES | {"db": writer("data", deploy=there)})
    tasks = app.tasks()
    remedy = f"make move VOLUME={VOLUME} PHONE={new}"
    assert remedy in app.pulumi("preview").ok().output
    assert remedy in refused(app.up())
    assert app.tasks() == tasks
    app.operations("move", VOLUME, new).ok()
    app.up().ok()
    assert_whole(app, new)
    assert app.on(old, f"cat {VOLUMES}/{VOLUME}.moved-*/_data/marker") == "precious\n"
    listed = app.operations("volumes").ok().output
    (row,) = [line for line in listed.splitlines() if line.split()[:2] == [VOLUME, new]]
    assert "app_db, app_reader" in row
    app.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def kill_move(lab, phone, when):
    with subprocess.Popen(
        lab.command("move", VOLUME, phone),
        cwd=ROOT,
        env=lab.environment,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as process:
        assert process.stdout
        assert any(when in line for line in process.stdout)
        os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("when", "then"),
    [
        ("stopping app_reader", "up"),
        (" MB of ", "move"),
        ("comparing checksums", "up"),
        ("checksums are equal", "move"),
        ("starting", "up"),
        ("starting", "move"),
    ],
)
def test_after_a_killed_move_both_up_and_move_start_the_services_with_their_data(app, when, then):
    volume_data.configure(app, SERVICES)
    app.up().ok()
    old = home(app)
    new = other_than(old)
    app.on(old, f"head -c {300 if 'MB' in when else 1}m /dev/urandom >{FILES}/large")
    before = app.on(old, f"sha256sum {FILES}/large")
    kill_move(app, new, when)
    (app.up() if then == "up" else app.operations("move", VOLUME, new)).ok()
    phone = new if then == "move" or when == "starting" else old
    assert_whole(app, phone)
    assert app.on(phone, f"sha256sum {FILES}/large") == before
    app.pulumi("preview", "--refresh", "--expect-no-changes").ok()


@pytest.mark.slow
def test_a_renamed_service_does_not_start_beside_its_old_self(app):
    phone = home(app)
    volume_data.configure(app, {"store": SERVICES["db"], "reader": READER})
    app.up().ok()
    assert_whole(app, phone)


@pytest.mark.slow
def test_a_new_port_and_a_removed_phone_are_refused_and_change_nothing(app):
    phone, tasks = home(app), app.tasks()
    volume_data.configure(app, SERVICES | {"db": writer("data", ports=["8000:80"])})
    assert f"make move VOLUME={VOLUME} PHONE=phone-1" in refused(app.up())
    volume_data.configure(app, SERVICES, {one: ROLES[one] for one in ROLES if one != phone})
    assert f"the lab's file has no {phone}" in refused(app.up())
    assert app.tasks() == tasks
    app.operations("move", VOLUME, other_than(phone)).ok()
    app.up().ok()
    assert_whole(app, other_than(phone))


@pytest.mark.slow
def test_between_two_unused_volumes_of_an_older_lab_the_user_chooses(app):
    phone = home(app)
    second = other_than(phone)
    volume_data.configure(app, SERVICES)
    app.up().ok()
    app.on(second, f"docker volume create {VOLUME} && touch {FILES}/other")
    app.destroy().ok()
    for each in PHONES:
        app.on(each, f"rm -f {VOLUMES}/{VOLUME}/cloudlet.generation")
    assert "cannot know which data is right" in refused(app.up())
    app.operations("move", VOLUME, phone, "--no-copy", "--yes").ok()
    assert f"{second} also has a volume {VOLUME}" in app.up().ok().output
    assert_whole(app, phone)


@pytest.mark.slow
def test_up_names_the_folder_that_an_image_declares_and_no_mount_covers(app):
    loose = {"image": "postgres:14-alpine", "environment": {"POSTGRES_PASSWORD": "x"}}
    volume_data.configure(app, SERVICES | {"loose": loose})
    assert "app_loose: its image keeps data in /var/lib/postgresql/data" in app.up().ok().output
