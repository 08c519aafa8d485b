"""Scheduled copies go to a real sshd and a real S3 server, and come back onto a blank phone."""

import json
import re
import shutil
import subprocess

import pytest

from tests.support.file_trees import awkward, facts, write
from tests.support.lab import copies, nas, phones, volume_data
from tests.support.lab.harness import LOOPBACK, wait_for
from tests.support.lab.nas import NAMES, SERVER, SFTP, on_server
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = "phone-4"
S3 = f"s3:http://{SERVER}:8333/attic"
LOGIN = {"accessKey": "attic", "secretKey": "a/key+with$signs"}
ALBUM = {
    "image": "busybox:1",
    "command": ["sleep", "86400"],
    "user": "1234:5678",
    "stop_grace_period": "1s",
    "volumes": ["photos:/photos", "videos:/videos"],
}
VOLUMES = ("app_photos", "app_videos")
START = f"""
printf %s "$1" >/s3.json
mkdir -p /data
exec /weed server -dir=/data -ip={SERVER} -master.telemetry=false -master.volumeSizeLimitMB=64 \\
    -volume.max=40 -s3 -s3.config=/s3.json
"""


@pytest.fixture(scope="module")
def weed(tmp_path_factory):
    """SeaweedFS, which is one static program. Debian does not have it."""
    if found := shutil.which("weed"):
        return found
    if shutil.which("micromamba") is None:
        pytest.skip("micromamba is not installed")
    folder = tmp_path_factory.mktemp("seaweedfs") / "env"
    create = ["micromamba", "create", "-qy", "-p", folder, "-c", "conda-forge"]
    subprocess.run([*create, "seaweedfs=4.18"], check=True)
    return folder / "bin" / "weed"


def in_bucket(command):
    return on_server(f"/weed shell -master={SERVER}:9333", f"{command}\n")


@pytest.fixture(scope="class")
def server(weed, lab):
    user = {"name": "lab", "credentials": [LOGIN], "actions": ["Admin", "Read", "Write", "List"]}
    start = ("sh", "-ec", START, "sh", json.dumps({"identities": [user]}))
    with nas.running(start, [f"--volume={weed}:/weed:ro"]):
        assert wait_for(lambda: ":8333 " in on_server("ss -ltn"), 120)
        in_bucket("s3.bucket.create -name attic")
        yield


@pytest.fixture(scope="class")
def album(server, small_lab):
    """The file of a lab with one phone, which copies two volumes to both servers every minute."""
    lab, backup = small_lab, {"every": "1m", "to": [SFTP, S3]}
    volume_data.configure(lab, {"album": ALBUM}, {PHONE: "manager"}, backup=backup, secrets=None)
    for key, value in {
        "backupPassword": copies.PASSWORD,
        "secrets.AWS_ACCESS_KEY_ID": LOGIN["accessKey"],
        "secrets.AWS_SECRET_ACCESS_KEY": LOGIN["secretKey"],
    }.items():
        lab.pulumi("config", "set", "--secret", "--path", f"cloudlet:{key}", value).ok()
    yield lab
    phones.switch(lab, PHONE, "stop", "cloudlet-copies")


@pytest.fixture(scope="class")
def photos(tmp_path_factory):
    return awkward(tmp_path_factory.mktemp("photos"))


def skip_to_the_next_copies(lab):
    """As if the minute were over. Returns when the phone has tried to copy both volumes again."""
    files = [f"{copies.COPIES_DIR}/status/{volume}" for volume in VOLUMES]
    tried = f"grep -l '^tried=[1-9]' {' '.join(files)} || true"

    def are_tried():
        return lab.on(PHONE, tried).split() == files

    # A first copy that is still under way would undo the edit.
    assert wait_for(are_tried, 180, pause=1), lab.operations("status").output
    lab.on(PHONE, f"sed -i 's/^tried=.*/tried=0/' {' '.join(files)}")
    assert wait_for(are_tried, 180, pause=1), lab.operations("status").output


def await_copy_on_both_servers(lab, photos, volume):
    """The first copy is made right after `up`, and is empty. Only the count shows the right one."""
    files = [it for it in photos.rglob("*") if not it.is_symlink() and it.is_file()]
    wanted = [str(sum(it.stat().st_size > 0 for it in files)), "2"]

    def is_copied():
        listed = lab.operations("restore", "--list", "--volumes", volume).ok().output.splitlines()
        return any(line.split()[-2:] == wanted for line in listed)

    assert wait_for(is_copied, 180, pause=5), lab.operations("status").output


@pytest.mark.promise("off-site")
class TestANasAndABucket:
    def test_no_volume_starts_until_the_sftp_server_accepts_the_printed_key(self, album):
        refused = album.up()
        assert refused.status != 0
        assert f"refuses the SSH key of {PHONE}" in refused.output
        key = re.search(rf"ssh-ed25519 \S+ {PHONE}", refused.output)
        assert key, refused.output
        nas.authorize(f"{key[0]}\n")
        album.up().ok()

    def test_both_servers_get_an_encrypted_copy_on_schedule(self, album, photos):
        write(photos, {"first": b"first"})
        for volume in VOLUMES:
            album.operations("cp", str(photos), f"{volume}:/").ok()
        skip_to_the_next_copies(album)
        for volume in VOLUMES:
            await_copy_on_both_servers(album, photos, volume)
        assert "is complete" in album.operations("backup-test").ok().output
        assert on_server("ls ~cloudlet/copies/app_photos/snapshots")
        assert not on_server("grep -rl Größe ~cloudlet/copies /data || true")

    def test_the_successor_of_the_only_phone_is_told_of_the_copies(self, album):
        album.lab("replace", PHONE).ok()
        cable = f"{LOOPBACK}:{NAMES.phone_named(PHONE).ssh_port}"
        adopted = album.operations("adopt", PHONE, "--cable", cable, "--yes").ok().output
        assert "Scheduled backups of app_photos may exist" in adopted
        assert "`make take-over" in adopted

    def test_the_labs_file_is_enough_to_restore_from_either_server(self, album):
        """The computer with the state is lost, too, and each server has only one volume left."""
        shutil.rmtree(album.folder / "state" / ".pulumi")
        on_server("rm -r ~cloudlet/copies/app_videos")
        in_bucket("fs.rm -r /buckets/attic/app_photos")
        assert re.findall(r"app_\w+", in_bucket("fs.ls /buckets/attic")) == ["app_videos"]
        # Only the first place gets the files from the volume, so the order is now the other one.
        change_settings(album, backup={"every": "1m", "to": [S3, SFTP]})
        album.up().ok()

    @pytest.mark.parametrize("name", ["photos", "videos"], ids=["sftp", "s3"])
    def test_every_file_is_back(self, album, photos, name, tmp_path):
        album.operations("cp", f"app_{name}:/", str(tmp_path)).ok()
        assert facts(tmp_path) == facts(photos)
        # A scheduled copy may pause the container, and `docker exec` then fails.
        process = "$(docker inspect -f '{{.State.Pid}}' $(docker ps -q --filter name=app_album))"
        inside = f"stat -c %u:%g /proc/{process}/root/{name}/first"
        assert album.on(PHONE, inside).strip() == ALBUM["user"]

    def test_the_new_phone_goes_on_copying_to_both_servers(self, album, photos):
        """The bucket has lost the old copies of the photos, so only a new one can be on both."""
        await_copy_on_both_servers(album, photos, "app_photos")
