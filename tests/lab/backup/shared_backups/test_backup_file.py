"""What stacks store is in a backup, and comes back: into a lab that runs, and onto blank phones."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from tests.support import file_trees
from tests.support.lab import built_images, copies, lost_images, small_swarm, volume_data
from tests.support.lab.copies import HOLDER, KEEPER, MOVED, VOLUME, note, write
from tests.support.lab.harness import BACKUP_PASSPHRASE, command_lines, wait_for
from tests.support.lab.orders import DATABASE, STORAGE, order, orders
from tests.support.lab.power import FAULTS
from tests.support.lab.shared_lab import change_settings

CHANGES = """for number in $(seq 1000); do
  [ ! -e /run/enough ] || break
  echo "$number" | docker config create "change-$number" - >/dev/null
  sleep 0.1
done"""
FILL = """mkdir -p 'a b/c' && head -c 20000000 /dev/urandom >'a b/c/big' &&
touch empty && ln -s empty link && chmod 640 empty && chown -R 70:71 'a b' &&
chown 1000640000 empty && chown -h 33 link && touch -d 1965-01-01 empty && chmod 1777 'a b/c'"""
# Of all files, folders and links, with their names, owners, modes and times.
CHECKSUM = "tar --sort=name -c . | sha256sum"


def running(lab):
    """Docker's process, and each task with its process, by phone."""
    task = '{{index .Config.Labels "com.docker.swarm.task.id"}} {{.State.Pid}}'
    containers = "docker ps -q -f status=running | sort"
    ask = f"pidof dockerd && {containers} | xargs -r docker inspect -f '{task}'"
    return {phone: lab.on(phone, ask).splitlines() for phone in lab.value("phones")}


def in_volume(lab, phone, volume, command):
    return lab.on(phone, f"cd {volume_data.VOLUMES}/{volume}/_data && {command}")


def checksums(lab, own_stack):
    return (
        in_volume(lab, HOLDER, VOLUME, CHECKSUM),
        in_volume(lab, KEEPER, f"{own_stack.name}_data", CHECKSUM),
    )


def counts(processes):
    return {phone: len(lines) for phone, lines in processes.items()}


@contextmanager
def changing(lab):
    """Meanwhile the swarm writes to its log several times a second."""
    lab.on(HOLDER, "rm -f /run/enough")
    with ThreadPoolExecutor() as pool:
        # `lab.on` would end after a minute, and a backup may take longer.
        changes = pool.submit(FAULTS.run, HOLDER, CHANGES)
        try:
            yield
            assert not changes.done(), changes.result()
        finally:
            lab.on(HOLDER, "touch /run/enough")


@pytest.fixture(scope="class")
def data(lab):
    """Both volumes have new data. Afterwards, the configs of :func:`changing` are gone."""
    copies.empty(lab)
    write(lab, "saved")
    order(lab, 5)
    yield
    lab.on(HOLDER, "docker config ls -q -f name=change- | xargs -r docker config rm")


def back_up(lab, folder, ordered=None):
    """Makes a backup of a busy swarm. Returns its file, and what was seen meanwhile."""
    file, before = str(folder / "backup"), running(lab)
    lab.on(HOLDER, "echo last | docker config create change-before -")
    with changing(lab), command_lines(lab) as seen:
        said = lab.operations("backup", "--file", file).ok().output
    return SimpleNamespace(
        file=file,
        said=said,
        seen=seen,
        before=before,
        after=running(lab),
        orders=ordered or orders(lab),
    )


