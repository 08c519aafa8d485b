"""Laptop and phone are lost. A git clone, an old backup file and a newer NAS bring all data back.

The owner types only commands of the manual, or those that cloudlet prints.
"""

import hashlib
import os
import re
import shlex
import shutil

import pytest
import yaml

from tests.support.file_trees import write
from tests.support.lab import copies, nas, orders
from tests.support.lab.harness import BACKUP_PASSPHRASE
from tests.support.lab.installing import KEY, laptop, wheel

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
PHOTOS = "db_dir-site"
COMPOSE = {
    "services": {
        "postgres": orders.POSTGRES | {"deploy": {"labels": orders.POSTGRES["deploy"]["labels"]}},
        "album": {
            "image": "busybox:1",
            "command": ["sleep", "1d"],
            "init": True,
            "volumes": ["./site:/site:ro"],
        },
    },
    "volumes": {"data": {}},
}
# A hundred of them are too large for the project files of a backup.
PHOTO_BYTES = 230_000


class Owner:
    def __init__(self, lab, folder):
        self.lab, self.folder, self.package = lab, folder, wheel(folder)
        self.file, self.repository = str(folder / "home.age"), str(folder / "labs.git")
        self.laptop = laptop(folder / "laptop", self.package)
        self.photos, self.rows = {}, set()

    def types(self, line):
        done = self.laptop.run("sh", "-ec", line)
        print(f"$ {line}  # {done.seconds:.0f} s\n{done.output}", flush=True)
        return done.ok().output

    def add_photos(self, count):
        new = {f"{len(self.photos) + it}.jpg": os.urandom(PHOTO_BYTES) for it in range(count)}
        write(self.laptop.folder / "apps/db/site/media", new)
        self.photos |= {name: hashlib.sha256(it).hexdigest() for name, it in new.items()}
        self.types("cloudlet up")

    def add_rows(self, count):
        orders.order(self.lab, count, PHONE)
        self.rows = orders.orders(self.lab, PHONE)

    def await_scheduled_backups(self):
        for volume in (orders.DATABASE, PHOTOS):
            copies.copy(self.lab, [(PHONE, volume)])

    def lose_laptop_and_phone(self):
        shutil.rmtree(self.laptop.home)
        self.lab.lab("replace", PHONE).ok()
        self.laptop = laptop(self.folder / "laptop", self.package)
        # `git clone` needs an empty folder, and this one has the test's Pulumi and SSH key.
        self.types(f"git init -q; git pull -q {shlex.quote(self.repository)}; cloudlet use home")

    def assert_has_everything(self):
        self.await_scheduled_backups()
        self.types("cloudlet status --check")
        assert orders.orders(self.lab, PHONE) == self.rows
        album = "docker exec -w /site/media $(docker ps -q -f name=db_album) sh -c 'sha256sum *'"
        assert (
            dict(it.split()[::-1] for it in self.lab.on(PHONE, album).splitlines()) == self.photos
        )


@pytest.fixture(scope="module")
def owner(lab, tmp_path_factory):
    """The backup file has 100 rows and 100 photos. The NAS has 500 rows and 120 photos."""
    with pytest.MonkeyPatch.context() as patch, nas.running():
        patch.setenv("CLOUDLET_BACKUP_PASSPHRASE", BACKUP_PASSPHRASE)
        patch.delenv("CLOUDLET_SELECTION_FILE", raising=False)
        made = Owner(lab, tmp_path_factory.mktemp("owner"))
        lab.configure(
            stacks={"db": {"compose": "apps/db"}},
            secrets=None,
            ssh=lab.value("ssh") | {"privateKeyFile": KEY},
            backup={"every": "6h", "keep": 1, "to": [nas.SFTP]},
        )
        made.types(f"cloudlet init; printf '%s\\n' media/ '{KEY}*' >>.gitignore")
        shutil.copy(lab.config, made.laptop.folder / "Pulumi.home.yaml")
        files = {"compose.yaml": yaml.safe_dump(COMPOSE).encode(), "site/index.html": b"album"}
        write(made.laptop.folder / "apps/db", files)
        made.types(
            f"cloudlet use home; echo {copies.PASSWORD} | cloudlet secret set backupPassword"
        )
        nas.authorize(made.types("cloudlet backup --keys"))
        made.add_photos(100)
        made.add_rows(100)
        made.types(f"cloudlet backup --file {shlex.quote(made.file)}")
        made.add_photos(20)
        made.add_rows(400)
        assert len(made.rows) == 500
        made.await_scheduled_backups()
        made.types(
            "git init -q; git add .; git -c user.name=me -c user.email=me@home commit -qm lab"
        )
        made.types(f"git clone -q --bare . {shlex.quote(made.repository)}")
        yield made


@pytest.mark.promise("lost-laptop")
def test_restore_and_up_bring_every_row_and_photo_and_a_new_photo_deletes_none(owner):
    owner.lose_laptop_and_phone()
    owner.types(f"cloudlet restore {shlex.quote(owner.file)} --yes")
    owner.types("cloudlet up")
    owner.add_photos(1)
    owner.assert_has_everything()


def test_the_nas_alone_brings_even_the_last_rows_of_a_stopped_application(owner):
    owner.add_rows(50)
    owner.types("cloudlet stop db --yes")
    copies.make_due(owner.lab, PHONE, orders.DATABASE, touch=False)
    assert copies.failure(owner.lab, PHONE, orders.DATABASE) == ""
    owner.lose_laptop_and_phone()
    # Without its ignored photos, the folder looks like a release.
    refused = owner.laptop.cloudlet("up")
    assert "write x-cloudlet-role: mirror" in refused.output, refused.output
    compose = owner.laptop.folder / "apps/db/compose.yaml"
    mount = "{type: bind, source: ./site, target: /site, read_only: true, x-cloudlet-role: mirror}"
    compose.write_text(compose.read_text().replace("./site:/site:ro", mount))
    owner.types("cloudlet up")
    owner.assert_has_everything()


def test_if_the_nas_was_off_during_the_restore_the_advice_of_status_brings_everything(owner):
    owner.lose_laptop_and_phone()
    with nas.switched_off():
        owner.types(f"cloudlet restore {shlex.quote(owner.file)} --yes")
    assert "lacks the data of its scheduled backup" in owner.types("cloudlet up")
    assert len(orders.orders(owner.lab, PHONE)) == 100
    owner.await_scheduled_backups()
    status = owner.laptop.cloudlet("status", "--check")
    assert status.status == 1, status.output
    assert '"data-behind"' in owner.laptop.cloudlet("status", "--json").output
    for advice in re.findall(r"`(cloudlet restore [^`]*)` restores that backup", status.output):
        owner.types(f"{advice} --yes")
    owner.types("cloudlet up")
    owner.assert_has_everything()
