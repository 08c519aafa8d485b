"""An owner with two computers, a phone and a NAS, for ``storage/volumes/test_owners_sequences.py``.

The compose loader, mirrors, imports, `cp` and the phone's scripts are real. Swarm and restic are
imitated, and a backup file is a copy of the volumes' files.
"""

import itertools
import os
import random
import re
from unittest.mock import patch

from components.remote.ssh import PhoneError
from components.storage.volumes import on_phones
from tests.support.backup_phone import BackupPhone
from tests.support.compose_app import LARGE, chosen
from tests.support.file_trees import write
from tests.support.mirrored_app import App, files_in, on_phone

STEPS = 10
VOLUMES = {"d": "app_dir-d", "data": "app_dir-data"}
ALBUM = {f"d/album/{number}": b"%d" % number for number in range(11)}


class Household:
    """./d is mirrored, and git has only its page. ./data was imported, and gets the rows.

    ``owed`` has the photos and rows that the owner has not removed, and ``saved`` those of the last
    backup of either kind. Only a lost phone may take what is in no backup.
    """

    def __init__(self, seed, folder, monkeypatch, exits):
        self.chance, self.story, self.numbers = random.Random(seed), [], itertools.count()
        self.folder, self.monkeypatch, self.exits = folder, monkeypatch, exits
        self.tracked = {"d/page": LARGE if seed % 2 else b"small"}
        self.mirror = chosen("mirror", "./d", read_only=seed % 4 < 2)
        self.runs, self.nas_answers, self.computers = False, True, []
        self.replace_phone()
        self.computers = [self.clone(), self.clone()]
        self.here.write({**ALBUM, "data/rows": b"imported\n", "data/config": b""})
        for file in self.here.folder.glob("data/*"):
            os.utime(file, (1000, 1000))
        self.owed = {"imported"}
        self.up()
        self.stop_or_start()
        self.back_up_to_file()

    def live(self):
        steps = [
            *[self.add_photo, self.delete_photo, self.switch, self.wait, self.lose_phone] * 2,
            *(self.lose_laptop, self.unmount, self.edit_config, self.stop_or_start),
            *(self.back_up_to_file, self.roll_back, self.toggle_nas, self.fail_a_read),
        ]
        for step in self.chance.sample(steps, STEPS):
            self.story.append(step.__name__)
            if self.runs:
                self.owed.add(row := f"row-{next(self.numbers)}")
                with (self.here.volume("data") / "rows").open("a") as rows:
                    print(row, file=rows)
            step()
            assert not (lost := self.owed - self.served()), f"lost {sorted(lost)}"

    @property
    def here(self):
        return self.computers[0]

    def served(self):
        rows = (self.here.volume("data") / "rows").read_text().split()
        return {*files_in(self.here.volume()), *rows}

    def clone(self):
        app = App(self.folder / f"computer-{next(self.numbers)}/app", self.wired)
        app.describe(self.mirror, chosen("import", "./data"))
        app.write(self.tracked)
        return app

    def replace_phone(self):
        place = self.folder / f"phone-{next(self.numbers)}"
        self.phone = BackupPhone(place, self.folder / "servers")
        fake = self.phone.fake
        own = {it: fake.place_of(it).read_text() for it in ("docker", "date")}
        self.wired = self.exits.enter_context(on_phone(fake, place, self.monkeypatch)).wired
        # The two stand-ins for Docker know different commands.
        fake.place_of("docker").rename(fake.place_of("docker-of-volumes"))
        first = 'case $* in "volume create"* | info*) exec docker-of-volumes "$@" ;; esac\n'
        fake.program("docker", first + own["docker"])
        fake.program("date", own["date"])
        for volume in VOLUMES.values():
            self.phone.data(volume)
        for app in self.computers:
            app.wired = self.wired
        self.start_services()

    def start_services(self):
        self.phone.runs(*(VOLUMES.values() if self.runs else ()))

    def up(self):
        """Deploys at a terminal, and fails at a question."""
        warnings = self.here.up(may_ask=True)
        self.owed |= {*files_in(self.here.folder / "d")}
        self.deployed = self.here.deployed
        self.computers[1].mounts = self.here.mounts
        return warnings

    def restore(self, key, files):
        beside = self.here.volume(key).parent
        write(beside / "cloudlet.new", files)
        (beside / "cloudlet.new.images").write_bytes(self.records[key])
        self.phone.runs()
        aside = f"{VOLUMES[key]}.moved-{next(self.numbers)}"
        self.phone.fake.succeeds("volume_replace.sh", "commit", VOLUMES[key], "app", "0", aside)
        self.start_services()
        if key == "d":
            self.here.fill(self.deployed)

    # What the owner does

    def add_photo(self):
        name = f"photo-{next(self.numbers)}"
        self.here.write({f"d/{name}": name.encode()})
        self.up()

    def delete_photo(self):
        self.up()
        if photos := sorted(files_in(self.here.folder / "d").keys() - {"page"}):
            self.here.delete(f"d/{photos[-1]}")
            self.owed.remove(photos[-1])
            self.up()
            assert photos[-1] not in self.served(), "a deletion has not arrived"

    def switch(self):
        self.computers.reverse()
        self.up()

    def lose_laptop(self):
        self.computers[0] = self.clone()
        self.here.mounts = self.computers[1].mounts
        self.add_photo()

    def unmount(self):
        """A script deploys meanwhile."""
        album = self.here.folder / "d/album"
        if len(files_in(album)) == len(ALBUM):
            away = album.rename(self.folder / "away")
            album.mkdir()
            self.here.up()
            away.rename(album)

    def edit_config(self):
        if (self.here.folder / "data").exists():
            self.here.write({"data/config": b"x" * next(self.numbers)})
            self.here.follow(
                self.up().rpartition("./data has")[2].replace("<file>", "config"), "cp"
            )

    def fail_a_read(self):
        self.computers.reverse()
        with patch.object(on_phones, "run", side_effect=PhoneError("the wifi has dropped")):
            self.here.up(may_ask=True)
        self.deployed = self.here.deployed

    def stop_or_start(self):
        self.runs = not self.runs
        self.start_services()

    def toggle_nas(self):
        self.nas_answers = not self.nas_answers
        self.phone.off(*(() if self.nas_answers else ["nas"]))

    def wait(self):
        self.phone.round()
        if self.nas_answers:
            self.saved, self.is_nas_newer = {*self.owed}, True
            assert not (found := self.phone.problems()), f"a healthy lab has a problem: {found}"

    def back_up_to_file(self):
        self.file, self.records = {}, {}
        for key in VOLUMES:
            top = self.here.volume(key)
            files = (it for it in top.rglob("*") if it.is_file())
            self.file[key] = {it.relative_to(top): it.read_bytes() for it in files}
            self.records[key] = top.with_name("cloudlet.images").read_bytes()
        self.saved, self.in_file, self.is_nas_newer = {*self.owed}, {*self.owed}, False
        self.file_time = self.phone.now

    def roll_back(self):
        for key, volume in VOLUMES.items():
            self.restore(key, self.file[key])
            self.phone.chosen(volume)
        self.owed = {*self.in_file}
        self.up()

    def lose_phone(self):
        for step in (self.stop_or_start, self.wait):
            if self.chance.random() < 0.7:
                self.story.append(f"(after {step.__name__})")
                step()
        from_nas = self.is_nas_newer and self.nas_answers and self.chance.random() < 0.5
        self.story.append("(from the NAS)" if from_nas else "(from the file)")
        self.replace_phone()
        for key, volume in VOLUMES.items():
            self.restore(key, self.phone.files(volume) if from_nas else self.file[key])
            self.phone.restored(volume, self.phone.now if from_nas else self.file_time)
        self.owed = {*self.saved}
        self.up()
        if not self.nas_answers:
            self.phone.round()
            self.toggle_nas()
        self.phone.round()
        self.follow_status()
        self.wait()

    def follow_status(self):
        advice = "\n".join(it.message for it in self.phone.problems())
        for key, volume in VOLUMES.items():
            if named := re.search(rf"restore VOLUMES={volume} [^`]*AT=([^\s`]+)", advice):
                self.restore(key, self.phone.files(volume, named[1]))
                self.phone.chosen(volume)
        self.up()
