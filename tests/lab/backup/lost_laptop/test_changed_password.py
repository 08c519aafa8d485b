"""backupPassword changes twice, and the only phone is lost before its next backup.

The owner types only commands of the manual, or those that cloudlet prints.
"""

import os
import re
import shutil

import pytest
import yaml

from tests.support.backup_phone import key_of
from tests.support.file_trees import facts, write
from tests.support.lab import copies, nas, volume_data
from tests.support.lab.harness import LOOPBACK
from tests.support.lab.installing import KEY, laptop, wheel

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
PHOTOS, REMOVED = "album_photos", "diary_pages"
PASSWORDS = [f"drawer-number-{number}" for number in range(5)]


class Owner:
    def __init__(self, lab, folder):
        self.lab, self.folder = lab, folder
        self.laptop = laptop(folder / "laptop", wheel(folder))
        self.file = self.laptop.folder / "Pulumi.home.yaml"
        self.photos = folder / "photos"

    def tries(self, line):
        done = self.laptop.run("sh", "-ec", line)
        print(f"$ {line}  # {done.seconds:.0f} s\n{done.output}", flush=True)
        assert not any(password in done.output for password in PASSWORDS)
        return done

    def types(self, line):
        return self.tries(line).ok().output

    def sets_with_cloudlet(self, password):
        self.types(f"echo {password} | cloudlet secret set backupPassword")

    def sets_with_pulumi(self, password):
        self.types(f"echo {password} | cloudlet pulumi config set --secret cloudlet:backupPassword")

    def gives_the_nas_its_keys(self):
        nas.authorize(self.types("cloudlet backup --keys"))

    def replaces_the_phone(self):
        """Returns the result of the command that `adopt` names."""
        self.lab.lab("replace", PHONE).ok()
        cable = f"{LOOPBACK}:{nas.NAMES.phone_named(PHONE).ssh_port}"
        adopted = self.types(f"cloudlet adopt {PHONE} --cable {cable} --yes")
        return self.tries(re.search("`(cloudlet take-over[^`]*)`", adopted)[1] + " --yes")

    def assert_has_every_photo(self, folder):
        self.types(f"cloudlet cp {PHOTOS}:/ '{folder}'")
        assert facts(folder) == facts(self.photos)


def opening(volume):
    """Returns the passwords whose key opens the volume's repository on the NAS."""
    restic = f"restic --no-cache --no-lock -r ~cloudlet/copies/{volume} list keys >/dev/null 2>&1"
    tries = (f"! RESTIC_PASSWORD={key_of(volume, it)} {restic} || echo {it}" for it in PASSWORDS)
    return nas.on_server("; ".join(tries)).split()


@pytest.fixture(scope="module")
def owner(lab, tmp_path_factory):
    """The NAS has 20 photos, and the backups of a stack that was removed."""
    with pytest.MonkeyPatch.context() as patch, nas.running():
        patch.delenv("CLOUDLET_SELECTION_FILE", raising=False)
        made = Owner(lab, tmp_path_factory.mktemp("owner"))
        lab.configure(
            stacks={name: {"file": f"{name}.yml"} for name in ("album", "diary")},
            secrets=None,
            ssh=lab.value("ssh") | {"privateKeyFile": KEY},
            backup={"every": "6h", "keep": 1, "to": [nas.SFTP]},
        )
        made.types("cloudlet init")
        shutil.copy(lab.config, made.file)
        for stack, volume in (name.split("_") for name in (PHOTOS, REMOVED)):
            service = volume_data.reader(volume) | {"volumes": [f"{volume}:/data"]}
            text = volume_data.stack_text({"app": service})
            (made.laptop.folder / f"{stack}.yml").write_text(text)
        made.types("cloudlet use home")
        made.sets_with_cloudlet(PASSWORDS[0])
        made.gives_the_nas_its_keys()
        # As after a power cut during the first backup.
        damaged = f"~cloudlet/copies/{PHOTOS}"
        nas.on_server(
            f"RESTIC_PASSWORD={PASSWORDS[0]} restic --no-cache -q -r {damaged} init; "
            f"rm {damaged}/config; chown -R cloudlet ~cloudlet/copies"
        )
        made.types("cloudlet up")
        write(made.photos, {f"{number}.jpg": os.urandom(10_000) for number in range(20)})
        made.types(f"cloudlet cp '{made.photos}' {PHOTOS}:/")
        for volume in (PHOTOS, REMOVED):
            copies.copy(lab, [(PHONE, volume)])
        written = yaml.safe_load(made.file.read_text())
        del written["config"]["cloudlet:stacks"]["diary"]
        made.file.write_text(yaml.safe_dump(written))
        yield made


def test_the_phone_has_set_the_damaged_repository_aside(owner):
    assert nas.on_server(f"ls ~cloudlet/copies/.{PHOTOS}.damaged-*/keys")
    assert nas.on_server(f"ls ~cloudlet/copies/{PHOTOS}/snapshots")


def test_every_photo_returns_if_the_nas_was_off_during_both_changes(owner, tmp_path):
    with nas.switched_off():
        owner.sets_with_pulumi(PASSWORDS[1])
        said = owner.types("cloudlet pulumi up --yes --skip-preview")
        assert f"the backups on {nas.SERVER} may still have an earlier backupPassword" in said
        owner.sets_with_pulumi(PASSWORDS[2])
        assert "added previousSecrets.backupPassword.1" in owner.types("cloudlet up")
        status = owner.tries("cloudlet status --check")
        assert status.status == 1
        assert f"the backups on {nas.SERVER} may still have" in status.output
        assert '"copy-old-password"' in owner.tries("cloudlet status --json").output
    state = owner.laptop.cloudlet("pulumi", "stack", "export").ok().output
    assert "previous_passwords" in state
    assert not any(password in state for password in PASSWORDS)
    assert opening(PHOTOS) == [PASSWORDS[0]]
    refused = owner.replaces_the_phone()
    assert refused.status != 0
    assert "`cloudlet backup --keys" in refused.output
    owner.gives_the_nas_its_keys()
    owner.types("cloudlet up")
    owner.assert_has_every_photo(tmp_path)
    assert opening(PHOTOS) == opening(REMOVED) == [PASSWORDS[2]]


@pytest.mark.promise("changed-password")
def test_every_photo_returns_after_two_changes_and_no_old_password_opens_them(owner, tmp_path):
    for password in PASSWORDS[3:]:
        owner.sets_with_cloudlet(password)
        owner.gives_the_nas_its_keys()
        assert "may still have" not in owner.types("cloudlet up")
    assert opening(PHOTOS) == opening(REMOVED) == [PASSWORDS[4]]
    owner.replaces_the_phone().ok()
    owner.assert_has_every_photo(tmp_path)
    owner.types("cloudlet pulumi preview --expect-no-changes")
    assert "backupPassword" not in owner.types("cloudlet status")