def lose_all_and_restore(lab, file):
    """All phones are replaced, and the state and the lab's file are lost, too."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda phone: lab.lab("replace", phone).ok(), lab.value("phones")))
    shutil.rmtree(lab.folder / "state" / ".pulumi")
    lab.config.unlink()
    asked = lab.operations("restore", file).output
    with command_lines(lab) as seen:
        said = lab.operations("restore", file, "--yes").ok().output
    return SimpleNamespace(asked=asked, said=said, seen=seen, said_by_up=lab.up().ok().output)


def assert_has_the_newest_changes(lab):
    names = lab.on(HOLDER, "docker config ls -f name=change- --format {{.Name}}").split()
    assert len(names) > 1
    assert set(names) == {f"change-{it}" for it in ("before", *range(1, len(names)))}


class TestARunningLab:
    @pytest.fixture(scope="class")
    @classmethod
    def music(cls, lab, data, tmp_path_factory):
        folder = file_trees.awkward(tmp_path_factory.mktemp("music"))
        lab.operations("cp", str(folder), f"{VOLUME}:/").ok()
        return folder

    @pytest.fixture(scope="class")
    @classmethod
    def backup(cls, lab, music, tmp_path_factory):
        """Both volumes have changed since this backup."""
        lab.on(HOLDER, f"docker volume create {MOVED}")
        file = str(tmp_path_factory.mktemp("backup") / "backup")
        said = lab.operations("backup", "--file", file).ok().output
        made = SimpleNamespace(file=file, said=said, orders=orders(lab))
        order(lab, 2)
        write(lab, "later")
        file_trees.write(music, {"later": b"after the backup"})
        lab.operations("cp", str(music), f"{VOLUME}:/").ok()
        return made

    def test_a_backup_names_the_volumes_that_it_has_saved(self, backup):
        assert f"saved {DATABASE} of {STORAGE}: " in backup.said
        assert f"saved {VOLUME} of {HOLDER}: " in backup.said
        assert f"saved {MOVED}" not in backup.said

    def test_nothing_is_restored_without_names_and_a_yes(self, lab, backup):
        refused = lab.operations("restore", backup.file, "--yes")
        assert refused.status == 1
        assert "the lab still runs" in refused.output
        asked = lab.operations("restore", backup.file, "--volumes", "db")
        assert asked.status == 1
        assert f"Newer data is set aside:\n- {DATABASE} on {STORAGE}" in asked.output
        assert len(orders(lab) - backup.orders) == 2

    def test_only_the_named_stack_gets_its_data_back_and_goes_on_writing(self, lab, backup):
        lab.operations("restore", backup.file, "--volumes", "db", "--yes").ok()
        assert orders(lab) == backup.orders
        assert note(lab) == "later 70:71"
        order(lab, 1)
        assert len(orders(lab) - backup.orders) == 1

    def test_a_file_comes_back_with_its_owner_and_nothing_is_left_to_change(self, lab, backup):
        copies.restore(lab, backup.file).ok()
        assert note(lab) == "saved 70:71"
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_cp_then_sends_only_the_lost_file_and_the_service_sees_it(self, lab, backup, music):
        assert "copied 1 file " in lab.operations("cp", str(music), f"{VOLUME}:/").ok().output
        assert lab.operations("exec", "pad", "cat", "/data/later").ok().output == "after the backup"


@pytest.mark.slow
class TestBlankPhones:
    """Three managers are lost, with the state, the lab's file, and one image of the registry.
    The database is stopped, and a job has a volume of its own."""

    @pytest.fixture(scope="class")
    @classmethod
    def backup(cls, lab, data, own_stack, images, tmp_path_factory):
        built_images.ensure_builder()
        there = {"deploy": volume_data.pinned(KEEPER)}
        built = {"build": {"context": str(built_images.HELLO)}, "init": True, **there}
        job = volume_data.writer("runs", command="sh -c 'echo run >>/data/log'", **there)
        more = {"built": built, "job": job | {"x-cloudlet-schedule": "0 0 29 2 *"}}
        own_stack.write(volume_data.stack_text(images.services(**there) | more))
        phones = {name: it | {"role": "manager"} for name, it in lab.value("phones").items()}
        change_settings(lab, phones=phones, registry={"phone": HOLDER})
        ordered = orders(lab)
        stacks = lab.value("stacks")
        change_settings(lab, stacks=stacks | {"db": stacks["db"] | {"stopped": True}})
        lab.up().ok()
        lab.operations("run", "job").ok()
        in_volume(lab, HOLDER, VOLUME, FILL)
        in_volume(lab, KEEPER, f"{own_stack.name}_data", FILL)
        made = back_up(lab, tmp_path_factory.mktemp("backup"), ordered)
        made.checksums, made.swarm = checksums(lab, own_stack), lab.outputs()["swarmId"]
        made.config = lab.config.read_text()
        return made

    @pytest.fixture(scope="class")
    @classmethod
    def restored(cls, lab, backup, images):
        images.renew()
        return lose_all_and_restore(lab, backup.file)

    def test_a_backup_of_three_managers_stops_neither_docker_nor_a_task(self, backup):
        assert backup.after == backup.before

    def test_each_phone_runs_its_tasks_again_even_that_of_a_built_image(
        self, lab, backup, restored
    ):
        # What Swarm starts by itself on a phone that has just joined is no part of `up`.
        assert wait_for(lambda: counts(running(lab)) == counts(backup.before), 90), running(lab)

    def test_every_order_and_every_file_is_back(self, lab, own_stack, backup, restored):
        assert "db is stopped" in lab.operations("status").ok().output
        lab.operations("start", "db", "--yes").ok()
        assert orders(lab) == backup.orders
        assert checksums(lab, own_stack) == backup.checksums
        assert note(lab) == "saved 70:71"
        order(lab, 1)

    def test_it_is_the_same_swarm_with_its_newest_changes(self, lab, backup, restored):
        assert lab.outputs()["swarmId"] == backup.swarm
        assert_has_the_newest_changes(lab)

    def test_the_present_version_runs_in_place_of_a_lost_one(
        self, lab, own_stack, images, restored
    ):
        assert f"uses the tag's current version, {images.lost}@sha256:" in restored.said_by_up
        found = lost_images.versions(lab, KEEPER, own_stack.name)
        assert found == {"pad": "new", "plain": "new", "web": "old"}

    def test_the_labs_file_is_back_and_nothing_is_left_to_do(self, lab, backup, restored):
        assert lab.config.read_text().count("hostKey") == backup.config.count("hostKey")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
        assert "the lab still runs" in lab.operations("restore", backup.file, "--yes").output

    def test_the_phones_make_scheduled_copies_again(self, lab, own_stack, restored):
        of_job = f"{own_stack.name}_runs"
        lab.operations("run", "job").ok()
        assert in_volume(lab, KEEPER, of_job, "cat log").split() == ["run", "run"]
        copies.copy(lab, [*copies.BOTH, (KEEPER, f"{own_stack.name}_data"), (KEEPER, of_job)])


@pytest.mark.slow
@pytest.mark.promise("backup-file")
@pytest.mark.promise("blank-phones")
class TestTheOnlyManagerAndItsWorkersAreLost:
    """The manager was busy during the backup, and a worker had the database."""

    @pytest.fixture(scope="class")
    @classmethod
    def backup(cls, lab, data, tmp_path_factory):
        in_volume(lab, HOLDER, VOLUME, FILL)
        made = back_up(lab, tmp_path_factory.mktemp("backup"))
        made.checksum = in_volume(lab, HOLDER, VOLUME, CHECKSUM)
        made.swarm = lab.outputs()["swarmId"]
        return made

    @pytest.fixture(scope="class")
    @classmethod
    def restored(cls, lab, backup):
        return lose_all_and_restore(lab, backup.file)

    def test_the_backup_stops_neither_docker_nor_a_task(self, backup):
        assert len(backup.before[HOLDER]) == 3
        assert backup.after == backup.before

    def test_the_restore_asks_first_and_keeps_the_passphrase_secret(self, backup, restored):
        assert "YES=1" in restored.asked
        assert not [line for line in backup.seen | restored.seen if BACKUP_PASSPHRASE in line]

    def test_each_phone_has_its_role_and_its_tasks_again(self, lab, backup, restored):
        members = {phone: it.split()[:3] for phone, it in small_swarm.members(lab).items()}
        phones = lab.value("phones")
        assert members == {name: [it["role"], "active", "ready"] for name, it in phones.items()}
        assert wait_for(lambda: counts(running(lab)) == counts(backup.before), 90), running(lab)

    def test_every_order_and_every_file_is_back(self, lab, backup, restored):
        assert f"restored {DATABASE} on {STORAGE}: " in restored.said
        assert orders(lab) == backup.orders
        assert in_volume(lab, HOLDER, VOLUME, CHECKSUM) == backup.checksum
        assert note(lab) == "saved 70:71"
        order(lab, 1)

    def test_it_is_the_same_swarm_with_its_newest_changes(self, lab, backup, restored):
        assert lab.outputs()["swarmId"] == backup.swarm
        assert_has_the_newest_changes(lab)

    def test_nothing_is_left_to_change_and_the_phones_make_copies_again(self, lab, restored):
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
        copies.copy(lab, copies.BOTH)
