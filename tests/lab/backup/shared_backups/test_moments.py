"""Each kind of backup has one moment of a stack that is being written on two phones."""

import os

import pytest

from tests.support.lab import album, copies, sqlite_app
from tests.support.lab.album import APP, HOMES, OPENED
from tests.support.lab.harness import wait_for
from tests.support.lab.volume_data import VOLUMES

pytestmark = pytest.mark.slow

BACKUPS = int(os.environ.get("CLOUDLET_BACKUPS", "2"))
ODD_NAME = "a [b]* c.txt"


def back_up(lab, stack):
    """Only the application's phone is due. It invites the database's."""
    statuses = {key: f"{copies.COPIES_DIR}/status/{stack}_{key}" for key in HOMES}
    for key, phone in HOMES.items():
        lab.on(phone, f"sed -i 's/^failed=.*/failed=not yet/' {statuses[key]} || true")
    lab.on(APP, f"rm -f {statuses['photos']} && touch /run/cloudlet-copies.look")
    for key, phone in HOMES.items():
        read = f"grep -v 'not yet' {statuses[key]} | grep ^failed= || true"
        assert wait_for(lambda p=phone, r=read: lab.on(p, r), copies.COPY_SECONDS, pause=1)
        assert copies.failure(lab, phone, f"{stack}_{key}") == ""


def paused_services(lab, since):
    shown = '{{index .Actor.Attributes "com.docker.swarm.service.name"}}'
    events = f"docker events --since {since} --until 0s -f event=pause --format '{shown}'"
    return {*lab.on(APP, events).split()}


@pytest.mark.promise("copies")
class TestAStackThatIsWrittenAllTheTime:
    @pytest.fixture(scope="class")
    @classmethod
    def stack(cls, lab, own_stack, tmp_path_factory):
        sqlite_app.provide(tmp_path_factory.mktemp("image"))
        own_stack.write(album.stack_text())
        lab.up().ok()
        album.await_writes(lab, own_stack.name)
        # The first backups, which are due on both phones.
        for phone in {*HOMES.values()}:
            lab.on(phone, "touch /run/cloudlet-copies.look")
        for key, phone in HOMES.items():
            assert copies.failure(lab, phone, f"{own_stack.name}_{key}") == ""
        yield own_stack.name
        for phone in {*HOMES.values()}:
            lab.on(phone, f"rm -rf {OPENED}")

    @pytest.mark.parametrize("_round", range(BACKUPS))
    def test_a_scheduled_backup_has_one_moment_and_every_earlier_write(self, lab, stack, _round):
        written, since = album.acknowledged(lab, stack), lab.on(APP, "date +%s").strip()
        back_up(lab, stack)
        assert paused_services(lab, since) & {f"{stack}_app", f"{stack}_reader"} == {f"{stack}_app"}
        assert len(album.newest(lab, stack)) == 1
        album.check(lab, stack, written)

    def test_a_backup_file_has_one_moment_and_every_earlier_write(self, lab, stack, tmp_path):
        file, written = str(tmp_path / "backup"), album.acknowledged(lab, stack)
        said = lab.operations("backup", "--file", file, "--volumes", stack, "--yes").ok().output
        assert "warning" not in said
        # The services would write to the restored data before it is checked.
        lab.on(copies.HOLDER, f"docker service scale -d {stack}_app=0 {stack}_db=0")
        lab.operations("restore", file, "--volumes", stack, "--yes").ok()
        for key, phone in HOMES.items():
            copy = f"cp -a {VOLUMES}/{stack}_{key}/_data {OPENED}/{key}"
            lab.on(phone, f"mkdir -p {OPENED} && rm -rf {OPENED}/{key} && {copy}")
        lab.on(copies.HOLDER, f"docker service scale -d {stack}_app=1 {stack}_db=1")
        album.await_writes(lab, stack)
        album.check(lab, stack, written)

    def test_cp_brings_files_that_fit_together(self, lab, stack, tmp_path):
        lab.operations("cp", f"{stack}_photos:/", str(tmp_path), "--yes").ok()
        numbers = sorted(int(file.name) for file in tmp_path.iterdir())
        assert numbers == [*range(numbers[0], numbers[-1] + 1)]
        assert len(numbers) in (30, 31)

    def test_one_deleted_file_comes_back_with_one_command(self, lab, stack, tmp_path):
        folder = f"{VOLUMES}/{stack}_index/_data/notes"
        lab.on(APP, f"mkdir {folder} && echo precious >'{folder}/{ODD_NAME}' && : >{folder}/b")
        back_up(lab, stack)
        lab.on(APP, f"rm -r {folder}")
        source = f"{stack}_index:/notes/{ODD_NAME}"
        lab.operations("cp", source, str(tmp_path), "--at", "0m").ok()
        assert {it.name: it.read_text() for it in tmp_path.iterdir()} == {ODD_NAME: "precious\n"}
        missing = lab.operations("cp", f"{stack}_index:/never", str(tmp_path), "--at", "0m")
        assert "has no file or folder /never" in missing.output

    def test_the_stack_comes_back_from_its_scheduled_backups_and_runs(self, lab, stack):
        said = lab.operations("restore", "--volumes", stack, "--yes").ok().output
        assert "not of one moment" not in said
        album.await_writes(lab, stack)
